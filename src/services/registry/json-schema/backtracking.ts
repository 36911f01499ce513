// Matches a pattern with a backreference, which no automaton can. It tries one way after another, as JavaScript's own
// engine does, but gives up after a number of tries. Pure.
import { excerpt } from '../format/json.ts'
import { invalid } from '../format/schema.ts'
import { step } from '../format/steps.ts'
import type { Pattern, Repeat, Term } from './pattern-syntax.ts'

const TRIES_LEAST = 1_000_000
const TRIES_PER_CHARACTER = 50

/** The characters that each group has captured, by its number. */
type Captures = readonly (readonly string[] | undefined)[]
/** Matches what follows a term. */
type Rest = (at: number, captures: Captures) => boolean

export function matchesByBacktracking({ source, term: whole }: Pattern, text: string): boolean {
  const characters = [...text]
  let triesLeft = TRIES_LEAST + TRIES_PER_CHARACTER * characters.length

  function spend(tries: number): void {
    step(tries)
    triesLeft -= tries
    if (triesLeft < 0) invalid(`the pattern ${excerpt(source)} takes too many tries for ${excerpt(text)}`)
  }

  /** `way` is -1 behind a position, where terms are matched from their end. */
  function match(term: Term, at: number, captures: Captures, way: 1 | -1, rest: Rest): boolean {
    spend(1 + (captures.length >> 3))
    switch (term.kind) {
      case 'start':
      case 'end':
        return at === (term.kind === 'start' ? 0 : characters.length) && rest(at, captures)
      case 'character':
        return takes(term.set, at, way) && rest(at + way, captures)
      case 'choice':
        return term.branches.some((terms) => {
          const from = (i: number): Rest => {
            if (i === terms.length) return rest
            return (next, found) => match(terms.at(way > 0 ? i : -1 - i)!, next, found, way, from(i + 1))
          }
          return from(0)(at, captures)
        })
      case 'group':
        return match(term.body, at, captures, way, (end, found) => {
          spend(Math.abs(end - at) >> 3)
          const captured = characters.slice(Math.min(at, end), Math.max(at, end))
          return rest(end, Object.assign([...found], { [term.number]: captured }))
        })
      case 'backreference': {
        const captured = term.numbers.map((number) => captures[number]).find(Boolean) ?? []
        const start = way > 0 ? at : at - captured.length
        const isAlike = (one: string, i: number) => isSame(one, characters[start + i], term.ignoresCase)
        spend(captured.length >> 3)
        return captured.every(isAlike) && rest(at + way * captured.length, captures)
      }
      case 'lookaround': {
        let inside = captures
        const holds = match(term.body, at, captures, term.isAhead ? 1 : -1, (_, found) => {
          inside = found
          return true
        })
        return holds !== term.isNegated && rest(at, inside)
      }
      case 'repeat':
        if (term.body.kind === 'character')
          return repeatCharacter(term, term.body.set, at, way, (end) => rest(end, captures))
        return repeat(term, 0, at, captures, way, rest)
    }
  }

  function repeat(term: Repeat, count: number, at: number, captures: Captures, way: 1 | -1, rest: Rest): boolean {
    const isEnough = count >= term.min
    if (isEnough && term.isLazy && rest(at, captures)) return true
    // A round that is not needed and takes nothing would go on for ever.
    const again: Rest = (end, found) => !(isEnough && end === at) && repeat(term, count + 1, end, found, way, rest)
    if (count < term.max && match(term.body, at, [...captures].fill(undefined, ...term.groups), way, again)) return true
    return isEnough && !term.isLazy && rest(at, captures)
  }

  /** It is a loop, so that a long text does not use up the stack. */
  function repeatCharacter(
    { min, max, isLazy }: Repeat,
    set: RegExp,
    at: number,
    way: 1 | -1,
    rest: (at: number) => boolean,
  ) {
    let most = 0
    while (most < max && takes(set, at + way * most, way)) most++
    spend(most)
    for (let i = 0; i <= most - min; i++) if (rest(at + way * (isLazy ? min + i : most - i))) return true
    return false
  }

  function takes(set: RegExp, at: number, way: 1 | -1): boolean {
    const character = characters[way > 0 ? at : at - 1]
    return character !== undefined && set.test(character)
  }

  for (let at = 0; at <= characters.length; at++) if (match(whole, at, [], 1, () => true)) return true
  return false
}

function isSame(one: string, other: string | undefined, ignoresCase: boolean): boolean {
  return one === other || (ignoresCase && other !== undefined && new RegExp(RegExp.escape(one), 'iu').test(other))
}
