// Repairs the damaged replicas of a shard, one step at a time, until each is whole or nothing more can be done.
//
// Owner: the shard. A step rewrites one segment, has a follower copy its log anew, or finds that it has caught up.
// A replica that no step helps is tried again after a backoff, because another replica may return.
//
// The replicas of a compacted topic keep different records. A peer may have dropped a tombstone whose key this replica
// still has, so its batches cannot simply fill a hole. Such a follower copies the whole log anew instead.

import { backoffMsAfter } from '../../../base/lib/backoff.ts'
import { untilAborted } from '../../../base/lib/until-aborted.ts'
import {
  byUrgency,
  type DamagedReplica,
  type DamageReport,
  lossInWords,
  type OffsetRange,
} from '../../../base/model/damage.ts'
import { NO_OFFSET } from '../../../base/model/ids.ts'
import { COUNTER, type Counters } from '../../../base/observe/counters.ts'
import type { Log } from '../../../base/observe/log.ts'
import type { Damage } from '../../log/damage.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import type { Segment } from '../../log/segment/segment.ts'
import { giveUpEnd } from '../../shard-storage/recovery/lost-ends.ts'
import { findHolders, type Holders } from './holders.ts'
import { type Peer, type PeerRequests, RepairSources } from './repair-sources.ts'
import { SegmentRewrite, type SegmentRewriteOptions } from './segment-rewrite.ts'

/**
 * The backoff doubles after each step that achieves nothing. The longest bounds how late a returned replica is noticed.
 */
const BACKOFF_MS_MIN = 100
const BACKOFF_MS_MAX = 10_000
/** A replica that waits for the controller or for its leader is looked at this often. */
const WAIT_MS = 100
const REPORTED_REPLICAS_MAX = 100
const REPORTED_HOLES_MAX = 100
const DENIED = 'the other nodes deny this one Read on the topic: see docs/acls.md'

/** A repair uses replication through these calls. On a single node both return false. */
export interface ReplicationHooks {
  /** Whether the metadata marks this replica as damaged, so that it cannot be elected. */
  isFenced(log: PartitionLog): boolean
  /** Truncates a follower, which then fetches the records again. Resolves to false if it is not following now. */
  refetch(log: PartitionLog, offset: number): Promise<boolean>
}

export interface RepairsOptions extends SegmentRewriteOptions {
  readonly peers: PeerRequests
  readonly replication: ReplicationHooks
  /** Resolves when no compaction pass works on the log. */
  readonly endCleaning: (log: PartitionLog) => Promise<void>
  /** Appends a batch without records. Returns false if the log cannot take one now. */
  readonly appendEmptyBatch: (log: PartitionLog) => boolean
  /** Called when a file was set aside. */
  readonly onSetAside: () => void
  /** Called when the log is whole again, or its loss is accepted. */
  readonly onRepaired: (log: PartitionLog) => void
  readonly nowMs: () => number
  readonly counters: Counters
  readonly log: Log
  /** Schedules a tick. */
  readonly wake: () => void
}

interface Repair {
  dueMs: number
  /** The number of steps in a row that have achieved nothing. */
  failures: number
  problem: string | null
  /** Why a short log without a leader does not go on by itself; null if that is not its state. */
  obstacle: Obstacle | null
  /** Why a leader's lost records may exist all the same: see `Holders`. */
  doubt: string | null
  /** The leader's log end offset, as it was asked after the last truncation. */
  leaderEnd: { readonly leaderEpoch: number; readonly offset: number } | null
}

interface Obstacle {
  readonly reason: string
  /** A replica that has more records, and would have to truncate them. */
  readonly longer: number | undefined
}

/** `waiting` is for the controller or the leader to act. */
type Outcome = 'progress' | 'waiting' | 'stuck'

export class Repairs {
  readonly #options: RepairsOptions
  readonly #repairs = new Map<PartitionLog, Repair>()
  #step: { readonly log: PartitionLog; readonly abort: AbortController; readonly done: Promise<void> } | null = null
  #dueMs = Number.POSITIVE_INFINITY
  #isOpen = false

  constructor(options: RepairsOptions) {
    this.#options = options
  }

  report(isComplete = false): DamageReport {
    const damaged = [...this.#repairs].flatMap(([log, repair]) =>
      log.isClosed ? [] : describe(log, repair, isComplete ? undefined : REPORTED_HOLES_MAX),
    )
    const lostCount = damaged.filter(({ state }) => state === 'lost').length
    const replicas = damaged.toSorted(byUrgency).slice(0, isComplete ? undefined : REPORTED_REPLICAS_MAX)
    return { replicas, repairingCount: damaged.length - lostCount, lostCount }
  }

  /** Called once the logs are recovered and the journal is open. */
  open(): void {
    this.#isOpen = true
  }

  /** Resolves when no step is in flight. */
  async close(): Promise<void> {
    this.#isOpen = false
    this.#step?.abort.abort()
    await this.#step?.done
  }

  /** Ends the repair of a closed log, and resolves when nothing writes to its directory any more. */
  async leave(log: PartitionLog): Promise<void> {
    if (this.#step?.log !== log) return
    this.#step.abort.abort()
    await this.#step.done
  }

  /** The log has new damage. */
  add(log: PartitionLog): void {
    this.#repairs.set(log, { dueMs: 0, failures: 0, problem: null, obstacle: null, doubt: null, leaderEnd: null })
    this.#dueMs = 0
    this.#options.wake()
  }

  /**
   * Gives up the records that a leader lacks, so that consumers and followers pass over them. Resolves when that is
   * durable, and rejects with the reason if it is refused.
   */
  async acceptLoss(log: PartitionLog, missingCount: number): Promise<void> {
    const { checkpoint, appendEmptyBatch, log: lines } = this.#options
    this.#requireAcceptable(log, missingCount)
    await this.#askAgain(log)
    this.#requireAcceptable(log, missingCount)
    // A log takes a batch without records only when its stored row allows gaps.
    log.markSparse()
    await checkpoint()
    // A repair in flight may be about to bring some of the records back.
    while (this.#step?.log === log) await this.#step.done
    const { damage, isStranded } = this.#requireAcceptable(log, missingCount)

    if (isStranded) giveUpEnd(log)
    const { holes } = damage
    // Consumers and followers pass a gap only with the batch after it.
    if (holes.at(-1)?.to === log.endOffset && !appendEmptyBatch(log))
      throw new Error('it takes no batch now: try again')
    log.changeDamage().holes = []
    damage.refetchOffset = NO_OFFSET
    const { topic, partition } = log.identity
    const fields = { topic, partition, holes: holes.slice(0, REPORTED_HOLES_MAX) }
    lines.warn(fields, `an operator has accepted the loss of ${missingCount} offsets`)
    this.#settle(log)
    await checkpoint()
  }

  /** Takes a step at once, because a replica may have returned during the backoff. */
  async #askAgain(log: PartitionLog): Promise<void> {
    const knownDoubt = this.#repairs.get(log)?.doubt ?? null
    while (this.#step !== null) await this.#step.done
    const repair = this.#repairs.get(log)
    if (repair === undefined || !this.#isOpen) throw new Error('it is being changed: try again')
    await this.#begin(log, repair)
    if (repair.doubt !== null && repair.doubt !== knownDoubt) throw new Error(repair.doubt)
  }

  /** `isStranded` says that the log is short, and that its partition has no leader. */
  #requireAcceptable(log: PartitionLog, missingCount: number): { damage: Damage; isStranded: boolean } {
    const { damage, partition } = log
    if (damage === null || log.isClosed) throw new Error('this replica lacks no records')
    const obstacle = this.#repairs.get(log)?.obstacle ?? null
    if (obstacle?.longer !== undefined) throw new Error(`node ${obstacle.longer} has more records, and would lose them`)
    if (!partition.isLeader && obstacle === null) throw new Error('this replica is not the leader')
    if (!damage.isLost || damage.segments.size > 0) throw new Error('its repair is still under way')
    if (damage.missingCount !== missingCount) throw new Error('its missing offsets have just changed: look again')
    if (obstacle !== null && !isAtRest(log)) throw new Error('it is being changed: try again')
    return { damage, isStranded: obstacle !== null }
  }

  nextDeadlineMs(): number {
    return this.#isOpen && this.#step === null ? this.#dueMs : Number.POSITIVE_INFINITY
  }

  /** Called once a tick. */
  run(nowMs: number): void {
    if (nowMs < this.nextDeadlineMs()) return
    this.#dueMs = Number.POSITIVE_INFINITY
    for (const [log, repair] of this.#repairs) {
      if (log.isClosed) this.#repairs.delete(log)
      else if (repair.dueMs > nowMs) this.#dueMs = Math.min(this.#dueMs, repair.dueMs)
      else {
        void this.#begin(log, repair)
        return
      }
    }
  }

  #begin(log: PartitionLog, repair: Repair): Promise<void> {
    const { nowMs, wake } = this.#options
    // The log goes to the end of the map, so that the others get their turns.
    this.#repairs.delete(log)
    this.#repairs.set(log, repair)
    const abort = new AbortController()
    const done = this.#takeStep(log, repair, abort.signal)
      .then((outcome) => {
        if (outcome === 'stuck' && this.#options.peers.isDenied(log)) throw new Error(DENIED)
        repair.problem = null
        return outcome
      })
      .catch((error: Error): Outcome => {
        if (!abort.signal.aborted && !log.isClosed) this.#onError(log, repair, error)
        return 'stuck'
      })
      .then((outcome) => {
        repair.failures = outcome === 'stuck' ? repair.failures + 1 : 0
        const backoffMs = backoffMsAfter(repair.failures, BACKOFF_MS_MIN, BACKOFF_MS_MAX)
        repair.dueMs = nowMs() + { progress: 0, waiting: WAIT_MS, stuck: backoffMs }[outcome]
        this.#step = null
        this.#dueMs = 0
        this.#settle(log)
        wake()
      })
    this.#step = { log, abort, done }
    return done
  }

  #onError({ identity }: PartitionLog, repair: Repair, error: Error): void {
    const fields = { topic: identity.topic, partition: identity.partition, err: error }
    if (repair.problem !== error.message) this.#options.log.error(fields, 'a damaged replica could not be repaired')
    repair.problem = error.message
  }

  /** Ends the repair of a log that lacks nothing any more. */
  #settle(log: PartitionLog): void {
    const { checkpoint, onRepaired, log: lines } = this.#options
    if (log.isClosed || log.damage?.isEmpty !== true) return
    log.beforeRowChange()
    log.damage = null
    this.#repairs.delete(log)
    lines.info({ topic: log.identity.topic, partition: log.identity.partition }, 'a replica is no longer damaged')
    onRepaired(log)
    if (this.#isOpen) void checkpoint()
  }

  async #takeStep(log: PartitionLog, repair: Repair, signal: AbortSignal): Promise<Outcome> {
    const { peers: requests, crc32c, endCleaning } = this.#options
    const { damage, partition } = log
    if (damage === null || damage.isEmpty) return 'progress'
    await endCleaning(log)

    const { leaderEpoch } = partition
    const peers = requests.peersOf(log)
    const hasNoSuccessor = partition.isLeader && (!partition.hasHealthyFollower || blocksFollowers(log, damage))
    const leader = peers.find(({ isLeader }) => isLeader)
    const isStranded = damage.isShort && noneCanLead(peers)
    if (!isStranded) repair.obstacle = null
    if (!hasNoSuccessor) repair.doubt = null
    if (!hasNoSuccessor && !isStranded) damage.isLost = false
    const mayFill = hasNoSuccessor || !log.config.cleanupPolicy.compact
    const others = new RepairSources(requests, crc32c, log, mayFill ? peers : [], signal)
    // A follower copies everything from `refetchOffset` on anew, so it need not fill the holes there.
    const refetchedFrom =
      leader === undefined || damage.refetchOffset === NO_OFFSET ? log.endOffset : damage.refetchOffset
    const holes = damage.holes.filter(({ from }) => from < refetchedFrom)
    const segment = damagedSegmentOf(log, damage) ?? (await fillableSegmentOf(log, holes, others))
    if (segment !== undefined) return this.#rewrite(log, segment, others, signal)
    const holders = hasNoSuccessor ? await findHolders(requests, log, damage, peers) : null
    // The roles above were those of that epoch.
    if (partition.leaderEpoch !== leaderEpoch) return 'waiting'

    const needsRefetch =
      damage.refetchOffset !== NO_OFFSET || damage.holes.some((hole) => !mayFill || isBeforeSegments(log, hole))
    if (leader !== undefined && needsRefetch) return this.#refetch(log, leader, repair, signal)
    if (leader !== undefined && damage.isShort && (await this.#hasCaughtUp(log, leader, repair))) {
      log.changeDamage().requiredEnd = NO_OFFSET
      return 'progress'
    }
    if (holders !== null) return this.#continueWithoutSuccessor(log, damage, repair, peers, holders)
    if (isStranded) return this.#continueWithoutLeader(log, peers, repair, signal)
    return damage.holes.length > 0 && mayFill ? 'stuck' : 'waiting'
  }

  async #rewrite(log: PartitionLog, segment: Segment, others: RepairSources, signal: AbortSignal): Promise<Outcome> {
    const { counters, onSetAside, log: lines } = this.#options
    const missingBefore = log.damage!.missingCount
    const wasDamaged = log.damage!.segments.has(segment.baseOffset)
    const rewritten = await new SegmentRewrite(this.#options, log, segment, others, signal).run()
    if (rewritten === null) return 'waiting'

    const { holes, setAsidePath } = rewritten
    const { topic, partition } = log.identity
    const fields = { topic, partition, path: segment.path, brokers: [...others.used], setAsidePath }
    if (setAsidePath !== null) onSetAside()
    if (holes.length === 0) {
      counters.add(COUNTER.repairedSegments, 1)
      lines.info(fields, 'a corrupt segment was repaired')
    } else {
      const missing = { ...fields, holes: holes.slice(0, REPORTED_HOLES_MAX) }
      lines.warn(missing, 'the intact records of a corrupt segment are served again, but it lacks some offsets')
    }
    return wasDamaged || log.damage!.missingCount < missingBefore ? 'progress' : 'stuck'
  }

  /** The leader may need this replica's records too, so they go only after the leader has shown that it has all. */
  async #refetch(log: PartitionLog, leader: Peer, repair: Repair, signal: AbortSignal): Promise<Outcome> {
    const { peers, crc32c, replication, checkpoint, log: lines } = this.#options
    if (!replication.isFenced(log)) return 'waiting'
    const { leaderEpoch } = log.partition
    const from = Math.max(refetchStartOf(log, log.damage!), log.localStartOffset)
    const fromLeader = new RepairSources(peers, crc32c, log, [leader], signal)
    // The high watermark may be that of the last checkpoint, so the check goes on to where the two logs end.
    const leaderEnd = await peers.leaderEndOffset(leader.brokerId, log)
    if (leaderEnd === null) return 'stuck'
    const to = Math.max(log.highWatermark, Math.min(log.endOffset, leaderEnd))
    if (!(await fromLeader.haveAllOf({ from, to }))) return 'stuck'

    log.changeDamage().requireEnd(log.endOffset)
    await Promise.race([checkpoint(), untilAborted(signal)])
    signal.throwIfAborted()
    if (log.partition.leaderEpoch !== leaderEpoch || !replication.isFenced(log)) return 'waiting'

    repair.leaderEnd = null
    if (!(await replication.refetch(log, from))) return 'waiting'
    const { topic, partition } = log.identity
    lines.info({ topic, partition, offset: from, leader: leader.brokerId }, 'copying a damaged replica anew')
    return 'progress'
  }

  /** The leader has every committed record, so its log end stands in for records that were never committed. */
  async #hasCaughtUp(log: PartitionLog, leader: Peer, repair: Repair): Promise<boolean> {
    const { leaderEpoch } = log.partition
    if (repair.leaderEnd?.leaderEpoch !== leaderEpoch) {
      const offset = await this.#options.peers.leaderEndOffset(leader.brokerId, log)
      if (offset === null) return false
      repair.leaderEnd = { leaderEpoch, offset }
    }
    const isCurrent = log.partition.leaderEpoch === leaderEpoch && !log.isTruncating
    return isCurrent && log.highWatermark >= repair.leaderEnd.offset
  }

  /**
   * This log may lack records at its end, and no other replica can be elected. It goes on with what it has only if that
   * takes nothing from the others, which would truncate whatever they have beyond its end.
   */
  async #continueWithoutLeader(
    log: PartitionLog,
    peers: readonly Peer[],
    repair: Repair,
    signal: AbortSignal,
  ): Promise<Outcome> {
    const { checkpoint, log: lines } = this.#options
    const { leaderEpoch } = log.partition
    await this.#options.sync(log)
    await this.#options.drainer.drainTo(log, log.durableOffset)
    const obstacle = log.damage!.requiredEnd <= log.endOffset ? null : await this.#obstacleOf(log, peers)
    signal.throwIfAborted()
    if (log.damage === null || log.partition.leaderEpoch !== leaderEpoch || !isAtRest(log)) return 'waiting'
    if (!noneCanLead(this.#options.peers.peersOf(log))) return 'waiting'
    repair.obstacle = obstacle
    log.damage.isLost = obstacle !== null
    if (obstacle !== null) return 'stuck'

    giveUpEnd(log)
    const { topic, partition } = log.identity
    lines.warn(
      { topic, partition, endOffset: log.endOffset },
      'no replica has more records than this damaged one, so it goes on',
    )
    await Promise.race([checkpoint(), untilAborted(signal)])
    return 'progress'
  }

  async #obstacleOf(log: PartitionLog, peers: readonly Peer[]): Promise<Obstacle | null> {
    const { peers: requests } = this.#options
    const silent = [...requests.absentOf(log)]
    let longer: number | undefined
    for (const { brokerId } of peers) {
      const end = await requests.endOffset(brokerId, log)
      if (end === null) silent.push(brokerId)
      else if (end > log.endOffset) longer ??= brokerId
    }
    if (silent.length > 0) return { reason: `node ${silent.join(', ')} is down, and may have them`, longer }
    if (longer === undefined) return null
    const reason = `node ${longer} has more records but may lack some too, so only an unclean election can make it the leader`
    return { reason, longer }
  }

  /** No follower is in sync and intact, and none has given the missing records. */
  #continueWithoutSuccessor(
    log: PartitionLog,
    damage: Damage,
    repair: Repair,
    peers: readonly Peer[],
    holders: Holders,
  ): Outcome {
    const { topic, partition } = log.identity
    const isOnlyReplica = log.partition.isr === null
    // Recovery has skipped the offsets that it has lost, so only a truncation can have made such a log short.
    if (isOnlyReplica) log.changeDamage().requiredEnd = NO_OFFSET
    if (damage.holes.length === 0) {
      // Filled holes may have had transactions that this log does not know, so it waits for a successor.
      if (isOnlyReplica) log.changeDamage().refetchOffset = NO_OFFSET
      return 'waiting'
    }
    if (holders.canCatchUp) {
      damage.isLost = false
      return 'waiting'
    }
    // No follower can pass the hole to rejoin the ISR. But one in the ELR has every committed record, and can take
    // over. If that takes records with it that were acknowledged with acks=1, it does so only to save committed ones.
    const isHarmless = peers.some(({ canLead }) => canLead) && log.partition.acknowledgedEnd <= damage.holes[0]!.from
    if (isHarmless || holders.eligible !== null) {
      const fields = { topic, partition, endOffset: log.endOffset, ...holders.eligible }
      const loss = 'a damaged leader steps down for an eligible replica, and will truncate later acks=1 records'
      if (!isHarmless && !damage.isShort) this.#options.log.warn(fields, loss)
      log.changeDamage().requireEnd(log.endOffset)
      damage.isLost = false
      return 'waiting'
    }
    repair.doubt = holders.doubt
    const mayBeInTier = log.tier !== null && log.config.tiering.copies && log.tier.unservedHoles !== damage.holes
    const mayBeElsewhere = mayBeInTier || this.#options.peers.isDenied(log)
    if (mayBeElsewhere) damage.isLost = false
    if (mayBeInTier && log.tier!.isFailing) throw new Error('the tier may have its records, but the store fails')
    if (damage.isLost || mayBeElsewhere) return 'stuck'

    damage.isLost = true
    const fields = { topic, partition, holes: damage.holes.slice(0, REPORTED_HOLES_MAX) }
    const advice = `consumers stop there until a replica returns, or until: millrace topic accept-loss ${topic}:${partition} (in an engine: acceptLoss)`
    this.#options.log.error(
      fields,
      `no replica has ${lossInWords({ ...fields, missingCount: damage.missingCount, shortFrom: null })}, and ${advice}`,
    )
    log.waits.wakeReaders()
    return 'stuck'
  }
}

function noneCanLead(peers: readonly Peer[]): boolean {
  return !peers.some(({ isLeader, canLead }) => isLeader || canLead)
}

/**
 * A leader steps aside only when its followers have all that it has acknowledged, which they cannot fetch across a
 * hole.
 */
function blocksFollowers({ partition }: PartitionLog, { holes }: Damage): boolean {
  return holes.some(({ from, to }) => from < partition.acknowledgedEnd && !partition.isReplicatedTo(to))
}

function damagedSegmentOf(log: PartitionLog, damage: Damage): Segment | undefined {
  if (damage.segments.size === 0) return undefined
  const segment = log.segments.find(({ baseOffset }) => damage.segments.has(baseOffset))
  if (segment === undefined) log.changeDamage().segments.clear()
  return segment
}

/** Resolves to the first segment with a hole for which another replica has records. */
async function fillableSegmentOf(
  log: PartitionLog,
  holes: readonly OffsetRange[],
  others: RepairSources,
): Promise<Segment | undefined> {
  for (const hole of holes) {
    for (let from = Math.max(hole.from, log.segments[0]!.baseOffset); from < Math.min(hole.to, log.endOffset); ) {
      const segment = log.segmentOf(from)
      const to = Math.min(hole.to, log.endOffsetOf(segment))
      if (await others.haveSomeOf({ from, to })) return segment
      from = to
    }
  }
  return undefined
}

/** No segment could take the records of such a hole. */
function isBeforeSegments({ segments }: PartitionLog, { from }: OffsetRange): boolean {
  return from < segments[0]!.baseOffset
}

function refetchStartOf(log: PartitionLog, { holes, refetchOffset }: Damage): number {
  const from = refetchOffset === NO_OFFSET ? log.endOffset : refetchOffset
  const [first] = holes
  if (first === undefined || first.from >= from) return from
  return log.config.cleanupPolicy.compact || isBeforeSegments(log, first) ? 0 : from
}

/** Nothing is being appended to the log, or truncated from it. */
function isAtRest(log: PartitionLog): boolean {
  return !log.isTruncating && !log.isMoving && log.drainedOffset === log.endOffset
}

function describe(
  { identity, damage, partition, endOffset }: PartitionLog,
  { problem, obstacle, doubt }: Repair,
  holesMax: number | undefined,
): DamagedReplica | [] {
  if (damage === null) return []
  return {
    topic: identity.topic,
    partition: identity.partition,
    state:
      damage.isLost && ((partition.isLeader && damage.holes.length > 0) || obstacle !== null) ? 'lost' : 'repairing',
    isLeader: partition.isLeader,
    holes: damage.holes.slice(0, holesMax),
    missingCount: damage.missingCount,
    shortFrom: damage.requiredEnd > endOffset ? endOffset : null,
    problem: obstacle?.reason ?? doubt ?? problem,
  }
}
