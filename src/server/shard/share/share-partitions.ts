// The share partitions of the logs that this shard owns, and the fetches that wait on them. Requests reach them through
// `ShareShard`.
//
// Owner: the shard. A log that is moving gets no share partition, and those that it has go with it: see moved-queue.ts.

import { Deadlines } from '../../../base/lib/deadlines.ts'
import { setNewest } from '../../../base/lib/set-newest.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { OpenRecords } from '../../../base/model/open-records.ts'
import type { ShareCounts } from '../../../client/share-requests.ts'
import type { PartitionRoute, Routes } from '../../../storage/shard-storage/routes.ts'
import {
  type AcquiredPart,
  type AcquireOrder,
  failedPart,
  type ListOrder,
  type Member,
  type Served,
  type Visit,
  type VisitResult,
} from '../../api/share/contract.ts'
import type { MovedQueue } from './moved-queue.ts'
import type { Notices, Subject } from './notices.ts'
import { type DriverOptions, type DriverOwner, PartitionDriver } from './partition-driver.ts'
import { NO_TOTALS, PartitionReports, type Totals } from './partition-reports.ts'
import { ShareWait } from './share-wait.ts'

/** The limits of a shard: on share partitions, and on the totals that outlive them. */
const DRIVERS_MAX = 50_000
const TOTALS_MAX = 10_000

const NOTHING: Served = { parts: [], isInterrupted: false }
const INTERRUPTED: Served = { parts: [], isInterrupted: true }

export interface SharePartitionsOptions extends DriverOptions {
  shardIndex: number
  routes: Routes
  notices: Notices
  /** The limit on the open records of all share partitions. */
  openRecordsMax: number
  /** Returns null unless partitions are moving. */
  whenMoved: () => Promise<void> | null
  visitOn: (shard: number, visit: Visit) => Promise<VisitResult>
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
  #openCount = 0
  #isClosed = false

  constructor(options: SharePartitionsOptions) {
    this.#options = options
  }

  // --- partitions move to other shards -------------------------------------------------------------------------------

  /** Interrupts the fetches that wait for a moving partition, so that nothing more is acquired there. */
  onMoving(): void {
    for (const drivers of this.#groups.values()) {
      for (const { route, waits } of drivers.values())
        if (route.moved !== null) for (const wait of waits) wait.end(INTERRUPTED)
    }
  }

  isWriting(route: PartitionRoute): boolean {
    return this.#driversOf(route).some(({ isWriting }) => isWriting)
  }

  /** Ends the partition's drivers, and returns their states. Returns null, with no effect, if one is writing. */
  takeAlong(route: PartitionRoute): MovedQueue[] | null {
    if (this.isWriting(route)) return null
    return this.#driversOf(route).flatMap((each) => {
      const { groupId } = each
      const driver = each.takeAlong()
      if (driver === null) return []
      const totals = this.#totalsOf(groupId, route.handle)
      this.#totals.delete(totalsKey(groupId, route.handle))
      return [{ groupId, driver, totals, failures: this.#options.failures.take(each) }]
    })
  }

  /** If the queue can have no driver here, its records are delivered again, as after a change of the leader. */
  resume(route: PartitionRoute, { groupId, driver, totals, failures }: MovedQueue): void {
    Object.assign(this.#totalsOf(groupId, route.handle), totals)
    for (const [key, text] of failures) this.#options.failures.add(key, text)
    const resumed = this.#driverOf(groupId, route)
    if (typeof resumed !== 'number') resumed.resume(driver)
  }

  // --- requests ------------------------------------------------------------------------------------------------------

  async visit(visit: Visit): Promise<VisitResult> {
    const { groupId, memberId, caller, acknowledgements, order } = visit
    const acknowledged = acknowledgements.map((each) => this.#acknowledge(visit, each))
    const { parts, isInterrupted } = order === null ? NOTHING : await this.#serve({ groupId, memberId }, order, caller)
    return { parts, isInterrupted, acknowledgeErrors: await Promise.all(acknowledged) }
  }

  endWait(id: number): void {
    this.#waits.get(id)?.end(NOTHING)
  }

  async release({ groupId, memberId }: Member): Promise<void> {
    // A queue that is on its way between two shards is on neither.
    const moved = this.#options.whenMoved()
    if (moved !== null) await moved
    for (const wait of this.#waits.values())
      if (wait.member.memberId === memberId && wait.member.groupId === groupId) wait.end(INTERRUPTED)
    for (const driver of this.#groups.get(groupId)?.values() ?? []) driver.release(memberId)
  }

  /** Without a driver nothing is in flight, and only a load could tell what waits. */
  counts({ groupId, handle }: { groupId: string; handle: number }): ShareCounts {
    const { routes, notices } = this.#options
    const driver = this.#groups.get(groupId)?.get(handle)
    const route = routes.byHandle(handle)
    driver?.step()
    // The totals have the losses for longer than their notices last.
    const shown =
      route === undefined
        ? []
        : notices.of(subjectOf(groupId, route)).filter(({ cause }) => cause !== 'lost' && cause !== 'overtaken')
    return {
      ...(driver?.counts ?? { inFlightCount: 0, waitingCount: -1 }),
      ...(this.#totals.get(totalsKey(groupId, handle)) ?? NO_TOTALS),
      notices: shown.map(({ text }) => text).join('\n') || null,
    }
  }

  /** Begins to load the state if no member has. Returns null until it can list the records. */
  list({ groupId, handle, kind, from }: ListOrder): OpenRecords[] | null {
    const { routes, shardIndex } = this.#options
    const route = routes.byHandle(handle)
    if (route === undefined || route.moved !== null || route.shard !== shardIndex) return null
    const driver = this.#driverOf(groupId, route)
    return typeof driver === 'number' ? null : driver.listOpen(kind, from)
  }

  // --- for the drivers -----------------------------------------------------------------------------------------------

  get isCrowded(): boolean {
    return this.#openCount > this.#options.openRecordsMax
  }

  mark(driver: PartitionDriver): void {
    if (this.#marked.size === 0) this.#options.wake()
    this.#marked.add(driver)
  }

  onStepped(driver: PartitionDriver, addedCount: number): void {
    const nextMs = this.#timers.nextMs()
    this.#openCount += addedCount
    this.#marked.delete(driver)
    this.#timers.remove(driver)
    this.#timers.add(driver)
    // Only a tick arms the shard's timer.
    if (driver.deadlineMs < nextMs) this.#options.wake()
  }

  onEnded(driver: PartitionDriver, addedCount: number): void {
    const drivers = this.#groups.get(driver.groupId)!
    drivers.delete(driver.handle)
    if (drivers.size === 0) this.#groups.delete(driver.groupId)
    this.#driverCount--
    this.#openCount += addedCount
    this.#marked.delete(driver)
    this.#timers.remove(driver)
  }

  // --- for the shard -------------------------------------------------------------------------------------------------

  run(nowMs: number): void {
    if (this.#driverCount === 0 && this.#waits.size === 0) return
    const timers = this.#timers
    const waitTimers = this.#waitTimers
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

  /** An acknowledgement follows its partition, if that has moved since the request was routed. */
  #acknowledge(visit: Visit, acknowledgement: Visit['acknowledgements'][number]): Promise<number> | number {
    const { routes, shardIndex, visitOn } = this.#options
    const route = routes.byHandle(acknowledgement.handle)
    if (route?.moved) return route.moved.then(() => this.#acknowledge(visit, acknowledgement))
    if (route !== undefined && route.shard !== shardIndex) {
      const followed = visitOn(route.shard, { ...visit, acknowledgements: [acknowledgement], order: null })
      return followed.then(({ acknowledgeErrors }) => acknowledgeErrors[0]!)
    }
    const driver = this.#groups.get(visit.groupId)?.get(acknowledgement.handle)
    if (driver === undefined) return ErrorCode.UnknownTopicOrPartition
    driver.payer = visit.caller
    return driver.acknowledge(visit.memberId, acknowledgement.batches)
  }

  #driversOf({ handle }: PartitionRoute): PartitionDriver[] {
    return [...this.#groups.values()].flatMap((drivers) => drivers.get(handle) ?? [])
  }

  #serve(member: Member, order: AcquireOrder, caller: Visit['caller']): Promise<Served> | Served {
    const { routes, shardIndex, clock, wake } = this.#options
    const drivers: PartitionDriver[] = []
    const failed: AcquiredPart[] = []
    for (const handle of order.handles) {
      const route = routes.byHandle(handle)
      if (route !== undefined && (route.moved !== null || route.shard !== shardIndex)) return INTERRUPTED
      const driver = route === undefined ? ErrorCode.UnknownTopicId : this.#driverOf(member.groupId, route)
      if (typeof driver === 'number') failed.push(failedPart(handle, driver))
      else {
        driver.payer = caller
        driver.join(member.memberId, order.starts?.[handle])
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
    const reports = new PartitionReports(
      subjectOf(groupId, route),
      this.#totalsOf(groupId, route.handle),
      this.#options,
    )
    const driver = new PartitionDriver(groupId, route, log, reports, this, this.#options)
    this.#groups.set(groupId, (this.#groups.get(groupId) ?? new Map()).set(route.handle, driver))
    this.#driverCount++
    return driver
  }

  #totalsOf(groupId: string, handle: number): Totals {
    const key = totalsKey(groupId, handle)
    const totals = this.#totals.get(key) ?? { ...NO_TOTALS }
    setNewest(this.#totals, key, totals, TOTALS_MAX + this.#driverCount)
    return totals
  }
}

function subjectOf(group: string, { topic, partition }: PartitionRoute): Subject {
  return { group, topic: topic.image.name, partition }
}

function totalsKey(groupId: string, handle: number): string {
  return `${handle} ${groupId}`
}
