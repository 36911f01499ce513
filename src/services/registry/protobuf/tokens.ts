// Splits a .proto file into tokens without its comments, and reads its literals. Pure.
import { isUtf8 } from 'node:buffer'
import { DEPTH_MAX, invalid } from '../format/schema.ts'
import { step } from '../format/steps.ts'

/** As in Confluent's parser, a name may have hyphens or begin with a digit, and a string may have several lines. */
const TOKEN =
  /\s+|\/\/[^\r\n]*|\/\*.*?\*\/|("(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|\.?\d(?:[eE]\+|[\w.-])*|\w[\w-]*|\/\*|.)/suy
const UNCLOSED = ['"', "'", '/*']
const ESCAPE = /(\\(?:[0-7]{1,3}|[xX][\da-fA-F]{1,2}|u[\da-fA-F]{4}|U00(?:0[\da-fA-F]|10)[\da-fA-F]{4}|.))/
/** These letters stand for the characters 7 to 13. */
const CONTROLS = 'abtnvfr'

export class Tokens {
  /** The token that is read next. It is empty at the end. */
  next = ''
  readonly #text: string
  #end = 0
  #depth = 0

  constructor(text: string) {
    this.#text = text
    this.take()
  }

  take(): string {
    step()
    const taken = this.next
    this.#depth += taken === '{' || taken === '[' ? 1 : taken === '}' || taken === ']' ? -1 : 0
    if (this.#depth > DEPTH_MAX) this.fail(`it is nested deeper than ${DEPTH_MAX} levels`)
    this.next = this.second()
    this.#end = TOKEN.lastIndex
    if (UNCLOSED.includes(this.next)) this.fail(`a ${this.next} is not closed`)
    return taken
  }

  /** Returns the token after `next`. */
  second(): string {
    for (TOKEN.lastIndex = this.#end; TOKEN.lastIndex < this.#text.length;) {
      const [, token] = TOKEN.exec(this.#text)!
      if (token !== undefined) return token
    }
    return ''
  }

  accept(token: string): boolean {
    return this.next === token && this.take() === token
  }

  expect(token: string): void {
    if (!this.accept(token)) this.expected(`'${token}'`)
  }

  expected(what: string): never {
    return this.fail(`expected ${what}, and found ${this.next === '' ? 'the end' : `'${this.next.slice(0, 40)}'`}`)
  }

  fail(problem: string): never {
    return invalid(`line ${this.#text.slice(0, this.#end).split(/\r\n?|\n/).length}: ${problem}`)
  }

  name(): string {
    return /^\w/.test(this.next) ? this.take() : this.expected('a name')
  }

  dottedName(): string {
    // A part that begins with a digit is one token with the dot before it.
    const part = () => (/^\.\d/.test(this.next) ? this.take() : (this.accept('.') ? '.' : '') + this.name())
    let name = part()
    while (this.next.startsWith('.')) name += part()
    return name
  }

  integer(): number {
    const sign = this.accept('-') ? '-' : ''
    const value = Number(decimal(sign + this.next) ?? this.expected('an integer'))
    if (value !== (value | 0)) this.fail(`${value} is out of range`)
    this.take()
    return value
  }

  get isAtString(): boolean {
    return /^["']./s.test(this.next)
  }

  /** Adjacent literals are one string. */
  bytes(): Buffer {
    if (!this.isAtString) this.expected('a string')
    const pieces: Buffer[] = []
    while (this.isAtString) pieces.push(unquoted(this.take()))
    return Buffer.concat(pieces)
  }

  /** Returns the value of an option on one line. */
  constant(): string {
    if (this.isAtString) return quoted(this.bytes())
    if (this.next !== '{' && this.next !== '[') {
      const sign = !this.accept('+') && this.accept('-') ? '-' : ''
      return sign + (/^\.?\d/.test(this.next) ? this.take() : this.dottedName())
    }
    const outer = this.#depth
    let text = this.take()
    for (let last = text; this.#depth > outer;) {
      const token = this.isAtString ? quoted(this.bytes()) : this.take() || this.expected("'}'")
      text += /^[:,;./\]]$/.test(token) || /^[-./[]$/.test(last) ? token : ` ${token}`
      last = token
    }
    return text
  }
}

/** Returns null if the literal is not an integer. */
export function decimal(literal: string): string | null {
  if (/^[1-9]\d{0,19}$/.test(literal)) return literal
  const [, sign, digits] = /^(-?)(0x[\da-f]{1,16}|0[0-7]{0,22}|[1-9]\d{0,19})$/i.exec(literal) ?? []
  return digits === undefined ? null : `${sign}${BigInt(digits.replace(/^0(?=\d)/, '0o'))}`
}

export function unquoted(literal: string): Buffer {
  const pieces = literal.slice(1, -1).split(ESCAPE)
  return Buffer.concat(pieces.map((piece, i) => (i % 2 === 0 ? Buffer.from(piece) : unescaped(piece.slice(1)))))
}

function unescaped(code: string): Buffer {
  if (/^[0-7]/.test(code)) return Buffer.of(Number.parseInt(code, 8))
  if (code.length === 1) return CONTROLS.includes(code) ? Buffer.of(7 + CONTROLS.indexOf(code)) : Buffer.from(code)
  const number = Number.parseInt(code.slice(1), 16)
  return /^x/i.test(code) ? Buffer.of(number) : Buffer.from(String.fromCodePoint(number))
}

export function quoted(value: Buffer | string, isText = isUtf8(Buffer.from(value))): string {
  const escaped = (character: string) =>
    /["\\\n\r\t]/.test(character)
      ? JSON.stringify(character).slice(1, -1)
      : `\\${character.charCodeAt(0).toString(8).padStart(3, '0')}`
  const text = Buffer.from(value).toString(isText ? 'utf8' : 'latin1')
  return `"${text.replace(isText ? /["\\]|[^ -~\x80-\uffff]/g : /["\\]|[^ -~]/g, escaped)}"`
}
