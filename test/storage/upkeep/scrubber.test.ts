// The scrubber and the repair of a single replica, on a shard that is ticked by hand. Damage in any segment is found
// within the interval, and costs only the batch that it is in.
import { crc32 } from 'node:zlib'
import { expect, test } from 'vitest'
import { COUNTER } from '../../../src/base/observe/counters.ts'
import { configRecord, partitionRecord, topicRecord } from '../../cluster/metadata/records.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import { batchOf } from '../../kit/batches.ts'
import { FIELD } from '../../kit/damage.ts'
import { SmallNode } from '../../simulation/small-node.ts'

const JOURNAL_BYTES = 16 << 20
const INTERVAL_MS = 3_600_000
const SWEEP_MS = 60_000
const COUNT = 12
const BATCH = batchOf(['v'.repeat(7000)])
/** The first nine batches fill a segment. */
const SEALED = 'data/t-0/00000000000000000000.log'
const ACTIVE = 'data/t-0/00000000000000000009.log'
/** A scrub and a repair take fewer ticks than this. */
const TICKS = 100

async function nodeOn(disk: FakeDisk, run: number): Promise<SmallNode> {
  const records = [topicRecord('t', 1), configRecord('t', 'segment.bytes', '65536'), partitionRecord(1, 0)]
  const overrides = [`millrace.scrub.interval.ms=${INTERVAL_MS}`]
  const node = new SmallNode(disk, 1, run, JOURNAL_BYTES, { offset: 10, epoch: 1, records }, null, overrides)
  await node.start({ mayBeDamaged: true })
  return node
}

const counted = (node: SmallNode, counter: number) => node.shards[0]!.counters.get(counter)
const holesOf = (node: SmallNode) => node.logOf('t', 0).damage?.holes ?? []
const setAsideOf = ({ disk }: SmallNode) => [...disk.names.keys()].filter((name) => name.includes('millrace.damaged-'))

/** Lets the interval pass, and the scrubber and the repair do what is due. */
async function scrub(node: SmallNode): Promise<void> {
  await node.pass(INTERVAL_MS)
  for (let i = 0; i < TICKS; i++) await node.pass(10)
}

/** Both segments are on disk, and have been scrubbed once. */
async function scrubbedNode(): Promise<SmallNode> {
  const writer = await nodeOn(new FakeDisk(), 1)
  for (let i = 0; i < COUNT; i++)
    expect((await writer.settle(writer.append(0, 't', 0, Buffer.from(BATCH)))).error).toBe(0)
  await writer.close()
  const node = await nodeOn(writer.disk.afterProcessKill(), 2)
  await scrub(node)
  expect(node.disk.names.has('data/t-0/00000000000000000000.checksums')).toBe(true)
  expect(counted(node, COUNTER.damagedSegments)).toBe(0)
  return node
}

function flip(node: SmallNode, path: string, position: number): Uint8Array {
  const bytes = node.disk.bytesOf(path).slice()
  bytes[position]! ^= 0x10
  node.disk.setBytes(path, bytes)
  return bytes
}

const { leaderEpoch, ...LOSING_FIELDS } = FIELD
const CASES = Object.entries(LOSING_FIELDS).flatMap(([field, at]) => [
  { field, at, path: SEALED, index: 0, offset: 0 },
  { field, at, path: SEALED, index: 8, offset: 8 },
  { field, at, path: ACTIVE, index: 1, offset: 10 },
])

test.each(CASES)(
  'a flipped bit in the $field at offset $offset costs that batch',
  async ({ at, path, index, offset }) => {
    let node = await scrubbedNode()
    const position = index * BATCH.length
    const damaged = flip(node, path, position + at)
    await scrub(node)

    expect(counted(node, COUNTER.damagedSegments)).toBe(1)
    expect(holesOf(node)).toEqual([{ from: offset, to: offset + 1 }])
    const rest = Buffer.concat([damaged.subarray(0, position), damaged.subarray(position + BATCH.length)])
    expect(rest.equals(node.disk.bytesOf(path))).toBe(true)
    const [setAside] = setAsideOf(node)
    expect(Buffer.compare(node.disk.bytesOf(setAside!), damaged.subarray(position, position + BATCH.length))).toBe(0)

    // The hole outlives a crash, is found no second time, and its offset is not used again.
    node = await nodeOn(node.disk.afterProcessKill(), 3)
    await scrub(node)
    expect([holesOf(node), counted(node, COUNTER.damagedSegments)]).toEqual([[{ from: offset, to: offset + 1 }], 0])
    expect((await node.settle(node.append(0, 't', 0, Buffer.from(BATCH)))).error).toBe(0)
    expect(node.logOf('t', 0).endOffset).toBe(COUNT + 1)
  },
)

test('a segment that is sealed but not fsynced is scrubbed too', async () => {
  const node = await scrubbedNode()
  const log = node.logOf('t', 0)
  await node.settle(node.append(0, 't', 0, Buffer.from(BATCH)))
  await node.settle(node.shards[0]!.logs.storage.drainer.drainTo(log, log.endOffset))
  log.roll()
  expect(log.segments[1]!.syncedBytes).toBeLessThan(log.segments[1]!.drainedBytes)
  flip(node, ACTIVE, FIELD.record)
  await scrub(node)
  expect(holesOf(node)).toEqual([{ from: 9, to: 10 }])
})

test('a new segment is read once when it is sealed, or when it has been active for the interval', async () => {
  const node = await nodeOn(new FakeDisk(), 1)
  const append = async (count: number) => {
    for (let i = 0; i < count; i++) await node.settle(node.append(0, 't', 0, Buffer.from(BATCH)))
    const log = node.logOf('t', 0)
    await node.settle(node.shards[0]!.logs.storage.drainer.drainTo(log, log.endOffset))
  }
  const scrubbedAfter = async (ms: number) => {
    await node.pass(ms)
    for (let i = 0; i < TICKS; i++) await node.pass(10)
    return counted(node, COUNTER.scrubbedBytes) / BATCH.length
  }

  await append(5)
  expect(await scrubbedAfter(SWEEP_MS)).toBe(0)
  await append(COUNT - 5)
  await node.settle(node.shards[0]!.checkpoint())
  expect(await scrubbedAfter(SWEEP_MS)).toBe(9)
  expect(await scrubbedAfter(SWEEP_MS)).toBe(9)
  expect(await scrubbedAfter(INTERVAL_MS)).toBe(9 + COUNT)
})

test('a wrong leader epoch is corrected, and costs nothing', async () => {
  const node = await scrubbedNode()
  const whole = node.disk.bytesOf(SEALED).slice()
  flip(node, SEALED, 3 * BATCH.length + leaderEpoch)
  await scrub(node)
  expect([node.logOf('t', 0).damage, counted(node, COUNTER.repairedSegments)]).toEqual([null, 1])
  expect(Buffer.compare(node.disk.bytesOf(SEALED), whole)).toBe(0)
})

test('a corrupt index is removed, and is no damage to the replica', async () => {
  const node = await scrubbedNode()
  const index = SEALED.replace('.log', '.index')
  flip(node, index, 7)
  await scrub(node)
  expect([node.disk.names.has(index), counted(node, COUNTER.damagedSegments)]).toEqual([false, 0])
})

test("messages of Kafka's old formats are never cut off", async () => {
  const node = await scrubbedNode()
  const bytes = Buffer.from(node.disk.bytesOf(SEALED))
  bytes[FIELD.magic] = 1
  bytes.writeUInt32BE(crc32(bytes.subarray(FIELD.magic, BATCH.length)), 12)
  node.disk.setBytes(SEALED, bytes)
  await scrub(node)
  expect([node.logOf('t', 0).damage, bytes.equals(node.disk.bytesOf(SEALED))]).toEqual([null, true])
})

test('what was set aside expires after a week', async () => {
  const node = await scrubbedNode()
  flip(node, SEALED, FIELD.record)
  await scrub(node)
  for (const [days, count] of [
    [6, 1],
    [2, 0],
  ] as const) {
    await node.pass(days * 86_400_000)
    await scrub(node)
    expect(setAsideOf(node)).toHaveLength(count)
  }
})
