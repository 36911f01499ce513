import { expect, test } from 'vitest'
import { LoadedIndexes } from '../../../src/storage/log/segment/loaded-indexes.ts'
import { Segment } from '../../../src/storage/log/segment/segment.ts'

const IDENTITY = { topic: 't', topicId: 'AAAAAAAAAAAAAAAAAAAAEQ', partition: 0, directory: 'data/t-0' }

/** Builds a segment with `entries` entries in both indexes. */
function segmentOf(entries: number): Segment {
  const segment = new Segment(IDENTITY, 0, 0)
  for (let i = 0; i <= entries; i++) {
    segment.append(i, { baseOffset: i, length: 100, maxTimestamp: i + 1 }, 50)
  }
  return segment
}

test('the oldest indexes are evicted for a new one, which always fits', () => {
  const a = segmentOf(16)
  const b = segmentOf(16)
  const c = segmentOf(16)
  expect(a!.indexHeldBytes).toBe(16 * 24)
  const each = 1024 + a!.indexHeldBytes
  const indexes = new LoadedIndexes(2 * each)
  const areThere = () => [a, b, c].map((segment) => segment!.offsetIndex !== null && segment!.timeIndex !== null)
  for (const segment of [a, b]) indexes.add(segment!)
  expect([areThere(), indexes.heldBytes]).toEqual([[true, true, true], 2 * each])
  // A second reader loads it again.
  indexes.add(a!)
  indexes.add(c!)
  expect([areThere(), indexes.heldBytes]).toEqual([[true, false, true], 2 * each])
  const large = segmentOf(1000)
  indexes.add(large)
  expect([areThere(), indexes.heldBytes]).toEqual([[false, false, false], 1024 + large.indexHeldBytes])
  expect(large.offsetIndex!.count).toBe(1000)
})

test('indexes may be unloaded once the segment is sealed and its files are complete', () => {
  const segment = segmentOf(10)
  const steps = [
    () => segment.seal(),
    () => {
      segment.drainedBytes = segment.appendedBytes
    },
    () => {
      segment.storedOffsetEntries = segment.offsetIndex!.count
    },
    () => {
      segment.storedTimeEntries = segment.timeIndex!.count
    },
  ]
  for (const step of steps) {
    expect(segment.isComplete).toBe(false)
    step()
  }
  expect(segment.isComplete).toBe(true)
})
