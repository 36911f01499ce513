// Reads the numbers and texts of a record's binary, and bounds what may be built from it. Pure.
//
// Invariant: every read ends within the record, or throws. A varint is a number while that is exact.
import { isUtf8 } from 'node:buffer'
import { DEPTH_MAX, invalid } from '../format/schema.ts'

/** `value` is what a program gets. The others are printed as JSON, and `logical` also has Avro's times as texts. */
export type Form = 'value' | 'json' | 'logical'

export type Read<Value = unknown> = (input: Input) => Value

/**
 * A few bytes can claim billions of items that take no room, and a schema can give each a thousand fields. So what a
 * record decodes to is limited, in words of memory for a value and in characters for JSON.
 */
const WORDS_LEAST = 2 << 20
const WORDS_MAX = 32 << 20
const CHARACTERS_LEAST = 8 << 20
const ROOM_PER_BYTE = 16
const CHARACTERS_MAX = 32 << 20
/** An object or an array takes this much room without its members. */
export const CONTAINER_ROOM = 6
/**
 * A call into Node costs more than a short text. So one call makes a string of the next bytes, and the short texts of
 * ASCII are cut from that. Such a text keeps the whole string alive, which is why that is small.
 */
const WINDOW_BYTES = 1024
const SHORT_TEXT_BYTES = 64
/** V8 copies a cut that is so short. A single longer one takes `JSON.stringify` off its fast path. */
const COPIED_TEXT_BYTES = 12

const scratch = new DataView(new ArrayBuffer(8))

/** Node documents only `toString`, which finds these by the encoding's name on each call. */
interface Slices {
  utf8Slice(start: number, end: number): string
  latin1Slice(start: number, end: number): string
  base64Slice(start: number, end: number): string
}

export class Input {
  bytes: Buffer
  at: number
  end: number
  /** The number of Protobuf fields that the schema lacks. */
  skippedCount = 0
  depth = 0
  readonly #cutBytesMax: number
  #room: number
  #window = ''
  #windowOf: Buffer | null = null
  #windowAt = 0

  constructor(bytes: Buffer, at = 0, form: Form = 'value', roomPerByte = ROOM_PER_BYTE) {
    const { length } = bytes
    this.bytes = bytes
    this.at = at
    this.end = length
    this.#cutBytesMax = form === 'value' ? SHORT_TEXT_BYTES : COPIED_TEXT_BYTES
    this.#room =
      form === 'value'
        ? Math.min(WORDS_LEAST + roomPerByte * length, WORDS_MAX + ROOM_PER_BYTE * length)
        : Math.min(CHARACTERS_LEAST + roomPerByte * length, CHARACTERS_MAX - 2 * length)
  }

  get left(): number {
    return this.end - this.at
  }

  occupy(room: number): void {
    this.#room -= room
    if (this.#room < 0) invalid('what it decodes to is too long for its size: see Limits in docs/schemas.md')
  }

  /** Begins an object or an array. The caller lowers `depth` at its end. */
  enter(room: number): void {
    if (++this.depth > DEPTH_MAX) invalid(`it is nested deeper than ${DEPTH_MAX} levels`)
    this.occupy(room)
  }

  /** Moves past so many bytes, and returns where they begin. */
  pass(count: number): number {
    const { at } = this
    if (!(count >= 0 && count <= this.end - at)) invalid('the record ends too early')
    this.at = at + count
    return at
  }

  take(count: number): Buffer {
    return this.bytes.subarray(this.pass(count), this.at)
  }

  byte(): number {
    return this.at < this.end ? this.bytes[this.at++]! : invalid('the record ends too early')
  }

  /** Reads an unsigned varint of up to 64 bits. Only one of more than 49 bits is a bigint. */
  varint(): number | bigint {
    const first = this.byte()
    return first < 0x80 ? first : this.#longVarint(first & 0x7f)
  }

  /** Reads a varint of up to 64 bits, and returns its low 32, signed. */
  varint32(): number {
    let value = 0
    for (let shift = 0; shift < 70; shift += 7) {
      const byte = this.byte()
      if (shift < 32) value |= (byte & 0x7f) << shift
      if (byte < 0x80) return value
    }
    return invalid('a number has more than 64 bits')
  }

  /** Reads a zigzag varint, which is a number wherever a number can hold it. */
  zigzag(): number | bigint {
    const value = this.varint()
    if (typeof value === 'bigint') return integerOf((value >> 1n) ^ -(value & 1n))
    if (value <= 0x7fff_ffff) return (value >>> 1) ^ -(value & 1)
    return value % 2 === 0 ? value / 2 : -(value + 1) / 2
  }

  /** Reads a zigzag varint that is a length or an index. */
  count(): number {
    const value = this.zigzag()
    return typeof value === 'number' ? value : Number(value)
  }

  /** Returns a view that begins with the next bytes, and is valid until the next call. */
  fixed(count: 4 | 8): DataView {
    const at = this.pass(count)
    const { bytes } = this
    for (let i = 0; i < count; i += 4) {
      const from = at + i
      scratch.setInt32(
        i,
        bytes[from]! | (bytes[from + 1]! << 8) | (bytes[from + 2]! << 16) | (bytes[from + 3]! << 24),
        true,
      )
    }
    return scratch
  }

  /** Bytes that are not UTF-8 become replacement characters, or are refused if `isStrict`. */
  utf8(count: number, isStrict: boolean): string {
    const at = this.pass(count)
    const { bytes } = this
    if (count > this.#cutBytesMax || !isAscii(bytes, at, at + count)) return textOf(bytes, at, at + count, isStrict)
    if (bytes !== this.#windowOf || at < this.#windowAt || at + count > this.#windowAt + this.#window.length) {
      this.#window = (bytes as Buffer & Slices).latin1Slice(at, Math.min(bytes.length, at + WINDOW_BYTES))
      this.#windowOf = bytes
      this.#windowAt = at
    }
    return this.#window.slice(at - this.#windowAt, at + count - this.#windowAt)
  }

  latin1(count: number): string {
    return (this.bytes as Buffer & Slices).latin1Slice(this.pass(count), this.at)
  }

  base64(count: number): string {
    return (this.bytes as Buffer & Slices).base64Slice(this.pass(count), this.at)
  }

  #longVarint(first: number): number | bigint {
    let value = first
    for (let shift = 7; shift < 28; shift += 7) {
      const byte = this.byte()
      value |= (byte & 0x7f) << shift
      if (byte < 0x80) return value
    }
    for (let factor = 2 ** 28; factor < 2 ** 49; factor *= 0x80) {
      const byte = this.byte()
      value += (byte & 0x7f) * factor
      if (byte < 0x80) return value
    }
    let high = 0
    for (let shift = 0; shift < 21; shift += 7) {
      const byte = this.byte()
      high |= (byte & 0x7f) << shift
      if (byte < 0x80) return (BigInt(high & 0x7fff) << 49n) | BigInt(value)
    }
    return invalid('a number has more than 64 bits')
  }
}

/** An integer is a number wherever a number can hold it. */
export function integerOf(value: bigint): number | bigint {
  const number = Number(value)
  return Number.isSafeInteger(number) ? number : value
}

/** Returns how much room a field or a symbol of this name takes. */
export function roomOf(name: string, form: Form): number {
  return form === 'value' ? 1 : name.length + 8
}

export function textOf(bytes: Buffer, start: number, end: number, isStrict: boolean): string {
  const text = (bytes as Buffer & Slices).utf8Slice(start, end)
  const isSound = !isStrict || !text.includes('\ufffd') || isUtf8(bytes.subarray(start, end))
  return isSound ? text : invalid('a text is not UTF-8')
}

function isAscii(bytes: Buffer, start: number, end: number): boolean {
  for (let at = start; at < end; at++) if (bytes[at]! >= 0x80) return false
  return true
}
