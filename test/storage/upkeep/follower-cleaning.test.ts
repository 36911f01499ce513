// Compaction on a follower removes nothing that a replica may still need.
import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import type { RecordToAppend } from '../../../src/base/wire/record-batch-builder.ts'
import { LogStartCheckpoint } from '../../../src/storage/shard-storage/disk/log-start-checkpoint.ts'
import { configRecord, partitionRecord, topicRecord, uuid } from '../../cluster/metadata/records.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import { SmallNode } from '../../simulation/small-node.ts'
import { batchesIn } from '../../simulation/storage/scan.ts'
import { leaderBatch } from '../log/leader-batches.ts'

const text = new TextEncoder()
const COMPACT = { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0', 'delete.retention.ms': '0' }

/** `segmentBytes` varies, because a follower's segments may roll elsewhere than its leader's. */
async function followerWith(segmentBytes: number, isr = [2, 1]): Promise<SmallNode> {
  const disk = new FakeDisk()
  const configs = { ...COMPACT, 'segment.bytes': `${segmentBytes}` }
  const records = [
    topicRecord('t', 1),
    ...Object.entries(configs).map(([key, value]) => configRecord('t', key, value)),
    partitionRecord(1, 0, { leader: 2, replicas: [2, 1], isr, directories: [uuid(2002), uuid(2001)] }),
  ]
  const starts = await LogStartCheckpoint.open(disk, 'data', () => uuid(1))
  const metadata = { offset: 10, epoch: 1, records }
  const node = new SmallNode(disk, 1, 1, 1 << 20, metadata, starts, ['log.cleaner.backoff.ms=50'])
  await node.start()
  return node
}

/** Appends a batch for each record, and sets the high watermark to `committed`. */
async function follow(
  node: SmallNode,
  records: [key: string, value: string | null][],
  committed: number,
): Promise<void> {
  const log = node.logOf('t', 0)
  for (const [key, value] of records) {
    const record = { timestampMs: 1_600_000_000_000, key: text.encode(key), value: value && text.encode(`${value}:`) }
    const batch = leaderBatch({ baseOffset: log.endOffset, leaderEpoch: 0 }, [record as RecordToAppend])
    expect(node.follow('t', 0, batch)).toBe(ErrorCode.None)
  }
  await node.settle(log.durable(log.endOffset))
  log.partition.onLeaderHighWatermark(committed)
}

async function cleaned(node: SmallNode): Promise<number[]> {
  for (let i = 0; i < 400; i++) await node.tick()
  node.shards[0]!.relieve()
  for (let i = 0; i < 50; i++) await node.tick()
  const paths = [...node.disk.names.keys()].filter((path) => /\/t-0\/\d{20}\.log$/.test(path)).sort()
  return paths.flatMap((path) => batchesIn(node.disk.bytesOf(path), path).flatMap(({ offsets }) => offsets))
}

test.each([100, 250, 400])('with segments of %i bytes, uncommitted records are retained', async (segmentBytes) => {
  const node = await followerWith(segmentBytes)
  await follow(node, Array(9).fill(['key', 'v']), 0)
  expect(await cleaned(node)).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8])
  node.logOf('t', 0).partition.onLeaderHighWatermark(6)
  const left = await cleaned(node)
  expect(left.slice(-4)).toEqual([5, 6, 7, 8])
  expect(left.length).toBeLessThan(9)
})

test.each([
  ['is removed once every replica has it', [2, 1], false],
  ['is retained while a replica may lack it', [2], true],
] as const)('a tombstone %s', async (_, isr, stays) => {
  const node = await followerWith(100, [...isr])
  await follow(
    node,
    [
      ['key', 'v'],
      ['key', null],
      ['a', 'v'],
      ['b', 'v'],
    ],
    4,
  )
  await cleaned(node)
  await follow(
    node,
    [
      ['c', 'v'],
      ['d', 'v'],
      ['e', 'v'],
    ],
    7,
  )
  const left = await cleaned(node)
  expect(left).not.toContain(0)
  expect(left.includes(1)).toBe(stays)
})
