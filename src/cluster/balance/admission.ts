// Limits the moves that run at once. Pure.

import { LEAVING_AT_ONCE } from '../../base/config/balance-definitions.ts'
import { UNHURRIED_GOALS } from '../metadata/move-notes.ts'
import { storedTopicDefault } from '../metadata/topic-defaults.ts'
import { isReassigned } from '../metadata/topics.ts'
import type { Move, Plan } from './plan.ts'

const LEADERS_PER_ROUND = 2000
/** A broker sends or receives this many copies at once, and small ones up to the second number. */
const LARGE_COPIES_MAX = 2
const COPIES_MAX = 100
/** Copies are small while together they take less than this. */
const SMALL_SECONDS = 5

export class Admission {
  readonly #plan: Plan
  readonly #lanes = new Map<string, { count: number; bytes: number }>()
  /** Moves that were not admitted would have relieved the first brokers, and filled the second. */
  readonly #unrelieved = new Set<number>()
  readonly #unfilled = new Set<number>()
  #leaderCount = 0

  /** An operator's reassignments do not count: they may have a throttle that lets them take days. */
  constructor(plan: Plan) {
    this.#plan = plan
    for (const move of plan.advancing) this.#count(move)
  }

  /**
   * A move that evens out waits for the earlier ones that it counts on. Without them it could make things worse, and be
   * undone.
   */
  admit(move: Move): boolean {
    if (move.goal !== 'traffic' && move.goal !== 'counts') return this.#take(move)
    if (!this.#unfilled.has(move.from[0]!) && !this.#unrelieved.has(move.to[0]!) && this.#take(move)) return true
    this.defer(move)
    return false
  }

  /** The move does not begin in this round. */
  defer({ goal, from, to }: Move): void {
    if (goal !== 'traffic' && goal !== 'counts') return
    this.#unrelieved.add(from[0]!)
    this.#unfilled.add(to[0]!)
  }

  #take(move: Move): boolean {
    if (move.kind !== 'replica') return this.#leaderCount++ < LEADERS_PER_ROUND
    // A running move that gets another purpose begins no further copy.
    if (isReassigned(move.of.state)) return true
    const { settings, image } = this.#plan
    const [leaving, ...lanes] = this.#lanesOf(move)
    const atOnce =
      move.goal === 'leaving'
        ? storedTopicDefault(image.configs, move.from[0] ?? -1, LEAVING_AT_ONCE)?.value
        : undefined
    if (atOnce !== undefined && leaving!.count >= Number(atOnce)) return false
    const smallBytes = SMALL_SECONDS * settings.bytesPerSecond - move.of.sizeBytes
    if (lanes.some(({ count, bytes }) => count >= (bytes < smallBytes ? COPIES_MAX : LARGE_COPIES_MAX))) return false
    this.#count(move)
    return true
  }

  #count(move: Move): void {
    for (const lane of this.#lanesOf(move)) {
      lane.count++
      if (move.to.length > 0) lane.bytes += move.of.sizeBytes
    }
  }

  /** An urgent move never waits for one that only evens out. */
  #lanesOf({ goal, from, to, of }: Move) {
    const urgency = UNHURRIED_GOALS.has(goal) ? 'even' : 'urgent'
    return [`off ${from[0]}`, `${urgency} from ${of.state.leader}`, `${urgency} to ${to[0]}`].map((name) => {
      if (!this.#lanes.has(name)) this.#lanes.set(name, { count: 0, bytes: 0 })
      return this.#lanes.get(name)!
    })
  }
}
