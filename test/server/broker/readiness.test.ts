import { expect, test } from 'vitest'
import type { BrokerImage } from '../../../src/cluster/metadata/brokers.ts'
import type { PartitionImage } from '../../../src/cluster/metadata/topics.ts'
import { type ReadinessFacts, unreadiness } from '../../../src/server/broker/http/readiness.ts'

const NO_OTHERS = { addingReplicas: [], eligibleLeaderReplicas: [], lastKnownElr: [] }

/** Node 1 is ready, except for what is given. */
function reasons(
  partitions: readonly Partial<PartitionImage>[],
  facts: Partial<ReadinessFacts> = {},
  broker: Partial<BrokerImage> | null = {},
): string[] {
  const filled = partitions.map((each) => ({ leader: 2, replicas: [1, 2, 3], ...NO_OTHERS, ...each }))
  const image = {
    brokers: { get: () => (broker === null ? undefined : { fenced: false, inControlledShutdown: false, ...broker }) },
    topics: { all: () => [{ name: 'orders', partitions: filled }] },
  } as unknown as ReadinessFacts['image']
  const quorum = { isLeaderHeard: true, isVoter: true }
  return unreadiness({ nodeId: 1, isBroker: true, mustVote: true, image, isCurrent: true, quorum, ...facts })
}

test('a broker waits for its own replicas, and not for those of others', () => {
  expect(reasons([{ isr: [1, 2] }, { replicas: [2, 3], isr: [2] }])).toEqual([])
  expect(reasons([{ isr: [1, 2] }, { isr: [2, 3] }])).toEqual(['this broker is not in the ISR of orders-1'])
  expect(reasons(Array(7).fill({ isr: [2] }))[0]).toMatch(/orders-4 and 2 more$/)
})

test('a replica that is being added or can get no leader is not waited for, but one that is being removed is', () => {
  expect(reasons([{ isr: [2, 3], addingReplicas: [1] }])).toEqual([])
  expect(reasons([{ isr: [], leader: -1, lastKnownElr: [1] }])).toEqual([])
  expect(reasons([{ isr: [], leader: -1, lastKnownElr: [2] }])).toHaveLength(1)
  expect(reasons([{ isr: [], leader: -1, eligibleLeaderReplicas: [2] }])).toHaveLength(1)
  expect(reasons([{ isr: [2, 3], removingReplicas: [1] }])).toHaveLength(1)
})

test('a broker is not ready while it is unknown, fenced, leaving or behind on the metadata', () => {
  expect(reasons([], {}, null)).toEqual(['this broker is fenced'])
  expect(reasons([], {}, { fenced: true })).toEqual(['this broker is fenced'])
  expect(reasons([], {}, { inControlledShutdown: true })).toEqual(['this broker is shutting down'])
  expect(reasons([], { isCurrent: false })).toEqual(['this node has not caught up with the metadata'])
})

test('a controller that joins by itself is ready as a voter, and needs no registration as a broker', () => {
  const quorum = { isLeaderHeard: true, isVoter: false }
  expect(reasons([], { quorum })).toEqual(['this controller has not joined the voters'])
  expect(reasons([], { quorum, mustVote: false, isBroker: false }, null)).toEqual([])
})
