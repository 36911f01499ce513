// Fetches this shard's partitions from one leader, with one request in flight at a time, and appends the batches unchanged.
//
// Owner: the shard. A response, an fsync and the next fetch follow each other. The next fetch acknowledges the last response, so it waits
// until those records are as durable as their topics promise.
//
// While the disk is full, records are dropped, and each partition is fetched once a backoff. The responses still tell what the leader has
// deleted, which frees room here.
//
// Invariant: a response is applied to a partition only if it was requested in the partition's current leader epoch.
import { ErrorCode, errorName } from '../../model/error-codes.ts'
import { EARLIEST, LATEST } from '../../model/offset-marks.ts'
import type { Log } from '../../observe/log.ts'
import { cutFor, endsSoon, remedyFor } from '../../replication/follower.ts'
import { FollowerSession } from '../../replication/follower-session.ts'
import {
  FetchRequest,
  FetchResponse,
  fetchApi,
  type PartitionData,
  readFetchResponse,
  writeFetchRequest,
} from '../../wire/generated/01-fetch.ts'
import {
  type ListOffsetsTopic,
  listOffsetsApi,
  readListOffsetsResponse,
  writeListOffsetsRequest,
} from '../../wire/generated/02-list-offsets.ts'
import type { Reader } from '../../wire/reader.ts'
import type { Writer } from '../../wire/writer.ts'
import type { BrokerLink, BrokerLinks, LinkUser } from '../inter-broker/broker-links.ts'
import { FetchedPartitions } from './fetched-partitions.ts'
import type { FollowedPartition } from './followed-partition.ts'
import type { FollowerAppends } from './follower-appends.ts'
import type { FollowerChanges } from './follower-changes.ts'
import type { ReplicationThrottles } from './replication-throttles.ts'

/** From this version on, a response has the diverging epoch (KIP-595). */
const FETCH_VERSION_MIN = 12
const TOPIC_IDS_FROM = 13
/** From this version on, ListOffsets validates the leader epoch (KIP-320). */
const LIST_VERSION_MIN = 4
/** The backoff when there is no memory for a request. */
const NO_ROOM_MS = 5
/** An error from stale metadata is logged after this many consecutive retries. */
const FAILURES_TOLD = 10

export interface FetchSettings {
  readonly waitMs: number
  /** The most bytes in one response, and for each of its partitions. */
  readonly bytesMax: number
  readonly partitionBytesMax: number
  readonly pauseMsMax: number
}

export interface ReplicaFetcherOptions {
  readonly nodeId: number
  readonly leaderId: number
  readonly settings: FetchSettings
  readonly links: BrokerLinks
  readonly reader: Reader
  /** This broker's epoch in the metadata. */
  readonly brokerEpoch: () => number
  /** Looks up a followed partition, whichever broker leads it now. */
  readonly find: (topicId: string, partition: number) => FollowedPartition | undefined
  readonly topicIdOf: (name: string) => string | undefined
  /** Whether the disk has room for the partition's records. */
  readonly hasRoom: (partition: FollowedPartition) => boolean
  readonly trustedRuns: Pick<FollowerAppends, 'append'>
  readonly changes: FollowerChanges
  readonly throttles: ReplicationThrottles
  readonly log: Log
  /** The time of this tick. */
  readonly nowMs: () => number
  /** Schedules a tick. */
  readonly wake: () => void
}

type Question = 'none' | 'records' | 'ends' | 'starts'

export class ReplicaFetcher implements LinkUser {
  readonly reader: Reader
  readonly #options: ReplicaFetcherOptions
  readonly #partitions: FetchedPartitions
  readonly #session = new FollowerSession()
  readonly #request = new FetchRequest()
  readonly #response = new FetchResponse()
  #version = 0
  readonly #writeFetch = (writer: Writer) => writeFetchRequest(writer, this.#version, this.#request)
  #link: BrokerLink | null = null
  /** The address of the link. */
  #address = ''
  /** The kind of the request in flight. */
  #question: Question = 'none'
  /** The partitions that got OFFSET_OUT_OF_RANGE; and, in the same order, the leader's log end offsets once they are known. */
  #lost: FollowedPartition[] = []
  #leadersEnds: number[] = []
  /** The end of a backoff of the whole fetcher; Infinity if there is none. */
  #resumeAtMs = Number.POSITIVE_INFINITY
  /** An error that affects all fetches was logged already. */
  #isTold = false

  constructor(options: ReplicaFetcherOptions) {
    this.#options = options
    this.reader = options.reader
    const { settings, throttles, hasRoom, nowMs, wake } = options
    const heldMs = ({ log }: FollowedPartition) => throttles.heldMs(log.identity)
    const { partitionBytesMax: bytesMax, pauseMsMax } = settings
    this.#partitions = new FetchedPartitions({ bytesMax, pauseMsMax, heldMs, hasRoom, nowMs, wake })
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
  }

  add(partition: FollowedPartition): void {
    this.#partitions.add(partition)
  }

  remove(partition: FollowedPartition): void {
    this.#partitions.remove(partition)
  }

  /** Metadata has changed the partition, but not its leader. In a new leader epoch, an earlier error may no longer apply. */
  onChanged(partition: FollowedPartition): void {
    if (partition.askedEpoch === partition.log.partition.leaderEpoch) return
    partition.failures = 0
    if (partition.heapIndex >= 0) this.#partitions.return(partition)
    this.#partitions.note(partition)
  }

  /** A consumer reads the partition here, so the leader must send new high watermarks promptly. */
  onRead(partition: FollowedPartition): void {
    partition.readAtMs = this.#nowMs()
    if (!partition.isRead) this.#partitions.note(partition)
  }

  /** Runs once a tick, after the storage's work. */
  run(nowMs: number): void {
    this.#partitions.run(nowMs)
    if (nowMs < this.#resumeAtMs && this.#resumeAtMs !== Number.POSITIVE_INFINITY) return
    this.#resumeAtMs = Number.POSITIVE_INFINITY
    if (this.#link === null || !this.#link.isReady || this.#question !== 'none') return
    if (this.#lost.length > 0) this.#askRanges(this.#link)
    else if (this.#partitions.areReady) this.#askRecords(this.#link)
  }

  nextDeadlineMs(): number {
    return Math.min(this.#resumeAtMs, this.#partitions.nextDeadlineMs())
  }

  #nowMs(): number {
    return this.#options.nowMs()
  }

  // --- the link -----------------------------------------------------------------------------------------------------

  onReady(): void {
    this.#session.onLost()
  }

  onLost(): void {
    this.#session.onLost()
    this.#question = 'none'
    this.#leadersEnds = []
  }

  onAnswer(reader: Reader, block: number): void {
    const question = this.#question
    this.#question = 'none'
    if (question === 'records') this.#takeRecords(reader, block)
    else this.#takeOffsets(reader, question === 'ends')
  }

  // --- records ------------------------------------------------------------------------------------------------------

  #askRecords(link: BrokerLink): void {
    this.#version = link.versionOf(fetchApi)
    if (this.#version < FETCH_VERSION_MIN) {
      this.#rest('the leader is too old to be followed')
      return
    }
    this.#fillRequest()
    const { isNew } = this.#session
    this.#partitions.fill(this.#request, isNew)
    if (isNew && this.#request.topics.count === 0) return
    if (!link.send(fetchApi.key, this.#version, this.#writeFetch)) {
      this.#resumeAtMs = this.#nowMs() + NO_ROOM_MS
      return
    }
    this.#question = 'records'
    this.#partitions.onSent(isNew)
  }

  #fillRequest(): void {
    const { nodeId, brokerEpoch, settings } = this.#options
    const request = this.#request
    request.reset()
    // Each version has one of the two fields.
    request.replicaId = nodeId
    request.replicaState.replicaId = nodeId
    request.replicaState.replicaEpoch = brokerEpoch()
    request.maxWaitMs = Math.min(settings.waitMs, this.#partitions.awayMs)
    request.minBytes = 1
    request.maxBytes = settings.bytesMax
    request.sessionId = this.#session.id
    request.sessionEpoch = this.#session.epoch
  }

  #takeRecords(reader: Reader, block: number): void {
    const { errorCode, sessionId, responses } = readFetchResponse(reader, this.#version, this.#response)
    if (errorCode !== ErrorCode.None) {
      const { isNew } = this.#session
      if (!this.#session.onError(errorCode) || isNew) this.#rest(`the leader rejects a fetch: ${errorName(errorCode)}`)
      return
    }
    this.#isTold = false
    this.#session.onAnswer(sessionId)
    for (let i = 0; i < responses.count; i++) {
      const { topic, topicId, partitions } = responses.at(i)
      const id = this.#version >= TOPIC_IDS_FROM ? topicId : this.#options.topicIdOf(topic)
      if (id === undefined) continue
      for (let j = 0; j < partitions.count; j++) {
        const data = partitions.at(j)
        const partition = this.#options.find(id, data.partitionIndex)
        if (partition !== undefined && this.#counts(partition)) this.#take(partition, data, block)
      }
    }
  }

  /** Whether the partition was requested from this leader, in its current epoch and at its current log end. */
  #counts({ leaderId, isAway, askedEpoch, askedOffset, log }: FollowedPartition): boolean {
    const isSame = askedEpoch === log.partition.leaderEpoch && askedOffset === log.endOffset
    return leaderId === this.#options.leaderId && isSame && !isAway && !log.isClosed && !log.isTruncating
  }

  #take(partition: FollowedPartition, data: PartitionData, block: number): void {
    const { log, askedOffset } = partition
    const { errorCode, divergingEpoch, recordsOffset, recordsLength, highWatermark, logStartOffset } = data
    if (errorCode !== ErrorCode.None) {
      this.#onError(partition, errorCode)
      return
    }
    if (divergingEpoch.epoch >= 0) {
      this.#truncate(partition, cutFor(log.leaderEpochs, log.endOffset, divergingEpoch))
      return
    }
    const hasRoom = !partition.isAskedWithoutRoom && this.#options.hasRoom(partition)
    const error =
      recordsLength > 0 && hasRoom
        ? this.#options.trustedRuns.append(log, recordsOffset, recordsLength, block)
        : (ErrorCode.None as ErrorCode)
    this.#options.throttles.onReceived(log.identity, recordsLength)
    log.partition.onLeaderHighWatermark(highWatermark)
    partition.leadersStart = Math.max(partition.leadersStart, Math.min(logStartOffset, highWatermark, log.endOffset))
    this.#advanceStart(partition)
    if (log.endOffset > askedOffset) {
      if (!log.config.durable && log.transactions !== null) this.#syncTransactions(partition, data)
      this.#partitions.onAppended(partition)
    }
    if (!hasRoom) this.#partitions.pause(partition, ErrorCode.KafkaStorageError)
    else if (error !== ErrorCode.None) this.#onRefused(partition, error, data, block)
    else if (recordsLength > 0 && log.endOffset === askedOffset) this.#onError(partition, ErrorCode.CorruptMessage)
  }

  /**
   * Committed transactions survive a power cut in every topic. A coordinator has the ISR fsync before it commits, and forgets the
   * transaction once its markers are acknowledged. So a follower fsyncs markers, and all that it copies while it is outside the ISR.
   */
  #syncTransactions(partition: FollowedPartition, { recordsOffset, recordsLength }: PartitionData): void {
    const { nodeId, changes, wake } = this.#options
    const { route, log } = partition
    const isInSync = route.topic.image.partitions[route.partition]!.isr.includes(nodeId)
    if (isInSync && !changes.hasMarker(recordsOffset, recordsLength)) return
    partition.isSyncing = true
    changes.sync(log).then(() => {
      partition.isSyncing = false
      wake()
    })
  }

  // --- errors -------------------------------------------------------------------------------------------------------

  #onError(partition: FollowedPartition, error: number): void {
    if (error === ErrorCode.OffsetOutOfRange) {
      this.#partitions.leave(partition)
      this.#lost.push(partition)
      return
    }
    if (partition.failures === (endsSoon(error) ? FAILURES_TOLD : 0)) {
      const fields = { ...nameOf(partition), leader: this.#options.leaderId, error: errorName(error) }
      this.#options.log.warn(fields, 'fetching a partition from its leader failed: retrying')
    }
    this.#partitions.pause(partition, error)
  }

  /** Handles batches that the log has rejected. */
  #onRefused(partition: FollowedPartition, error: ErrorCode, data: PartitionData, block: number): void {
    const { recordsOffset, recordsLength, highWatermark } = data
    const { changes } = this.#options
    if (error !== ErrorCode.OffsetOutOfRange) this.#onError(partition, error)
    else if (changes.canRestartWith(partition.log, recordsOffset)) {
      this.#partitions.leaveFor(
        partition,
        changes.restartWith(partition.log, recordsOffset, recordsLength, block, highWatermark),
      )
    } else this.#onError(partition, ErrorCode.CorruptMessage)
  }

  #truncate(partition: FollowedPartition, offset: number): void {
    const { log } = partition
    if (offset >= log.endOffset) {
      // The response is invalid, and would repeat at once without a backoff.
      this.#onError(partition, ErrorCode.UnknownServerError)
      return
    }
    const { endOffset, highWatermark } = log
    const fields = { ...nameOf(partition), leader: this.#options.leaderId, offset, endOffset, highWatermark }
    if (offset >= highWatermark) this.#options.log.info(fields, 'truncating records that the leader does not have')
    else this.#options.log.warn(fields, 'truncating committed records that the leader does not have')
    this.#partitions.leaveFor(partition, this.#options.changes.truncate(log, offset))
  }

  /** Advances the log start offset to the leader's. */
  #advanceStart(partition: FollowedPartition): void {
    const { log, leadersStart } = partition
    if (partition.isStartMoving || leadersStart <= log.logStartOffset) return
    partition.isStartMoving = true
    this.#options.changes.advanceStart(log, leadersStart).then(() => {
      partition.isStartMoving = false
      if (partition.isGone) return
      // A DeleteRecords request may wait at the leader for the new offset.
      this.#partitions.note(partition)
      if (partition.leadersStart > leadersStart) this.#advanceStart(partition)
      this.#options.wake()
    })
  }

  // --- where the leader's logs begin and end ------------------------------------------------------------------------

  #askRanges(link: BrokerLink): void {
    const isFirst = this.#leadersEnds.length === 0
    const version = link.versionOf(listOffsetsApi)
    const request = {
      replicaId: this.#options.nodeId,
      isolationLevel: 0,
      topics: this.#lost.map((partition) => questionOf(partition, isFirst ? LATEST : EARLIEST)),
      timeoutMs: this.#options.settings.waitMs,
    }
    const isAsked =
      version >= LIST_VERSION_MIN &&
      link.send(listOffsetsApi.key, version, (writer) => writeListOffsetsRequest(writer, version, request))
    this.#version = version
    if (isAsked) this.#question = isFirst ? 'ends' : 'starts'
    else this.#resumeAtMs = this.#nowMs() + NO_ROOM_MS
  }

  #takeOffsets(reader: Reader, areEnds: boolean): void {
    const { topics } = readListOffsetsResponse(reader, this.#version)
    const found = new Map<string, number>()
    for (const { name, partitions } of topics) {
      for (const { partitionIndex, errorCode, offset } of partitions) {
        if (errorCode === ErrorCode.None) found.set(`${name}-${partitionIndex}`, offset)
      }
    }
    const offsets = this.#lost.map(({ route }) => found.get(`${route.topic.image.name}-${route.partition}`) ?? -1)
    if (areEnds) {
      this.#leadersEnds = offsets
      return
    }
    const lost = this.#lost
    const ends = this.#leadersEnds
    this.#lost = []
    this.#leadersEnds = []
    for (const [i, partition] of lost.entries()) this.#repair(partition, offsets[i]!, ends[i]!)
  }

  /** `startOffset` and `endOffset` are the range of the leader's log; below zero if the leader returned an error. */
  #repair(partition: FollowedPartition, startOffset: number, endOffset: number): void {
    if (partition.isGone) return
    const { log, askedEpoch } = partition
    this.#partitions.return(partition)
    if (askedEpoch !== log.partition.leaderEpoch || log.isClosed || log.isTruncating) return
    const isKnown = startOffset >= 0 && endOffset >= startOffset
    const remedy = isKnown ? remedyFor(log.endOffset, { startOffset, endOffset }) : null
    if (remedy === null) {
      // The log end may be within the leader's range by now.
      this.#partitions.pause(partition, ErrorCode.UnknownLeaderEpoch)
      return
    }
    if (remedy.kind === 'truncate') {
      this.#truncate(partition, remedy.offset)
      return
    }
    const fields = {
      ...nameOf(partition),
      leader: this.#options.leaderId,
      offset: remedy.offset,
      endOffset: log.endOffset,
    }
    this.#options.log.info(fields, 'the leader has deleted records that are missing here: truncating the log fully')
    this.#partitions.leaveFor(partition, this.#options.changes.restart(log, remedy.offset))
  }

  /** Backs off after an error that affects all partitions of this leader. */
  #rest(why: string): void {
    if (!this.#isTold) this.#options.log.warn({ leader: this.#options.leaderId }, why)
    this.#isTold = true
    this.#resumeAtMs = this.#nowMs() + this.#options.settings.pauseMsMax
  }
}

function nameOf({ route }: FollowedPartition): { topic: string; partition: number } {
  return { topic: route.topic.image.name, partition: route.partition }
}

function questionOf({ route, log }: FollowedPartition, timestamp: number): ListOffsetsTopic {
  const partition = { partitionIndex: route.partition, currentLeaderEpoch: log.partition.leaderEpoch, timestamp }
  return { name: route.topic.image.name, partitions: [partition] }
}
