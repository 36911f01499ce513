// Encrypts SCRAM credentials with `millrace.state.secret`, so that they never leave a broker in the clear.
//
//   salt of scrypt (16) | nonce (12) | tag (16) | AES-256-GCM of the credentials as JSON
import { createCipheriv, createDecipheriv, randomBytes, scrypt } from 'node:crypto'
import type { ScramCredentialUpsertion } from '../../base/wire/generated/51-alter-user-scram-credentials.ts'
import type { UserScramCredentialRecord } from '../../base/wire/generated/metadata-records.ts'

const CIPHER = 'aes-256-gcm'
const NONCE_AT = 16
const TAG_AT = 28
const TEXT_AT = 44
const KEY_BYTES = 32
const COST = { N: 1 << 15, r: 8, p: 1, maxmem: 64 << 20 }

type Row = [name: string, mechanism: number, iterations: number, salt: string, keys: string]

export class Sealer {
  readonly #secret: string
  readonly #salt = randomBytes(NONCE_AT)
  #key: Promise<Buffer> | undefined

  static of(secret: string | null): Sealer | undefined {
    return secret === null ? undefined : new Sealer(secret.trim())
  }

  private constructor(secret: string) {
    this.#secret = secret
  }

  async seal(credentials: readonly UserScramCredentialRecord[]): Promise<Buffer> {
    const text = (...parts: Uint8Array[]) => Buffer.concat(parts).toString('base64')
    const rows = credentials.map(
      (each): Row => [
        each.name,
        each.mechanism,
        each.iterations,
        text(each.salt),
        text(each.storedKey, each.serverKey),
      ],
    )
    this.#key ??= this.#derive(this.#salt)
    const nonce = randomBytes(TAG_AT - NONCE_AT)
    const cipher = createCipheriv(CIPHER, await this.#key, nonce)
    const encrypted = [cipher.update(JSON.stringify(rows)), cipher.final()]
    return Buffer.concat([this.#salt, nonce, cipher.getAuthTag(), ...encrypted])
  }

  /** Resolves to null if another secret has sealed them. */
  async unseal(sealed: Buffer): Promise<ScramCredentialUpsertion[] | null> {
    const decipher = createDecipheriv(
      CIPHER,
      await this.#derive(sealed.subarray(0, NONCE_AT)),
      sealed.subarray(NONCE_AT, TAG_AT),
    )
    const text = decipher.setAuthTag(sealed.subarray(TAG_AT, TEXT_AT)).update(sealed.subarray(TEXT_AT))
    try {
      decipher.final()
    } catch {
      return null
    }
    return (JSON.parse(`${text}`) as Row[]).map(([name, mechanism, iterations, salt, keys]) => ({
      name,
      mechanism,
      iterations,
      saltedPassword: new Uint8Array(0),
      salt: Buffer.from(salt, 'base64'),
      keys: Buffer.from(keys, 'base64'),
    }))
  }

  #derive(salt: Uint8Array): Promise<Buffer> {
    return new Promise((resolve, reject) =>
      scrypt(this.#secret, salt, KEY_BYTES, COST, (error, key) => (error ? reject(error) : resolve(key))),
    )
  }
}
