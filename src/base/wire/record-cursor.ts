// Iterates over the records of an uncompressed batch in place. Hot: one cursor is reset for each batch, and nothing is
// allocated.
//
// Invariant: every range that it exposes is within the batch. A record that claims otherwise is a DecodeError.

import { Reader } from './reader.ts'
import { BATCH_HEADER_BYTES, batchBytes, batchRecordCount } from './record-batch.ts'

/** The length of a null key or value. */
const NULL = -1
/** A header takes at least two bytes, for the lengths of its key and its value. */
const HEADER_BYTES_MIN = 2

export class RecordCursor {
  /** The start of the record, including its length, and the start of the next. */
  recordOffset = 0
  recordEnd = 0
  /** The bytes of the record after its length. */
  bodyLength = 0
  offsetDelta = 0
  timestampDelta = 0
  keyOffset = 0
  /** -1 for null. */
  keyLength = NULL
  valueOffset = 0
  /** -1 for null. */
  valueLength = NULL
  headerCount = 0
  headerKeyOffset = 0
  headerKeyLength = 0
  headerValueOffset = 0
  /** -1 for null. */
  headerValueLength = NULL

  private readonly reader = new Reader()
  private left = 0
  private headersLeft = 0
  private headersOffset = 0

  /** Begins at the batch whose first byte is at `at`; it must end by `end`. */
  reset(bytes: Uint8Array, view: DataView, at: number, end: number): void {
    const { reader } = this
    reader.reset(bytes, view, at, end, 0)
    reader.take(BATCH_HEADER_BYTES)
    const length = batchBytes(view, at)
    this.left = batchRecordCount(view, at)
    if (this.left < 0 || length < BATCH_HEADER_BYTES) reader.fail('negative length')
    if (at + length > end) reader.fail('truncated')
    reader.end = at + length
    this.recordEnd = reader.position
  }

  /** Moves to the next record. Returns false after the last, which must end the batch. */
  next(): boolean {
    const { reader } = this
    reader.position = this.recordEnd
    if (this.left === 0) {
      if (reader.remaining > 0) reader.fail('malformed record')
      return false
    }
    this.left--
    this.recordOffset = reader.position
    this.bodyLength = this.length(0)
    this.recordEnd = reader.position + this.bodyLength
    reader.take(1) // attributes: none are defined
    this.timestampDelta = reader.readVarlong()
    this.offsetDelta = reader.readVarint()
    this.keyLength = this.length(NULL)
    this.keyOffset = this.skip(this.keyLength)
    this.valueLength = this.length(NULL)
    this.valueOffset = this.skip(this.valueLength)
    this.headerCount = reader.readVarint()
    if (this.headerCount < 0) reader.fail('negative length')
    if (this.headerCount * HEADER_BYTES_MIN > this.recordEnd - reader.position) reader.fail('count beyond the bytes')
    this.headersOffset = reader.position
    this.headersLeft = this.headerCount
    while (this.nextHeader());
    if (reader.position !== this.recordEnd) reader.fail('malformed record')
    this.rewindHeaders()
    return true
  }

  /** Moves to before the record's first header. */
  rewindHeaders(): void {
    this.reader.position = this.headersOffset
    this.headersLeft = this.headerCount
  }

  /** Moves to the record's next header; false after the last. */
  nextHeader(): boolean {
    if (this.headersLeft === 0) return false
    this.headersLeft--
    this.headerKeyLength = this.length(0)
    this.headerKeyOffset = this.skip(this.headerKeyLength)
    this.headerValueLength = this.length(NULL)
    this.headerValueOffset = this.skip(this.headerValueLength)
    return true
  }

  /** The `ControlType` of a control batch's record, or -1 if its key is too short. */
  get controlType(): number {
    return this.keyLength >= 4 ? this.reader.view.getInt16(this.keyOffset + 2) : -1
  }

  private length(least: number): number {
    const length = this.reader.readVarint()
    if (length < least) this.reader.fail(length < NULL ? 'negative length' : 'null not allowed')
    if (length > this.reader.remaining) this.reader.fail('truncated')
    return length
  }

  /** Skips the bytes and returns where they begin. */
  private skip(length: number): number {
    const at = this.reader.position
    if (length > 0) this.reader.position = at + length
    return at
  }
}
