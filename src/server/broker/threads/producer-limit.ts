// Keeps the node within `millrace.producers.max`. A shard that finds it exceeded asks for a round, in which all shards
// count their producers, and then forget those beyond the caps. The caps depend only on the partitions, and not on
// their shards.
//
// Thread: control. One round runs at a time.

import { capsWithin } from '../../../storage/log/producers/producer-shares.ts'
import type { ShardHandle } from './shard-handle.ts'

export class ProducerLimit {
  readonly #producersMax: number
  readonly #shards: () => readonly ShardHandle[]
  #round: Promise<void> | null = null

  constructor(producersMax: number, shards: () => readonly ShardHandle[]) {
    this.#producersMax = producersMax
    this.#shards = shards
  }

  /** Resolves after a round that has begun since this call. Never rejects. */
  async enforce(): Promise<void> {
    await this.#round
    this.#round ??= this.#run().finally(() => {
      this.#round = null
    })
    return this.#round
  }

  async #run(): Promise<void> {
    const censuses = await Promise.all(this.#shards().map(({ call }) => call.countProducers()))
    const caps = capsWithin(censuses, this.#producersMax)
    if (caps.size > 0) await Promise.all(this.#shards().map(({ call }) => call.forgetProducers(caps)))
  }
}
