// Random choices for generators of requests.

export class Choices {
  /** It returns numbers in [0, 1). */
  readonly random: () => number

  constructor(random: () => number) {
    this.random = random
  }

  below(limit: number): number {
    return Math.floor(this.random() * limit)
  }

  oneOf<Item>(items: readonly Item[]): Item {
    return items[this.below(items.length)]!
  }

  chance(probability: number): boolean {
    return this.random() < probability
  }

  weighted<Item>(items: readonly (readonly [weight: number, item: Item])[]): Item {
    return this.oneOf(items.flatMap(([weight, item]) => Array<Item>(weight).fill(item)))
  }
}
