// Issues certificates (RFC 5280) with P-256 keys: an authority, and certificates that serve both as server and as
// client.
import { createHash, createPrivateKey, generateKeyPairSync, type KeyObject, sign, X509Certificate } from 'node:crypto'
import { isIPv4, isIPv6 } from 'node:net'
import { domainToASCII } from 'node:url'
import { realClock, realRandom } from '../lib/real-env.ts'
import { HOUR_MS } from '../lib/units.ts'
import { type Asn1, bytesOf, decode, encode, oid, partsOf, sequence, Tag, tagged, universal } from './asn1.ts'
import { parseName, subjectOf } from './names.ts'

/** A private key and its certificate, in PEM. */
export interface Issued {
  readonly key: string
  readonly cert: string
}

export interface CertificateRequest {
  /** A common name, or a whole name such as `CN=alice,O=Example`. */
  readonly subject: string
  /** Host names and addresses. A client needs none. */
  readonly hosts: readonly string[]
  readonly days: number
  /**
   * When the days begin. Without it they begin now, and the certificate is valid an hour earlier, for clocks that are
   * behind.
   */
  readonly notBefore?: Date | number
}

const ECDSA_WITH_SHA256 = '1.2.840.10045.4.3.2'
const SERVER_USE = '1.3.6.1.5.5.7.3.1'
const CLIENT_USE = '1.3.6.1.5.5.7.3.2'
const Extension = { KeyId: 14, KeyUsage: 15, Hosts: 17, Constraints: 19, AuthorityKeyId: 35, Uses: 37 } as const

export function createAuthority(name: string, days: number): Issued {
  const signsCertificates = universal(Tag.BitString, Uint8Array.of(1, 0x06))
  return issue(null, { subject: name, hosts: [], days }, [
    extension(Extension.Constraints, sequence(yes()), true),
    extension(Extension.KeyUsage, signsCertificates, true),
  ])
}

/** `cert` of the result has the new certificate alone. */
export function issueCertificate(authority: Issued, request: CertificateRequest): Issued {
  const signs = universal(Tag.BitString, Uint8Array.of(7, 0x80))
  return issue(authority, request, [
    extension(Extension.Constraints, sequence(), true),
    extension(Extension.KeyUsage, signs, true),
    extension(Extension.Uses, sequence(oid(SERVER_USE), oid(CLIENT_USE))),
    ...(request.hosts.length === 0 ? [] : [extension(Extension.Hosts, sequence(...request.hosts.map(hostName)))]),
  ])
}

function issue(authority: Issued | null, { subject, days, notBefore }: CertificateRequest, extensions: Asn1[]): Issued {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const issuer = authority === null ? null : new X509Certificate(authority.cert)
  const signer = authority === null ? privateKey : createPrivateKey(authority.key)
  if (signer.asymmetricKeyType !== 'ec' || issuer?.checkPrivateKey(signer) === false) {
    throw new Error('the key of the authority is not the elliptic-curve key of its certificate')
  }
  const startMs = Number(notBefore ?? realClock.wallMs())
  const algorithm = sequence(oid(ECDSA_WITH_SHA256))
  const body = sequence(
    tagged(0, [universal(Tag.Integer, Uint8Array.of(2))]),
    universal(Tag.Integer, Uint8Array.of(0x40, ...realRandom.bytes(15))),
    algorithm,
    issuer === null ? parseName(subject) : subjectOf(issuer.raw),
    sequence(time(notBefore === undefined ? startMs - HOUR_MS : startMs), time(startMs + days * 24 * HOUR_MS)),
    parseName(subject),
    keyInfoOf(publicKey),
    tagged(3, [
      sequence(
        ...extensions,
        extension(Extension.KeyId, universal(Tag.OctetString, keyIdOf(publicKey))),
        extension(Extension.AuthorityKeyId, sequence(tagged(0, keyIdOf(issuer?.publicKey ?? publicKey)))),
      ),
    ]),
  )
  const signature = universal(Tag.BitString, Uint8Array.of(0, ...sign('sha256', encode(body), signer)))
  return {
    key: privateKey.export({ format: 'pem', type: 'pkcs8' }).toString(),
    cert: new X509Certificate(encode(sequence(body, algorithm, signature))).toString(),
  }
}

function extension(number: number, value: Asn1, isCritical = false): Asn1 {
  return sequence(oid(`2.5.29.${number}`), ...(isCritical ? [yes()] : []), universal(Tag.OctetString, encode(value)))
}

function yes(): Asn1 {
  return universal(Tag.Boolean, Uint8Array.of(0xff))
}

function keyInfoOf(publicKey: KeyObject): Asn1 {
  return decode(publicKey.export({ format: 'der', type: 'spki' }))
}

function keyIdOf(publicKey: KeyObject): Buffer {
  return createHash('sha1')
    .update(bytesOf(partsOf(keyInfoOf(publicKey))[1]).subarray(1))
    .digest()
}

function time(wallMs: number): Asn1 {
  const date = new Date(wallMs)
  if (!(date.getUTCFullYear() >= 1950 && date.getUTCFullYear() <= 9999))
    throw new Error('a certificate cannot last that long')
  const text = date.toISOString().replace(/[-:T]|\.\d+/g, '')
  return date.getUTCFullYear() < 2050
    ? universal(Tag.UtcTime, Buffer.from(text.slice(2)))
    : universal(Tag.GeneralizedTime, Buffer.from(text))
}

function hostName(host: string): Asn1 {
  if (isIPv4(host)) return tagged(7, Uint8Array.from(host.split('.'), Number))
  if (isIPv6(host) && !host.includes('%')) return tagged(7, ipv6Bytes(host))
  const ascii = /^[\p{L}\p{N}\p{M}_*.-]+$/u.test(host) ? domainToASCII(host) : ''
  if (!/^(\*\.)?[\w-]+(\.[\w-]+)*$/.test(ascii) || isIPv4(ascii))
    throw new Error(`${JSON.stringify(host)} is neither a host name nor an address`)
  return tagged(2, Buffer.from(ascii))
}

function ipv6Bytes(address: string): Buffer {
  // A URL has the address in hexadecimal groups alone.
  const halves = new URL(`http://[${address}]`).hostname.slice(1, -1).split('::')
  const [head = '', tail = ''] = halves.map((half) =>
    half.replace(/(\w+):?/g, (_, group: string) => group.padStart(4, '0')),
  )
  return Buffer.from(head + tail.padStart(32 - head.length, '0'), 'hex')
}
