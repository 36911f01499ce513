// Takes one step in the repair of a replica: answers the questions of repair-machine.ts, and carries out its action.
//
// Owner: the shard. One step runs at a time, but the log takes records and may change its role meanwhile.

import { untilAborted } from '../../../base/lib/until-aborted.ts'
import type { OffsetRange } from '../../../base/model/damage.ts'
import { COUNTER, type Counters } from '../../../base/observe/counters.ts'
import type { Log } from '../../../base/observe/log.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { probeSegment } from '../../log/read/segment-probe.ts'
import { giveUpEnd } from '../../shard-storage/recovery/lost-ends.ts'
import {
  type Action,
  type Answers,
  nextRepair,
  type Question,
  type RepairState,
  type Replica,
  type Successor,
  searching,
} from './repair-machine.ts'
import { type Peer, type PeerRequests, RepairSources } from './repair-sources.ts'
import { SegmentRewrite, type SegmentRewriteOptions } from './segment-rewrite.ts'

export const REPORTED_HOLES_MAX = 100
const COPYING: RepairState = { name: 'copying' }
const WAITING: RepairState = { name: 'waiting' }

/** A repair uses replication through these calls. On a single node both return false. */
export interface ReplicationHooks {
  /** Whether the metadata marks this replica as damaged, so that it cannot be elected. */
  isFenced(log: PartitionLog): boolean
  /** Truncates a follower, which then fetches the records again. Resolves to false if it is not following now. */
  refetch(log: PartitionLog, offset: number): Promise<boolean>
}

export interface RepairStepOptions extends SegmentRewriteOptions {
  readonly peers: PeerRequests
  readonly replication: ReplicationHooks
  /** Resolves when no compaction pass works on the log. */
  readonly endCleaning: (log: PartitionLog) => Promise<void>
  /** Called when a file was set aside. */
  readonly onSetAside: () => void
  readonly counters: Counters
  readonly log: Log
}

/** What one step leaves for the next. */
export interface RepairMemory {
  /** The leader's log end offset, as it was asked after the last truncation. A busy leader's end is never reached. */
  leaderEnd: { readonly leaderEpoch: number; readonly offset: number } | null
}

export class RepairStep {
  readonly #options: RepairStepOptions
  readonly #log: PartitionLog
  readonly #memory: RepairMemory
  readonly #signal: AbortSignal

  constructor(options: RepairStepOptions, log: PartitionLog, memory: RepairMemory, signal: AbortSignal) {
    this.#options = options
    this.#log = log
    this.#memory = memory
    this.#signal = signal
  }

  /** Rejects once the signal is aborted. */
  async run(): Promise<RepairState> {
    const { peers, endCleaning } = this.#options
    const log = this.#log
    await endCleaning(log)
    const { leaderEpoch } = log.partition
    for (let answers: Answers = {}; ;) {
      this.#signal.throwIfAborted()
      if (log.damage?.isEmpty !== false) return COPYING
      if (log.partition.leaderEpoch !== leaderEpoch || log.isTruncating) return WAITING
      const step = nextRepair(this.#replica(), { peers: peers.peersOf(log), absentIds: peers.absentOf(log) }, answers)
      if (!isQuestion(step)) return this.#act(step)
      answers = { ...answers, ...(await this.#answer(step)) }
    }
  }

  /** Gives each absent segment a file without its records, which a loss needs before it can be accepted. */
  async giveUpAbsent(): Promise<void> {
    for (const baseOffset of this.#log.damage!.basesOf('absent')) {
      const segment = this.#log.segmentOf(baseOffset)
      const rewritten = await new SegmentRewrite(
        this.#options,
        this.#log,
        segment,
        this.#sources([]),
        this.#signal,
      ).run(true)
      if (rewritten.type === 'replaced' && rewritten.setAsidePath !== null) this.#options.onSetAside()
    }
  }

  #replica(): Replica {
    const log = this.#log
    const { partition, tier, config, segments, highWatermark, endOffset } = log
    const damage = log.damage!
    // A leader steps aside only when its followers have all that it has acknowledged, and none can fetch across a hole.
    const blocksFollowers = ({ from, to }: OffsetRange) =>
      from < partition.acknowledgedEnd && !partition.isReplicatedTo(to)
    const mayBeInTier = tier !== null && config.tiering.copies && tier.unservedHoles !== damage.holes
    return {
      damage,
      role: !partition.isLeader ? 'follower' : partition.isr === null ? 'only replica' : 'leader',
      hasSuccessor: partition.isLeader && partition.hasHealthyFollower && !damage.holes.some(blocksFollowers),
      isFenced: this.#options.replication.isFenced(log),
      isCompacted: config.cleanupPolicy.compact,
      isAtRest: isAtRest(log),
      firstBaseOffset: segments[0]!.baseOffset,
      highWatermark,
      acknowledgedEnd: partition.acknowledgedEnd,
      endOffset,
      tier: !mayBeInTier ? 'has none' : tier.isFailing ? 'fails' : 'may have',
      isDenied: this.#options.peers.isDenied(log),
    }
  }

  // --- questions ----------------------------------------------------------------------------------------------------

  async #answer(question: Question): Promise<Answers> {
    const { peers, sync, drainer } = this.#options
    const log = this.#log
    switch (question.type) {
      case 'find-fillable':
        return { fillable: await this.#findFillable(question.holes, this.#sources(question.sources)) }
      case 'look-for-files':
        return { returned: await this.#findReturned() }
      case 'ask-leader-end':
        return { leaderEnd: await this.#leaderEnd(question.leader) }
      case 'ask-peer-ends': {
        const peerEnds = new Map<number, number | null>()
        for (const { brokerId } of peers.peersOf(log)) peerEnds.set(brokerId, await peers.endOffset(brokerId, log))
        return { peerEnds }
      }
      case 'drain':
        await sync(log)
        await drainer.drainTo(log, log.durableOffset)
        return { isDrained: true }
    }
  }

  async #findFillable(holes: readonly OffsetRange[], sources: RepairSources): Promise<number | null> {
    const log = this.#log
    for (const hole of holes) {
      for (let from = Math.max(hole.from, log.segments[0]!.baseOffset); from < Math.min(hole.to, log.endOffset);) {
        const segment = log.segmentOf(from)
        const to = Math.min(hole.to, log.endOffsetOf(segment))
        if (await sources.haveSomeOf({ from, to })) return segment.baseOffset
        from = to
      }
    }
    return null
  }

  /** A file of another size may still be on its way, so it waits for the next start. */
  async #findReturned(): Promise<number | null> {
    const { disk, crc32c } = this.#options
    for (const baseOffset of this.#log.damage!.basesOf('absent')) {
      const segment = this.#log.segmentOf(baseOffset)
      const { state, size } = await probeSegment(disk, segment, crc32c)
      if (state === 'plausible' && size === segment.appendedBytes && !segment.isGone) return baseOffset
    }
    return null
  }

  async #leaderEnd(leader: Peer): Promise<number | null> {
    const { leaderEpoch } = this.#log.partition
    if (this.#memory.leaderEnd?.leaderEpoch === leaderEpoch) return this.#memory.leaderEnd.offset
    const offset = await this.#options.peers.leaderEndOffset(leader.brokerId, this.#log)
    if (offset !== null) this.#memory.leaderEnd = { leaderEpoch, offset }
    return offset
  }

  // --- actions ------------------------------------------------------------------------------------------------------

  async #act(action: Action): Promise<RepairState> {
    switch (action.type) {
      case 'rewrite':
        return this.#rewrite(action.baseOffset, this.#sources(action.sources))
      case 'refetch':
        return this.#refetch(action.offset, action.leader)
      case 'note':
        this.#log.noteDamage(action.event)
        return COPYING
      case 'step-down':
        return this.#stepDown(action.successor)
      case 'give-up-end':
        return this.#giveUpEnd()
      case 'rest':
        return action.state
    }
  }

  async #rewrite(baseOffset: number, sources: RepairSources): Promise<RepairState> {
    const { counters, onSetAside, log: lines } = this.#options
    const log = this.#log
    const segment = log.segments.find((each) => each.baseOffset === baseOffset)
    if (segment === undefined) {
      log.noteDamage({ type: 'segment-rewritten', offsets: { from: baseOffset, to: baseOffset }, holes: [] })
      return COPYING
    }
    const { missingCount } = log.damage!
    const wasCorrupt = log.damage!.segments.get(baseOffset)?.state === 'corrupt'
    const rewritten = await new SegmentRewrite(this.#options, log, segment, sources, this.#signal).run()
    if (rewritten.type === 'later') return WAITING

    if (rewritten.type === 'replaced') {
      const { holes, setAsidePath } = rewritten
      const fields = { ...this.#name, path: segment.path, brokers: [...sources.used], setAsidePath }
      if (setAsidePath !== null) onSetAside()
      if (holes.length === 0) {
        counters.add(COUNTER.repairedSegments, 1)
        lines.info(fields, 'a corrupt segment was repaired')
      } else {
        const missing = { ...fields, holes: holes.slice(0, REPORTED_HOLES_MAX) }
        lines.warn(missing, 'the intact records of a corrupt segment are served again, but it lacks some offsets')
      }
    }
    return wasCorrupt || log.damage!.missingCount < missingCount ? COPYING : this.#searching()
  }

  /** The leader may need this replica's records too, so they go only after the leader has shown that it has all. */
  async #refetch(offset: number, leader: Peer): Promise<RepairState> {
    const { disk, peers, replication, log: lines } = this.#options
    const log = this.#log
    const { leaderEpoch } = log.partition
    // A file whose inode is damaged cannot be removed either. Here that fails only the repair, and names the file. In
    // the truncation it would cost the whole log directory.
    for (const baseOffset of log.damage!.basesOf('absent')) await disk.sizeOf(log.segmentOf(baseOffset).path)
    const from = Math.max(offset, log.localStartOffset)
    // The high watermark may be that of the last checkpoint, so the check goes on to where the two logs end.
    const leaderEnd = await peers.leaderEndOffset(leader.brokerId, log)
    if (leaderEnd === null) return this.#searching()
    const to = Math.max(log.highWatermark, Math.min(log.endOffset, leaderEnd))
    if (!(await this.#sources([leader]).haveAllOf({ from, to }))) return this.#searching()

    log.noteDamage({ type: 'end-in-doubt', requiredEnd: log.endOffset })
    await this.#checkpoint()
    if (log.partition.leaderEpoch !== leaderEpoch || !replication.isFenced(log)) return WAITING

    this.#memory.leaderEnd = null
    if (!(await replication.refetch(log, from))) return WAITING
    lines.info({ ...this.#name, offset: from, leader: leader.brokerId }, 'copying a damaged replica anew')
    return COPYING
  }

  /** A short replica is fenced, and so the controller elects another. */
  #stepDown(successor: Successor | null): RepairState {
    const { endOffset, damage } = this.#log
    if (successor !== null && !damage!.isShort) {
      const loss = 'a damaged leader steps down for an eligible replica, and will truncate later acks=1 records'
      this.#options.log.warn({ ...this.#name, endOffset, ...successor }, loss)
    }
    this.#log.noteDamage({ type: 'end-in-doubt', requiredEnd: endOffset })
    return WAITING
  }

  async #giveUpEnd(): Promise<RepairState> {
    giveUpEnd(this.#log)
    const fields = { ...this.#name, endOffset: this.#log.endOffset }
    this.#options.log.warn(fields, 'no replica has more records than this damaged one, so it goes on')
    await this.#checkpoint()
    return COPYING
  }

  get #name() {
    const { topic, partition } = this.#log.identity
    return { topic, partition }
  }

  #searching(): RepairState {
    return searching(this.#options.peers.isDenied(this.#log))
  }

  #sources(peers: readonly Peer[]): RepairSources {
    return new RepairSources(this.#options.peers, this.#options.crc32c, this.#log, peers, this.#signal)
  }

  /** A checkpoint never ends during a shutdown. */
  async #checkpoint(): Promise<void> {
    await Promise.race([this.#options.checkpoint(), untilAborted(this.#signal)])
    this.#signal.throwIfAborted()
  }
}

const QUESTIONS: readonly Question['type'][] = [
  'find-fillable',
  'look-for-files',
  'ask-peer-ends',
  'ask-leader-end',
  'drain',
]

function isQuestion(step: Question | Action): step is Question {
  return (QUESTIONS as readonly string[]).includes(step.type)
}

/** Nothing is being appended to the log, or truncated from it. */
export function isAtRest(log: PartitionLog): boolean {
  return !log.isTruncating && !log.isMoving && log.drainedOffset === log.endOffset
}
