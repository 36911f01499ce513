// Reads partitions of a topic from their leaders. Each leader has one request in flight, and none waits for another.
import { setMaxListeners } from 'node:events'
import { groupBy } from '../../lib/group-by.ts'
import { realClock } from '../../lib/real-env.ts'
import { ErrorCode } from '../../model/error-codes.ts'
import type { PartitionData } from '../../wire/generated/01-fetch.ts'
import { listOf } from '../../wire/rows.ts'
import { fetch } from '../apis.ts'
import { RefusedError, throwIfError } from '../client.ts'
import { type FetchedBatches, readBatches } from '../fetched-batches.ts'
import { fetchRequest } from '../record-requests.ts'
import type { FetchedRecord } from '../records.ts'
import { BACKOFF_MS, Failures, isTransient, pause, RETRY_TIMEOUT_MS } from '../routing/retries.ts'
import type { TopicLeaders } from '../routing/topic-leaders.ts'
import { UnreadableError } from '../unreadable.ts'
import { type Origin, PartitionPosition } from './partition-position.ts'
import { boundsOf, ISOLATION_LEVELS, type Range } from './positions.ts'

const FETCH_BOUNDS = { maxWaitMs: 500, maxBytes: 8 << 20, partitionMaxBytes: 1 << 20 }

export interface Reading extends Range {
  readonly untilEnd: boolean
  /** Writes records of a partition in order. Resolves to how many are written: fewer only after it has stopped the reader. */
  take(topic: string, partition: number, records: readonly FetchedRecord[]): Promise<number>
}

interface Partition {
  readonly index: number
  readonly position: PartitionPosition
  readonly failures: Failures
  /** A request for it is in flight, or its records are being written. */
  isBusy: boolean
  retryAtMs: number
}

export class RecordReader {
  readonly #leaders: TopicLeaders
  readonly #reading: Reading
  readonly #takesAdded: boolean
  /** A partition that got records moves to the end, so that the others come first in the next response. */
  readonly #partitions = new Map<number, Partition>()
  /** The request in flight to each leader. */
  readonly #rounds = new Map<number, Promise<void>>()
  readonly #stopping = new AbortController()
  #failure: unknown = null

  /** With `takesAdded` it has all partitions of the topic, and also reads those that are added. */
  constructor(leaders: TopicLeaders, reading: Reading, takesAdded = false) {
    this.#takesAdded = takesAdded
    this.#leaders = leaders
    this.#reading = reading
  }

  /** The total is null while the end of a partition is unknown. */
  static progressOf(readers: readonly RecordReader[]): { done: number; total: number | null } {
    const all = readers.flatMap((reader) =>
      Array.from(reader.#partitions.values(), ({ position }) => position.progress),
    )
    const total = all.reduce((sum, { total }) => sum + total, 0)
    return {
      done: all.reduce((sum, { done }) => sum + done, 0),
      total: Number.isFinite(total) ? total : null,
    }
  }

  /**
   * Resolves to true when every partition is read to its end, to false when the signal stopped them. No write is in flight then. The first
   * reader that fails stops the others.
   */
  static async runAll(readers: readonly RecordReader[], signal: AbortSignal): Promise<boolean> {
    const stopAll = (error: unknown) => {
      for (const reader of readers) reader.#stopping.abort()
      throw error
    }
    const results = await Promise.allSettled(readers.map((reader) => reader.#run(signal).catch(stopAll)))
    for (const result of results) if (result.status === 'rejected') throw result.reason
    return readers.every((reader) => reader.#isDone)
  }

  /** The offset after the last written record, by partition. */
  get offsets(): Map<number, number> {
    const offsets = new Map<number, number>()
    for (const { index, position } of this.#partitions.values()) {
      if (position.committable !== null) offsets.set(index, position.committable)
    }
    return offsets
  }

  add(index: number, origin: Origin): void {
    const { notify } = this.#leaders.router
    const { untilEnd } = this.#reading
    const name = `${this.#leaders.topic}-${index}`
    const position = new PartitionPosition(origin, untilEnd, (message) => notify(`${name}: ${message}`))
    // A reader that follows a topic waits for an offline partition as long as it takes.
    const failures = new Failures(name, notify, untilEnd ? RETRY_TIMEOUT_MS : Number.POSITIVE_INFINITY)
    this.#partitions.set(index, { index, position, failures, isBusy: false, retryAtMs: 0 })
  }

  async #run(signal: AbortSignal): Promise<void> {
    setMaxListeners(0, signal)
    const stop = () => this.#stopping.abort()
    const stopped = this.#stopping.signal
    signal.addEventListener('abort', stop, { signal: stopped })
    if (signal.aborted) stop()
    while (!stopped.aborted) {
      while (this.#takesAdded && this.#partitions.size < this.#leaders.partitionCount)
        this.add(this.#partitions.size, 'added')
      this.#startRounds()
      await pause(BACKOFF_MS, stopped)
    }
    for (const leaderId of this.#rounds.keys()) this.#leaders.abandon(leaderId)
    await Promise.all(this.#rounds.values())
    if (this.#failure !== null) throw this.#failure
  }

  get #isDone(): boolean {
    return this.#reading.untilEnd && [...this.#partitions.values()].every(({ position }) => position.isDone)
  }

  #startRounds(): void {
    if (this.#isDone) this.#stopping.abort()
    if (this.#stopping.signal.aborted) return
    const nowMs = realClock.nowMs()
    const due = [...this.#partitions.values()].filter(
      ({ isBusy, position, retryAtMs }) => !isBusy && !position.isDone && retryAtMs <= nowMs,
    )
    for (const [leaderId, partitions] of groupBy(due, ({ index }) => this.#leaders.leadershipOf(index).leaderId)) {
      if (this.#rounds.has(leaderId)) continue
      for (const partition of partitions) partition.isBusy = true
      const round = this.#round(leaderId, partitions).catch((error) => {
        this.#failure ??= error
        this.#stopping.abort()
      })
      this.#rounds.set(
        leaderId,
        round.then(() => {
          for (const partition of partitions) partition.isBusy = false
          this.#rounds.delete(leaderId)
          this.#startRounds()
        }),
      )
    }
  }

  async #round(leaderId: number, partitions: readonly Partition[]): Promise<void> {
    const unlocated = partitions.filter(({ position }) => position.needsBounds)
    try {
      if (unlocated.length > 0) await this.#locate(leaderId, unlocated)
      else await this.#fetch(leaderId, partitions)
    } catch (error) {
      if (!isTransient(error)) throw error
      if (this.#stopping.signal.aborted) return
      for (const partition of unlocated.length > 0 ? unlocated : partitions) this.#backOff(partition, error)
    }
  }

  async #locate(leaderId: number, partitions: readonly Partition[]): Promise<void> {
    const indexes = partitions.map(({ index }) => index)
    const found = await this.#leaders.atLeader(leaderId, (leader) =>
      boundsOf(leader, this.#leaders, indexes, this.#reading),
    )
    for (const [i, bounds] of found.entries()) {
      if (bounds.errorCode === ErrorCode.None) partitions[i]!.position.locate(bounds)
      else this.#backOff(partitions[i]!, new RefusedError(bounds.errorCode, null))
    }
  }

  async #fetch(leaderId: number, partitions: readonly Partition[]): Promise<void> {
    const offsets = partitions.map(({ index, position }) => [index, position.offset!] as const)
    const request = fetchRequest(this.#leaders.topic, offsets, FETCH_BOUNDS)
    request.isolationLevel = ISOLATION_LEVELS[this.#reading.isolation]
    for (const [i, { index, position }] of partitions.entries()) {
      const wanted = request.topics.at(0).partitions.at(i)
      wanted.currentLeaderEpoch = this.#leaders.leadershipOf(index).leaderEpoch
      wanted.lastFetchedEpoch = position.lastEpoch
    }
    const { bytes, response } = await this.#leaders.atLeader(leaderId, (leader) => leader.request(fetch, request))
    throwIfError(response.errorCode)
    const byIndex = new Map(partitions.map((partition) => [partition.index, partition]))
    for (const data of listOf(response.responses).flatMap((topic) => listOf(topic.partitions))) {
      const partition = byIndex.get(data.partitionIndex)
      if (partition !== undefined && !this.#stopping.signal.aborted) await this.#onData(partition, data, bytes)
    }
  }

  async #onData(partition: Partition, data: PartitionData, bytes: Uint8Array): Promise<void> {
    const { index, position, failures } = partition
    const { errorCode, divergingEpoch } = data
    if (errorCode === ErrorCode.OffsetOutOfRange) {
      position.needsBounds = true
      partition.retryAtMs = realClock.nowMs() + BACKOFF_MS
      return
    }
    if (errorCode !== ErrorCode.None) return this.#backOff(partition, new RefusedError(errorCode, null))
    failures.clear()
    if (divergingEpoch.endOffset >= 0) return position.truncate(divergingEpoch.endOffset, divergingEpoch.epoch)
    const batches = this.#batchesOf(partition, data, bytes)
    if (batches === null) return
    const records = position.shownOf(batches)
    const writtenCount = records.length === 0 ? 0 : await this.#reading.take(this.#leaders.topic, index, records)
    position.advance(batches, records[writtenCount])
    this.#partitions.delete(index)
    this.#partitions.set(index, partition)
  }

  #batchesOf({ index, position }: Partition, data: PartitionData, bytes: Uint8Array): FetchedBatches | null {
    const { recordsOffset, recordsLength, abortedTransactions } = data
    try {
      return readBatches(
        bytes.subarray(recordsOffset, recordsOffset + Math.max(0, recordsLength)),
        listOf(abortedTransactions),
      )
    } catch (error) {
      const batch = `${this.#leaders.topic}-${index}: the batch at offset ${position.offset}`
      throw new UnreadableError(`${batch} cannot be read: ${(error as Error).message}`)
    }
  }

  /** Throws the error if it is not retriable. */
  #backOff(partition: Partition, error: Error): void {
    partition.failures.add(error)
    partition.retryAtMs = realClock.nowMs() + partition.failures.backoffMs
    this.#leaders.refreshSoon()
  }
}
