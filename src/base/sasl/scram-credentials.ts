// Parses SCRAM credentials (RFC 5802) from the command line into the form that a cluster stores: salted keys, without
// the password.
//
//   SCRAM-SHA-256=[name=alice,password=alice-secret]
//   SCRAM-SHA-512=[name=alice,iterations=8192,salt="N3E=",saltedpassword="YCE="]
import { pbkdf2Sync } from 'node:crypto'
import { base64Bytes } from '../lib/encoded-bytes.ts'
import {
  ITERATIONS_MAX,
  ITERATIONS_MIN,
  SCRAM_MECHANISMS,
  type ScramMechanism,
  scramMechanism,
} from '../model/scram.ts'
import type { UserScramCredentialRecord } from '../wire/generated/metadata-records.ts'
import { keysOf, printable, RANDOM_BYTES } from './scram.ts'

const KNOWN = new Set(['name', 'password', 'saltedpassword', 'salt', 'iterations'])

/** The text is not a valid credential. The message says why, and never includes the password. */
export class ScramError extends Error {
  override name = 'ScramError'
}

export function parseScramCredential(
  text: string,
  randomBytes: (count: number) => Uint8Array,
): UserScramCredentialRecord {
  const [, mechanismName = '', inner] = /^\s*([^=]*)=\[(.*)\]\s*$/s.exec(text) ?? []
  if (inner === undefined) throw new ScramError('it is not MECHANISM=[name=…,password=…]')
  const mechanism = scramMechanism(mechanismName)
  if (mechanism === undefined) {
    throw new ScramError(`${mechanismName} is none of ${SCRAM_MECHANISMS.map(({ name }) => name).join(', ')}`)
  }
  const fields = fieldsOf(inner)
  const name = fields.get('name')
  if (name === undefined || name === '') throw new ScramError('it has no name')
  const iterations = Number(fields.get('iterations') ?? ITERATIONS_MIN)
  if (!Number.isInteger(iterations) || iterations < ITERATIONS_MIN || iterations > ITERATIONS_MAX) {
    throw new ScramError(`iterations of ${name} must be from ${ITERATIONS_MIN} to ${ITERATIONS_MAX}`)
  }
  const salt = bytesOf(fields, 'salt') ?? Buffer.from(printable(randomBytes(RANDOM_BYTES)))
  const saltedPassword = saltedPasswordOf(fields, mechanism, salt, iterations)
  const { storedKey, serverKey } = keysOf(mechanism, saltedPassword)
  return { type: 'UserScramCredentialRecord', name, mechanism: mechanism.type, salt, storedKey, serverKey, iterations }
}

function saltedPasswordOf(
  fields: ReadonlyMap<string, string>,
  { hash, keyBytes }: ScramMechanism,
  salt: Uint8Array,
  iterations: number,
): Uint8Array {
  const password = fields.get('password')
  const salted = bytesOf(fields, 'saltedpassword')
  if (password !== undefined && salted !== null) throw new ScramError('it has both a password and a saltedpassword')
  if (password !== undefined) return pbkdf2Sync(password, salt, iterations, keyBytes, hash)
  if (salted === null) throw new ScramError('it has no password')
  if (!fields.has('salt')) throw new ScramError('it has a saltedpassword and no salt')
  return salted
}

/** As in Apache Kafka, a comma ends a field, also within quotes. */
function fieldsOf(inner: string): ReadonlyMap<string, string> {
  const fields = new Map<string, string>()
  for (const field of inner.split(',')) {
    const at = field.indexOf('=')
    // The field is not quoted in the message, because it may be part of a password.
    if (at < 0) throw new ScramError('it has a field without "=": a name or password cannot have a comma')
    const name = field.slice(0, at).trim()
    if (!KNOWN.has(name)) throw new ScramError(`its field ${fields.size + 1} is none of ${[...KNOWN].join(', ')}`)
    if (fields.has(name)) throw new ScramError(`it has ${name} twice`)
    const value = field.slice(at + 1)
    fields.set(name, value.length >= 2 && /^".*"$/s.test(value) ? value.slice(1, -1) : value)
  }
  return fields
}

function bytesOf(fields: ReadonlyMap<string, string>, name: string): Uint8Array | null {
  const text = fields.get(name)
  if (text === undefined) return null
  const bytes = base64Bytes(text, { lastChunkHandling: 'strict' })
  if (bytes === null || bytes.length === 0) throw new ScramError(`its ${name} is not base64`)
  return bytes
}
