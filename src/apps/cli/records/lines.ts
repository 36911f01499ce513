// Splits an input into lines of bytes, which end at line feeds.
//
// Unless the lines are raw, the input is text in UTF-8. Its byte order mark and the CR of CRLF belong to no line.
import { isUtf8 } from 'node:buffer'
import { InputError } from '../terminal.ts'

const LINE_FEED = 0x0a
const CARRIAGE_RETURN = 0x0d
/** This is far more than a broker accepts as a record. */
const LINE_BYTES_MAX = 64 << 20
const UTF8_MARK = Buffer.from([0xef, 0xbb, 0xbf])

export class Lines {
  readonly #isRaw: boolean
  readonly #otherWay: string
  #rest: Buffer[] = []
  #restBytes = 0
  /** The number of the last line that was yielded, counted from 1. */
  number = 0

  /** With `isRaw`, every byte but the line feed belongs to a line, and a line need not be text unless it is JSON. */
  constructor(isRaw: boolean, isJson = false) {
    this.#isRaw = isRaw
    this.#otherWay = isJson ? 'give bytes as {"base64": "…"}' : 'add --raw to keep its bytes'
  }

  *take(bytes: Buffer): Generator<Buffer> {
    let from = 0
    for (let end = bytes.indexOf(LINE_FEED); end >= 0; end = bytes.indexOf(LINE_FEED, from)) {
      yield this.#line(bytes, from, end)
      from = end + 1
    }
    if (from === bytes.length) return
    this.#rest.push(bytes.subarray(from))
    this.#restBytes += bytes.length - from
    if (this.#restBytes > LINE_BYTES_MAX) throw new InputError(`line ${this.number + 1} is too long for a record`)
  }

  /** The last line may have no line feed. */
  *end(): Generator<Buffer> {
    if (this.#restBytes === 0) return
    const line = this.#line(Buffer.alloc(0), 0, 0)
    if (!this.#isRaw && this.number === 1 && line.includes(CARRIAGE_RETURN)) {
      throw new InputError('the lines end with CR alone: save the text with LF or CRLF')
    }
    if (line.length > 0) yield line
  }

  #line(bytes: Buffer, from: number, end: number): Buffer {
    const last = bytes.subarray(from, end)
    let line = this.#restBytes === 0 ? last : Buffer.concat([...this.#rest, last])
    this.#rest = []
    this.#restBytes = 0
    this.number++
    if (this.#isRaw) return line
    // ASCII in UTF-16 is valid UTF-8, so only its zero bytes show it. The first may be the line feed's other half.
    const hasZero = line.includes(0) || (this.number === 1 && bytes[end + 1] === 0)
    if (hasZero || !isUtf8(line)) {
      const sign = hasZero ? ', but has zero bytes as in UTF-16' : ''
      throw new InputError(`line ${this.number} is not UTF-8${sign}: save it as UTF-8, or ${this.#otherWay}`)
    }
    if (this.number === 1) line = withoutMark(line)
    return line.at(-1) === CARRIAGE_RETURN ? line.subarray(0, -1) : line
  }
}

export function withoutMark(line: Buffer): Buffer {
  return line[0] === UTF8_MARK[0] && UTF8_MARK.equals(line.subarray(0, 3)) ? line.subarray(3) : line
}
