// Remembers the errors that workers have reported, for the console and for dead letters. They are not stored, so
// another leader does not know them.
//
// Owner: the shard.

import { setNewest } from '../../../base/lib/set-newest.ts'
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
      // A slice would keep the whole of a longer text in memory.
      this.add(keyOf(queue, firstOffset), Buffer.from(failure.slice(0, FAILURE_CHARACTERS_MAX)).toString())
    }
  }

  /** Removes and returns the queue's failures, for `add` on another shard. */
  take(queue: Queue): [key: string, text: string][] {
    const prefix = prefixOf(queue)
    const taken = [...this.#texts].filter(([key]) => key.startsWith(prefix))
    for (const [key] of taken) this.#texts.delete(key)
    return taken
  }

  add(key: string, text: string): void {
    setNewest(this.#texts, key, text, FAILURES_MAX)
  }

  of(queue: Queue, offset: number): string | null {
    return this.#texts.size === 0 ? null : (this.#texts.get(keyOf(queue, offset)) ?? null)
  }
}

function keyOf(queue: Queue, offset: number): string {
  return `${prefixOf(queue)}${offset}`
}

/** The length keeps one group's prefix from being the beginning of another's. */
function prefixOf({ groupId, route }: Queue): string {
  return `${route.topic.image.topicId} ${route.partition} ${groupId.length} ${groupId}`
}
