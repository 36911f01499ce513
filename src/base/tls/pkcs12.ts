// Reads a PKCS#12 file (RFC 7292), as OpenSSL and keytool write it.
import { type Asn1, bytesOf, decode, encode, oidOf, partsOf } from './asn1.ts'
import { PasswordEncryption } from './password-encryption.ts'
import {
  certificateOf,
  keyPasswordOf,
  type Passwords,
  privateKeyOf,
  type StoreContents,
  StoreError,
} from './store-contents.ts'

const DATA = '1.2.840.113549.1.7.1'
const ENCRYPTED_DATA = '1.2.840.113549.1.7.6'
const KEY_BAG = '1.2.840.113549.1.12.10.1.1'
const ENCRYPTED_KEY_BAG = '1.2.840.113549.1.12.10.1.2'
const CERTIFICATE_BAG = '1.2.840.113549.1.12.10.1.3'

export function readPkcs12(file: Asn1, passwords: Passwords): StoreContents {
  const encryption = new PasswordEncryption()
  const [, outer, macData] = partsOf(file)
  const safes = bytesOf(contentOf(outer).content)
  // As in Java, a store without a password is read unchecked, as far as it is not encrypted.
  if (
    macData !== undefined &&
    passwords.password !== null &&
    !encryption.isAuthentic(macData, safes, passwords.password)
  ) {
    throw new StoreError('has another password, or is damaged')
  }
  const contents: StoreContents = { certificates: [], keys: [] }
  for (const bag of partsOf(decode(safes)).flatMap((safe) => bagsOf(safe, passwords.password, encryption))) {
    const { type, content } = contentOf(bag)
    if (type === CERTIFICATE_BAG) contents.certificates.push(certificateOf(bytesOf(contentOf(content).content)))
    if (type === KEY_BAG) contents.keys.push(() => privateKeyOf({ key: encode(content), format: 'der', type: 'pkcs8' }))
    if (type === ENCRYPTED_KEY_BAG) contents.keys.push(() => encryption.privateKey(content, keyPasswordOf(passwords)))
  }
  return contents
}

function bagsOf(safe: Asn1, password: string | null, encryption: PasswordEncryption): Asn1[] {
  const { type, content } = contentOf(safe)
  if (type === DATA) return partsOf(decode(bytesOf(content)))
  if (type !== ENCRYPTED_DATA) throw new StoreError('is encrypted for a public key instead of a password')
  const [, algorithm, data] = partsOf(partsOf(content)[1])
  const bags = encryption.decrypt(algorithm, bytesOf(data), password ?? '')
  if (bags?.[0] !== 0x30)
    throw new StoreError(password === null ? 'has a password, and none is set' : 'has another password, or is damaged')
  return partsOf(decode(bags))
}

/** A ContentInfo and a bag both have an identifier, and then their content under a tag. */
function contentOf(node: Asn1 | undefined): { type: string; content: Asn1 } {
  const [type, wrapped] = partsOf(node)
  const [content] = partsOf(wrapped)
  if (content === undefined) throw new StoreError('has an entry without content')
  return { type: oidOf(type), content }
}
