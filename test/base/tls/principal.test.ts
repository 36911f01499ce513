// The user that a certificate names. The texts of the subjects are those of X500Principal.getName() in Java 17.
import { execFileSync } from 'node:child_process'
import { X509Certificate } from 'node:crypto'
import { afterAll, expect, test } from 'vitest'
import { parsePrincipalRules } from '../../../src/base/config/security/principal-rules.ts'
import { principalOf } from '../../../src/base/tls/principal.ts'
import { TestAuthority } from '../../kit/certificates.ts'
import { seededIntegers } from '../../kit/random.ts'
import { hasProgram } from '../../kit/run.ts'

const authority = new TestAuthority()
afterAll(() => authority.remove())
const key = authority.write(authority.issuer.key)
const certificateOf = (subject: string) => new X509Certificate(authority.issue(subject).cert).raw

const withOpenSsl = test.runIf(hasProgram('openssl'))

function fromOpenSsl(subject: string, strings = 'utf8only'): Buffer {
  const config = authority.write(`[req]\ndistinguished_name=d\nstring_mask=${strings}\n[d]\n`)
  return execFileSync('openssl', [
    'req',
    '-x509',
    '-config',
    config,
    '-key',
    key,
    '-utf8',
    '-multivalue-rdn',
    '-outform',
    'DER',
    '-subj',
    subject,
  ])
}

withOpenSsl.each([
  [
    '/C=DE/ST=Bayern/L=München/street=Weg 1/O=Example, Inc./OU=a/OU=b/CN=zoë 😀',
    'CN=zoë 😀,OU=b,OU=a,O=Example\\, Inc.,STREET=Weg 1,L=München,ST=Bayern,C=DE',
  ],
  [
    '/DC=org/DC=example/UID=u1/emailAddress=a@b.c/serialNumber=7/title=Dr',
    '2.5.4.12=#0c024472,2.5.4.5=#130137,1.2.840.113549.1.9.1=#16056140622e63,UID=u1,DC=example,DC=org',
  ],
  ['/O=x/CN=a+OU=b', 'CN=a+OU=b,O=x'],
  ['/CN= #a=b\\+c<d>e;f"g\\\\h#  ', 'CN=\\ \\#a\\=b\\+c\\<d\\>e\\;f\\"g\\\\h\\#\\ \\ '],
])('%s is named as Java names it', (subject, name) => {
  expect(principalOf(fromOpenSsl(subject), 'DEFAULT')).toBe(`User:${name}`)
})

withOpenSsl('names in UCS-2 and ISO-8859-1 are read as text, and no certificate is nobody', () => {
  for (const strings of ['MASK:0x800', 'MASK:0x4'])
    expect(principalOf(fromOpenSsl('/CN=zoë', strings), 'DEFAULT')).toBe('User:CN=zoë')
  expect(principalOf(null, 'RULE:x/y/')).toBe('User:ANONYMOUS')
})

test.each([
  ['RULE:^CN=(.*?),OU=Users.*$/$1/', 'User:Alice'],
  ['RULE:^CN=(.*?),OU=Nodes.*$/$1/ , RULE:^CN=(.*?),OU=(.*?),O=(.*?)$/$1@$2/L,DEFAULT', 'User:alice@users'],
  ['RULE:^CN=(?<name>[^,]{1,9}),.*$/\\$$' + '{name}\\/$10$7/U', 'User:$ALICE/ALICE0$7'],
  ['RULE:^.*O=a\\/b$/fixed/', 'User:fixed'],
  ['RULE:CN=Alice/x/,DEFAULT', 'User:CN=Alice,OU=Users,O=a/b'],
  ['RULE:CN=Alice/x/', null],
])('the rules %s give %s', (rules, principal) => {
  expect(principalOf(certificateOf('CN=Alice,OU=Users,O=a/b'), rules)).toBe(principal)
})

test.each([
  ['', 'has no rule'],
  ['default', 'is neither DEFAULT nor RULE'],
  ['DEFAULT,RULE:a/b', '(number 2)'],
  ['RULE:(/x/', 'that is invalid'],
  ['RULE:^(?!CN=x).*$/x/', 'lookaround'],
  ['RULE:a/$/', 'names no group'],
])('the rules "%s" are refused', (rules, words) => {
  expect(() => parsePrincipalRules(rules)).toThrow(words)
})

test('a subject cannot make a pattern backtrack, and a longer one than any name is refused', () => {
  expect(principalOf(certificateOf(`${'a'.repeat(2000)}!`), 'RULE:^CN=(a+)+$/$1/')).toBeNull()
  expect(principalOf(certificateOf('a'.repeat(5000)), 'DEFAULT')).toBeNull()
})

test('random rules are refused in words or apply, and a damaged certificate never throws', () => {
  const seed = Number(process.env.SEED ?? Date.now() % 1e9)
  const below = seededIntegers(seed)
  const pieces = [
    'RULE:',
    'DEFAULT',
    '/',
    '/',
    ',',
    '\\',
    '(',
    ')',
    '.*',
    '(.*)',
    '$',
    '$1',
    '{',
    '}',
    'L',
    ' ',
    '(?<n>',
    '{999}',
  ]
  const certificate = certificateOf('CN=a,O=b')
  for (let round = 0; round < Number(process.env.ROUNDS ?? 500); round++) {
    const part = () => Array.from({ length: below(4) }, () => pieces[below(pieces.length)]).join('')
    const text = `RULE:${part()}/${part()}/${part()}`
    try {
      for (const rule of parsePrincipalRules(text)) rule('CN=a')
    } catch (error) {
      expect((error as Error).message, `SEED=${seed}`).toMatch(/^has (a|no) (rule|pattern|replacement)/)
    }
    const damaged = Buffer.from(certificate)
    damaged[below(200)] = below(256)
    expect(principalOf(damaged, 'DEFAULT') ?? 'User:', `SEED=${seed}`).toMatch(/^User:/)
  }
})
