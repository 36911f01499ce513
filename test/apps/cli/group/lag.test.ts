import { expect, test } from 'vitest'
import { lagsOf, type Sample } from '../../../../src/apps/cli/group/lag.ts'
import type { GroupDescription } from '../../../../src/client/admin/groups.ts'

/** `positions` has the committed offset and the end offset of each partition of `orders`. */
function sample(atMs: number, ...positions: (readonly [number | null, number | null])[]): Sample {
  const offsets = positions.map(([currentOffset, logEndOffset], partition) => ({
    topic: 'orders',
    partition,
    currentOffset,
    logEndOffset,
    lag: currentOffset === null || logEndOffset === null ? null : logEndOffset - currentOffset,
    isWaitedFor: false,
    member: null,
  }))
  return { atMs, groups: [{ group: 'readers', offsets } as unknown as GroupDescription] }
}

const brief = (now: Sample, before: Sample | null) =>
  lagsOf(now, before).map(({ partition, lag, inPerSecond, outPerSecond, catchUpSeconds }) => [
    ...[partition, lag, inPerSecond, outPerSecond, catchUpSeconds],
  ])

test('the first sample has lags, and no rates', () => {
  expect(brief(sample(0, [5, 5], [0, 100]), null)).toEqual([
    [1, 100, null, null, null],
    [0, 0, null, null, 0],
  ])
})

test('two samples give the time until a group catches up', () => {
  const before = sample(0, [0, 1000], [0, 1000], [null, 10])
  const now = sample(2000, [400, 1200], [100, 1200], [null, 10])
  expect(brief(now, before)).toEqual([
    [1, 1100, 100, 50, Number.POSITIVE_INFINITY],
    [0, 800, 100, 200, 8],
    [2, null, 0, null, null],
  ])
})

test('a group whose offsets were reset backwards has a rate of 0, not a negative one', () => {
  expect(brief(sample(1000, [0, 10]), sample(0, [10, 10]))).toEqual([[0, 10, 0, 0, Number.POSITIVE_INFINITY]])
})
