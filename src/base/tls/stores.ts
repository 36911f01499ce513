// Reads keystores and truststores. The first bytes decide the format, since a file named .jks is mostly PKCS#12.
import type { X509Certificate } from 'node:crypto'
import { statSync } from 'node:fs'
import type { StoreSettings } from '../config/security/security-settings.ts'
import { readBytes } from '../config/settings-file.ts'
import { Asn1Error, decode, isUniversal, partsOf, Tag } from './asn1.ts'
import { JKS_MAGIC, readJks } from './jks.ts'
import { readPem } from './pem.ts'
import { readPkcs12 } from './pkcs12.ts'
import { certificateOf, type Passwords, type StoreContents, StoreError } from './store-contents.ts'

const JCEKS_MAGIC = 'cececece'
const CHAIN_MAX = 10
/** Each certificate of a keystore may cost the check of a signature for each link of the chain. */
const KEYSTORE_CERTIFICATES_MAX = 500

/**
 * Returns the private key and its chain, in PEM. The certificate of the key comes first. Of several keys it takes the
 * one with the best certificate, and that of an authority last.
 */
export function readKeystore(store: StoreSettings): { key: string; cert: string } {
  return withStore(store, ({ keys, certificates }) => {
    if (keys.length === 0)
      throw new StoreError('has no private key: a keystore has the key and its certificates together')
    if (certificates.length === 0)
      throw new StoreError('has no certificate: a keystore has the key and its certificates together')
    if (certificates.length > KEYSTORE_CERTIFICATES_MAX)
      throw new StoreError(`has more than ${KEYSTORE_CERTIFICATES_MAX} certificates`)
    const pairs = keys
      .map((decrypt) => decrypt())
      .flatMap((key) => certificates.filter((each) => each.checkPrivateKey(key)).map((leaf) => ({ key, leaf })))
      .sort((a, b) => Number(a.leaf.ca) - Number(b.leaf.ca) || bestFirst(a.leaf, b.leaf))
    if (pairs.length === 0) throw new StoreError('has a private key that belongs to none of its certificates')
    const { key, leaf } = pairs[0]!
    return { key: key.export({ format: 'pem', type: 'pkcs8' }).toString(), cert: chainOf(leaf, certificates).join('') }
  })
}

/** Returns all its certificates, in PEM. */
export function readTruststore(store: StoreSettings): string {
  return withStore(store, ({ certificates }) => {
    if (certificates.length === 0) throw new StoreError('has no certificate')
    return [...new Set(certificates.map(String))].join('')
  })
}

/** Names a store in a message. */
export function describeStore({ setting, location }: StoreSettings): string {
  return location === null ? `the PEM text of ${setting}` : `${setting}.location=${location}`
}

export function parseStore(bytes: Buffer, passwords: Passwords): StoreContents {
  const magic = bytes.toString('hex', 0, 4)
  if (bytes.length === 0) throw new StoreError('is empty')
  if (magic === JKS_MAGIC) return readJks(bytes, passwords)
  if (magic === JCEKS_MAGIC)
    throw new StoreError('is a JCEKS store: `keytool -importkeystore -deststoretype PKCS12` converts it')
  if (bytes[0] === 0x30 && bytes[1]! >= 0x80) {
    const file = decode(bytes)
    const [first, second] = partsOf(file)
    if (!isUniversal(first, Tag.Integer)) return { certificates: [certificateOf(bytes)], keys: [] }
    if (first!.value === '\x03' && isUniversal(second, Tag.Sequence)) return readPkcs12(file, passwords)
  }
  // PEM is ASCII, and the text around its blocks may be anything.
  const text = new TextDecoder().decode(bytes)
  if (!text.includes('-----')) {
    const hint = bytes.includes(0) ? ': if it is PEM in UTF-16, save it as UTF-8' : ''
    throw new StoreError(`is neither PEM, PKCS#12 nor JKS${hint}`)
  }
  return readPem(text, passwords)
}

function withStore<Result>(store: StoreSettings, use: (contents: StoreContents) => Result): Result {
  try {
    return use(parseStore(store.location === null ? Buffer.from(store.pem ?? '') : readFile(store.location), store))
  } catch (error) {
    // The message of any other error might quote the store.
    const problem = error instanceof StoreError ? error.message : new Asn1Error().message
    throw new Error(`${describeStore(store)} ${problem}`)
  }
}

function readFile(path: string): Buffer {
  try {
    // A pipe would block the thread, and could not be read again for a renewal.
    if (!statSync(path).isFile()) throw new Error('it is not a regular file')
    return readBytes(path)
  } catch (error) {
    throw new StoreError(`cannot be read: ${(error as Error).message}`)
  }
}

/** A store may still have the self-signed certificate of its key, or last year's. */
function bestFirst(a: X509Certificate, b: X509Certificate): number {
  return (
    Number(a.subject === a.issuer) - Number(b.subject === b.issuer) || Date.parse(b.validTo) - Date.parse(a.validTo)
  )
}

function chainOf(leaf: X509Certificate, certificates: readonly X509Certificate[]): X509Certificate[] {
  const chain = [leaf]
  for (let last = leaf; chain.length < CHAIN_MAX && last.subject !== last.issuer;) {
    const isIssuer = (other: X509Certificate) =>
      !chain.includes(other) && last.checkIssued(other) && last.verify(other.publicKey)
    const [issuer] = certificates.filter(isIssuer).sort(bestFirst)
    if (issuer === undefined) break
    chain.push(issuer)
    last = issuer
  }
  return chain
}
