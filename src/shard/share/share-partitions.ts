// The share partitions of the logs that this shard owns, and the fetches that wait on them. Requests reach them through `ShareShard`.
//
// Owner: the shard. A log with a share partition does not move to another shard, and a log that is moving gets none.
import {
  type AcquiredPart,
  type AcquireOrder,
  failedPart,
  type Member,
  type Served,
  type Visit,
  type VisitResult,
} from '../../api/share/contract.ts'
import type { ShareCounts } from '../../client/share-requests.ts'
import { Deadlines } from '../../lib/deadlines.ts'
import { ErrorCode } from '../../model/error-codes.ts'
import type { PartitionRoute, Routes } from '../../storage/routes.ts'
import { type DriverOptions, type DriverOwner, PartitionDriver, type Totals } from './partition-driver.ts'
import { ShareWait } from './share-wait.ts'

/** The limits of a shard: on share partitions, on the pages of their open records, and on the totals that outlive them. */
const DRIVERS_MAX = 50_000
const PAGES_MAX = 65_536
const TOTALS_MAX = 10_000

const NOTHING: Served = { parts: [], isInterrupted: false }
const INTERRUPTED: Served = { parts: [], isInterrupted: true }

export interface SharePartitionsOptions extends DriverOptions {
  shardIndex: number
  routes: Routes
  /** Schedules a tick, unless one is running. */
  wake: () => void
}

export class SharePartitions implements DriverOwner {
  readonly #options: SharePartitionsOptions
  /** The drivers by group and handle. */
  readonly #groups = new Map<string, Map<number, PartitionDriver>>()
  readonly #marked = new Set<PartitionDriver>()
  readonly #timers = new Deadlines<PartitionDriver>()
  readonly #waits = new Map<number, ShareWait>()
  readonly #waitTimers = new Deadlines<ShareWait>()
  /** These outlive their drivers. The one whose driver began longest ago is first. */
  readonly #totals = new Map<string, Totals>()
  #driverCount = 0
  #pageCount = 0
  #isClosed = false

  constructor(options: SharePartitionsOptions) {
    this.#options = options
  }

  isInUse({ handle }: PartitionRoute): boolean {
    return [...this.#groups.values()].some((drivers) => drivers.has(handle))
  }

  async visit(visit: Visit): Promise<VisitResult> {
    const { groupId, memberId, acknowledgements, order } = visit
    const acknowledged = acknowledgements.map(
      ({ handle, batches }) =>
        this.#groups.get(groupId)?.get(handle)?.acknowledge(memberId, batches) ?? ErrorCode.UnknownTopicOrPartition,
    )
    const { parts, isInterrupted } = order === null ? NOTHING : await this.#serve({ groupId, memberId }, order)
    return { parts, isInterrupted, acknowledgeErrors: await Promise.all(acknowledged) }
  }

  endWait(id: number): void {
    this.#waits.get(id)?.end(NOTHING)
  }

  release({ groupId, memberId }: Member): void {
    for (const wait of this.#waits.values())
      if (wait.member.memberId === memberId && wait.member.groupId === groupId) wait.end(INTERRUPTED)
    for (const driver of this.#groups.get(groupId)?.values() ?? []) driver.release(memberId)
  }

  /** Without a driver nothing is in flight, and only a load could tell what waits. */
  counts({ groupId, handle }: { groupId: string; handle: number }): ShareCounts {
    const totals = this.#totals.get(totalsKey(groupId, handle)) ?? { redeliveryCount: 0, deadLetterCount: 0 }
    return this.#groups.get(groupId)?.get(handle)?.counts ?? { inFlightCount: 0, waitingCount: -1, ...totals }
  }

  // --- for the drivers -----------------------------------------------------------------------------------------------

  get isCrowded(): boolean {
    return this.#pageCount > PAGES_MAX
  }

  mark(driver: PartitionDriver): void {
    if (this.#marked.size === 0) this.#options.wake()
    this.#marked.add(driver)
  }

  onStepped(driver: PartitionDriver, addedPages: number): void {
    const nextMs = this.#timers.nextMs()
    this.#pageCount += addedPages
    this.#marked.delete(driver)
    this.#timers.remove(driver)
    this.#timers.add(driver)
    // Only a tick arms the shard's timer.
    if (driver.deadlineMs < nextMs) this.#options.wake()
  }

  onEnded(driver: PartitionDriver, addedPages: number): void {
    const drivers = this.#groups.get(driver.groupId)!
    drivers.delete(driver.handle)
    if (drivers.size === 0) this.#groups.delete(driver.groupId)
    this.#driverCount--
    this.#pageCount += addedPages
    this.#marked.delete(driver)
    this.#timers.remove(driver)
  }

  // --- for the shard -------------------------------------------------------------------------------------------------

  run(nowMs: number): void {
    if (this.#driverCount === 0 && this.#waits.size === 0) return
    const [timers, waitTimers] = [this.#timers, this.#waitTimers]
    for (let due = timers.popDue(nowMs); due !== undefined; due = timers.popDue(nowMs)) this.#marked.add(due)
    for (let due = waitTimers.popDue(nowMs); due !== undefined; due = waitTimers.popDue(nowMs)) {
      due.onDeadline()
      if (!due.isServed) waitTimers.add(due)
    }
    for (const driver of [...this.#marked]) driver.step()
    this.#options.acquirer.beginTick()
  }

  get hasMore(): boolean {
    return this.#marked.size > 0
  }

  nextDeadlineMs(): number {
    return Math.min(this.#timers.nextMs(), this.#waitTimers.nextMs())
  }

  /** A new leader epoch need not wake the log's readers. */
  onMetadataApplied(): void {
    for (const drivers of this.#groups.values()) for (const driver of drivers.values()) this.mark(driver)
  }

  beginClose(): void {
    this.#isClosed = true
    for (const drivers of this.#groups.values())
      for (const driver of drivers.values()) driver.end(ErrorCode.NotLeaderOrFollower)
  }

  #serve(member: Member, order: AcquireOrder): Promise<Served> | Served {
    const { routes, shardIndex, clock, wake } = this.#options
    const drivers: PartitionDriver[] = []
    const failed: AcquiredPart[] = []
    for (const handle of order.handles) {
      const route = routes.byHandle(handle)
      if (route !== undefined && (route.moved !== null || route.shard !== shardIndex)) return INTERRUPTED
      const driver = route === undefined ? ErrorCode.UnknownTopicId : this.#driverOf(member.groupId, route)
      if (typeof driver === 'number') failed.push(failedPart(handle, driver))
      else {
        driver.join(member.memberId)
        drivers.push(driver)
      }
    }
    return new Promise((resolve) => {
      const wait = new ShareWait(member, order, drivers, clock, (served) => {
        this.#waits.delete(order.id)
        this.#waitTimers.remove(wait)
        resolve(served)
      })
      wait.start(failed)
      if (wait.isServed) return
      this.#waits.set(order.id, wait)
      this.#waitTimers.add(wait)
      wake()
    })
  }

  /** Returns the error if there can be no driver. */
  #driverOf(groupId: string, route: PartitionRoute): PartitionDriver | number {
    const known = this.#groups.get(groupId)?.get(route.handle)
    if (known?.begin()) return known
    const log = this.#isClosed ? null : this.#options.routes.logOf(route)
    if (log === null) return ErrorCode.NotLeaderOrFollower
    const error = log.partition.checkLeaderEpoch(-1)
    if (error !== ErrorCode.None) return error
    if (this.#driverCount >= DRIVERS_MAX) return ErrorCode.UnknownServerError
    const driver = new PartitionDriver(groupId, route, log, this.#totalsOf(groupId, route.handle), this, this.#options)
    this.#groups.set(groupId, (this.#groups.get(groupId) ?? new Map()).set(route.handle, driver))
    this.#driverCount++
    return driver
  }

  #totalsOf(groupId: string, handle: number): Totals {
    const key = totalsKey(groupId, handle)
    const totals = this.#totals.get(key) ?? { redeliveryCount: 0, deadLetterCount: 0 }
    this.#totals.delete(key)
    if (this.#totals.size >= TOTALS_MAX + this.#driverCount) this.#totals.delete(this.#totals.keys().next().value!)
    this.#totals.set(key, totals)
    return totals
  }
}

function totalsKey(groupId: string, handle: number): string {
  return `${handle} ${groupId}`
}
