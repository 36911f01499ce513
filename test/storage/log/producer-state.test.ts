import { expect, test } from 'vitest'
import { SEQUENCE_DUPLICATE } from '../../../src/base/model/append-results.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { ProducerState, SEQUENCE_OK, sequenceAfter } from '../../../src/storage/log/producers/producer-state.ts'
import { restoreProducers, storeProducers } from '../../../src/storage/log/producers/stored-producers.ts'

const GAP = ErrorCode.OutOfOrderSequenceNumber

/** A log with one producer's batches of three records. */
function play(start = 0) {
  const state = new ProducerState()
  let offset = 0
  return {
    state,
    check: (sequence: number, epoch = 4, count = 3) => state.check(1, epoch, sequenceAfter(start, sequence), count),
    append(sequence: number, epoch = 4, count = 3) {
      state.record(1, epoch, sequenceAfter(start, sequence), count, offset, 100 + offset, 1000)
      offset += count
    },
  }
}

test.each([0, 2 ** 31 - 7])('a batch must continue the previous one, with sequences beginning at %i', (start) => {
  const { check, append, state } = play(start)
  expect(check(50)).toBe(SEQUENCE_OK)
  for (let i = 0; i < 7; i++) {
    if (i > 0) expect(check(i * 3)).toBe(SEQUENCE_OK)
    append(i * 3)
    expect([check(i * 3 + 4), check(i * 3 + 1)]).toEqual([GAP, GAP])
  }
  // The last five are remembered, each as a whole.
  expect([0, 3, 6, 9, 12, 15, 18, 21].map((sequence) => check(sequence))).toEqual([
    ...[GAP, GAP],
    ...[0, 0, 0, 0, 0].map(() => SEQUENCE_DUPLICATE),
    SEQUENCE_OK,
  ])
  expect([check(6), state.duplicateOffset, state.duplicateTimestamp]).toEqual([SEQUENCE_DUPLICATE, 6, 106])
  expect(check(6, 4, 2)).toBe(GAP)
})

test('an older epoch is fenced, a newer one begins at 0', () => {
  const { check, append } = play()
  append(0)
  expect([check(3, 3), check(3, 5), check(0, 5)]).toEqual([ErrorCode.InvalidProducerEpoch, GAP, SEQUENCE_OK])
  append(0, 5)
  expect([check(0, 5), check(0, 4), check(3, 5)]).toEqual([
    SEQUENCE_DUPLICATE,
    ErrorCode.InvalidProducerEpoch,
    SEQUENCE_OK,
  ])
})

test('after a marker with a new epoch sequences begin at 0, also of a producer that had no record', () => {
  const { check, append, state } = play()
  append(0)
  state.recordMarker(1, 4, 0)
  expect([check(3), check(0, 4, 3)]).toEqual([SEQUENCE_OK, SEQUENCE_DUPLICATE])
  state.recordMarker(1, 5, 0)
  state.recordMarker(2, 7, 0)
  expect([check(0, 4), check(3, 5), check(0, 5)]).toEqual([ErrorCode.InvalidProducerEpoch, GAP, SEQUENCE_OK])
  expect([state.check(2, 6, 0, 1), state.check(2, 7, 1, 1), state.check(2, 7, 0, 1)]).toEqual([
    ErrorCode.InvalidProducerEpoch,
    GAP,
    SEQUENCE_OK,
  ])
})

test('producers are independent, and idle ones expire', () => {
  const state = new ProducerState()
  state.record(1, 0, 0, 1, 0, 0, 1000)
  state.record(2, 0, 9, 1, 1, 0, 2000)
  expect([state.check(1, 0, 1, 1), state.check(2, 0, 10, 1), state.check(3, 0, 7, 1)]).toEqual([0, 0, 0])
  state.expire(1500)
  expect(state.size).toBe(1)
  expect([state.check(1, 0, 55, 1), state.check(2, 0, 55, 1)]).toEqual([SEQUENCE_OK, GAP])
})

test('the state as of an offset leaves out what came later', () => {
  const { append, state } = play()
  for (let i = 0; i < 7; i++) append(i * 3)
  state.record(9, 0, 0, 1, 21, 0, 1000)
  const stored = restoreProducers(storeProducers(state, 15))
  // Older epochs of that producer stay fenced.
  expect([stored.size, stored.lastRecordOf(9)]).toEqual([2, { epoch: 0, lastOffset: -1 }])
  const offsets = [0, 3, 6, 9, 12, 15].map((sequence) => stored.findBatch(1, 4, sequence, 3)?.baseOffset)
  expect(offsets).toEqual([undefined, 3, 6, 9, 12, undefined])
})

test('a copy of the state is unchanged by later batches, and goes on by itself', () => {
  const { append, state } = play()
  for (let i = 0; i < 5; i++) append(i * 3)
  const taken = state.copy()
  const before = structuredClone(taken)
  for (let i = 5; i < 9; i++) append(i * 3)
  expect(taken).toEqual(before)
  const moved = new ProducerState(before)
  moved.record(1, 4, 15, 3, 15, 0, 0)
  expect([3, 15, 18].map((sequence) => moved.check(1, 4, sequence, 3))).toEqual([
    SEQUENCE_DUPLICATE,
    SEQUENCE_DUPLICATE,
    SEQUENCE_OK,
  ])
})

test('a state that has only the newest batches recalls the earlier ones of the same epoch', () => {
  const known = new ProducerState()
  for (let i = 0; i < 4; i++) known.record(1, 0, i, 1, 10 + i, -1, 0)
  known.record(2, 1, 0, 1, 15, -1, 0)
  const state = new ProducerState()
  state.record(1, 0, 1, 1, 11, -1, 0)
  state.record(2, 0, 7, 1, 9, -1, 0)
  state.recall(known, 12)
  expect([0, 1, 2, 3].map((sequence) => state.check(1, 0, sequence, 1))).toEqual([
    SEQUENCE_DUPLICATE,
    SEQUENCE_DUPLICATE,
    SEQUENCE_OK,
    ErrorCode.OutOfOrderSequenceNumber,
  ])
  expect([state.check(2, 0, 7, 1), state.size]).toEqual([SEQUENCE_DUPLICATE, 2])
})

test('a marker fences older epochs, also of a producer that has written nothing', () => {
  const state = new ProducerState()
  state.recordMarker(7, 3, 1000)
  expect([state.check(7, 2, 0, 1), state.check(7, 3, 0, 1)]).toEqual([ErrorCode.InvalidProducerEpoch, SEQUENCE_OK])
  expect(restoreProducers(storeProducers(state, 0)).epochOf(7)).toBe(3)
})

test('a marker of a fenced epoch leaves the producer as it is', () => {
  const state = new ProducerState()
  state.resume(7, 3, 1000)
  state.recordMarker(7, 2, 2000)
  // Sequences do not restart.
  expect([state.check(7, 2, 5, 1), state.check(7, 3, 5, 1)]).toEqual([ErrorCode.InvalidProducerEpoch, SEQUENCE_OK])
})
