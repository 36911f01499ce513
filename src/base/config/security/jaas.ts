// Parses JAAS: the text of `sasl.jaas.config`, and files with named sections.
//
// Pure. Any word of the text may be a password, so an error says where it is and what was expected, and never what was
// found.

export interface LoginModule {
  readonly name: string
  readonly options: ReadonlyMap<string, string>
}

/** Parses `Module flag key="value" …;`, once or several times. */
export function parseJaasText(text: string): LoginModule[] {
  const tokens = new Tokens(text)
  const modules = [parseModule(tokens)]
  while (!tokens.isAtEnd()) modules.push(parseModule(tokens))
  return modules
}

/** Parses `Section { Module flag key="value" …; … };`, any number of times. */
export function parseJaasFile(text: string): Map<string, LoginModule[]> {
  const tokens = new Tokens(text)
  const sections = new Map<string, LoginModule[]>()
  while (!tokens.isAtEnd()) {
    const name = tokens.value('the name of a section')
    if (sections.has(name)) throw tokens.error('a section is there twice')
    const modules: LoginModule[] = []
    tokens.expect('{', '{')
    while (!tokens.take('}')) modules.push(parseModule(tokens))
    tokens.expect(';', 'a semicolon after the section')
    sections.set(name, modules)
  }
  return sections
}

function parseModule(tokens: Tokens): LoginModule {
  const name = tokens.value('the class of a login module')
  const flags = 'required, requisite, sufficient or optional'
  if (!/^(required|requisite|sufficient|optional)$/i.test(tokens.value(flags))) throw tokens.error(`expected ${flags}`)
  const options = new Map<string, string>()
  while (!tokens.take(';')) {
    const key = tokens.value('an option or the closing semicolon')
    tokens.expect('=', '= after the name of an option (a value with special characters needs double quotes)')
    options.set(key, tokens.value('a value in double quotes'))
  }
  return { name, options }
}

const WORD = /[\w.$*\u00a1-\u2017\u2020-\ufefe-]+/y
const ESCAPE = /\\([0-3][0-7]{2}|[0-7]{1,2}|.)/gs
const CONTROLS: Readonly<Record<string, string>> = { a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' }

/** Splits the text as Java's StreamTokenizer does. */
class Tokens {
  readonly #text: string
  #at = 0

  constructor(text: string) {
    this.#text = text
  }

  isAtEnd(): boolean {
    this.#skipBlanks()
    return this.#at === this.#text.length
  }

  take(mark: string): boolean {
    if (this.isAtEnd() || this.#text[this.#at] !== mark) return false
    this.#at++
    return true
  }

  expect(mark: string, expected: string): void {
    if (!this.take(mark)) throw this.#unexpected(expected)
  }

  /** Returns a word, or a quoted text without its escapes. */
  value(expected: string): string {
    if (this.take('"')) return this.#quoted('"')
    if (this.take("'")) return this.#quoted("'")
    const word = this.#match(WORD)
    if (word === '') throw this.#unexpected(expected)
    return word
  }

  error(problem: string): Error {
    const lines = this.#text.slice(0, this.#at).split(/\r\n|\r|\n/)
    return new Error(`${problem} at line ${lines.length}, column ${lines.at(-1)!.length + 1}`)
  }

  #unexpected(expected: string): Error {
    if (this.#text[this.#at] === '#') return this.error('a comment begins with // and a value with # needs quotes')
    const isCurly = /[\u2018-\u201f]/.test(this.#text.charAt(this.#at))
    return this.error(isCurly ? 'expected a straight quote instead of the curly one' : `expected ${expected}`)
  }

  #quoted(quote: string): string {
    const start = this.#at
    for (; this.#text[this.#at] !== quote; this.#at++) {
      if (/^[\r\n]?$/.test(this.#text.charAt(this.#at))) throw this.error('expected the closing quote')
      if (this.#text[this.#at] === '\\') this.#at++
    }
    return this.#text.slice(start, this.#at++).replace(ESCAPE, (_, code: string) => {
      return /^[0-7]/.test(code) ? String.fromCharCode(Number.parseInt(code, 8)) : (CONTROLS[code] ?? code)
    })
  }

  #skipBlanks(): void {
    for (;;) {
      this.#match(/\s+/y)
      if (this.#match(/\/\/[^\r\n]*/y) !== '') continue
      if (!this.#text.startsWith('/*', this.#at)) return
      const end = this.#text.indexOf('*/', this.#at + 2)
      if (end < 0) throw this.error('a comment is not closed')
      this.#at = end + 2
    }
  }

  #match(pattern: RegExp): string {
    pattern.lastIndex = this.#at
    const matched = pattern.exec(this.#text)?.[0] ?? ''
    this.#at += matched.length
    return matched
  }
}
