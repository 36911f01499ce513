// Exponential backoff: each wait is twice the one before it, up to a limit. Pure.

/**
 * Returns the wait after a failure that `earlierFailures` others have preceded in a row. The first wait is `firstMs`.
 */
export function backoffMsAfter(earlierFailures: number, firstMs: number, msMax = Number.POSITIVE_INFINITY): number {
  // After a thousand failures the power is infinite, and zero times that is not a number.
  return firstMs === 0 ? 0 : Math.min(firstMs * 2 ** earlierFailures, msMax)
}

/** Returns the wait that follows one of `lastMs`, for a caller that keeps its last wait instead of a count. */
export function nextBackoffMs(lastMs: number, msMax: number): number {
  return backoffMsAfter(1, lastMs, msMax)
}
