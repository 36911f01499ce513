// Hides the secrets of metadata records, which the metadata log holds in the clear. Pure.
import { isSecretBrokerConfig } from '../../../base/config/changeable-defaults.ts'
import { DecodeError } from '../../../base/wire/errors.ts'
import { type AnyMetadataRecord, readMetadataRecord } from '../../../base/wire/metadata-record.ts'
import { decodeBudgetFor, Reader } from '../../../base/wire/reader.ts'
import { RESOURCE_BROKER } from '../../../cluster/metadata/configs.ts'

const HIDDEN = '(hidden)'
/** The keys of ConfigRecord and UserScramCredentialRecord, which follow the frame version. */
const KEYS_WITH_SECRETS: readonly (number | undefined)[] = [4, 11]

/** Returns the record itself if it has no secret. */
export function withoutSecrets(record: AnyMetadataRecord): object {
  if (record.type === 'UserScramCredentialRecord')
    return { ...record, salt: HIDDEN, storedKey: HIDDEN, serverKey: HIDDEN }
  if (record.type !== 'ConfigRecord' || record.resourceType !== RESOURCE_BROKER || record.value === null) return record
  if (record.name.startsWith('millrace.balance.')) return record
  return isSecretBrokerConfig(record.name) ? { ...record, value: HIDDEN } : record
}

/**
 * A metadata segment that was copied to another folder looks like any partition's. Returns the hidden form of a value
 * that is a metadata record with a secret, or null.
 */
export function hiddenMetadataIn(bytes: Uint8Array, view: DataView, offset: number, length: number): object | null {
  if (length < 2 || bytes[offset] !== 1 || !KEYS_WITH_SECRETS.includes(bytes[offset + 1])) return null
  const reader = new Reader()
  reader.reset(bytes, view, offset, offset + length, decodeBudgetFor(length))
  try {
    const record = readMetadataRecord(reader)
    const shown = withoutSecrets(record)
    return shown === record ? null : shown
  } catch (error) {
    if (error instanceof DecodeError) return null
    throw error
  }
}
