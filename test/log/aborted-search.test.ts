// Which aborted transactions a reader of committed records is told of.
import { expect, test } from 'vitest'
import type { PartitionLog } from '../../src/log/partition-log.ts'
import type { AbortedTransaction } from '../../src/log/producers/aborted-transactions.ts'
import { ABORTED_IN_ANSWER_MAX, AbortedSearch } from '../../src/log/read/aborted-search.ts'
import { LoadedIndexes } from '../../src/log/segment/loaded-indexes.ts'
import type { Segment } from '../../src/log/segment/segment.ts'
import { FakeDisk } from '../raft/fake-disk.ts'

type Entry = readonly [firstOffset: number, marker: number, lastStableOffset: number]

/** Segments of a hundred offsets with these entries; the producer of each is its place. */
function logOf(lastStableOffset: number, ...entries: Entry[][]) {
  let producerId = 0
  const segments = entries.map((each, i) => ({
    baseOffset: i * 100,
    aborted: each.map(
      ([firstOffset, lastOffset, stable]): AbortedTransaction => ({
        ...{ producerId: producerId++, firstOffset, lastOffset },
        lastStableOffset: stable,
      }),
    ),
  })) as unknown as Segment[]
  const segmentOf = (offset: number) => segments[Math.floor(offset / 100)]
  return { transactions: {}, lastStableOffset, segments, segmentOf } as unknown as PartitionLog
}

function search(log: PartitionLog, offset: number) {
  const found = new AbortedSearch(new FakeDisk(), new LoadedIndexes(1 << 20))
  expect(found.run(log, offset)).toBe(true)
  return { found: found.found.map(({ producerId }) => producerId), limit: found.limit }
}

test('those whose markers are at the offset or behind it, in any segment', () => {
  const log = logOf(
    250,
    [
      [10, 20, 21],
      [15, 90, 40],
    ],
    [[40, 110, 111]],
    [[105, 210, 211]],
  )
  expect(search(log, 0).found).toEqual([0, 1, 2, 3])
  expect(search(log, 20).found).toEqual([0, 1, 2, 3])
  expect(search(log, 21).found).toEqual([1, 2, 3])
  expect(search(log, 111)).toEqual({ found: [3], limit: 250 })
  expect(search(log, 211).found).toEqual([])
})

test('none that begins where nothing is read any more, and no look behind an entry that says so', () => {
  // With the first marker everything before 50 was decided: what comes later can only begin there.
  const log = logOf(50, [
    [10, 60, 50],
    [20, 70, 71],
  ])
  expect(search(log, 0)).toEqual({ found: [0], limit: 50 })
  expect(
    search(
      logOf(50, [
        [10, 60, 49],
        [50, 70, 71],
      ]),
      0,
    ).found,
  ).toEqual([0])
})

test('no more than an answer may have: then the reader gets records up to the next one', () => {
  const entries = Array.from({ length: ABORTED_IN_ANSWER_MAX + 2 }, (_, i): Entry => [2 * i, 2 * i + 1, 2 * i + 2])
  const log = logOf(1e6, entries)
  expect(search(log, 0)).toMatchObject({ limit: 2 * ABORTED_IN_ANSWER_MAX, found: { length: ABORTED_IN_ANSWER_MAX } })
  expect(search(log, 5)).toMatchObject({ limit: 1e6, found: { length: ABORTED_IN_ANSWER_MAX } })
})
