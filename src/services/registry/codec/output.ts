// Collects the bytes of a record. Records are cut from a slab, as Node cuts small buffers, so none is copied. Pure.
//
// Invariant: a position is counted from the record's start, so it stays valid when the record moves to a new slab.
import { DEPTH_MAX, invalid } from '../format/schema.ts'
import { Retries } from './retries.ts'

const SLAB_BYTES = 64 << 10
/** No batch is longer. A schema's defaults can make much of a small value. */
const RECORD_BYTES_MAX = 1 << 30
/** A text of up to this many characters is quicker to copy here than by a call into Node. */
const SHORT_TEXT_LENGTH = 12

/** Node documents only `write`, which finds these by the encoding's name on each call. */
interface Writes {
  utf8Write(text: string, at: number, length: number): number
}

export class Output {
  depth = 0
  /** It grows whenever a value is stored as another kind, or rounded. A union takes the branch that adds least. */
  strain = 0
  /** The writers of unions keep their results here. */
  readonly retries = new Retries<unknown>()
  #slab = Buffer.alloc(0)
  #view = new DataView(this.#slab.buffer)
  #slabBytes = 0
  #start = 0
  #at = 0

  /** The length of the record so far. Setting it drops what follows. */
  get length(): number {
    return this.#at - this.#start
  }

  set length(length: number) {
    this.#at = this.#start + length
  }

  /** Drops what is left of a record that was refused. */
  begin(): void {
    this.length = 0
    this.depth = 0
    this.strain = 0
  }

  finish(): Buffer {
    const record = this.#slab.subarray(this.#start, this.#at)
    this.#start = this.#at
    // A slab that was made for a long record is not kept.
    if (this.#slabBytes > SLAB_BYTES << 4) this.#moveTo(SLAB_BYTES)
    return record
  }

  /** Begins an object or an array. The caller lowers `depth` at its end. */
  enter(): void {
    if (++this.depth > DEPTH_MAX) invalid(`it is nested deeper than ${DEPTH_MAX} levels`)
  }

  byte(value: number): void {
    this.#reserve(1)
    this.#slab[this.#at++] = value
  }

  bytes(bytes: Uint8Array): void {
    this.#reserve(bytes.length)
    this.#slab.set(bytes, this.#at)
    this.#at += bytes.length
  }

  /** The value is a safe integer, and not negative. */
  varint(value: number): void {
    this.#reserve(8)
    if (value < 0x80) this.#slab[this.#at++] = value
    else this.#at = putVarint(this.#slab, this.#at, value)
  }

  /** Writes the low 64 bits, unsigned. */
  bigVarint(value: bigint): void {
    let rest = BigInt.asUintN(64, value)
    for (; rest >= 1n << 49n; rest >>= 7n) this.byte(Number(rest & 0x7fn) | 0x80)
    this.varint(Number(rest))
  }

  /** The value is an integer of 64 bits at most. */
  zigzag(value: number | bigint): void {
    if (typeof value === 'number' && Math.abs(value) < 2 ** 52) this.varint(value < 0 ? -2 * value - 1 : 2 * value)
    else this.bigVarint((BigInt(value) << 1n) ^ (BigInt(value) >> 63n))
  }

  int32(value: number, isLittleEndian = true): void {
    const at = this.#extend(4)
    this.#view.setInt32(at, value, isLittleEndian)
  }

  int64(value: bigint): void {
    const at = this.#extend(8)
    this.#view.setBigInt64(at, value, true)
  }

  float(value: number): void {
    const at = this.#extend(4)
    this.#view.setFloat32(at, value, true)
  }

  double(value: number): void {
    const at = this.#extend(8)
    this.#view.setFloat64(at, value, true)
  }

  /** Returns false for a text with half of a surrogate pair, which UTF-8 cannot hold. */
  utf8(text: string): boolean {
    const { length } = text
    this.#reserve(length > SLAB_BYTES ? Buffer.byteLength(text) : 3 * length)
    const count = (this.#slab as Buffer & Writes).utf8Write(text, this.#at, this.#slabBytes - this.#at)
    this.#at += count
    return count === length || text.isWellFormed()
  }

  /** Works like `utf8` between `openSized` and `closeSized`. */
  sizedUtf8(text: string, factor: 1 | 2): boolean {
    const { length } = text
    if (length <= SHORT_TEXT_LENGTH) {
      this.#reserve(1 + length)
      const slab = this.#slab
      const at = this.#at + 1
      let bits = 0
      for (let i = 0; i < length; i++) {
        const code = text.charCodeAt(i)
        bits |= code
        slab[at + i] = code
      }
      if (bits < 0x80) {
        slab[at - 1] = length * factor
        this.#at = at + length
        return true
      }
    }
    const start = this.openSized()
    const isExact = this.utf8(text)
    this.closeSized(start, factor)
    return isExact
  }

  encoded(text: string, encoding: 'latin1' | 'base64'): void {
    this.#reserve(text.length)
    this.#at += this.#slab.write(text, this.#at, encoding)
  }

  /** Leaves a byte for the length of what follows, and returns the position that `closeSized` needs. */
  openSized(): number {
    this.byte(0)
    return this.length
  }

  /** Puts the length before the bytes from `position` on, as a varint. Avro's is doubled, which is its zigzag. */
  closeSized(position: number, factor: 1 | 2): void {
    const count = this.length - position
    const value = count * factor
    if (value < 0x80) {
      this.#slab[this.#start + position - 1] = value
      return
    }
    const extra = Math.floor((31 - Math.clz32(value)) / 7)
    const end = this.#extend(extra)
    this.#slab.copyWithin(end - count + extra, end - count, end)
    putVarint(this.#slab, this.#start + position - 1, value)
  }

  isZeroFrom(position: number): boolean {
    for (let at = this.#start + position; at < this.#at; at++) if (this.#slab[at] !== 0) return false
    return true
  }

  copyFrom(position: number): Uint8Array {
    return Buffer.from(this.#slab.subarray(this.#start + position, this.#at))
  }

  #extend(count: number): number {
    this.#reserve(count)
    this.#at += count
    return this.#at - count
  }

  #reserve(count: number): void {
    if (this.#at + count > this.#slabBytes) this.#grow(this.length + count)
  }

  #grow(needed: number): void {
    if (needed > RECORD_BYTES_MAX) invalid(`it takes more than ${RECORD_BYTES_MAX} bytes`)
    this.#moveTo(Math.max(SLAB_BYTES, Math.min(RECORD_BYTES_MAX, 2 * needed)))
  }

  #moveTo(slabBytes: number): void {
    const slab = Buffer.allocUnsafeSlow(slabBytes)
    this.#at = this.#slab.copy(slab, 0, this.#start, this.#at)
    this.#start = 0
    this.#slab = slab
    this.#slabBytes = slabBytes
    this.#view = new DataView(slab.buffer)
  }
}

/** Returns the bytes that `write` writes. */
export function bytesOf(write: (output: Output) => void): Buffer {
  const output = idle.pop() ?? new Output()
  try {
    output.begin()
    write(output)
    return output.finish()
  } finally {
    output.retries.clear()
    idle.push(output)
  }
}

/** A value's `toJSON` may itself send a record, so an output that is in use is not here. */
const idle: Output[] = []

/** Returns the position behind the varint. */
function putVarint(bytes: Buffer, from: number, value: number): number {
  let at = from
  let rest = value
  for (; rest > 0x7fff_ffff; rest = Math.floor(rest / 0x80)) bytes[at++] = (rest & 0x7f) | 0x80
  for (; rest > 0x7f; rest >>>= 7) bytes[at++] = (rest & 0x7f) | 0x80
  bytes[at] = rest
  return at + 1
}
