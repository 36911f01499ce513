// A list for filling and emptying repeatedly. It keeps its memory, whereas an array frees it whenever its length
// becomes 0, and allocates again at the next push. Old items stay referenced until they are overwritten.

export class List<Item> {
  readonly #items: Item[] = []
  count = 0

  at(index: number): Item {
    return this.#items[index]!
  }

  push(item: Item): void {
    this.#items[this.count++] = item
  }

  clear(): void {
    this.count = 0
  }

  /** Removes the first `count` items. */
  removeFirst(count: number): void {
    // `copyWithin` takes a slow path for an array of objects.
    for (let i = count; i < this.count; i++) this.#items[i - count] = this.#items[i]!
    this.count -= count
  }

  /** Empties the list, and frees its memory if it was filled beyond `keptMax`. */
  clearAndKeep(keptMax: number): void {
    if (this.count > keptMax) this.#items.length = 0
    this.count = 0
  }
}

/** Removes the first `count` items of an array. It allocates nothing if `count` is 0. */
export function removeFirst(items: unknown[], count: number): void {
  if (count > 0) items.splice(0, count)
}
