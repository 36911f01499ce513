import { expect, test } from 'vitest'
import { plausiblePartOf } from '../../src/client/suspect-batches.ts'
import { batchOf } from '../kit/batches.ts'

const tenAt = (baseOffset: number) => batchOf(Array(10).fill('value'), { baseOffset })

test.each([
  ['batches that follow each other', [40, 50, 60], 40, 3, null],
  ['a fetch from within a batch', [40, 50], 45, 2, null],
  ['a gap that the next batch continues', [40, 70, 90, 100], 40, 4, null],
  ['a gap before the last batch, which is fetched again', [40, 70], 40, 1, null],
  ['a gap before the only batch', [70], 50, 0, 50],
  ['a raised offset', [40, 114, 60], 40, 1, 50],
  ['a lowered offset', [40, 48, 60], 40, 1, 50],
  ['a lowered offset in the first batch', [48, 60], 50, 0, 50],
  ['a first batch that ends before the fetch offset', [18], 50, 0, 50],
])('%s', (_, baseOffsets, fetchOffset, takenCount, suspectOffset) => {
  const records = Buffer.concat(baseOffsets.map(tenAt))
  expect(plausiblePartOf(records, fetchOffset, false)).toEqual({ length: takenCount * tenAt(0).length, suspectOffset })
})

test('a batch that the broker has checked is taken', () => {
  expect(plausiblePartOf(tenAt(70), 50, true)).toEqual({ length: tenAt(70).length, suspectOffset: null })
})
