// Matches the patterns of JSON Schema in time linear in the text. They have JavaScript's syntax and often look ahead,
// which RE2 cannot.
//
// All states of the automaton advance together. A lookaround is a pass of its own, which gives its verdict for every
// position at once.
import { excerpt } from '../format/json.ts'
import { once } from '../format/libraries.ts'
import { invalid } from '../format/schema.ts'
import { step } from '../format/steps.ts'
import { type Lookaround, parsePattern, type Term } from './pattern-syntax.ts'

const STATES_MAX = 500_000
const UNICODE_CLASS_STEPS = 100

/** A state takes one character, or has a condition on the position, or only leads on. */
interface State {
  readonly takes: RegExp | undefined
  readonly holds: ((at: number) => boolean) | undefined
  /** The following states are made when they are reached, so a large count costs only as much as the text uses. */
  readonly next: () => readonly State[]
  seenAt: number
}

/** The pattern may match any part of the text. */
export function matches(pattern: string, text: string): boolean {
  step(pattern.length + text.length + UNICODE_CLASS_STEPS * (pattern.match(/\\p/gi)?.length ?? 0))
  const characters = [...text]
  const verdicts = new Map<Lookaround, Uint8Array>()
  let stateCount = 0

  function state(next: State['next'], { takes, holds }: Partial<State> = {}): State {
    if (++stateCount > STATES_MAX) invalid(`the pattern ${excerpt(pattern)} repeats too much`)
    step()
    return { takes, holds, next: once(next), seenAt: -1 }
  }

  function entryOf(term: Term, exit: State, isBackward: boolean): State {
    const before = (next: State, each: Term) => entryOf(each, next, isBackward)
    switch (term.kind) {
      case 'character':
        return state(() => [exit], { takes: term.set })
      case 'choice':
        return state(() => {
          step(term.branches.length)
          return term.branches.map((terms) =>
            isBackward ? terms.reduce(before, exit) : terms.reduceRight(before, exit),
          )
        })
      case 'repeat': {
        const after = (count: number): State => {
          if (count === term.max) return exit
          const isLoop = count >= term.min && term.max === Number.POSITIVE_INFINITY
          const here: State = state(() => [
            before(isLoop ? here : after(count + 1), term.body),
            ...(count < term.min ? [] : [exit]),
          ])
          return here
        }
        return after(0)
      }
      case 'edge':
        return state(() => [exit], { holds: (at) => term.isBetween(characters[at - 1], characters[at]) })
      case 'lookaround': {
        if (!verdicts.has(term)) verdicts.set(term, endsOf(term.body, term.isAhead))
        return state(() => [exit], { holds: (at) => (verdicts.get(term)![at] === 1) !== term.isNegated })
      }
    }
  }

  /** Marks each position at which a match ends, wherever it began. */
  function endsOf(term: Term, isBackward: boolean): Uint8Array {
    const ends = new Uint8Array(characters.length + 1)
    const exit = state(() => [])
    const entry = entryOf(term, exit, isBackward)
    for (let i = 0, reached = [entry]; i <= characters.length; i++) {
      const at = isBackward ? characters.length - i : i
      const character = characters[isBackward ? at - 1 : at]
      const following = [entry]
      for (const each of reached) {
        if (each.seenAt === at) continue
        each.seenAt = at
        if (each.takes && (character === undefined || !each.takes.test(character))) continue
        if (each.holds?.(at) !== false) for (const next of each.next()) (each.takes ? following : reached).push(next)
      }
      step(reached.length)
      ends[at] = Number(exit.seenAt === at)
      reached = following
    }
    return ends
  }

  return endsOf(parsePattern(pattern), false).includes(1)
}
