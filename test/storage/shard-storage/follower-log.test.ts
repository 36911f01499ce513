// A follower of a compacted topic stores its leader's batches as they are: with gaps between them, thinned out or
// empty.
import { readFileSync } from 'node:fs'
import { gunzipSync } from 'node:zlib'
import { describe, expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { COUNTER } from '../../../src/base/observe/counters.ts'
import { LogStartCheckpoint } from '../../../src/storage/shard-storage/disk/log-start-checkpoint.ts'
import { configRecord, partitionRecord, topicRecord, uuid } from '../../cluster/metadata/records.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import { FIELD } from '../../kit/damage.ts'
import { SmallNode } from '../../simulation/small-node.ts'
import { batchesIn } from '../../simulation/storage/scan.ts'
import { leaderBatch } from '../log/leader-batches.ts'
import { transactionalBatches } from '../log/transactional-batches.ts'

const LEADER_EPOCH = 5
const SEGMENT = 'data/t-0/00000000000000000000.log'
const text = new TextEncoder()

/** This node is broker 1, so by default it follows. */
async function startOn(
  disk: FakeDisk,
  run: number,
  configs: Record<string, string> = {},
  leader = 2,
): Promise<SmallNode> {
  const node = await nodeOn(disk, run, configs, leader)
  await node.start()
  return node
}

async function nodeOn(
  disk: FakeDisk,
  run: number,
  configs: Record<string, string> = {},
  leader = 2,
  replicas = [1],
): Promise<SmallNode> {
  const starts = await LogStartCheckpoint.open(disk, 'data', () => uuid(1))
  const records = [
    topicRecord('t', 1),
    ...Object.entries(configs).map(([key, value]) => configRecord('t', key, value)),
    ...[0, 1, 2].map((partition) => partitionRecord(1, partition, { leader, leaderEpoch: LEADER_EPOCH, replicas })),
  ]
  return new SmallNode(disk, 1, run, 4 * 16 * 1024, { offset: 10, epoch: 1, records }, starts)
}

/** A batch of `offsets` records, compacted down to the indexes in `left`. */
function batchAt(baseOffset: number, offsets: number, left: readonly number[], leaderEpoch = 1, padding = 0): Buffer {
  const records = Array.from({ length: offsets }, (_, i) => ({
    timestampMs: 1_700_000_000_000 + i,
    key: text.encode(`key${i}`),
    value: text.encode(`${baseOffset + i}:${'v'.repeat(padding)}`),
  }))
  return leaderBatch({ baseOffset, leaderEpoch }, records, (i) => left.includes(i))
}

/** Appends as a follower, and retries once a direct log has stored that it has gaps. */
async function follow(node: SmallNode, batches: Uint8Array): Promise<void> {
  const error = node.follow('t', 0, batches)
  if (error === ErrorCode.None) return
  expect(error).toBe(ErrorCode.NotLeaderOrFollower)
  for (let i = 0; i < 100; i++) await node.tick()
  expect(node.follow('t', 0, batches)).toBe(ErrorCode.None)
}

const FAR = 7e9
const BATCHES = [
  batchAt(3, 2, [0, 1]),
  batchAt(5, 4, [1]),
  batchAt(20, 3, []),
  batchAt(23, 1, [0], 2),
  batchAt(FAR, 2, [1], 4),
  batchAt(FAR + 10, 1, [0], 4),
]

describe.each([
  ['that is journaled', {}],
  ['of a compacted topic', { 'cleanup.policy': 'compact' }],
  ['that is direct', { 'millrace.durability': 'os', 'flush.messages': '1' }],
  ['with small segments', { 'segment.bytes': '150' }],
])('a log %s', (_, configs: Record<string, string>) => {
  test.each([false, true])(
    'has every byte that its leader sent after a power cut (shut down before: %s)',
    async (isStopped) => {
      let node = await startOn(new FakeDisk(), 1, configs)
      for (const batch of BATCHES.slice(0, 3)) await follow(node, batch)
      if (isStopped) {
        await node.close()
        node = await startOn(node.disk, 2, configs)
      }
      for (const batch of BATCHES.slice(3)) await follow(node, batch)
      const log = node.logOf('t', 0)
      await node.settle(log.durable(log.endOffset))
      const next = await startOn(
        node.disk.afterPowerCut(() => 0),
        3,
        configs,
      )
      const again = next.logOf('t', 0)
      expect([again.endOffset, again.drainedOffset]).toEqual([FAR + 11, FAR + 11])
      const files = again.segments.map(({ path }) => next.disk.names.get(path)!.live)
      expect(Buffer.concat(files)).toEqual(Buffer.concat(BATCHES))
      expect(again.leaderEpochs.pairs().slice(0, 3)).toEqual([
        [1, 3],
        [2, 23],
        [4, FAR],
      ])
    },
  )
})

test('a batch that is too large for the journal is accepted once the log is direct', async () => {
  const node = await startOn(new FakeDisk(), 1)
  await follow(node, batchAt(2, 1, [0]))
  const long = batchAt(7, 1, [0], 1, 50_000)
  await follow(node, long)
  await node.settle(node.logOf('t', 0).durable(8))
  const next = await startOn(
    node.disk.afterPowerCut(() => 0),
    2,
  )
  expect(batchesIn(next.disk.bytesOf(SEGMENT), SEGMENT).map(({ baseOffset }) => baseOffset)).toEqual([2, 7])
})

test('a batch that does not continue the log is rejected, and changes nothing', async () => {
  const node = await startOn(new FakeDisk(), 1)
  await follow(node, batchAt(2, 3, [0], 3))
  const corrupt = batchAt(9, 1, [0], 3)
  corrupt[corrupt.length - 1]! ^= 1
  const unsafe = batchAt(9, 1, [0], 3)
  unsafe.writeBigInt64BE(2n ** 63n - 2n)
  const rejected = [
    [batchAt(4, 5, [0], 3), ErrorCode.OffsetOutOfRange],
    [batchAt(2, 3, [0], 3), ErrorCode.OffsetOutOfRange],
    [unsafe, ErrorCode.OffsetOutOfRange],
    [batchAt(9, 1, [0], 2), ErrorCode.FencedLeaderEpoch],
    [batchAt(9, 1, [0], LEADER_EPOCH + 1), ErrorCode.UnknownLeaderEpoch],
    [corrupt, ErrorCode.CorruptMessage],
    [batchAt(9, 1, [0], 3).subarray(0, 70), ErrorCode.CorruptMessage],
    [Buffer.alloc(5), ErrorCode.CorruptMessage],
  ] as const
  for (const [batch, error] of rejected) expect(node.follow('t', 0, batch)).toBe(error)
  expect(node.logOf('t', 0).endOffset).toBe(5)
  // A fetch response may end within a batch.
  const partial = Buffer.concat([batchAt(9, 1, [0], 3), batchAt(10, 1, [0], 3).subarray(0, 70)])
  expect(node.follow('t', 0, partial)).toBe(ErrorCode.None)
  expect(node.logOf('t', 0).endOffset).toBe(10)
  expect(node.logOf('t', 0).tail!.indexOf(7)).toBe(1)
})

test('journal, checkpoints and segments of the first release open with every record', async () => {
  const packed = readFileSync(new URL('golden/first-journal.base64', import.meta.url), 'latin1')
  const files: Record<string, string> = JSON.parse(gunzipSync(Buffer.from(packed, 'base64')).toString())
  const disk = new FakeDisk()
  for (const [path, bytes] of Object.entries(files)) {
    await disk.makeDirectory(path.slice(0, path.lastIndexOf('/')))
    const file = await disk.open(path, 'write')
    await file.write(Buffer.from(bytes, 'base64'), 0)
    await file.sync()
    await file.close()
  }
  const node = await startOn(disk, 2)
  const valuesOf = (partition: number) =>
    node.logOf('t', partition).segments.flatMap(({ path }) => {
      const found = batchesIn(disk.bytesOf(path), path)
      return found.map(({ baseOffset, lastOffset }) => [baseOffset, lastOffset])
    })
  expect(valuesOf(0)).toEqual([
    [0, 1],
    [2, 2],
  ])
  expect(valuesOf(1)).toEqual([
    [0, 1],
    [2, 3],
  ])
  expect(valuesOf(2)).toEqual([
    [0, 1],
    [2, 2],
  ])
  expect(node.logOf('t', 2).logStartOffset).toBe(1)
})

test("Kafka's file has a leader epoch that began after a restart, in a segment of the run before", async () => {
  const first = await startOn(new FakeDisk(), 1)
  await follow(first, batchAt(0, 3, [0, 1, 2], 2))
  await first.close()
  const second = await startOn(first.disk, 2)
  await follow(second, batchAt(3, 1, [0], 4))
  await second.close()
  const stored = second.disk.bytesOf('data/t-0/leader-epoch-checkpoint')
  expect(new TextDecoder().decode(stored)).toBe('0\n2\n2 0\n4 3\n')
})

describe('a leader epoch of this node that has no record', () => {
  const epochsOf = (node: SmallNode) => node.logOf('t', 0).leaderEpochs.pairs()

  async function nodeThatLeads(): Promise<SmallNode> {
    const node = await startOn(new FakeDisk(), 1)
    await follow(node, batchAt(0, 3, [0, 1, 2], 2))
    for (const leaderEpoch of [6, 7]) {
      const change = partitionRecord(1, 0, { leader: 1, leaderEpoch })
      node.shards[0]!.applyMetadata({ offset: 5 + leaderEpoch, epoch: 1, records: [change] })
    }
    return node
  }

  test('begins at the log end at which the node became leader', async () => {
    const node = await nodeThatLeads()
    expect(epochsOf(node)).toEqual([
      [2, 0],
      [7, 3],
    ])
    expect(node.logOf('t', 0).leaderEpochs.endOf(5, 3)).toEqual({ epoch: 2, endOffset: 3 })
  })

  test.each([
    ['in the journal', 0],
    ['in a checkpoint, too', 60_000],
  ])('is known after a power cut: %s', async (_, ms) => {
    const node = await nodeThatLeads()
    await node.pass(ms)
    for (let i = 0; i < 50; i++) await node.tick()
    const next = await startOn(
      node.disk.afterPowerCut(() => 0),
      2,
    )
    expect(epochsOf(next)).toEqual([
      [2, 0],
      [7, 3],
    ])
    await next.close()
    const stored = next.disk.bytesOf('data/t-0/leader-epoch-checkpoint')
    expect(new TextDecoder().decode(stored)).toBe('0\n2\n2 0\n7 3\n')
  })

  test('is dropped when an older epoch follows after a gap', async () => {
    const configs = { 'millrace.durability': 'os', 'flush.messages': '1' }
    const node = await startOn(new FakeDisk(), 1, configs, 1)
    await follow(node, batchAt(3, 1, [0], 2))
    await node.settle(node.logOf('t', 0).durable(4))
    const next = await startOn(
      node.disk.afterPowerCut(() => 0),
      2,
      configs,
    )
    expect(epochsOf(next)).toEqual([[2, 3]])
  })

  test('is known from startup on, on the leader', async () => {
    const node = await startOn(new FakeDisk(), 1)
    await follow(node, batchAt(0, 3, [0, 1, 2], 2))
    await node.settle(node.logOf('t', 0).durable(3))
    const next = await startOn(
      node.disk.afterPowerCut(() => 0),
      2,
      {},
      1,
    )
    expect(epochsOf(next)).toEqual([
      [2, 0],
      [LEADER_EPOCH, 3],
    ])
  })
})

/** Node 2 leads the partition, and this node follows. */
async function startFollower(disk: FakeDisk, run: number): Promise<SmallNode> {
  const starts = await LogStartCheckpoint.open(disk, 'data', () => uuid(1))
  const partition = partitionRecord(1, 0, { leader: 2, leaderEpoch: 5, replicas: [1, 2], isr: [1, 2] })
  const metadata = { offset: 10, epoch: 1, records: [topicRecord('t', 1), partition] }
  const node = new SmallNode(disk, 1, run, 4 * 16 * 1024, metadata, starts)
  await node.start()
  return node
}

test('a log without files recovers its high watermark from its row', async () => {
  const node = await startFollower(new FakeDisk(), 1)
  await follow(node, batchAt(0, 9, [0]))
  const log = node.logOf('t', 0)
  await node.settle(log.durable(9))
  log.partition.onLeaderHighWatermark(9)
  log.beforeRowChange()
  await node.settle(node.shards[0]!.checkpoint())
  expect(node.disk.names.has(SEGMENT)).toBe(false)
  const next = await startFollower(node.disk.afterProcessKill(), 2)
  expect(next.logOf('t', 0).highWatermark).toBe(9)
})

describe('a truncated log', () => {
  const afterPowerCut = (node: SmallNode) => node.disk.afterPowerCut(() => 0)

  test('reopens a transaction whose marker had taken effect before the last restart', async () => {
    const node = await startOn(new FakeDisk(), 1)
    await follow(node, Buffer.concat(transactionalBatches('r p1 p1- p2 p2+ r')))
    await node.close()
    const next = await startOn(node.disk, 2)
    expect(next.logOf('t', 0).lastStableOffset).toBe(6)
    await next.settle(next.truncate('t', 0, 4))
    expect(next.logOf('t', 0).lastStableOffset).toBe(3)
  })

  test('reopens such a transaction also after a crash with a checkpoint from the middle of the truncation', async () => {
    const first = await startOn(new FakeDisk(), 1)
    await follow(first, Buffer.concat(transactionalBatches('r p1 p1- p2 p2+ r')))
    await first.close()
    const node = await startOn(first.disk, 2)
    // The truncation gets stuck after its journal entry, when it lists the files to remove.
    const list = node.disk.list.bind(node.disk)
    const hasEntry = () => node.logOf('t', 0).endOffset === 4
    node.disk.list = (path) => (hasEntry() ? new Promise(() => undefined) : list(path))
    node.truncate('t', 0, 4)
    while (!hasEntry()) await node.tick()
    await node.settle(node.shards[0]!.logs.storage.checkpointAgain())
    expect((await startOn(node.disk.afterProcessKill(), 3)).logOf('t', 0).lastStableOffset).toBe(3)
  })

  test('does not rebuild its transactions if the truncated markers had not taken effect', async () => {
    const node = await startFollower(new FakeDisk(), 1)
    await follow(node, Buffer.concat(transactionalBatches('r p1 p1+ r')))
    const { transactions } = node.logOf('t', 0)
    await node.settle(node.truncate('t', 0, 2))
    expect(node.logOf('t', 0).transactions).toBe(transactions)
    expect(Array.from(transactions!.open, ({ firstOffset }) => firstOffset)).toEqual([1])
  })

  test('ends before a large gap, as it does after the next recovery', async () => {
    const node = await startOn(new FakeDisk(), 1)
    for (const batch of [batchAt(0, 2, [0, 1]), batchAt(FAR, 3, [0, 1, 2])]) await follow(node, batch)
    expect(await node.settle(node.truncate('t', 0, FAR + 1))).toBe(2)
    expect((await startOn(afterPowerCut(node), 2)).logOf('t', 0).endOffset).toBe(2)
  })

  test('ends at its start if nothing is left after the large gap before its first batch', async () => {
    const node = await startOn(new FakeDisk(), 1)
    await node.settle(node.truncateFully('t', 0, 7))
    await follow(node, batchAt(FAR, 3, [0, 1, 2]))
    expect(await node.settle(node.truncate('t', 0, FAR))).toBe(7)
    expect((await startOn(node.disk.afterProcessKill(), 2)).logOf('t', 0).endOffset).toBe(7)
  })

  test('recovers no high watermark from before a full truncation', async () => {
    const node = await startFollower(new FakeDisk(), 1)
    await follow(node, batchAt(0, 9, [0]))
    await node.settle(node.logOf('t', 0).durable(9))
    node.logOf('t', 0).partition.onReplicaFetched(2, 9)
    await node.settle(node.shards[0]!.checkpoint())
    await node.settle(node.truncateFully('t', 0, 3))
    await follow(node, batchAt(3, 4, [0]))
    await node.settle(node.logOf('t', 0).durable(7))
    const next = await startFollower(afterPowerCut(node), 2)
    expect([next.logOf('t', 0).endOffset, next.logOf('t', 0).highWatermark]).toEqual([7, 3])
  })
})

test('a log whose first batch came after a large gap keeps its start offset, even with only its files', async () => {
  const node = await startOn(new FakeDisk(), 1)
  await follow(node, batchAt(FAR, 1, [0]))
  await node.settle(node.logOf('t', 0).durable(FAR + 1))
  const disk = node.disk.afterPowerCut(() => 0)
  // This start drains the log, and crashes before its checkpoint.
  const stopped = await nodeOn(disk, 2)
  await stopped.settle(stopped.shards[0]!.recover())
  const next = await startOn(disk.afterProcessKill(), 3)
  expect(next.logOf('t', 0).segments[0]!.baseOffset).toBe(FAR)
  expect(next.logOf('t', 0).logStartOffset).toBe(0)
})

describe('a follower of an os topic, killed and then damaged', () => {
  const OS = { 'millrace.durability': 'os' }
  /** The second leader epoch begins at offset 2. */
  const batches = [1, 1, 3, 3].map((leaderEpoch, offset) => batchAt(offset, 1, [0], leaderEpoch))

  async function restartedWithFlip(offset: number, field: number, mask: number) {
    const follower = await startOn(new FakeDisk(), 1, OS)
    for (const batch of batches) await follow(follower, batch)
    for (let i = 0; i < 100; i++) await follower.tick()
    const disk = follower.disk.afterProcessKill()
    const bytes = disk.bytesOf(SEGMENT).slice()
    bytes[offset * batches[0]!.length + field]! ^= mask
    disk.setBytes(SEGMENT, bytes)

    const node = await nodeOn(disk, 2, OS, 2, [1, 2])
    node.untornTopics.push(uuid(1))
    await node.start({ mayBeDamaged: true })
    return node
  }

  test('knows where a leader epoch began although its first batch is lost', async () => {
    const { leaderEpochs } = (await restartedWithFlip(2, FIELD.crc, 1)).logOf('t', 0)
    expect([leaderEpochs.latest(), leaderEpochs.latestStartOffset]).toEqual([3, 2])
  })

  test.each([
    ['the first batch of an epoch names the epoch before', 2, 2],
    ['the first batch of an epoch names a far one', 2, 0x40],
    ['the last batch of an epoch names the next', 1, 2],
  ])('corrects its cache and its segment if %s', async (_, offset, mask) => {
    const node = await restartedWithFlip(offset, FIELD.leaderEpoch, mask)
    const log = node.logOf('t', 0)
    expect([log.leaderEpochs.at(1), log.leaderEpochs.at(2)]).toEqual([1, 3])
    expect(node.shards[0]!.counters.get(COUNTER.damagedSegments)).toBe(1)
    for (let i = 0; i < 1000 && log.damage !== null; i++) await node.tick()
    expect(Buffer.concat(batches).equals(node.disk.bytesOf(SEGMENT))).toBe(true)
  })

  test('fetches its last batch again if that names an epoch which has not begun', async () => {
    const log = (await restartedWithFlip(3, FIELD.leaderEpoch, 0x40)).logOf('t', 0)
    expect([log.leaderEpochs.latest(), log.damage?.refetchOffset]).toEqual([3, 3])
  })
})
