// A leader opens no log for a partition without records. What followers have begun meanwhile must go on in the new log.
import { expect, test, vi } from 'vitest'
import { Play } from './play.ts'

test('the first record wakes a follower that waits', async () => {
  const play = await Play.start()
  const waiting = play.read(2, 0)
  const onGrown = vi.spyOn(waiting, 'onGrown').mockReturnValue()
  play.node.shards[0]!.reading.fetches.watch(waiting)
  await play.node.tick()
  expect([play.route.log, onGrown.mock.calls.length]).toEqual([null, 0])

  await play.write()
  expect(onGrown).toHaveBeenCalledOnce()
})

test('the first record waits for a replica that was proposed for the ISR before', async () => {
  const play = await Play.start({ isr: [1] })
  expect(await play.fetch(2, 0)).toHaveLength(1)
  expect(play.route.log).toBe(null)

  // The controller may have accepted the proposal, and may elect broker 2.
  const produced = await play.write(-1)
  expect([play.log.highWatermark, produced.error()]).toEqual([0, null])
  await play.fetch(2, 1)
  await play.node.tick()
  expect([play.log.highWatermark, produced.error()]).toEqual([1, 0])
})
