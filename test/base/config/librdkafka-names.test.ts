// kcat's config files, as the file of --command-config.
import { afterAll, expect, test } from 'vitest'
import { Profile } from '../../../src/apps/cli/profile/profile.ts'
import { TestAuthority } from '../../kit/certificates.ts'

const authority = new TestAuthority()
afterAll(() => authority.remove())

function read(...lines: string[]) {
  const warnings: string[] = []
  const profile = new Profile(authority.write(lines.join('\n')), (line) => warnings.push(line))
  return { brokers: profile.brokers?.text, ...profile.security(undefined), warnings }
}

test('a login has its own settings, and the brokers have another name', () => {
  const lines = ['metadata.broker.list=mill:9092', 'security.protocol=sasl_plaintext', 'sasl.username=alice']
  for (const mechanism of ['PLAIN', 'SCRAM-SHA-512']) {
    expect(read(...lines, `sasl.mechanisms=${mechanism}`, 'sasl.password=a"b\\\\c; d=')).toEqual({
      brokers: 'mill:9092',
      tls: null,
      login: { mechanism, username: 'alice', password: 'a"b\\c; d=' },
      warnings: [],
    })
  }
  expect(() => read(...lines, 'sasl.mechanisms=PLAIN')).toThrow('needs sasl.password beside sasl.username')
})

test('the authority, the certificate and its key are three files', () => {
  const { key, cert } = authority.issue('alice')
  const { tls, warnings } = read(
    'security.protocol=ssl',
    `ssl.ca.location=${authority.truststore}`,
    `ssl.certificate.location=${authority.write(cert)}`,
    `ssl.key.location=${authority.write(key)}`,
    'ssl.endpoint.identification.algorithm=none',
  )
  expect(tls).toMatchObject({ key, cert, ca: authority.issuer.cert, checksHostName: false })
  expect(warnings).toEqual([])
  expect(() => read('security.protocol=ssl', 'ssl.key.location=/no/such/file')).toThrow(
    'comes from ssl.key.location, which cannot be read',
  )
})

test('OIDC has its client in two settings', () => {
  const { login, warnings } = read(
    'security.protocol=SASL_PLAINTEXT',
    'sasl.mechanisms=OAUTHBEARER',
    'sasl.oauthbearer.method=oidc',
    'sasl.oauthbearer.client.id=shop',
    'sasl.oauthbearer.client.secret=hush',
    'sasl.oauthbearer.token.endpoint.url=https://login.test/token',
  )
  expect([login, warnings]).toMatchObject([{ clientId: 'shop', clientSecret: 'hush' }, []])
})

test('no check of a certificate is dropped, and none is switched off, in silence', () => {
  expect(() => read('security.protocol=ssl', 'ssl.crl.location=/revoked.pem')).toThrow('a check of revocations')
  const { warnings } = read(
    'security.protocol=ssl',
    'ssl.ca.location=probe',
    'enable.ssl.certificate.verification=false',
  )
  expect(warnings).toEqual([expect.stringMatching(/no effect .*: enable\.ssl\.certificate\.verification$/)])
})
