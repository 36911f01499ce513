// Computes quantiles of the difference between two samples of a histogram. Pure.

/** Interpolates linearly within a bucket. Returns null if nothing was counted. The last of `endsMs` is unbounded. */
export function quantileOf(
  part: number,
  before: readonly number[],
  now: readonly number[],
  endsMs: readonly (number | null)[],
): number | null {
  const counts = now.map((value, bucket) => Math.max(0, value - before[bucket]!))
  const total = counts.reduce((sum, value) => sum + value, 0)
  if (total === 0) return null
  let below = 0
  for (const [bucket, value] of counts.entries()) {
    if (value === 0 || below + value < part * total) {
      below += value
      continue
    }
    const beginMs = bucket === 0 ? 0 : endsMs[bucket - 1]!
    const endMs = endsMs[bucket] ?? beginMs
    return beginMs + ((part * total - below) / value) * (endMs - beginMs)
  }
  return null
}
