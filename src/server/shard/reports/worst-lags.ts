// Chooses the lags that the metrics show when there are too many. Pure.
//
// Every group's largest lag comes first, then every group's second largest, and so on. So a wide group cannot hide
// another from its alerts. An unknown lag counts as the smallest, and offsets without lag fill what is left.

const UNKNOWN = 0.5

export type EndOffset = number | { readonly unknown: string }

interface Progress {
  readonly group: string
  readonly committedOffset: number
  readonly settledCount?: number
}

/**
 * Returns null if the lag is unknown. A group that was reset past the end, or whose partition was truncated, is not
 * behind.
 */
export function recordsBehind({ committedOffset, settledCount = 0 }: Progress, endOffset: EndOffset): number | null {
  return typeof endOffset === 'number' && settledCount >= 0
    ? Math.max(0, endOffset - committedOffset - settledCount)
    : null
}

/** Choosing again among the chosen of several parts gives what one choice among all would. */
export function worstLags<Each extends Progress>(
  all: Each[],
  countMax: number,
  endOf: (each: Each) => EndOffset,
): Each[] {
  if (all.length <= countMax) return all
  const ranked = all.map((each) => ({ each, records: recordsBehind(each, endOf(each)) ?? UNKNOWN, rank: all.length }))
  const counts = new Map<string, number>()
  for (const lag of ranked.sort((a, b) => b.records - a.records)) {
    if (lag.records === 0) break
    lag.rank = counts.get(lag.each.group) ?? 0
    counts.set(lag.each.group, lag.rank + 1)
  }
  return ranked
    .sort((a, b) => a.rank - b.rank)
    .slice(0, countMax)
    .map(({ each }) => each)
}
