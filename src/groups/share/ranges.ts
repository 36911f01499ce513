// Collects offsets one by one into ranges.
import type { AcquiredRecords } from './contract.ts'

export interface Range<Kind> extends AcquiredRecords {
  lastOffset: number
  readonly kind: Kind
}

export function isContinuedBy<Kind>(range: Range<Kind>, offset: number, deliveryCount: number, kind: Kind): boolean {
  return range.lastOffset === offset - 1 && range.deliveryCount === deliveryCount && range.kind === kind
}

/** An offset extends the last range if it follows it, with the same count and kind. */
export function addToRanges<Kind>(ranges: Range<Kind>[], offset: number, deliveryCount: number, kind: Kind): void {
  const last = ranges.at(-1)
  if (last !== undefined && isContinuedBy(last, offset, deliveryCount, kind)) last.lastOffset = offset
  else ranges.push({ firstOffset: offset, lastOffset: offset, deliveryCount, kind })
}
