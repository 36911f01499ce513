// Reuses objects that live for one batch or one request, on paths that must not allocate.

export class Pool<Item> {
  /**
   * The first `#count` are free. The list never gets shorter: V8 would shrink it, and allocate it again for the next
   * burst.
   */
  readonly #free: (Item | null)[] = []
  #count = 0
  readonly #make: () => Item
  readonly #keptMax: number

  /** Free items beyond `keptMax`, which a burst has created, are left to the garbage collector. */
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

  /** The caller must have cleared the item's references. */
  give(item: Item): void {
    if (this.#count < this.#keptMax) this.#free[this.#count++] = item
  }
}
