// Reads one JSON text (RFC 8259) in place, and builds no values except those that the caller requests. Hot: it works on
// bytes, and makes no string of a value.
//
// `JSON.parse` would round large numbers, drop repeated keys, replace bytes that are not UTF-8, and take gigabytes for
// a line of brackets. Here a value is checked and handed on as the bytes that were written.
import { ByteSource } from '../../../base/lib/byte-source.ts'
import { BACKSLASH, plainCountOf, QUOTE } from '../../../base/lib/json-strings.ts'
import { InputError } from '../terminal.ts'

export const OBJECT = 0x7b
export const ARRAY = 0x5b
export const STRING = QUOTE
export const NULL = 0x6e
export const END = -1
export type List = typeof OBJECT | typeof ARRAY

/** Jackson, which many consumers read JSON with, has the same limit. */
const DEPTH_MAX = 1000
/** In ASCII, each closing bracket is this far behind its opening one. */
const TO_CLOSING = 2
const SPACE = 0x20
const COMMA = 0x2c
const COLON = 0x3a
const ZERO = 0x30
const LETTER_U = 0x75
const UNIT_ESCAPE_BYTES = 6
const SCALAR = /^(?:-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false|null)$/
const FOUR_HEX_DIGITS = /^[0-9A-Fa-f]{4}$/
/** A number holds so many digits exactly. */
const EXACT_DIGITS = 15
const BLANKS = byteSet(' \t\r\n')
const DELIMITERS = byteSet(' \t\r\n,:[]{}"')
/** This has the byte that a letter stands for behind a backslash, or 0. */
const ESCAPED = Uint8Array.from({ length: 256 }, (_, byte) => {
  const letter = String.fromCharCode(byte)
  return '"\\/bfnrt'.includes(letter) ? JSON.parse(`"\\${letter}"`).charCodeAt(0) : 0
})
const SLAB_BYTES = 256 << 10

/** Each string is decoded into this while it is checked, behind those that records still need. */
let slab = new ByteSource(Buffer.alloc(0))
let slabUsedBytes = 0

/** Every method throws an `InputError` if the text is not valid JSON. */
export class JsonReader {
  readonly #source: ByteSource
  readonly #bytes: Buffer
  readonly #start: number
  readonly #end: number
  #at: number
  #depth = 0
  /** The last string has an escape for half of a surrogate pair. */
  #hasHalfPair = false

  /** The text must be UTF-8. */
  constructor(source: ByteSource, start = 0, end = source.length) {
    this.#source = source
    this.#bytes = source.bytes
    this.#start = start
    this.#end = end
    this.#at = start
  }

  /** Returns the first byte of the next token, or `END`. */
  peek(): number {
    for (; this.#at < this.#end; this.#at++) {
      const byte = this.#bytes[this.#at]!
      if (BLANKS[byte] === 0) return byte
    }
    return END
  }

  /** Begins an object or an array. Returns whether an entry follows, which the caller has to read. */
  enter(list: List): boolean {
    this.#expect(list)
    if (++this.#depth > DEPTH_MAX) throw new InputError(`its JSON is nested more than ${DEPTH_MAX} levels deep`)
    return this.peek() !== list + TO_CLOSING || this.hasMore(list)
  }

  /** Returns whether another entry follows the one that was read. If none does, the list has ended. */
  hasMore(list: List): boolean {
    const hasMore = this.peek() === COMMA
    this.#expect(hasMore ? COMMA : list + TO_CLOSING)
    if (!hasMore) this.#depth--
    return hasMore
  }

  /** Reads a member's name with its colon. One of `known`, which must be ASCII, costs no new string. */
  name(known: readonly string[]): string {
    const length = this.#decodeWhole()
    const name = nameAmong(known, length) ?? slab.range(slabUsedBytes, length).toString()
    this.#expect(COLON)
    return name
  }

  /** Reads a string, and returns its text in UTF-8. */
  string(): Buffer {
    this.peek()
    const from = this.#at + 1
    const length = this.#decodeWhole()
    // Every escape is longer than what it stands for.
    if (from + length + 1 === this.#at) return this.#source.range(from, length)
    slabUsedBytes += length
    return slab.range(slabUsedBytes - length, length)
  }

  /** Reads any value. Returns NaN unless it is a number or null. */
  number(): number | null {
    const first = this.peek()
    const from = this.#at
    const integer = this.skip()
    if (first === NULL) return null
    return Number.isNaN(integer) ? Number(this.#bytes.toString('latin1', from, this.#at)) : integer
  }

  /** Reads any value, and returns it as it was written. */
  raw(): Buffer {
    this.peek()
    const from = this.#at
    this.skip()
    return this.#source.range(from, this.#at - from)
  }

  /** Reads any value. Returns it if it is a few plain digits, and NaN otherwise. */
  skip(): number {
    const first = this.peek()
    if (first === STRING) this.#decodeString()
    else if (first !== OBJECT && first !== ARRAY) return this.#skipScalar()
    else {
      for (let hasMore = this.enter(first); hasMore; hasMore = this.hasMore(first)) {
        if (first === OBJECT) {
          this.#decodeString()
          this.#expect(COLON)
        }
        this.skip()
      }
    }
    return Number.NaN
  }

  end(): void {
    if (this.peek() !== END) this.#fail('the end of the line')
  }

  #decodeWhole(): number {
    const length = this.#decodeString()
    if (this.#hasHalfPair) throw new InputError('a string has half of a surrogate pair, which UTF-8 cannot hold')
    return length
  }

  /** Reads a string into the free part of the slab, and returns its length there. */
  #decodeString(): number {
    this.#expect(QUOTE)
    const { bytes, view } = this.#source
    const end = this.#end
    if (slabUsedBytes + end - this.#at > slab.length) beginSlab(end - this.#at)
    const { bytes: text, view: textView } = slab
    let to = slabUsedBytes
    this.#hasHalfPair = false
    for (let at = this.#at; ;) {
      for (let count = 4; count === 4 && at + 4 <= end; at += count, to += count) {
        const word = view.getInt32(at, true)
        textView.setInt32(to, word, true)
        count = plainCountOf(word)
      }
      const byte = at < end ? bytes[at]! : END
      if (byte === QUOTE) {
        this.#at = at + 1
        return to - slabUsedBytes
      }
      if (byte < SPACE) this.#fail(byte === END ? `'"'` : 'an escaped control character', at)
      const meant = byte !== BACKSLASH ? byte : at + 1 < end ? ESCAPED[bytes[at + 1]!]! : 0
      if (meant !== 0) {
        text[to++] = meant
        at += byte === BACKSLASH ? 2 : 1
      } else {
        const units = this.#unitsAt(at)
        at += UNIT_ESCAPE_BYTES * units.length
        to += text.write(units, to)
      }
    }
  }

  /** Returns the text of the escapes with `u` that follow each other from here on, and so of whole surrogate pairs. */
  #unitsAt(from: number): string {
    const bytes = this.#bytes
    let units = ''
    for (let at = from; at + UNIT_ESCAPE_BYTES <= this.#end; at += UNIT_ESCAPE_BYTES) {
      if (bytes[at] !== BACKSLASH || bytes[at + 1] !== LETTER_U) break
      const digits = String.fromCharCode(bytes[at + 2]!, bytes[at + 3]!, bytes[at + 4]!, bytes[at + 5]!)
      if (!FOUR_HEX_DIGITS.test(digits)) break
      units += String.fromCharCode(Number.parseInt(digits, 16))
    }
    if (units === '') this.#fail('an escape sequence', from + 1)
    this.#hasHalfPair ||= !units.isWellFormed()
    return units
  }

  /** The result is that of `skip`. */
  #skipScalar(): number {
    const bytes = this.#bytes
    const from = this.#at
    let end = from
    let integer = 0
    for (; end < this.#end && DELIMITERS[bytes[end]!] === 0; end++) {
      const digit = bytes[end]! - ZERO
      integer = digit >= 0 && digit <= 9 ? 10 * integer + digit : Number.NaN
    }
    const count = end - from
    if (count === 0 || count > EXACT_DIGITS || (count > 1 && bytes[from] === ZERO)) integer = Number.NaN
    if (Number.isNaN(integer) && !SCALAR.test(bytes.toString('latin1', from, end))) this.#fail('a value')
    this.#at = end
    return integer
  }

  #expect(byte: number): void {
    if (this.peek() !== byte) this.#fail(`'${String.fromCharCode(byte)}'`)
    this.#at++
  }

  #fail(expected: string, at = this.#at): never {
    const place = at < this.#end ? `at byte ${at - this.#start + 1}` : 'before the line ends'
    throw new InputError(`it is not valid JSON: ${expected} is expected ${place}`)
  }
}

function beginSlab(bytesMin: number): void {
  slab = new ByteSource(Buffer.allocUnsafeSlow(Math.max(SLAB_BYTES, bytesMin)))
  slabUsedBytes = 0
}

/** Looks for the string that was decoded last. */
function nameAmong(known: readonly string[], length: number): string | undefined {
  for (const name of known) {
    if (name.length !== length) continue
    let i = 0
    while (i < length && name.charCodeAt(i) === slab.bytes[slabUsedBytes + i]) i++
    if (i === length) return name
  }
  return undefined
}

function byteSet(characters: string): Uint8Array {
  return Uint8Array.from({ length: 256 }, (_, byte) => (characters.includes(String.fromCharCode(byte)) ? 1 : 0))
}
