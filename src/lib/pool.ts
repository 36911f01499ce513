// Objects used again instead of made again: what lives for one batch or one request, on a path that must not allocate.

export class Pool<Item> {
  /** The first `#count` are free. The list never gets shorter: V8 would shrink it, and allocate it again for the next burst. */
  readonly #free: (Item | null)[] = []
  #count = 0
  readonly #make: () => Item
  readonly #keptMax: number

  /** `keptMax`: what a flood has made beyond that is left to the collector. */
  constructor(make: () => Item, keptMax = Number.POSITIVE_INFINITY) {
    this.#make = make
    this.#keptMax = keptMax
  }

  take(): Item {
    if (this.#count === 0) return this.#make()
    const item = this.#free[--this.#count]!
    this.#free[this.#count] = null
    return item
  }

  /** The item must be as good as new: whoever gives it back has cleared what it points to. */
  give(item: Item): void {
    if (this.#count < this.#keptMax) this.#free[this.#count++] = item
  }
}
