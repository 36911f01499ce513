// Collects printed bytes in one buffer that is used again. Pure. Hot: nothing is allocated while the buffer has room.

import { ByteSource } from './byte-source.ts'

const CAPACITY_MIN = 4096
/** Up to this length a loop is faster than a call. */
const SHORT_BYTES = 48
/** A longer text is measured, so that it does not reserve three times its room. */
const UNMEASURED_LENGTH_MAX = 64 << 10
const ZERO = 0x30
const MINUS = 0x2d
const BILLION = 1e9

export class TextWriter {
  /** The first `length` bytes are written. A caller may write behind them into what it has reserved. */
  source = new ByteSource(Buffer.allocUnsafeSlow(CAPACITY_MIN))
  length = 0

  /** Returns what is written, and begins anew. The bytes are valid until the next write. */
  take(): Buffer {
    const written = this.source.range(0, this.length)
    this.length = 0
    return written
  }

  /** Makes room for `count` more bytes, which may replace `source`. */
  reserve(count: number): void {
    if (this.length + count > this.source.length) this.#grow(this.length + count)
  }

  byte(value: number): void {
    this.reserve(1)
    this.source.bytes[this.length++] = value
  }

  bytes(bytes: Uint8Array): void {
    this.reserve(bytes.length)
    this.source.bytes.set(bytes, this.length)
    this.length += bytes.length
  }

  /** Writes `count` bytes of `source` from `at` on. */
  copy(source: ByteSource, at = 0, count = source.length): void {
    this.reserve(count)
    const { length } = this
    this.length = length + count
    if (count > SHORT_BYTES) {
      source.bytes.copy(this.source.bytes, length, at, at + count)
      return
    }
    const from = source.view
    const to = this.source.view
    let i = 0
    for (; i + 4 <= count; i += 4) to.setInt32(length + i, from.getInt32(at + i, true), true)
    for (; i < count; i++) to.setUint8(length + i, from.getUint8(at + i))
  }

  /** Writes the text as UTF-8. */
  text(text: string): void {
    this.reserve(text.length > UNMEASURED_LENGTH_MAX ? Buffer.byteLength(text) : 3 * text.length)
    this.length += this.source.bytes.write(text, this.length)
  }

  /** Writes the number as `String` does. */
  number(value: number): void {
    if (!Number.isSafeInteger(value)) {
      this.text(`${value}`)
      return
    }
    if (value < 0) this.byte(MINUS)
    // Both parts fit into 32 bits, where division is quick.
    const high = Math.floor(Math.abs(value) / BILLION)
    if (high > 0) this.#digits(high | 0, 1)
    this.#digits((Math.abs(value) - high * BILLION) | 0, high > 0 ? 9 : 1)
  }

  #digits(value: number, countMin: number): void {
    let count = 1
    for (let bound = 10; bound <= value || count < countMin; bound *= 10) count++
    this.reserve(count)
    const { length } = this
    const { bytes } = this.source
    for (let at = length + count - 1, rest = value; at >= length; at--) {
      const tens = (rest / 10) | 0
      bytes[at] = ZERO + rest - tens * 10
      rest = tens
    }
    this.length = length + count
  }

  #grow(needed: number): void {
    const grown = Buffer.allocUnsafeSlow(Math.max(needed, 2 * this.source.length))
    this.source.bytes.copy(grown, 0, 0, this.length)
    this.source = new ByteSource(grown)
  }
}
