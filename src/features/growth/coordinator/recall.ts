// Takes a parent from its member for a moment, so that the member begins it anew and its leader sees where. Pure.
//
// A member that has had the parent since before the growth, and has no commit there, may have begun at the end and have
// nothing to read. It may also have fetched every record and handled none. No broker can tell these apart.
//
// A member that begins at the end again skips what it has not committed. A growth makes an eager group rebalance
// anyway. From any other group a parent is recalled only if it has had no record since the group began.

import { ClassicGroup } from '../../../groups/coordinator/groups/classic/group.ts'
import { ConsumerGroup } from '../../../groups/coordinator/groups/consumer/group.ts'
import type { Group } from '../../../groups/coordinator/groups/group.ts'
import type { BeginningParts } from './beginning.ts'
import { assignorOf } from './owners.ts'

/** Clients commit every five seconds by default, and a commit makes a recall needless. */
const COMMIT_WAIT_MS = 6000
/** A look-up of a time finds this if no record is that young. */
const NO_RECORD = -1

export class Recall {
  /** The parent is recalled once for each cut. */
  readonly cut: number
  readonly #parts: BeginningParts
  readonly #topic: string
  readonly #parent: number
  #state: 'waiting' | 'recalled' | 'over' = 'waiting'
  #dueMs: number

  constructor(parts: BeginningParts, topic: string, parent: number, cut: number) {
    this.cut = cut
    this.#parts = parts
    this.#topic = topic
    this.#parent = parent
    this.#dueMs = parts.turn.nowMs + COMMIT_WAIT_MS
  }

  /** No member has the parent. */
  onGivenUp(): void {
    if (this.#state === 'recalled') this.#state = 'over'
  }

  /** Returns whether the member must give up the parent. The group has had members since `runningSinceMs`. */
  isDue(group: Group, runningSinceMs: number): boolean {
    const { turn, lookUp } = this.#parts
    if (this.#state === 'waiting' && turn.nowMs >= this.#dueMs) {
      this.#dueMs = turn.nowMs + COMMIT_WAIT_MS
      if (assignorOf(group)?.isEager) this.#state = 'recalled'
      else {
        lookUp({ topic: this.#topic, partition: this.#parent, timestamp: runningSinceMs }, (offset) => {
          if (offset === NO_RECORD && this.#state === 'waiting') this.#state = 'recalled'
        })
      }
    }
    return this.#state === 'recalled'
  }
}

/** Returns the longest `max.poll.interval.ms` of the members. */
export function pollIntervalMsOf(group: Group): number {
  if (group instanceof ClassicGroup) return group.rebalanceTimeoutMs()
  const members = group instanceof ConsumerGroup ? [...group.members.values()] : []
  return members.reduce((most, { subscription }) => Math.max(most, subscription.rebalanceTimeoutMs), 0)
}
