// Checks every record that a consumer reports against the line that was produced.
//
// Invariants: an offset of a partition always has the same line. Lines are in the order in which they were sent. A
// consumer's offsets in a partition are consecutive, unless the partition was assigned to it again.

export class Ledger {
  #lines
  #seen
  /** The line number at each offset, by partition. */
  #numbers = new Map<number, number[]>()
  /** The first violation. */
  damage: string | null = null
  records = 0
  distinct = 0

  /**
   * Each line begins with its number and a space, and has no newline. The caller may append lines, up to `countMax`.
   */
  constructor(lines: readonly Buffer[], countMax = lines.length) {
    this.#lines = lines
    this.#seen = new Uint32Array(countMax)
  }

  get duplicates() {
    return this.records - this.distinct
  }

  isWhole(from = 0, to = this.#lines.length) {
    return !this.#seen.subarray(from, to).includes(0)
  }

  missing(from = 0, to = this.#lines.length) {
    let count = 0
    for (let number = from; number < to; number++) if (this.#seen[number] === 0) count++
    return count
  }

  /** Takes a record as `PARTITION OFFSET NUMBER text`. `positions` has the consumer's last offset in each partition. */
  add(bytes: Buffer, positions: Map<number, number>): void {
    const found = /^(\d+) (\d+) (\d+) /.exec(bytes.subarray(0, 64).toString('latin1'))
    if (found === null) return void this.#report(`not a record: ${bytes.subarray(0, 80).toString('latin1')}`)
    const [partition, offset, number] = found.slice(1).map(Number) as [number, number, number]
    const value = bytes.subarray(found[1]!.length + found[2]!.length + 2)
    if (!this.#lines[number]?.equals(value)) {
      return void this.#report(`a line that was never produced: ${value.subarray(0, 80).toString('latin1')}`)
    }
    this.#validateOrder(partition, offset, number)
    const latest = positions.get(partition)
    if (latest !== undefined && offset !== latest + 1) {
      this.#report(`partition ${partition}: offset ${offset} after ${latest}`)
    }
    positions.set(partition, offset)
    this.records++
    if (this.#seen[number]!++ === 0) this.distinct++
  }

  #validateOrder(partition: number, offset: number, number: number) {
    const numbers = this.#numbers.get(partition) ?? []
    this.#numbers.set(partition, numbers)
    const known = numbers[offset] ?? number
    const before = numbers[offset - 1] ?? -1
    if (known !== number) this.#report(`partition ${partition}: offset ${offset} is line ${known} and line ${number}`)
    if (number <= before) this.#report(`partition ${partition}: line ${number} after ${before}`)
    numbers[offset] = number
  }

  #report(violation: string) {
    this.damage ??= violation
  }
}
