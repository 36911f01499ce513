// One change of a group that takes effect at once, with the records that make it durable. It is applied first and
// judged afterwards, so every step says how it is undone.
import type { CoordinatorRecord } from '../contract.ts'

export class Change {
  readonly records: CoordinatorRecord[] = []
  readonly #undoing: (() => void)[] = []
  readonly #effects: (() => void)[] = []

  write(...records: readonly CoordinatorRecord[]): void {
    this.records.push(...records)
  }

  onUndo(undo: () => void): void {
    this.#undoing.push(undo)
  }

  /** Defers what cannot be undone, such as timers and responses, until the change is accepted. */
  onAccept(effect: () => void): void {
    this.#effects.push(effect)
  }

  undo(): void {
    for (const undo of this.#undoing.reverse()) undo()
  }

  accept(): void {
    for (const effect of this.#effects) effect()
  }
}
