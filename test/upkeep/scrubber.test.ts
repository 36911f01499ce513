// The scrubber, on a shard that is ticked by hand. Sealed segments get their checksums, any corruption in one is found
// within the interval, and nothing is truncated or rewritten.
//
//   SCRUBBED_STEP=1 npx vitest run test/upkeep/scrubber.test.ts --testTimeout 7200000      every byte, instead of a few
import { expect, test } from 'vitest'
import { COUNTER } from '../../src/observe/counters.ts'
import { batchOf } from '../kit/batches.ts'
import { configRecord, partitionRecord, topicRecord } from '../metadata/records.ts'
import { FakeDisk } from '../raft/fake-disk.ts'
import { SmallNode } from '../simulation/small-node.ts'

const JOURNAL_BYTES = 16 << 20
const INTERVAL_MS = 3_600_000
const SEGMENT = 'data/t-0/00000000000000000000.log'
const COUNT = 12
const STEP = Number(process.env.SCRUBBED_STEP ?? 0)
const CHECKSUMS = 'data/t-0/00000000000000000000.checksums'

async function nodeOn(disk: FakeDisk, run: number): Promise<SmallNode> {
  const records = [topicRecord('t', 1), configRecord('t', 'segment.bytes', '65536'), partitionRecord(1, 0)]
  const overrides = [`millrace.scrub.interval.ms=${INTERVAL_MS}`]
  const node = new SmallNode(disk, 1, run, JOURNAL_BYTES, { offset: 10, epoch: 1, records }, null, overrides)
  await node.start()
  return node
}

/**
 * The positions to corrupt: the first batch's offset, leader epoch, CRC and a record, one in the middle, and the last
 * byte. With `STEP`, every so many bytes.
 */
function positionsOf(length: number): number[] {
  if (STEP === 0) return [7, 15, 18, 200, 40_000, length - 1]
  return Array.from({ length: Math.ceil(length / STEP) }, (_, i) => i * STEP)
}

const counted = (node: SmallNode, counter: number) => node.shards[0]!.counters.get(counter)

/** Lets the interval pass, and the scrubber read what is due. */
async function scrub(node: SmallNode): Promise<void> {
  const before = counted(node, COUNTER.scrubbedBytes)
  await node.pass(INTERVAL_MS)
  while (counted(node, COUNTER.scrubbedBytes) === before) await node.tick()
  for (let i = 0; i < 20; i++) await node.tick()
}

test('corruption in a sealed segment is found, and nothing is truncated', async () => {
  const disk = new FakeDisk()
  let node = await nodeOn(disk, 1)
  // Each takes a block of the arena.
  for (let i = 0; i < COUNT; i++) {
    expect((await node.settle(node.append(0, 't', 0, batchOf(['v'.repeat(7000)])))).error).toBe(0)
  }
  await node.close()
  node = await nodeOn(disk.afterProcessKill(), 2)
  expect(node.logOf('t', 0).segments).toHaveLength(2)
  await scrub(node)
  expect(node.disk.names.has(CHECKSUMS)).toBe(true)
  expect(counted(node, COUNTER.damagedSegments)).toBe(0)
  const whole = node.disk.bytesOf(SEGMENT).slice()
  for (const position of positionsOf(whole.length)) {
    const corrupt = whole.slice()
    corrupt[position]! ^= 0x10
    node.disk.setBytes(SEGMENT, corrupt)
    await scrub(node)
    expect(counted(node, COUNTER.damagedSegments), `${position}`).toBe(1)
    const log = node.logOf('t', 0)
    const [range] = log.segments[0]!.corruptRanges!
    expect(range!.from <= position && position < range!.to).toBe(true)
    expect([log.logStartOffset, log.endOffset, log.segments.length]).toEqual([0, COUNT, 2])
    expect(Buffer.compare(node.disk.bytesOf(SEGMENT), corrupt)).toBe(0)
    // Recovery truncates nothing either, and the scrubber finds it again.
    await node.close()
    node = await nodeOn(node.disk.afterProcessKill(), 3 + position)
    expect(Buffer.compare(node.disk.bytesOf(SEGMENT), corrupt)).toBe(0)
    expect(node.logOf('t', 0).endOffset).toBe(COUNT)
    node.disk.setBytes(SEGMENT, whole)
    await scrub(node)
    expect(counted(node, COUNTER.damagedSegments)).toBe(0)
  }
})
