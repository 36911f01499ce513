// Reads one of this shard's partitions for a fetch, whichever shard has the connection. The result is an error, a
// diverging epoch, or the bytes.
//
// Owner: the shard.

import type { SliceTables } from '../../../base/memory/slices.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { COUNTER } from '../../../base/observe/counters.ts'
import type { EpochEnd } from '../../../cluster/replication/leader-epochs.ts'
import type { LogWatchers } from '../../../storage/log/log-watchers.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { AbortedSearch } from '../../../storage/log/read/aborted-search.ts'
import {
  awaitsSync,
  type FetchIsolation,
  isFollowerFetch,
  isHighWatermarkStale,
  LOG_END,
  limitOf,
  type StableRead,
  TXN_COMMITTED,
  watchersOf,
} from '../../../storage/log/read/commit-limit.ts'
import { type LogReader, UnreadableOffsetError } from '../../../storage/log/read/reader.ts'
import type { Tier } from '../../../storage/log/tier.ts'
import type { PartitionRoute } from '../../../storage/shard-storage/routes.ts'
import { OFFSETS_ONLY } from '../../api/01-fetch.ts'
import type { PartitionData, PartitionFetch } from '../cross-shard/partition-fetch.ts'
import { countReplica, missedNewCopy, validateReplica } from '../replica/replica-fetches.ts'
import type { Replication } from '../replica/replication.ts'
import type { ShardCore } from '../shard-core.ts'

export interface PartitionReadsOptions
  extends Pick<ShardCore, 'nodeId' | 'image' | 'routes' | 'tables' | 'counters' | 'onReadFailure'> {
  replication: Replication | null
  reader: Pick<LogReader, 'isInMemory' | 'readMemory' | 'readFile' | 'readOpenFile'>
  tier: () => Tier
  aborted: AbortedSearch
  /** Has the bytes of this offset checked for damage. */
  suspect: (log: PartitionLog, offset: number) => void
}

export class PartitionReads {
  readonly #options: PartitionReadsOptions

  constructor(options: PartitionReadsOptions) {
    this.#options = options
  }

  /**
   * Fills in `result`, which must be clear. Returns false if only the bytes are missing, which need `readFile` with the
   * route's log. `route` is undefined for a deleted partition.
   */
  read(route: PartitionRoute | undefined, fetch: PartitionFetch, bytesMax: number, result: PartitionData): boolean {
    if (route?.log === null && this.#options.replication?.emptyPartitions.read(route, fetch, result)) return true
    const log = this.#options.routes.logOf(route)
    if (log === null) {
      result.error = ErrorCode.NotLeaderOrFollower
      return true
    }
    const { fetchOffset, isolation } = fetch
    const diverging = divergence(log, fetch.lastFetchedEpoch, fetchOffset) ?? missedNewCopy(route!, log, fetch)
    result.error = this.#validate(route!, log, fetch, diverging)
    if (result.error !== ErrorCode.None) return true
    if (!log.partition.isLeader) this.#options.replication?.followers?.onRead(log)
    takeOffsets(result, log)
    // After an election, a consumer that stops at the high watermark would see the partition as shorter than it is.
    const awaitsIsr = log.partition.isLeader && !isFollowerFetch(isolation) && isHighWatermarkStale(log)
    result.hasUncommitted = fetchOffset < log.endOffset && (awaitsIsr || awaitsSync(log))
    if (diverging !== null) {
      result.divergingEpoch = diverging.epoch
      result.divergingEndOffset = diverging.endOffset
      return true
    }
    // A consumer that waits at the log end counts too, because it will want the next records.
    if (fetch.replicaId < 0) log.writes.onRead()
    if (log.policies.length > 0 && fetch.replicaId < 0)
      for (const policy of log.policies) policy.onFetch?.(log, fetchOffset)
    result.mayIdle = !result.hasUncommitted && hasAll(log, fetch)
    if (fetchOffset >= limitOf(log, isolation) || bytesMax === OFFSETS_ONLY) return true
    result.isThrottled =
      fetch.replicaId >= 0 &&
      this.#options.replication?.throttles.isLeaderThrottled(log.identity, fetch.replicaId) === true
    if (result.isThrottled) return true
    if (log.damage !== null && log.readableFrom(fetchOffset) > fetchOffset) {
      result.error = damageErrorOf(log, fetchOffset)
      return true
    }
    if (fetchOffset < log.localStartOffset) this.#readEvicted(log, fetch, bytesMax, result)
    else if (!this.#readHere(log, fetch, bytesMax, result)) return false
    this.#onSent(log, fetch.replicaId, result.byteLength)
    return true
  }

  /**
   * Reads the bytes that `read` could not. `onTable` is called while the table is the open one, unless nothing was
   * read. A read_committed fetch ends where the search for aborted transactions did, however long the disk takes.
   */
  async readFile(
    log: PartitionLog,
    offset: number,
    bytesMax: number,
    kind: FetchIsolation,
    replicaId: number,
    onTable: (tables: SliceTables) => void,
  ): Promise<boolean> {
    const { aborted, counters, reader } = this.#options
    const isSearched = kind === TXN_COMMITTED && log.transactions !== null
    const limit = isSearched ? await aborted.load(log, offset) : kind
    return reader.readFile(log, offset, bytesMax, limit, (tables) => {
      counters.add(COUNTER.fetchedFileBytes, tables.byteLength)
      this.#onSent(log, replicaId, tables.byteLength)
      onTable(tables)
    })
  }

  /** Returns the list in which a fetch waits for more, or null if it must read again instead. */
  watchersOf(route: PartitionRoute | undefined, seen: Waiting): LogWatchers | null {
    if (route === undefined) return null
    const { log } = route
    if (log === null) return this.#options.replication?.emptyPartitions.watchersOf(route, seen.changeCount) ?? null
    return hasMoved(log, seen) ? null : watchersOf(log, seen.isolation)
  }

  /** Returns the error for a read from `offset` on that has failed. */
  errorOf(failure: Error, log: PartitionLog, offset: number): ErrorCode {
    const failedOffset = failure instanceof UnreadableOffsetError ? failure.offset : offset
    if (log.readableFrom(failedOffset) > failedOffset) return damageErrorOf(log, failedOffset)
    this.#options.onReadFailure(failure)
    this.#options.suspect(log, failedOffset)
    return ErrorCode.KafkaStorageError
  }

  #onSent(log: PartitionLog, replicaId: number, bytes: number): void {
    const { replication } = this.#options
    if (replicaId < 0) log.outBytes += bytes
    else {
      replication?.throttles.onSent(log.identity, replicaId, bytes)
      replication?.slowReplicas.onSent(log)
    }
  }

  #readEvicted(
    log: PartitionLog,
    { fetchOffset, isolation }: PartitionFetch,
    bytesMax: number,
    result: PartitionData,
  ): void {
    const { tier, tables } = this.#options
    if (tier().read(log, fetchOffset, limitOf(log, isolation), bytesMax, isolation === TXN_COMMITTED))
      takeTable(result, tables)
    else if (tier().hasFailed(log)) result.error = ErrorCode.KafkaStorageError
  }

  /** Finds bytes that are in memory, or in a file at a known place. */
  #readHere(log: PartitionLog, fetch: PartitionFetch, bytesMax: number, result: PartitionData): boolean {
    const { fetchOffset, isolation, replicaId } = fetch
    const { reader, tables, counters } = this.#options
    const read = this.#readOf(log, fetchOffset, isolation)
    if (read === null) return false
    if (replicaId >= 0) log.writes.onFollowerRead()
    if (reader.isInMemory(log, fetchOffset)) {
      if (reader.readMemory(log, fetchOffset, bytesMax, read)) takeTable(result, tables)
      counters.add(COUNTER.fetchedMemoryBytes, result.byteLength)
      return true
    }
    if (!reader.readOpenFile(log, fetchOffset, bytesMax, read)) return false
    takeTable(result, tables)
    counters.add(COUNTER.fetchedFileBytes, result.byteLength)
    return true
  }

  /** Describes a reader at `offset` for `LogReader`; null if aborted transactions have to be loaded first. */
  #readOf(log: PartitionLog, offset: number, kind: FetchIsolation): FetchIsolation | StableRead | null {
    if (kind !== TXN_COMMITTED || log.transactions === null) return kind
    const { aborted } = this.#options
    return aborted.run(log, offset) ? aborted : null
  }

  /**
   * Validates in Apache Kafka's order. As there, the topic's compression.type counts, not the codec of a producer's
   * batches.
   */
  #validate(route: PartitionRoute, log: PartitionLog, fetch: PartitionFetch, diverging: EpochEnd | null): number {
    const { fetchOffset, currentLeaderEpoch, lastFetchedEpoch, replicaId, mustLead } = fetch
    const epochError = log.partition.checkLeaderEpoch(currentLeaderEpoch, mustLead)
    if (epochError !== ErrorCode.None) return epochError
    // A follower may lack records that its leader has. Only the leader returns OFFSET_OUT_OF_RANGE, which makes a
    // client reset its offset. A replica that is elected and does not lead yet has records that are about to go.
    const { replication, image, nodeId } = this.#options
    if (!log.partition.isLeader) {
      const isElected = route.topic.image.partitions[route.partition]!.leader === nodeId
      if (isElected || log.checkReadable(fetchOffset) !== ErrorCode.None) return ErrorCode.NotLeaderOrFollower
    }
    const replicaError =
      replicaId < 0 ? ErrorCode.None : validateReplica(route.topic.image.partitions[route.partition]!, fetch)
    if (replicaError !== ErrorCode.None) return replicaError
    // A record from an epoch that has not begun came from another log.
    if (lastFetchedEpoch > log.partition.leaderEpoch) return ErrorCode.OffsetOutOfRange
    // A fetch that has diverged gets the diverging epoch instead of an error, even if it is beyond the log end.
    if (diverging !== null && fetchOffset >= log.logStartOffset) return ErrorCode.None
    const rangeError = log.checkReadable(fetchOffset)
    return replicaId < 0 || rangeError !== ErrorCode.None ? rangeError : countReplica(image, replication, log, fetch)
  }
}

/**
 * While a repair is under way, clients get KAFKA_STORAGE_ERROR: they retry, and find the new leader if there is one. At
 * records that no replica has they get CORRUPT_MESSAGE, which they report to their application.
 */
function damageErrorOf({ damage }: PartitionLog, offset: number): ErrorCode {
  const isInHole = (damage!.holeFrom(offset)?.from ?? Number.POSITIVE_INFINITY) <= offset
  return isInHole && damage!.isLost ? ErrorCode.CorruptMessage : ErrorCode.KafkaStorageError
}

/** A waiting fetch, and the state of the log that it last saw. */
interface Waiting {
  readonly isolation: FetchIsolation
  readonly mustLead: boolean
  readonly highWatermark: number
  readonly changeCount: number
  readonly fetchOffset: number
}

/**
 * Whether the fetch must read again instead of waiting: its limit has moved, its offset was deleted, or the leader has
 * changed.
 */
function hasMoved(log: PartitionLog, seen: Waiting): boolean {
  const { isolation, mustLead, highWatermark, changeCount, fetchOffset } = seen
  if (changeCount >= 0 && changeCount !== log.waits.changeCount) return true
  if (log.isClosed || (mustLead && !log.partition.isLeader) || log.logStartOffset > fetchOffset) return true
  if (isFollowerFetch(isolation) && log.endOffset > fetchOffset) return true
  return isolation !== LOG_END && log.highWatermark !== highWatermark
}

/**
 * Whether the reader is caught up, and anything new would wake it. That excludes a follower with uncommitted records,
 * which a new high watermark does not wake, and one outside the ISR, which joins only by fetching.
 */
function hasAll(log: PartitionLog, { isolation, fetchOffset, isFirstRead, replicaId }: PartitionFetch): boolean {
  if (!isFollowerFetch(isolation)) return fetchOffset >= limitOf(log, isolation)
  const { highWatermark, endOffset, partition } = log
  const isCommitted = fetchOffset === endOffset && highWatermark === endOffset
  return isCommitted && isFirstRead && partition.isr?.others.inSync.includes(replicaId) === true
}

export function takeOffsets(result: PartitionData, log: PartitionLog): void {
  result.highWatermark = log.highWatermark
  result.lastStableOffset = log.lastStableOffset
  result.logStartOffset = log.logStartOffset
  result.changeCount = log.waits.changeCount
}

export function takeTable(result: PartitionData, tables: SliceTables): void {
  result.tableOffset = tables.offset
  result.rows = tables.count
  result.hasAborted = tables.hasAborted
  result.byteLength = tables.byteLength
  result.hasMore = tables.hasMore
}

/** Returns where the log diverges from one that ends at `offset` with a record of `epoch`; null if it does not. */
export function divergence(
  { partition, leaderEpochs, endOffset }: PartitionLog,
  epoch: number,
  offset: number,
): EpochEnd | null {
  // The current epoch has begun, even if it has no records.
  if (epoch === partition.leaderEpoch) return offset > endOffset ? { epoch, endOffset } : null
  return leaderEpochs.divergence(epoch, offset, endOffset)
}
