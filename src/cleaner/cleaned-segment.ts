// The segment that compaction writes in place of one or several: under a name that nobody reads, `<base>.log.cleaned`, and
// with its indexes. While all that comes is as it was in the one segment that it stands for, nothing is written.
import type { Disk, DiskFile } from '../lib/env.ts'
import type { LogIdentity } from '../log/identity.ts'
import { Segment } from '../log/segment/segment.ts'
import { batchBaseOffset, batchLastOffset, batchMaxTimestamp } from '../wire/record-batch.ts'
import { Writer } from '../wire/writer.ts'
import { cleanedPath } from './segment-swap.ts'

/** Its index counts in 31 bits. */
const SEGMENT_BYTES_MAX = 2 ** 31 - 1

export class CleanedSegment {
  readonly #disk: Disk
  readonly #intervalBytes: number
  readonly #bufferBytes: number
  /** What it has so far. */
  readonly segment: Segment
  /** The segment that all of it is still the same as; null from the first difference on. */
  #original: DiskFile | null
  /** Of that, what is still to be copied. */
  #prefix: { readonly file: DiskFile; readonly bytes: number } | null = null
  #file: DiskFile | null = null
  readonly #buffer = new Writer()
  writtenBytes = 0
  /** Longer than a segment can be: what is left of a batch may take more than it did. Those that are there stay. */
  isTooLong = false

  /** `original`: of the one segment that it is to replace; null of several. */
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

  /** The segment that it was to replace is as it should be. */
  get isSame(): boolean {
    return this.#original !== null
  }

  /** What is left of the next batch; null: nothing. */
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
    }
    this.segment.append(batchLastOffset(view, 0), measures, this.#intervalBytes)
    if (!this.isSame) this.#buffer.writeRaw(batch)
  }

  /** Writes what was appended, once that is worth it. */
  async flush(): Promise<void> {
    if (this.#buffer.mark >= this.#bufferBytes) await this.#write()
  }

  /** Its bytes are durable when it resolves; its name is not, nor what can be made again. */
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
    await this.#file.write(this.#buffer.written(), this.writtenBytes)
    this.writtenBytes += this.#buffer.mark
    this.#buffer.rewind()
  }

  async #copyPrefix({ file, bytes }: { readonly file: DiskFile; readonly bytes: number }): Promise<void> {
    const piece = new Uint8Array(Math.min(this.#bufferBytes, bytes))
    while (this.writtenBytes < bytes) {
      const read = await file.read(piece.subarray(0, bytes - this.writtenBytes), this.writtenBytes)
      if (read === 0) throw new Error(`${file.path}: ends at ${this.writtenBytes}, and had ${bytes} bytes`)
      await this.#file!.write(piece.subarray(0, read), this.writtenBytes)
      this.writtenBytes += read
    }
  }

  async #writeIndex(kind: 'index' | 'timeindex', bytes: Uint8Array): Promise<void> {
    const file = await this.#open(kind)
    try {
      await file.write(bytes, 0)
    } finally {
      await file.close()
    }
  }

  /** One of a pass that was broken off may be there. */
  async #open(kind: 'log' | 'index' | 'timeindex'): Promise<DiskFile> {
    const { identity, baseOffset } = this.segment
    const file = await this.#disk.open(cleanedPath(identity.directory, baseOffset, kind), 'write')
    await file.truncate(0)
    return file
  }
}
