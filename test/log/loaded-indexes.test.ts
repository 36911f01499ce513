import { expect, test } from 'vitest'
import { LoadedIndexes } from '../../src/log/segment/loaded-indexes.ts'
import { Segment } from '../../src/log/segment/segment.ts'

const IDENTITY = { topic: 't', topicId: 'AAAAAAAAAAAAAAAAAAAAEQ', partition: 0, directory: 'data/t-0' }

/** With `entries` of both indexes. */
function segmentOf(entries: number): Segment {
  const segment = new Segment(IDENTITY, 0, 0)
  for (let i = 0; i <= entries; i++) {
    segment.append(i, { baseOffset: i, length: 100, maxTimestamp: i + 1 }, 50)
  }
  return segment
}

test('those that came first make room for what comes, which always has some', () => {
  const [a, b, c] = [segmentOf(16), segmentOf(16), segmentOf(16)]
  expect(a!.indexHeldBytes).toBe(16 * 24)
  const each = 1024 + a!.indexHeldBytes
  const indexes = new LoadedIndexes(2 * each)
  const areThere = () => [a, b, c].map((segment) => segment!.offsetIndex !== null && segment!.timeIndex !== null)
  for (const segment of [a, b]) indexes.add(segment!)
  expect([areThere(), indexes.heldBytes]).toEqual([[true, true, true], 2 * each])
  // Loaded once more by a second reader.
  indexes.add(a!)
  indexes.add(c!)
  expect([areThere(), indexes.heldBytes]).toEqual([[true, false, true], 2 * each])
  const large = segmentOf(1000)
  indexes.add(large)
  expect([areThere(), indexes.heldBytes]).toEqual([[false, false, false], 1024 + large.indexHeldBytes])
  expect(large.offsetIndex!.count).toBe(1000)
})

test('a segment may be left to its files when it is sealed and they have all of it', () => {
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
