// Tracks how far each shard has applied the metadata log, so that a response can wait for all of them. Once a client is
// told that a topic exists, it exists on every connection.
//
// Owner: the control thread.
import { OffsetPromises } from '../../../base/lib/offset-promises.ts'

export class AppliedMetadata {
  /** The applied offset of each shard. */
  readonly #offsets: number[]
  readonly #waiters = new OffsetPromises()
  readonly #onEverywhere: (offset: number) => void

  /** `onEverywhere` receives the offset that all shards have applied, which may be unchanged. */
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
