import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { knownBootstrap } from '../../src/cli/bootstrap.ts'

const folder = mkdtempSync(join(tmpdir(), 'millrace-bootstrap-'))
afterAll(() => rmSync(folder, { recursive: true }))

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

test.each([
  'bootstrap.server',
  'Bootstrap.Servers',
  'BOOTSTRAP_SERVERS',
  'metadata.broker.list',
  'spring.kafka.bootstrap-servers',
])('the misspelt key %s is reported, and the default broker is not used', (key) => {
  expect(() => withProfile(`acks=all\n${key}=a:1\n`)).toThrow(
    `:2: "${key}" is not a known setting; did you mean bootstrap.servers?`,
  )
})

test('a profile without brokers, or with an ignored key, gets a warning', () => {
  expect(withProfile('client.id=me\n').warnings).toEqual(['FILE has no bootstrap.servers: using 127.0.0.1:9092'])
  expect(withProfile('bootstrap.servers=PLAINTEXT://a:1, \nbootstrap.server=b:2\n')).toEqual({
    brokers: [{ host: 'a', port: 1 }],
    warnings: ['FILE:2: "bootstrap.server" is not a known setting; did you mean bootstrap.servers?'],
  })
})

test('a profile that requires encryption is rejected, not used in plaintext', () => {
  expect(() => withProfile('bootstrap.servers=a:1\nsecurity.protocol=SSL\n')).toThrow('the commands use PLAINTEXT only')
  expect(withProfile('bootstrap.servers=a:1\nsecurity.protocol=plaintext \n').warnings).toEqual([])
})
