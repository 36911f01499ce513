// Decrypts what a password protects in PKCS#8 and PKCS#12: PBES2, and the older ciphers that Java 8 writes.
//
// A file says how many iterations its keys cost, so one store has a budget for all of them.
import { createDecipheriv, createHash, createHmac, type KeyObject, pbkdf2Sync } from 'node:crypto'
import { type Asn1, bytesOf, countOf, forge, isUniversal, oidOf, partsOf, Tag } from './asn1.ts'
import { privateKeyOf, StoreError, WRONG_KEY_PASSWORD } from './store-contents.ts'

/** PBKDF2 runs in OpenSSL, about this many times faster than the derivation of PKCS#12 does in JavaScript. */
const SLOW_ITERATION = 5
const ITERATIONS_MAX = 5_000_000
const SALT_BYTES_MAX = 1024

const PBES2 = '1.2.840.113549.1.5.13'
const PBKDF2 = '1.2.840.113549.1.5.12'
const TRIPLE_DES = '1.2.840.113549.1.12.1.3'
const RC2_KEY_BYTES: Readonly<Record<string, number>> = { '1.2.840.113549.1.12.1.5': 16, '1.2.840.113549.1.12.1.6': 5 }
const CIPHERS: Readonly<Record<string, readonly [name: string, keyBytes: number]>> = {
  '2.16.840.1.101.3.4.1.2': ['aes-128-cbc', 16],
  '2.16.840.1.101.3.4.1.22': ['aes-192-cbc', 24],
  '2.16.840.1.101.3.4.1.42': ['aes-256-cbc', 32],
  '1.2.840.113549.3.7': ['des-ede3-cbc', 24],
}
/** Each has the identifier of the digest, and that of its HMAC. */
const DIGESTS = [
  { name: 'sha1', blockBytes: 64, oids: ['1.3.14.3.2.26', '1.2.840.113549.2.7'] },
  { name: 'sha224', blockBytes: 64, oids: ['2.16.840.1.101.3.4.2.4', '1.2.840.113549.2.8'] },
  { name: 'sha256', blockBytes: 64, oids: ['2.16.840.1.101.3.4.2.1', '1.2.840.113549.2.9'] },
  { name: 'sha384', blockBytes: 128, oids: ['2.16.840.1.101.3.4.2.2', '1.2.840.113549.2.10'] },
  { name: 'sha512', blockBytes: 128, oids: ['2.16.840.1.101.3.4.2.3', '1.2.840.113549.2.11'] },
]
type Digest = (typeof DIGESTS)[number]
const SHA1 = DIGESTS[0]!
/** RFC 7292, B.3. */
const Purpose = { Key: 1, Vector: 2, Mac: 3 } as const

export class PasswordEncryption {
  #iterations = 0

  /** Decrypts an EncryptedPrivateKeyInfo. */
  privateKey(info: Asn1 | undefined, password: string): KeyObject {
    const [algorithm, data] = partsOf(info)
    const key = this.decrypt(algorithm, bytesOf(data), password)
    if (key === null) throw new StoreError(WRONG_KEY_PASSWORD)
    return privateKeyOf({ key, format: 'der', type: 'pkcs8' }, WRONG_KEY_PASSWORD)
  }

  /** Returns null if the padding shows that the password is wrong. */
  decrypt(algorithm: Asn1 | undefined, data: Buffer, password: string): Buffer | null {
    const [id, parameters] = partsOf(algorithm)
    const scheme = oidOf(id)
    if (scheme === PBES2) return this.#decryptPbes2(parameters, data, password)
    const keyBytes = scheme === TRIPLE_DES ? 24 : (RC2_KEY_BYTES[scheme] ?? unsupported(scheme))
    const [salt, count] = partsOf(parameters)
    const key = this.#derive(SHA1, Purpose.Key, password, bytesOf(salt), countOf(count), keyBytes)
    const vector = this.#derive(SHA1, Purpose.Vector, password, bytesOf(salt), countOf(count), 8)
    return scheme === TRIPLE_DES ? decipher('des-ede3-cbc', key, vector, data) : decipherRc2(key, vector, data)
  }

  /** Says whether the MacData of a PKCS#12 file fits its contents and the password. */
  isAuthentic(macData: Asn1, contents: Buffer, password: string): boolean {
    const [digestInfo, salt, count] = partsOf(macData)
    const [algorithm, mac] = partsOf(digestInfo)
    const digest = digestOf(algorithm)
    const keyBytes = createHash(digest.name).digest().length
    const key = this.#derive(digest, Purpose.Mac, password, bytesOf(salt), count ? countOf(count) : 1, keyBytes)
    return createHmac(digest.name, key).update(contents).digest().equals(bytesOf(mac))
  }

  #decryptPbes2(parameters: Asn1 | undefined, data: Buffer, password: string): Buffer | null {
    const [derivation, encryption] = partsOf(parameters)
    const [derivationId, derivationParameters] = partsOf(derivation)
    if (oidOf(derivationId) !== PBKDF2) unsupported(oidOf(derivationId))
    const [salt, count, ...optional] = partsOf(derivationParameters)
    const hmac = optional.find((part) => isUniversal(part, Tag.Sequence))
    const [cipherId, vector] = partsOf(encryption)
    const [cipher, keyBytes] = CIPHERS[oidOf(cipherId)] ?? unsupported(oidOf(cipherId))
    this.#spend(countOf(count), bytesOf(salt))
    const key = pbkdf2Sync(password, bytesOf(salt), countOf(count), keyBytes, (hmac ? digestOf(hmac) : SHA1).name)
    return decipher(cipher, key, bytesOf(vector), data)
  }

  /** RFC 7292, B.2. */
  #derive(
    { name, blockBytes }: Digest,
    purpose: number,
    password: string,
    salt: Buffer,
    count: number,
    bytes: number,
  ): Buffer {
    const inBlocks = (part: Buffer) =>
      part.length === 0 ? part : Buffer.alloc(Math.ceil(part.length / blockBytes) * blockBytes, part)
    const input = Buffer.concat([inBlocks(salt), inBlocks(Buffer.from(`${password}\0`, 'utf16le').swap16())])
    let output = Buffer.alloc(0)
    while (output.length < bytes) {
      this.#spend(count * SLOW_ITERATION, salt)
      let hash = Buffer.concat([Buffer.alloc(blockBytes, purpose), input])
      for (let round = 0; round < count; round++) hash = createHash(name).update(hash).digest()
      output = Buffer.concat([output, hash])
      for (let at = input.length - 1, carry = 0; at >= 0; at--) {
        const place = at % blockBytes
        carry = (place === blockBytes - 1 ? 1 : carry >> 8) + input[at]! + hash[place % hash.length]!
        input[at] = carry
      }
    }
    return output.subarray(0, bytes)
  }

  #spend(iterations: number, salt: Buffer): void {
    this.#iterations += iterations
    if (iterations < 1 || salt.length > SALT_BYTES_MAX) throw new StoreError('has invalid parameters for its password')
    if (this.#iterations > ITERATIONS_MAX)
      throw new StoreError('needs too many iterations for its password: export it with fewer')
  }
}

function digestOf(algorithm: Asn1 | undefined): Digest {
  const id = oidOf(partsOf(algorithm)[0])
  return DIGESTS.find(({ oids }) => oids.includes(id)) ?? unsupported(id)
}

function decipher(name: string, key: Buffer, vector: Buffer, data: Buffer): Buffer | null {
  try {
    const cipher = createDecipheriv(name, key, vector)
    return Buffer.concat([cipher.update(data), cipher.final()])
  } catch {
    return null
  }
}

/** OpenSSL 3 has RC2 only in a provider that Node does not load. */
function decipherRc2(key: Buffer, vector: Buffer, data: Buffer): Buffer | null {
  const { rc2, util } = forge()
  const cipher = rc2.createDecryptionCipher(key.toString('latin1'), key.length * 8)
  cipher.start(vector.toString('latin1'))
  cipher.update(util.createBuffer(data.toString('latin1')))
  return cipher.finish() ? Buffer.from(cipher.output.getBytes(), 'latin1') : null
}

function unsupported(id: string): never {
  throw new StoreError(
    `is protected by an algorithm that millrace lacks (${id}): export it again with AES-256-CBC, PBKDF2 and SHA-256`,
  )
}
