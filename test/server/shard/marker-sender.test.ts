// Markers for fake partitions on this broker, 1, and on broker 2.

import { expect, test } from 'vitest'
import { ErrorCode, errorName } from '../../../src/base/model/error-codes.ts'
import { NO_BROKER } from '../../../src/base/model/ids.ts'
import {
  type WriteTxnMarkersRequest,
  writeTxnMarkersApi,
} from '../../../src/base/wire/generated/27-write-txn-markers.ts'
import type { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import type { TopicPartition } from '../../../src/groups/coordinator/transactions/contract.ts'
import type { Brokers } from '../../../src/server/shard/inter-broker/broker-requests.ts'
import { MarkerSender } from '../../../src/server/shard/transactions/marker-sender.ts'
import { MarkerWrites, type MarkerWritesOptions } from '../../../src/server/shard/transactions/marker-writes.ts'

const { None, InvalidProducerEpoch, NotLeaderOrFollower } = ErrorCode
const MARKER = { producerId: 7, producerEpoch: 1, isCommit: true, coordinatorEpoch: 0, transactionVersion: 2 }

/** `leaders` has the leader of each partition of `orders`. */
function stage(leaders: number[]) {
  const world = {
    /** The leader's error for the marker, and whether the transaction is open in the partition. */
    error: None as ErrorCode,
    isOpen: true,
    nowMs: 0,
    results: [] as string[],
  }
  const partitions = leaders.map((leader) => ({ leader }))
  const topics = { byName: (name: string) => (name === 'orders' ? { partitions } : undefined) }
  const routes = { topicByName: () => ({ partitions }) }
  const local = new MarkerWrites({ routes } as unknown as MarkerWritesOptions)
  local.write = async () => world
  const send = async (broker: number, { key }: { key: number }, request: WriteTxnMarkersRequest) => {
    if (broker === 1) return key === writeTxnMarkersApi.key ? local.writeAll(request) : null
    const activeProducers = [{ producerId: 7, currentTxnStartOffset: world.isOpen ? 0 : -1 }]
    if (key !== writeTxnMarkersApi.key) return { topics: [{ partitions: [{ errorCode: None, activeProducers }] }] }
    const results = partitions.map((_, partitionIndex) => ({ partitionIndex, errorCode: world.error }))
    return { markers: [{ producerId: 7, topics: [{ name: 'orders', partitions: results }] }] }
  }
  const sender = new MarkerSender({
    image: { topics, brokers: { isAlive: () => true } } as unknown as MetadataImage,
    brokerRequests: { send, isLocal: (id: number) => id === 1 } as unknown as Brokers,
    wake: () => undefined,
  })
  const requester = {
    isClosed: false,
    onMarked: (_ticket: number, { topic, partition }: TopicPartition, error: ErrorCode) =>
      world.results.push(`${topic}-${partition} ${errorName(error)}`),
  }
  /** Lets time pass, and returns the results since the last call. */
  const after = async (ms: number) => {
    world.nowMs += ms
    sender.run(world.nowMs)
    await new Promise(setImmediate)
    return world.results.splice(0).sort()
  }
  return {
    world,
    partitions,
    after,
    mark: (...all: number[]) =>
      sender.mark(
        requester,
        1,
        MARKER,
        all.map((partition) => ({ topic: 'orders', partition })),
      ),
  }
}

test('every partition gets its marker, and a deleted one needs none', async () => {
  const { mark, after } = stage([1, 2])
  mark(0, 1, 2)
  expect(await after(0)).toEqual(['orders-0 NONE', 'orders-1 NONE', 'orders-2 NONE'])
})

test('a partition without a leader gets its marker from the next one', async () => {
  const { world, partitions, mark, after } = stage([NO_BROKER, 1])
  world.error = NotLeaderOrFollower
  mark(0, 1)
  expect(await after(0)).toEqual([])
  partitions[0]!.leader = 2
  world.error = None
  expect(await after(20)).toEqual(['orders-0 NONE', 'orders-1 NONE'])
})

test.each([
  ['on this broker', 1],
  ['on another broker', 2],
])(
  'a fencing error %s is reported once, and the id is released when the transaction has been ended there',
  async (_, leader) => {
    const { world, mark, after } = stage([leader])
    world.error = InvalidProducerEpoch
    mark(0)
    expect(await after(0)).toEqual(['orders-0 INVALID_PRODUCER_EPOCH'])
    expect(await after(5000)).toEqual([])
    world.isOpen = false
    expect(await after(5000)).toEqual(['orders-0 NONE'])
    expect(await after(5000)).toEqual([])
  },
)

test('a partition that rejects the marker needs none if it has no open transaction', async () => {
  const { world, mark, after } = stage([1, 2])
  Object.assign(world, { error: InvalidProducerEpoch, isOpen: false })
  mark(0, 1)
  expect(await after(0)).toEqual(['orders-0 NONE', 'orders-1 NONE'])
})
