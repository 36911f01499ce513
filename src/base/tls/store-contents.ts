// Describes what a keystore or a truststore holds, whatever its format.
import { createPrivateKey, type KeyObject, type PrivateKeyInput, X509Certificate } from 'node:crypto'

export interface StoreContents {
  readonly certificates: X509Certificate[]
  /** Each function decrypts one private key. Nobody calls them for a truststore. */
  readonly keys: (() => KeyObject)[]
}

export interface Passwords {
  readonly password: string | null
  readonly keyPassword: string | null
}

/** The message follows the name of the store, and has neither a password nor a byte of the store. */
export class StoreError extends Error {
  override name = 'StoreError'
}

export const WRONG_KEY_PASSWORD = 'has an encrypted private key, and ssl.key.password is missing or wrong'

export function keyPasswordOf({ password, keyPassword }: Passwords): string {
  return keyPassword ?? password ?? ''
}

export function certificateOf(der: Buffer): X509Certificate {
  try {
    const certificate = new X509Certificate(der)
    // OpenSSL parses the key only when it is asked for it.
    certificate.publicKey
    return certificate
  } catch {
    throw new StoreError('has a damaged certificate')
  }
}

/** Throws `problem` if the input is no key. After a wrong password that is all that shows. */
export function privateKeyOf(input: PrivateKeyInput, problem = 'has a damaged private key'): KeyObject {
  try {
    return createPrivateKey(input)
  } catch {
    throw new StoreError(problem)
  }
}
