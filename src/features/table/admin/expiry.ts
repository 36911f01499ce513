// Reads when a record's row expires. Pure.
import type { LogRecord } from '../../../client/log/records.ts'
import { TTL_HEADER } from '../model/condition.ts'
import type { Doubt } from '../model/leader-facts.ts'

/** Returns Infinity unless the record has a timestamp, and its last such header has decimal digits. */
export function expiryOf({ headers, timestamp }: LogRecord): number {
  const value = headers.length === 0 ? null : headers.findLast(({ key }) => key === TTL_HEADER)?.value
  const text = value ? value.toString('latin1') : ''
  return text !== '' && timestamp >= 0 && /^\d{1,15}$/.test(text) ? timestamp + Number(text) : Number.POSITIVE_INFINITY
}

/**
 * A leader that doubts a jump of its clock stamps by a later time than it expires by. A row that was stamped since the
 * last jump goes by the later time, or a lease would last for the length of the jump. No jump may shorten an older
 * row's life. Returns by how much the row's time is ahead of the one of expiry.
 */
export function leadOf({ timestamp }: LogRecord, { doubtMs, steadyFromMs }: Doubt): number {
  return timestamp >= steadyFromMs ? doubtMs : 0
}
