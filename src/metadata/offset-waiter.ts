// Lets a request wait until its thread's image has what the active controller has committed.
//
// Owner: the image's thread. There are at most as many waiters as requests in flight.
import type { Clock } from '../lib/env.ts'
import type { MetadataImage } from './image.ts'

export class OffsetWaiter {
  readonly #image: MetadataImage
  readonly #clock: Clock
  readonly #waiting = new Set<() => void>()

  constructor(image: MetadataImage, clock: Clock) {
    this.#image = image
    this.#clock = clock
    image.listen({
      batchApplied: () => {
        for (const look of this.#waiting) look()
      },
    })
  }

  /** Resolves when the image has every record before `end`, or after `waitMsMax`: this node may be cut off from the controllers. */
  async reached(end: Promise<number>, waitMsMax: number): Promise<void> {
    const timeUp = this.#clock.sleep(waitMsMax)
    const endOffset = await Promise.race([end, timeUp.then(() => 0)])
    let look = () => {}
    const arrived = new Promise<void>((resolve) => {
      look = () => {
        if (this.#image.offset + 1 >= endOffset) resolve()
      }
    })
    look()
    this.#waiting.add(look)
    await Promise.race([arrived, timeUp])
    this.#waiting.delete(look)
  }
}
