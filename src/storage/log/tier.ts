// Defines what a shard asks of tiered storage, as Kafka's broker does of its RemoteLogManager. A feature provides it.
// The shard itself keeps only `TierState`, because recovery and retention must know which records have left the disk.
//
// Owner: the shard. Each method takes a log whose `tier` is not null.
import type { PartitionLog } from './partition-log.ts'
import type { TimedOffset } from './read/record-search.ts'

export interface Tier {
  /** Calls `lead` once the log has all that the tier has, unless another leader epoch begins first. */
  claim(log: PartitionLog, lead: () => void): void
  /** Lets a follower that is behind skip the records that the tier has. Never rejects. */
  catchUp(log: PartitionLog, leaderHighWatermark: number): Promise<void>
  /** Removes the tier's records from `offset` on, before the leader truncates its log there. */
  discard(log: PartitionLog, offset: number): Promise<void>
  /** Stores a higher log start offset, which deletes the evicted records before it. */
  advanceStart(log: PartitionLog, offset: number): Promise<void>
  /** Resolves to the name under which a reassigned replica's directory must be kept, or to null. */
  keptPathOf(log: PartitionLog): Promise<string | null>
  /** Returns the bytes that the log would evict if its disk were nearly full. */
  evictableBytesOf(log: PartitionLog): number

  /** Adds evicted batches to the shard's slice table. After false, the log's readers are woken when there are some. */
  read(log: PartitionLog, offset: number, limitOffset: number, bytesMax: number, listsAborted: boolean): boolean
  /** Returns whether the log's reads have failed for so long that consumers should be told. */
  hasFailed(log: PartitionLog): boolean
  /** Resolves to the chunk that has the offset, or to null if the caller should try again. */
  lease(log: PartitionLog, offset: number): Promise<EvictedChunk | null>
  /** Resolves to a copy of some bytes of a leased chunk. */
  copy(chunk: EvictedChunk, position: number, length: number): Promise<Uint8Array>

  // The next three reject with `TierTimeout` if the store does not respond in time.

  /** Finds the last uploaded offset or, without `isInclusive`, the first that waits for its upload. */
  findTierEnd(log: PartitionLog, isInclusive: boolean, timeoutMs: number): Promise<TimedOffset | null>
  /** Adds the evicted records to a search of the disk. A null timestamp stands for the largest. */
  findByTimestamp(
    log: PartitionLog,
    timestamp: number | null,
    localMatch: TimedOffset | null,
    timeoutMs: number,
  ): Promise<TimedOffset | null>
  /** Resolves to the fingerprint of the evicted batch with this offset: see base/wire/batch-fingerprint.ts. */
  fingerprintAt(log: PartitionLog, offset: number): Promise<number | null>
}

export class TierTimeout extends Error {}

/** Evicted batches in a local file, from which a response can be sent. */
export interface EvictedChunk {
  readonly descriptor: number
  /** The file's slot in `DescriptorHolds`. */
  readonly holder: number
  /** The lease has ended. */
  readonly isGone: boolean
  /** The aborted transactions that overlap the batches. */
  readonly aborted: readonly {
    readonly producerId: number
    readonly firstOffset: number
    readonly lastOffset: number
  }[]
  /** It has a row for each batch. */
  readonly table: {
    readonly count: number
    rowAfter(column: 'endOffset', offset: number): number
    headerOf(
      row: number,
    ): Record<'position' | 'length' | 'baseOffset' | 'lastOffset' | 'attributes' | 'producerId', number>
  }
}
