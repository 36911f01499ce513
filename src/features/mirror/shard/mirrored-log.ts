// Carries out on one partition's log what its mirror's phase requires: appends, a new log start, markers, a truncation.
//
// Owner: the shard, while it leads the partition in one leader epoch.
// Invariants: one change of the log is in flight at a time. At most one response is appended and not committed.

import type { LimitFunction } from 'p-limit'
import { Alarm } from '../../../base/lib/alarm.ts'
import { holesInWords } from '../../../base/model/damage.ts'
import { ErrorCode, errorName } from '../../../base/model/error-codes.ts'
import { fingerprintOf } from '../../../base/wire/batch-fingerprint.ts'
import { batchBaseOffset, batchBytes, batchMaxTimestamp, setBatchBaseOffset } from '../../../base/wire/record-batch.ts'
import { isWholeBatch } from '../../../base/wire/whole-batches.ts'
import { pause } from '../../../client/routing/retries.ts'
import {
  abortMarkerOf,
  appendCopies,
  type CopyHost,
  onCommitted,
} from '../../../server/shard/replica/copied-batches.ts'
import type { FollowerChanges } from '../../../server/shard/replica/follower-changes.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { headerAt } from '../../../storage/shard-storage/header-at.ts'
import type { PartitionRoute } from '../../../storage/shard-storage/routes.ts'
import {
  BELOW_MIN_ISR,
  isCopying,
  isReadOnly,
  type MirrorLink,
  type MirrorState,
  NEVER_MIRRORED,
  type PartitionReport,
} from '../model/mirror.ts'
import { firstLineOf } from '../service/error-line.ts'
import type { MirrorPartition } from '../service/fetch-state.ts'
import { type FetchedPartition, PartitionCopy } from '../service/partition-copy.ts'
import { mirrorPolicyIn, stateIn } from './mirror-policy.ts'

/** A partition whose replicas or memory take longer holds up the others of its response no more. */
const PATIENCE_MS = 1000
const NO_ROOM_MS = 2

export interface MirrorHost extends CopyHost {
  readonly changes: FollowerChanges
  /** It limits the logs whose files are open for a phase's work. */
  readonly turns: LimitFunction
  linkOf(source: string): MirrorLink
}

export class MirroredLog implements MirrorPartition {
  readonly topic: string
  readonly partition: number
  readonly log: PartitionLog
  problem: string | null = null
  hasCorruptBatch = false
  readonly #host: MirrorHost
  readonly #route: PartitionRoute
  readonly #leaderEpoch: number
  readonly #attempt: number
  #copy: PartitionCopy | null = null
  /** It is null while no change is in flight. */
  work: Promise<void> | null = null
  #isStalled = false
  #isEnded = false
  /** The work of this version of the state is done. */
  #doneVersion = -1

  constructor(host: MirrorHost, route: PartitionRoute, log: PartitionLog) {
    this.#host = host
    this.#route = route
    this.log = log
    this.topic = log.identity.topic
    this.partition = route.partition
    this.#leaderEpoch = log.partition.leaderEpoch
    this.#attempt = this.state.attempt
    if (log.retentionHold !== null) mirrorPolicyIn(log.policies)?.setSourceStart(log.retentionHold, 0)
  }

  get state(): MirrorState {
    return stateIn(this.log.policies) ?? NEVER_MIRRORED
  }

  get isCurrent(): boolean {
    const { log, state } = this
    return (
      !this.#isEnded &&
      !log.isClosed &&
      log.partition.leaderEpoch === this.#leaderEpoch &&
      state.attempt === this.#attempt &&
      isReadOnly(state)
    )
  }

  get isWanted(): boolean {
    return (
      isCopying(this.state) &&
      !this.#copy?.stopReason &&
      !this.state.findings.some(({ partition, isStop }) => isStop && partition === this.partition)
    )
  }

  get copy(): PartitionCopy | null {
    const isReady = this.work === null && this.isWanted && this.#mayChange && this.#obstacle === null
    return isReady && !this.#copy?.isHeldByLoss ? this.#copy : null
  }

  end(): void {
    this.#isEnded = true
  }

  /** Begins the work that the phase requires, unless it is done. What fails is tried again at the next call. */
  advance(): void {
    if (this.work === null && this.#due !== null) this.#run(() => this.#host.turns(async () => this.#due?.()))
  }

  get #due(): (() => Promise<void>) | null {
    const { state } = this
    if (!this.#mayChange) return null
    if (isCopying(state)) return this.#copy === null && this.isWanted ? () => this.#load() : null
    return state.version === this.#doneVersion ? null : () => this.#settle(state)
  }

  apply(fetched: FetchedPartition): Promise<void> {
    const { log } = this
    const copy = this.#copy!
    const { core, changes } = this.#host
    this.hasCorruptBatch = false
    const step = copy.onFetched(fetched, core.clock.wallMs())
    this.problem =
      copy.isAhead && !copy.isVerified ? `the source ends at offset ${fetched.highWatermark}, before this log` : null
    if (step === null && this.#followedStart() <= log.logStartOffset) return Promise.resolve()
    return this.#run(async () => {
      if (step?.kind === 'restart') return this.#restart(step.offset)
      if (step !== null) await this.#append(fetched, step.startPosition, step.endPosition)
      const startOffset = this.#mayChange ? this.#followedStart() : 0
      if (startOffset > log.logStartOffset) await changes.advanceStart(log, startOffset)
    })
  }

  /** Returns the log start to take from the source at once. With a retention hold, retention takes it over instead. */
  #followedStart(): number {
    const { retentionHold } = this.log
    const startOffset = this.#copy?.startOffset ?? 0
    if (retentionHold === null) return startOffset
    mirrorPolicyIn(this.log.policies)?.setSourceStart(retentionHold, startOffset)
    return 0
  }

  report(): PartitionReport {
    const { log, partition, state } = this
    const copy = this.#copy
    const { highWatermark, endOffset } = log
    const isDone = this.work === null && this.#mayChange && (isCopying(state) || state.version === this.#doneVersion)
    const isReplicated =
      highWatermark === endOffset && log.partition.hasEnoughInSync && log.partition.isr?.allEndAt(endOffset) !== false

    return {
      topicId: log.identity.topicId,
      partition,
      version: state.version,
      leaderEpoch: this.#leaderEpoch,
      startOffset: log.logStartOffset,
      highWatermark,
      ...(copy?.lag(this.#host.core.clock.wallMs()) ?? { lagRecords: null, lagMs: null }),
      isVerified: this.isWanted && copy?.isVerified === true,
      ...(endOffset === 0 && copy?.hasSeenZeroStart && { hasSeenZeroStart: true }),
      isSettled: isDone && isReplicated,
      open: Array.from(log.transactions?.open ?? [], ({ producerId, firstOffset }) => ({
        partition,
        producerId,
        firstOffset,
      })),
      findings: [copy?.loss, copy?.stopReason].flatMap((text, i) => (text ? { partition, isStop: i === 1, text } : [])),
      problem: isCopying(state) && !this.isWanted ? null : (this.#obstacle ?? this.problem ?? this.#loss),
    }
  }

  get #loss(): string | null {
    const { damage } = this.log
    return damage?.isLost && damage.holes.length > 0
      ? `a disk of this cluster has lost its ${holesInWords(damage)}`
      : null
  }

  get #mayChange(): boolean {
    const { log } = this
    return this.isCurrent && log.partition.isLeader && !log.isTruncating && !log.isMoving && this.#route.moved === null
  }

  get #obstacle(): string | null {
    const { partition, highWatermark, endOffset } = this.log
    this.#isStalled &&= highWatermark < endOffset
    if (!partition.hasEnoughInSync) return BELOW_MIN_ISR
    return this.#isStalled ? 'it waits for its replicas in this cluster' : null
  }

  #run(change: () => Promise<void>): Promise<void> {
    this.work = change()
      .catch((error) => {
        this.problem = firstLineOf(error)
      })
      .finally(() => {
        this.work = null
      })
    return this.work
  }

  async #load(): Promise<void> {
    const { log } = this
    const { core, logs, changes, linkOf } = this.#host
    // `headerAt` would wait for an fsync that a topic with `millrace.durability=os` does not ask for.
    if (log.drainedOffset < log.endOffset) await changes.sync(log)
    const offset = log.endOffset - 1
    const header =
      offset < log.localStartOffset ? null : await headerAt(log, offset, { disk: core.disk, storage: logs.storage })
    const isEvicted = offset < log.localStartOffset && offset >= log.logStartOffset
    const fingerprint = isEvicted
      ? await logs.tier().fingerprintAt(log, offset)
      : header && fingerprintOf(header, offset)
    const rules = () => ({
      fromMs: this.state.fromMs,
      skipsDeleted: linkOf(this.state.source).skipsDeleted,
      tombstoneMs: log.config.cleanupPolicy.compact ? log.config.deleteRetentionMs : Number.POSITIVE_INFINITY,
      keptStart: this.state.keptStarts[this.partition] ?? -1,
      markerMs: log.config.deleteRetentionMs,
      awaitsFinding: !this.state.findings.some(({ partition, isStop }) => !isStop && partition === this.partition),
    })
    const timestampMs = header === null ? -1 : batchMaxTimestamp(header, 0)
    this.#copy = new PartitionCopy(log, rules, { fingerprint, timestampMs }, core.clock.wallMs())
  }

  async #append(fetched: FetchedPartition, from: number, until: number): Promise<void> {
    const { log } = this
    const { core, logs } = this.#host
    const records = new DataView(fetched.records.buffer, fetched.records.byteOffset, until)
    const untilMs = core.clock.nowMs() + PATIENCE_MS
    if (log.highWatermark < log.endOffset) this.#isStalled = !(await committedWithin(log, PATIENCE_MS))
    // The log start still follows on a full disk, which frees room.
    if (logs.storage.isFull) this.problem = 'the disk is full'
    for (
      let at = from;
      isWholeBatch(records, at) && this.#mayChange && this.isWanted && !this.#isStalled && !logs.storage.isFull;
    ) {
      const { endOffset } = log
      const end = this.#appendRun(records, at)
      this.#copy!.onAppended(records, at, endOffset, core.clock.wallMs())
      if (end === at && core.clock.nowMs() > untilMs)
        throw new Error(`a batch of ${batchBytes(records, at)} bytes finds no room: see millrace.arena.bytes`)
      if (end === at) await pause(NO_ROOM_MS)
      at = end
    }
    if (fetched.highWatermark > log.endOffset) log.markLate()
  }

  /** Returns the position after the batches that the log has taken. */
  #appendRun(records: DataView, from: number): number {
    const { log } = this
    const { end, error } = appendCopies(this.#host, log, records, from)
    this.hasCorruptBatch = error === ErrorCode.CorruptMessage
    if (end > from || error === ErrorCode.None) return end
    throw new Error(`the source's batch at offset ${batchBaseOffset(records, from)} is invalid: ${errorName(error)}`)
  }

  async #restart(offset: number): Promise<void> {
    const { log, topic, partition } = this
    const { core, logs } = this.#host
    const { loss } = this.#copy!
    if (loss !== null && offset > log.endOffset) core.log.warn({ topic, partition }, loss)
    if (log.tier !== null) await logs.tier().advanceStart(log, offset)
    if (this.#mayChange && this.isWanted)
      await this.#whileNotLeading(logs.followed.truncations.truncateFully(log, offset))
  }

  async #settle({ phase, version, targets }: MirrorState): Promise<void> {
    const { log } = this
    const { logs, changes } = this.#host
    const target = targets[this.partition] ?? -1
    this.problem = null
    this.#copy?.requireVerification()
    if (phase === 'aborting' && !this.#abortOpen()) return
    if (phase === 'truncating' && target >= 0) {
      if (log.tier !== null) await logs.tier().discard(log, target)
      if (!this.#mayChange) return
      await this.#whileNotLeading(changes.truncate(log, target))
    }
    await changes.sync(log)
    this.#doneVersion = version
  }

  /** Returns false if the log did not take all markers. */
  #abortOpen(): boolean {
    const { log } = this
    return [...(log.transactions?.open ?? [])].every((producer) => {
      const marker = abortMarkerOf(producer, this.#host.core)
      setBatchBaseOffset(marker, 0, log.endOffset)
      return this.#appendRun(marker, 0) > 0
    })
  }

  /** Nobody reads a log that is being truncated, and its followers' offsets mean nothing afterwards. */
  async #whileNotLeading(truncation: Promise<unknown>): Promise<void> {
    await Promise.all([truncation, this.#host.logs.manager.leadAfterTruncation(this.log)])
    this.#host.core.wakeAgain()
  }
}

async function committedWithin(log: PartitionLog, ms: number): Promise<boolean> {
  const alarm = new Alarm()
  onCommitted(log, alarm.ring)
  await alarm.wait(ms)
  return log.highWatermark === log.endOffset
}
