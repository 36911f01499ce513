import { expect, test } from 'vitest'
import { type Look, lagsOf } from '../../../src/cli/group/lag.ts'
import type { DescribedGroupOffsets } from '../../../src/client/admin/groups.ts'

/** `positions`: of each partition of `orders`, how far it is read and how far it goes. */
function look(atMs: number, ...positions: (readonly [number | null, number | null])[]): Look {
  const offsets = positions.map(([currentOffset, logEndOffset], partition) => ({
    topic: 'orders',
    partition,
    currentOffset,
    logEndOffset,
    lag: currentOffset === null || logEndOffset === null ? null : logEndOffset - currentOffset,
    isWaitedFor: false,
    member: null,
  }))
  return { atMs, groups: [{ group: 'readers', offsets } as unknown as DescribedGroupOffsets] }
}

const brief = (now: Look, before: Look | null) =>
  lagsOf(now, before).map(({ partition, lag, inPerSecond, outPerSecond, catchUpSeconds }) => [
    ...[partition, lag, inPerSecond, outPerSecond, catchUpSeconds],
  ])

test('the first look has lags, and no rates', () => {
  expect(brief(look(0, [5, 5], [0, 100]), null)).toEqual([
    [1, 100, null, null, null],
    [0, 0, null, null, 0],
  ])
})

test('from two looks follows when a group has caught up', () => {
  const before = look(0, [0, 1000], [0, 1000], [null, 10])
  const now = look(2000, [400, 1200], [100, 1200], [null, 10])
  expect(brief(now, before)).toEqual([
    [1, 1100, 100, 50, Number.POSITIVE_INFINITY],
    [0, 800, 100, 200, 8],
    [2, null, 0, null, null],
  ])
})

test('a group that was set back reads nothing, and not less than that', () => {
  expect(brief(look(1000, [0, 10]), look(0, [10, 10]))).toEqual([[0, 10, 0, 0, Number.POSITIVE_INFINITY]])
})
