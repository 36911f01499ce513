import { expect, test } from 'vitest'
import { UncleanElections } from '../../../src/server/broker/unclean-elections.ts'
import { ClusterPlay } from '../../cluster/controller/cluster-play.ts'

test('an unclean election is counted by every node and logged by the active controller; a clean one is neither', () => {
  const logged: string[] = []
  const elections = new UncleanElections((message) => logged.push(message))
  const play = new ClusterPlay().join(1, 2).topic(1, [1, 2])
  const take = (records: ReturnType<typeof play.do>['records'], isTelling: boolean) =>
    elections.onBatch({ offset: 0, epoch: 1, records }, play.committed, isTelling)

  take(play.do('heartbeat', { ...play.heartbeatOf(1), wantFence: true }).records, true)
  expect(elections.count).toBe(0)

  play.beat(2, { wantFence: true })
  play.beat(1)
  const { records } = play.do('elect-leaders', { election: 'unclean', partitions: [{ topic: 't1', partitions: [0] }] })
  take(records, false)
  expect([elections.count, elections.decidedCount, logged]).toEqual([1, 0, []])
  take(records, true)
  expect(elections.decidedCount).toBe(1)
  expect(logged).toEqual(['a leader that may lack acknowledged records was elected for t1-0'])
})

test('an unclean election is counted although the partition is still recovering from the last', () => {
  const elections = new UncleanElections()
  const play = new ClusterPlay().join(1, 2).topic(1, [1, 2])
  play.beat(1, { wantFence: true })
  for (const [gone, back] of [
    [2, 1],
    [1, 2],
  ] as const) {
    play.beat(gone, { wantFence: true })
    play.beat(back)
    const { records } = play.do('elect-leaders', { election: 'unclean', partitions: null })
    elections.onBatch({ offset: 0, epoch: 1, records }, play.committed, true)
  }
  expect(elections.count).toBe(2)
})
