// Remembers what the branches of unions have made of the parts of one value. Without that, each level of a recursive
// union would try all the levels below it again for each branch. Pure.

/** Most values need fewer tries, and pay nothing for the memory. */
const FREE_TRIES = 1000

export class Retries<Result> {
  #count = 0
  #results: Map<object, Map<object, Result>> | null = null

  /** Returns the results for this part by branch or union, or null while tries are few. */
  of(part: object): Map<object, Result> | null {
    if (++this.#count <= FREE_TRIES) return null
    this.#results ??= new Map()
    return this.#results.getOrInsertComputed(part, newMap<Result>)
  }

  /** It follows each value, because a program may change its objects. */
  clear(): void {
    this.#count = 0
    this.#results = null
  }
}

function newMap<Result>(): Map<object, Result> {
  return new Map()
}
