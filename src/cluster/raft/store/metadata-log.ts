// Stores the metadata log in `<log.dir>/__cluster_metadata-0`, in Apache Kafka's layout, so that Kafka's dump tool
// reads it.
//
// The control thread's quorum driver owns it, and makes one change at a time. It may be read meanwhile.
//
// Invariants: the log is whole batches without a gap, from offset 0 or from below a snapshot's end. Each write is
// fsynced before the next begins; log-scan.ts relies on this. A failed write or fsync is thrown and never retried.

import { assert } from '../../../base/lib/assert.ts'
import type { Crc32c } from '../../../base/lib/crc32c.ts'
import type { Disk, DiskFile } from '../../../base/lib/env.ts'
import { readSpareFile, replaceSmallFile } from '../../../base/lib/files.ts'
import { dirname, join } from '../../../base/lib/paths.ts'
import { readAround } from '../../../base/lib/read-around.ts'
import { ifUnreadable } from '../../../base/lib/unreadable.ts'
import { withFile } from '../../../base/lib/with-file.ts'
import { METADATA_PARTITION, METADATA_TOPIC } from '../../../base/model/ids.ts'
import { METADATA_TOPIC_ID } from '../../../base/model/uuid.ts'
import { batchBytes, batchLastOffset, batchLeaderEpoch } from '../../../base/wire/record-batch.ts'
import { LeaderEpochs } from '../../replication/leader-epochs.ts'
import { BatchPositions } from './batch-positions.ts'
import {
  areConsecutiveBatches,
  CorruptLogError,
  findLaterBatch,
  type OnBatch,
  type ScanState,
  scanSegment,
} from './log-scan.ts'
import { type OffsetRange, WrittenTogether } from './written-together.ts'

export const SEGMENT_NAME = /^\d{20}\.log$/
const SEGMENT_BYTES_MAX = 1024 * 1024 * 1024

export interface MetadataLogOptions {
  readonly disk: Disk
  readonly logDirectory: string
  readonly crc32c: Crc32c
  /** The epoch in quorum-state; Infinity if it is unknown. */
  readonly epochMax: number
  /** The end of the snapshot, or 0. Batches below it are validated but not handed over, and may be missing. */
  readonly replayFrom: number
  readonly segmentBytesMax?: number
}

/** Returns the directory of the log and of quorum-state. */
export function metadataDirectory(logDirectory: string): string {
  return join(logDirectory, `${METADATA_TOPIC}-${METADATA_PARTITION}`)
}

/** Lists the segments by rising offset. */
export async function segmentsIn(disk: Disk, directory: string): Promise<{ baseOffset: number; path: string }[]> {
  const names = (await disk.list(directory)).filter((name) => SEGMENT_NAME.test(name))
  return names.map((name) => ({ baseOffset: Number(name.slice(0, -'.log'.length)), path: join(directory, name) }))
}

export class MetadataLog {
  readonly directory: string
  private readonly disk: Disk
  private readonly crc32c: Crc32c
  private readonly segmentBytesMax: number
  /** Called when a read has found damage. The read is repeated afterwards. */
  mend: () => Promise<void> = () => Promise.resolve()
  private readonly position: ScanState
  readonly epochs = new LeaderEpochs()
  /**
   * This names the bytes that recovery has truncated, or is null. Recovery cannot tell a torn last write from damage.
   */
  discarded: { readonly path: string; readonly position: number; readonly bytes: number } | null = null
  private readonly replayFrom: number
  private file: DiskFile | null = null
  /** The segments in order. The last one is `file`. */
  private readonly segments: BatchPositions[] = []
  private readonly together: WrittenTogether
  /** The latest epoch in Kafka's `leader-epoch-checkpoint`. */
  private storedEpoch = -1
  /** The last read of `file`, which must end before the file is closed. */
  private reading: Promise<unknown> = Promise.resolve()

  private constructor(options: MetadataLogOptions) {
    this.disk = options.disk
    this.directory = metadataDirectory(options.logDirectory)
    this.position = { nextOffset: 0, lastEpoch: 0, epochMax: options.epochMax }
    this.replayFrom = options.replayFrom
    this.crc32c = options.crc32c
    this.segmentBytesMax = options.segmentBytesMax ?? SEGMENT_BYTES_MAX
    this.together = new WrittenTogether(options.disk, this.directory, options.crc32c)
  }

  /** Recovers the log: hands every batch over in order, truncates a torn tail, and fsyncs all of it. */
  static async open(options: MetadataLogOptions, onBatch: OnBatch): Promise<MetadataLog> {
    const log = new MetadataLog(options)
    try {
      await log.makeDirectory()
      await log.recover(onBatch)
    } catch (error) {
      await log.close()
      throw error
    }
    return log
  }

  /** The offset that the next record gets. */
  get endOffset(): number {
    return this.position.nextOffset
  }

  get lastEpoch(): number {
    return this.position.lastEpoch
  }

  /** Returns how many bytes of log a start would read after a snapshot that ends at `offset`. */
  bytesFrom(offset: number): number {
    const first = this.segments.findLastIndex(({ baseOffset }) => baseOffset <= offset)
    let bytes = 0
    for (const [i, segment] of this.segments.entries()) {
      if (i >= first) bytes += i === first ? segment.bytesFrom(offset) : segment.byteLength
    }
    return bytes
  }

  /**
   * Appends whole, validated batches at `endOffset`. They can be read once the promise resolves, and are durable after
   * `sync`.
   */
  async write(batches: Uint8Array): Promise<void> {
    const view = new DataView(batches.buffer, batches.byteOffset, batches.byteLength)
    let end = this.endOffset
    for (let at = 0; at < batches.length; at += batchBytes(view, at)) end = batchLastOffset(view, at) + 1
    if (this.newest.byteLength > 0 && this.newest.byteLength + batches.length > this.segmentBytesMax) await this.roll()
    assert(this.file !== null, 'an open log has a file')
    await this.together.begin(this.endOffset, end, batchBytes(view, 0) === batches.length)
    await this.file.write(batches, this.newest.byteLength)
    for (let at = 0; at < batches.length; at += batchBytes(view, at)) this.noteBatch(view, at)
  }

  async sync(): Promise<void> {
    assert(this.file !== null, 'an open log has a file')
    await this.file.sync()
  }

  /**
   * Writes Kafka's `leader-epoch-checkpoint` if there is a new epoch. The file is derived from the log, so its loss
   * costs nothing.
   */
  async storeEpochs(): Promise<void> {
    if (this.storedEpoch !== this.epochs.latest()) await this.writeEpochs()
  }

  /** The offset of the first record. */
  get startOffset(): number {
    return this.segments[0]!.baseOffset
  }

  /** Reads whole batches from the one that holds `offset` on: about `bytesMax`, and at least one. */
  async read(offset: number, bytesMax: number): Promise<Uint8Array> {
    const segment = this.segments.findLast(({ baseOffset }) => baseOffset <= offset)!
    const { from, to } = segment.stretchFrom(offset, bytesMax)
    const bytes = new Uint8Array(to - from)
    if (await this.readIntact(segment, bytes, from, offset)) return bytes
    await this.mend()
    if (await this.readIntact(segment, bytes, from, offset)) return bytes
    throw new CorruptLogError(
      this.pathOf(segment.baseOffset),
      from,
      `the batches from offset ${offset} on are not intact`,
    )
  }

  /** Resolves to false if the bytes are damaged, so that they reach no follower and no image. */
  private async readIntact(segment: BatchPositions, bytes: Uint8Array, from: number, offset: number): Promise<boolean> {
    const path = this.pathOf(segment.baseOffset)
    if (segment === this.newest) {
      const reading = readAround(this.file!, bytes, from)
      this.reading = reading.catch(() => undefined)
      await reading
    } else await withFile(this.disk, path, (file) => readAround(file, bytes, from)).catch(ifUnreadable(0))
    return areConsecutiveBatches(bytes, offset, this.crc32c)
  }

  /**
   * Truncates at `offset`, where a batch must begin. The newest segments are deleted first, so that a crash leaves no
   * hole.
   */
  async truncateTo(offset: number): Promise<void> {
    while (this.segments.length > 1 && this.newest.baseOffset >= offset) {
      await this.closeFile(this.file)
      await this.disk.remove(this.pathOf(this.segments.pop()!.baseOffset))
      await this.disk.syncDirectory(this.directory)
      this.file = await this.disk.open(this.pathOf(this.newest.baseOffset), 'write')
    }
    if (this.newest.truncateTo(offset)) {
      await this.file!.truncate(this.newest.byteLength)
      await this.file!.sync()
    }
    this.epochs.truncateFrom(offset)
    this.position.nextOffset = offset
    this.position.lastEpoch = Math.max(0, this.epochs.latest())
    await this.writeEpochs()
  }

  /** Truncates fully, after a durable snapshot has replaced the log. The log continues at `offset`. */
  async truncateFullyAt(offset: number, epoch: number): Promise<void> {
    await this.closeFile(this.file)
    this.file = null
    for (const { baseOffset } of this.segments.splice(0)) {
      await this.disk.remove(this.pathOf(baseOffset))
      await this.disk.syncDirectory(this.directory)
    }
    this.epochs.truncateFrom(0)
    this.position.nextOffset = offset
    this.position.lastEpoch = epoch
    await this.roll()
    await this.writeEpochs()
  }

  /**
   * Deletes the segments that end at or before `offset`, which a durable snapshot covers. It also rolls the active
   * segment, so that the next snapshot can delete that one.
   */
  async dropBefore(offset: number): Promise<void> {
    if (this.newest.byteLength > 0) await this.roll()
    while (this.segments.length > 1 && this.segments[1]!.baseOffset <= offset) {
      await this.disk.remove(this.pathOf(this.segments.shift()!.baseOffset))
      // Each deletion is fsynced, so that a later segment is never gone while an earlier one is still there.
      await this.disk.syncDirectory(this.directory)
    }
    this.epochs.truncateBefore(this.startOffset)
  }

  /** Lets `replace` give the segments new files. Everything must be fsynced, and nothing is written meanwhile. */
  async whileClosed(replace: () => Promise<void>): Promise<void> {
    await this.closeFile(this.file)
    this.file = null
    await replace()
    this.file = await this.disk.open(this.pathOf(this.newest.baseOffset), 'write')
  }

  async close(): Promise<void> {
    await this.closeFile(this.file)
    this.file = null
    await this.together.close()
  }

  private async makeDirectory(): Promise<void> {
    const { disk, directory } = this
    await disk.makeDirectory(directory)
    await disk.syncDirectory(dirname(directory))
    const path = join(directory, 'partition.metadata')
    if ((await readSpareFile(disk, path))?.includes(METADATA_TOPIC_ID)) return
    await replaceSmallFile(disk, path, `version: 0\ntopic_id: ${METADATA_TOPIC_ID}\n`)
  }

  private async recover(onBatch: OnBatch): Promise<void> {
    const together = await this.together.read()
    const segments = await segmentsIn(this.disk, this.directory)
    const whole: OnBatch = (bytes, view, at) => {
      this.noteBatch(view, at)
      if (batchLastOffset(view, at) >= this.replayFrom) onBatch(bytes, view, at)
    }
    if (segments.length === 0) this.position.nextOffset = this.replayFrom
    for (const [index, { baseOffset: base, path }] of segments.entries()) {
      if (index === 0 && base <= this.replayFrom) this.position.nextOffset = base
      if (base !== this.endOffset) {
        const what = index === 0 ? 'and no snapshot that reaches it' : 'the segment before it is missing'
        throw new CorruptLogError(path, 0, `its offset does not follow ${this.endOffset}: ${what}`)
      }
      await this.file?.close()
      this.file = await this.disk.open(path, 'write')
      this.segments.push(new BatchPositions(base))
      await scanSegment(this.file, this.position, this.crc32c, whole)
      await this.truncateTornTail(this.file, index === segments.length - 1, together)
    }
    if (this.file === null) await this.roll()
    if (this.endOffset < this.replayFrom) {
      throw new CorruptLogError(
        this.directory,
        0,
        `the log ends at ${this.endOffset}, the snapshot at ${this.replayFrom}`,
      )
    }
  }

  private async truncateTornTail(file: DiskFile, isLast: boolean, together: OffsetRange | null): Promise<void> {
    const { endOffset } = this
    const { byteLength } = this.newest
    const size = await file.size()
    if (byteLength < size) {
      const isTogether = together !== null && together.from <= endOffset && endOffset < together.to
      const offsetMin = isTogether ? together.to : endOffset
      const later = isLast ? await findLaterBatch(file, byteLength + 1, offsetMin, this.crc32c) : byteLength
      if (later >= 0) {
        const what = `a batch at offset ${endOffset} was written whole, as more was written after it`
        throw new CorruptLogError(file.path, byteLength, what)
      }
      this.discarded = { path: file.path, position: byteLength, bytes: size - byteLength }
      await file.truncate(byteLength)
    }
    // The fsync is needed without a truncation too: the last process may have died between a write and its fsync.
    await file.sync()
  }

  /** Begins a new segment. Everything before it is already fsynced. */
  private async roll(): Promise<void> {
    const before = this.file
    this.file = await this.disk.open(this.pathOf(this.endOffset), 'new')
    this.segments.push(new BatchPositions(this.endOffset))
    await this.closeFile(before)
    await this.disk.syncDirectory(this.directory)
  }

  private async closeFile(file: DiskFile | null): Promise<void> {
    await this.reading
    await file?.close()
  }

  private get newest(): BatchPositions {
    return this.segments.at(-1)!
  }

  private async writeEpochs(): Promise<void> {
    await replaceSmallFile(this.disk, join(this.directory, 'leader-epoch-checkpoint'), this.epochs.encode())
    this.storedEpoch = this.epochs.latest()
  }

  /** Notes a batch at the end of the newest segment. */
  private noteBatch(view: DataView, at: number): void {
    const epoch = batchLeaderEpoch(view, at)
    this.newest.add(this.endOffset, batchBytes(view, at))
    this.epochs.assign(epoch, this.endOffset)
    this.position.nextOffset = batchLastOffset(view, at) + 1
    this.position.lastEpoch = epoch
  }

  private pathOf(baseOffset: number): string {
    return join(this.directory, `${String(baseOffset).padStart(20, '0')}.log`)
  }
}
