// Keystores and truststores as OpenSSL, keytool and people write them.
//
// The files in files/ are from keytool of Java 17, and their keys protect nothing. java8.p12 has the ciphers of Java 8
// (-J-Dkeystore.pkcs12.legacy), and both truststores have the certificate of java17.p12.
// three-keys.p12, from Java 25, has the keys of an authority and of two certificates that it has issued.
import { execFileSync } from 'node:child_process'
import { createPrivateKey, X509Certificate } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { afterAll, describe, expect, test } from 'vitest'
import type { StoreSettings, TlsSettings } from '../../../src/base/config/security/security-settings.ts'
import { createAuthority, issueCertificate } from '../../../src/base/tls/issue.ts'
import { loadTlsOptions } from '../../../src/base/tls/options.ts'
import { parseStore, readKeystore, readTruststore } from '../../../src/base/tls/stores.ts'
import { TestAuthority } from '../../kit/certificates.ts'
import { seededIntegers } from '../../kit/random.ts'
import { hasProgram } from '../../kit/run.ts'

const authority = new TestAuthority()
afterAll(() => authority.remove())
const node = authority.issue('node')
const expected = { key: node.key, cert: node.cert + authority.issuer.cert }
const pem = expected.key + expected.cert

const fixture = (name: string) => readFileSync(new URL(`files/${name}`, import.meta.url))
const withOpenSsl = test.runIf(hasProgram('openssl'))
const openssl = (line: string) => execFileSync('openssl', line.split(' '), { stdio: 'pipe' })
const pkcs12 = (options: string) =>
  openssl(`pkcs12 -export -in ${node.keystore} -certfile ${authority.truststore} ${options}`)
const encryptedKey = (command: string) =>
  `${openssl(`${command} -in ${node.keystore} -passout pass:schlüssel`)}${expected.cert}`

function store(
  contents: string | Buffer,
  password: string | null = null,
  keyPassword: string | null = null,
): StoreSettings {
  return { setting: 'ssl.keystore', location: authority.write(contents), pem: null, password, keyPassword }
}

test('of several keys, the issued one that expires last is used', () => {
  const { key, cert } = readKeystore(store(fixture('three-keys.p12'), 'store-secret'))
  const leaf = new X509Certificate(cert)
  expect([leaf.subject, leaf.checkPrivateKey(createPrivateKey(key))]).toEqual(['CN=node', true])
})

describe('PEM', () => {
  test.each<[string, string | Buffer]>([
    ['the root first and the key last', authority.issuer.cert + node.cert + node.key],
    [
      'CRLF and a byte order mark before each file',
      [node.key, expected.cert].map((part) => `\ufeff${part.replaceAll('\n', '\r\n')}`).join(''),
    ],
    ['ISO-8859-1 before its blocks', Buffer.from(`friendlyName: Mühle\n${pem}`, 'latin1')],
    ['no line ends', pem.replaceAll('\n', '')],
    ['spaces for line ends', pem.replaceAll('\n', ' ')],
    ['\\n for line ends', pem.replaceAll('\n', '\\n')],
    ['text between the blocks', `0 Bag Attributes\n  name: é\n${node.key}subject=CN = node\n${expected.cert}# end`],
    ['certificates of others', pem + createAuthority('test authority', 99).cert + authority.issue('other').cert],
  ])('with %s', (_, contents) => {
    expect(readKeystore(store(contents))).toEqual(expected)
  })

  withOpenSsl.each(['pkcs8 -topk8', 'pkcs8 -topk8 -v1 PBE-SHA1-3DES', 'ec -aes256', 'ec -des3'])(
    'with a key from openssl %s',
    (command) => {
      const text = encryptedKey(command)
      expect(readKeystore(store(text, null, 'schlüssel'))).toEqual(expected)
      expect(readKeystore({ ...store('', 'schlüssel'), location: null, pem: text.replaceAll('\n', '') })).toEqual(
        expected,
      )
      for (const password of [null, 'wrong'])
        expect(() => readKeystore(store(text, password))).toThrow('ssl.key.password is missing or wrong')
    },
  )
})

describe('PKCS#12 and JKS', () => {
  withOpenSsl.each([
    ['-passout pass:pässwört€', 'pässwört€'],
    ['-legacy -passout pass:pässwört€', 'pässwört€'],
    ['-macalg sha512 -keypbe AES-128-CBC -certpbe PBE-SHA1-3DES -passout pass:secret', 'secret'],
    ['-passout pass:', null],
    ['-nomac -keypbe NONE -certpbe NONE -passout pass:', null],
  ])('from openssl pkcs12 %s', (options, password) => {
    expect(readKeystore(store(pkcs12(options), password))).toEqual(expected)
  })

  test.each([
    ['java17.p12', 'CN=java17', 'store-secret', null],
    ['java8.p12', 'CN=java8', 'store-secret', null],
    ['keystore.jks', 'CN=jks', 'pässwört', 'key-secret'],
  ])('%s from keytool', (name, subject, password, keyPassword) => {
    const { key, cert } = readKeystore(store(fixture(name), password, keyPassword))
    expect(new X509Certificate(cert).subject).toBe(subject)
    expect(new X509Certificate(cert).checkPrivateKey(createPrivateKey(key))).toBe(true)
  })

  test('truststores, also a JKS without its password and a certificate in DER', () => {
    const trusted = readTruststore(store(fixture('truststore.p12'), 'store-secret'))
    expect(new X509Certificate(trusted).subject).toBe('CN=java17')
    for (const password of [null, 'store-secret'])
      expect(readTruststore(store(fixture('truststore.jks'), password))).toBe(trusted)
    expect(readTruststore(store(new X509Certificate(trusted).raw))).toBe(trusted)
  })
})

withOpenSsl.each<[string, () => StoreSettings]>([
  ['cannot be read: ENOENT', () => ({ ...store(''), location: '/no/such/file' })],
  ['cannot be read: it is not a regular file', () => ({ ...store(''), location: authority.directory })],
  ['cannot be read: it has more than', () => store(Buffer.alloc(2 << 20))],
  ['is empty', () => store('')],
  ['is neither PEM, PKCS#12 nor JKS', () => store(fixture('java17.p12').toString('base64'))],
  ['is a JCEKS store', () => store(Buffer.from('cececece00000002', 'hex'))],
  ['has no private key', () => store(node.cert)],
  ['has no certificate', () => store(node.key)],
  ['has 2 private keys', () => store(pem + authority.issuer.key)],
  ['belongs to none of its certificates', () => store(authority.issuer.key + node.cert)],
  ['without its END line', () => store(pem.slice(0, -40))],
  ['without its BEGIN line', () => store(pem.slice(40))],
  ['has a certificate request', () => store(`${node.key}${openssl(`req -new -key ${node.keystore} -subj /CN=x`)}`)],
  ['has another password', () => store(fixture('java17.p12'), 'wrong')],
  ['has another password', () => store(fixture('keystore.jks'), 'wrong')],
  ['has a password, and none is set', () => store(fixture('java17.p12'))],
  ['ssl.key.password is missing or wrong', () => store(fixture('keystore.jks'), 'pässwört')],
  ['is damaged or cut short', () => store(fixture('java17.p12').subarray(0, 500), 'store-secret')],
  ['an algorithm that millrace lacks', () => store(encryptedKey('pkcs8 -topk8 -scrypt'), 'schlüssel')],
  ['needs too many iterations', () => store(withIterations(pkcs12('-iter 32768 -passout pass:x')), 'x')],
])('a keystore that %s is refused in those words', (words, make) => {
  expect(() => readKeystore(make())).toThrow(new RegExp(`^ssl.keystore.location=/\\S+ .*${words}`))
})

/** The count of the MAC is the last three bytes of the file. */
function withIterations(file: Buffer): Buffer {
  return Buffer.concat([file.subarray(0, -3), Buffer.of(0x7f, 0xff, 0xff)])
}

withOpenSsl('a damaged store gives a result or an error in words, without a secret', () => {
  const seed = Number(process.env.SEED ?? Date.now() % 1e9)
  const below = seededIntegers(seed)
  const samples: [Buffer, string | null][] = [
    [Buffer.from(pem), null],
    [Buffer.from(encryptedKey('pkcs8 -topk8 -iter 2')), 'schlüssel'],
    [pkcs12('-iter 2 -passout pass:schlüssel'), 'schlüssel'],
    [pkcs12('-iter 2 -nomac -passout pass:schlüssel'), 'schlüssel'],
    [pkcs12('-iter 2 -nomac -legacy -certpbe PBE-SHA1-RC2-40 -passout pass:schlüssel'), 'schlüssel'],
    [pkcs12('-nomac -keypbe NONE -certpbe NONE -passout pass:'), null],
    [fixture('keystore.jks'), null],
  ]
  for (let round = 0; round < Number(process.env.ROUNDS ?? 70); round++) {
    const [sample, password] = samples[round % samples.length]!
    const bytes = Buffer.from(sample)
    for (let changes = 1 + below(3); changes > 0; changes--)
      bytes[below(bytes.length)] = [0, 0x30, 0x80, 0xff, below(256)][below(5)]!
    const damaged =
      below(4) === 0
        ? Buffer.concat([bytes.subarray(0, below(bytes.length)), bytes.subarray(below(bytes.length))])
        : bytes
    let outcome = 'is read'
    try {
      readKeystore(store(damaged, password, password ?? 'key-secret'))
    } catch (error) {
      outcome = (error as Error).message.replace(/^ssl.keystore.location=\S+ /, '')
    }
    expect(outcome, `SEED=${seed}`).toMatch(/^(is|has|needs) [ -~]{3,200}$/)
    expect(outcome, `SEED=${seed}`).not.toMatch(/schlüssel|key-secret|[A-Za-z0-9+/]{20}/)
  }
})

describe('options', () => {
  const optionsOf = (settings: Partial<TlsSettings>, side: 'server' | 'client' = 'server') => {
    const byDefault = {
      truststore: null,
      clientAuth: 'none',
      cipherSuites: [],
      checksHostName: true,
      principalRules: '',
    } as const
    return loadTlsOptions({ ...byDefault, keystore: store(pem), protocols: ['TLSv1.2', 'TLSv1.3'], ...settings }, side)
  }

  test('by default only ECDHE with AEAD is offered, AES-128-GCM first', () => {
    const { ciphers12, ciphers13, ...rest } = optionsOf({})
    expect(rest).toMatchObject({ ca: '', minVersion: 'TLSv1.2', maxVersion: 'TLSv1.3' })
    expect(ciphers12).toMatch(/^ECDHE-ECDSA-AES128-GCM-SHA256(:ECDHE-\w+-(AES\d+-GCM-\w+|CHACHA20-POLY1305))+$/)
    expect(ciphers13).toMatch(/^TLS_AES_128_GCM_SHA256:/)
  })

  withOpenSsl('suites have the names that OpenSSL gives them, and those of one version limit the versions', () => {
    const table = `${openssl('ciphers -stdname ECDHE+AES:DHE+aRSA+AES:kRSA+AES:ECDHE+CHACHA20:!AESCCM:!PSK')}`
      .trim()
      .split('\n')
    const suites = table.map((line) => line.split(/\s+/)).filter(([name]) => name!.includes('_WITH_'))
    expect(optionsOf({ cipherSuites: suites.map(([name]) => name!) })).toMatchObject({
      ciphers12: suites.map(([, , name]) => name).join(':'),
      maxVersion: 'TLSv1.2',
    })
    const cipherSuites = ['TLS_AES_256_GCM_SHA384']
    expect(optionsOf({ cipherSuites })).toMatchObject({ minVersion: 'TLSv1.3', ciphers12: '' })
    expect(() => optionsOf({ cipherSuites, protocols: ['TLSv1.2'] })).toThrow('has no suite for TLSv1.2')
    expect(() => optionsOf({ cipherSuites: ['TLS_RSA_WITH_NULL_SHA'] })).toThrow('which millrace does not have')
  })

  test('a client trusts the authorities of Node only if it has no truststore', () => {
    expect(optionsOf({ keystore: null }, 'client').ca.split('BEGIN').length).toBeGreaterThan(50)
    expect(optionsOf({ truststore: store(node.cert) }, 'client')).toMatchObject({
      ca: node.cert,
      peerCertificate: 'required',
    })
  })
})

withOpenSsl('an issued certificate passes the strict checks of OpenSSL, for both uses and all its hosts', () => {
  const hosts = ['Bücher.example', '*.nodes.example', '10.1.2.3', 'fe80::1:2', '::ffff:1.2.3.4']
  const { cert } = issueCertificate(authority.issuer, { subject: 'CN=a,O=b', hosts, days: 20_000 })
  for (const use of ['sslserver', 'sslclient']) {
    expect(
      `${openssl(`verify -x509_strict -purpose ${use} -CAfile ${authority.truststore} ${authority.write(cert)}`)}`,
    ).toMatch(/OK/)
  }
  expect(new X509Certificate(cert).subjectAltName).toBe(
    'DNS:xn--bcher-kva.example, DNS:*.nodes.example, IP Address:10.1.2.3, IP Address:FE80:0:0:0:0:0:1:2, IP Address:0:0:0:0:0:FFFF:102:304',
  )
  for (const host of ['', 'a b', 'a/b', 'a:9092', '1.2.3'])
    expect(() => authority.issue('a', { hosts: [host] })).toThrow('neither a host name')
})

test('PEM in UTF-16 is refused with the cause', () => {
  const bytes = Buffer.from('\ufeff-----BEGIN CERTIFICATE-----', 'utf16le')
  expect(() => parseStore(bytes, { password: null, keyPassword: null })).toThrow('in UTF-16, save it as UTF-8')
})
