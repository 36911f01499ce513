// Parses a pattern of JSON Schema. JavaScript's own engine checks the syntax, and is given only single characters to
// match.
import { excerpt } from '../format/json.ts'
import { invalid } from '../format/schema.ts'

export interface Lookaround {
  readonly kind: 'lookaround'
  readonly body: Term
  readonly isAhead: boolean
  readonly isNegated: boolean
}

type IsBetween = (before: string | undefined, after: string | undefined) => boolean

export type Term =
  | Lookaround
  | { readonly kind: 'character'; readonly set: RegExp }
  | { readonly kind: 'choice'; readonly branches: readonly (readonly Term[])[] }
  | { readonly kind: 'repeat'; readonly body: Term; readonly min: number; readonly max: number }
  | { readonly kind: 'edge'; readonly isBetween: IsBetween }

const KEPT_CHARACTERS_MAX = 1 << 18
const ESCAPE =
  /\\(?:[pPu]\{[\w=]+\}|u[dD][89abAB]\w\w\\u[dD]\w{3}|u[\da-fA-F]{4}|x[\da-fA-F]{2}|c[a-zA-Z]|0[0-7]{0,2}|k<|.)/
const COUNT = /(?:([*+?])|\{(\d+)(,(\d*))?\})\??/
const TOKEN = new RegExp(
  String.raw`${ESCAPE.source}|${COUNT.source}|\[(?:[^\]\\]|\\.)*\]|\((?:\?(?:<?[=!]|:|<[^>]+>)?)?|.`,
  'gsu',
)

const isBoundary: IsBetween = (before = '', after = '') => /\w/.test(before) !== /\w/.test(after)
const EDGES: Readonly<Record<string, IsBetween>> = {
  '^': (before) => before === undefined,
  $: (_, after) => after === undefined,
  '\\b': isBoundary,
  '\\B': (before, after) => !isBoundary(before, after),
}

const kept = new Map<string, Term>()
let keptCharacters = 0

export function parsePattern(pattern: string): Term {
  if (kept.has(pattern)) return kept.get(pattern)!
  if (keptCharacters > KEPT_CHARACTERS_MAX) {
    kept.clear()
    keptCharacters = 0
  }
  try {
    compiled(pattern)
    kept.set(pattern, choiceOf(pattern.matchAll(TOKEN)))
  } catch (error) {
    invalid(`the pattern ${excerpt(pattern)} cannot be used: ${(error as Error).message.split(': ').at(-1)}`)
  }
  keptCharacters += pattern.length
  return kept.get(pattern)!
}

/** Reads up to the end of the group. */
function choiceOf(tokens: Iterator<RegExpMatchArray, undefined>): Term {
  const branches: Term[][] = [[]]
  for (let match = tokens.next().value; match !== undefined && match[0] !== ')'; match = tokens.next().value) {
    const [token, sign, least, comma, most] = match
    const terms = branches.at(-1)!
    if (token === '|') branches.push([])
    else if (sign === undefined && least === undefined) terms.push(termOf(token, tokens))
    else {
      const min = Number(least ?? sign === '+')
      const max =
        sign === '?' ? 1 : sign === undefined && comma === undefined ? min : Number(most || Number.POSITIVE_INFINITY)
      terms.push({ kind: 'repeat', body: terms.pop()!, min, max })
    }
  }
  return { kind: 'choice', branches }
}

function termOf(token: string, tokens: Iterator<RegExpMatchArray, undefined>): Term {
  if (/^\\([1-9]|k<)/.test(token)) invalid('a backreference cannot be matched in linear time')
  if (token === '(?') invalid('flags are not supported')
  if (Object.hasOwn(EDGES, token)) return { kind: 'edge', isBetween: EDGES[token]! }
  if (!token.startsWith('(')) return { kind: 'character', set: compiled(token) }
  const body = choiceOf(tokens)
  return /[=!]$/.test(token)
    ? { kind: 'lookaround', body, isAhead: !token.includes('<'), isNegated: token.endsWith('!') }
    : body
}

function compiled(source: string): RegExp {
  try {
    return new RegExp(source, 'u')
  } catch {
    // Many patterns have needless escapes, which only the older syntax allows.
    return new RegExp(source)
  }
}
