// Reads one JSON text (RFC 8259) in place, and builds no values except the strings that the caller requests.
//
// `JSON.parse` would round large numbers, drop repeated keys, replace bytes that are not UTF-8, and take gigabytes for
// a line of brackets. Here a value is checked and handed on as the bytes that were written.
import { isUtf8 } from 'node:buffer'
import { InputError } from '../terminal.ts'

/** Jackson, which many consumers read JSON with, has the same limit. */
const DEPTH_MAX = 1000
const QUOTE = 0x22
const BACKSLASH = 0x5c
const SPACE = 0x20
const SCALAR = /^(?:-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false|null)$/
const ESCAPE = /^(?:["\\/bfnrt]|u[0-9A-Fa-f]{4})/
const NEEDS_DECODING = /[\\\x80-\xff]/
const BLANKS = byteSet(' \t\r\n')
const DELIMITERS = byteSet(' \t\r\n,:[]{}"')

export class JsonReader {
  readonly #bytes: Buffer
  /** It has a character for each byte. Slicing it costs far less than decoding each token. */
  readonly #latin: string
  #at = 0
  #depth = 0

  /** Every method throws an `InputError` if the text is not valid JSON. */
  constructor(bytes: Buffer) {
    if (!isUtf8(bytes)) throw new InputError('it is not UTF-8: save it as UTF-8, or give bytes as {"base64": "…"}')
    this.#bytes = bytes
    this.#latin = bytes.toString('latin1')
  }

  /** Returns the first character of the next token, or an empty string at the end. */
  peek(): string {
    while (BLANKS[this.#bytes[this.#at] ?? 0] === 1) this.#at++
    return this.#latin.charAt(this.#at)
  }

  /** Reads an object. `onMember` has to read the member's value. */
  object(onMember: (name: string) => void): void {
    this.#list('{', '}', () => {
      const name = this.string()
      this.#expect(':')
      onMember(name)
    })
  }

  /** Reads an array. `onItem` has to read the item. */
  array(onItem: () => void): void {
    this.#list('[', ']', onItem)
  }

  string(): string {
    const from = this.#skipString()
    const written = this.#latin.slice(from, this.#at - 1)
    if (!NEEDS_DECODING.test(written)) return written
    const text: string = JSON.parse(this.#bytes.toString('utf8', from - 1, this.#at))
    if (/\p{Cs}/u.test(text)) throw new InputError('a string has half of a surrogate pair, which UTF-8 cannot hold')
    return text
  }

  /** Reads any value, and returns it as it was written. */
  raw(): Buffer {
    this.peek()
    const from = this.#at
    this.#skipValue()
    return this.#bytes.subarray(from, this.#at)
  }

  end(): void {
    if (this.peek() !== '') this.#fail('the end of the line')
  }

  readonly #skipValue = (): void => {
    const first = this.peek()
    if (first === '{') this.#list('{', '}', this.#skipMember)
    else if (first === '[') this.#list('[', ']', this.#skipValue)
    else if (first === '"') this.#skipString()
    else this.#skipScalar()
  }

  readonly #skipMember = (): void => {
    this.#skipString()
    this.#expect(':')
    this.#skipValue()
  }

  #list(open: string, close: string, onEach: () => void): void {
    this.#expect(open)
    if (++this.#depth > DEPTH_MAX) throw new InputError(`its JSON is nested more than ${DEPTH_MAX} levels deep`)
    if (this.peek() !== close) {
      for (onEach(); this.peek() === ','; onEach()) this.#at++
    }
    this.#expect(close)
    this.#depth--
  }

  /** Returns where its characters begin. */
  #skipString(): number {
    this.#expect('"')
    const from = this.#at
    const bytes = this.#bytes
    for (; bytes[this.#at] !== QUOTE; this.#at++) {
      const byte = bytes[this.#at]
      if (byte === undefined || byte < SPACE) this.#fail(byte === undefined ? `'"'` : 'an escaped control character')
      if (byte !== BACKSLASH) continue
      this.#at++
      if (!ESCAPE.test(this.#latin.slice(this.#at, this.#at + 5))) this.#fail('an escape sequence')
    }
    this.#at++
    return from
  }

  #skipScalar(): void {
    const bytes = this.#bytes
    let end = this.#at
    while (end < bytes.length && DELIMITERS[bytes[end]!] === 0) end++
    if (!SCALAR.test(this.#latin.slice(this.#at, end))) this.#fail('a value')
    this.#at = end
  }

  #expect(character: string): void {
    if (this.peek() !== character) this.#fail(`'${character}'`)
    this.#at++
  }

  #fail(expected: string): never {
    const place = this.#at < this.#bytes.length ? `at byte ${this.#at + 1}` : 'before the line ends'
    throw new InputError(`it is not valid JSON: ${expected} is expected ${place}`)
  }
}

function byteSet(characters: string): Uint8Array {
  return Uint8Array.from({ length: 256 }, (_, byte) => (characters.includes(String.fromCharCode(byte)) ? 1 : 0))
}
