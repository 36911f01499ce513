// Seeded generators: a failure is replayed by its seed.

/** Generates unsigned 32-bit integers (mulberry32). */
export function seededRandom(seed: number): () => number {
  let state = seed >>> 0
  return () => {
    state = (state + 0x6d2b79f5) >>> 0
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state)
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed
    return (mixed ^ (mixed >>> 14)) >>> 0
  }
}

/** Generates numbers in [0, 1), as `Math.random` does. */
export function seededFractions(seed: number): () => number {
  const next = seededRandom(seed)
  return () => next() / 2 ** 32
}

/** Generates integers in [0, bound). */
export function seededIntegers(seed: number): (bound: number) => number {
  const next = seededFractions(seed)
  return (bound) => Math.floor(next() * bound)
}

/** Makes the choices of a simulation (xorshift32). */
export class Random {
  private state: number

  constructor(seed: number) {
    this.state = Math.imul(seed, 0x9e3779b1) | 1
  }

  /** Returns an integer in [0, bound). */
  below(bound: number): number {
    this.state ^= this.state << 13
    this.state ^= this.state >>> 17
    this.state ^= this.state << 5
    return (this.state >>> 0) % bound
  }

  oneOf<T>(values: readonly T[]): T {
    return values[this.below(values.length)]!
  }

  chance(oneIn: number): boolean {
    return this.below(oneIn) === 0
  }
}
