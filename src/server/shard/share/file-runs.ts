// Reads runs of batches from segment files, and keeps the latest. A fetch needs only the place where it begins, but a
// share fetch must know each batch before it sends it. The records stay in memory only where batches are opened.
//
// Invariant: every batch of a run was intact when it was read. A delivery counts even if the client cannot decode the
// record, so a corrupt batch would be given up although other replicas have it.
//
// Owner: the shard.

import type { Crc32c } from '../../../base/lib/crc32c.ts'
import type { Disk, DiskFile } from '../../../base/lib/env.ts'
import type { DescriptorHolds } from '../../../base/memory/descriptor-holds.ts'
import type { SliceTables } from '../../../base/memory/slices.ts'
import type { OffsetRange } from '../../../base/model/damage.ts'
import { BATCH_HEADER_BYTES, isBatchIntact } from '../../../base/wire/record-batch.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { UnreadableOffsetError } from '../../../storage/log/read/reader.ts'
import { type BatchHeader, batchHeaders } from '../../../storage/log/segment/index-files.ts'
import type { LoadedIndexes } from '../../../storage/log/segment/loaded-indexes.ts'
import type { Segment } from '../../../storage/log/segment/segment.ts'
import type { SegmentFiles } from '../../../storage/log/segment/segment-files.ts'
import type { EvictedChunk, Tier } from '../../../storage/log/tier.ts'

/** A run ends after this many batches or bytes. */
const RUN_BATCHES = 2048
const RUN_BYTES = 2 << 20
const OPENED_RUN_BYTES = 512 << 10
const LONE_RUN_BYTES = 16 << 10
/** The limit on the memory of a shard's runs, and the estimate for one header. */
const KEPT_BYTES_MAX = 32 << 20
const HEADER_BYTES = 128

export type RunHeader = Omit<BatchHeader, 'leaderEpoch' | 'maxTimestamp'>

/**
 * A run has every batch with an offset in [from, to). It has none if compaction has removed the rest of the segment.
 */
export interface Run {
  /** Evicted batches lie in a chunk of the tier. */
  readonly segment: Segment | EvictedChunk
  /** Only a chunk brings its aborted transactions along. */
  readonly aborted?: EvictedChunk['aborted']
  readonly from: number
  readonly to: number
  readonly headers: readonly RunHeader[]
  /** The batches themselves, from the first one's position on. */
  readonly bytes: Uint8Array | null
  /** The run after this one has been asked for, or is not wanted. */
  isFollowed: boolean
}

export interface FileRunsOptions {
  disk: Disk
  crc32c: Crc32c
  files: SegmentFiles
  holds: DescriptorHolds
  indexes: LoadedIndexes
  tier: () => Tier
}

export class FileRuns {
  readonly #options: FileRunsOptions
  /** Each kept run with the set of its reader, oldest first. */
  readonly #kept = new Map<Run, Set<Run>>()
  #keptBytes = 0

  constructor(options: FileRunsOptions) {
    this.#options = options
  }

  /** Adds the run to `runs`, from where it is removed when newer ones need its memory. */
  keep(run: Run, runs: Set<Run>): void {
    for (const oldest of this.#kept.keys()) {
      if (this.#keptBytes + bytesOf(run) <= KEPT_BYTES_MAX) break
      this.forget(oldest)
    }
    this.#kept.set(run, runs.add(run))
    this.#keptBytes += bytesOf(run)
  }

  forget(run: Run): void {
    this.#kept.get(run)!.delete(run)
    this.#kept.delete(run)
    this.#keptBytes -= bytesOf(run)
  }

  /** Whether a response can take batches from the run's file now. */
  maySend({ segment }: Run, isEvicted: boolean): boolean {
    const { files } = this.#options
    return isLease(segment) || (!isEvicted && files.fileOf(segment) !== null && files.mayHold(segment))
  }

  send({ segment }: Run, { position, length }: RunHeader, tables: SliceTables): void {
    const { files } = this.#options
    if (isLease(segment)) tables.addFile(segment.descriptor, segment.holder, position, length)
    else tables.addFile(files.fileOf(segment)!.descriptor, files.holderOf(segment), position, length)
  }

  /**
   * `offset` must be drained. Resolves to null if the segment is gone, or if slow readers hold too many files. A lone
   * run is short.
   */
  async read(log: PartitionLog, offset: number, withBytes: boolean, isLone: boolean): Promise<Run | null> {
    if (offset < log.localStartOffset && log.tier !== null) return this.#readEvicted(log, offset, withBytes)
    const { files, holds, crc32c } = this.#options
    const segment = log.segmentOf(offset)
    if (log.readableFrom(offset) > offset) throw new UnreadableOffsetError(segment, offset)
    if (offset < segment.baseOffset && log.hasGaps) {
      const to = Math.min(segment.baseOffset, log.readableUpTo(offset))
      return { segment, from: offset, to, headers: [], bytes: null, isFollowed: false }
    }
    const file = await files.openToRead(segment)
    if (file === null) return null
    const holder = files.holderOf(segment)
    holds.hold(holder)
    try {
      const next = log.segmentAfter(segment)
      const wanted = { from: offset, to: log.readableUpTo(offset) }
      const segmentEnd = Math.min(next?.baseOffset ?? Number.POSITIVE_INFINITY, log.drainedOffset, wanted.to)
      const start = await this.#positionOf(log, segment, file, offset)
      const bytesMax = isLone ? LONE_RUN_BYTES : withBytes ? OPENED_RUN_BYTES : RUN_BYTES
      const { headers, bytes } = await readBatches(segment, file, start, wanted, bytesMax)
      if (segment.isGone) return null
      const [first] = headers
      if (first === undefined) {
        if (!log.hasGaps) throw new UnreadableOffsetError(segment, offset)
        return { segment, from: offset, to: segmentEnd, headers, bytes: null, isFollowed: false }
      }
      headers.length = countIntact(headers, bytes, log.hasGaps ? null : offset, crc32c)
      if (headers.length === 0) throw new UnreadableOffsetError(segment, offset)
      const from = Math.min(offset, first.baseOffset)
      const to = headers.at(-1)!.lastOffset + 1
      return { segment, from, to, headers, bytes: withBytes ? bytes : null, isFollowed: isLone }
    } finally {
      holds.release(holder)
    }
  }

  async #readEvicted(log: PartitionLog, from: number, withBytes: boolean): Promise<Run | null> {
    const tier = this.#options.tier()
    const lease = await tier.lease(log, from)
    if (lease === null) return null
    const { table } = lease
    const headers: RunHeader[] = []
    let size = 0
    for (let row = table.rowAfter('endOffset', from); row < table.count; row++) {
      const header = table.headerOf(row)
      size += header.length
      if (headers.push(header) >= RUN_BATCHES || size >= (withBytes ? OPENED_RUN_BYTES : RUN_BYTES)) break
    }
    const bytes = withBytes ? await tier.copy(lease, headers[0]!.position, size) : null
    return {
      segment: lease,
      aborted: lease.aborted,
      from,
      to: headers.at(-1)!.lastOffset + 1,
      headers,
      bytes,
      isFollowed: false,
    }
  }

  /** Resolves to the position of a batch that begins at or before the offset. */
  async #positionOf(log: PartitionLog, segment: Segment, file: DiskFile, offset: number): Promise<number> {
    const { disk, indexes } = this.#options
    const offsetIndex =
      segment.offsetIndex ?? (await indexes.load(disk, segment, file, log.config.indexIntervalBytes)).offsets
    return offsetIndex.floorPosition(offset - segment.baseOffset)
  }
}

/** `bytes` begins with the first batch. Rejects if that batch cannot be reached. */
async function readBatches(segment: Segment, file: DiskFile, start: number, wanted: OffsetRange, bytesMax: number) {
  const { drainedBytes } = segment
  const chunk = new Uint8Array(Math.max(0, Math.min(bytesMax, drainedBytes - start)))
  const chunkEnd = start + (await file.read(chunk, start))
  const read = async (into: Uint8Array, position: number) => {
    into.set(chunk.subarray(position - start, position - start + into.length))
    return into.length
  }
  const inChunk = await runHeaders(batchHeaders({ read }, start, chunkEnd, BATCH_HEADER_BYTES), wanted, RUN_BATCHES)
  if (inChunk.headers.length > 0) {
    return { headers: inChunk.headers, bytes: chunk.subarray(inChunk.headers[0]!.position - start) }
  }

  // A batch that the chunk does not hold is read alone.
  const { headers, end = start } = await runHeaders(batchHeaders(file, start, drainedBytes), wanted, 1)
  const [first] = headers
  const bytes = new Uint8Array(first?.length ?? 0)
  const isReached =
    first === undefined ? end >= drainedBytes : (await file.read(bytes, first.position)) === first.length
  if (!isReached) throw new UnreadableOffsetError(segment, wanted.from)
  return { headers, bytes }
}

/**
 * No CRC covers a base offset, so in a log without gaps each batch must have `firstOffset` or follow the one before.
 */
function countIntact(
  headers: readonly RunHeader[],
  bytes: Uint8Array,
  firstOffset: number | null,
  crc32c: Crc32c,
): number {
  const bad = headers.findIndex(({ position, length, baseOffset }, i) => {
    const at = position - headers[0]!.position
    const isInPlace =
      firstOffset === null || (i === 0 ? baseOffset <= firstOffset : baseOffset === headers[i - 1]!.lastOffset + 1)
    return !isInPlace || !isBatchIntact(bytes.subarray(at, at + length), crc32c)
  })
  return bad < 0 ? headers.length : bad
}

/** Takes the headers of the wanted offsets. `end` is the position after the last batch that was passed or taken. */
async function runHeaders(all: AsyncIterable<BatchHeader>, wanted: OffsetRange, countMax: number) {
  const headers: BatchHeader[] = []
  let end: number | undefined
  for await (const header of all) {
    const { position, length, lastOffset } = header
    if (lastOffset >= wanted.to) break
    end = position + length
    if (lastOffset < wanted.from) continue
    if (headers.push(header) >= countMax) break
  }
  return { headers, end }
}

function isLease(source: Segment | EvictedChunk): source is EvictedChunk {
  return 'table' in source
}

function bytesOf({ headers, bytes }: Run): number {
  return (headers.length + 1) * HEADER_BYTES + (bytes?.buffer.byteLength ?? 0)
}
