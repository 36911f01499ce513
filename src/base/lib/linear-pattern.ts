// Compiles regular expressions from clients. As in Kafka they have RE2's syntax, and match in time linear in the text.
//
// The pattern must still be bounded, and it may be longer than it looks: a count repeats what precedes it, and a
// case-insensitive class is expanded character by character.
import { requireLibrary } from './libraries.ts'

export interface LinearPattern {
  /** Matches the whole text, not a part of it. */
  matches(text: string): boolean
  /** The size of the compiled program, which bounds the cost of one character. */
  readonly size: number
  readonly groupCount: number
  /**
   * Replaces every match by what `replace` makes of its groups. Group 0 is the match, and an unmatched group is empty.
   */
  replaceAll(text: string, replace: (group: (numberOrName: number | string) => string) => string): string
}

interface Compiled {
  matches(text: string): boolean
  programSize(): number
  groupCount(): number
  matcher(text: string): {
    find(): boolean
    start(): number
    end(): number
    group(which: number | string): string | null
  }
}

interface Library {
  /** Throws for an invalid pattern. */
  compile(text: string): Compiled
}

const CHARACTERS_MAX = 500
/** A pattern of this expanded length takes a few milliseconds to compile. */
const WRITTEN_OUT_MAX = 5000
const CLASS_OF_EITHER_CASE = 1000

const COUNT = /(.)\{(\d+),?(\d*)\}/gsu
const EITHER_CASE = /\(\?[a-zA-Z]*i/
/** Matches a range that ends above ASCII, or a Unicode class. */
const LARGE_CLASS = /-[^\0-\x7f]|-\\|\\[pP]/gu

/** The last pattern is cached, since all coordinators of a thread get the same one in a row. */
let last: { readonly text: string; readonly pattern: LinearPattern | null } | undefined
let library: Library | undefined

/** Returns null for an invalid pattern, or for one that is larger than any name needs. */
export function linearPattern(text: string, charactersMax = CHARACTERS_MAX): LinearPattern | null {
  if (text.length > charactersMax) return null
  const isSmall = lengthWrittenOut(text) <= WRITTEN_OUT_MAX
  if (last?.text !== text) last = { text, pattern: isSmall ? compile(text) : null }
  return last.pattern
}

/** Returns an upper bound of the expanded length: it assumes that all groups are nested. */
function lengthWrittenOut(text: string): number {
  let length = text.length
  let groupsRepeated = 1
  for (const [, before, least, most] of text.matchAll(COUNT)) {
    const count = Math.max(1, Number(least), Number(most))
    if (before === ')') groupsRepeated *= count
    else length += count
  }
  const classes = EITHER_CASE.test(text) ? (text.match(LARGE_CLASS)?.length ?? 0) : 0
  return length * groupsRepeated + CLASS_OF_EITHER_CASE * classes
}

function compile(text: string): LinearPattern | null {
  library ??= requireLibrary<{ RE2JS: Library }>('re2js').RE2JS
  try {
    const pattern = library.compile(text)
    return {
      size: pattern.programSize(),
      groupCount: pattern.groupCount(),
      matches: (text) => pattern.matches(text),
      replaceAll: (text, replace) => replaceAll(pattern, text, replace),
    }
  } catch {
    return null
  }
}

function replaceAll(pattern: Compiled, text: string, replace: Parameters<LinearPattern['replaceAll']>[1]): string {
  const matcher = pattern.matcher(text)
  let result = ''
  let end = 0
  while (matcher.find()) {
    result += text.slice(end, matcher.start()) + replace((which) => matcher.group(which) ?? '')
    end = matcher.end()
  }
  return result + text.slice(end)
}
