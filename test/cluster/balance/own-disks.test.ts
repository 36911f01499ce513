// A broker relieves its full disk by its other disks. Each disk here has 100 bytes, and the limit is 80 %.
import { expect, test } from 'vitest'
import { relieveOwnDisks } from '../../../src/cluster/balance/own-disks.ts'

const disk = (usedBytes: number, sizes: number[] = [], isCordoned = false) => ({
  totalBytes: 100,
  usedBytes,
  isCordoned,
  replicas: sizes.map((bytes) => ({ bytes })),
})
const movesOf = (...disks: ReturnType<typeof disk>[]) =>
  relieveOwnDisks(disks, 0.8).map(({ replica, from, to }) => `${replica.bytes}: ${from} to ${to}`)

test('nothing moves from a disk that is not above the limit', () => {
  expect(movesOf(disk(80, [20, 20]), disk(0))).toEqual([])
})

test('large replicas go to the emptiest disk until the relief ends, but none that is needlessly large', () => {
  expect(movesOf(disk(90, [50, 4, 12, 10, 9]), disk(30), disk(25))).toEqual(['12: 0 to 2', '10: 0 to 1'])
})

test('a replica that is too large moves if no other can', () => {
  expect(movesOf(disk(90, [50, 40]), disk(10))).toEqual(['40: 0 to 1'])
})

test('a disk gets nothing if it is cordoned, or would come near the limit', () => {
  expect(movesOf(disk(90, [10, 10]), disk(0, [], true), disk(66))).toEqual([])
  expect(movesOf(disk(90, [10, 10]), disk(64))).toEqual(['10: 0 to 1'])
})
