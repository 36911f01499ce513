// XXH3, against another implementation.
import { xxh3 as reference } from '@node-rs/xxhash'
import { expect, test } from 'vitest'
import { xxh3 } from '../../../src/base/compression/xxh3.ts'
import { seededIntegers } from '../../kit/random.ts'

/** These cover each formula for short inputs, and each end of a stripe in the first two blocks of long ones. */
const LENGTHS = [...Array(2200).keys(), 65_535, 65_536, 65_537, 300_001]
const below = seededIntegers(1)

test.each([
  { name: 'random bytes', byte: () => below(256) },
  { name: 'zeros', byte: () => 0 },
  { name: 'ones', byte: () => 0xff },
])('the hash of $name is right at every length, wherever they begin in their buffer', ({ byte }) => {
  const bytes = Buffer.from(Array.from({ length: LENGTHS.at(-1)! + 8 }, byte))
  const isWrong = (length: number) => {
    const input = bytes.subarray(length % 8).subarray(0, length)
    return xxh3(input) !== reference.xxh64(input)
  }
  expect(LENGTHS.filter(isWrong)).toEqual([])
})
