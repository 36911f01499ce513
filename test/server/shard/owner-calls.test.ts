// Calls to the shard that owns a partition, from both shards of a node.
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { EARLIEST, LATEST } from '../../../src/base/model/offset-marks.ts'
import { OwnerCalls } from '../../../src/server/shard/cross-shard/owner-calls.ts'
import { partitionRecord, topicRecord } from '../../cluster/metadata/records.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import { batchOf } from '../../kit/batches.ts'
import { LoneNode } from '../../simulation/small-node.ts'

const METADATA = { offset: 10, epoch: 1, records: [topicRecord('t', 1), partitionRecord(1, 0)] }

let node: LoneNode
beforeEach(async () => {
  node = new LoneNode(new FakeDisk(), 2, 1, 128 << 10, METADATA)
  await node.start()
  await node.settle(node.append(0, 't', 0, batchOf(['a', 'b', 'c'])))
})
afterEach(() => node.discard())

describe.each([0, 1])('from shard %i', (via) => {
  const route = () => node.shards[via]!.routes.topicByName('t')!.partitions[0]!
  const offsetAt = async (timestamp: number) => (await node.offsetFor(via, 't', 0, timestamp)).offset
  const beyondCredits = <Result>(call: () => Promise<Result>) =>
    Promise.all(Array.from({ length: node.shards[via]!.core.channels.creditsMax + 1 }, call))

  test('each method waits for a move, and is served by the new owner', async () => {
    const moved = node.move('t', 0, 1 - route().shard)
    while (route().moved === null) await node.tick()
    const end = node.shards[via]!.reading.ownerCalls.call(route(), 'epochEnd', {
      leaderEpoch: 0,
      currentLeaderEpoch: -1,
      replicaId: -1,
    })
    const calls = [offsetAt(LATEST), end, node.deleteBefore(via, 't', 0, 2)]
    expect(await node.settle(Promise.race(calls).then(() => route().moved === null))).toBe(true)
    expect(await node.settle(Promise.all([moved, ...calls]))).toEqual([
      true,
      3,
      { error: ErrorCode.None, leaderEpoch: 0, endOffset: 3 },
      { error: ErrorCode.None, logStartOffset: 2 },
    ])
  })

  test('more calls than credits are served while every arena is full', async () => {
    for (const arena of node.arenas) while (arena.allocate(arena.blockBytes) >= 0);
    expect(new Set(await node.settle(beyondCredits(() => offsetAt(LATEST))))).toEqual(new Set([3]))
  })

  test('deletions that wait leave credits for other requests', async () => {
    node.isDiskStuck = true
    const deletions = beyondCredits(async () => (await node.deleteBefore(via, 't', 0, 2)).logStartOffset)
    expect(await node.settle(offsetAt(EARLIEST))).toBe(0)
    node.isDiskStuck = false
    expect(new Set(await node.settle(deletions))).toEqual(new Set([2]))
  })

  test('the largest timestamp finds no record', async () => {
    expect(await node.settle(offsetAt(2 ** 63))).toBe(-1)
  })
})

test('a deletion that waits for its turn keeps its deadline', async () => {
  const timeouts: number[] = []
  let nowMs = 0
  const { core, routes } = node.shards[0]!
  const deleteBefore = async (_log: unknown, { timeoutMs }: { timeoutMs: number }) => {
    await timeouts.push(timeoutMs)
    nowMs += 700
  }
  const oneAtATime = { ...core, clock: { nowMs: () => nowMs }, channels: { creditsMax: 2 } }
  const { call } = new OwnerCalls(oneAtATime as never, { deleteBefore } as never)
  const route = routes.topicByName('t')!.partitions[0]!
  await Promise.all([1, 2, 3].map((offset) => call(route, 'deleteBefore', { offset, timeoutMs: 1000 })))
  expect(timeouts).toEqual([1000, 300, 0])
})
