// Reads when a record's row expires. Pure.
import { CLOCKS_APART_MS_MAX } from '../../../base/lib/node-time.ts'
import { DAY_MS } from '../../../base/lib/units.ts'
import type { LogRecord } from '../../../client/log/records.ts'
import { TTL_HEADER } from '../model/condition.ts'

/** Returns Infinity unless the record has a timestamp, and its last such header has decimal digits. */
export function expiryOf({ headers, timestamp }: LogRecord): number {
  const value = headers.length === 0 ? null : headers.findLast(({ key }) => key === TTL_HEADER)?.value
  const text = value ? value.toString('latin1') : ''
  return text !== '' && timestamp >= 0 && /^\d{1,15}$/.test(text) ? timestamp + Number(text) : Number.POSITIVE_INFINITY
}

/**
 * A leader that doubts a jump of its clock has two times: it expires by `leaderMs`, and its timestamps are `doubtMs`
 * later. A row goes by the one that has stamped it, or a lease would last for the length of the jump. Returns by how
 * much that time is ahead of `leaderMs`.
 *
 * A doubt lasts a day at most. So an older timestamp is from before this jump, which must not shorten its row's life.
 */
export function leadOf(timestamp: number, leaderMs: number, doubtMs: number): number {
  const isByLater = timestamp > leaderMs + CLOCKS_APART_MS_MAX && timestamp > leaderMs + doubtMs - DAY_MS
  return isByLater ? doubtMs : 0
}
