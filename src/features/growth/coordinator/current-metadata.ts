// Delays the decisions that would be wrong with outdated metadata, until the metadata is proven to be current. Pure.
//
// Invariant: a decision is made with all metadata that was committed before it was asked for. Without a controller it
// is not made, and its owner may do something safe meanwhile.

import type { GroupEffects } from '../../../groups/coordinator/groups/contract.ts'
import { Timer, type Turn } from '../../../groups/coordinator/turn.ts'
import type { GrowthCalls } from './contract.ts'

/** An attempt fails at once at a controller that has just resigned. Its successor is known soon after. */
const RETRY_MS = 250

export interface Decision {
  /** A decision that is no longer wanted is dropped, so that an outage does not pile them up. */
  isWanted(): boolean
  make(): void
  /** It is called after each attempt that has failed. */
  onUnproven?(): void
}

export class CurrentMetadata {
  readonly #turn: Turn<GroupEffects>
  readonly #calls: GrowthCalls
  readonly #decisions = new Map<object, Decision>()
  readonly #retry = new Timer(() => this.#confirm())
  #isConfirming = false

  constructor(turn: Turn<GroupEffects>, calls: GrowthCalls) {
    this.#calls = calls
    this.#turn = turn
  }

  /** The decision replaces the one that its owner has asked for before. */
  decide(owner: object, decision: Decision): void {
    this.#decisions.set(owner, decision)
    if (!this.#isConfirming) this.#confirm()
  }

  #confirm(): void {
    for (const [owner, decision] of this.#decisions) if (!decision.isWanted()) this.#decisions.delete(owner)
    this.#isConfirming = this.#decisions.size > 0
    if (!this.#isConfirming) return

    const covered = new WeakSet(this.#decisions.values())
    const ticket = this.#turn.expectResult((isConfirmed) => {
      if (isConfirmed) this.#onConfirmed(covered)
      else this.#onFailed()
    })
    this.#turn.effects.call(ticket, (onResult) =>
      this.#calls.confirmMetadata((isConfirmed) => onResult(Number(isConfirmed))),
    )
  }

  #onFailed(): void {
    for (const decision of [...this.#decisions.values()]) if (decision.isWanted()) decision.onUnproven?.()
    this.#turn.schedule(this.#retry, RETRY_MS)
  }

  /** A decision that has come after the attempt began needs the next one. */
  #onConfirmed(covered: WeakSet<Decision>): void {
    for (const [owner, decision] of this.#decisions) {
      if (!covered.has(decision)) continue
      this.#decisions.delete(owner)
      if (decision.isWanted()) decision.make()
    }
    this.#confirm()
  }
}
