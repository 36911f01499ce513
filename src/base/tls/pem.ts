// Reads PEM text as people save it: blocks in any order, text between them, any line ends, or none at all.
import type { KeyObject } from 'node:crypto'
import { base64Bytes } from '../lib/encoded-bytes.ts'
import { decode } from './asn1.ts'
import { PasswordEncryption } from './password-encryption.ts'
import {
  certificateOf,
  keyPasswordOf,
  type Passwords,
  privateKeyOf,
  type StoreContents,
  StoreError,
  WRONG_KEY_PASSWORD,
} from './store-contents.ts'

const BEGIN = /-----BEGIN ([A-Z0-9 ]{1,40})-----/g
/** The headers of OpenSSL's traditional encryption. Without line ends, only the cipher says where the vector ends. */
const HEADERS = /^\s*Proc-Type: ?4,ENCRYPTED\s*DEK-Info: ?(AES-\d{3}-CBC,[0-9A-F]{32}|DES-EDE3-CBC,[0-9A-F]{16})/i

export function readPem(text: string, passwords: Passwords): StoreContents {
  const contents: StoreContents = { certificates: [], keys: [] }
  // A value from a container's environment often has its line ends as two characters.
  for (const { label, body } of blocksOf(text.replace(/\\[rn]/g, '\n'))) {
    if (/^(TRUSTED |X509 )?CERTIFICATE$/.test(label)) contents.certificates.push(certificateOf(derOf(label, body)))
    else if (label.endsWith('PRIVATE KEY')) {
      contents.keys.push(() => {
        // Kafka takes several keys only from the formats that give each its own entry.
        if (contents.keys.length > 1)
          throw new StoreError(`has ${contents.keys.length} private keys, and PEM may have one`)
        return keyOf(label, body, keyPasswordOf(passwords))
      })
    } else if (label.endsWith('CERTIFICATE REQUEST') && !text.includes('CERTIFICATE-----')) {
      throw new StoreError('has a certificate request instead of the certificate that an authority issues for it')
    } else if (label === 'PKCS7')
      throw new StoreError('has a PKCS#7 bundle: `openssl pkcs7 -print_certs` gives its certificates')
  }
  return contents
}

function* blocksOf(text: string): Generator<{ label: string; body: string }> {
  const parts = text.split(BEGIN)
  if (parts[0]!.includes('-----END')) throw new StoreError('has a PEM block without its BEGIN line')
  for (let at = 1; at < parts.length; at += 2) {
    const label = parts[at]!
    const rest = parts[at + 1]!
    const end = rest.indexOf(`-----END ${label}-----`)
    if (end < 0)
      throw new StoreError(
        'has a PEM block without its END line: it is cut short, or a line lacks its closing backslash',
      )
    if (rest.includes('-----END', end + 1)) throw new StoreError('has a PEM block without its BEGIN line')
    yield { label, body: rest.slice(0, end) }
  }
}

function derOf(label: string, body: string): Buffer {
  const der = base64Bytes(body.replace(/\s+/g, ''))
  if (der === null) {
    throw new StoreError(
      `has a ${label.endsWith('KEY') ? 'private key' : 'certificate'} with characters that are not base64`,
    )
  }
  return der
}

function keyOf(label: string, body: string, passphrase: string): KeyObject {
  if (label === 'ENCRYPTED PRIVATE KEY')
    return new PasswordEncryption().privateKey(decode(derOf(label, body)), passphrase)
  if (label === 'OPENSSH PRIVATE KEY')
    throw new StoreError('has a key in the format of OpenSSH, which is not one of TLS')
  const [headers = '', cipher] = HEADERS.exec(body) ?? []
  const lines = derOf(label, body.slice(headers.length))
    .toString('base64')
    .replace(/.{1,64}/g, '$&\n')
  const head = cipher === undefined ? '' : `Proc-Type: 4,ENCRYPTED\nDEK-Info: ${cipher}\n\n`
  const key = `-----BEGIN ${label}-----\n${head}${lines}-----END ${label}-----\n`
  return privateKeyOf({ key, passphrase }, cipher === undefined ? undefined : WRONG_KEY_PASSWORD)
}
