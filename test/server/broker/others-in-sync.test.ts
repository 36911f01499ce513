import { expect, test } from 'vitest'
import { areOthersInSync } from '../../../src/server/broker/lifecycle/others-in-sync.ts'
import { ClusterPlay } from '../../cluster/controller/cluster-play.ts'

test('a broker can be fenced only while each of its partitions has another live ISR member', () => {
  const play = new ClusterPlay().join(1, 2, 3).topic(1, [1, 2])
  expect([1, 2, 3].map((id) => areOthersInSync(play.committed, id))).toEqual([true, true, true])
  play.topic(2, [1])
  expect([1, 2, 3].map((id) => areOthersInSync(play.committed, id))).toEqual([false, true, true])
})

test('a fenced broker is needed by a partition that waits for it as its eligible leader', () => {
  const play = new ClusterPlay({ elr: true }).join(1, 2).topic(1, [1])
  play.beat(1, { wantFence: true })
  expect(play.partition()).toMatchObject({ leader: -1, isr: [] })
  expect([1, 2].map((id) => areOthersInSync(play.committed, id))).toEqual([false, true])
})
