import { expect, test } from 'vitest'
import { expectedOf, isTelling, isWithin } from '../../bench/compare/statistics.mjs'
import { seededRandom } from '../kit/random.ts'

test('nothing is to be expected after a single pair', () => {
  expect(expectedOf([2])).toBe(null)
})

/** By hand: of ln 1, ln 2 and ln 4 the mean is ln 2 and the deviation ln 2; 4.303 × √(4/3) = 4.969 of that either way. */
test("the range of one more ratio is Student's, of their logarithms", () => {
  const { least, greatest } = expectedOf([1, 2, 4])!
  expect(least).toBeCloseTo(2 ** (1 - 4.969), 4)
  expect(greatest).toBeCloseTo(2 ** (1 + 4.969), 1)
})

test('of pairs that differ by a hundredfold nothing is known of another', () => {
  expect(isTelling(expectedOf([9.32, 824, 6510])!)).toBe(false)
  expect(isTelling(expectedOf([1.4, 1.53, 1.96])!)).toBe(true)
})

test('ratios that never differ are within what they are printed as', () => {
  const expected = expectedOf([254.01, 254.01, 254.01])!
  expect(isWithin(254.02, expected)).toBe(true)
  expect(isWithin(255.1, expected)).toBe(false)
})

test.each([2, 3, 5, 10, 20])('of %i pairs: nineteen of twenty others are where they were expected', (count) => {
  const random = seededRandom(count)
  const uniform = () => random() / 2 ** 32
  const normal = () => Math.sqrt(-2 * Math.log(1 - uniform())) * Math.cos(2 * Math.PI * uniform())
  const ratio = () => 1.5 * Math.exp(normal() / 10)
  const rounds = 20_000
  let within = 0
  for (let round = 0; round < rounds; round++) {
    const expected = expectedOf(Array.from({ length: count }, ratio))!
    if (isWithin(ratio(), expected)) within++
  }
  expect(within / rounds).toBeGreaterThan(0.945)
  expect(within / rounds).toBeLessThan(0.965)
})
