// Drives one share partition (share/share-partition.ts) for as long as this broker leads its log in one epoch.
//
// Owner: the shard of the log. Whatever may have changed something marks the driver, and `step` follows once: it serves the waiting fetches,
// starts the write and the dead letters, and sets the timer.
//
// A driver ends when no member with a session has fetched from it and its work is done. An empty group's offsets may be altered, and only
// a new load shows that.
import type { AcquiredPart, Room } from '../../api/share/contract.ts'
import type { ShareCounts } from '../../client/share-requests.ts'
import type { Timed } from '../../lib/deadlines.ts'
import type { Clock } from '../../lib/env.ts'
import { GrowthWatcher } from '../../log/growth-watchers.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { ErrorCode } from '../../model/error-codes.ts'
import { ACKNOWLEDGE_TYPES, COUNTER, type Counters } from '../../observe/counters.ts'
import { type AcknowledgementBatch, AcknowledgeType } from '../../share/contract.ts'
import { SharePartition } from '../../share/share-partition.ts'
import type { PartitionRoute } from '../../storage/routes.ts'
import type { ShareGroupConfigs } from '../coordinators/group-settings.ts'
import type { Acquirer, Source } from './acquire.ts'
import { BatchCursor, type BatchCursorOptions } from './batch-cursor.ts'
import type { DeadLetterSource, DeadLetters } from './dead-letters.ts'
import { StateStore, type StateStoreOptions } from './stored-state.ts'

const LOAD_RETRY_MS = 100
/** The pause when memory or files are short, and when the tick's budget is spent. */
const SHORT_PAUSE_MS = 10
const BUDGET_PAUSE_MS = 1
/** A driver that nobody has asked for this long ends, even if its members still have sessions. */
const UNUSED_MS = 300_000
/** While the shard has too many open records, a partition with this many pages takes in no more. */
const WIDE_PAGES = 256

/** The counters of acknowledgements, in the order of their types. */
const ACKNOWLEDGED = ACKNOWLEDGE_TYPES.map((type) => COUNTER[`shareAcknowledgements:${type}`])

export interface Totals {
  redeliveryCount: number
  deadLetterCount: number
}

/** A fetch that waits. It leaves `waits` when it is served. */
export interface Waiting {
  attempt(): void
}

export interface DriverOptions extends BatchCursorOptions, StateStoreOptions {
  clock: Clock
  counters: Counters
  acquirer: Acquirer
  deadLetters: DeadLetters
  settingsOf: (groupId: string) => ShareGroupConfigs
}

/** The shard's share partitions, as one of them uses them. */
export interface DriverOwner {
  /** The pages of all share partitions exceed their limit. */
  readonly isCrowded: boolean
  /** Schedules `step`. */
  mark(driver: PartitionDriver): void
  /** `step` has run, and is due again at the driver's deadline. */
  onStepped(driver: PartitionDriver, addedPages: number): void
  onEnded(driver: PartitionDriver, addedPages: number): void
}

export class PartitionDriver extends GrowthWatcher implements Timed, Source {
  readonly groupId: string
  readonly route: PartitionRoute
  readonly cursor: BatchCursor
  /** The waiting fetches, oldest first. */
  readonly waits = new Set<Waiting>()
  settings: ShareGroupConfigs
  /** It says why the driver has ended. */
  error: number = ErrorCode.None
  deadlineMs = 0
  heapIndex = -1
  readonly #options: DriverOptions
  readonly #owner: DriverOwner
  readonly #log: PartitionLog
  readonly #leaderEpoch: number
  readonly #store: StateStore
  readonly #totals: Totals
  readonly #members = new Set<string>()
  /** The callbacks of the acknowledgements that wait for their write. */
  readonly #acknowledging = new Set<(error: number) => void>()
  /** It is null until the state is loaded. */
  #machine: SharePartition | null = null
  #isLoading = false
  #nowMs = 0
  #usedMs = 0
  /** Nothing is loaded or acquired before this time. */
  #pausedUntilMs = 0
  #pageCount = 0
  #letterSource: DeadLetterSource | null = null

  constructor(
    groupId: string,
    route: PartitionRoute,
    log: PartitionLog,
    totals: Totals,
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
    this.#totals = totals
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
    const limit = this.settings.isReadCommitted ? this.#log.lastStableOffset : this.#log.highWatermark
    return this.#pageCount >= WIDE_PAGES && this.#owner.isCrowded ? Math.min(limit, this.#machine!.endOffset) : limit
  }

  /** Records are on their way, so that even a fetch that does not wait should not be answered empty. */
  get isBusy(): boolean {
    return this.#machine !== null && (this.cursor.isWaiting || this.#nowMs < this.#pausedUntilMs)
  }

  /** `begin` must have been called. */
  get hasRecords(): boolean {
    if (this.#machine === null || this.error !== ErrorCode.None || this.isBusy) return false
    const { nextOffset } = this.#machine
    return nextOffset >= 0 && nextOffset < this.limit
  }

  get counts(): ShareCounts {
    const machine = this.#machine
    return { inFlightCount: machine?.acquiredCount ?? 0, waitingCount: machine?.waitingCount ?? -1, ...this.#totals }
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
    const { clock, settingsOf, counters } = this.#options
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
    machine.begin(this.#nowMs, this.settings)
    counters.add(COUNTER.shareLockTimeouts, acquiredCount - machine.acquiredCount)
    machine.onLogStart(this.#log.logStartOffset)
    return true
  }

  /** The member fetches, and the driver stays until `release`. */
  join(memberId: string): void {
    this.#members.add(memberId)
    this.#usedMs = this.#options.clock.nowMs()
  }

  /** `begin` must have been called. Returns null if there is nothing now. */
  acquire(memberId: string, room: Room, isExact: boolean): AcquiredPart | null {
    if (!this.hasRecords) return null
    const { acquirer, counters } = this.#options
    const part = acquirer.acquire(this.#machine!.acquire(memberId, room.recordsMax, isExact), this, room)
    this.#owner.mark(this)
    if (part === null) {
      if (room.isEmpty && this.hasRecords) this.#pause(BUDGET_PAUSE_MS)
      return null
    }
    let redeliveryCount = 0
    for (const { firstOffset, lastOffset, deliveryCount } of part.acquired) {
      if (deliveryCount > 1) redeliveryCount += lastOffset + 1 - firstOffset
    }
    this.#totals.redeliveryCount += redeliveryCount
    counters.add(COUNTER.shareRedeliveries, redeliveryCount)
    counters.add(COUNTER.shareAcquiredRecords, part.recordCount)
    this.#log.writes.onRead(this.cursor.isInFile)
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
        if (error === ErrorCode.None) this.#countAcknowledged(batches, startOffset)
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
    for (const wait of this.waits) {
      if (!this.hasRecords) break
      wait.attempt()
    }
    if (this.error !== ErrorCode.None) return
    const machine = this.#machine
    if (machine !== null) this.#carryOut(machine)
    const isUnused = this.waits.size === 0 && (this.#members.size === 0 || this.#nowMs >= this.#usedMs + UNUSED_MS)
    if (isUnused && !this.#isLoading && machine?.isIdle !== false) {
      this.end(ErrorCode.NotLeaderOrFollower)
      return
    }
    const isPaused = this.#nowMs < this.#pausedUntilMs
    if (machine === null && !this.#isLoading && !isPaused) void this.#load()
    const dueMs = isPaused ? this.#pausedUntilMs : this.#nowMs + UNUSED_MS
    const addedPages = (machine?.pageCount ?? 0) - this.#pageCount
    this.#pageCount += addedPages
    this.deadlineMs = Math.min(dueMs, machine?.deadlineMs ?? dueMs)
    this.#owner.onStepped(this, addedPages)
  }

  /** The locks are lost. An acknowledgement that is being written may be stored all the same. */
  end(error: number): void {
    if (this.error !== ErrorCode.None) return
    this.error = error
    this.leave()
    this.cursor.close()
    this.#owner.onEnded(this, -this.#pageCount)
    for (const resolve of this.#acknowledging) resolve(error)
    for (const wait of this.waits) wait.attempt()
  }

  async #load(): Promise<void> {
    this.#isLoading = true
    const state = await this.#store.load(this.settings.autoOffsetReset)
    this.#isLoading = false
    // Java's consumer throws on a coordinator's error, so the fetches wait instead.
    if (state === ErrorCode.CoordinatorNotAvailable) this.#pause(LOAD_RETRY_MS)
    else if (typeof state === 'number') this.end(state)
    else this.#machine = new SharePartition(state, this.settings)
    this.step()
  }

  #carryOut(machine: SharePartition): void {
    const letters = machine.takeDeadLetters()
    if (letters.length > 0) {
      this.#letterSource ??= this.#newLetterSource(machine)
      this.#options.deadLetters.append(this.#letterSource, letters)
    }
    this.cursor.forgetBefore(machine.startOffset)
    const write = machine.takeWrite()
    if (write === null) return
    void this.#store.write(write).then((error) => {
      if (!this.begin()) return
      machine.onWritten(error)
      // The state is another leader's by now, or has been altered or deleted.
      if (error !== ErrorCode.None && error !== ErrorCode.CoordinatorNotAvailable) this.end(error)
      this.step()
    })
  }

  #newLetterSource(machine: SharePartition): DeadLetterSource {
    const { groupId, route } = this
    return {
      ...{ groupId, topic: route.topic.image.name, partition: route.partition },
      readBatch: (offset) => this.cursor.copyOf(offset),
      target: () => this.#options.settingsOf(groupId).deadLetters,
      isDropped: () => this.error !== ErrorCode.None,
      onAppended: (ranges) => {
        if (!this.begin()) return
        for (const range of ranges) {
          const count = this.settings.hasDeadLetters ? range.lastOffset + 1 - range.firstOffset : 0
          this.#totals.deadLetterCount += count
          this.#options.counters.add(COUNTER.shareDeadLetters, count)
          machine.onDeadLettered(range)
        }
        this.step()
      },
    }
  }

  #pause(ms: number): void {
    this.#pausedUntilMs = this.#options.clock.nowMs() + ms
  }

  /** Offsets before the start are not counted, since any number of them may be named. */
  #countAcknowledged(batches: readonly AcknowledgementBatch[], startOffset: number): void {
    const { counters } = this.#options
    for (const { firstOffset, lastOffset, acknowledgeTypes: types } of batches) {
      const first = Math.max(firstOffset, startOffset)
      if (types.length === 1) counters.add(ACKNOWLEDGED[types[0]!]!, Math.max(0, lastOffset + 1 - first))
      else for (let i = first - firstOffset; i < types.length; i++) counters.add(ACKNOWLEDGED[types[i]!]!, 1)
    }
  }
}

function hasRenew({ acknowledgeTypes }: AcknowledgementBatch): boolean {
  return acknowledgeTypes.includes(AcknowledgeType.Renew)
}
