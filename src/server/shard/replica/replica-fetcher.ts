// Fetches this shard's partitions from one leader, with one request in flight at a time. `PartitionResponses` applies
// what the leader returns for each of them.
//
// Owner: the shard. A response, an fsync and the next fetch follow each other. The next fetch acknowledges the last
// response, so it waits until those records are as durable as their topics promise.
//
// An idle link is silent: a leader with nothing to tell holds the fetch until shortly before it would time out. If the
// follower has something to say meanwhile, such as a new partition, it interrupts that wait. A leader of Apache
// Kafka ignores both, and responds after replica.fetch.wait.max.ms.
import { LIMITS } from '../../../base/config/limits.ts'
import { ErrorCode, errorName } from '../../../base/model/error-codes.ts'
import { FetchSessionEpoch } from '../../../base/model/fetch-session-epoch.ts'
import { EARLIEST, LATEST } from '../../../base/model/offset-marks.ts'
import { FETCH_TOPIC_IDS_FROM, NO_SESSION } from '../../../base/model/protocol-values.ts'
import {
  FetchRequest,
  FetchResponse,
  fetchApi,
  readFetchResponse,
  writeFetchRequest,
} from '../../../base/wire/generated/01-fetch.ts'
import {
  type ListOffsetsTopic,
  listOffsetsApi,
  readListOffsetsResponse,
  writeListOffsetsRequest,
} from '../../../base/wire/generated/02-list-offsets.ts'
import type { Reader } from '../../../base/wire/reader.ts'
import type { Writer } from '../../../base/wire/writer.ts'
import type { BrokerLink, BrokerLinks, LinkUser } from '../inter-broker/broker-links.ts'
import { FetchedPartitions } from './fetched-partitions.ts'
import type { FollowedPartition } from './followed-partition.ts'
import { PartitionResponses, type PartitionResponsesOptions } from './partition-responses.ts'

/** From this version on, a response has the diverging epoch (KIP-595). */
const FETCH_VERSION_MIN = 12
/** From this version on, ListOffsets validates the leader epoch (KIP-320). */
const LIST_VERSION_MIN = 4
/** The backoff when there is no memory for a request. */
const NO_ROOM_MS = 5
/** A fetch whose wait ends within this time is not worth the request that would interrupt it. */
const INTERRUPTED_WAIT_MS_MIN = 5

export interface FetchSettings {
  /** The longest wait of a fetch at the leader, and the longest while none of its partitions has anything to tell. */
  readonly waitMs: number
  readonly idleWaitMs: number
  /** The most bytes in one response, and for each of its partitions. */
  readonly bytesMax: number
  readonly partitionBytesMax: number
  readonly backoffMsMax: number
}

export interface ReplicaFetcherOptions extends PartitionResponsesOptions {
  readonly settings: FetchSettings
  readonly links: BrokerLinks
  readonly reader: Reader
  /** This broker's epoch in the metadata. */
  readonly brokerEpoch: () => number
  /** Looks up a followed partition, whichever broker leads it now. */
  readonly find: (topicId: string, partition: number) => FollowedPartition | undefined
  readonly topicIdOf: (name: string) => string | undefined
  /** Called for each failure of the whole fetcher, and with null when they have ended. */
  readonly onFailure: (error: string | null) => void
}

type RequestKind = 'none' | 'records' | 'ends' | 'starts'

export class ReplicaFetcher implements LinkUser {
  readonly reader: Reader
  readonly #options: ReplicaFetcherOptions
  readonly #partitions: FetchedPartitions
  readonly #responses: PartitionResponses
  readonly #session = new FetchSessionEpoch()
  /** The leader has answered the last full fetch without a session, as Apache Kafka does when its cache is full. */
  #isSessionRefused = false
  readonly #request = new FetchRequest()
  readonly #response = new FetchResponse()
  #version = 0
  readonly #writeFetch = (writer: Writer) => writeFetchRequest(writer, this.#version, this.#request)
  #link: BrokerLink | null = null
  /** The address of the link. */
  #address = ''
  /** The kind of the request in flight. */
  #inFlight: RequestKind = 'none'
  /** Until this time it is worth interrupting the fetch in flight. It is in the past once that has been done. */
  #interruptibleUntilMs = Number.NEGATIVE_INFINITY
  /**
   * The partitions that got OFFSET_OUT_OF_RANGE; and, in the same order, the leader's log end offsets once they are
   * known.
   */
  #outOfRange: FollowedPartition[] = []
  #leaderEndOffsets: number[] = []
  /** The end of a backoff of the whole fetcher; Infinity if there is none. */
  #resumeAtMs = Number.POSITIVE_INFINITY
  /** An error that affects all fetches was logged already. */
  #hasWarned = false
  #isFailing = false

  constructor(options: ReplicaFetcherOptions) {
    this.#options = options
    this.reader = options.reader
    const { settings, throttles, copies, hasRoom, nowMs, wake } = options
    const throttleMs = ({ openLog }: FollowedPartition) =>
      openLog === null ? 0 : throttles.followerThrottleMs(openLog.identity)
    const addedMax = LIMITS.replicaFetchPartitionsMax
    const { partitionBytesMax: bytesMax, backoffMsMax } = settings
    this.#partitions = new FetchedPartitions({
      bytesMax,
      backoffMsMax,
      addedMax,
      throttleMs,
      copies,
      hasRoom,
      nowMs,
      wake,
    })
    this.#responses = new PartitionResponses(options, this.#partitions, (partition) => this.#outOfRange.push(partition))
  }

  get isEmpty(): boolean {
    return this.#partitions.isEmpty
  }

  /** Connects to the leader's current address, unless the link goes there already. */
  connect(host: string, port: number): void {
    const address = `${host}:${port}`
    if (address === this.#address) return
    if (this.#link !== null) this.close()
    this.#address = address
    this.#link = this.#options.links.open(host, port, this)
  }

  close(): void {
    this.#link?.close()
    this.#link = null
    this.#address = ''
    this.onLost()
    this.#endFailures()
  }

  add(partition: FollowedPartition): void {
    this.#partitions.add(partition)
  }

  remove(partition: FollowedPartition): void {
    this.#partitions.remove(partition)
  }

  /**
   * Metadata has changed the partition, but not its leader. In a new leader epoch, an earlier error may no longer
   * apply.
   */
  onChanged(partition: FollowedPartition): void {
    if (partition.requestedEpoch === partition.leaderEpoch) return
    partition.failures = 0
    if (partition.heapIndex >= 0) this.#partitions.resume(partition)
    this.#partitions.enqueue(partition)
  }

  /** A consumer reads the partition here, so the leader must send new high watermarks promptly. */
  onRead(partition: FollowedPartition): void {
    partition.readAtMs = this.#nowMs()
    if (!partition.isRead) this.#partitions.markDirty(partition)
  }

  /**
   * Truncates the log, so that it is fetched again from `offset` on. Resolves to false if it is being changed already.
   */
  async refetch(partition: FollowedPartition, offset: number): Promise<boolean> {
    if (partition.heapIndex >= 0) this.#partitions.resume(partition)
    const { log, isSuspended } = partition
    if (isSuspended || log.isClosed || log.isTruncating) return false
    const { changes } = this.#options
    const truncation = offset > log.localStartOffset ? changes.truncate(log, offset) : changes.empty(log)
    this.#partitions.suspendDuring(partition, truncation)
    await truncation
    return true
  }

  /** Runs once a tick, after the storage's work. */
  run(nowMs: number): void {
    this.#partitions.run(nowMs)
    if (nowMs < this.#resumeAtMs && this.#resumeAtMs !== Number.POSITIVE_INFINITY) return
    this.#resumeAtMs = Number.POSITIVE_INFINITY
    if (this.#link === null || !this.#link.isReady) return
    if (this.#inFlight !== 'none') {
      if (this.#mustInterrupt()) this.#interrupt(this.#link)
    } else if (this.#outOfRange.length > 0) this.#sendListOffsets(this.#link)
    else if (this.#partitions.areReady) this.#sendFetch(this.#link)
  }

  nextDeadlineMs(): number {
    // A partition may have changed after this fetcher's turn in the tick.
    const isDue = this.#resumeAtMs === Number.POSITIVE_INFINITY && this.#mustInterrupt()
    return isDue ? this.#nowMs() : Math.min(this.#resumeAtMs, this.#partitions.nextDeadlineMs())
  }

  #mustInterrupt(): boolean {
    return this.#inFlight === 'records' && this.#partitions.haveChanged && this.#nowMs() < this.#interruptibleUntilMs
  }

  #interrupt(link: BrokerLink): void {
    if (link.interrupt()) this.#interruptibleUntilMs = Number.NEGATIVE_INFINITY
    else this.#resumeAtMs = this.#nowMs() + NO_ROOM_MS
  }

  #nowMs(): number {
    return this.#options.nowMs()
  }

  // --- the link -----------------------------------------------------------------------------------------------------

  onReady(): void {
    this.#session.onDisconnected()
  }

  onLost(): void {
    this.#session.onDisconnected()
    this.#inFlight = 'none'
    this.#leaderEndOffsets = []
  }

  onFailed(why: string): void {
    this.#isFailing = true
    this.#options.onFailure(why)
  }

  #endFailures(): void {
    if (!this.#isFailing) return
    this.#isFailing = false
    this.#options.onFailure(null)
  }

  onResponse(reader: Reader, block: number): void {
    const kind = this.#inFlight
    this.#inFlight = 'none'
    if (kind === 'records') this.#onFetchResponse(reader, block)
    else this.#onListOffsetsResponse(reader, kind === 'ends')
  }

  // --- records ------------------------------------------------------------------------------------------------------

  #sendFetch(link: BrokerLink): void {
    this.#version = link.versionOf(fetchApi)
    if (this.#version < FETCH_VERSION_MIN) {
      this.#backOff('the leader is too old to be followed')
      return
    }
    this.#fillRequest()
    const { isFull } = this.#session
    this.#partitions.fill(this.#request, isFull, isFull && this.#isSessionRefused)
    const { waitMs, idleWaitMs } = this.#options.settings
    const { resumeInMs } = this.#partitions
    this.#request.maxWaitMs = Math.min(waitMs, resumeInMs)
    this.#request.idleWaitMs = Math.min(idleWaitMs, resumeInMs)
    if (isFull && this.#request.topics.count === 0) {
      // The partitions whose turn it was are all suspended now.
      if (this.#partitions.hasBacklog) this.#resumeAtMs = this.#nowMs()
      return
    }
    if (!link.send(fetchApi.key, this.#version, this.#writeFetch)) {
      this.#resumeAtMs = this.#nowMs() + NO_ROOM_MS
      return
    }
    this.#inFlight = 'records'
    this.#interruptibleUntilMs = this.#nowMs() + this.#request.idleWaitMs - INTERRUPTED_WAIT_MS_MIN
    this.#partitions.onSent()
  }

  #fillRequest(): void {
    const { nodeId, brokerEpoch, settings } = this.#options
    const request = this.#request
    request.reset()
    // Each version has one of the two fields.
    request.replicaId = nodeId
    request.replicaState.replicaId = nodeId
    request.replicaState.replicaEpoch = brokerEpoch()
    request.minBytes = 1
    request.maxBytes = settings.bytesMax
    request.sessionId = this.#session.id
    request.sessionEpoch = this.#session.epoch
  }

  #onFetchResponse(reader: Reader, block: number): void {
    const { errorCode, sessionId, responses } = readFetchResponse(reader, this.#version, this.#response)
    if (errorCode !== ErrorCode.None) {
      const { isFull } = this.#session
      if (!this.#session.onError(errorCode) || isFull)
        this.#backOff(`the leader rejects a fetch: ${errorName(errorCode)}`)
      return
    }
    this.#hasWarned = false
    this.#endFailures()
    if (this.#session.isFull) this.#isSessionRefused = sessionId === NO_SESSION
    this.#session.onResponse(sessionId)
    for (let i = 0; i < responses.count; i++) {
      const { topic, topicId, partitions } = responses.at(i)
      const id = this.#version >= FETCH_TOPIC_IDS_FROM ? topicId : this.#options.topicIdOf(topic)
      if (id === undefined) continue
      for (let j = 0; j < partitions.count; j++) {
        const data = partitions.at(j)
        const partition = this.#options.find(id, data.partitionIndex)
        if (partition !== undefined) this.#responses.apply(partition, data, block)
      }
    }
  }

  // --- where the leader's logs begin and end ------------------------------------------------------------------------

  #sendListOffsets(link: BrokerLink): void {
    const isFirst = this.#leaderEndOffsets.length === 0
    const version = link.versionOf(listOffsetsApi)
    const request = {
      replicaId: this.#options.nodeId,
      isolationLevel: 0,
      topics: this.#outOfRange.map((partition) => listOffsetsTopicOf(partition, isFirst ? LATEST : EARLIEST)),
      timeoutMs: this.#options.settings.waitMs,
    }
    const isSent =
      version >= LIST_VERSION_MIN &&
      link.send(listOffsetsApi.key, version, (writer) => writeListOffsetsRequest(writer, version, request))
    this.#version = version
    if (isSent) this.#inFlight = isFirst ? 'ends' : 'starts'
    else this.#resumeAtMs = this.#nowMs() + NO_ROOM_MS
  }

  #onListOffsetsResponse(reader: Reader, areEnds: boolean): void {
    const { topics } = readListOffsetsResponse(reader, this.#version)
    const found = new Map<string, number>()
    for (const { name, partitions } of topics) {
      for (const { partitionIndex, errorCode, offset } of partitions) {
        if (errorCode === ErrorCode.None) found.set(`${name}-${partitionIndex}`, offset)
      }
    }
    const offsets = this.#outOfRange.map(({ route }) => found.get(`${route.topic.image.name}-${route.partition}`) ?? -1)
    if (areEnds) {
      this.#leaderEndOffsets = offsets
      return
    }
    const outOfRange = this.#outOfRange
    const ends = this.#leaderEndOffsets
    this.#outOfRange = []
    this.#leaderEndOffsets = []
    for (const [i, partition] of outOfRange.entries())
      this.#responses.applyLeaderRange(partition, offsets[i]!, ends[i]!)
  }

  /** Backs off after an error that affects all partitions of this leader. */
  #backOff(why: string): void {
    if (!this.#hasWarned) this.#options.log.warn({ leader: this.#options.leaderId }, why)
    this.#hasWarned = true
    this.onFailed(why)
    this.#resumeAtMs = this.#nowMs() + this.#options.settings.backoffMsMax
  }
}

function listOffsetsTopicOf({ route, log }: FollowedPartition, timestamp: number): ListOffsetsTopic {
  const partition = { partitionIndex: route.partition, currentLeaderEpoch: log.partition.leaderEpoch, timestamp }
  return { name: route.topic.image.name, partitions: [partition] }
}
