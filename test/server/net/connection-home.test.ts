import { expect, test } from 'vitest'
import { NO_SHARD } from '../../../src/server/api/call.ts'
import { ConnectionHome } from '../../../src/server/net/connection-home.ts'

const OWN = 1
const SEVERAL = -2
const SMALL = 1000

/** Serves a request for each shard, and returns the wanted shard after each. */
function wanted(home: ConnectionHome, shards: readonly number[], costBytes = SMALL): number[] {
  return shards.map((shard) => {
    home.onServed(shard, costBytes)
    return home.wanted
  })
}

test('after eight requests for one other shard, a connection wants to move there', () => {
  const home = new ConnectionHome(OWN, false)
  expect(wanted(home, [2, 2, 2, 2, 2, 2, 2, 2, 2, 2])).toEqual([-1, -1, -1, -1, -1, -1, -1, 2, 2, 2])
  expect(home.isPinned).toBe(false)
})

test('requests without a partition do not count', () => {
  const home = new ConnectionHome(OWN, false)
  expect(wanted(home, [NO_SHARD, NO_SHARD, 2, 2, 2, NO_SHARD, 2, 2, 2, 2, 2]).at(-1)).toBe(2)
})

test.each([
  ['is for a partition of this shard', OWN, SMALL],
  ['is for a third shard', 0, SMALL],
  ['is for several shards', SEVERAL, SMALL],
  ['is large', 2, 1 << 20],
])('it stays when one of its first requests %s', (_, shard, costBytes) => {
  for (const before of [0, 3, 7, 20]) {
    const home = new ConnectionHome(OWN, false)
    wanted(home, Array(before).fill(2))
    home.onServed(shard, costBytes)
    // The first request decides the shard.
    if (before === 0 && shard === 0) continue
    expect([home.isPinned, home.wanted]).toEqual([true, NO_SHARD])
    expect(wanted(home, Array(20).fill(2)).at(-1)).toBe(NO_SHARD)
  }
})

test('it stays if it could not move for a long time', () => {
  const home = new ConnectionHome(OWN, false)
  expect(wanted(home, Array(256).fill(2)).at(-1)).toBe(2)
  expect(wanted(home, [2])).toEqual([NO_SHARD])
  expect(home.isPinned).toBe(true)
})
