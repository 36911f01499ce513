// Encrypts ("seals") the SCRAM credentials of users with `millrace.state.secret`, and decrypts them again. A saved
// state lies in a bucket or in a file, where others may read it, so the credentials never leave a broker in the clear.
//
// A broker's control thread seals those of all users together when DescribeUserScramCredentials asks for the keys,
// which is an extension of millrace. The `millrace` command unseals them during a restore (users.ts).
//
// The sealed bytes are a stored format. The sizes are in bytes:
//
//   salt for scrypt (16) | nonce (12) | authentication tag (16) | the credentials as JSON, encrypted with AES-256-GCM

import { createCipheriv, createDecipheriv, randomBytes, scrypt } from 'node:crypto'
import type { ScramCredentialUpsertion } from '../../../../base/wire/generated/51-alter-user-scram-credentials.ts'
import type { UserScramCredentialRecord } from '../../../../base/wire/generated/metadata-records.ts'

const CIPHER = 'aes-256-gcm'
const KEY_BYTES = 32

const SALT_BYTES = 16
const NONCE_BYTES = 12
const TAG_BYTES = 16
const NONCE_START = SALT_BYTES
const TAG_START = NONCE_START + NONCE_BYTES
const CIPHERTEXT_START = TAG_START + TAG_BYTES

/**
 * An operator chooses the secret, and it may be guessable, so the key comes from scrypt and not from a plain hash. A
 * higher cost slows each guess, but takes more time and memory in the broker. This one was chosen, not measured. It
 * needs a little more than 128 * N * r = 32 MiB, which is Node's default limit, so `maxmem` is raised.
 *
 * The sealed bytes do not record the cost. With other values, the states that are already saved could not be unsealed.
 */
const SCRYPT_OPTIONS = { N: 1 << 15, r: 8, p: 1, maxmem: 64 << 20 }

/** One credential in the JSON. `salt` and `keys` are base64, and `keys` is the StoredKey followed by the ServerKey. */
type CredentialRow = [name: string, mechanism: number, iterations: number, salt: string, keys: string]

export class Sealer {
  readonly #secret: string
  readonly #salt = randomBytes(SALT_BYTES)
  /** The key is derived once, because scrypt is slow on purpose. Each use of it gets a new random nonce. */
  #sealingKey: Promise<Buffer> | undefined

  /** Returns undefined if no secret is set. White space around the secret is ignored. */
  static of(secret: string | null): Sealer | undefined {
    return secret === null ? undefined : new Sealer(secret.trim())
  }

  private constructor(secret: string) {
    this.#secret = secret
  }

  async seal(credentials: readonly UserScramCredentialRecord[]): Promise<Buffer> {
    const rows = credentials.map(rowOf)

    this.#sealingKey ??= this.#deriveKey(this.#salt)
    const nonce = randomBytes(NONCE_BYTES)
    const cipher = createCipheriv(CIPHER, await this.#sealingKey, nonce)
    const ciphertext = Buffer.concat([cipher.update(JSON.stringify(rows)), cipher.final()])

    return Buffer.concat([this.#salt, nonce, cipher.getAuthTag(), ciphertext])
  }

  /** Resolves to null if the authentication tag does not match, as when the bytes were sealed with another secret. */
  async unseal(sealed: Buffer): Promise<ScramCredentialUpsertion[] | null> {
    const salt = sealed.subarray(0, NONCE_START)
    const nonce = sealed.subarray(NONCE_START, TAG_START)
    const tag = sealed.subarray(TAG_START, CIPHERTEXT_START)
    const ciphertext = sealed.subarray(CIPHERTEXT_START)

    const decipher = createDecipheriv(CIPHER, await this.#deriveKey(salt), nonce)
    decipher.setAuthTag(tag)
    const plaintext = decipher.update(ciphertext)
    try {
      // With GCM this call only checks the tag. It returns no further bytes.
      decipher.final()
    } catch {
      return null
    }

    const rows = JSON.parse(plaintext.toString()) as CredentialRow[]
    return rows.map(upsertionOf)
  }

  #deriveKey(salt: Uint8Array): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      scrypt(this.#secret, salt, KEY_BYTES, SCRYPT_OPTIONS, (error, key) => {
        if (error) reject(error)
        else resolve(key)
      })
    })
  }
}

function rowOf({ name, mechanism, iterations, salt, storedKey, serverKey }: UserScramCredentialRecord): CredentialRow {
  const keys = Buffer.concat([storedKey, serverKey])
  return [name, mechanism, iterations, Buffer.from(salt).toString('base64'), keys.toString('base64')]
}

/**
 * Kafka's request sets a credential by its salted password, which no broker stores. So the upsertion leaves that empty,
 * and has the two derived keys in `keys`, a field that only millrace knows.
 */
function upsertionOf([name, mechanism, iterations, salt, keys]: CredentialRow): ScramCredentialUpsertion {
  return {
    name,
    mechanism,
    iterations,
    saltedPassword: new Uint8Array(0),
    salt: Buffer.from(salt, 'base64'),
    keys: Buffer.from(keys, 'base64'),
  }
}
