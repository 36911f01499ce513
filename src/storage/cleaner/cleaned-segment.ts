// The segment that compaction writes to replace one or several: `<base>.log.cleaned`, which no reader opens, and its
// indexes. Nothing is written as long as the output equals the single segment that it would replace.
import { LIMITS } from '../../base/config/limits.ts'
import type { Disk, DiskFile } from '../../base/lib/env.ts'
import { batchBaseOffset, batchCrc, batchLastOffset, batchMaxTimestamp } from '../../base/wire/record-batch.ts'
import { Writer } from '../../base/wire/writer.ts'
import type { LogIdentity } from '../log/identity.ts'
import { Segment } from '../log/segment/segment.ts'
import { cleanedPath } from './segment-swap.ts'

/** The offset index has 31 bits for a position. */
const SEGMENT_BYTES_MAX = 2 ** 31 - 1

export class CleanedSegment {
  readonly #disk: Disk
  readonly #intervalBytes: number
  readonly #bufferBytes: number
  /** The size and indexes of the output so far. */
  readonly segment: Segment
  /** The segment that the output still equals; null from the first difference on. */
  #original: DiskFile | null
  /** The unchanged start of the original, which has yet to be copied. */
  #prefix: { readonly file: DiskFile; readonly bytes: number } | null = null
  #file: DiskFile | null = null
  readonly #buffer = new Writer()
  writtenBytes = 0
  #syncedBytes = 0
  /**
   * The output exceeds the largest segment size, since a cleaned batch may be larger than before. The old segments then
   * stay.
   */
  isTooLong = false

  /** `original` is the file of the segment to replace, or null if there are several. */
  constructor(
    disk: Disk,
    identity: LogIdentity,
    baseOffset: number,
    indexIntervalBytes: number,
    bufferBytes: number,
    original: DiskFile | null,
  ) {
    this.#disk = disk
    this.#intervalBytes = indexIntervalBytes
    this.#bufferBytes = bufferBytes
    this.segment = new Segment(identity, baseOffset, 0)
    this.#original = original
  }

  /** Whether the output equals the original, so that no swap is needed. */
  get isSame(): boolean {
    return this.#original !== null
  }

  /** Appends the next cleaned batch; null if it was removed. */
  append(batch: Uint8Array | null, isSame: boolean): void {
    if (!isSame) this.#differ()
    if (batch === null) return
    this.isTooLong ||= this.segment.appendedBytes + batch.length > SEGMENT_BYTES_MAX
    if (this.isTooLong) return
    const view = new DataView(batch.buffer, batch.byteOffset, batch.byteLength)
    const measures = {
      baseOffset: batchBaseOffset(view, 0),
      length: batch.length,
      maxTimestamp: batchMaxTimestamp(view, 0),
      crc: batchCrc(view, 0) | 0,
    }
    this.segment.append(batchLastOffset(view, 0), measures, this.#intervalBytes)
    if (!this.isSame) this.#buffer.writeRaw(batch)
  }

  /** Writes the buffered batches once the buffer is full. */
  async flush(): Promise<void> {
    if (this.#buffer.mark >= this.#bufferBytes) await this.#write()
  }

  /**
   * Resolves when the segment's bytes and indexes are durable, as those of any sealed segment. Their names are not yet.
   */
  async finish(): Promise<void> {
    const { segment } = this
    segment.seal()
    await this.#write()
    await this.#file!.sync()
    await this.close()
    await this.#writeIndex('index', segment.offsetIndex!.encode(0))
    await this.#writeIndex('timeindex', segment.timeIndex!.encode(0))
  }

  async close(): Promise<void> {
    const file = this.#file
    this.#file = null
    await file?.close()
  }

  #differ(): void {
    if (this.#original === null) return
    this.#prefix = { file: this.#original, bytes: this.segment.appendedBytes }
    this.#original = null
  }

  async #write(): Promise<void> {
    this.#file ??= await this.#open('log')
    if (this.#prefix !== null) await this.#copyPrefix(this.#prefix)
    this.#prefix = null
    await this.#append(this.#buffer.written())
    this.#buffer.rewind()
  }

  async #copyPrefix({ file, bytes }: { readonly file: DiskFile; readonly bytes: number }): Promise<void> {
    const piece = new Uint8Array(Math.min(this.#bufferBytes, bytes))
    while (this.writtenBytes < bytes) {
      const read = await file.read(piece.subarray(0, bytes - this.writtenBytes), this.writtenBytes)
      if (read === 0) throw new Error(`${file.path}: ends at ${this.writtenBytes}, and had ${bytes} bytes`)
      await this.#append(piece.subarray(0, read))
    }
  }

  /** One fsync of a whole segment would hold up the acknowledgements on its disk. */
  async #append(bytes: Uint8Array): Promise<void> {
    await this.#file!.write(bytes, this.writtenBytes)
    this.writtenBytes += bytes.length
    if (this.writtenBytes - this.#syncedBytes < LIMITS.backgroundPieceBytes) return
    await this.#file!.sync()
    this.#syncedBytes = this.writtenBytes
  }

  async #writeIndex(kind: 'index' | 'timeindex', bytes: Uint8Array): Promise<void> {
    const file = await this.#open(kind)
    try {
      await file.write(bytes, 0)
      await file.sync()
    } finally {
      await file.close()
    }
  }

  /** Truncates the file, because an aborted pass may have left one. */
  async #open(kind: 'log' | 'index' | 'timeindex'): Promise<DiskFile> {
    const { identity, baseOffset } = this.segment
    const file = await this.#disk.open(cleanedPath(identity.directory, baseOffset, kind), 'write')
    await file.truncate(0)
    return file
  }
}
