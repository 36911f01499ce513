// Decides the next step in the repair of one damaged replica. Pure. repair-step.ts carries it out.
//
// A step is an action, or a question that the decision depends on. The driver adds the answer and calls again, with
// the replica as it is by then. Answers hold for one leader epoch and one action.
//
// Invariants: records leave a replica only for a leader's, or to let a replica lead that has more committed ones.
//             A loss is named only by a replica that no other can replace, after every source has been asked.

import { assert } from '../../../base/lib/assert.ts'
import type { OffsetRange } from '../../../base/model/damage.ts'
import { NO_OFFSET } from '../../../base/model/ids.ts'
import type { DamageEvent, ReadonlyDamage } from '../../log/damage.ts'
import type { Peer } from './repair-sources.ts'

export interface Replica {
  readonly damage: ReadonlyDamage
  /** A follower may have no leader at the moment. */
  readonly role: 'only replica' | 'leader' | 'follower'
  /** It leads, and a follower that is in sync and intact can get all that it has acknowledged. */
  readonly hasSuccessor: boolean
  /** The metadata marks it as damaged, so it cannot be elected. */
  readonly isFenced: boolean
  readonly isCompacted: boolean
  /** Nothing is being appended to it or truncated from it, and all its records are in segments. */
  readonly isAtRest: boolean
  readonly firstBaseOffset: number
  readonly highWatermark: number
  /** No record from this offset on has been acknowledged. */
  readonly acknowledgedEnd: number
  readonly endOffset: number
  /** `may have` lasts until the store has been asked for the present holes. */
  readonly tier: 'has none' | 'may have' | 'fails'
  /** An ACL has denied its last read from another replica. */
  readonly isDenied: boolean
}

export interface Others {
  /** The other replicas whose brokers are alive. */
  readonly peers: readonly Peer[]
  readonly absentIds: readonly number[]
}

export interface Answers {
  /** The base offset of the first segment for whose holes a source has records; null if there is none. */
  readonly fillable?: number | null
  /** The base offset of the first absent segment whose file is back; null if there is none. */
  readonly returned?: number | null
  /** The log end offset of each peer; null if it has not responded. */
  readonly peerEnds?: ReadonlyMap<number, number | null>
  /** The leader's log end offset, as asked after the last truncation; null if it has not responded. */
  readonly leaderEnd?: number | null
  readonly isDrained?: true
}

export type Question =
  | { readonly type: 'find-fillable'; readonly holes: readonly OffsetRange[]; readonly sources: readonly Peer[] }
  | { readonly type: 'look-for-files' }
  | { readonly type: 'ask-peer-ends' }
  | { readonly type: 'ask-leader-end'; readonly leader: Peer }
  | { readonly type: 'drain' }

export type Action =
  | { readonly type: 'rewrite'; readonly baseOffset: number; readonly sources: readonly Peer[] }
  | { readonly type: 'refetch'; readonly offset: number; readonly leader: Peer }
  | { readonly type: 'note'; readonly event: DamageEvent }
  /** `successor` is set if it gets committed records at the cost of later ones with acks=1. */
  | { readonly type: 'step-down'; readonly successor: Successor | null }
  | { readonly type: 'give-up-end' }
  | { readonly type: 'rest'; readonly state: RepairState }

export interface Successor {
  readonly successor: number
  readonly successorEndOffset: number
}

export type RepairState =
  /** The last step has achieved something, so the next follows at once. */
  | { readonly name: 'copying' }
  /** It is the turn of the controller, of the leader, or of a follower that catches up. */
  | { readonly name: 'waiting' }
  /** No source gives the missing records now, but one still may. */
  | { readonly name: 'searching'; readonly problem: string | null }
  /** It leads, and the missing records are nowhere. `doubt` says why they may exist all the same. */
  | { readonly name: 'lost'; readonly doubt: string | null }
  /** It may lack its end, and no replica can lead. `longer` has more records, and would have to truncate them. */
  | { readonly name: 'stranded'; readonly reason: string; readonly longer: number | undefined }

const DENIED = 'the other nodes deny this one Read on the topic: see docs/acls.md'
const WAIT: Action = { type: 'rest', state: { name: 'waiting' } }

export function nextRepair(replica: Replica, others: Others, answers: Answers): Question | Action {
  const { damage, role, isCompacted, endOffset } = replica
  assert(!damage.isEmpty, 'only a damaged replica is repaired')
  assert(role === 'leader' || !replica.hasSuccessor, 'only a leader has a successor')
  const leader = others.peers.find(({ isLeader }) => isLeader)
  const isIrreplaceable = role !== 'follower' && !replica.hasSuccessor
  // The replicas of a compacted topic keep different records. A peer may have dropped a tombstone whose key this
  // replica still has. So its batches fill a hole only as a last resort, and a follower copies the whole log anew.
  const mayFill = isIrreplaceable || !isCompacted
  const sources = mayFill ? others.peers : []

  const [corrupt] = damage.basesOf('corrupt')
  if (corrupt !== undefined) return { type: 'rewrite', baseOffset: corrupt, sources }

  // A follower copies everything from `refetchOffset` on anew, so it need not fill the holes there.
  const isInDoubt = damage.refetchOffset !== NO_OFFSET
  const holes = damage.holes.filter(({ from }) => from < (leader && isInDoubt ? damage.refetchOffset : endOffset))
  if (holes.length > 0 && sources.length > 0) {
    if (answers.fillable === undefined) return { type: 'find-fillable', holes, sources }
    if (answers.fillable !== null) return { type: 'rewrite', baseOffset: answers.fillable, sources }
  }

  // Only a start can find the transactions in a file that comes back.
  if (damage.segments.size > 0 && !isInDoubt) {
    if (answers.returned === undefined) return { type: 'look-for-files' }
    const baseOffset = answers.returned
    if (baseOffset !== null && damage.segments.has(baseOffset))
      return { type: 'note', event: { type: 'segment-returned', baseOffset } }
  }

  const step = isIrreplaceable
    ? asLastResort(replica, others, answers)
    : leader === undefined
      ? withoutLeader(replica, others, answers)
      : underLeader(replica, leader, mayFill, answers)
  return step ?? (damage.holes.length > 0 && mayFill ? search(replica, null) : WAIT)
}

export function searching(isDenied: boolean, problem: string | null = null): RepairState {
  return { name: 'searching', problem: problem ?? (isDenied ? DENIED : null) }
}

function search({ isDenied }: Replica, problem: string | null): Action {
  return { type: 'rest', state: searching(isDenied, problem) }
}

function underLeader(
  replica: Replica,
  leader: Peer,
  mayFill: boolean,
  { leaderEnd }: Answers,
): Question | Action | null {
  const { damage, isFenced, firstBaseOffset, endOffset } = replica
  const [first] = damage.holes
  const doubtedFrom = damage.refetchOffset === NO_OFFSET ? endOffset : damage.refetchOffset
  // No segment could take the records of a hole before the first one.
  const isUnfillable = first !== undefined && (!mayFill || first.from < firstBaseOffset)
  if (isUnfillable || damage.refetchOffset !== NO_OFFSET) {
    const offset = isUnfillable && first.from < doubtedFrom ? 0 : doubtedFrom
    return isFenced ? { type: 'refetch', offset, leader } : WAIT
  }

  // The leader has every committed record, so its log end stands in for records that were never committed.
  if (!damage.isShort) return null
  if (leaderEnd === undefined) return { type: 'ask-leader-end', leader }
  const hasCaughtUp = leaderEnd !== null && replica.highWatermark >= leaderEnd
  return hasCaughtUp ? { type: 'note', event: { type: 'end-settled' } } : null
}

/**
 * A short log that no other replica can replace goes on with what it has, but only if that takes nothing from the
 * others. They would truncate whatever they have beyond its end.
 */
function withoutLeader(replica: Replica, { peers, absentIds }: Others, answers: Answers): Question | Action | null {
  const { damage, endOffset } = replica
  if (!damage.isShort || peers.some(({ canLead }) => canLead)) return null
  if (!answers.isDrained) return { type: 'drain' }
  if (!replica.isAtRest) return WAIT
  if (damage.requiredEnd <= endOffset) return { type: 'give-up-end' }

  const { peerEnds } = answers
  if (peerEnds === undefined) return { type: 'ask-peer-ends' }
  const ids = peers.map(({ brokerId }) => brokerId)
  const silentIds = [...absentIds, ...ids.filter((id) => (peerEnds.get(id) ?? null) === null)]
  const longer = ids.find((id) => (peerEnds.get(id) ?? 0) > endOffset)
  if (silentIds.length === 0 && longer === undefined) return { type: 'give-up-end' }
  const reason =
    silentIds.length > 0
      ? `node ${silentIds.join(', ')} is down, and may have them`
      : `node ${longer} has more records but may lack some too, so only an unclean election can make it the leader`
  return { type: 'rest', state: { name: 'stranded', reason, longer } }
}

/** The replica leads, no follower is in sync and intact, and none has given the missing records. */
function asLastResort(replica: Replica, { peers }: Others, { peerEnds }: Answers): Question | Action {
  const { damage, role, tier } = replica
  const [first] = damage.holes
  if (role === 'only replica') {
    // Recovery has skipped the offsets that it has lost, so only a truncation can have made such a log short.
    if (damage.isShort) return { type: 'note', event: { type: 'end-settled' } }
    if (first === undefined) return { type: 'note', event: { type: 'state-settled' } }
  }
  // Filled holes may have had transactions that this log does not know, so it waits for a successor.
  if (first === undefined) return WAIT

  const unverifiableFrom = unverifiableFromOf(damage)
  if (unverifiableFrom !== null && peerEnds === undefined) return { type: 'ask-peer-ends' }
  const holders = unverifiableFrom === null ? NO_HOLDERS : holdersOf(damage, unverifiableFrom, peers, peerEnds!)
  if (holders.canCatchUp) return WAIT

  // No follower can pass the hole to rejoin the ISR. But one in the ELR has every committed record, and can take
  // over. If that takes records with it that were acknowledged with acks=1, it does so only to save committed ones.
  const isHarmless = peers.some(({ canLead }) => canLead) && replica.acknowledgedEnd <= first.from
  if (isHarmless || holders.eligible !== null)
    return { type: 'step-down', successor: isHarmless ? null : holders.eligible }

  if (tier === 'fails') return search(replica, 'the tier may have its records, but the store fails')
  if (tier === 'may have' || replica.isDenied) return search(replica, null)
  return { type: 'rest', state: { name: 'lost', doubt: holders.doubt } }
}

/**
 * A crash may take the leader epochs of a hole together with its records. From there on, the leader cannot tell a
 * replica's batches from divergent ones, although they may be committed.
 */
function unverifiableFromOf({ holes, refetchOffset }: ReadonlyDamage): number | null {
  const first = holes.find(({ to }) => to > refetchOffset)
  return first === undefined || refetchOffset === NO_OFFSET ? null : Math.max(first.from, refetchOffset)
}

/** The replicas that have records which a damaged leader lacks, and cannot take from them. */
interface Holders {
  /** An intact one is past every hole, so it will rejoin the ISR, and take over with all records. */
  canCatchUp: boolean
  /** This one is stuck at a hole, and may be elected. */
  eligible: Successor | null
  /** This names any other one, or a replica that has not responded, in words for the operator. */
  doubt: string | null
}

const NO_HOLDERS: Readonly<Holders> = { canCatchUp: false, eligible: null, doubt: null }

function holdersOf(
  { holes }: ReadonlyDamage,
  unverifiableFrom: number,
  peers: readonly Peer[],
  ends: NonNullable<Answers['peerEnds']>,
): Holders {
  const holders = { ...NO_HOLDERS }
  for (const { brokerId, canLead, isDamaged } of peers) {
    const endOffset = ends.get(brokerId) ?? null
    if (endOffset === null) holders.doubt ??= `node ${brokerId} does not respond, and may have some of them`
    else if (endOffset <= unverifiableFrom) continue
    else if (isDamaged) holders.doubt ??= `node ${brokerId} is damaged too, but may have some of them`
    else if (endOffset >= holes.at(-1)!.to) holders.canCatchUp = true
    else if (canLead) holders.eligible ??= { successor: brokerId, successorEndOffset: endOffset }
    else holders.doubt ??= `node ${brokerId} has some of them, which the leader cannot verify`
  }
  return holders
}
