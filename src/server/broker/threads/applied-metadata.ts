// Tracks how far each shard has applied the metadata log, so that a response can wait for all of them. Once a client is
// told that a topic exists, it exists on every connection.
//
// Owner: the control thread.
import { OffsetPromises } from '../../../base/lib/offset-promises.ts'

export class AppliedMetadata {
  /** The applied offset of each shard. */
  readonly #offsets = new Map<number, number>()
  readonly #waiters = new OffsetPromises()
  readonly #onEverywhere: (offset: number) => void

  /** `onEverywhere` receives the offset that all shards have applied, which may be unchanged. */
  constructor(onEverywhere: (offset: number) => void = () => undefined) {
    this.#onEverywhere = onEverywhere
  }

  /** The shard gets the metadata after `offset`. */
  add(shard: number, offset: number): void {
    this.#offsets.set(shard, offset)
  }

  remove(shard: number): void {
    this.#offsets.delete(shard)
    this.#report()
  }

  /** Shard `shard` has applied everything up to and including `offset`. */
  advance(shard: number, offset: number): void {
    this.#offsets.set(shard, offset)
    this.#report()
  }

  /** Resolves when every shard has applied everything up to and including `offset`. */
  reached(offset: number): Promise<void> {
    return this.#everywhere() >= offset ? Promise.resolve() : this.#waiters.wait(offset)
  }

  #report(): void {
    const everywhere = this.#everywhere()
    this.#waiters.reach(everywhere)
    this.#onEverywhere(everywhere)
  }

  #everywhere(): number {
    return Math.min(...this.#offsets.values())
  }
}
