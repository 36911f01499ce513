// Splits an input into lines of bytes, which end at line feeds. Hot: a line is a range of the bytes that were read.
//
// Unless the lines are raw, the input is text in UTF-8. Its byte order mark and the CR of CRLF belong to no line.
import { isUtf8 } from 'node:buffer'
import { ByteSource } from '../../../base/lib/byte-source.ts'
import { InputError } from '../terminal.ts'

const LINE_FEED = 0x0a
const CARRIAGE_RETURN = 0x0d
/** This is far more than a broker accepts as a record. */
const LINE_BYTES_MAX = 64 << 20
const UTF8_MARK = Buffer.from([0xef, 0xbb, 0xbf])

/** A line has the bytes of `source` from `from` up to, but not including, `end`. */
export type ReadLine<Result> = (source: ByteSource, from: number, end: number) => Result

export class Lines {
  readonly #isRaw: boolean
  readonly #otherWay: string
  #rest: Buffer[] = []
  #restBytes = 0
  /** The number of the last line that was passed on, counted from 1. */
  number = 0

  /** With `isRaw`, every byte but the line feed belongs to a line, and a line need not be text unless it is JSON. */
  constructor(isRaw: boolean, isJson = false) {
    this.#isRaw = isRaw
    this.#otherWay = isJson ? 'give bytes as {"base64": "…"}' : 'add --raw to keep its bytes'
  }

  take(bytes: Buffer, onLine: ReadLine<void>): void {
    let from = 0
    const firstEnd = bytes.indexOf(LINE_FEED)
    if (firstEnd >= 0) {
      // ASCII in UTF-16 is valid UTF-8, so only its zero bytes show it. The first may be the line feed's other half.
      this.#passRest(bytes.subarray(0, firstEnd), this.number === 0 && bytes[firstEnd + 1] === 0, onLine)
      const source = new ByteSource(bytes)
      const lastEnd = bytes.lastIndexOf(LINE_FEED)
      const whole = bytes.subarray(firstEnd, lastEnd)
      // The lines are checked one by one only to find which of them is not text.
      const isSound = this.#isRaw || (!whole.includes(0) && isUtf8(whole))
      for (from = firstEnd + 1; from <= lastEnd;) {
        const end = bytes.indexOf(LINE_FEED, from)
        this.number++
        if (!isSound) this.#checkText(bytes.subarray(from, end), false)
        this.#pass(source, from, end, onLine)
        from = end + 1
      }
    }
    if (from === bytes.length) return
    this.#rest.push(bytes.subarray(from))
    this.#restBytes += bytes.length - from
    if (this.#restBytes > LINE_BYTES_MAX) throw new InputError(`line ${this.number + 1} is too long for a record`)
  }

  /** The last line may have no line feed. */
  end(onLine: ReadLine<void>): void {
    if (this.#restBytes === 0) return
    this.#passRest(Buffer.alloc(0), false, (source, from, end) => {
      if (!this.#isRaw && this.number === 1 && source.range(from, end - from).includes(CARRIAGE_RETURN))
        throw new InputError('the lines end with CR alone: save the text with LF or CRLF')
      if (end > from) onLine(source, from, end)
    })
  }

  /** Passes on the line that earlier reads may have begun, and that ends with `last`. */
  #passRest(last: Buffer, isBeforeZero: boolean, onLine: ReadLine<void>): void {
    const line = this.#restBytes === 0 ? last : Buffer.concat([...this.#rest, last])
    this.#rest = []
    this.#restBytes = 0
    this.number++
    if (!this.#isRaw) this.#checkText(line, isBeforeZero)
    const source = new ByteSource(line)
    this.#pass(source, this.#isRaw || this.number > 1 ? 0 : afterMark(source, 0, line.length), line.length, onLine)
  }

  #pass(source: ByteSource, from: number, end: number, onLine: ReadLine<void>): void {
    const hasReturn = !this.#isRaw && end > from && source.bytes[end - 1] === CARRIAGE_RETURN
    onLine(source, from, hasReturn ? end - 1 : end)
  }

  #checkText(line: Buffer, isBeforeZero: boolean): void {
    const hasZero = isBeforeZero || line.includes(0)
    if (!hasZero && isUtf8(line)) return
    const sign = hasZero ? ', but has zero bytes as in UTF-16' : ''
    throw new InputError(`line ${this.number} is not UTF-8${sign}: save it as UTF-8, or ${this.#otherWay}`)
  }
}

/** Returns where the line begins without a byte order mark. */
export function afterMark(source: ByteSource, from: number, end: number): number {
  return hasAt(source, UTF8_MARK, from, end) ? from + UTF8_MARK.length : from
}

/** Returns whether the range begins with `text`. */
export function hasAt({ bytes }: ByteSource, text: Uint8Array, from: number, end: number): boolean {
  if (from + text.length > end) return false
  for (let i = 0; i < text.length; i++) if (bytes[from + i] !== text[i]) return false
  return true
}

/** Returns where `text` first is within the range, or -1. A call into Node would cost more than passing a key. */
export function indexIn(source: ByteSource, text: Uint8Array, from: number, end: number): number {
  const { bytes } = source
  const first = text[0]
  for (let at = from; at < end; at++) if (bytes[at] === first && hasAt(source, text, at, end)) return at
  return -1
}
