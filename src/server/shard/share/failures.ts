// Remembers the errors that workers have reported, for the console and for dead letters. They are not stored, so
// another leader does not know them.
//
// Owner: the shard.
import { FAILURE_CHARACTERS_MAX } from '../../../base/model/open-records.ts'
import type { AcknowledgementBatch } from '../../../groups/share/contract.ts'
import type { PartitionRoute } from '../../../storage/shard-storage/routes.ts'

/** At their longest these take 10 MB. */
const FAILURES_MAX = 10_000

interface Queue {
  readonly groupId: string
  readonly route: PartitionRoute
}

export class Failures {
  /** The one that was reported longest ago is first. */
  readonly #texts = new Map<string, string>()

  /** The share partition has accepted these batches. */
  note(queue: Queue, batches: readonly AcknowledgementBatch[]): void {
    for (const { firstOffset, failure } of batches) {
      if (!failure) continue
      const key = keyOf(queue, firstOffset)
      this.#texts.delete(key)
      if (this.#texts.size >= FAILURES_MAX) this.#texts.delete(this.#texts.keys().next().value!)
      // A slice would keep the whole of a longer text in memory.
      this.#texts.set(key, Buffer.from(failure.slice(0, FAILURE_CHARACTERS_MAX)).toString())
    }
  }

  of(queue: Queue, offset: number): string | null {
    return this.#texts.size === 0 ? null : (this.#texts.get(keyOf(queue, offset)) ?? null)
  }
}

function keyOf({ groupId, route }: Queue, offset: number): string {
  return `${route.topic.image.topicId} ${route.partition} ${offset} ${groupId}`
}
