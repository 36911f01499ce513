import { afterEach, expect, test, vi } from 'vitest'
import { type Canary, CanarySearch } from './canary.ts'
import { replaceMethod } from './replace-method.ts'

class Log {
  endAfter(count: number): number {
    return count
  }
}

/** This simulation wraps every error, as the real ones do. */
function play(seed: number): void {
  try {
    const end = new Log().endAfter(seed)
    if (end !== seed) throw new Error(end < seed ? 'a record is lost' : 'a record is there twice')
  } catch (cause) {
    throw new Error(`seed ${seed}: ${(cause as Error).message}`, { cause })
  }
}

function canaryOf(bug: Log['endAfter'], method = 'endAfter'): Canary {
  return { breaks: /lost/, install: () => replaceMethod(Log.prototype, method, () => bug) }
}

const losing = canaryOf((count) => Math.min(count, 4))
const { endAfter } = Log.prototype
afterEach(() => expect(Log.prototype.endAfter, 'the bug is removed').toBe(endAfter))

test('a seed is played once with each bug, and once without any', async () => {
  const counted = vi.fn(play)
  const search = new CanarySearch(counted, 7, 10)
  for (const canary of [losing, canaryOf(() => 0)]) expect(await search.find(canary)).toBe(7)
  expect(counted.mock.calls.map(([seed]) => seed)).toEqual([7, 7, 7])
})

test('the search goes on from a seed that misses the bug, up to its limit', async () => {
  expect(await new CanarySearch(play, 2, 4).find(losing)).toBe(5)
  await expect(new CanarySearch(play, 2, 3).find(losing)).rejects.toThrow('none of 3 seeds from 2 on')
})

test('a hint is tried first, and a stale one fails nothing', async () => {
  expect(await new CanarySearch(play, 2, 4).find({ ...losing, hint: 9 })).toBe(9)
  expect(await new CanarySearch(play, 2, 4).find({ ...losing, hint: 1 })).toBe(5)
})

test.each([
  ['does no harm', canaryOf((count) => count), /breaks \/lost\/$/],
  ['breaks another invariant', canaryOf((count) => count + 1), /instead: .* there twice/],
  [
    'throws a TypeError, even with matching words',
    canaryOf(() => JSON.parse('null').lost),
    /instead: .*reading 'lost'/,
  ],
  ['patches a method that is gone', canaryOf(() => 0, 'endBefore'), /Log has no endBefore/],
])('a canary fails if it %s', async (_, canary, message) => {
  await expect(new CanarySearch(play, 1, 10).find(canary)).rejects.toThrow(message)
})

test('a canary fails if its history breaks the invariant without it', async () => {
  const search = new CanarySearch(() => ({ violations: ['a record is lost'] }), 1, 10)
  await expect(search.find(losing)).rejects.toThrow('seed 1 also fails without the bug')
})

test('any of the listed violations may be the named one', async () => {
  const search = new CanarySearch<never, string[]>((_seed, _climate, violations = []) => ({ violations }), 1, 1)
  expect(await search.find({ breaks: /lost/, bug: ['late', 'lost'] })).toBe(1)
  await expect(search.find({ breaks: /lost/, bug: ['late'] })).rejects.toThrow(/instead: Error: late/)
})
