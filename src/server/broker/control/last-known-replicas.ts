// Finds the partitions that this node had by its own copy of the metadata log, before it caught up with its cluster.
// If the cluster's metadata no longer gives it one of those, that was moved or deleted while the node was down. An
// older copy of the metadata, from a backup, never knew the partitions that it lacks. That tells the two apart.
//
// Owner: the control thread, during a start. Pure.

import type { Uuid } from '../../../base/model/uuid.ts'
import { type MetadataBatch, MetadataImage } from '../../../cluster/metadata/image.ts'

export class LastKnownReplicas {
  readonly #nodeId: number
  readonly #endOffset: number
  /** The quorum has yet to confirm these batches of the node's own log. The last one comes first. */
  #unconfirmed: MetadataBatch[]
  /** It is null until the metadata has passed the end of the node's own log. */
  #replicas: ReadonlySet<string> | null = null

  /** `batches` follow the node's own snapshot, and its own log ends at `endOffset`. */
  constructor(nodeId: number, batches: readonly MetadataBatch[], endOffset: number) {
    this.#nodeId = nodeId
    this.#endOffset = endOffset
    this.#unconfirmed = batches.toReversed()
  }

  has(topicId: Uuid, partition: number): boolean {
    return this.#replicas?.has(`${topicId} ${partition}`) ?? false
  }

  /** Comes before a committed batch is applied to the image. */
  beforeBatch(image: MetadataImage, { offset, epoch }: MetadataBatch): void {
    if (this.#replicas !== null) return
    // What the cluster has not confirmed by this time belongs to another history.
    const own = this.#unconfirmed.pop()
    if (own?.offset !== offset || own.epoch !== epoch) this.#unconfirmed = []
    if (offset >= this.#endOffset) this.#take(image)
  }

  /** Comes before a snapshot is loaded. One of the leader's replaces the own log, which may not be applied yet. */
  beforeSnapshot(image: MetadataImage, offset: number): void {
    if (this.#replicas !== null || offset < this.#endOffset) return
    const own = new MetadataImage()
    own.begin(image.copy())
    for (const batch of this.#unconfirmed.toReversed()) own.apply(batch)
    this.#take(own)
  }

  #take({ topics }: MetadataImage): void {
    const replicas = new Set<string>()
    for (const { topicId, partitions } of topics.all()) {
      for (const [partition, state] of partitions.entries())
        if (state.replicas.includes(this.#nodeId)) replicas.add(`${topicId} ${partition}`)
    }
    this.#replicas = replicas
    this.#unconfirmed = []
  }
}
