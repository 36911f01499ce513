// Separates the intact batches of a segment file from its damage. Unlike a walk (segment-walk.ts), a scan goes on after
// a bad batch: it searches for the next intact one.
//
// No CRC covers a batch's base offset. So a batch that does not begin where the one before it ends, in offsets or
// in bytes, needs the confirmation of the batch after it. That also keeps the search from taking a batch within a
// record's value.
import type { Crc32c } from '../../../base/lib/crc32c.ts'
import { type Readable, readAround } from '../../../base/lib/read-around.ts'
import { SECTOR_BYTES } from '../../../base/lib/units.ts'
import type { OffsetRange } from '../../../base/model/damage.ts'
import {
  BATCH_HEADER_BYTES,
  BATCH_MAGIC,
  BATCH_OVERHEAD_BYTES,
  batchBaseOffset,
  batchBytes,
  batchCrc,
  batchLastOffset,
  batchMagic,
  isBatchIntactAt,
} from '../../../base/wire/record-batch.ts'
import type { CorruptRange } from '../segment/segment.ts'

/** Validating this many bytes takes well under a millisecond, so a scan delays no tick. */
const WINDOW_BYTES = 256 << 10
/** A batch's CRC covers its bytes from here on. */
const CRC_FROM = 21
const MAGIC_AT = 16

export interface ScanRules {
  readonly crc32c: Crc32c
  /** The scan begins with the batch at this position. */
  readonly position: number
  /** The size that the file should have. */
  readonly size: number
  /** The offsets that these bytes should hold. `to` is Infinity if it is unknown. */
  readonly offsets: OffsetRange
  /** Whether it is no damage if these offsets are missing. */
  mayLack(from: number, to: number): boolean
  /** No batch that begins in these bytes is taken, whatever its CRC says. */
  readonly suspectRanges?: readonly CorruptRange[]
}

/** Bytes that hold no intact batch, and the offsets that are missing there. Either may be empty. */
export interface ScannedDamage {
  readonly bytes: CorruptRange
  readonly offsets: OffsetRange
}

export interface ScanVisitor {
  /** The batch's bytes are valid until the call has ended. */
  onBatch(batch: Uint8Array, view: DataView, at: number, position: number): Promise<void> | undefined
  onDamage(damage: ScannedDamage): Promise<void> | undefined
  /** The scan ends early once this returns true. */
  isDone?(): boolean
}

export function scanSegment(file: Readable, rules: ScanRules, visitor: ScanVisitor): Promise<void> {
  return new SegmentScan(file, rules, visitor).run()
}

class SegmentScan {
  readonly #file: Readable
  readonly #window: FileWindow
  readonly #rules: ScanRules
  readonly #visitor: ScanVisitor
  #position: number
  /** The position and the offset at which the last intact batch ends. */
  #intactEnd: number
  #nextOffset: number

  constructor(file: Readable, rules: ScanRules, visitor: ScanVisitor) {
    this.#file = file
    this.#window = new FileWindow(file, rules.size)
    this.#rules = rules
    this.#visitor = visitor
    this.#position = rules.position
    this.#intactEnd = rules.position
    this.#nextOffset = rules.offsets.from
  }

  async run(): Promise<void> {
    const window = this.#window
    while (this.#position + BATCH_HEADER_BYTES <= window.fileEnd) {
      if (this.#visitor.isDone?.()) return
      const position = this.#position
      if (!window.has(position, BATCH_HEADER_BYTES)) {
        await window.load(position, BATCH_HEADER_BYTES)
        continue
      }

      const length = this.#lengthAt(position)
      const withNextHeader = length + BATCH_HEADER_BYTES
      if (length === 0) this.#position = window.nextCandidate(position + 1)
      else if (window.has(position, withNextHeader)) {
        const visiting = this.#judge(position, length)
        if (visiting !== undefined) await visiting
      } else if (length <= WINDOW_BYTES || (await this.#hasRightCrc(position, length))) {
        await window.load(position, withNextHeader)
      } else this.#position++
    }
    await this.#reportUpTo(this.#rules.size, this.#rules.offsets.to)
  }

  /** Returns the length of the batch that may begin at the position, or 0 if none can. */
  #lengthAt(position: number): number {
    const { view, fileEnd } = this.#window
    const at = this.#window.indexOf(position)
    const length = batchBytes(view, at)
    if (batchMagic(view, at) !== BATCH_MAGIC || length < BATCH_HEADER_BYTES || length > fileEnd - position) return 0

    // The search meets many bytes that look like a length, and their offsets spare it the CRC.
    const baseOffset = batchBaseOffset(view, at)
    const isPlausible = baseOffset >= this.#nextOffset && baseOffset < this.#rules.offsets.to
    return position === this.#intactEnd || (isPlausible && Number.isSafeInteger(baseOffset)) ? length : 0
  }

  /** Takes or skips the batch, which is in the window together with the next header. */
  #judge(position: number, length: number): Promise<void> | undefined {
    const { bytes, view } = this.#window
    const { crc32c, offsets, suspectRanges } = this.#rules
    const at = this.#window.indexOf(position)
    const baseOffset = batchBaseOffset(view, at)
    const endOffset = batchLastOffset(view, at) + 1
    const end = position + length
    if (!isBatchIntactAt(bytes, view, at, length, crc32c)) {
      this.#position = this.#offsetAt(end) === endOffset ? end : position + 1
      return undefined
    }

    this.#position = end
    const isWithin = baseOffset >= this.#nextOffset && endOffset > baseOffset && endOffset <= offsets.to
    if (!isWithin || suspectRanges?.some(({ from, to }) => from <= position && position < to)) return undefined
    const isJump = baseOffset > this.#nextOffset || position > this.#intactEnd
    if (isJump && !this.#isJumpConfirmed(position, end, baseOffset, endOffset)) return undefined

    const reporting = this.#reportUpTo(position, baseOffset)
    this.#intactEnd = end
    this.#nextOffset = endOffset
    const batch = bytes.subarray(at, at + length)
    if (reporting === undefined) return this.#visitor.onBatch(batch, view, at, position)
    return reporting.then(() => this.#visitor.onBatch(batch, view, at, position))
  }

  #isJumpConfirmed(position: number, end: number, baseOffset: number, endOffset: number): boolean {
    const followingOffset = this.#offsetAt(end)
    if (followingOffset === endOffset) return true

    // A zeroed sector that ends within the base offset lowers it, and leaves the rest of the batch intact.
    const followsBadBytes = position > this.#intactEnd
    if (followsBadBytes && SECTOR_BYTES - (position % SECTOR_BYTES) < BATCH_OVERHEAD_BYTES) return false

    const isExplained = this.#rules.mayLack(this.#nextOffset, baseOffset)
    if (followingOffset < endOffset) {
      if (followingOffset < this.#nextOffset) return isExplained
      // Either of the two batches may have the wrong offset, so the search goes on within the second.
      if (isExplained) this.#position++
      return false
    }
    if (!followsBadBytes) return isExplained
    const isLast = end >= this.#window.fileEnd
    return isLast || (followingOffset > endOffset && this.#rules.mayLack(endOffset, followingOffset))
  }

  /** Returns the offset at which the segment goes on at the position, or NaN if no header is there. */
  #offsetAt(position: number): number {
    const { view, fileEnd } = this.#window
    if (position >= this.#rules.size) return this.#rules.offsets.to
    const at = this.#window.indexOf(position)
    const isHeader = position + BATCH_HEADER_BYTES <= fileEnd && batchMagic(view, at) === BATCH_MAGIC
    return isHeader ? batchBaseOffset(view, at) : Number.NaN
  }

  /** Reports what is missing between the last intact batch and this place, if anything is. */
  #reportUpTo(position: number, offset: number): Promise<void> | undefined {
    const from = this.#nextOffset
    const hasBadBytes = position > this.#intactEnd
    if (!hasBadBytes && (offset === from || !Number.isFinite(offset) || this.#rules.mayLack(from, offset))) {
      return undefined
    }
    return this.#visitor.onDamage({ bytes: { from: this.#intactEnd, to: position }, offsets: { from, to: offset } })
  }

  #hasRightCrc(position: number, length: number): Promise<boolean> {
    const window = this.#window
    const crc = batchCrc(window.view, window.indexOf(position))
    return hasRightCrc(this.#file, { from: position, to: position + length }, crc, this.#rules.crc32c)
  }
}

/** Checks the batch in these bytes in pieces, so that a damaged length allocates nothing. */
export async function hasRightCrc(
  file: Readable,
  bytes: CorruptRange,
  expected: number,
  crc32c: Crc32c,
): Promise<boolean> {
  const buffer = new Uint8Array(Math.min(WINDOW_BYTES, Math.max(0, bytes.to - bytes.from)))
  let crc = 0
  for (let from = bytes.from + CRC_FROM; from < bytes.to; from += WINDOW_BYTES) {
    const piece = buffer.subarray(0, Math.min(WINDOW_BYTES, bytes.to - from))
    if ((await readAround(file, piece, from)) < piece.length) return false
    crc = crc32c(piece, 0, piece.length, crc)
  }
  return crc >>> 0 === expected >>> 0
}

/** A part of the file in memory. */
class FileWindow {
  bytes = new Uint8Array(0)
  view = new DataView(this.bytes.buffer)
  /** This is the expected size of the file, until a read finds that the file is shorter. */
  fileEnd: number
  readonly #file: Readable
  #from = 0
  #to = 0

  constructor(file: Readable, size: number) {
    this.#file = file
    this.fileEnd = size
  }

  /** Whether the window has these bytes, as far as the file does. */
  has(position: number, length: number): boolean {
    return position >= this.#from && Math.min(position + length, this.fileEnd) <= this.#to
  }

  indexOf(position: number): number {
    return position - this.#from
  }

  /** Returns the next position that has the magic byte of a batch, or the first that the window cannot judge. */
  nextCandidate(position: number): number {
    const found = this.bytes.subarray(0, this.#to - this.#from).indexOf(BATCH_MAGIC, this.indexOf(position) + MAGIC_AT)
    return found < 0 ? Math.max(position, this.#to - MAGIC_AT) : this.#from + found - MAGIC_AT
  }

  async load(position: number, length: number): Promise<void> {
    const wanted = Math.max(0, Math.min(Math.max(length, WINDOW_BYTES), this.fileEnd - position))
    if (wanted > this.bytes.length) {
      this.bytes = new Uint8Array(wanted)
      this.view = new DataView(this.bytes.buffer)
    }
    const read = await readAround(this.#file, this.bytes.subarray(0, wanted), position)
    if (read < wanted) this.fileEnd = position + read
    this.#from = position
    this.#to = position + read
  }
}
