// Reads a YAML file into maps, lists and texts that know their lines.
//
// Every scalar stays the text that was written, so `no`, `010` and a number above 2^53 lose nothing. Its reader gives
// it a type.
import type * as Yaml from 'yaml'
import { KnownNames } from '../../../base/config/names.ts'
import { readBytes, whyUnreadable } from '../../../base/config/settings-file.ts'
import { MIB } from '../../../base/lib/units.ts'
import { decodeText } from '../../../base/lib/utf8-text.ts'
import { shownText } from '../table.ts'
import { InputError } from '../terminal.ts'

/** This is room for about 50,000 topics with a few configs each. */
const FILE_BYTES_MAX = 8 * MIB
/** The limit counts an alias as all that it stands for. */
const VALUES_MAX = 500_000
/** The parser keeps each word, sign and blank. A value on a line of its own has seven, with its key. */
const TOKENS_MAX = 8 * VALUES_MAX
const DEPTH_MAX = 32
const TOO_DEEP = `it is nested deeper than ${DEPTH_MAX} levels`
const MERGE = '<<'

type Content = string | null | Value[] | Map<string, Value>

export class Value {
  /** The file and the line. For a value in a map, it is the line of its key. */
  readonly source: string
  readonly name: string
  readonly content: Content

  constructor(source: string, name: string, content: Content) {
    this.source = source
    this.name = name
    this.content = content
  }

  refuse(problem: string): never {
    throw new InputError(shownText(`${this.source}: ${problem}`))
  }

  /** An empty value is an empty map. Without `known`, any key is valid. */
  map(known?: readonly string[]): ReadonlyMap<string, Value> {
    const { content, name } = this
    if (content === null) return new Map()
    if (typeof content === 'string' || Array.isArray(content))
      this.refuse(`${name} must be a map, with a line of "key: value" for each entry`)
    for (const [key, value] of content) {
      if (known === undefined || known.includes(key)) continue
      const meant = new KnownNames(known).likelyMeant(key)
      value.refuse(
        `${quoted(key)} is no key of ${name}; ${meant ? `did you mean ${meant}?` : `it has ${known.join(', ')}`}`,
      )
    }
    return content
  }

  list(): readonly Value[] {
    if (this.content === null) return []
    if (!Array.isArray(this.content)) this.refuse(`${this.name} must be a list, with a "- " before each entry`)
    return this.content
  }

  text(): string {
    const { content, name } = this
    if (content === null) this.refuse(`${name} has no value`)
    if (typeof content !== 'string') this.refuse(`${name} must be one value, not a list or a map`)
    if (/^\s|\s$|^[\u2018-\u201f]|[\p{Cc}\p{Cf}\u00a0\ufffd]/u.test(content))
      this.refuse(`${name} has a blank at an end, an invisible character or a typographic quote: ${quoted(content)}`)
    return content
  }

  /** One text counts as a list of one. */
  texts(): string[] {
    return Array.isArray(this.content) ? this.content.map((each) => each.text()) : [this.text()]
  }

  boolean(): boolean {
    const text = this.text()
    if (!/^(true|false)$/i.test(text)) this.refuse(`${this.name} must be true or false, not ${quoted(text)}`)
    return text.toLowerCase() === 'true'
  }

  /** Returns the text of a number that every version of YAML reads alike. */
  number(isWhole: boolean): string {
    const text = this.text()
    if (/^[+-]?0\d/.test(text))
      this.refuse(`${this.name} has a leading zero, which some read as octal: ${quoted(text)}`)
    if (!(isWhole ? /^[+-]?\d+$/ : /^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d{1,2})?$/i).test(text))
      this.refuse(
        `${this.name} must be a ${isWhole ? 'whole ' : ''}number in digits, without a unit, not ${quoted(text)}`,
      )
    return text
  }
}

/** Shows the characters that look like others, or like nothing. */
export function quoted(text: string): string {
  return JSON.stringify(text.slice(0, 100)).replace(
    /[\p{Cf}\u00a0]/gu,
    (each) => `\\u{${each.codePointAt(0)!.toString(16)}}`,
  )
}

export async function readYaml(file: string): Promise<Value> {
  const yaml = await import('yaml')
  const lineCounter = new yaml.LineCounter()
  // The library's check for duplicate keys takes quadratic time.
  const options = { schema: 'failsafe', uniqueKeys: false, merge: false }
  const text = textOf(file, new yaml.Lexer())
  const sourceAt = (offset = 0) => `${file}:${Math.max(1, lineCounter.linePos(offset).line)}`
  const root = new Value(sourceAt(), 'the file', null)
  const tokens = tokensOf(text, yaml, lineCounter, (offset, problem) =>
    new Value(sourceAt(offset), '', null).refuse(problem),
  )
  const [document, second] = new yaml.Composer(options).compose(tokens, true, text.length)
  for (const { pos, message } of [...document!.errors, ...document!.warnings]) {
    const line = text.split('\n')[lineCounter.linePos(pos[0]).line - 1] ?? ''
    const hint = /[\p{Cf}\u00a0]/u.test(line) ? `; the line has an invisible character: ${quoted(line)}` : ''
    new Value(sourceAt(pos[0]), '', null).refuse(message + hint)
  }
  if (second) new Value(sourceAt(second.range[0]), '', null).refuse('a second document begins here: a file has one')
  const anchors = new Map<string, { content: Content; count: number }>()
  let count = 0

  function convert(node: Yaml.ParsedNode | null, at: Value, depth: number): Value {
    const before = count++
    if (depth > DEPTH_MAX) at.refuse(TOO_DEEP)
    const content = node && contentOf(node, at, depth + 1)
    if (count > VALUES_MAX) at.refuse(`with its aliases, the file has more than ${VALUES_MAX} values`)
    if (node?.anchor) anchors.set(node.anchor, { content, count: count - before })
    return new Value(at.source, at.name, content)
  }

  function contentOf(node: Yaml.ParsedNode, at: Value, depth: number): Content {
    if (yaml.isAlias(node)) {
      const anchored = anchors.get(node.source) ?? at.refuse(`*${node.source} has no anchor that ends before it`)
      count += anchored.count
      return anchored.content
    }
    if (yaml.isScalar(node)) {
      return node.type === 'PLAIN' && /^(|~|null|Null|NULL)$/.test(node.source) ? null : `${node.value}`
    }
    if (yaml.isMap(node)) return mapOf(node, at, depth)
    return node.items.map((item) =>
      convert(item, new Value(sourceAt(item.range?.[0]), `an entry of ${at.name}`, null), depth),
    )
  }

  function mapOf({ items }: Yaml.YAMLMap.Parsed, at: Value, depth: number): Content {
    const entries = new Map<string, Value>()
    for (const { key, value } of items) {
      const name = yaml.isScalar(key) ? `${key.value}` : at.refuse(`a key of ${at.name} is not a plain name`)
      const entry = convert(value, new Value(sourceAt(key.range[0]), name, null), depth)
      if (entries.has(name)) entry.refuse(`${quoted(name)} is there twice: see ${entries.get(name)!.source}`)
      entries.set(name, entry)
    }
    const merged = entries.get(MERGE)
    entries.delete(MERGE)
    for (const other of Array.isArray(merged?.content) ? merged.content : merged ? [merged] : []) {
      for (const [name, entry] of other.map()) if (!entries.has(name)) entries.set(name, entry)
    }
    return entries
  }

  return convert(document!.contents, root, 0)
}

/** The library recurses for each level, and keeps the whole document. So the limits apply while it parses. */
function* tokensOf(
  text: string,
  { Lexer, Parser }: typeof Yaml,
  lineCounter: Yaml.LineCounter,
  refuse: (offset: number, problem: string) => never,
): Generator<Yaml.CST.Token> {
  const parser = new Parser(lineCounter.addNewLine)
  lineCounter.addNewLine(0)
  let count = 0
  for (const lexeme of new Lexer().lex(text)) {
    yield* parser.next(lexeme)
    // Besides the levels, the stack has the document and a scalar.
    if (parser.stack.length > DEPTH_MAX + 2) refuse(parser.offset, TOO_DEEP)
    if (++count > TOKENS_MAX) refuse(parser.offset, 'the file has too many values: divide it into several')
  }
  yield* parser.end()
}

function textOf(file: string, lexer: Yaml.Lexer): string {
  const withLineFeeds = (text: string) => text.replace(/\r\n?/g, '\n')
  const withoutComments = (text: string) =>
    Array.from(lexer.lex(withLineFeeds(text)), (token) => (token.startsWith('#') ? '' : token)).join('')
  try {
    return withLineFeeds(decodeText(readBytes(file, FILE_BYTES_MAX), withoutComments))
  } catch (error) {
    throw new InputError(whyUnreadable(file, error))
  }
}
