// Turns what a reader wants of one leader into incremental Fetch requests (KIP-227), and their responses back into one
// result for each partition. Pure.
//
// Invariant: `#entries` is what the leader's session has, unless the next request is a full one.
import { groupBy } from '../../base/lib/group-by.ts'
import { FetchSessionEpoch } from '../../base/model/fetch-session-epoch.ts'
import type { FetchRequest, FetchResponse, PartitionData } from '../../base/wire/generated/01-fetch.ts'
import { listOf } from '../../base/wire/rows.ts'
import type { TopicPartition } from '../partitions.ts'
import { type FetchBounds, fetchRequest } from '../record-requests.ts'

/**
 * A session saves some 70 bytes for each idle partition. For fewer than these, that is not worth one of a broker's
 * 1,000 slots.
 */
const SESSION_PARTITIONS_MIN = 4

/** This is one partition's part of a Fetch request. `source` is the reader's own object for it. */
export interface Wanted<Source> extends TopicPartition {
  readonly source: Source
  readonly topicId: string
  readonly leaderEpoch: number
  readonly offset: number
  /** The leader epoch of the batch before `offset`, or -1. */
  readonly lastEpoch: number
  readonly maxBytes: number
}

export interface RequestBounds extends FetchBounds {
  readonly isolationLevel?: number
}

/** This is one partition's part of a Fetch response. */
export interface PartitionResult<Source> {
  readonly wanted: Wanted<Source>
  /** It is null if the partition has no new records, no error, and the same offsets as before. */
  readonly data: PartitionData | null
  readonly highWatermark: number
  readonly logStartOffset: number
}

interface Entry<Source> {
  wanted: Wanted<Source>
  /** The offsets of the last response that had the partition; null before the first. */
  known: { readonly highWatermark: number; readonly logStartOffset: number } | null
  /** The number of the last request that wanted the partition. Requests count from 1. */
  wantedIn: number
  /** The number of the last request whose response had the partition. */
  answeredIn: number
}

export class FetchSession<Source> {
  readonly #epoch = new FetchSessionEpoch()
  /**
   * By the topic's id or name, and then by partition. Entries outlast requests, because an idle reader's round trip
   * waits for this work.
   */
  readonly #entries = new Map<string, Map<number, Entry<Source>>>()
  /** The entries of the last request, in its order. */
  #lastWanted: Entry<Source>[] = []
  #requestNumber = 0
  #isById = false

  /** `isById` says whether the request's version names topics by their ids. */
  request(all: readonly Wanted<Source>[], bounds: RequestBounds, isById: boolean): FetchRequest {
    if (isById !== this.#isById) this.#switchKeys(isById)
    const { isFull } = this.#epoch
    const requestNumber = ++this.#requestNumber
    const before = this.#lastWanted
    const changed: Wanted<Source>[] = []
    this.#lastWanted = []
    for (const wanted of all) {
      const entry = this.#entryOf(wanted)
      const isNew = isFull || entry.wantedIn === 0
      if (isNew) entry.known = null
      if (isNew || !isSame(entry.wanted, wanted)) changed.push(wanted)
      entry.wanted = wanted
      entry.wantedIn = requestNumber
      this.#lastWanted.push(entry)
    }

    const forgotten: Wanted<Source>[] = []
    for (const { wanted, wantedIn } of before) {
      if (wantedIn === requestNumber) continue
      this.#remove(wanted)
      if (!isFull) forgotten.push(wanted)
    }

    const request = fetchRequest('', [], bounds)
    request.isolationLevel = bounds.isolationLevel ?? 0
    if (this.#epoch.id !== 0 || all.length >= SESSION_PARTITIONS_MIN) {
      request.sessionId = this.#epoch.id
      request.sessionEpoch = this.#epoch.epoch
    }
    this.#addWanted(request, changed)
    if (forgotten.length > 0) this.#addForgotten(request, forgotten)
    return request
  }

  /** Returns true if the leader has lost the session. The request is then to be made again. */
  isLost({ errorCode }: FetchResponse): boolean {
    return !this.#epoch.isFull && this.#epoch.onError(errorCode)
  }

  /** `response` is that to the last request, and has no error of its own. */
  resultsOf(response: FetchResponse): PartitionResult<Source>[] {
    const wasFull = this.#epoch.isFull
    const requestNumber = this.#requestNumber
    const results: PartitionResult<Source>[] = []
    this.#epoch.onResponse(response.sessionId)
    for (const topic of listOf(response.responses)) {
      const entries = this.#entries.get(this.#keyOf(topic))
      for (const data of listOf(topic.partitions)) {
        const entry = entries?.get(data.partitionIndex)
        if (entry === undefined || entry.answeredIn === requestNumber) continue
        const { highWatermark, logStartOffset } = data
        entry.answeredIn = requestNumber
        entry.known = data.errorCode === 0 ? { highWatermark, logStartOffset } : null
        results.push({ wanted: entry.wanted, data, highWatermark, logStartOffset })
      }
    }

    // A throttled response is empty, whatever has changed.
    if (wasFull || response.throttleTimeMs > 0) return results
    for (const { wanted, known, answeredIn } of this.#lastWanted) {
      if (known === null || answeredIn === requestNumber) continue
      results.push({ wanted, data: null, highWatermark: known.highWatermark, logStartOffset: known.logStartOffset })
    }
    return results
  }

  /** Makes the next request a full one. After a failure it is unknown whether the leader has got the last. */
  reset(): void {
    this.#epoch.onDisconnected()
  }

  /** A session names its topics either by id or by name, for all its life. */
  #switchKeys(isById: boolean): void {
    this.reset()
    this.#entries.clear()
    this.#lastWanted = []
    this.#isById = isById
  }

  #keyOf({ topic, topicId }: { readonly topic: string; readonly topicId: string }): string {
    return this.#isById ? topicId : topic
  }

  #entryOf(wanted: Wanted<Source>): Entry<Source> {
    const key = this.#keyOf(wanted)
    let entries = this.#entries.get(key)
    if (entries === undefined) {
      entries = new Map()
      this.#entries.set(key, entries)
    }
    let entry = entries.get(wanted.partition)
    if (entry === undefined) {
      entry = { wanted, known: null, wantedIn: 0, answeredIn: 0 }
      entries.set(wanted.partition, entry)
    }
    return entry
  }

  #remove(wanted: Wanted<Source>): void {
    const key = this.#keyOf(wanted)
    const entries = this.#entries.get(key)!
    entries.delete(wanted.partition)
    if (entries.size === 0) this.#entries.delete(key)
  }

  #addWanted(request: FetchRequest, all: readonly Wanted<Source>[]): void {
    for (const ofTopic of groupBy(all, (wanted) => this.#keyOf(wanted)).values()) {
      const topic = request.topics.add()
      topic.topic = ofTopic[0]!.topic
      topic.topicId = ofTopic[0]!.topicId
      for (const wanted of ofTopic) {
        const row = topic.partitions.add()
        row.partition = wanted.partition
        row.currentLeaderEpoch = wanted.leaderEpoch
        row.fetchOffset = wanted.offset
        row.lastFetchedEpoch = wanted.lastEpoch
        row.partitionMaxBytes = wanted.maxBytes
      }
    }
  }

  #addForgotten(request: FetchRequest, all: readonly Wanted<Source>[]): void {
    for (const ofTopic of groupBy(all, (wanted) => this.#keyOf(wanted)).values()) {
      const topic = request.forgottenTopicsData.add()
      topic.topic = ofTopic[0]!.topic
      topic.topicId = ofTopic[0]!.topicId
      topic.partitions = ofTopic.map(({ partition }) => partition)
    }
  }
}

function isSame(a: Wanted<unknown>, b: Wanted<unknown>): boolean {
  return (
    a.offset === b.offset && a.lastEpoch === b.lastEpoch && a.leaderEpoch === b.leaderEpoch && a.maxBytes === b.maxBytes
  )
}
