// How far the shards have applied the metadata log, so that an answer can wait for all of them: once a client is told
// that a topic exists, it exists on every connection.
//
// Owner: the control thread.
import { OffsetPromises } from '../../lib/offset-promises.ts'

export class AppliedMetadata {
  /** By shard. */
  readonly #offsets: number[]
  readonly #waiters = new OffsetPromises()
  readonly #onEverywhere: (offset: number) => void

  /** `onEverywhere`: told up to where all shards have come, which may be as far as before. */
  constructor(shards: number, onEverywhere: (offset: number) => void = () => undefined) {
    this.#offsets = new Array(shards).fill(-1)
    this.#onEverywhere = onEverywhere
  }

  /** Shard `shard` has applied everything up to and including `offset`. */
  advance(shard: number, offset: number): void {
    this.#offsets[shard] = offset
    const everywhere = this.#everywhere()
    this.#waiters.reach(everywhere)
    this.#onEverywhere(everywhere)
  }

  /** Resolves when every shard has applied everything up to and including `offset`. */
  reached(offset: number): Promise<void> {
    return this.#everywhere() >= offset ? Promise.resolve() : this.#waiters.wait(offset)
  }

  #everywhere(): number {
    return Math.min(...this.#offsets)
  }
}
