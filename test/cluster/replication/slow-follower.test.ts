// A follower that is slow or stuck: what it costs its leader, and what it gets when it comes back. A whole shard leads;
// the test follows.
import { afterEach, expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { COUNTER } from '../../../src/base/observe/counters.ts'
import type { FetchCall } from '../../../src/server/api/01-fetch.ts'
import { FetchPart } from '../../../src/server/api/fetch-part.ts'
import { LOG_END } from '../../../src/storage/log/read/commit-limit.ts'
import { batchOf } from '../../kit/batches.ts'
import { SmallNode } from '../../simulation/small-node.ts'
import { brokerRecord, partitionRecord, topicRecord } from '../metadata/records.ts'
import { FakeDisk } from '../raft/fake-disk.ts'

const JOURNAL_BYTES = 4 * 32 * 1024
const BLOCK_BYTES = 1 << 20
const BLOCKS = 8
const BATCH = batchOf(['x'.repeat(10_000)])

let node: SmallNode
afterEach(() => node.discard())

/** Each batch takes a block of memory until its segment has it. */
async function write(count: number): Promise<void> {
  const arena = node.arenas[0]!
  for (let i = 0; i < count; i++) {
    for (let ticks = 0; arena.heldBytes() > (BLOCKS / 2) * BLOCK_BYTES; ticks++) {
      if (ticks === 1000) throw new Error('the memory of appended batches does not come back')
      node.shards[0]!.relieveMemory()
      await node.tick()
    }
    expect((await node.settle(node.append(0, 't', 0, BATCH, 1))).error).toBe(ErrorCode.None)
  }
}

/** Returns the bytes that broker 2 gets from `offset` on, with a fetch limit that may be smaller. */
async function fetch(offset: number, bytesMax: number): Promise<number> {
  const { routes } = node.shards[0]!
  const { fetches } = node.shards[0]!.reading
  const part = await node.settle(
    new Promise<FetchPart>((resolve) => {
      const call = {
        replicaId: 2,
        request: { replicaState: { replicaEpoch: 12 } },
        onRead: resolve,
      }
      const request = new FetchPart(call as unknown as FetchCall)
      request.route = routes.topicByName('t')!.partitions[0]!
      request.fetchOffset = offset
      request.isolation = LOG_END
      fetches.read(request, bytesMax)
    }),
  )
  const { byteLength, error } = part
  fetches.release(part)
  expect(error).toBe(ErrorCode.None)
  return byteLength
}

test('a stalled follower takes no memory, and is served from files when it returns, at least a whole batch', async () => {
  const records = [
    ...[1, 2].map((id) => brokerRecord(id)),
    topicRecord('t', 1),
    partitionRecord(1, 0, { replicas: [1, 2], isr: [1, 2] }),
  ]
  const metadata = { offset: 10, epoch: 1, records }
  node = new SmallNode(new FakeDisk(), 1, 1, JOURNAL_BYTES, metadata, null, [], BLOCKS * BLOCK_BYTES)
  await node.start()
  await write(5 * BLOCKS)
  const log = node.logOf('t', 0)
  expect([log.endOffset, log.highWatermark]).toEqual([5 * BLOCKS, 0])
  const { counters } = node.shards[0]!
  const inMemory = counters.get(COUNTER.fetchedMemoryBytes)
  for (const bytesMax of [0, 1, BATCH.length - 1]) expect(await fetch(3, bytesMax)).toBe(BATCH.length)
  expect(await fetch(3, 3.5 * BATCH.length)).toBe(3 * BATCH.length)
  expect(counters.get(COUNTER.fetchedMemoryBytes)).toBe(inMemory)
  expect(log.highWatermark).toBe(3)
})
