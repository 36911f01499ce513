// Turns the control thread's metadata into what its shards get: an image to begin with, and then slices of each batch.
// Pure; owned by the control thread.

import type { ImageCopy, MetadataBatch, MetadataImage } from './image.ts'
import { OpenTransaction, slicesOf } from './slices.ts'

export class ShardFeed {
  readonly #image: MetadataImage
  #transaction = new OpenTransaction(null)

  constructor(image: MetadataImage) {
    this.#image = image
  }

  /** Returns the image that the shards begin with. It must be posted at once, like any copy. */
  begin(): ImageCopy {
    const copy = this.#image.copy()
    this.#transaction = new OpenTransaction(copy.transaction)
    return { ...copy, transaction: null }
  }

  /** It must be called for each later batch, as soon as the image has applied it. */
  slicesOf(batch: MetadataBatch): MetadataBatch[] {
    const records = this.#transaction.visibleOf(batch.records)
    const { bytes: _, ...withoutBytes } = batch
    return slicesOf(records === batch.records ? batch : { ...withoutBytes, records }, this.#image.topics)
  }
}
