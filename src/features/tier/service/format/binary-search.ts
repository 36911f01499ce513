// A binary search over adjacent ranges, which finds the run or the batch that has an offset. It is pure.

/**
 * Returns the index of the first of `count` ranges that ends after `value`, or `count` if none does. `endOf` returns
 * the exclusive end of the range with an index, and those ends must be in ascending order.
 */
export function firstEndingAfter(count: number, endOf: (index: number) => number, value: number): number {
  let low = 0
  let high = count
  while (low < high) {
    const middle = (low + high) >>> 1
    if (endOf(middle) > value) high = middle
    else low = middle + 1
  }
  return low
}
