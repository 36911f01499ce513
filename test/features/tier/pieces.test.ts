// A repair chooses among the listed runs and those that only the store has. damage.test.ts does that with a broker.
import { expect, test } from 'vitest'
import { isAborted } from '../../../src/features/tier/service/format/run-index.ts'
import { choosePieces, lossesOf, type Piece } from '../../../src/features/tier/service/repair/pieces.ts'

const listed = (baseOffset: number, endOffset: number) => ({ name: 'listed', baseOffset, endOffset, listed: {} })
const found = (baseOffset: number, endOffset: number, leaderEpoch = 2) => ({
  name: `epoch ${leaderEpoch}`,
  baseOffset,
  endOffset,
  scan: { leaderEpoch, damage: null, losses: [], epochs: [] },
})
const damaged = {
  ...listed(0, 20),
  name: 'damaged',
  scan: { damage: 'crc', losses: [{ baseOffset: 5, endOffset: 15 }] },
} as unknown as Piece

test.each([
  ['a listed run wins', [found(0, 20), listed(0, 20)], 'listed 0-20'],
  ['the later leader wins', [found(0, 20), found(0, 20, 3)], 'epoch 3 0-20'],
  ['an intact run wins', [damaged, found(10, 20)], 'damaged 0-10, epoch 2 10-20'],
  ['a run of a truncated log fills no gap', [listed(0, 10), found(10, 20, 1)], 'listed 0-10, gap 10-20'],
  ['a run is never cut at its beginning', [listed(0, 10), found(5, 20)], 'listed 0-5, epoch 2 5-20'],
  ['later runs count up to a gap', [listed(0, 20), found(20, 30), found(31, 40)], 'listed 0-20, epoch 2 20-30'],
])('%s', (_, candidates, expected) => {
  const { pieces } = choosePieces({ startOffset: 0, epochs: [[2, 0]] } as never, candidates as Piece[], 20)
  expect(
    pieces
      .map(({ name = 'gap', baseOffset, endOffset }: Piece & { name?: string }) => `${name} ${baseOffset}-${endOffset}`)
      .join(', '),
  ).toBe(expected)
})

test('a piece reports only the losses within it, and a gap is lost as a whole', () => {
  expect(lossesOf({ ...damaged, endOffset: 10 })).toEqual([{ baseOffset: 5, endOffset: 10 }])
  expect(lossesOf({ ...damaged, baseOffset: 15 })).toEqual([])
  expect(lossesOf({ baseOffset: 3, endOffset: 4 })).toMatchObject([{ baseOffset: 3, endOffset: 4 }])
})

test('an aborted transaction covers its own producer from its first record to its marker', () => {
  const index = { aborted: [{ producerId: 7, firstOffset: 2, lastOffset: 4 }] }
  expect([1, 2, 3, 4, 5].filter((offset) => isAborted(index, 7, offset))).toEqual([2, 3, 4])
  expect(isAborted(index, 8, 3)).toBe(false)
})
