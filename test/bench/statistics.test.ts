import { expect, test } from 'vitest'
import { expectedOf, isTelling, isWithin } from '../../bench/compare/statistics.ts'
import { isFlat } from '../../bench/compare/warm-up.ts'
import { seededRandom } from '../kit/random.ts'

test('a pace is flat if it neither rises nor falls for six rounds', () => {
  expect(isFlat([10, 20, 30, 40, 50, 5])).toBe(false)
  expect(isFlat([16, 16, 21, 20, 14, 11])).toBe(false)
  expect(isFlat([50, 50, 50, 50, 50])).toBe(false)
  expect(isFlat([10, 50, 51, 49, 52, 50])).toBe(true)
})

test('a single pair predicts nothing', () => {
  expect(expectedOf([2])).toBe(null)
})

/**
 * ln 1, ln 2 and ln 4 have mean ln 2 and deviation ln 2. The interval reaches 4.303 × √(4/3) = 4.969 deviations either
 * way.
 */
test("the prediction is Student's interval for the logarithms", () => {
  const { least, greatest } = expectedOf([1, 2, 4])!
  expect(least).toBeCloseTo(2 ** (1 - 4.969), 4)
  expect(greatest).toBeCloseTo(2 ** (1 + 4.969), 1)
})

test('pairs that differ a hundredfold predict nothing', () => {
  expect(isTelling(expectedOf([9.32, 824, 6510])!)).toBe(false)
  expect(isTelling(expectedOf([1.4, 1.53, 1.96])!)).toBe(true)
})

test('equal ratios are compared at the printed precision', () => {
  const expected = expectedOf([254.01, 254.01, 254.01])!
  expect(isWithin(254.02, expected)).toBe(true)
  expect(isWithin(255.1, expected)).toBe(false)
})

test.each([2, 3, 5, 10, 20])('the prediction from %i pairs holds 95 percent of further ones', (count) => {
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
