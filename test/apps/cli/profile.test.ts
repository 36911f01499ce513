import { chmodSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { parseServers, targetOf } from '../../../src/apps/cli/bootstrap.ts'
import { loginSettings } from '../../kit/certificates.ts'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
import { propertiesOf } from '../../kit/settings.ts'
import { millrace } from './millrace.ts'

const root = temporaryDirectory('profile')
const source = join(root, 'client.properties')
const saved = join(root, 'millrace/profiles/prod.properties')
const TEXT = propertiesOf({
  'bootstrap.servers': 'a:1,b:2',
  'security.protocol': 'SASL_SSL',
  ...loginSettings('PLAIN', 'zoe', 'sécret'),
}).join('\n')
const workingDirectory = process.cwd()

beforeAll(async () => {
  vi.stubEnv('XDG_CONFIG_HOME', root)
  process.chdir(root)
  writeFileSync(source, TEXT)
  await millrace(`profile add prod --from ${source}`)
  await millrace('profile add test --bootstrap c:3')
})

afterAll(async () => {
  vi.unstubAllEnvs()
  process.chdir(workingDirectory)
  await removeDirectory(root)
})

function chosen(named: Parameters<typeof targetOf>[0], environment: NodeJS.ProcessEnv = {}): string {
  const warnings: string[] = []
  const { host, security } = targetOf(named, { XDG_CONFIG_HOME: root, ...environment }, (line) => warnings.push(line))
    .bootstrap[0]!
  return [host, security!.login?.mechanism, ...warnings].filter(Boolean).join(' ')
}

test("a profile's login goes only to its own brokers", () => {
  expect(chosen({ profile: 'prod' }, { MILLRACE_BOOTSTRAP: 'c:3', MILLRACE_PROFILE: 'test' })).toBe('a PLAIN')
  expect(chosen({ profile: 'prod', bootstrap: parseServers('b:2') })).toBe('b PLAIN')
  expect(() => chosen({ profile: 'prod', bootstrap: parseServers('c:3') })).toThrow('its login goes to no others')
  expect(() => chosen({ profile: 'prod', commandConfig: source })).toThrow('exclude each other')
  expect(chosen({ bootstrap: parseServers('c:3') }, { MILLRACE_PROFILE: 'prod' })).toBe('c')
})

test('MILLRACE_BOOTSTRAP and a chosen profile must name the same cluster', () => {
  expect(() => chosen({}, { MILLRACE_PROFILE: 'prod', MILLRACE_BOOTSTRAP: 'c:3' })).toThrow('unset the variable')
  expect(chosen({}, { MILLRACE_PROFILE: 'prod', MILLRACE_BOOTSTRAP: 'b:2' })).toBe('b PLAIN')
})

test('MILLRACE_PROFILE is a name or a path, and is never guessed', () => {
  expect(chosen({}, { MILLRACE_PROFILE: 'prod' })).toBe('a PLAIN')
  expect(() => chosen({}, { MILLRACE_PROFILE: 'prd' })).toThrow('there is no profile prd: there are prod, test')
  expect(() => chosen({ profile: '../client' })).toThrow('is no name of a profile')
  for (const name of ['plain', 'test']) writeFileSync(name, 'bootstrap.servers=d:4')
  expect(chosen({}, { MILLRACE_PROFILE: 'plain' })).toBe('d')
  expect(() => chosen({}, { MILLRACE_PROFILE: 'test' })).toThrow('names both a file and a profile')
})

test('the profile in use applies until another is chosen, and cannot be deleted', async () => {
  expect(await millrace('profile use prod')).toEqual(['exit 0', 'using prod'])
  expect(chosen({})).toBe('a PLAIN')
  expect(() => chosen({}, { MILLRACE_BOOTSTRAP: 'c:3' })).toThrow('other brokers than the current profile')
  expect((await millrace('profile delete prod'))[1]).toContain('prod is in use')
  expect((await millrace('profile use none'))[0]).toBe('exit 1')
  const listed = JSON.parse((await millrace('profile list --json')).slice(1).join(''))
  expect(listed[0]).toEqual({ name: 'prod', isCurrent: true, brokers: 'a:1,b:2', path: expect.any(String) })
  vi.stubEnv('MILLRACE_PROFILE', 'prod')
  expect(await millrace('profile use default')).toEqual(['exit 1', expect.stringContaining('unset it first')])
  vi.stubEnv('MILLRACE_PROFILE', '')
  await millrace('profile use default')
  expect(chosen({})).toBe('127.0.0.1')
})

test('a profile is private, and is replaced only by a valid one', async () => {
  const before = readFileSync(saved, 'utf8')
  expect(statSync(saved).mode & 0o777).toBe(0o600)
  expect((await millrace('profile add prod -b e:5'))[1]).toContain('--replace')
  expect((await millrace('profile add prod -b SASL_SSL://e:5 --replace'))[0]).toBe('exit 1')
  expect(readFileSync(saved, 'utf8')).toBe(before)
  expect(readdirSync(join(saved, '..'))).toEqual(['prod.properties', 'test.properties'])
  chmodSync(saved, 0o644)
  expect(chosen({ profile: 'prod' })).toContain('other users can read it')
})

test.each(['utf16le', 'latin1'] as const)('a file in %s makes no profile', async (encoding) => {
  writeFileSync(source, TEXT, encoding)
  expect(await millrace(`profile add other --from ${source}`)).toEqual([
    'exit 1',
    expect.stringMatching(/:\d: is not UTF-8/),
  ])
})

test.each<[string, string | Buffer]>([
  ['a byte order mark and CRLF', `\ufeff${TEXT.replaceAll('\n', '\r\n')}`],
  ['comments of ISO-8859-1', Buffer.concat([Buffer.from('# Mühle\n', 'latin1'), Buffer.from(TEXT)])],
])('a file in %s makes the same profile', async (_, content) => {
  writeFileSync(source, content)
  expect((await millrace(`profile add copy --from ${source} --replace`))[0]).toBe('exit 0')
  expect(readFileSync(join(saved, '../copy.properties'), 'utf8')).toBe(readFileSync(saved, 'utf8'))
})
