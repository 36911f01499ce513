// Reads when a record's row expires. Pure.
import { shiftOf } from '../../../base/lib/clock-steps.ts'
import type { LogRecord } from '../../../client/log/records.ts'
import { TTL_HEADER } from '../model/condition.ts'
import type { PartitionEnd } from './partition-ends.ts'

/** Returns Infinity unless the record has a timestamp, and its last such header has decimal digits. */
export function expiryOf({ headers, timestamp }: LogRecord): number {
  const value = headers.length === 0 ? null : headers.findLast(({ key }) => key === TTL_HEADER)?.value
  const text = value ? value.toString('latin1') : ''
  return text !== '' && timestamp >= 0 && /^\d{1,15}$/.test(text) ? timestamp + Number(text) : Number.POSITIVE_INFINITY
}

/**
 * Returns by how much the leader's clock has stepped since it has stamped the record. A record from after the end is
 * from after all steps that came with that end.
 */
export function stepsSince(
  record: Pick<LogRecord, 'offset' | 'timestamp'>,
  { end, steps, latestMs }: PartitionEnd,
): number {
  return record.offset >= end || steps === null ? 0 : shiftOf(record.timestamp, steps, latestMs)
}
