// Parses a pattern of JSON Schema. JavaScript's own engine checks the syntax, and is given only single characters to
// match.
import { excerpt } from '../format/json.ts'
import { invalid } from '../format/schema.ts'
import { step } from '../format/steps.ts'
import { withoutJava } from './java-patterns.ts'

/** It holds at a position, or does not. */
export type Condition =
  | { readonly kind: 'start' | 'end' }
  | { readonly kind: 'lookaround'; readonly body: Term; readonly isAhead: boolean; readonly isNegated: boolean }

export interface Repeat {
  readonly kind: 'repeat'
  readonly body: Term
  readonly min: number
  readonly max: number
  readonly isLazy: boolean
  /** The numbers of the groups inside it, which each round begins without. The second is behind the last. */
  readonly groups: readonly [number, number]
}

export type Term =
  | Condition
  | Repeat
  | { readonly kind: 'character'; readonly set: RegExp }
  | { readonly kind: 'choice'; readonly branches: readonly (readonly Term[])[] }
  | { readonly kind: 'group'; readonly body: Term; readonly number: number }
  | { readonly kind: 'backreference'; readonly numbers: readonly number[]; readonly ignoresCase: boolean }

export interface Pattern {
  readonly source: string
  readonly term: Term
  readonly hasBackreference: boolean
}

const CHARACTER_STEPS = 5
const UNICODE_CLASS_STEPS = 100
const ESCAPE =
  /\\(?:[pPu]\{[\w=]+\}|u[dD][89abAB]\w\w\\u[dD]\w{3}|u[\da-fA-F]{4}|x[\da-fA-F]{2}|c[a-zA-Z]|0[0-7]{0,2}|[1-9]\d*|k<[^<>]+>|.)/
const COUNT = /(?:([*+?])|\{(\d+)(,(\d*))?\})(\?)?/
const OPENING = /\((?:\?(?:<?[=!]|[ims]*-?[ims]*:|<[^>]+>))?/
const TOKEN = new RegExp(String.raw`${ESCAPE.source}|${COUNT.source}|\[(?:[^\]\\]|\\.)*\]|${OPENING.source}|.`, 'gsu')
/** A pattern has no escaped backslash after `withoutJava`. */
const NAMED_CLASS = /\\[pP]/
/** JavaScript lacks this way to set flags, which the schemas of Java and Python often begin with. */
const LEADING_FLAGS = /^\(\?([ims]+)\)/

export const START: Condition = { kind: 'start' }
export const END: Condition = { kind: 'end' }
/** JavaScript's older syntax would take Java's escapes for letters, which no schema means. */
const EDGES: Readonly<Record<string, Condition>> = { '^': START, $: END, '\\A': START, '\\z': END, '\\Z': END }
const BOUNDARIES: Readonly<Record<string, string>> = {
  '\\b': String.raw`(?<=\w)(?!\w)|(?<!\w)(?=\w)`,
  '\\B': String.raw`(?<=\w)(?=\w)|(?<!\w)(?!\w)`,
}
const LINE_EDGES: Readonly<Record<string, string>> = { '^': '(?<!(?-s:.))', $: '(?!(?-s:.))' }

export function parsePattern(source: string): Pattern {
  step(CHARACTER_STEPS * source.length + UNICODE_CLASS_STEPS * (source.match(/\\p/gi)?.length ?? 0))
  const [leading = '', flags = ''] = LEADING_FLAGS.exec(source) ?? []
  const rest = withoutJava(source.slice(leading.length))
  try {
    compiled(rest, flags)
    // The older syntax would take a class with a name for letters.
    for (const [token] of rest.matchAll(TOKEN)) if (NAMED_CLASS.test(token)) new RegExp(token, 'u')
  } catch (error) {
    invalid(`the pattern ${excerpt(source)} cannot be used: ${(error as Error).message.split(': ').at(-1)}`)
  }
  const parser = new Parser(rest)
  return { source, term: parser.choice(flags), hasBackreference: parser.hasBackreference }
}

class Parser {
  hasBackreference = false
  readonly #tokens: Iterator<RegExpMatchArray, undefined>
  /** The numbers of the groups with each name. A reference may come before its group, and shares the list. */
  readonly #named = new Map<string, number[]>()
  readonly #characters = new Map<string, Term>()
  #nextGroup = 1

  constructor(source: string) {
    this.#tokens = source.matchAll(TOKEN)
  }

  /** Reads up to the end of the group. */
  choice(flags: string): Term {
    const branches: Term[][] = [[]]
    let firstGroup = this.#nextGroup
    for (let match = this.#next(); match !== undefined && match[0] !== ')'; match = this.#next()) {
      const [token, sign, least, comma, most, lazy] = match
      const terms = branches.at(-1)!
      if (token === '|') branches.push([])
      else if (sign === undefined && least === undefined) {
        firstGroup = this.#nextGroup
        terms.push(this.#term(token, flags))
      } else {
        const min = Number(least ?? sign === '+')
        const isExact = sign === undefined && comma === undefined
        const max = sign === '?' ? 1 : isExact ? min : Number(most || Number.POSITIVE_INFINITY)
        const groups = [firstGroup, this.#nextGroup] as const
        terms.push({ kind: 'repeat', body: terms.pop()!, min, max, isLazy: lazy !== undefined, groups })
      }
    }
    return { kind: 'choice', branches }
  }

  #next(): RegExpMatchArray | undefined {
    return this.#tokens.next().value
  }

  #term(token: string, flags: string): Term {
    const spelledOut = BOUNDARIES[token] ?? (flags.includes('m') ? LINE_EDGES[token] : undefined)
    if (spelledOut !== undefined) return new Parser(spelledOut).choice(flags)
    if (Object.hasOwn(EDGES, token)) return EDGES[token]!
    if (token.startsWith('(')) return this.#group(token, flags)
    if (!/^\\([1-9]|k<)/.test(token))
      return this.#characters.getOrInsertComputed(`${flags} ${token}`, () => ({
        kind: 'character',
        set: compiled(token, flags),
      }))
    this.hasBackreference = true
    const numbers = token[1] === 'k' ? this.#named.getOrInsert(token.slice(3, -1), []) : [Number(token.slice(1))]
    return { kind: 'backreference', numbers, ignoresCase: flags.includes('i') }
  }

  #group(opening: string, flags: string): Term {
    if (/[=!]$/.test(opening)) {
      const body = this.choice(flags)
      return { kind: 'lookaround', body, isAhead: !opening.includes('<'), isNegated: opening.endsWith('!') }
    }
    if (opening.endsWith(':')) {
      const [added = '', removed = ''] = opening.slice(2, -1).split('-')
      return this.choice([...new Set(flags + added)].filter((flag) => !removed.includes(flag)).join(''))
    }
    const number = this.#nextGroup++
    if (opening !== '(') this.#named.getOrInsert(opening.slice(3, -1), []).push(number)
    return { kind: 'group', body: this.choice(flags), number }
  }
}

function compiled(source: string, flags: string): RegExp {
  try {
    return new RegExp(source, `${flags}u`)
  } catch {
    // Many patterns have needless escapes, which only the older syntax allows.
    return new RegExp(source, flags)
  }
}
