import { expect, test } from 'vitest'
import { metadataOfNotes, notesOfMetadata } from '../../src/client/commit-metadata.ts'
import { PartitionWork } from '../../src/client/consumer/partition-work.ts'
import { addRecords, batchOf } from '../../src/client/records.ts'
import { Random } from '../kit/random.ts'

/** Each record is finished by the toss of a coin, which is the hardest to compress. */
function randomRanges(offset: number, count: number) {
  const random = new Random(1)
  const ranges: { start: number; end: number; epoch: number }[] = []
  for (let start = offset + 1; start < offset + count; start++) {
    if (random.below(1000) < 500) continue
    if (ranges.at(-1)?.end === start) ranges.at(-1)!.end++
    else ranges.push({ start, end: start + 1, epoch: start < offset + count / 2 ? 3 : 4 })
  }
  return ranges
}

test('the ranges of 10,000 records fit, and of more only the first do', () => {
  const offset = 2 ** 40
  const notes = { deadLetterTopic: 'x'.repeat(249), finished: randomRanges(offset, 10_000) }
  expect(notesOfMetadata(offset, metadataOfNotes(offset, notes))).toEqual(notes)

  const many = randomRanges(offset, 100_000)
  const metadata = metadataOfNotes(offset, { deadLetterTopic: null, finished: many })
  const { finished } = notesOfMetadata(offset, metadata)
  expect([metadata.length <= 4096, finished.length > 1000, finished]).toEqual([
    true,
    true,
    many.slice(0, finished.length),
  ])
})

test('metadata that is foreign, damaged or copied to another offset has no ranges', () => {
  const metadata = metadataOfNotes(7, { deadLetterTopic: null, finished: [{ start: 9, end: 12, epoch: 0 }] })
  expect(notesOfMetadata(8, metadata).finished).toEqual([])
  for (const text of [null, '', 'a note', metadata.slice(0, -3), metadata.replace(/"[\w+/=]+"\]/, '"////"]')])
    expect(notesOfMetadata(7, text).finished).toEqual([])
})

test('a record that has replaced a finished one after a truncation is handled', () => {
  const work = new PartitionWork('key', addRecords)
  const two = (baseOffset: number, leaderEpoch: number) =>
    batchOf(
      [0, 1].map(() => ({ value: '', timestampMs: 0 })),
      { baseOffset, leaderEpoch },
    )
  work.inherit([{ start: 1, end: 9, epoch: 0 }])
  work.add({ batches: [two(0, 0), two(2, 1)], startOffset: 0, endOffset: 4, endEpoch: 1, bytes: 1 })
  expect([work.take(), work.take(), work.take(), work.take()].map((task) => task?.offsetToReport)).toEqual([
    0,
    2,
    3,
    undefined,
  ])
})

test('a batch and the offset after it are of one leader epoch, so that its position passes for no truncation', () => {
  const work = new PartitionWork('batch', addRecords)
  const batches = [0, 1].map((at) => batchOf([{ value: '', timestampMs: 0 }], { baseOffset: at, leaderEpoch: at }))
  // The chunk ends with a marker of a third leader.
  work.add({ batches, startOffset: 0, endOffset: 3, endEpoch: 2, bytes: 1 })
  const first = work.take()!
  work.finish(first)
  expect([first, work.take()]).toMatchObject([
    { next: 1, epoch: 0 },
    { next: 2, epoch: 1 },
  ])
})
