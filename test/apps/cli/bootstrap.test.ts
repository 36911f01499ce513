import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { parseServers, targetOf } from '../../../src/apps/cli/bootstrap.ts'
import { loginSettings } from '../../kit/certificates.ts'
import { propertiesOf } from '../../kit/settings.ts'

const folder = mkdtempSync(join(tmpdir(), 'millrace-bootstrap-'))
afterAll(() => rmSync(folder, { recursive: true }))

function knownBootstrap(environment: NodeJS.ProcessEnv, warn?: (message: string) => void) {
  return targetOf({}, environment, warn).bootstrap
}

test('the default is the broker of `millrace start`', () => {
  expect(knownBootstrap({ XDG_CONFIG_HOME: folder })).toEqual([{ host: '127.0.0.1', port: 9092 }])
})

test('MILLRACE_BOOTSTRAP overrides the profile, in which the last line wins', () => {
  mkdirSync(join(folder, 'millrace'))
  const profile = join(folder, 'millrace', 'client.properties')
  writeFileSync(profile, '\ufeff# staging\r\nbootstrap.servers = a:1\r\nbootstrap.servers=[::1]:2, b:3\r\n')
  const environment = { XDG_CONFIG_HOME: folder }
  expect(knownBootstrap(environment)).toEqual([
    { host: '::1', port: 2 },
    { host: 'b', port: 3 },
  ])
  expect(knownBootstrap({ ...environment, MILLRACE_BOOTSTRAP: 'c:4' })).toEqual([{ host: 'c', port: 4 }])
})

test('an invalid address is reported with its source', () => {
  const profile = join(folder, 'wrong.properties')
  writeFileSync(profile, 'bootstrap.servers=here\n')
  expect(() => knownBootstrap({ MILLRACE_PROFILE: profile })).toThrow(`${profile}:1: here is not host:port.`)
  expect(() => knownBootstrap({ MILLRACE_BOOTSTRAP: 'x' })).toThrow('MILLRACE_BOOTSTRAP: x is not host:port.')
  expect(() => knownBootstrap({ MILLRACE_PROFILE: join(folder, 'none') })).toThrow('cannot be read')
})

function withProfile(text: string) {
  const profile = join(folder, 'own.properties')
  writeFileSync(profile, text)
  const warnings: string[] = []
  const brokers = knownBootstrap({ MILLRACE_PROFILE: profile }, (message) =>
    warnings.push(message.replace(profile, 'FILE')),
  )
  return { brokers, warnings }
}

test.each(['bootstrap.server', 'Bootstrap.Servers', 'BOOTSTRAP_SERVERS', 'spring.kafka.bootstrap-servers'])(
  'the misspelt key %s is reported, and the default broker is not used',
  (key) => {
    expect(() => withProfile(`acks=all\n${key}=a:1\n`)).toThrow(
      `:2: "${key}" is not a known setting; did you mean bootstrap.servers?`,
    )
  },
)

test('a profile without brokers, or with an ignored key, gets a warning', () => {
  expect(withProfile('client.id=me\n').warnings).toEqual(['FILE has no bootstrap.servers: using 127.0.0.1:9092'])
  expect(withProfile('bootstrap.servers=PLAINTEXT://a:1, \nbootstrap.server=b:2\n')).toEqual({
    brokers: [{ host: 'a', port: 1 }],
    warnings: ['FILE:2: "bootstrap.server" is not a known setting; did you mean bootstrap.servers?'],
  })
})

test('a profile that requires encryption is never used in plaintext', () => {
  expect(withProfile('bootstrap.servers=a:1\nsecurity.protocol=SSL\n').brokers[0]!.security!.tls).not.toBeNull()
  expect(() => withProfile('bootstrap.servers=a:1\nsecurity.protocol="SSL"\n')).toThrow('is none of PLAINTEXT')
  expect(() => withProfile('bootstrap.servers=a:1\nsecurity.protocl=SSL\n')).toThrow('did you mean security.protocol?')
  expect(withProfile('bootstrap.servers=a:1\nsecurity.protocol=plaintext \n').warnings).toEqual([])
  expect(withProfile('bootstrap.servers=a:1\nsasl.mechanism=PLAIN\n').warnings).toEqual([
    'FILE:2: settings of TLS and SASL have no effect without security.protocol: using PLAINTEXT',
  ])
})

const secure = join(folder, 'secure.properties')
const login = loginSettings('PLAIN', 'alice', 'alice-secret')
writeFileSync(
  secure,
  propertiesOf({ 'bootstrap.servers': 'a:1,b:2', 'security.protocol': 'SASL_SSL', ...login }).join('\n'),
)

/** Describes where and how a command connects. */
function chosen(
  servers: string | undefined,
  commandConfig: string | undefined,
  environment: NodeJS.ProcessEnv,
): string {
  const bootstrap = servers === undefined ? undefined : parseServers(servers)
  const target = targetOf({ bootstrap, commandConfig }, { XDG_CONFIG_HOME: join(folder, 'none'), ...environment })
  expect(JSON.stringify(target)).not.toContain('alice-secret')
  const { host, security } = target.bootstrap[0]!
  return [host, security!.tls && 'tls', security!.login?.mechanism].filter(Boolean).join(' ')
}

test("the profile's login goes only to the brokers that it lists", () => {
  const environment = { MILLRACE_PROFILE: secure }
  expect(chosen(undefined, undefined, environment)).toBe('a tls PLAIN')
  expect(chosen('b:2', undefined, environment)).toBe('b tls PLAIN')
  expect(chosen('b:2,c:3', undefined, environment)).toBe('b')
  expect(chosen('PLAINTEXT://b:2', undefined, environment)).toBe('b')
  expect(() => chosen(undefined, undefined, { ...environment, MILLRACE_BOOTSTRAP: 'c:3' })).toThrow('other brokers')
  expect(chosen('c:3', undefined, { MILLRACE_PROFILE: join(folder, 'missing') })).toBe('c')
})

test('the security of --command-config goes to any brokers, and its brokers override the environment', () => {
  expect(chosen('c:3', secure, {})).toBe('c tls PLAIN')
  expect(chosen('PLAINTEXT://c:3', secure, {})).toBe('c tls PLAIN')
  expect(chosen(undefined, secure, { MILLRACE_BOOTSTRAP: 'c:3' })).toBe('a tls PLAIN')
  expect(() => chosen('c:3', join(folder, 'missing'), {})).toThrow('cannot be read')
})

test('a protocol before an address is honoured or refused', () => {
  expect(chosen('ssl://c:3,d:4', undefined, {})).toBe('c tls')
  expect(chosen('SASL_SSL://c:3', secure, {})).toBe('c tls PLAIN')
  expect(() => chosen('SSL://c:3', secure, {})).toThrow('SSL:// contradicts security.protocol=SASL_SSL')
  expect(() => chosen('SASL_SSL://c:3', undefined, {})).toThrow('needs a login')
  expect(() => parseServers('SSL://a:1,PLAINTEXT://b:2')).toThrow('It mixes SSL and PLAINTEXT.')
})

test('localhost and its addresses name the same broker of a profile', () => {
  const profile = join(folder, 'local.properties')
  writeFileSync(profile, 'bootstrap.servers=localhost:1\nsecurity.protocol=SSL\n')
  const withVariable = (MILLRACE_BOOTSTRAP: string) =>
    chosen(undefined, undefined, { MILLRACE_PROFILE: profile, MILLRACE_BOOTSTRAP })
  expect(withVariable('127.0.0.1:1')).toBe('127.0.0.1 tls')
  for (const other of ['127.0.0.1:2', '127.0.0.2:1']) expect(() => withVariable(other)).toThrow('other brokers')
})
