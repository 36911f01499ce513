// Repairs a corrupt sealed segment: fetches the records from another in-sync replica, and writes them in place.
//
// Owner: the shard. Replicas of a log have the same bytes, wherever their segments roll, so a patch either fits exactly
// or is not used. It does not fit where compaction has left different records in each replica. Only the corrupt bytes
// are written.
import type { Crc32c } from '../lib/crc32c.ts'
import type { Disk, DiskFile } from '../lib/env.ts'
import type { PartitionLog } from '../log/partition-log.ts'
import { batchHeaders } from '../log/segment/index-files.ts'
import type { CorruptRange, Segment } from '../log/segment/segment.ts'
import { BLOCK_BYTES, type SegmentChecksums } from '../log/segment/segment-checksums.ts'
import type { FileChanges } from '../storage/disk/file-changes.ts'
import { batchBytes, batchLastOffset, isBatchIntact } from '../wire/record-batch.ts'

/** The size limit of a patch, which is held in memory. It is a multiple of the block size. */
const PATCH_BYTES_MAX = 16 << 20

/** The other replicas of a log. */
export interface OtherReplicasRecords {
  /** The other in-sync replicas, the best first. */
  holdersOf(log: PartitionLog): readonly number[]
  /**
   * Fetches whole batches, starting with the one that contains `offset`. Resolves to null if the broker returns none.
   */
  read(brokerId: number, log: PartitionLog, offset: number): Promise<Uint8Array | null>
}

export interface SegmentRepairsOptions {
  disk: Disk
  crc32c: Crc32c
  fileChanges: FileChanges
  replicas: OtherReplicasRecords
}

export class SegmentRepairs {
  readonly #options: SegmentRepairsOptions

  constructor(options: SegmentRepairsOptions) {
    this.#options = options
  }

  isPossible(log: PartitionLog): boolean {
    return this.#options.replicas.holdersOf(log).length > 0
  }

  /**
   * `checksums` are those of the segment as it was written, or null if it has none. Resolves to the broker that
   * supplied the records, or to null if the repair failed.
   */
  async repair(
    log: PartitionLog,
    segment: Segment,
    corruptions: readonly CorruptRange[],
    checksums: SegmentChecksums | null,
  ): Promise<number | null> {
    // Valid batches of the same length could still be other records.
    if (checksums === null && log.hasGaps) return null
    const file = await this.#options.disk.open(segment.path, 'read')
    try {
      for (const brokerId of this.#options.replicas.holdersOf(log)) {
        if (await this.#repairFrom(brokerId, log, segment, file, corruptions, checksums)) return brokerId
      }
      return null
    } finally {
      await file.close()
    }
  }

  async #repairFrom(
    brokerId: number,
    log: PartitionLog,
    segment: Segment,
    file: DiskFile,
    corruptions: readonly CorruptRange[],
    checksums: SegmentChecksums | null,
  ): Promise<boolean> {
    for (const corruption of checksums === null ? corruptions : corruptions.flatMap(inPieces)) {
      const patch = await this.#fetch(brokerId, log, segment, file, corruption, checksums === null)
      if (patch === null || !this.#fits(patch, corruption, checksums)) return false
      if (!(await this.#options.fileChanges.run(log, () => this.#write(segment, patch, corruption.from)))) return false
    }
    return true
  }

  /** Resolves to false if the segment is gone. Opening its file for writing would create it again. */
  async #write(segment: Segment, patch: Uint8Array, position: number): Promise<boolean> {
    if (segment.isGone) return false
    const file = await this.#options.disk.open(segment.path, 'write')
    try {
      await file.write(patch, position)
      await file.sync()
      return true
    } finally {
      await file.close()
    }
  }

  /**
   * Fetches the original bytes of a corrupt range. Resolves to null if the replica no longer has them, or has others.
   * `areBatches` says that the range consists of whole batches.
   */
  async #fetch(
    brokerId: number,
    log: PartitionLog,
    { baseOffset }: Segment,
    file: DiskFile,
    { from, to }: CorruptRange,
    areBatches: boolean,
  ): Promise<Uint8Array | null> {
    const start = await batchAt(file, baseOffset, from)
    if (to - start.position > 2 * PATCH_BYTES_MAX) return null
    const batches: Uint8Array[] = []
    let { position, offset } = start
    while (position < to) {
      const records = await this.#options.replicas.read(brokerId, log, offset)
      if (records === null) return null
      const view = new DataView(records.buffer, records.byteOffset, records.length)
      for (let at = 0; at < records.length && position < to; ) {
        const batch = records.subarray(at, at + batchBytes(view, at))
        if (!isBatchIntact(batch, this.#options.crc32c) || batchLastOffset(view, at) < offset) return null
        batches.push(batch)
        offset = batchLastOffset(view, at) + 1
        at += batch.length
        position += batch.length
      }
    }
    if (areBatches && (start.position !== from || position !== to)) return null
    const bytes = Buffer.concat(batches)
    return bytes.subarray(from - start.position, to - start.position)
  }

  #fits(patch: Uint8Array, { from, to }: CorruptRange, checksums: SegmentChecksums | null): boolean {
    if (patch.length !== to - from) return false
    for (let at = 0; checksums !== null && at < patch.length; at += BLOCK_BYTES) {
      const length = Math.min(BLOCK_BYTES, patch.length - at)
      if (this.#options.crc32c(patch, at, length, 0) !== checksums.blocks[(from + at) / BLOCK_BYTES]) return false
    }
    return true
  }
}

/**
 * Finds the start of the batch that contains `position`, and an offset to fetch it from. All earlier batches must be
 * intact.
 */
async function batchAt(
  file: DiskFile,
  baseOffset: number,
  position: number,
): Promise<{ position: number; offset: number }> {
  const start = { position: 0, offset: baseOffset }
  for await (const { position: from, length, lastOffset } of batchHeaders(file, 0, position)) {
    if (from + length > position) break
    start.position = from + length
    start.offset = lastOffset + 1
  }
  return start
}

/** `from` must be the start of a block. */
function inPieces({ from, to }: CorruptRange): CorruptRange[] {
  const pieces: CorruptRange[] = []
  for (let at = from; at < to; at += PATCH_BYTES_MAX) pieces.push({ from: at, to: Math.min(to, at + PATCH_BYTES_MAX) })
  return pieces
}
