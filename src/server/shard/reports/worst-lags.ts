// Chooses the lags that the metrics show when there are too many. Pure.
//
// Every group's largest lag comes first, then every group's second largest, and so on. So a wide group cannot hide
// another from its alerts. One unknown lag of each group comes right after the largest, because it has an alert too.
// Further unknown lags count as the smallest, and offsets without lag fill what is left.

/** An unknown lag is sorted as if it had this many records. */
const UNKNOWN = 0.5
const FIRST_UNKNOWN_RANK = 0.5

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
  const groupsWithUnknown = new Set<string>()
  for (const lag of ranked.sort((a, b) => b.records - a.records)) {
    if (lag.records === 0) break
    const { group } = lag.each
    lag.rank = counts.get(group) ?? 0
    counts.set(group, lag.rank + 1)
    if (lag.records !== UNKNOWN || groupsWithUnknown.has(group)) continue

    groupsWithUnknown.add(group)
    lag.rank = Math.min(lag.rank, FIRST_UNKNOWN_RANK)
  }
  return ranked
    .sort((a, b) => a.rank - b.rank)
    .slice(0, countMax)
    .map(({ each }) => each)
}
