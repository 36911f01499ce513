// What a broker knows of its link to broker 2. The test is the clock, the probes and the shards.
import { setImmediate as nextTurn } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { LinkWatch, type LinkWatchOptions } from '../../../src/server/broker/lifecycle/link-watch.ts'

class Play {
  nowMs = 0
  error: string | null = null
  probeCount = 0
  targets = [{ id: 2, epoch: 7, address: 'node-2:9092' }]
  readonly warnings: string[] = []
  readonly watch = new LinkWatch({
    clock: { nowMs: () => this.nowMs },
    log: { info: () => undefined, warn: (_: object, line: string) => this.warnings.push(line) },
    nodeId: 1,
    role: 'broker',
    brokenMs: () => 3000,
    targets: () => this.targets,
    probe: async () => {
      this.probeCount++
      return this.error
    },
    onChange: () => undefined,
  } as unknown as LinkWatchOptions)

  async after(ms: number): Promise<string> {
    this.nowMs += ms
    this.watch.run()
    await nextTurn()
    const { reachedIds, unreachedIds, doubtedIds } = this.watch
    const states = Object.entries({ reached: reachedIds, doubted: doubtedIds, broken: unreachedIds })
    return states.flatMap(([state, ids]) => (ids.includes(2) ? state : [])).join()
  }
}

test('a link that works is probed once a minute, and is broken when its probes keep failing', async () => {
  const play = new Play()
  expect(await play.after(0)).toBe('reached')
  play.error = 'ETIMEDOUT'
  expect([await play.after(59_000), play.probeCount]).toEqual(['reached', 1])
  expect(await play.after(1000)).toBe('reached,doubted')
  expect(await play.after(3000)).toBe('broken')
  expect(await play.after(2000)).toBe('broken')
  expect(play.watch.failing).toEqual([
    { to: 2, role: 'broker', address: 'node-2:9092', error: 'ETIMEDOUT', failingMs: 5000 },
  ])
  expect(play.warnings).toEqual(['a link is broken: node 1 cannot reach broker 2'])
  play.error = null
  expect(await play.after(2000)).toBe('reached')
})

test('a link stays broken while fetches fail although probes pass, and the other way round', async () => {
  const play = new Play()
  await play.after(0)
  play.watch.onFetchFailure(0, 2, 'the request timed out')
  await play.after(30_000)
  play.watch.onFetchFailure(0, 2, 'the request timed out')
  expect(await play.after(0)).toBe('broken')

  play.error = 'ETIMEDOUT'
  play.watch.onFetchFailure(0, 2, 'ETIMEDOUT')
  play.watch.onFetchFailure(0, 2, null)
  expect(await play.after(0)).toBe('broken')
})

test('a broker that is fenced or restarts takes its failures with it', async () => {
  const play = new Play()
  play.error = 'ECONNREFUSED'
  await play.after(0)
  play.targets = []
  play.nowMs += 5000
  play.watch.onFetchFailure(0, 2, 'ECONNREFUSED')
  play.targets = [{ id: 2, epoch: 8, address: 'node-2:9092' }]
  expect([await play.after(0), play.warnings]).toEqual(['doubted', []])
})

test('a link with three short outages is broken until it has been calm for 30 s, and again at its next one', async () => {
  const play = new Play()
  await play.after(0)
  const afterOutage = async () => {
    await play.after(6000)
    play.watch.onFetchFailure(0, 2, 'ETIMEDOUT')
    play.watch.onFetchFailure(0, 2, null)
    return play.after(2000)
  }
  expect([await afterOutage(), await afterOutage(), await afterOutage()]).toEqual(['reached', 'reached', 'broken'])
  expect(play.watch.failing[0]!.error).toBe('it fails again and again, last with: ETIMEDOUT')
  expect([await play.after(27_000), await play.after(1000)]).toEqual(['broken', 'reached'])
  expect(await afterOutage()).toBe('broken')
})

test('outages that are minutes apart are no flapping', async () => {
  const play = new Play()
  await play.after(0)
  for (let outage = 0; outage < 5; outage++) {
    play.watch.onFetchFailure(0, 2, 'ECONNRESET')
    play.watch.onFetchFailure(0, 2, null)
    expect(await play.after(61_000)).toBe('reached')
  }
})
