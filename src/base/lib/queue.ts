// A FIFO queue with amortized O(1) removal. A large array moves all remaining items at each `shift`.

/** The array is not compacted before this many items are removed. */
const TAKEN_MIN = 1024

export class Queue<Item> {
  /** The items before `#first` are removed. */
  readonly #items: (Item | undefined)[] = []
  #first = 0

  get length(): number {
    return this.#items.length - this.#first
  }

  push(item: Item): void {
    this.#items.push(item)
  }

  *[Symbol.iterator](): Generator<Item> {
    for (let index = this.#first; index < this.#items.length; index++) yield this.#items[index]!
  }

  peek(): Item | undefined {
    return this.#items[this.#first]
  }

  shift(): Item | undefined {
    if (this.length === 0) return undefined
    const item = this.#items[this.#first]
    this.#items[this.#first++] = undefined
    if (this.#first >= TAKEN_MIN && this.#first * 2 >= this.#items.length) {
      this.#items.splice(0, this.#first)
      this.#first = 0
    }
    return item
  }
}
