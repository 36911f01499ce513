// The next step of a repair, for replicas in each role.
import { expect, test } from 'vitest'
import { Damage, type DamageEvent, UNKNOWN_END } from '../../../src/storage/log/damage.ts'
import { type Answers, nextRepair, type Replica } from '../../../src/storage/upkeep/repair/repair-machine.ts'
import type { Peer } from '../../../src/storage/upkeep/repair/repair-sources.ts'

const HOLE: DamageEvent = { type: 'records-missing', offsets: { from: 10, to: 20 } }
const MISSED: DamageEvent = { type: 'batches-missed', offsets: { from: 10, to: 20 } }
const ABSENT: DamageEvent = { type: 'segment-absent', offsets: { from: 10, to: 20 }, fault: 'missing' }
const CORRUPT: DamageEvent = { type: 'segment-corrupt', baseOffset: 10, fault: 'flipped' }
const SHORT: DamageEvent = { type: 'end-in-doubt', requiredEnd: UNKNOWN_END }

const BEHIND: Peer = { brokerId: 2, isLeader: false, isInSync: false, isDamaged: false, canLead: false }
const ELIGIBLE: Peer = { ...BEHIND, canLead: true }
const LEADER: Peer = { ...ELIGIBLE, isLeader: true, isInSync: true }
const FOLLOWER = { role: 'follower', isFenced: true } as const
const ONLY = { role: 'only replica' } as const
const NOWHERE = { fillable: null, returned: null }

function next(
  events: DamageEvent[],
  some: Partial<Replica>,
  peers: Peer[],
  answers: Answers = {},
  absentIds: number[] = [],
) {
  const damage = new Damage()
  for (const event of events) damage.apply(event)
  const flags = { hasSuccessor: false, isFenced: false, isCompacted: false, isAtRest: true, isDenied: false }
  const offsets = { firstBaseOffset: 0, highWatermark: 30, acknowledgedEnd: 30, endOffset: 30 }
  const step = nextRepair(
    { damage, role: 'leader', tier: 'has none', ...flags, ...offsets, ...some },
    { peers, absentIds },
    answers,
  )
  return step.type === 'rest' ? step.state : step.type === 'note' ? step.event : step
}

const endsAt = (offset: number | null) => ({ ...NOWHERE, isDrained: true, peerEnds: new Map([[2, offset]]) }) as const

test('a loss is named only after the replicas, the files and the tier have been asked', () => {
  expect(next([ABSENT], {}, [BEHIND])).toMatchObject({ type: 'find-fillable' })
  expect(next([ABSENT], {}, [BEHIND], { fillable: 10 })).toMatchObject({ type: 'rewrite', baseOffset: 10 })
  expect(next([ABSENT], {}, [BEHIND], { fillable: null })).toEqual({ type: 'look-for-files' })
  expect(next([ABSENT], {}, [BEHIND], { fillable: null, returned: 10 })).toMatchObject({ type: 'segment-returned' })
  expect(next([ABSENT], { tier: 'may have' }, [BEHIND], NOWHERE)).toEqual({ name: 'searching', problem: null })
  expect(next([ABSENT], { isDenied: true }, [BEHIND], NOWHERE)).toMatchObject({ problem: /deny/ })
  expect(next([ABSENT], {}, [BEHIND], NOWHERE)).toEqual({ name: 'lost', doubt: null })
})

test('a replica that another can replace names no loss', () => {
  expect(next([HOLE], { hasSuccessor: true }, [ELIGIBLE], NOWHERE)).toMatchObject({ name: 'searching' })
  expect(next([HOLE], FOLLOWER, [LEADER], NOWHERE)).toMatchObject({ name: 'searching' })
})

test("a compacted follower takes no peer's batches, and copies its log anew once it is fenced", () => {
  const compacted = { ...FOLLOWER, isCompacted: true }
  expect(next([CORRUPT], compacted, [LEADER])).toEqual({ type: 'rewrite', baseOffset: 10, sources: [] })
  expect(next([HOLE], { ...compacted, isFenced: false }, [LEADER])).toEqual({ name: 'waiting' })
  expect(next([HOLE], compacted, [LEADER])).toEqual({ type: 'refetch', offset: 0, leader: LEADER })
})

test('a follower copies anew from the batches that it has missed, and is whole when it has caught up', () => {
  expect(next([HOLE, MISSED], FOLLOWER, [LEADER])).toEqual({ type: 'refetch', offset: 10, leader: LEADER })
  expect(next([SHORT], FOLLOWER, [LEADER])).toMatchObject({ type: 'ask-leader-end' })
  expect(next([SHORT], FOLLOWER, [LEADER], { leaderEnd: 31 })).toEqual({ name: 'waiting' })
  expect(next([SHORT], FOLLOWER, [LEADER], { leaderEnd: 30 })).toEqual({ type: 'end-settled' })
})

test('a short replica without a leader goes on only if that takes nothing from the others', () => {
  expect(next([SHORT], FOLLOWER, [ELIGIBLE], endsAt(30))).toEqual({ name: 'waiting' })
  expect(next([SHORT], FOLLOWER, [BEHIND], endsAt(31))).toMatchObject({ name: 'stranded', longer: 2 })
  expect(next([SHORT], FOLLOWER, [BEHIND], endsAt(null))).toMatchObject({ name: 'stranded', longer: undefined })
  expect(next([SHORT], FOLLOWER, [BEHIND], endsAt(30), [3])).toMatchObject({ name: 'stranded' })
  expect(next([SHORT], FOLLOWER, [BEHIND], endsAt(30))).toEqual({ type: 'give-up-end' })
})

test('a leader that cannot verify the copies of its hole leaves it to a replica that has them', () => {
  const events = [HOLE, MISSED]
  expect(next(events, {}, [BEHIND], endsAt(20))).toEqual({ name: 'waiting' })
  expect(next(events, {}, [ELIGIBLE], endsAt(15))).toEqual({
    type: 'step-down',
    successor: { successor: 2, successorEndOffset: 15 },
  })
  expect(next(events, {}, [BEHIND], endsAt(15))).toMatchObject({ name: 'lost', doubt: /node 2 has some/ })
  expect(next(events, {}, [BEHIND], endsAt(10))).toEqual({ name: 'lost', doubt: null })
})

test('a file whose transactions are unknown waits for the next start', () => {
  expect(next([ABSENT, { type: 'state-in-doubt', offset: 10 }], ONLY, [], endsAt(null))).toMatchObject({ name: 'lost' })
})
