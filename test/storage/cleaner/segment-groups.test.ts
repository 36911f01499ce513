import { expect, test } from 'vitest'
import { groupSegments } from '../../../src/storage/cleaner/segment-groups.ts'

const LIMITS = { segmentBytes: 100, segmentIndexBytes: 80 }

function groups(sizes: readonly (readonly [baseOffset: number, bytes: number, indexBytes?: number])[], end = 1000) {
  const segments = sizes.map(([baseOffset, bytes, indexBytes = 8]) => {
    return { baseOffset, bytes, offsetIndexBytes: indexBytes, timeIndexBytes: 12 }
  })
  return groupSegments(segments, end, LIMITS).map((group) => group.map(({ baseOffset }) => baseOffset))
}

test('adjacent segments are grouped while they fit a segment, its index and its offset range', () => {
  expect(
    groups([
      [0, 40],
      [10, 40],
      [20, 20],
      [30, 1],
      [40, 100],
      [50, 0],
    ]),
  ).toEqual([[0, 10, 20], [30], [40, 50]])
  expect(
    groups([
      [0, 300],
      [10, 20],
    ]),
  ).toEqual([[0], [10]])
  expect(
    groups([
      [0, 1, 40],
      [10, 1, 40],
      [20, 1, 1],
    ]),
  ).toEqual([[0, 10], [20]])
  expect(
    groups(
      [
        [0, 1],
        [10, 1],
        [2 ** 31, 1],
      ],
      2 ** 31 + 1,
    ),
  ).toEqual([[0, 10], [2 ** 31]])
  expect(
    groups(
      [
        [0, 1],
        [10, 1],
        [2 ** 31 - 1, 1],
      ],
      2 ** 31,
    ),
  ).toEqual([[0, 10, 2 ** 31 - 1]])
})
