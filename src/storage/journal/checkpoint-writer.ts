// Writes a shard's checkpoints: a base into one slot, then deltas after it. When the deltas outgrow the base, a new
// base goes into the other slot. Both files of a slot get the same bytes.
//
// Owner: the shard. One part is written at a time: in pieces, its header last, then an fsync. So the event loop never
// stalls for longer than one piece takes to encode. A failed write leaves an incomplete part, at which recovery stops.

import { LIMITS } from '../../base/config/limits.ts'
import type { Crc32c } from '../../base/lib/crc32c.ts'
import type { Disk, DiskFile } from '../../base/lib/env.ts'
import { openToOverwrite } from '../../base/lib/files.ts'
import { CHECKPOINT_COPIES, CHECKPOINT_SLOTS, checkpointPath } from './checkpoint.ts'
import {
  encodeKey,
  encodePartHeader,
  encodeRow,
  PART_BASE,
  PART_DELTA,
  PART_HEADER_BYTES,
  PART_VERSION,
  type PartHeader,
  type PartitionKey,
  REMOVED_BYTES,
  rowBytes,
  versionFor,
} from './checkpoint-part.ts'
import type { PartitionCheckpoint } from './checkpoint-row.ts'
import { shardsField } from './shard-count.ts'

/** A snapshot of the rows, read one by one while the logs go on changing, and the partitions that were removed. */
export interface CheckpointRows {
  /** Returns null after the last row. */
  next(): PartitionCheckpoint | null
  readonly removed: readonly PartitionKey[]
}

export interface CheckpointWriterOptions {
  disk: Disk
  directory: string
  shard: number
  /** The shard's position among those of its log directory, and their number. */
  position: number
  shards: number
  runEpoch: number
  /**
   * The generation and slot of the checkpoint that recovery read, which must not be overwritten; 0 and -1 if there was
   * none.
   */
  lastGeneration: number
  lastSlot: number
  /** A new base is due when the deltas exceed both this size and that of their base. */
  deltaBytesMin: number
  checksum: Crc32c
}

export class CheckpointWriter {
  readonly #options: CheckpointWriterOptions
  #generation: number
  #slot: number
  /** The file position of the next delta. */
  #end = 0
  #baseBytes = 0
  /** The number of shards that the next part records, and the one that the current slot has. */
  #shards: number
  #shardsOfSlot: number
  bytesWritten = 0
  basesWritten = 0

  constructor(options: CheckpointWriterOptions) {
    this.#options = options
    this.#generation = options.lastGeneration
    this.#slot = options.lastSlot
    this.#shards = options.shards
    this.#shardsOfSlot = options.shards
  }

  /** The log directory has that many shards from the next part on. Only its first shard is told. */
  countShards(shards: number): void {
    this.#shards = shards
  }

  /** The generation of the last durable part. */
  get generation(): number {
    return this.#generation
  }

  /** Whether the next part must have every partition. Each run begins with a base, and so does a new count. */
  get isBaseDue(): boolean {
    const deltaBytes = this.#end - this.#baseBytes
    if (this.#end === 0 || this.#shards !== this.#shardsOfSlot) return true
    return deltaBytes > Math.max(this.#baseBytes, this.#options.deltaBytesMin)
  }

  /**
   * Resolves when the checkpoint is durable. `rows` has every partition for a base, else those that changed. Every
   * journal write before `unsyncedSequence` is fsynced.
   */
  async write(
    replayFromSequence: number,
    unsyncedSequence: number,
    rows: CheckpointRows,
    isBase = this.isBaseDue,
  ): Promise<void> {
    const { disk, directory, shard } = this.#options
    if (isBase) this.#shardsOfSlot = this.#shards
    const slot = isBase ? (this.#slot + 1) % CHECKPOINT_SLOTS : this.#slot
    const start = isBase ? 0 : this.#end
    const files = await Copies.open((copy) => {
      const path = checkpointPath(directory, shard, slot, copy)
      return isBase ? openToOverwrite(disk, path) : disk.open(path, 'write')
    })
    try {
      const body = new Body(files, start + PART_HEADER_BYTES, this.#options.checksum)
      await body.write(rows)
      const header = encodePartHeader(
        this.#header(isBase, replayFromSequence, unsyncedSequence, body),
        this.#options.checksum,
      )
      await files.each((file) => file.write(header, start))
      await files.each((file) => file.sync())
      if (isBase) await disk.syncDirectory(directory)
      this.#end = body.position
    } finally {
      await files.each((file) => file.close())
    }
    this.#generation++
    this.bytesWritten += (this.#end - start) * CHECKPOINT_COPIES
    if (!isBase) return
    this.#slot = slot
    this.#baseBytes = this.#end
    this.basesWritten++
  }

  /**
   * Removes the checkpoints of a shard that has ended. The older slot goes first, because it may have rows of logs that
   * other shards have appended to since.
   */
  async remove(): Promise<void> {
    const { disk, directory, shard } = this.#options
    for (const slot of [(this.#slot + 1) % CHECKPOINT_SLOTS, this.#slot]) {
      for (let copy = 0; copy < CHECKPOINT_COPIES; copy++)
        await disk.remove(checkpointPath(directory, shard, slot, copy))
      await disk.syncDirectory(directory)
    }
  }

  #header(isBase: boolean, replayFromSequence: number, unsyncedSequence: number, body: Body): PartHeader {
    const { runEpoch, shard, position } = this.#options
    return {
      kind: isBase ? PART_BASE : PART_DELTA,
      version: body.version,
      generation: this.#generation + 1,
      replayFromSequence,
      unsyncedSequence,
      bodyBytes: body.byteLength,
      bodyChecksum: body.checksum,
      runEpoch,
      shard,
      shards: shardsField(position, this.#shardsOfSlot),
      rows: body.rows,
      removed: body.removed,
    }
  }
}

/** The files of a slot. */
class Copies {
  readonly #files: readonly DiskFile[]

  static async open(openCopy: (copy: number) => Promise<DiskFile>): Promise<Copies> {
    const files: DiskFile[] = []
    const copies = new Copies(files)
    try {
      for (let copy = 0; copy < CHECKPOINT_COPIES; copy++) files.push(await openCopy(copy))
    } catch (error) {
      await copies.each((file) => file.close())
      throw error
    }
    return copies
  }

  private constructor(files: readonly DiskFile[]) {
    this.#files = files
  }

  async each(action: (file: DiskFile) => Promise<void>): Promise<void> {
    await Promise.all(this.#files.map(action))
  }
}

/** Writes the body of a part, piece by piece. */
class Body {
  readonly #files: Copies
  readonly #crc: Crc32c
  #piece = new Uint8Array(LIMITS.checkpointPieceBytes)
  #view = new DataView(this.#piece.buffer)
  #filled = 0
  /** The file position after the bytes written so far. */
  position: number
  byteLength = 0
  checksum = 0
  rows = 0
  version = PART_VERSION
  removed = 0

  constructor(files: Copies, position: number, checksum: Crc32c) {
    this.#files = files
    this.#crc = checksum
    this.position = position
  }

  async write(rows: CheckpointRows): Promise<void> {
    for (let row = rows.next(); row !== null; row = rows.next()) {
      const bytes = rowBytes(row)
      if (!this.#hasRoom(bytes)) await this.#makeRoom(bytes)
      this.#filled = encodeRow(this.#view, this.#filled, row)
      this.version = Math.max(this.version, versionFor(row))
      this.rows++
    }
    for (const key of rows.removed) {
      if (!this.#hasRoom(REMOVED_BYTES)) await this.#makeRoom(REMOVED_BYTES)
      encodeKey(this.#view, this.#filled, key)
      this.#filled += REMOVED_BYTES
      this.removed++
    }
    await this.#flush()
  }

  #hasRoom(bytes: number): boolean {
    return this.#filled + bytes <= this.#piece.length
  }

  async #makeRoom(bytes: number): Promise<void> {
    await this.#flush()
    if (bytes <= this.#piece.length) return
    this.#piece = new Uint8Array(bytes)
    this.#view = new DataView(this.#piece.buffer)
  }

  async #flush(): Promise<void> {
    if (this.#filled === 0) return
    this.checksum = this.#crc(this.#piece, 0, this.#filled, this.checksum)
    const piece = this.#piece.subarray(0, this.#filled)
    await this.#files.each((file) => file.write(piece, this.position))
    this.position += this.#filled
    this.byteLength += this.#filled
    this.#filled = 0
  }
}
