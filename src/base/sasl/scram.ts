// The computations of SCRAM (RFC 5802) that clients and servers share. Passwords are plain UTF-8 without SASLprep, as
// in Kafka.
import { createHash, createHmac, pbkdf2 } from 'node:crypto'
import { promisify } from 'node:util'
import type { ScramKeys, ScramMechanism } from '../model/scram.ts'

/** The random bytes behind a salt or a nonce. */
export const RANDOM_BYTES = 16

/** It takes milliseconds, so it runs on Node's thread pool. */
export function saltPassword(
  { hash, keyBytes }: ScramMechanism,
  password: string,
  salt: Uint8Array,
  iterations: number,
): Promise<Buffer> {
  return promisify(pbkdf2)(password, salt, iterations, keyBytes, hash)
}

export function hmacOf({ hash }: ScramMechanism, key: Uint8Array, text: string): Buffer {
  return createHmac(hash, key).update(text).digest()
}

export function digestOf({ hash }: ScramMechanism, bytes: Uint8Array): Buffer {
  return createHash(hash).update(bytes).digest()
}

export function keysOf(
  mechanism: ScramMechanism,
  saltedPassword: Uint8Array,
): Pick<ScramKeys, 'storedKey' | 'serverKey'> & { clientKey: Uint8Array } {
  const clientKey = hmacOf(mechanism, saltedPassword, 'Client Key')
  return {
    clientKey,
    storedKey: digestOf(mechanism, clientKey),
    serverKey: hmacOf(mechanism, saltedPassword, 'Server Key'),
  }
}

export function xor(one: Uint8Array, other: Uint8Array): Buffer {
  return Buffer.from(one.map((byte, i) => byte ^ (other[i] ?? 0)))
}

/** Turns random bytes into letters and digits, which is what Kafka's salts and nonces look like. */
export function printable(bytes: Uint8Array): string {
  return BigInt(`0x${Buffer.from(bytes).toString('hex')}`).toString(36)
}

export function escapeName(name: string): string {
  return name.replaceAll('=', '=3D').replaceAll(',', '=2C')
}

/** Returns null if the text has an `=` that begins no escape. */
export function unescapeName(text: string): string | null {
  return /=(?!2C|3D)/.test(text) ? null : text.replaceAll('=2C', ',').replaceAll('=3D', '=')
}
