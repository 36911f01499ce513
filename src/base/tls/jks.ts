// Reads Java's own keystore format, which keytool wrote by default up to Java 8.
//
//   magic, version, count, entries, SHA-1 of (password, a fixed phrase, all before it)
//   entry:  1, alias, date, protected key, count, certificates  |  2, alias, date, certificate
import { createHash, type KeyObject } from 'node:crypto'
import { Asn1Error, bytesOf, decode, partsOf } from './asn1.ts'
import {
  certificateOf,
  keyPasswordOf,
  type Passwords,
  privateKeyOf,
  type StoreContents,
  StoreError,
  WRONG_KEY_PASSWORD,
} from './store-contents.ts'

export const JKS_MAGIC = 'feedfeed'
const KEY_ENTRY = 1
const CERTIFICATE_ENTRY = 2
const DIGEST_BYTES = 20

export function readJks(file: Buffer, passwords: Passwords): StoreContents {
  const body = file.subarray(0, -DIGEST_BYTES)
  let at = 4
  const bytes = (count: number) => {
    if (count > body.length - at) throw new Asn1Error()
    at += count
    return body.subarray(at - count, at)
  }
  const number = () => bytes(4).readUint32BE()
  const skipText = () => bytes(bytes(2).readUint16BE())
  const version = number()
  const contents: StoreContents = { certificates: [], keys: [] }
  const addCertificate = () => {
    if (version > 1) skipText()
    contents.certificates.push(certificateOf(bytes(number())))
  }
  // As in Java, a store without a password is read unchecked.
  const { password } = passwords
  if (
    password !== null &&
    !sha1(utf16(password), Buffer.from('Mighty Aphrodite'), body).equals(file.subarray(body.length))
  ) {
    throw new StoreError('has another password, or is damaged')
  }
  for (let entries = number(); entries > 0; entries--) {
    const kind = number()
    skipText()
    bytes(8)
    if (kind === CERTIFICATE_ENTRY) addCertificate()
    else if (kind === KEY_ENTRY) {
      const info = bytes(number())
      contents.keys.push(() => recoverKey(bytesOf(partsOf(decode(info))[1]), utf16(keyPasswordOf(passwords))))
      for (let chain = number(); chain > 0; chain--) addCertificate()
    } else throw new Asn1Error()
  }
  return contents
}

/** The data has a salt, the key under a stream of chained digests, and a digest of the key. */
function recoverKey(data: Buffer, password: Buffer): KeyObject {
  const key = Buffer.from(data.subarray(DIGEST_BYTES, -DIGEST_BYTES))
  let stream = data.subarray(0, DIGEST_BYTES)
  for (let at = 0; at < key.length; at++) {
    if (at % DIGEST_BYTES === 0) stream = sha1(password, stream)
    key[at]! ^= stream[at % DIGEST_BYTES]!
  }
  if (!sha1(password, key).equals(data.subarray(-DIGEST_BYTES))) throw new StoreError(WRONG_KEY_PASSWORD)
  return privateKeyOf({ key, format: 'der', type: 'pkcs8' })
}

function utf16(password: string): Buffer {
  return Buffer.from(password, 'utf16le').swap16()
}

function sha1(...parts: Buffer[]): Buffer {
  return createHash('sha1').update(Buffer.concat(parts)).digest()
}
