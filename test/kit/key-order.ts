// Judges whether a reader has got each key's acknowledged records in order, and each of them once. A key's records are
// numbered in the order in which they were sent.

export class KeyOrder {
  /** Records that were read after a later one of their key. */
  readonly disordered: string[] = []
  /** Records that the topic has in two places. One that is delivered again from the same place does not count. */
  readonly doubled: string[] = []
  /** The place of each record that was read, by key and number. */
  readonly #places = new Map<string, string>()
  readonly #lastNumbers = new Map<string, number>()

  get count(): number {
    return this.#places.size
  }

  add(key: string, number: number, partition: number, offset: number): void {
    const name = `${key} ${number}`
    const place = `${partition}@${offset}`
    const known = this.#places.get(name)
    if (known !== undefined) {
      if (known !== place) this.doubled.push(`${name} is at ${known} and at ${place}`)
      return
    }
    this.#places.set(name, place)
    const last = this.#lastNumbers.get(key) ?? -1
    if (number < last)
      this.disordered.push(`${name} at ${place} came after ${last} at ${this.#places.get(`${key} ${last}`)}`)
    else this.#lastNumbers.set(key, number)
  }

  /** Returns those of the records, each a key and a number with a space between them, that were not read. */
  missing(acknowledged: Iterable<string>): string[] {
    return [...acknowledged].filter((name) => !this.#places.has(name))
  }
}
