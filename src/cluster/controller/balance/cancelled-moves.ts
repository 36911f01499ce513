// Keeps the balancer from beginning anew what an operator has cancelled. Pure.
//
// The balancer plans from the state of the cluster, so it would find the same move in its next round, or one like it.
// The records therefore take away the reason for such moves. They share a batch with the cancellation.
import { BALANCE_PAUSED, BROKER_STATE } from '../../../base/config/balance-definitions.ts'
import type { MetadataRecord } from '../../../base/wire/generated/metadata-records.ts'
import { type Pause, storedPause } from '../../metadata/balance-pause.ts'
import { avoidanceOf } from '../../metadata/balance-state.ts'
import { RESOURCE_BROKER } from '../../metadata/configs.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import { type MoveNote, UNHURRIED_GOALS } from '../../metadata/move-notes.ts'
import type { PartitionImage } from '../../metadata/topics.ts'

/** One object serves one request, whose own records may not be in the image yet. */
export class CancelledMoves {
  readonly #image: MetadataImage
  readonly #drained = new Set<number>()
  #pause: Pause

  constructor(image: MetadataImage) {
    this.#image = image
    this.#pause = storedPause(image)
  }

  recordsFor({ goal }: MoveNote, partition: PartitionImage): MetadataRecord[] {
    if (goal === 'leaving') return this.#endRemovals(partition)

    // An operator who cancels a move that only evens out still wants lost replicas to be rebuilt.
    const pause = UNHURRIED_GOALS.has(goal) ? (this.#pause ?? 'evening-out') : 'all'
    if (pause === this.#pause) return []
    this.#pause = pause
    return [brokerConfig('', BALANCE_PAUSED, pause)]
  }

  /** A drained broker keeps its replicas, and gets no new ones until an operator has decided about it. */
  #endRemovals({ replicas }: PartitionImage): MetadataRecord[] {
    const leaving = replicas.filter((id) => avoidanceOf(this.#image, id) === 'leaving' && !this.#drained.has(id))
    for (const id of leaving) this.#drained.add(id)
    return leaving.map((id) => brokerConfig(`${id}`, BROKER_STATE, 'drained'))
  }
}

function brokerConfig(resourceName: string, name: string, value: string): MetadataRecord {
  return { type: 'ConfigRecord', resourceType: RESOURCE_BROKER, resourceName, name, value }
}
