// The pure parts of tables, each against a model or a history.

import { expect, test } from 'vitest'
import { realClock } from '../../../src/base/lib/real-env.ts'
import { CommittedRecords } from '../../../src/features/table/admin/committed-records.ts'
import { LeaderClock } from '../../../src/features/table/admin/partition-ends.ts'
import { bitsOf, conditionBytes, conditionIn } from '../../../src/features/table/model/condition.ts'
import { Put } from '../../../src/features/table/node-api/put.ts'
import { PutBatch, Turns } from '../../../src/features/table/node-api/put-batch.ts'
import { RecentIds } from '../../../src/features/table/node-api/recent-ids.ts'
import { RecentWrites } from '../../../src/features/table/shard/recent-writes.ts'
import { seededIntegers } from '../../kit/random.ts'

const SEEDS = [1, 2, 3, 4, 5]

test('a condition survives its bytes, and other bytes are none', () => {
  const checkedKeys = bitsOf([true, false, false, false, false, false, false, false, true])
  const condition = { topicId: 'MkU3OEVBNTcwNTJENDM2Qg', partitionCount: 12, fromOffset: 2 ** 40 + 3, lastEpoch: -1 }
  const bytes = conditionBytes({ ...condition, checkedKeys })
  expect(conditionIn(bytes, 9)).toEqual({ ...condition, checkedKeys: Uint8Array.of(1, 1) })
  expect(conditionIn(bytes, 8)).toBeNull()
  expect(conditionIn(bytes.subarray(0, 20), 9)).toBeNull()
  expect(conditionIn(bytes.with(3, 2), 9)).toBeNull()
  expect(conditionIn(bytes.with(12, 0xff), 9)).toBeNull()
})

test.each(SEEDS)('recent writes never deny a write, and are exact for the latest ones (seed %i)', (seed) => {
  const below = seededIntegers(seed)
  const keptCount = 8
  const writes = new RecentWrites(100)
  const written: number[][] = []
  for (let offset = 100; offset < 400; offset++) {
    const hashes = Array.from({ length: below(3) }, () => below(40))
    for (const hash of hashes) writes.add(hash, offset, keptCount)
    written[offset] = hashes

    const hash = below(40)
    const from = 95 + below(offset - 93)
    const since = written.slice(from).flat()
    if (from < 100 || since.includes(hash)) expect(writes.mayBeWritten(hash, from)).toBe(true)
    else if (since.length < keptCount - 2) expect(writes.mayBeWritten(hash, from)).toBe(false)
  }
})

test.each(SEEDS)('each key gets its committed records in order, and waits only for its own (seed %i)', (seed) => {
  const below = seededIntegers(seed)
  const committed = new CommittedRecords()
  const open = new Map<number, { outcome: string | null }>()
  const log: { key: string; offset: number; transaction: { outcome: string | null } }[] = []
  const got: { key: string; offset: number }[] = []
  const add = (batch: object) => {
    const records = committed.add({ records: [], outcome: null, ...batch } as never)
    for (const { key, offset } of records) got.push({ key: `${key}`, offset })
  }
  const end = (producerId: number, outcome: string) => {
    add({ producerId, outcome })
    if (open.has(producerId)) open.get(producerId)!.outcome = outcome
    open.delete(producerId)
  }

  for (let offset = 0; offset < 300; offset++) {
    const producerId = below(4) - 1
    const key = `k${below(8)}`
    if (producerId >= 0 && below(3) === 0) end(producerId, below(2) === 0 ? 'committed' : 'aborted')
    else {
      if (producerId >= 0 && !open.has(producerId)) open.set(producerId, { outcome: null })
      log.push({ key, offset, transaction: open.get(producerId) ?? { outcome: 'committed' } })
      add({ producerId, records: [{ key: Buffer.from(key), value: null, offset, timestamp: 0, headers: [] }] })
    }

    const ofKey = log.filter((each) => each.key === key)
    const heldFrom = ofKey.find(({ transaction }) => transaction.outcome === null)?.offset ?? Number.POSITIVE_INFINITY
    const shown = ofKey.filter((each) => each.offset < heldFrom && each.transaction.outcome === 'committed')
    expect(committed.heldFrom(key)).toBe(heldFrom)
    expect(got.filter((each) => each.key === key).map((each) => each.offset)).toEqual(shown.map((each) => each.offset))
  }
  for (const producerId of [0, 1, 2]) end(producerId, 'aborted')
  expect(committed.heldBytes).toBe(0)
})

test('an id stays for its window, belongs to its key, and frees its memory', () => {
  const ids = new RecentIds(8000)
  ids.add('a', 'bc', 7, 10_500, 10_500)
  ids.add('a', 'bc', 9, 15_000, 15_000)
  ids.add('a', 'old', 1, 2000, 15_000)
  expect([ids.offsetOf('a', 'bc'), ids.offsetOf('ab', 'c'), ids.offsetOf('a', 'old')]).toEqual([7, null, null])
  ids.expire(18_500)
  expect(ids.offsetOf('a', 'bc')).toBe(7)
  ids.expire(24_001)
  expect([ids.offsetOf('a', 'bc'), ids.bytes]).toEqual([null, 0])
})

test.each([
  ['a fitting offset', { lastOffset: 5 }, {}, {}, 'send'],
  ['a passed offset', { lastOffset: 3 }, {}, {}, 'conflict'],
  ['an offset that the table has not reached', { lastOffset: 10 }, {}, {}, 'unconfirmed'],
  ['the same after a refresh', { lastOffset: 10 }, {}, { isConfirmed: true }, 'conflict'],
  ['no row, which a deletion may have made true', { lastOffset: null }, {}, {}, 'unconfirmed'],
  ['a passed offset with an id that may be stored', { lastOffset: 3, id: 'x' }, {}, {}, 'unconfirmed'],
  ['a stored id', { lastOffset: 3, id: 'x' }, { idOffset: 4, isHeld: true }, {}, 'duplicate'],
  ['a held key', { lastOffset: 5 }, { isHeld: true }, {}, 'held'],
  ['a held key without a check', {}, { isHeld: true }, {}, 'send'],
  ['a lost response, and a row that may be its own', { lastOffset: 3 }, {}, { doubtFrom: 5 }, 'in-doubt'],
  ['a lost response, and a row of another', { lastOffset: 3 }, {}, { doubtFrom: 6 }, 'conflict'],
  ['a lost response without a check', {}, {}, { doubtFrom: 0 }, 'in-doubt'],
])('the verdict on %s', (_, wish, facts, state, verdict) => {
  const put = Object.assign(new Put({ key: 'k', value: 'v', id: null, lastOffset: undefined, ...wish }, 0), state)
  expect(put.verdictBy({ rowOffset: 5, idOffset: null, isHeld: false, position: 10, ...facts })).toBe(verdict)
})

test('refused keys go again without newcomers, and after a second refusal in halves behind them', () => {
  const turns = new Turns()
  const add = (keys: string) => [...keys].map((key) => turns.add(key as never))
  const take = () => turns.take().keys.join('')
  add('abcd')
  expect(take()).toBe('abcd')
  add('e')
  turns.onRefused([...'abcd'] as never, 1)
  expect(take()).toBe('abcd')
  turns.onRefused([...'abcd'] as never, 2)
  add('f')
  expect([take(), take(), take(), take(), turns.isEmpty]).toEqual(['e', 'ab', 'cd', 'f', true])
})

test.each([
  ['a quick response replaces a slow one', [5000, 0, 3000], [9000, 4000, 4001], 4999],
  ['a slow response does not set the clock back', [5000, 0, 1], [9000, 4000, 7000], 4999],
  ['a new leader that is behind sets it back', [5000, 0, 1], [8000, 4000, 4001], 3999],
] as const)("of two readings of a leader's clock, in either order, %s", (_, first, second, distanceMs) => {
  const earlier = new LeaderClock(first[0], first[1], first[2])
  const later = new LeaderClock(second[0], second[1], second[2])
  for (const clock of [earlier.combinedWith(later), later.combinedWith(earlier)]) {
    const beforeMs = realClock.nowMs()
    const shownMs = clock.nowMs() - distanceMs
    expect(shownMs).toBeGreaterThanOrEqual(beforeMs - 0.001)
    expect(shownMs).toBeLessThanOrEqual(realClock.nowMs() + 0.001)
  }
})

test("a batch that begins a lease has times, so that the leader's clock is checked, and a plain put has none", () => {
  const timesOf = (wish: object) => {
    const batch = new PutBatch(1 << 20, 50_000)
    batch.add({} as never, new Put({ key: 'k', id: null, value: 'v', lastOffset: undefined, ...wish }, 0))
    return batch.times
  }
  expect(timesOf({ lastOffset: null, ttlMs: 1000 })).toEqual({
    notBeforeMs: 48_000,
    beforeMs: Number.POSITIVE_INFINITY,
  })
  expect([timesOf({ ttlMs: 1000 }), timesOf({ lastOffset: null })]).toEqual([null, null])
})
