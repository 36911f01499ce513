// Recognizes the records with a string that no node can read, which controllers before release 0.6.0 could commit.
// Pure.
//
// Such a record is set aside, as if its request had been refused. That is safe for these two types alone: a config
// keeps its previous value, and a token does not exist. Any other unreadable record stops the node, because the state
// after it would be unknown, and might lack a deny or a deletion.
import { DecodeError } from '../../../base/wire/errors.ts'
import { METADATA_RECORD_VERSIONS } from '../../../base/wire/generated/metadata-records.ts'
import type { Reader } from '../../../base/wire/reader.ts'
import { RESOURCE_KINDS } from '../../metadata/configs.ts'

const SHOWN_BYTES_MAX = 200

/**
 * `error` came from reading the record at the reader's position. Returns what the record would have changed, or null if
 * it must not be set aside. The text has no value, since that may be a secret.
 */
export function describeOversized(error: unknown, reader: Reader): string | null {
  if (!(error instanceof DecodeError) || error.reason !== 'text too long') return null
  // The key lies between the versions of the frame and of the record.
  reader.readUnsignedVarint()
  const key = reader.readUnsignedVarint()
  reader.readUnsignedVarint()
  if (key === METADATA_RECORD_VERSIONS.DelegationTokenRecord.key) return `a delegation token of ${readName(reader)}`
  if (key !== METADATA_RECORD_VERSIONS.ConfigRecord.key) return null
  const kind = RESOURCE_KINDS[reader.readInt8()] ?? 'resource'
  const resource = readName(reader)
  return `a change of the config ${readName(reader)} of the ${kind} ${resource}`
}

function readName(reader: Reader): string {
  reader.readNullableTextSpan(true)
  const { spanOffset, spanLength } = reader
  const start = reader.textAt(spanOffset, Math.min(Math.max(spanLength, 0), SHOWN_BYTES_MAX))
  return JSON.stringify(spanLength > SHOWN_BYTES_MAX ? `${start}…` : start)
}
