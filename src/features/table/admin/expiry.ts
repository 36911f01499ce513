// Reads when a record's row expires. Pure.
import type { LogRecord } from '../../../client/log/records.ts'
import { TTL_HEADER } from '../model/condition.ts'

/** Returns Infinity unless the record has a timestamp, and its last such header has decimal digits. */
export function expiryOf({ headers, timestamp }: LogRecord): number {
  const value = headers.length === 0 ? null : headers.findLast(({ key }) => key === TTL_HEADER)?.value
  const text = value ? value.toString('latin1') : ''
  return text !== '' && timestamp >= 0 && /^\d{1,15}$/.test(text) ? timestamp + Number(text) : Number.POSITIVE_INFINITY
}
