// Which producers a partition forgets at a limit, and what their batches get afterwards.
import { expect, test } from 'vitest'
import { LIMITS } from '../../../src/base/config/limits.ts'
import { PRODUCER_FORGOTTEN, SEQUENCE_DUPLICATE } from '../../../src/base/model/append-results.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { RANGE_NUMBERS } from '../../../src/storage/log/producers/forgotten-producers.ts'
import { capsWithin, NO_OWNER, type ProducerCensus } from '../../../src/storage/log/producers/producer-shares.ts'
import { ProducerState, SEQUENCE_OK } from '../../../src/storage/log/producers/producer-state.ts'
import { restoreProducers, storeProducers } from '../../../src/storage/log/producers/stored-producers.ts'
import { Transactions } from '../../../src/storage/log/producers/transactions.ts'
import { seedOf, stateOfSeed } from '../../../src/storage/log/segment/producer-snapshot.ts'
import { Random } from '../../kit/random.ts'
import { logOf } from './segmented-log.ts'
import { transactionalBatches } from './transactional-batches.ts'

const ALICE = 1
const BOB = 2

/** A partition whose batches have one record each, and are written at the time of their offset. */
function play() {
  const state = new ProducerState()
  let offset = 0
  return {
    state,
    write(id: number, sequence = 0, owner = NO_OWNER, epoch = 0) {
      state.record(id, epoch, sequence, 1, offset, 0, offset, 0, owner)
      offset++
    },
    keep: (count: number, owner = NO_OWNER) => state.forget(new Map([[owner, count]]), null),
  }
}

function censusOf(state: ProducerState): ProducerCensus {
  const census: ProducerCensus = new Map()
  state.addTo(census)
  return census
}

test('the longest idle producers are forgotten, and their retries are refused in every epoch', () => {
  const { state, write, keep } = play()
  for (const id of [10, 11, 12, 14]) write(id)
  write(10, 1)
  keep(2)
  const verdicts = [10, 11, 12, 13, 14, 15].map((id) => state.check(id, 0, 0, 1))
  const known = SEQUENCE_DUPLICATE
  const forgotten = PRODUCER_FORGOTTEN
  expect(verdicts).toEqual([known, forgotten, forgotten, SEQUENCE_OK, known, SEQUENCE_OK])
  expect(state.check(11, 1, 0, 1)).toBe(PRODUCER_FORGOTTEN)
})

test('a forgotten producer goes on with its next batch, and its earlier ones stay refused', () => {
  const { state, write, keep } = play()
  for (let sequence = 0; sequence < 9; sequence++) write(7, sequence)
  keep(0)
  expect([8, 9].map((sequence) => state.check(7, 0, sequence, 1))).toEqual([PRODUCER_FORGOTTEN, SEQUENCE_OK])
  write(7, 9)
  expect([8, 9, 10, 11].map((sequence) => state.check(7, 0, sequence, 1))).toEqual([
    PRODUCER_FORGOTTEN,
    SEQUENCE_DUPLICATE,
    SEQUENCE_OK,
    ErrorCode.OutOfOrderSequenceNumber,
  ])
  expect(state.check(7, 1, 0, 1)).toBe(PRODUCER_FORGOTTEN)
})

test('retries are refused from before a wrap of the sequences, and from an older epoch', () => {
  const { state, write, keep } = play()
  write(1, 2 ** 31 - 1)
  write(1, 0)
  write(5, 40)
  write(5, 0, NO_OWNER, 1)
  keep(0)
  expect([state.check(1, 0, 2 ** 31 - 1, 1), state.check(5, 0, 40, 1)]).toEqual([
    PRODUCER_FORGOTTEN,
    PRODUCER_FORGOTTEN,
  ])
})

test('an open transaction keeps its producer, and an ended one goes with it', () => {
  const { state, write } = play()
  const transactions = new Transactions()
  for (const bytes of transactionalBatches('p1 p2 p2+')) transactions.add(bytes, new DataView(bytes.buffer), 0)
  for (const id of [1, 2]) write(id)
  state.forget(new Map([[NO_OWNER, 0]]), transactions)
  expect([state.check(1, 0, 0, 1, true), transactions.isOpen(1)]).toEqual([SEQUENCE_DUPLICATE, true])
  expect([state.epochOf(2), transactions.producer(2)]).toEqual([-1, undefined])
})

test('a transaction is served although its id lies among forgotten ones with higher epochs', () => {
  const { state, write, keep } = play()
  for (let id = 0; id < 400; id += 2) write(id, 3, NO_OWNER, 9)
  keep(0)
  expect([state.check(1, 2, 0, 1, false), state.check(1, 2, 0, 1, true)]).toEqual([PRODUCER_FORGOTTEN, SEQUENCE_OK])
})

test("a user's first batch is served although its id lies among another user's forgotten ones", () => {
  const { state, write, keep } = play()
  for (let id = 0; id < 400; id += 2) write(id, 0, ALICE)
  keep(0, ALICE)
  expect([ALICE, BOB].map((owner) => state.check(1, 0, 0, 1, false, owner))).toEqual([PRODUCER_FORGOTTEN, SEQUENCE_OK])
})

test('forgotten producers expire as others do', () => {
  const { state, write, keep } = play()
  for (const id of [1, 5]) write(id)
  keep(0)
  state.expire(1)
  expect([state.check(1, 0, 0, 1), state.check(5, 0, 0, 1)]).toEqual([SEQUENCE_OK, PRODUCER_FORGOTTEN])
  state.expire(2)
  expect(state.isEmpty).toBe(true)
})

test('when ranges are joined, a long-lived producer and a block of unused ids keep their answers', () => {
  const { state, write, keep } = play()
  write(1501, 500)
  write(1701, 90)
  for (let id = 0; id < 5000; id += 2) if (id < 3000 || id >= 4000) write(id)
  keep(0)
  expect(state.forgotten.length / RANGE_NUMBERS).toBe(64)
  const verdicts = [state.check(1501, 0, 501, 1), state.check(1701, 0, 91, 1), state.check(3500, 0, 0, 1)]
  expect(verdicts).toEqual([SEQUENCE_OK, SEQUENCE_OK, SEQUENCE_OK])
})

test('new producers are served while two brokers hand out their blocks side by side', () => {
  const { state, write, keep } = play()
  const random = new Random(1)
  const nextIds = [0, 1500]
  let nextBlock = 2000
  let refusedCount = 0
  for (let i = 0; i < 60_000; i++) {
    const broker = i % 2
    const id = nextIds[broker]!++
    if (nextIds[broker]! % 1000 === 0) {
      nextIds[broker] = nextBlock
      nextBlock += 1000
    }
    // The partition is one of twenty, and a few producers have high sequences.
    if (!random.chance(20)) continue
    if (state.check(id, 0, 0, 1) !== SEQUENCE_OK) refusedCount++
    write(id, random.chance(10) ? 200 : 0)
    if (state.size > 20) keep(17)
  }
  expect(state.forgotten.length / RANGE_NUMBERS).toBe(64)
  expect(refusedCount).toBe(0)
})

test.each<[string, (state: ProducerState) => ProducerState]>([
  ['a checkpoint', (state) => restoreProducers(storeProducers(state, 100))],
  ['a move', (state) => new ProducerState(structuredClone(state.copy()))],
  [
    'a truncation',
    (state) => {
      const rebuilt = new ProducerState()
      rebuilt.recall(state, 100)
      return rebuilt
    },
  ],
])('owners and forgotten producers survive %s', (_, pass) => {
  const { state, write, keep } = play()
  write(1, 0, BOB)
  for (const id of [2, 3, 4]) write(id, 0, ALICE)
  keep(2, ALICE)
  const later = pass(state)
  expect([1, 2, 3].map((id) => later.check(id, 0, 0, 1, false, ALICE))).toEqual([
    SEQUENCE_DUPLICATE,
    PRODUCER_FORGOTTEN,
    SEQUENCE_DUPLICATE,
  ])
  expect(Object.fromEntries(censusOf(later))).toEqual({ [ALICE]: [2], [BOB]: [1] })
})

test.each([0, 1e12 + 1])('no stored batch is taken again in a random history, with ids from %d', (first) => {
  const random = new Random(first % 1000)
  let state = new ProducerState()
  const newest = new Map<number, { epoch: number; sequence: number }>()
  for (let offset = 0; offset < 6000; offset++) {
    const id = first + random.below(1500)
    const last = newest.get(id) ?? { epoch: 0, sequence: -1 }
    const next = random.chance(20) ? { epoch: last.epoch + 1, sequence: 0 } : { ...last, sequence: last.sequence + 1 }
    if (state.check(id, next.epoch, next.sequence, 1) === SEQUENCE_OK) {
      state.record(id, next.epoch, next.sequence, 1, offset, 0, 0)
      newest.set(id, next)
    }
    if (!random.chance(100)) continue
    state.forget(new Map([[NO_OWNER, random.below(150)]]), null)
    if (random.chance(2)) state = restoreProducers(storeProducers(state, offset + 1))
    const safe = [SEQUENCE_DUPLICATE, PRODUCER_FORGOTTEN]
    const taken = [...newest].filter(
      ([each, { epoch, sequence }]) => !safe.includes(state.check(each, epoch, sequence, 1)),
    )
    expect(taken).toEqual([])
    expect(state.forgotten.length / RANGE_NUMBERS).toBeLessThanOrEqual(150)
  }
})

test('ids beyond 2^53, which only a faulty client sends, are forgotten like others', () => {
  const { state, write, keep } = play()
  for (let round = 0; round < 3; round++) {
    for (let i = 0; i < 200; i++) write(2 ** 53 + 6 * i + 2 * round)
    keep(0)
  }
  expect(state.check(2 ** 53 + 600, 0, 0, 1)).toBe(PRODUCER_FORGOTTEN)
})

test("a tier's seed has the forgotten producers", () => {
  const { state, write, keep } = play()
  for (const id of [1, 2]) write(id)
  keep(1)
  const seeded = stateOfSeed(JSON.parse(JSON.stringify(seedOf(state))), 0)
  expect([1, 2].map((id) => seeded.check(id, 0, 0, 1))).toEqual([PRODUCER_FORGOTTEN, SEQUENCE_DUPLICATE])
})

test('the user with the most loses them, in its fullest partitions, whichever shards have those', () => {
  const together = new Map([
    [ALICE, [600, 500, 3]],
    [BOB, [300]],
  ])
  const apart = [new Map([[ALICE, [600]]]), new Map([[BOB, [300]]]), new Map([[ALICE, [3, 500]]])]
  expect([...capsWithin([together], 1000)]).toEqual([[ALICE, 286]])
  expect(capsWithin(apart, 1000)).toEqual(capsWithin([together], 1000))
  expect(capsWithin([together], 1403).size).toBe(0)
})

test('a partition makes room by itself, and its tally follows until it is closed', () => {
  const log = logOf({}, [[100, 1000]])
  const counts = { producers: 0, forgotten: 0 }
  log.countProducersIn({
    add: (count) => (counts.producers += count),
    onForgotten: (count) => (counts.forgotten += count),
  })
  const total = LIMITS.partitionProducersMax + 2
  for (let id = 0; id < total; id++) log.trackProducers().record(id, 0, 0, 1, id, 0, 0, 0, id === 0 ? BOB : ALICE)
  expect(counts).toEqual({ producers: log.producers!.size, forgotten: total - log.producers!.size })
  expect([0, 1].map((id) => log.checkSequence(id, 0, 0, 1, false, ALICE))).toEqual([
    SEQUENCE_DUPLICATE,
    PRODUCER_FORGOTTEN,
  ])
  log.close(ErrorCode.NotLeaderOrFollower)
  expect(counts.producers).toBe(0)
})

test('a large snapshot does not wait in memory beside a later one', () => {
  const log = logOf({}, [[100, 1000]])
  for (let id = 0; id < 2000; id++) log.trackProducers().record(id, 0, 0, 1, 0, 0, 0)
  for (const offset of [20, 30, 40]) log.skipTo(offset)
  expect(log.segments.map(({ producers }) => producers !== null)).toEqual([false, false, false, true])
})
