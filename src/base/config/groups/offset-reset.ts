// Parses `share.auto.offset.reset`: where a share group begins in a partition. Pure.

import { DAY_MS, HOUR_MS, MINUTE_MS, SECOND_MS } from '../../lib/units.ts'

export type OffsetReset = 'earliest' | 'latest' | { readonly durationMs: number }

/** The duration is one of ISO 8601, as Java takes it: days at most, and at least one part after `P` and after `T`. */
const DURATION = /^\+?P(?=.)(?:(\d{1,9})D)?(?:T(?=.)(?:(\d{1,9})H)?(?:(\d{1,9})M)?(?:(\d{1,12}(?:[.,]\d{0,9})?)S)?)?$/i
const UNITS_MS = [DAY_MS, HOUR_MS, MINUTE_MS, SECOND_MS]
const BY_DURATION = 'by_duration:'

/** Returns null for any other text. */
export function offsetResetOf(text: string): OffsetReset | null {
  if (text === 'earliest' || text === 'latest') return text
  const match = text.startsWith(BY_DURATION) ? DURATION.exec(text.slice(BY_DURATION.length)) : null
  if (match === null) return null
  const partsMs = UNITS_MS.map((unitMs, i) => unitMs * Number(match[i + 1]?.replace(',', '.') ?? 0))
  return { durationMs: Math.round(partsMs.reduce((sum, ms) => sum + ms)) }
}
