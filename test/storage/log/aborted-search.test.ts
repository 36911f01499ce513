// The aborted transactions that a read_committed fetch lists.
import { expect, test } from 'vitest'
import type { PartitionLog } from '../../../src/storage/log/partition-log.ts'
import type { AbortedTransaction } from '../../../src/storage/log/producers/aborted-transactions.ts'
import { ABORTED_PER_RESPONSE_MAX, AbortedSearch } from '../../../src/storage/log/read/aborted-search.ts'
import { LoadedIndexes } from '../../../src/storage/log/segment/loaded-indexes.ts'
import type { Segment } from '../../../src/storage/log/segment/segment.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'

type Entry = readonly [firstOffset: number, marker: number, lastStableOffset: number]

/** Builds segments of a hundred offsets with these entries. Each entry's producer id is its position. */
function logOf(lastStableOffset: number, ...entries: Entry[][]) {
  let producerId = 0
  const segments = entries.map((each, i) => ({
    baseOffset: i * 100,
    aborted: each.map(
      ([firstOffset, lastOffset, stable]): AbortedTransaction => ({
        producerId: producerId++,
        firstOffset,
        lastOffset,
        lastStableOffset: stable,
      }),
    ),
  })) as unknown as Segment[]
  const segmentOf = (offset: number) => segments[Math.floor(offset / 100)]
  return { transactions: {}, lastStableOffset, segments, segmentOf } as unknown as PartitionLog
}

function search(log: PartitionLog, offset: number) {
  const found = new AbortedSearch(new FakeDisk(), new LoadedIndexes(1 << 20), () => expect.unreachable())
  expect(found.run(log, offset)).toBe(true)
  return { found: found.found.map(({ producerId }) => producerId), limit: found.limit }
}

test('lists the transactions whose markers are at or after the fetch offset, in any segment', () => {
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

test('lists none that begins beyond the limit, and stops at the entry that proves there are no more', () => {
  // The first marker ended every transaction before offset 50, so later ones can only begin there.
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

test('lists no more than fit one response, and ends the read at the first one that is left out', () => {
  const entries = Array.from({ length: ABORTED_PER_RESPONSE_MAX + 2 }, (_, i): Entry => [2 * i, 2 * i + 1, 2 * i + 2])
  const log = logOf(1e6, entries)
  expect(search(log, 0)).toMatchObject({
    limit: 2 * ABORTED_PER_RESPONSE_MAX,
    found: { length: ABORTED_PER_RESPONSE_MAX },
  })
  expect(search(log, 5)).toMatchObject({ limit: 1e6, found: { length: ABORTED_PER_RESPONSE_MAX } })
})
