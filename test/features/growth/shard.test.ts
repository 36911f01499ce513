// The timing of a parent's grace period, its notes of readers, and the nudges for old versions of Produce.
import { expect, test } from 'vitest'
import { EARLIEST, LATEST, MAX_TIMESTAMP } from '../../../src/base/model/offset-marks.ts'
import { beginningOfOffset, offsetOfBeginning } from '../../../src/features/growth/model/growth.ts'
import {
  ANNOUNCED_MS,
  GracePeriod,
  type GraceProgress,
  HANG_UPS_FROM_MS,
} from '../../../src/features/growth/shard/grace-period.ts'
import { PositionNotes } from '../../../src/features/growth/shard/position-notes.ts'
import { PAUSE_MS } from '../../../src/features/growth/shard/senders.ts'
import { WholeNudges } from '../../../src/features/growth/shard/whole-nudges.ts'

const STEP_MS = 50
const CALM = { endOffset: 9, highWatermark: 9, hasEnoughInSync: true, lastStrayMs: -1e9, awaitsRetry: false }

function endOf(progressAt: (nowMs: number) => Partial<GraceProgress>, start = {}): number {
  const grace = new GracePeriod(0, { isSuccessor: false, awaitsReconnects: false, ...start })
  let nowMs = 0
  while (!grace.isOver({ ...CALM, ...progressAt(nowMs) }, nowMs)) nowMs += STEP_MS
  return nowMs
}

test('a grace period ends a second after the last stray, and after ten seconds whatever producers do', () => {
  expect(endOf(() => ({}))).toBe(ANNOUNCED_MS + 1000)
  expect(endOf((nowMs) => ({ lastStrayMs: Math.min(nowMs, 3000) }))).toBe(4000)
  expect(endOf((nowMs) => ({ awaitsRetry: nowMs < 2000 }))).toBe(2000)
  expect(endOf((nowMs) => ({ lastStrayMs: nowMs }))).toBe(10_000)
})

test('a grace period outlasts the two seconds in which librdkafka reconnects after a hang-up', () => {
  const start = { awaitsReconnects: true }
  expect(endOf(() => ({}), start)).toBeGreaterThan(HANG_UPS_FROM_MS + 2000)
  expect(endOf((nowMs) => ({ lastStrayMs: nowMs < 2400 ? 0 : 2400 }), start)).toBe(2800)
})

test('the time in which producers cannot write to the parent does not count', () => {
  expect(endOf(() => ({}), { isSuccessor: true })).toBe(3000)
  expect(endOf((nowMs) => ({ hasEnoughInSync: nowMs > 60_000 }))).toBe(61_000)
  expect(endOf((nowMs) => ({ highWatermark: nowMs > 60_000 ? 9 : 5 }))).toBe(61_000)
})

test('a parent tells where a reader has begun, and in doubt that it does not know', () => {
  function beginningAfter(timestamps: number[], isFirstFetched = false) {
    const notes = new PositionNotes()
    for (const timestamp of timestamps) notes.note(7, timestamp, 100)
    if (isFirstFetched) notes.readFromStartMs = 100
    return beginningOfOffset(offsetOfBeginning(notes.beginningOf(7, 50, true)))
  }
  expect(beginningAfter([LATEST, MAX_TIMESTAMP])).toEqual({ timestamp: LATEST, mayBeFirst: false, isFirstUnread: true })
  expect(beginningAfter([1000, 2000, LATEST], true)).toEqual({
    timestamp: 1000,
    mayBeFirst: false,
    isFirstUnread: false,
  })
  expect(beginningAfter([0, EARLIEST])).toEqual({ timestamp: 0, mayBeFirst: true, isFirstUnread: true })
  expect(beginningAfter([1000, EARLIEST], true)).toBeNull()
  expect(beginningAfter([EARLIEST])).toBeNull()
  expect(beginningAfter([Number.MAX_SAFE_INTEGER])).toBeNull()
})

test('every connection is refused for one pause, from the same moment on all brokers', () => {
  let nowMs = 0
  const clock = { nowMs: () => nowMs, wallMs: () => 5000 + nowMs, sleep: async () => undefined }
  const prompt = new WholeNudges(clock)
  const delayed = new WholeNudges(clock)
  const verdicts = (connectionId: number) => [prompt, delayed].map((each) => each.judge('id', connectionId, 1, false))
  prompt.begin('id', { atMs: 5000, from: 2 }, true)
  nowMs = 60
  delayed.begin('id', { atMs: 5000, from: 2 }, true)
  expect(verdicts(1)).toEqual([false, false])

  nowMs = ANNOUNCED_MS - 1
  expect(verdicts(1)).toEqual([expect.any(Promise), expect.any(Promise)])
  nowMs = ANNOUNCED_MS
  expect(verdicts(1)).toEqual([true, true])
  nowMs += PAUSE_MS
  expect([...verdicts(1), ...verdicts(2)]).toEqual([false, false, true, true])
  expect(prompt.judge('another topic', 3, 1, false)).toBe(false)
  expect([prompt.judge('id', 4, 2, false), prompt.judge('id', 4, 1, false)]).toEqual([false, false])
})

test('a transactional producer is nudged by its coordinator first, and by the leaders only later', () => {
  let nowMs = 0
  const nudges = new WholeNudges({ nowMs: () => nowMs, wallMs: () => nowMs, sleep: async () => undefined })
  const verdictsAt = (ms: number) => {
    nowMs = ms
    return [nudges.defersTransaction('id', 7), nudges.judge('id', 1, 0, true)]
  }
  nudges.begin('id', { atMs: 0, from: 2 }, true)
  expect([0, 300, 499, 500, 1000].map(verdictsAt)).toEqual([
    [true, false],
    [true, false],
    [true, false],
    [false, false],
    [false, true],
  ])
})
