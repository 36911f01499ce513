// Splits an input into lines of bytes, whatever their encoding: bytes that are not UTF-8 stay as they are.
//
// A text file's byte order mark and the CR of its CRLF belong to no line. Text that line feeds cannot split (UTF-16,
// UTF-32, CR as the line end) is rejected. A line with control bytes is binary data, and keeps all its bytes.
import { InputError } from '../terminal.ts'

const LINE_FEED = 0x0a
const CARRIAGE_RETURN = 0x0d
/** This is far more than a broker accepts as a record. */
const LINE_BYTES_MAX = 64 << 20
const UTF8_MARK = Buffer.from([0xef, 0xbb, 0xbf])
/** The encoding is detected from this many bytes of the first line. */
const HEAD_BYTES = 1024
/** Text has no control characters but tab, line ends, form feed and escape. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what it looks for
const BINARY = /[\x00-\x08\x0b\x0e-\x1a\x1c-\x1f]/

export class Lines {
  readonly #isRaw: boolean
  #rest: Buffer[] = []
  #restBytes = 0
  /** The number of the last line that was yielded, counted from 1. */
  number = 0

  /** With `isRaw`, every byte but the line feed belongs to a line, and no encoding is rejected. */
  constructor(isRaw: boolean) {
    this.#isRaw = isRaw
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
    if (!this.#isRaw && this.number === 1 && line.includes(CARRIAGE_RETURN) && isText(line)) {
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
    if (this.number === 1) {
      // In a wide encoding the byte after the line feed may be its other half.
      const encoding = wideEncodingOf(Buffer.concat([line.subarray(0, HEAD_BYTES), bytes.subarray(end, end + 2)]))
      if (encoding !== null) throw new InputError(`the text is ${encoding}: save it as UTF-8`)
      line = withoutMark(line)
    }
    return line.at(-1) === CARRIAGE_RETURN && isText(line) ? line.subarray(0, -1) : line
  }
}

export function withoutMark(line: Buffer): Buffer {
  return line[0] === UTF8_MARK[0] && UTF8_MARK.equals(line.subarray(0, 3)) ? line.subarray(3) : line
}

function wideEncodingOf(head: Buffer): string | null {
  const bytes = head.toString('latin1')
  if (/^(?:\xff\xfe\0\0|\0\0\xfe\xff)/.test(bytes)) return 'UTF-32'
  if (/^(?:\xff\xfe|\xfe\xff)/.test(bytes)) return 'UTF-16'
  // Without a mark, UTF-16 shows in the zero halves of its ASCII characters: the line feed and another, or the first
  // four.
  const units = Buffer.from(head.subarray(0, head.length & ~1))
  const readings = [units.toString('utf16le'), units.swap16().toString('utf16le')]
  return readings.some((text) => !BINARY.test(text) && /(?:^|[\r -~].*)\n|^[ -~]{4}/.test(text)) ? 'UTF-16' : null
}

function isText(line: Buffer): boolean {
  return !BINARY.test(line.toString('latin1'))
}
