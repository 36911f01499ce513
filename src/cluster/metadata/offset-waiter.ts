// Lets a request wait until its thread's image has what the active controller has committed.
//
// Owner: the image's thread. There are at most as many waiters as requests in flight.
import type { Clock } from '../../base/lib/env.ts'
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
        for (const check of this.#waiting) check()
      },
    })
  }

  /**
   * Resolves when the image has every record before `end`, or after `waitMsMax`, since this node may be unable to reach
   * the controllers.
   */
  async reached(end: Promise<number>, waitMsMax: number): Promise<void> {
    const timeout = this.#clock.sleep(waitMsMax)
    const endOffset = await Promise.race([end, timeout.then(() => 0)])
    let check = () => {}
    const arrived = new Promise<void>((resolve) => {
      check = () => {
        if (this.#image.offset + 1 >= endOffset) resolve()
      }
    })
    check()
    this.#waiting.add(check)
    await Promise.race([arrived, timeout])
    this.#waiting.delete(check)
  }
}
