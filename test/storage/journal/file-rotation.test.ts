import { expect, test } from 'vitest'
import { FileRotation } from '../../../src/storage/journal/file-rotation.ts'

const ALL_DRAINED = Number.POSITIVE_INFINITY

/** Each file gets ten writes: the first has 1 to 10, and ends at 11. */
function rotation(count: number) {
  const files = new FileRotation()
  for (let i = 0; i < count; i++) files.add()
  let sequence = 0
  const fill = (times: number) =>
    Array.from({ length: times }, () => {
      expect(files.advance(ALL_DRAINED)).toBe(true)
      sequence += 10
      files.onWrite(sequence)
      return files.current
    })
  return { files, fill }
}

test('a journal that has grown drains as early as before, and needs its checkpoint later', () => {
  const { files, fill } = rotation(12)
  fill(3)
  expect([files.sequenceToDrain, files.sequenceToFree]).toEqual([11, 0])
  fill(5)
  expect([files.sequenceToDrain, files.sequenceToFree]).toEqual([61, 0])
  fill(1)
  expect([files.sequenceToDrain, files.sequenceToFree]).toEqual([71, 11])
  files.release(71)
  expect([files.sequenceToFree, ...fill(2)]).toEqual([0, 0, 1])
})

test('batches in memory span four files at most, however many are free', () => {
  const { files, fill } = rotation(12)
  fill(4)
  expect(files.advance(10)).toBe(false)
  expect(files.advance(11)).toBe(true)
})

test('no file is written again before it is released', () => {
  const { files, fill } = rotation(4)
  fill(4)
  files.release(10)
  expect(files.advance(ALL_DRAINED)).toBe(false)
  files.release(ALL_DRAINED)
  expect(fill(3)).toEqual([0, 1, 2])
})

test('retired files get no more writes, and are needed until a checkpoint has passed them', () => {
  const { files, fill } = rotation(12)
  fill(6)
  files.retire(4)
  expect([files.current, files.isRetiring, files.sequenceToDrain, files.sequenceToFree]).toEqual([-1, true, 61, 61])
  files.release(60)
  expect([files.isRetiring, ...fill(1)]).toEqual([true, 0])
  files.release(61)
  expect([files.isRetiring, files.sequenceToFree]).toEqual([false, 0])
})
