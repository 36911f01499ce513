// Turns the control thread's metadata into what its shards get: an image to begin with, and then slices of each batch,
// both without the states of foreign partitions. Pure; owned by the control thread.

import { CopyTargets } from './copy-targets.ts'
import { ForeignFilter } from './foreign/foreign-filter.ts'
import type { ImageCopy, MetadataBatch, MetadataImage } from './image.ts'
import { OpenTransaction, slicesOf } from './slices.ts'

export class ShardFeed {
  readonly #image: MetadataImage
  readonly #filter: ForeignFilter | null
  readonly #copyTargets = new CopyTargets()
  #transaction = new OpenTransaction(null)

  /** With a `nodeId` of null the shards hold every partition. */
  constructor(image: MetadataImage, nodeId: number | null) {
    this.#image = image
    this.#filter = nodeId === null ? null : new ForeignFilter(image.topics, nodeId)
  }

  /** The shared memory that the states of foreign partitions take. */
  get foreignBytes(): number {
    return this.#filter?.tableBytes ?? 0
  }

  /** Returns the image that the shards begin with. It must be posted at once, like any copy. */
  begin(): ImageCopy {
    const copy = this.#image.copy()
    this.#transaction = new OpenTransaction(copy.transaction)
    const copyTargets = this.#copyTargets.begin(this.#image.topics.all())
    return { ...copy, ...this.#filter?.begin(), copyTargets, transaction: null }
  }

  /** It must be called for each later batch, as soon as the image has applied it. */
  slicesOf(batch: MetadataBatch): MetadataBatch[] {
    const visible = this.#transaction.visibleOf(batch.records)
    const { records, foreign } = this.#filter?.filter(visible, batch.offset) ?? { records: visible, foreign: null }
    const { bytes: _, ...withoutBytes } = batch
    const copyTargets = this.#copyTargets.apply(visible)
    const passed = records === batch.records ? batch : { ...withoutBytes, records }
    return slicesOf({ ...passed, ...(foreign && { foreign }), ...(copyTargets && { copyTargets }) }, this.#image.topics)
  }

  /** Every shard has applied the metadata up to and including `offset`. */
  onApplied(offset: number): void {
    this.#filter?.onApplied(offset)
  }
}
