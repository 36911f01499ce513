// Adds up the lags of each group in each topic. Pure. A shard adds its partitions, and the control thread its shards.
//
// Invariant: a sum that exists has every lag that was added for its group and topic. If one of them is unknown the sum
// is NaN, because a sum without some partitions would look like progress.

export interface LagSum {
  readonly group: string
  readonly topic: string
  records: number
}

export class LagSums {
  /** This counts the additions that found no room for another sum. */
  leftOut = 0
  readonly #countMax: number
  readonly #sums = new Map<string, LagSum>()

  constructor(countMax: number) {
    this.#countMax = countMax
  }

  get all(): LagSum[] {
    return [...this.#sums.values()]
  }

  add(group: string, topic: string, records: number): void {
    // The name of a topic has no space.
    const key = `${topic} ${group}`
    const sum = this.#sums.get(key)
    if (sum !== undefined) sum.records += records
    else if (this.#sums.size < this.#countMax) this.#sums.set(key, { group, topic, records })
    else this.leftOut++
  }
}
