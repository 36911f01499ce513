// SCRAM credentials as metadata records: Kafka's UserScramCredentialRecord and RemoveUserScramCredentialRecord. Pure.
import type { KeptRecord } from '../wire/metadata-record.ts'
import { Reader } from '../wire/reader.ts'
import { Writer } from '../wire/writer.ts'
import type { ScramCredential } from './scram-credentials.ts'

const CREDENTIAL = 11
const REMOVAL = 22

export function scramRecord({ name, mechanism, salt, storedKey, serverKey, iterations }: ScramCredential): KeptRecord {
  const writer = new Writer()
  writer.writeString(name, true)
  writer.writeInt8(mechanism)
  for (const bytes of [salt, storedKey, serverKey]) writer.writeBytes(bytes, true)
  writer.writeInt32(iterations)
  writer.writeUnsignedVarint(0)
  return { type: 'KeptRecord', key: CREDENTIAL, version: 0, fields: writer.written().slice() }
}

/** Returns each credential's iterations, by user and mechanism. `records` are all kept records of the metadata, in order. */
export function scramUsers(records: readonly KeptRecord[]): ReadonlyMap<string, ReadonlyMap<number, number>> {
  const users = new Map<string, Map<number, number>>()
  for (const { key, fields } of records) {
    if (key !== CREDENTIAL && key !== REMOVAL) continue
    const reader = new Reader()
    const view = new DataView(fields.buffer, fields.byteOffset, fields.length)
    reader.reset(fields, view, 0, fields.length, 1024 + 4 * fields.length)
    const name = reader.readString(true)
    const mechanism = reader.readInt8()
    const credentials = users.get(name) ?? new Map<number, number>()
    if (key === REMOVAL) credentials.delete(mechanism)
    else {
      for (let secrets = 3; secrets > 0; secrets--) reader.readBytes(true)
      credentials.set(mechanism, reader.readInt32())
    }
    if (credentials.size > 0) users.set(name, credentials)
    else users.delete(name)
  }
  return users
}
