/**
 * Returns at most `countMax` items, the heaviest first, and equal ones in their order. Of all items only the weights
 * are sorted, which needs no comparator.
 */
export function largestOf<Item>(items: readonly Item[], countMax: number, weightOf: (item: Item) => number): Item[] {
  const weights = new Float64Array(items.map(weightOf))
  const weightMin = weights.toSorted()[items.length - countMax] ?? Number.NEGATIVE_INFINITY
  const heavier = items.filter((_, i) => weights[i]! > weightMin).sort((a, b) => weightOf(b) - weightOf(a))
  return heavier.concat(items.filter((_, i) => weights[i] === weightMin)).slice(0, countMax)
}
