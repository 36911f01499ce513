// Fetches a consumer's partitions ahead of its handlers, within the memory that its client allows.
import { freeIfAlone } from '../../base/lib/free-now.ts'
import { groupBy } from '../../base/lib/group-by.ts'
import { realClock } from '../../base/lib/real-env.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { FRAME_SIZE_BYTES } from '../../base/model/protocol-values.ts'
import type { PartitionData } from '../../base/wire/generated/01-fetch.ts'
import { batchBaseOffset, batchLastOffset } from '../../base/wire/record-batch.ts'
import { listOf } from '../../base/wire/rows.ts'
import { type Client, RefusedError } from '../client.ts'
import { type FetchLane, FetchLoop } from '../fetch/fetch-loop.ts'
import type { Wanted } from '../fetch/fetch-session.ts'
import { keepHeapSlackFor } from '../fetch/heap-slack.ts'
import { scanBatches } from '../fetched-batches.ts'
import { NO_LEADER } from '../routing/metadata.ts'
import { BACKOFF_MS, Failures, isTransient } from '../routing/retries.ts'
import type { Router } from '../routing/router.ts'
import { OVERDUE_MS } from '../routing/topic-leaders.ts'
import { isDamagedAt, plausiblePartOf } from '../suspect-batches.ts'
import { unreadable } from '../unreadable.ts'
import type { AssignedPartition } from './assigned-partition.ts'
import type { Item } from './partition-work.ts'
import { boundsOf, ISOLATION_LEVELS, type Range } from './positions.ts'

const WAIT_MS = 500
const RESPONSE_BYTES_MIN = 64 << 10
const RESPONSE_BYTES_MAX = 4 << 20
const PARTITION_BYTES = 1 << 20
/** The budget counts this much for the objects of a chunk, and of each of its batches. */
const CHUNK_OVERHEAD_BYTES = 512
const BATCH_OVERHEAD_BYTES = 100

/** The memory for fetched records, which all consumers of a client share. */
export interface FetchBudget {
  readonly bytesMax: number
  usedBytes: number
}

export interface FetcherOptions<Each extends Item> {
  readonly router: Router
  readonly range: Range
  readonly budget: FetchBudget
  /** How long a partition may fail. */
  readonly outageMs: number
  onFetched(partitions: readonly AssignedPartition<Each>[]): void
  onFailure(error: unknown): void
}

interface Source<Each extends Item> {
  readonly of: AssignedPartition<Each>
  readonly failures: Failures
  /** The broker that has a request for it in flight. */
  askedOf: number | null
  /** When it was last part of a request. */
  askedMs: number
  retryAtMs: number
  /** The batch at this offset has arrived corrupt, and the leader is yet to be asked to check it. */
  suspectOffset: number | null
  /** The leader has checked the batch at this offset, and will not repair it. */
  checkedOffset: number | null
}

export class Fetcher<Each extends Item> {
  readonly #options: FetcherOptions<Each>
  readonly #lane: string
  /** By name. A partition that got records moves to the end, so that the others come first in the next response. */
  readonly #sources = new Map<string, Source<Each>>()
  readonly #loop: FetchLoop<Source<Each>>

  constructor(options: FetcherOptions<Each>) {
    this.#options = options
    this.#lane = options.router.newLane()
    this.#loop = new FetchLoop<Source<Each>>({
      sources: () => [...this.#sources.values()].filter(isFetchable),
      leaderOf,
      isDue: ({ of, retryAtMs }, nowMs) => retryAtMs <= nowMs && this.#wantsMore(of),
      round: (lane, due, resting) => this.#round(lane, due, resting),
      onRoundEnded: (due) => options.onFetched(due.map(({ of }) => of)),
      onFailure: (error) => options.onFailure(error),
    })
  }

  add(of: AssignedPartition<Each>): void {
    const { router, outageMs } = this.#options
    const failures = new Failures(of.name, router.notify, outageMs)
    this.#sources.set(of.name, {
      of,
      failures,
      askedOf: null,
      askedMs: 0,
      retryAtMs: 0,
      suspectOffset: null,
      checkedOffset: null,
    })
  }

  remove(of: AssignedPartition<Each>): void {
    this.#sources.delete(of.name)
    this.charge(of)
  }

  /** Brings the budget up to date. Returns whether the partition has freed memory. */
  charge(of: AssignedPartition<Each>): boolean {
    const added = (of.isLost ? 0 : of.work.heldBytes) - of.chargedBytes
    of.chargedBytes += added
    this.#options.budget.usedBytes += added
    return added < 0
  }

  /** Abandons the requests to brokers that are no longer leaders. */
  watch(nowMs: number): void {
    for (const source of this.#sources.values()) {
      const { of, askedOf, askedMs } = source
      if (askedOf === null) continue
      if (askedOf !== leaderOf(source)) this.#drop(askedOf, 'it is no longer the leader')
      else if (nowMs - askedMs > OVERDUE_MS) of.leaders.refreshSoon()
    }
  }

  close(): void {
    for (const leaderId of this.#loop.leaderIds) this.#drop(leaderId, 'the consumer is closed')
  }

  /** Sends the requests that are due. */
  run(): void {
    const { bytesMax, usedBytes } = this.#options.budget
    // A consumer that has nothing to handle may always fetch, so that neither a stuck one nor a paused partition stops
    // it.
    if (usedBytes < bytesMax || !this.#holdsWork()) this.#loop.run()
  }

  #holdsWork(): boolean {
    for (const { of } of this.#sources.values()) if (of.chargedBytes > 0 && !of.isPaused) return true
    return false
  }

  /** A paused partition only has to learn where it begins. */
  #wantsMore({ isPaused, position, work }: AssignedPartition<Each>): boolean {
    const aheadBytes = Math.min(PARTITION_BYTES, this.#options.budget.bytesMax / 4 / this.#sources.size)
    return (!isPaused || position!.needsBounds) && work.heldBytes < aheadBytes
  }

  async #round(lane: FetchLane<Source<Each>>, due: Source<Each>[], resting: Source<Each>[]): Promise<void> {
    const { leaderId } = lane
    const nowMs = realClock.nowMs()
    // The longer a partition has been left out, the less likely it is to want records soon.
    const waitMs = Math.ceil(resting.reduce((ms, { askedMs }) => Math.min(ms, (nowMs - askedMs) / 2), WAIT_MS))
    const unlocated = due.filter(({ of }) => of.position!.needsBounds)
    const sources = unlocated.length > 0 ? unlocated : due
    for (const source of sources) {
      source.askedOf = leaderId
      source.askedMs = nowMs
    }
    try {
      for (const source of sources) if (source.suspectOffset !== null) await this.#reportCorrupt(leaderId, source)
      await (unlocated.length > 0 ? this.#locate(leaderId, sources) : this.#fetch(lane, sources, waitMs))
    } catch (error) {
      if (!isTransient(error)) throw error
      for (const source of sources) this.#backOff(source, error)
    }
    for (const source of sources) source.askedOf = null
  }

  async #locate(leaderId: number, all: readonly Source<Each>[]): Promise<void> {
    // A partition that the program has moved has its own start.
    for (const sources of groupBy(all, ({ of }) => (of.position!.sought === undefined ? of.leaders : of)).values()) {
      const { leaders, position } = sources[0]!.of
      const range = { ...this.#options.range, ...(position!.sought && { start: position!.sought }) }
      const indexes = sources.map(({ of }) => of.partition)
      const found = await this.#at(leaderId, (leader) => boundsOf(leader, leaders, indexes, range))
      for (const [i, bounds] of found.entries()) {
        if (bounds.errorCode !== ErrorCode.None) this.#backOff(sources[i]!, new RefusedError(bounds.errorCode, null))
        else if (!sources[i]!.of.isStopping) sources[i]!.of.position!.locate(bounds)
      }
    }
  }

  /** A broker sends its files unread. One that finds them damaged repairs them, or hands the partition to another. */
  async #reportCorrupt(leaderId: number, source: Source<Each>): Promise<void> {
    const { leaders, partition } = source.of
    const offset = source.suspectOffset!
    const isDamaged = await this.#at(leaderId, (leader) =>
      isDamagedAt(leader, { topic: leaders.topic, partition }, offset),
    )
    source.suspectOffset = null
    source.checkedOffset = isDamaged ? null : offset
  }

  async #fetch(lane: FetchLane<Source<Each>>, sources: readonly Source<Each>[], maxWaitMs: number): Promise<void> {
    const { budget, range } = this.#options
    const shareBytes = Math.floor((budget.bytesMax - budget.usedBytes) / 4)
    const maxBytes = Math.max(RESPONSE_BYTES_MIN, Math.min(shareBytes, RESPONSE_BYTES_MAX))
    const bounds = { maxWaitMs, maxBytes, isolationLevel: ISOLATION_LEVELS[range.isolation] }
    const wanted = sources.map(wantedOf)
    budget.usedBytes += maxBytes
    const responded = this.#at(lane.leaderId, (leader) => lane.fetch(leader, wanted, bounds))
    const { bytes, results } = await responded.finally(() => (budget.usedBytes -= maxBytes))

    keepHeapSlackFor(bytes.length)
    let isKept = false
    for (const { wanted, data } of results) {
      const { source } = wanted
      if (this.#sources.get(source.of.name) !== source || source.of.isStopping) continue
      if (data === null) source.failures.clear()
      if (data === null || !this.#hasRecords(source, data)) continue
      const records = bytes.subarray(data.recordsOffset, data.recordsOffset + data.recordsLength)
      // A partition that is slow must not keep the memory of the others.
      const isAlone = bytes.buffer.byteLength - records.length < CHUNK_OVERHEAD_BYTES
      this.#take(source, isAlone ? records : copyOf(records), data)
      isKept ||= isAlone
    }
    if (!isKept) freeIfAlone(bytes, FRAME_SIZE_BYTES)
  }

  #hasRecords(source: Source<Each>, { errorCode, divergingEpoch, recordsLength }: PartitionData): boolean {
    const position = source.of.position!
    if (errorCode === ErrorCode.OffsetOutOfRange) {
      position.needsBounds = true
      source.retryAtMs = realClock.nowMs() + BACKOFF_MS
    } else if (errorCode === ErrorCode.CorruptMessage) {
      this.#giveUp(source, new Error('it is corrupt on the broker, and no replica has it: see millrace status'))
    } else if (errorCode === ErrorCode.TopicAuthorizationFailed) {
      this.#backOff(source, new RefusedError(errorCode, source.of.topic))
    } else if (errorCode !== ErrorCode.None) this.#backOff(source, new RefusedError(errorCode, null))
    else {
      source.failures.clear()
      if (divergingEpoch.endOffset < 0) return recordsLength > 0
      position.truncate(divergingEpoch.endOffset, divergingEpoch.epoch)
    }
    return false
  }

  #take(source: Source<Each>, records: Uint8Array, { abortedTransactions }: PartitionData): void {
    const { of } = source
    const position = of.position!
    const { from, to } = position.wanted
    const batches: Uint8Array[] = []
    const isChecked = source.checkedOffset === position.offset
    const { length, suspectOffset } = plausiblePartOf(records, position.offset!, isChecked)
    source.suspectOffset = suspectOffset
    try {
      const end = scanBatches(records.subarray(0, length), listOf(abortedTransactions), (batch, view) => {
        if (batchLastOffset(view, 0) >= from && batchBaseOffset(view, 0) < to) batches.push(batch)
      })
      if (end === null) return
      position.advance(end)
    } catch (error) {
      if (isChecked) this.#giveUp(source, error)
      else source.suspectOffset = position.offset
      return
    }
    const bytes = records.length + CHUNK_OVERHEAD_BYTES + batches.length * BATCH_OVERHEAD_BYTES
    if (batches.length > 0) of.work.add({ batches, from, to: position.offset!, bytes })
    this.charge(of)
    this.#sources.delete(of.name)
    this.#sources.set(of.name, source)
  }

  /** Throws once the records before the unreadable batch are handled. */
  #giveUp(source: Source<Each>, cause: unknown): void {
    const { name, work, position } = source.of
    if (work.heldBytes === 0) throw unreadable(name, position!.offset!, cause)
    source.retryAtMs = realClock.nowMs() + WAIT_MS
  }

  #at<Response>(leaderId: number, send: (leader: Client) => Promise<Response>): Promise<Response> {
    const { router } = this.#options
    if (leaderId === NO_LEADER)
      return Promise.reject(new RefusedError(ErrorCode.LeaderNotAvailable, 'it has no leader'))
    return router.use(`${this.#lane} ${leaderId}`, router.addressOf(leaderId)!, send)
  }

  #drop(leaderId: number, reason: string): void {
    this.#options.router.drop(`${this.#lane} ${leaderId}`, reason)
  }

  /** Throws the error if it is not retriable. */
  #backOff(source: Source<Each>, error: Error): void {
    if (source.of.isStopping) return
    source.failures.add(error)
    source.retryAtMs = realClock.nowMs() + source.failures.backoffMs
    source.of.leaders.refreshSoon()
  }
}

function isFetchable<Each extends Item>({ of, askedOf }: Source<Each>): boolean {
  return askedOf === null && !of.isStopping && !of.position!.isDone
}

function wantedOf<Each extends Item>(source: Source<Each>): Wanted<Source<Each>> {
  const { topic, topicId, partition, position, leaders } = source.of
  const { leaderEpoch } = leaders.leadershipOf(partition)
  const { offset, lastEpoch } = position!
  return { source, topic, topicId, partition, leaderEpoch, offset: offset!, lastEpoch, maxBytes: PARTITION_BYTES }
}

function leaderOf<Each extends Item>({ of }: Source<Each>): number {
  return of.leaders.leadershipOf(of.partition).leaderId
}

function copyOf(bytes: Uint8Array): Buffer {
  const copy = Buffer.allocUnsafeSlow(bytes.length)
  copy.set(bytes)
  return copy
}
