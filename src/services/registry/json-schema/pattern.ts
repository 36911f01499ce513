// Matches the patterns of JSON Schema in time linear in the text. They have JavaScript's syntax and often look ahead,
// which RE2 cannot.
//
// All states of the automaton advance together. Each set of states that a text reaches is kept with the way to the
// next, so a later text costs a lookup for each character. A lookaround is a pass of its own, which gives its verdict
// for every position at once.
//
// Owner: the thread, whose automata share one limit on what they keep.
import { excerpt } from '../format/json.ts'
import { once } from '../format/libraries.ts'
import { invalid } from '../format/schema.ts'
import { step } from '../format/steps.ts'
import { matchesByBacktracking } from './backtracking.ts'
import { type Condition, END, parsePattern, START, type Term } from './pattern-syntax.ts'

const STATES_MAX = 500_000
/** These three are in words of memory. */
const KEPT_MAX = 2 << 20
const STATE_WORDS = 30
const SET_WORDS = 200
const SET_STEPS = 20
const ASCII = 0x80

/** A state takes one character, or has a condition on the position, or only leads on. */
interface State {
  readonly id: number
  readonly takes: RegExp | undefined
  readonly condition: Condition | undefined
  /** The following states are made when they are reached, so a large count costs only as much as the text uses. */
  readonly next: () => readonly State[]
}

/** The states at a position of a text, as far as `answers` decide them. */
class StateSet {
  readonly entered: readonly State[]
  readonly answers: ReadonlyMap<Condition, boolean>
  /** It is the next condition whose answer is needed, or null. Until then the other members are incomplete. */
  readonly question: Condition | null = null
  readonly taking: State[] = []
  readonly isMatch: boolean = false
  ifTrue: StateSet | undefined
  ifFalse: StateSet | undefined
  readonly byAscii = new Array<StateSet | undefined>(ASCII).fill(undefined)
  byCodePoint: Map<number, StateSet> | undefined

  constructor(entered: readonly State[], answers: ReadonlyMap<Condition, boolean>, exit: State) {
    this.entered = entered
    this.answers = answers
    const reached = new Set(entered)
    for (const state of reached) {
      const { takes, condition } = state
      if (takes !== undefined) this.taking.push(state)
      else if (condition !== undefined && !answers.has(condition)) this.question ??= condition
      else if (condition === undefined || answers.get(condition)) for (const next of state.next()) reached.add(next)
    }
    step(SET_STEPS + reached.size + answers.size)
    this.isMatch = reached.has(exit)
  }
}

const keeping = new Set<Automaton>()
let keptWords = 0

class Automaton {
  /** It has dropped its sets, and its owner drops its states before the next text. */
  isSpent = false
  readonly #source: string
  readonly #isBackward: boolean
  readonly #exit: State
  readonly #entry: State
  readonly #sets = new Map<string, StateSet>()
  readonly #lookarounds = new Map<Condition, Automaton>()
  #first: StateSet | undefined
  #stateCount = 0

  constructor(source: string, term: Term, isBackward: boolean) {
    this.#source = source
    this.#isBackward = isBackward
    this.#exit = this.#state(() => [])
    this.#entry = this.#entryOf(term, this.#exit)
  }

  /** Marks each position at which a match ends, wherever it began. Without `ends` it returns true at the first. */
  run(text: string, ends: Uint8Array | null, verdicts: Map<Condition, Uint8Array> | null): boolean {
    const isBackward = this.#isBackward
    const last = isBackward ? 0 : text.length
    const way = isBackward ? -1 : 1
    let known = verdicts
    step(1 + text.length)
    this.#first ??= new StateSet([this.#entry], new Map(), this.#exit)
    for (let set = this.#first, at = isBackward ? text.length : 0; ;) {
      for (let question = set.question; question !== null; question = set.question) {
        let holds = at === (question === START ? 0 : text.length)
        if (question.kind === 'lookaround') {
          known ??= new Map()
          holds = (this.#verdictsOf(question, text, known)[at] === 1) !== question.isNegated
        }
        set = (holds ? set.ifTrue : set.ifFalse) ?? this.#answered(set, holds)
      }
      if (set.isMatch) {
        if (ends === null) return true
        ends[at] = 1
      }
      if (at === last) return false
      let code = text.charCodeAt(isBackward ? at - 1 : at)
      if (code < ASCII) {
        at += way
        set = set.byAscii[code] ?? this.#advanced(set, code)
      } else {
        code = isBackward ? codePointBefore(text, at) : text.codePointAt(at)!
        at += code > 0xffff ? 2 * way : way
        set = set.byCodePoint?.get(code) ?? this.#advanced(set, code)
      }
    }
  }

  forget(): void {
    this.isSpent = true
    this.#sets.clear()
    this.#first = undefined
  }

  #verdictsOf(lookaround: Condition & { kind: 'lookaround' }, text: string, known: Map<Condition, Uint8Array>) {
    step()
    let ends = known.get(lookaround)
    if (ends !== undefined) return ends
    if (this.#lookarounds.get(lookaround)?.isSpent !== false)
      this.#lookarounds.set(lookaround, new Automaton(this.#source, lookaround.body, lookaround.isAhead))
    ends = new Uint8Array(text.length + 1)
    this.#lookarounds.get(lookaround)!.run(text, ends, known.set(lookaround, ends))
    return ends
  }

  #answered(set: StateSet, holds: boolean): StateSet {
    const answered = new StateSet(set.entered, new Map(set.answers).set(set.question!, holds), this.#exit)
    this.#keep(SET_WORDS + answered.taking.length + 4 * answered.answers.size)
    set[holds ? 'ifTrue' : 'ifFalse'] = answered
    return answered
  }

  #advanced(set: StateSet, code: number): StateSet {
    const character = String.fromCodePoint(code)
    step(set.taking.length)
    const taken = set.taking.flatMap((state) => (state.takes!.test(character) ? state.next() : []))
    const next = this.#setOf([...new Set([this.#entry, ...taken])])
    if (code < ASCII) set.byAscii[code] = next
    else {
      set.byCodePoint = (set.byCodePoint ?? new Map()).set(code, next)
      this.#keep(4)
    }
    return next
  }

  #setOf(entered: State[]): StateSet {
    const key = Uint32Array.from(entered, ({ id }) => id)
      .sort()
      .join()
    let set = this.#sets.get(key)
    if (set !== undefined) return set
    // A character has been taken, so the edge at which the pass began is behind it.
    set = new StateSet(entered, new Map([[this.#isBackward ? END : START, false]]), this.#exit)
    this.#keep(SET_WORDS + 2 * entered.length + set.taking.length)
    this.#sets.set(key, set)
    return set
  }

  #keep(words: number): void {
    keptWords += words
    keeping.add(this)
    if (keptWords <= KEPT_MAX) return
    for (const automaton of keeping) automaton.forget()
    keeping.clear()
    keptWords = 0
  }

  #state(next: State['next'], takes?: RegExp, condition?: Condition): State {
    if (++this.#stateCount > STATES_MAX) invalid(`the pattern ${excerpt(this.#source)} repeats too much`)
    step()
    this.#keep(STATE_WORDS)
    return { id: this.#stateCount, takes, condition, next: once(next) }
  }

  #entryOf(term: Term, exit: State): State {
    const before = (next: State, each: Term) => this.#entryOf(each, next)
    switch (term.kind) {
      case 'character':
        return this.#state(() => [exit], term.set)
      case 'group':
        return this.#entryOf(term.body, exit)
      case 'choice':
        return this.#state(() => {
          step(term.branches.length)
          return term.branches.map((terms) =>
            this.#isBackward ? terms.reduce(before, exit) : terms.reduceRight(before, exit),
          )
        })
      case 'repeat': {
        const after = (count: number): State => {
          if (count === term.max) return exit
          const isLoop = count >= term.min && term.max === Number.POSITIVE_INFINITY
          const here: State = this.#state(() => [
            before(isLoop ? here : after(count + 1), term.body),
            ...(count < term.min ? [] : [exit]),
          ])
          return here
        }
        return after(0)
      }
      default:
        return this.#state(() => [exit], undefined, term as Condition)
    }
  }
}

/** The pattern may match any part of the text. Throws a `SchemaError` for one that cannot be used. */
export function matcherOf(source: string): (text: string) => boolean {
  const pattern = parsePattern(source)
  if (pattern.hasBackreference) return (text) => matchesByBacktracking(pattern, text)
  let automaton: Automaton | undefined
  return (text) => {
    if (automaton === undefined || automaton.isSpent) automaton = new Automaton(source, pattern.term, false)
    return automaton.run(text, null, null)
  }
}

function codePointBefore(text: string, at: number): number {
  const pair = at >= 2 ? text.codePointAt(at - 2)! : 0
  return pair > 0xffff ? pair : text.charCodeAt(at - 1)
}
