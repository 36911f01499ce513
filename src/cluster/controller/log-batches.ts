// Wraps a command's records so that they become visible together or not at all. Pure.
import type { AnyMetadataRecord } from '../../base/wire/metadata-record.ts'

/** Up to this many records are one batch of the log. More become a metadata transaction (KIP-868). */
const RECORDS_PER_BATCH_MAX = 10_000

export function asWhole(records: readonly AnyMetadataRecord[]): readonly AnyMetadataRecord[] {
  if (records.length <= RECORDS_PER_BATCH_MAX) return records
  return [{ type: 'BeginTransactionRecord', name: null }, ...records, { type: 'EndTransactionRecord' }]
}
