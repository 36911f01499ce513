// Writes the protocol's types into a region of memory that can grow. One thread owns it. Hot: it allocates only to
// grow, and for non-ASCII text.
//
// Invariants: start <= position <= end <= bytes.length. Growing may move the region, so a position to return to is kept
// as a mark, which is a distance from `start`.

import { assert } from '../lib/assert.ts'
import { setInt64, TWO_32 } from '../lib/int64.ts'
import { ZERO_UUID } from '../model/uuid.ts'
import { type InternTable, noNames, noUuids } from './intern.ts'
import { encodeText } from './text.ts'
import { setUuid, UUID_BYTES } from './uuid.ts'

const START_BYTES = 512
/** The largest region that `rewind` keeps for the next message. */
const KEPT_BYTES_MAX = 1 << 20
const zeroUuid = new DataView(new ArrayBuffer(UUID_BYTES))

/** The records of a message. Their other members are a contract between their creator and `appendRecords`. */
export interface RecordsSource {
  readonly byteLength: number
}

export class Writer {
  bytes: Uint8Array
  view: DataView
  start = 0
  position = 0
  end: number
  private readonly names: InternTable
  /** It has the bytes of known topic ids, which then need no decoding. */
  uuids: InternTable

  constructor(
    bytes: Uint8Array = new Uint8Array(START_BYTES),
    names: InternTable = noNames,
    uuids: InternTable = noUuids,
  ) {
    this.names = names
    this.uuids = uuids
    this.bytes = bytes
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
    this.end = bytes.length
  }

  /** `view` spans the same memory as `bytes`. */
  reset(bytes: Uint8Array, view: DataView, offset: number, end: number): void {
    assert(offset >= 0 && offset <= end && end <= bytes.length, 'a region lies in its arena')
    assert(view.byteLength >= end, 'the view spans the region')
    this.bytes = bytes
    this.view = view
    this.start = offset
    this.position = offset
    this.end = end
  }

  /** Starts over in the same region, or in a new small one if a very long message has made it large. */
  rewind(): void {
    if (this.end - this.start > KEPT_BYTES_MAX) {
      const { buffer } = new Uint8Array(START_BYTES)
      this.reset(new Uint8Array(buffer), new DataView(buffer), 0, START_BYTES)
    }
    this.position = this.start
  }

  /** Returns the written bytes, without copying them. */
  written(): Uint8Array {
    return this.bytes.subarray(this.start, this.position)
  }

  get mark(): number {
    return this.position - this.start
  }

  /**
   * Makes room for `bytesMin` more bytes: sets bytes, view, start, position and end to a larger region that holds
   * everything written since `start`. This implementation allocates a new array; subclasses override it.
   */
  protected grow(bytesMin: number): void {
    const used = this.position - this.start
    const bytes = new Uint8Array(Math.max(used * 2, used + bytesMin, 64))
    bytes.set(this.written())
    this.bytes = bytes
    this.view = new DataView(bytes.buffer)
    this.start = 0
    this.position = used
    this.end = bytes.length
  }

  /** Appends the source's bytes, whose length has been written already. Subclasses override it. */
  protected appendRecords(source: RecordsSource): void {
    assert(ArrayBuffer.isView(source), 'this writer takes records as bytes')
    this.writeRaw(source as Uint8Array)
  }

  /** The response has this nonzero error code. Subclasses that count errors override it. */
  noteError(_code: number): void {}

  /** Moves past `length` bytes for the caller to fill and returns where they begin. */
  reserve(length: number): number {
    if (this.position + length > this.end) {
      this.grow(length)
      assert(this.position + length <= this.end, 'growing made room')
    }
    const at = this.position
    this.position = at + length
    return at
  }

  patchInt32(mark: number, value: number): void {
    this.view.setInt32(this.start + mark, value)
  }

  writeBool(value: boolean): void {
    const at = this.reserve(1)
    this.view.setInt8(at, value ? 1 : 0)
  }

  writeInt8(value: number): void {
    const at = this.reserve(1)
    this.view.setInt8(at, value)
  }

  writeInt16(value: number): void {
    const at = this.reserve(2)
    this.view.setInt16(at, value)
  }

  writeUint16(value: number): void {
    const at = this.reserve(2)
    this.view.setUint16(at, value)
  }

  writeInt32(value: number): void {
    const at = this.reserve(4)
    this.view.setInt32(at, value)
  }

  writeUint32(value: number): void {
    const at = this.reserve(4)
    this.view.setUint32(at, value)
  }

  writeInt64(value: number): void {
    const at = this.reserve(8)
    setInt64(this.view, at, value)
  }

  writeExactInt64(value: string): void {
    const at = this.reserve(8)
    this.view.setUint32(at, Number.parseInt(value.slice(0, 8), 16))
    this.view.setUint32(at + 4, Number.parseInt(value.slice(8), 16))
  }

  writeFloat64(value: number): void {
    const at = this.reserve(8)
    this.view.setFloat64(at, value)
  }

  writeUnsignedVarint(value: number): void {
    if (value >= 0 && value < 0x80 && this.position < this.end) this.bytes[this.position++] = value
    else this.writeLongVarint(value)
  }

  private writeLongVarint(value: number): void {
    let rest = value >>> 0
    while (rest >= 0x80) {
      this.writeInt8((rest & 0x7f) | 0x80)
      rest >>>= 7
    }
    this.writeInt8(rest)
  }

  writeVarint(value: number): void {
    this.writeUnsignedVarint((value << 1) ^ (value >> 31))
  }

  writeVarlong(value: number): void {
    // Zigzag of the two halves: (value << 1) ^ (value >> 63).
    const signedHigh = Math.floor(value / TWO_32)
    const signedLow = (value - signedHigh * TWO_32) | 0
    const sign = signedHigh >> 31
    let high = (((signedHigh << 1) | (signedLow >>> 31)) ^ sign) >>> 0
    let low = ((signedLow << 1) ^ sign) >>> 0
    while (high > 0 || low >= 0x80) {
      this.writeInt8((low & 0x7f) | 0x80)
      low = ((low >>> 7) | (high << 25)) >>> 0
      high >>>= 7
    }
    this.writeInt8(low)
  }

  writeUuid(uuid: string): void {
    const at = this.reserve(UUID_BYTES)
    const known = uuid === ZERO_UUID ? zeroUuid : this.uuids.keyOf(uuid)
    if (known === undefined) setUuid(this.bytes, at, uuid)
    else for (let i = 0; i < UUID_BYTES; i += 4) this.view.setInt32(at + i, known.getInt32(i))
  }

  writeString(text: string, flexible: boolean): void {
    const { mark } = this
    this.writeLength(text.length, flexible, 2)
    const at = this.reserve(text.length)
    const { bytes } = this
    for (let i = 0; i < text.length; i++) {
      const code = text.charCodeAt(i)
      if (code >= 0x80) {
        this.position = this.start + mark
        this.writeEncoded(encodeText(text), flexible)
        return
      }
      bytes[at + i] = code
    }
  }

  /** Writes a string, from its interned bytes if the table has them. */
  writeInternedString(text: string, flexible: boolean): void {
    const known = this.names.keyOf(text)
    if (known === undefined) {
      this.writeString(text, flexible)
      return
    }
    this.writeLength(known.byteLength, flexible, 2)
    const at = this.reserve(known.byteLength)
    for (let i = 0; i < known.byteLength; i++) this.bytes[at + i] = known.getUint8(i)
  }

  writeInternedNullableString(text: string | null, flexible: boolean): void {
    if (text === null) this.writeLength(-1, flexible, 2)
    else this.writeInternedString(text, flexible)
  }

  writeNullableString(text: string | null, flexible: boolean): void {
    if (text === null) this.writeLength(-1, flexible, 2)
    else this.writeString(text, flexible)
  }

  writeBytes(bytes: Uint8Array, flexible: boolean): void {
    this.writeLength(bytes.length, flexible, 4)
    this.writeRaw(bytes)
  }

  writeNullableBytes(bytes: Uint8Array | null, flexible: boolean): void {
    if (bytes === null) this.writeLength(-1, flexible, 4)
    else this.writeBytes(bytes, flexible)
  }

  writeNullableRecords(source: RecordsSource | null, flexible: boolean): void {
    this.writeLength(source === null ? -1 : source.byteLength, flexible, 4)
    if (source !== null) this.appendRecords(source)
  }

  /** Writes the bytes without a length. */
  writeRaw(bytes: Uint8Array): void {
    const at = this.reserve(bytes.length)
    this.bytes.set(bytes, at)
  }

  writeArrayCount(count: number, flexible: boolean): void {
    assert(count >= 0, 'an array that may not be null')
    this.writeLength(count, flexible, 4)
  }

  /** -1 for null. */
  writeNullableArrayCount(count: number, flexible: boolean): void {
    this.writeLength(count, flexible, 4)
  }

  writeInt8s(values: readonly number[]): void {
    const at = this.reserve(values.length)
    for (let i = 0; i < values.length; i++) this.view.setInt8(at + i, values[i]!)
  }

  writeInt16s(values: readonly number[]): void {
    for (const value of values) this.writeInt16(value)
  }

  writeInt32s(values: readonly number[]): void {
    let at = this.reserve(values.length * 4)
    for (let i = 0; i < values.length; i++, at += 4) this.view.setInt32(at, values[i]!)
  }

  writeInt64s(values: readonly number[]): void {
    let at = this.reserve(values.length * 8)
    for (let i = 0; i < values.length; i++, at += 8) setInt64(this.view, at, values[i]!)
  }

  writeUuids(values: readonly string[]): void {
    for (let i = 0; i < values.length; i++) this.writeUuid(values[i]!)
  }

  writeStrings(values: readonly string[], flexible: boolean): void {
    for (let i = 0; i < values.length; i++) this.writeString(values[i]!, flexible)
  }

  /** Begins a section of tagged fields. Pass the mark to `endTags`, with a count that fits into one byte. */
  beginTags(): number {
    const mark = this.mark
    this.reserve(1)
    return mark
  }

  endTags(mark: number, count: number): void {
    assert(count < 0x80, 'few tags are known')
    this.bytes[this.start + mark] = count
  }

  /** Begins a tagged field. Pass the mark to `endTag` after writing the value. */
  beginTag(tag: number): number {
    this.writeUnsignedVarint(tag)
    const mark = this.mark
    this.reserve(1)
    return mark
  }

  /** Writes the field's size where `beginTag` left one byte for it, and shifts the field if the size needs more. */
  endTag(mark: number): void {
    const size = this.mark - mark - 1
    const sizeBytes = size < 0x80 ? 1 : size < 0x4000 ? 2 : size < 0x200000 ? 3 : 4
    if (sizeBytes > 1) {
      this.reserve(sizeBytes - 1)
      const from = this.start + mark + 1
      this.bytes.copyWithin(from + sizeBytes - 1, from, from + size)
    }
    const end = this.position
    this.position = this.start + mark
    this.writeUnsignedVarint(size)
    this.position = end
  }

  private writeEncoded(text: Uint8Array, flexible: boolean): void {
    this.writeLength(text.length, flexible, 2)
    this.writeRaw(text)
  }

  private writeLength(length: number, flexible: boolean, lengthBytes: 2 | 4): void {
    if (flexible) this.writeUnsignedVarint(length + 1)
    else if (lengthBytes === 4) this.writeInt32(length)
    else {
      assert(length <= 0x7fff, 'a string before flexible versions is at most 32767 bytes long')
      this.writeInt16(length)
    }
  }
}

/** Asserts that a value is not null, in a version where its field is not nullable. */
export function present<T>(value: T | null): T {
  assert(value !== null, 'null in a version that has none')
  return value
}
