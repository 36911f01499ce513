import { expect, test } from 'vitest'
import { LEADER, nearestReplica } from '../../../src/server/api/replica-selector.ts'

const RACKS: Record<number, string> = {
  1: 'a',
  2: 'a',
  3: 'b',
  4: 'b',
  5: 'dead',
  6: 'no listener',
  7: 'not in the ISR',
}
const brokers = {
  get: (id: number) => ({ rack: RACKS[id] }),
  isAlive: (id: number) => id !== 5,
  endPoint: (id: number) => (id === 6 ? undefined : {}),
}
const chosen = (rackId: string, partition = 0) =>
  nearestReplica({ leader: 1, isr: [1, 2, 3, 4, 5, 6] } as never, partition, brokers as never, {
    rackId,
    listenerName: 'L',
  })

test.each(['', 'a', 'dead', 'no listener', 'not in the ISR'])(
  'a consumer in the rack "%s" reads from the leader',
  (rack) => {
    expect(chosen(rack)).toBe(LEADER)
  },
)

test('the followers of one rack share the partitions', () => {
  expect([chosen('b', 2), chosen('b', 3)]).toEqual([3, 4])
})
