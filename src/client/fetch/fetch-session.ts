// Turns what a reader wants of one leader into incremental Fetch requests (KIP-227), and their responses back into one result
// for each partition. Pure.
//
// Invariant: `#entries` is what the leader's session has, unless the next request is a full one.
import { groupBy } from '../../lib/group-by.ts'
import { FetchSessionEpoch } from '../../model/fetch-session-epoch.ts'
import type { FetchRequest, FetchResponse, PartitionData } from '../../wire/generated/01-fetch.ts'
import { listOf } from '../../wire/rows.ts'
import type { TopicPartition } from '../partitions.ts'
import { type FetchBounds, fetchRequest } from '../record-requests.ts'

/** A session saves some 70 bytes for each idle partition. For fewer than these, that is not worth one of a broker's 1,000 slots. */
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
}

export class FetchSession<Source> {
  readonly #epoch = new FetchSessionEpoch()
  #entries = new Map<string, Entry<Source>>()
  #isById = false

  /** `isById` says whether the request's version names topics by their ids. */
  request(all: readonly Wanted<Source>[], bounds: RequestBounds, isById: boolean): FetchRequest {
    if (isById !== this.#isById) this.reset()
    this.#isById = isById
    const before = this.#epoch.isFull ? new Map<string, Entry<Source>>() : this.#entries
    const changed: Wanted<Source>[] = []
    this.#entries = new Map()
    for (const wanted of all) {
      const key = this.#keyOf(wanted, wanted.partition)
      const entry = before.get(key)
      if (entry === undefined || !isSame(entry.wanted, wanted)) changed.push(wanted)
      this.#entries.set(key, { wanted, known: entry?.known ?? null })
      before.delete(key)
    }

    const request = fetchRequest('', [], bounds)
    request.isolationLevel = bounds.isolationLevel ?? 0
    if (this.#epoch.id !== 0 || all.length >= SESSION_PARTITIONS_MIN) {
      request.sessionId = this.#epoch.id
      request.sessionEpoch = this.#epoch.epoch
    }
    addWanted(request, changed)
    addForgotten(
      request,
      Array.from(before.values(), ({ wanted }) => wanted),
    )
    return request
  }

  /** Returns true if the leader has lost the session. The request is then to be made again. */
  isLost({ errorCode }: FetchResponse): boolean {
    return !this.#epoch.isFull && this.#epoch.onError(errorCode)
  }

  /** `response` is that to the last request, and has no error of its own. */
  resultsOf(response: FetchResponse): PartitionResult<Source>[] {
    const wasFull = this.#epoch.isFull
    const results: PartitionResult<Source>[] = []
    const unchanged = new Set(this.#entries.values())
    this.#epoch.onResponse(response.sessionId)
    for (const topic of listOf(response.responses)) {
      for (const data of listOf(topic.partitions)) {
        const entry = this.#entries.get(this.#keyOf(topic, data.partitionIndex))
        if (entry === undefined || !unchanged.delete(entry)) continue
        const { highWatermark, logStartOffset } = data
        entry.known = data.errorCode === 0 ? { highWatermark, logStartOffset } : null
        results.push({ wanted: entry.wanted, data, highWatermark, logStartOffset })
      }
    }

    // A throttled response is empty, whatever has changed.
    if (wasFull || response.throttleTimeMs > 0) return results
    for (const { wanted, known } of unchanged) if (known !== null) results.push({ wanted, data: null, ...known })
    return results
  }

  /** Makes the next request a full one. After a failure it is unknown whether the leader has got the last. */
  reset(): void {
    this.#epoch.onDisconnected()
  }

  #keyOf({ topic, topicId }: { readonly topic: string; readonly topicId: string }, partition: number): string {
    return `${this.#isById ? topicId : topic} ${partition}`
  }
}

function isSame(a: Wanted<unknown>, b: Wanted<unknown>): boolean {
  return (
    a.offset === b.offset && a.lastEpoch === b.lastEpoch && a.leaderEpoch === b.leaderEpoch && a.maxBytes === b.maxBytes
  )
}

function addWanted(request: FetchRequest, all: readonly Wanted<unknown>[]): void {
  for (const ofTopic of byTopic(all)) {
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

function addForgotten(request: FetchRequest, all: readonly Wanted<unknown>[]): void {
  for (const ofTopic of byTopic(all)) {
    const topic = request.forgottenTopicsData.add()
    topic.topic = ofTopic[0]!.topic
    topic.topicId = ofTopic[0]!.topicId
    topic.partitions = ofTopic.map(({ partition }) => partition)
  }
}

function byTopic(all: readonly Wanted<unknown>[]): Iterable<Wanted<unknown>[]> {
  return groupBy(all, ({ topic, topicId }) => `${topic} ${topicId}`).values()
}
