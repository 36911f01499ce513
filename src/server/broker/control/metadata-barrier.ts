// Proves that this node's metadata has everything that was committed before a moment. A broker's metadata can fall
// behind while its heartbeats go on, and a deposed controller still tells its old high watermark. Only a record that
// the quorum commits after that moment rules out both.
//
// Owner: the control thread. One attempt runs at a time, and the calls that come meanwhile share the next one.

import type { Clock } from '../../../base/lib/env.ts'
import type { MetadataImage } from '../../../cluster/metadata/image.ts'
import { OffsetWaiter } from '../../../cluster/metadata/offset-waiter.ts'

/** A SyncGroup may wait for two attempts. Together they stay well below the 30 s of a client's request timeout. */
const ATTEMPT_MS_MAX = 5000

export class MetadataBarrier {
  readonly #image: MetadataImage
  readonly #offsets: OffsetWaiter
  readonly #commit: () => Promise<number>
  #last = Promise.resolve(false)
  /** The attempt that has not begun yet. */
  #next: Promise<boolean> | null = null

  /** `commit` has the active controller commit a record, and resolves to the offset behind it. */
  constructor(image: MetadataImage, clock: Clock, commit: () => Promise<number>) {
    this.#image = image
    this.#offsets = new OffsetWaiter(image, clock)
    this.#commit = commit
  }

  /** Resolves to false if there is no proof now. Never rejects. */
  confirm(): Promise<boolean> {
    this.#next ??= this.#last.then(() => this.#attempt())
    this.#last = this.#next
    return this.#next
  }

  async #attempt(): Promise<boolean> {
    this.#next = null
    let endOffset = Number.POSITIVE_INFINITY
    const committed = this.#commit().then(
      (offset) => (endOffset = offset),
      () => 0,
    )
    await this.#offsets.reached(committed, ATTEMPT_MS_MAX)
    return this.#image.offset + 1 >= endOffset
  }
}
