// A pool of Produce or Fetch calls. A call retains the memory of its largest request, though it may serve only small
// ones afterwards. So the pool bounds the memory that all its calls retain together.
//
// Owner: the shard.
import type { Call } from './call.ts'

export interface CallPoolBounds {
  /** The limit on free calls. */
  readonly callsMax: number
  /** The limit on retained memory, including that of reused calls in flight. */
  readonly bytesMax: number
}

export class CallPool<Item extends Call> {
  readonly #free: Item[] = []
  readonly #make: () => Item
  readonly #bounds: CallPoolBounds
  #keptBytes = 0

  constructor(make: () => Item, bounds: CallPoolBounds) {
    this.#make = make
    this.#bounds = bounds
  }

  take(): Item {
    return this.#free.pop() ?? this.#make()
  }

  /**
   * The call retains what its request took, except the frame. A call that exceeds a bound is left to the garbage
   * collector.
   */
  give(call: Item): void {
    const before = call.keptBytes
    call.keptBytes = Math.max(before, call.costBytes - call.frameBytes)
    this.#keptBytes += call.keptBytes - before
    const { callsMax, bytesMax } = this.#bounds
    if (this.#free.length < callsMax && this.#keptBytes <= bytesMax) this.#free.push(call)
    else this.#keptBytes -= call.keptBytes
  }
}
