// Drives one share partition (groups/share/share-partition.ts) for as long as this broker leads its log in one epoch.
//
// Owner: the shard of the log. Whatever may have changed something marks the driver, and `step` follows once: it serves
// the waiting fetches, starts the write and the dead letters, and sets the timer.
//
// A driver ends when no member with a session has fetched from it, and no record waits. Nothing tells it that the group
// has been reset or deleted, so it asks the coordinator before it serves a new member, and whenever it has not heard
// from it for a while.

import type { Timed } from '../../../base/lib/deadlines.ts'
import type { Clock } from '../../../base/lib/env.ts'
import type { NodeTime } from '../../../base/lib/node-time.ts'
import { AcknowledgeType } from '../../../base/model/acknowledge-type.ts'
import type { Caller } from '../../../base/model/caller.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { OpenKind, OpenRecords } from '../../../base/model/open-records.ts'
import { COUNTER, type Counters } from '../../../base/observe/counters.ts'
import type { AcknowledgementBatch } from '../../../groups/share/contract.ts'
import { SharePartition } from '../../../groups/share/share-partition.ts'
import { LogWatcher } from '../../../storage/log/log-watchers.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { PartitionRoute } from '../../../storage/shard-storage/routes.ts'
import type { AcquiredPart, Room, Served } from '../../api/share/contract.ts'
import type { ShareGroupConfigs } from '../coordinators/group-settings.ts'
import type { Acquirer, AcquireSource } from './acquire.ts'
import { BatchCursor, type BatchCursorOptions } from './batch-cursor.ts'
import type { DeadLetterSource, DeadLetters } from './dead-letters.ts'
import type { Failures } from './failures.ts'
import type { DriverCopy } from './moved-queue.ts'
import type { PartitionReports } from './partition-reports.ts'
import type { BarrierOf, ShareBarrier } from './share-barrier.ts'
import { StateStore, type StateStoreOptions } from './stored-state.ts'

const LOAD_RETRY_MS = 100
/** The pause when memory or files are short, and when the tick's budget is spent. */
const SHORT_PAUSE_MS = 10
const BUDGET_PAUSE_MS = 1
/** A driver that nobody has asked for this long ends, even if its members still have sessions. */
const UNUSED_MS = 300_000
/** With waiting records it stays longer, since a load must read them all again. */
const WAITING_UNUSED_MS = 3_600_000
/** A driver that has listed its records stays this long, for the console's next request. */
const LISTED_MS = 30_000
/** The loaded state counts as current for this long after the coordinator has said so. */
const TRUSTED_MS = 5000
/** While the shard has too many open records, a partition with this many takes in no more. */
const WIDE_RECORDS = 8192

/** A fetch that waits. It leaves `waits` when it is served. */
export interface Waiting {
  attempt(): void
  end(served: Served): void
}

export interface DriverOptions extends BatchCursorOptions, StateStoreOptions {
  barrierOf: BarrierOf
  clock: Clock
  time: NodeTime
  counters: Counters
  acquirer: Acquirer
  deadLetters: DeadLetters
  failures: Failures
  settingsOf: (groupId: string) => ShareGroupConfigs
}

/** The shard's share partitions, as one of them uses them. */
export interface DriverOwner {
  /** The open records of all share partitions exceed their limit. */
  readonly isCrowded: boolean
  /** Schedules `step`. */
  mark(driver: PartitionDriver): void
  /** `step` has run, and is due again at the driver's deadline. */
  onStepped(driver: PartitionDriver, addedCount: number): void
  onEnded(driver: PartitionDriver, addedCount: number): void
}

export class PartitionDriver extends LogWatcher implements Timed, AcquireSource {
  readonly groupId: string
  readonly route: PartitionRoute
  readonly cursor: BatchCursor
  /** The waiting fetches, oldest first. */
  readonly waits = new Set<Waiting>()
  settings: ShareGroupConfigs
  /** The worker that has last fetched or acknowledged here pays for the dead letters with its quota. */
  payer: Caller | undefined
  /** It says why the driver has ended. */
  error: number = ErrorCode.None
  deadlineMs = 0
  heapIndex = -1
  readonly #options: DriverOptions
  readonly #owner: DriverOwner
  readonly #log: PartitionLog
  readonly #leaderEpoch: number
  readonly #store: StateStore
  readonly #reports: PartitionReports
  readonly #members = new Set<string>()
  /** The callbacks of the acknowledgements that wait for their write. */
  readonly #acknowledging = new Set<(error: number) => void>()
  /** It is null until the state is loaded. */
  #machine: SharePartition | null = null
  /** The settings under which the machine's records have entered. */
  #loadedSettings: ShareGroupConfigs
  /** A load or a check of the state is in flight. */
  #isAsking = false
  /** This counts the reasons to check the stored state. Nothing is acquired until a later check has succeeded. */
  #dueCheckCount = 0
  #trustedUntilMs = 0
  #nowMs = 0
  #usedMs = 0
  #listedUntilMs = 0
  /** The lowest start offset that a member has proposed before the state was loaded. */
  #proposedStart = Number.POSITIVE_INFINITY
  /** Nothing is loaded or acquired before this time. */
  #pausedUntilMs = 0
  #openCount = 0
  #letterSource: DeadLetterSource | null = null
  /** Only a group with order by key can have one. */
  #barrier: ShareBarrier | null = null

  constructor(
    groupId: string,
    route: PartitionRoute,
    log: PartitionLog,
    reports: PartitionReports,
    owner: DriverOwner,
    options: DriverOptions,
  ) {
    super()
    this.groupId = groupId
    this.route = route
    this.settings = options.settingsOf(groupId)
    this.#options = options
    this.#owner = owner
    this.#log = log
    this.#reports = reports
    this.#loadedSettings = this.settings
    this.#leaderEpoch = log.partition.leaderEpoch
    this.#store = new StateStore(groupId, route, this.#leaderEpoch, options)
    this.cursor = new BatchCursor(log, options, (hasProgress) => {
      if (!hasProgress) this.#pause(SHORT_PAUSE_MS)
      this.step()
    })
    log.waits.consumers.add(this)
    owner.mark(this)
  }

  get handle(): number {
    return this.route.handle
  }

  get limit(): number {
    return this.settings.isReadCommitted ? this.#log.lastStableOffset : this.#log.highWatermark
  }

  /** Records are on their way, so that even a fetch that does not wait should not be answered empty. */
  get isBusy(): boolean {
    return (
      this.#machine !== null && (this.#dueCheckCount > 0 || this.cursor.isWaiting || this.#nowMs < this.#pausedUntilMs)
    )
  }

  /** `begin` must have been called. */
  get hasRecords(): boolean {
    if (this.#machine === null || this.error !== ErrorCode.None || this.isBusy || this.#isHeld) return false
    const { nextOffset } = this.#machine
    return nextOffset >= 0 && nextOffset < this.limit
  }

  /** A load may write the start offset. */
  get isWriting(): boolean {
    return this.#machine?.isWriting ?? this.#isAsking
  }

  get counts(): { inFlightCount: number; waitingCount: number } {
    const machine = this.#machine
    return { inFlightCount: machine?.acquiredCount ?? 0, waitingCount: machine?.waitingCount ?? -1 }
  }

  get #isHeld(): boolean {
    return this.settings.isOrderedByKey && this.#barrier?.isClosed === true
  }

  get #proposedStartInLog(): number {
    return Math.max(this.#proposedStart, this.#log.logStartOffset)
  }

  get #isCrowdedOut(): boolean {
    return (this.#machine?.openCount ?? 0) >= WIDE_RECORDS && this.#owner.isCrowded
  }

  /** Estimates the bytes that could be acquired, up to `bytesMax`. */
  availableBytes(bytesMax: number): number {
    return this.hasRecords ? this.cursor.bytesFrom(this.#machine!.nextOffset, this.limit, bytesMax) : 0
  }

  override onGrown(): void {
    this.#owner.mark(this)
  }

  /** Brings the driver up to the present. Returns false if it has ended. */
  begin(): boolean {
    const { clock, time, settingsOf, counters } = this.#options
    const error = this.error || this.#log.partition.checkLeaderEpoch(this.#leaderEpoch)
    if (error !== ErrorCode.None) {
      this.end(error === ErrorCode.FencedLeaderEpoch ? ErrorCode.NotLeaderOrFollower : error)
      return false
    }
    this.#nowMs = clock.nowMs()
    this.settings = settingsOf(this.groupId)
    const machine = this.#machine
    if (machine === null) return true
    const { acquiredCount } = machine
    const settings = this.#isCrowdedOut ? { ...this.settings, openRecordsMax: WIDE_RECORDS } : this.settings
    machine.begin(this.#nowMs, clock.wallMs(), settings, time.skipped.totalMs)
    counters.add(COUNTER.shareLockTimeouts, acquiredCount - machine.acquiredCount)
    machine.onLogStart(this.#log.logStartOffset)
    if (this.#log.policies.length > 0 || this.#barrier !== null) this.#checkBarrier()
    return true
  }

  /** The member fetches, and the driver stays until `release`. */
  join(memberId: string, proposedStart = Number.POSITIVE_INFINITY): void {
    if (this.#machine === null) this.#proposedStart = Math.min(this.#proposedStart, proposedStart)
    this.#usedMs = this.#options.clock.nowMs()
    if (this.#members.has(memberId) && (this.#usedMs < this.#trustedUntilMs || this.#dueCheckCount > 0)) return
    this.#members.add(memberId)
    this.#dueCheckCount++
    this.#owner.mark(this)
  }

  /** Returns null until the state is loaded, and known to be current. */
  listOpen(kind: OpenKind, from: number): OpenRecords[] | null {
    if (!this.begin()) return null
    this.#listedUntilMs = this.#nowMs + LISTED_MS
    if (this.#nowMs >= this.#trustedUntilMs && this.#dueCheckCount === 0) this.#dueCheckCount++
    this.#owner.mark(this)
    if (this.#machine === null || this.#dueCheckCount > 0) return null
    return this.#machine.listOpen(kind, from, this.limit).map((range) => ({
      ...range,
      failure: range.deliveryCount > 0 ? this.#options.failures.of(this, range.firstOffset) : null,
    }))
  }

  /** `begin` must have been called. Returns null if there is nothing now. */
  acquire(memberId: string, room: Room, isExact: boolean): AcquiredPart | null {
    if (!this.hasRecords) return null
    const { acquirer } = this.#options
    const part = acquirer.acquire(
      this.#machine!.acquire(memberId, room.recordsMax, isExact, room.batchSize),
      this,
      room,
    )
    this.#owner.mark(this)
    if (part === null) {
      if (room.isEmpty && this.hasRecords) this.#pause(BUDGET_PAUSE_MS)
      return null
    }
    this.#reports.onAcquired(part)
    this.#log.writes.onRead()
    this.#log.outBytes += part.byteLength
    return part
  }

  /** Resolves to the error when the acknowledgements are committed. */
  acknowledge(memberId: string, batches: readonly AcknowledgementBatch[]): Promise<number> | number {
    if (!this.begin()) return this.error
    const machine = this.#machine
    const isRenewDenied = !this.settings.allowsRenew && batches.some(hasRenew)
    if (machine === null || isRenewDenied) return ErrorCode.InvalidRecordState
    this.#usedMs = this.#nowMs
    this.#owner.mark(this)
    const { startOffset } = machine
    return new Promise((resolve) => {
      this.#acknowledging.add(resolve)
      machine.acknowledge(memberId, batches, (error) => {
        this.#acknowledging.delete(resolve)
        if (error === ErrorCode.None) {
          this.#reports.onAcknowledged(batches, startOffset)
          this.#options.failures.note(this, batches)
        }
        resolve(error)
      })
    })
  }

  release(memberId: string): void {
    if (!this.#members.delete(memberId) || !this.begin()) return
    this.#machine?.releaseAll(memberId)
    this.#owner.mark(this)
  }

  step(): void {
    if (!this.begin()) return
    const isOutdated = this.#store.hasOtherFormat || !haveSameWaits(this.settings, this.#loadedSettings)
    if (isOutdated && this.#machine?.isIdle) this.#unload(ErrorCode.InvalidRecordState)
    for (const wait of this.waits) {
      if (!this.hasRecords) break
      wait.attempt()
    }
    if (this.error !== ErrorCode.None) return
    const machine = this.#machine
    if (machine !== null) this.#carryOut(machine)
    const hasWaiting = machine !== null && machine.waitingCount + machine.doomedCount > 0
    const unusedMs = hasWaiting ? WAITING_UNUSED_MS : this.#members.size > 0 ? UNUSED_MS : 0
    const isUnused = this.waits.size === 0 && this.#nowMs >= Math.max(this.#usedMs + unusedMs, this.#listedUntilMs)
    if (isUnused && !this.#isAsking && machine?.isIdle !== false) {
      this.end(ErrorCode.NotLeaderOrFollower)
      return
    }
    const isPaused = this.#nowMs < this.#pausedUntilMs
    const mustAsk = machine === null || this.#dueCheckCount > 0 || (hasWaiting && this.#nowMs >= this.#trustedUntilMs)
    if (mustAsk && !this.#isAsking && !isPaused) void this.#ask()
    const dueMs = isPaused ? this.#pausedUntilMs : this.#nowMs + (hasWaiting ? TRUSTED_MS : UNUSED_MS)
    const addedCount = (machine?.openCount ?? 0) - this.#openCount
    this.#openCount += addedCount
    this.deadlineMs = Math.min(dueMs, machine?.deadlineMs ?? dueMs, this.#isHeld ? this.#barrier!.dueMs : dueMs)
    this.#owner.onStepped(this, addedCount)
  }

  end(error: number): void {
    if (this.error !== ErrorCode.None) return
    this.error = error
    this.leave()
    this.cursor.close()
    this.#owner.onEnded(this, -this.#openCount)
    this.#unload(error)
    for (const wait of this.waits) wait.attempt()
  }

  /** Ends the driver, which must not be writing. Returns null if it has no state that a load would not bring back. */
  takeAlong(): DriverCopy | null {
    const machine = this.#machine?.copy()
    const rest = { members: [...this.#members], loadedSettings: this.#loadedSettings, version: this.#store.version }
    this.end(ErrorCode.NotLeaderOrFollower)
    return machine === undefined ? null : { machine, ...rest }
  }

  /** A new driver goes on where another has ended. The group may have been reset since, so it asks the coordinator. */
  resume({ machine, members, loadedSettings, version }: DriverCopy): void {
    this.#machine = new SharePartition(machine, loadedSettings)
    this.#loadedSettings = loadedSettings
    this.#store.resume(version)
    for (const memberId of members) this.#members.add(memberId)
    this.#usedMs = this.#options.clock.nowMs()
    this.#dueCheckCount++
  }

  #checkBarrier(): void {
    if (!this.settings.isOrderedByKey || this.#barrier?.isClosed === false) return
    this.#barrier ??= this.#options.barrierOf(this.groupId, this.route, () => this.#owner.mark(this))
    this.#barrier?.check(this.#nowMs)
  }

  /** The locks are lost. An acknowledgement that is being written gets the error, and may be stored all the same. */
  #unload(error: number): void {
    this.#machine = null
    this.#letterSource = null
    this.#barrier = null
    this.#reports.onUnloaded()
    for (const resolve of this.#acknowledging) resolve(error)
    this.#acknowledging.clear()
  }

  async #ask(): Promise<void> {
    const dueCheckCount = this.#dueCheckCount
    this.#isAsking = true
    const isAnswered = await (this.#machine === null ? this.#load() : this.#check())
    this.#isAsking = false
    if (!this.begin()) return
    this.#onCoordinatorResult('read', isAnswered)
    // Java's consumer throws on a coordinator's error, so the fetches wait instead.
    if (isAnswered) this.#dueCheckCount -= dueCheckCount
    else this.#pause(LOAD_RETRY_MS)
    this.step()
  }

  async #load(): Promise<boolean> {
    const state = await this.#store.load(this.settings.autoOffsetReset, () => this.#proposedStartInLog)
    if (state === ErrorCode.CoordinatorNotAvailable) return false
    this.#proposedStart = Number.POSITIVE_INFINITY
    if (typeof state === 'number') this.end(state)
    else this.#machine = new SharePartition(state, this.settings)
    this.#loadedSettings = this.settings
    return true
  }

  async #check(): Promise<boolean> {
    const isCurrent = await this.#store.isCurrent()
    if (isCurrent === false && this.error === ErrorCode.None) this.#unload(ErrorCode.InvalidRecordState)
    return isCurrent !== null
  }

  #report(machine: SharePartition): void {
    const limit = this.#isCrowdedOut ? 'shard' : machine.reachedLimit
    if (limit !== null) this.#reports.onLimit(limit, machine.openCount)
    if (machine.waitingCount > 0) this.#reports.onWaiting(machine.longestDelayMs, this.#log.config)
    const isReading = this.#members.size > 0 && machine.waitingCount > 0 && machine.nextOffset === machine.endOffset
    this.#reports.onReading(isReading ? this.limit - machine.endOffset : 0, this.#nowMs)
    this.#reports.onLost(machine.takeLostCount())
  }

  #onCoordinatorResult(call: 'read' | 'write', isAvailable: boolean): void {
    if (isAvailable) this.#trustedUntilMs = this.#nowMs + TRUSTED_MS
    this.#reports.onCoordinatorResult(call, isAvailable)
  }

  #carryOut(machine: SharePartition): void {
    this.#report(machine)
    const letters = machine.takeDeadLetters()
    if (letters.length > 0) {
      this.#letterSource ??= this.#newLetterSource(machine)
      this.#options.deadLetters.append(this.#letterSource, letters)
    }
    this.cursor.forgetBefore(machine.startOffset)
    const write = machine.takeWrite()
    if (write === null) return
    void this.#store.write(write).then((error) => {
      if (!this.begin() || machine !== this.#machine) return
      this.#onCoordinatorResult('write', error !== ErrorCode.CoordinatorNotAvailable)
      machine.onWritten(error)
      // The state is another leader's by now, or has been altered or deleted.
      if (error !== ErrorCode.None && error !== ErrorCode.CoordinatorNotAvailable) this.end(error)
      this.step()
    })
  }

  #newLetterSource(machine: SharePartition): DeadLetterSource {
    const { groupId, route } = this
    return {
      groupId,
      topic: route.topic.image.name,
      partition: route.partition,
      failureOf: (offset) => this.#options.failures.of(this, offset),
      readBatch: (offset) => this.cursor.copyOf(offset),
      target: () => this.#options.settingsOf(groupId).deadLetters,
      payer: () => this.payer,
      isDropped: () => machine !== this.#machine,
      onStuck: (topic, problem) => this.#reports.onDeadLettersStuck(machine.doomedCount, topic, problem),
      onFlaw: (cause, text) => this.#reports.onFlawedLetters(cause, text),
      onAppended: (ranges) => {
        if (!this.begin()) return
        for (const range of ranges) {
          this.#reports.onDeadLettered(this.settings.hasDeadLetters ? range.lastOffset + 1 - range.firstOffset : 0)
          machine.onDeadLettered(range)
        }
        this.step()
      },
    }
  }

  #pause(ms: number): void {
    this.#pausedUntilMs = this.#options.clock.nowMs() + ms
  }
}

/** A record gets its key and its time as it enters, so only a new load applies a change of these to the open ones. */
function haveSameWaits(a: ShareGroupConfigs, b: ShareGroupConfigs): boolean {
  return (
    a.isOrderedByKey === b.isOrderedByKey &&
    a.delayMsMax === b.delayMsMax &&
    a.retryBackoffMs === b.retryBackoffMs &&
    a.retryBackoffMsMax === b.retryBackoffMsMax
  )
}

function hasRenew({ acknowledgeTypes }: AcknowledgementBatch): boolean {
  return acknowledgeTypes.includes(AcknowledgeType.Renew)
}
