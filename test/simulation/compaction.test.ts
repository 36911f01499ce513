// Compaction runs over logs while they grow. The last acknowledged record of each key survives, no record changes its
// offset, and what a tombstone has deleted does not come back. storage/main.ts covers crashes.
import { expect, test } from 'vitest'
import { crc32c } from '../../src/base/lib/crc32c.ts'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import { COUNTER } from '../../src/base/observe/counters.ts'
import type { MetadataRecord } from '../../src/base/wire/generated/metadata-records.ts'
import { RecordBatchBuilder } from '../../src/base/wire/record-batch-builder.ts'
import { configRecord, partitionRecord, topicRecord } from '../cluster/metadata/records.ts'
import { FakeDisk } from '../cluster/raft/fake-disk.ts'
import { seededRandom } from '../kit/random.ts'
import { batchesIn } from '../storage/cleaner/logs.ts'
import { SmallNode } from './small-node.ts'

const JOURNAL_BYTES = 4 * 32 * 1024
const PARTITIONS = 2
const KEYS = 12
const VALUE_BYTES_MAX = 1500
const TOPICS = ['durable', 'direct'] as const
const METADATA: MetadataRecord[] = TOPICS.flatMap((topic, i) => [
  topicRecord(topic, i + 1),
  configRecord(topic, 'segment.bytes', '6000'),
  configRecord(topic, 'cleanup.policy', 'compact'),
  configRecord(topic, 'min.cleanable.dirty.ratio', '0'),
  configRecord(topic, 'delete.retention.ms', '400'),
  ...(topic === 'direct' ? [configRecord(topic, 'millrace.durability', 'os')] : []),
  ...Array.from({ length: PARTITIONS }, (_, partition) => partitionRecord(i + 1, partition)),
])
const LOGS = TOPICS.flatMap((topic) => Array.from({ length: PARTITIONS }, (_, partition) => ({ topic, partition })))
const builder = new RecordBatchBuilder(crc32c)

class History {
  sent = 0
  wallMs = 1_700_000_000_000
  /** By log: offset → the record that was appended there, `key` or `key=value`. */
  readonly sentAt = LOGS.map(() => new Map<number, string>())
  /** By log and key: the last offset that was acknowledged. */
  readonly acked = LOGS.map(() => new Map<string, number>())
}

async function newNode(disk: FakeDisk, shards: number, run: number, history: History): Promise<SmallNode> {
  const metadata = { offset: 10, epoch: 1, records: METADATA }
  const overrides = ['log.cleaner.backoff.ms=40']
  const node = new SmallNode(disk, shards, run, JOURNAL_BYTES, metadata, null, overrides)
  node.wallAheadMs = history.wallMs + 100
  node.msPerTick = 5
  await node.start()
  return node
}

/** Appends records a few at a time, some keys more often than others, and resolves when all are acknowledged. */
async function load(node: SmallNode, history: History, random: () => number, count: number): Promise<void> {
  const pending: Promise<unknown>[] = []
  for (let i = 0; i < count; i++) {
    const log = random() % LOGS.length
    const { topic, partition } = LOGS[log]!
    const via = random() % node.shards.length
    const key = `key${(random() % KEYS) & (random() % KEYS)}`
    const isTombstone = random() % 4 === 0
    const value = `${history.sent++}:${'v'.repeat(random() % VALUE_BYTES_MAX)}`
    builder.begin().add({
      timestampMs: node.wallMs,
      key: Buffer.from(key),
      value: isTombstone ? null : Buffer.from(value),
    })
    const batch = builder.finish().slice()
    while (!node.hasRoom(via)) {
      for (const shard of node.shards) shard.relieve()
      await node.tick()
    }
    const appending = node.append(via, topic, partition, batch).then(({ error, baseOffset }) => {
      expect(error).toBe(ErrorCode.None)
      history.sentAt[log]!.set(baseOffset, isTombstone ? key : `${key}=${value}`)
      history.acked[log]!.set(key, Math.max(baseOffset, history.acked[log]!.get(key) ?? -1))
    })
    pending.push(appending)
    if (random() % 3 !== 0) await node.tick()
    history.wallMs = Math.max(history.wallMs, node.wallMs)
    if (pending.length > 6) await node.settle(Promise.all(pending.splice(0)))
    if (random() % 20 === 0) node.shards[random() % node.shards.length]!.relieve()
  }
  await node.settle(Promise.all(pending))
}

/** By key, oldest first, as a consumer would find them: from the segments that the log knows. */
function recordsOf(disk: FakeDisk, node: SmallNode, log: number): Map<string, { offset: number; record: string }[]> {
  const { topic, partition } = LOGS[log]!
  const { segments } = node.logOf(topic, partition)
  const found = new Map<string, { offset: number; record: string }[]>()
  let nextOffset = 0
  for (const segment of segments) {
    if (segment.drainedBytes === 0) continue
    const bytes = disk.bytesOf(segment.path)
    expect(bytes.length, segment.path).toBe(segment.drainedBytes)
    for (const { baseOffset, lastOffset, records } of batchesIn(bytes)) {
      expect(baseOffset, `${segment.path}: offsets grow`).toBeGreaterThanOrEqual(nextOffset)
      nextOffset = lastOffset + 1
      for (const each of records) {
        const [, digits, record] = /^(\d+):(.*)$/s.exec(each)!
        const key = record!.split('=')[0]!
        const ofKey = found.get(key) ?? []
        found.set(key, ofKey)
        ofKey.push({ offset: Number(digits), record: record! })
      }
    }
  }
  return found
}

/** Checks the logs when everything is in segments. */
function check(disk: FakeDisk, node: SmallNode, history: History): void {
  for (const [i, { topic, partition }] of LOGS.entries()) {
    const name = `${topic}-${partition}`
    const found = recordsOf(disk, node, i)
    const sentAt = history.sentAt[i]!
    for (const [key, records] of found) {
      for (const { offset, record } of records) {
        const sent = sentAt.get(offset)
        // A record that was never acknowledged but survived counts as acknowledged from now on.
        if (sent === undefined) sentAt.set(offset, record)
        else expect(record, `${name}: at ${offset}`).toBe(sent)
      }
      const last = records.at(-1)!.offset
      if (last > (history.acked[i]!.get(key) ?? -1)) history.acked[i]!.set(key, last)
    }
    for (const [key, offset] of history.acked[i]!) {
      const last = found.get(key)?.at(-1)
      // A tombstone may be gone, with all that was before it.
      if (last === undefined) expect(sentAt.get(offset), `${name}: the last of ${key}, at ${offset}`).toBe(key)
      else expect(last.offset, `${name}: the last of ${key}`).toBe(offset)
    }
  }
}

function countCleaned(node: SmallNode): number {
  return node.shards.reduce((sum, { counters }) => sum + counters.get(COUNTER.cleanedLogs), 0)
}

test('the clean part has one record for each key, and tombstones are removed in time', async () => {
  const history = new History()
  const disk = new FakeDisk()
  const node = await newNode(disk, 1, 1, history)
  await load(node, history, seededRandom(3), 300)
  const cleanUp = async () => {
    for (const { topic, partition } of LOGS) node.logOf(topic, partition).roll()
    for (let i = 0; i < 400; i++) await node.tick()
  }
  await cleanUp()
  check(disk, node, history)
  for (const i of LOGS.keys()) {
    for (const [key, records] of recordsOf(disk, node, i)) expect(records.length, key).toBe(1)
  }
  const dirty = node.shards[0]!.reports.cleaning
  expect([dirty.dirtyBytes, dirty.logsSetAside]).toEqual([0, 0])
  await node.close()
  expect(await disk.list('data/durable-0')).not.toEqual(expect.arrayContaining([expect.stringMatching(/swap|cleaned/)]))
})

test('the cleaner reports a corrupt log, and compacts it only after the loss is accepted; the others are compacted', async () => {
  const history = new History()
  let disk = new FakeDisk()
  const first = await newNode(disk, 1, 1, history)
  await load(first, history, seededRandom(4), 200)
  await first.close()
  const { path } = first.logOf('durable', 0).segments[0]!
  const corrupt = disk.bytesOf(path).slice()
  corrupt[corrupt.length - 2]! ^= 1
  disk = disk.afterProcessKill()
  disk.setBytes(path, corrupt)
  const node = await newNode(disk, 1, 2, history)
  const logs = LOGS.map(({ topic, partition }) => node.logOf(topic, partition))
  const areClean = async (waitMs: number) => {
    await node.pass(waitMs)
    for (let i = 0; i < 400; i++) await node.pass(10)
    return logs.map(({ cleanOffset, endOffset }) => cleanOffset === endOffset)
  }
  for (const log of logs) log.roll()
  for (const waitMs of [0, 30_000, 60_000]) await areClean(waitMs)
  expect(await areClean(3_600_000)).toEqual([false, true, true, true])
  const { replicas } = node.shards[0]!.reports.damage()
  expect(replicas).toMatchObject([{ topic: 'durable', partition: 0, state: 'lost' }])

  expect(await node.settle(node.shards[0]!.logs.acceptLosses(replicas))).toEqual([null])
  expect(await areClean(60_000)).toEqual([true, true, true, true])
  await node.close()
})

test('gaps from compaction do not count as corruption after the cleanup policy has changed', async () => {
  const history = new History()
  const disk = new FakeDisk()
  const node = await newNode(disk, 1, 1, history)
  await load(node, history, seededRandom(5), 300)
  for (const { topic, partition } of LOGS) node.logOf(topic, partition).roll()
  for (let i = 0; i < 400; i++) await node.tick()
  expect(countCleaned(node)).toBeGreaterThan(0)
  const records = TOPICS.map((topic) => configRecord(topic, 'cleanup.policy', 'delete'))
  node.shards[0]!.applyMetadata({ offset: 11, epoch: 1, records })
  const { counters } = node.shards[0]!
  await node.pass(7 * 86_400_000)
  while (counters.get(COUNTER.scrubbedBytes) === 0) await node.tick()
  for (let i = 0; i < 400; i++) await node.tick()
  expect(counters.get(COUNTER.damagedSegments)).toBe(0)
  await node.close()
})

test("a log that moves to another shard is not compacted while its old shard's checkpoint lists its segments", async () => {
  const history = new History()
  const disk = new FakeDisk()
  const node = await newNode(disk, 2, 1, history)
  await load(node, history, seededRandom(6), 200)
  const { shard } = node.shards[0]!.routes.topicByName('durable')!.partitions[0]!
  const giver = node.shards[shard]!.logs.moves
  const release = giver.release.bind(giver)
  let mayRelease = (): void => undefined
  const released = new Promise<void>((resolve) => (mayRelease = resolve))
  let isTaken = false
  giver.release = async (...given) => {
    isTaken = true
    await released
    await release(...given)
  }

  const moved = node.move('durable', 0, 1 - shard)
  while (!isTaken) await node.tick()
  const log = node.shards[1 - shard]!.routes.topicByName('durable')!.partitions[0]!.log!
  const { cleanOffset } = log
  log.roll()
  for (let i = 0; i < 400; i++) await node.tick()
  expect(log.cleanOffset).toBe(cleanOffset)

  mayRelease()
  expect(await node.settle(moved)).toBe(true)
  for (let i = 0; i < 400; i++) await node.tick()
  expect(log.cleanOffset).toBeGreaterThan(cleanOffset)
  await node.close()
})
