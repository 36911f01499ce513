// `millrace tls`: what it writes, and what it leaves alone.
import { X509Certificate } from 'node:crypto'
import { appendFileSync, copyFileSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { targetOf } from '../../../../src/apps/cli/bootstrap.ts'
import { loadSettings } from '../../../../src/base/config/settings.ts'
import { pathsBelow, removeDirectory, temporaryDirectory } from '../../../kit/directories.ts'
import { millrace } from '../millrace.ts'

const root = temporaryDirectory('tls')
afterAll(() => removeDirectory(root))

async function initialized(name: string, hosts = 'one,10.0.0.1,fd00::1 two three four') {
  const dir = join(root, name)
  const tls = (line: string) => millrace(`tls ${line} --dir ${dir}`)
  expect(await tls(`init ${hosts}`)).toContain('exit 0')
  const read = (file: string) => readFileSync(join(dir, file), 'utf8')
  const names = () => pathsBelow(dir).filter((file) => file.includes('.'))
  const contents = () => Object.fromEntries(names().map((file) => [file, read(file)]))
  const settingsOf = (id: number) => loadSettings({ file: join(dir, `node-${id}/server.properties`), overrides: [] })
  return { dir, tls, read, names, contents, settingsOf }
}

test('each node gets settings without an open listener', async () => {
  const { tls, settingsOf } = await initialized('whole')
  expect(await tls('add five')).toContain('exit 0')
  const nodes = [1, 3, 4, 5].map(settingsOf)
  expect(nodes.flatMap(({ warnings }) => warnings)).toEqual([])
  expect(
    nodes.map(
      ({ settings }) =>
        `${settings['node.id']} ${settings['process.roles']} ${settings['advertised.listeners'][0]!.host}`,
    ),
  ).toEqual(['1 broker,controller one', '3 broker,controller three', '4 broker four', '5 broker five'])
  expect(nodes.every(({ settings }) => settings['millrace.security.required'])).toBe(true)
})

test('all nodes of a cluster share a secret for its saved users, and another cluster has another', async () => {
  const one = await initialized('secret')
  const other = await initialized('other-secret', 'one')
  expect(await one.tls('add five')).toContain('exit 0')
  const secrets = new Set([1, 2, 5].map((id) => one.settingsOf(id).settings['millrace.state.secret']))
  expect([...secrets]).toEqual([expect.stringMatching(/^.{43}$/)])
  expect(secrets).not.toContain(other.settingsOf(1).settings['millrace.state.secret'])
})

test('only certificates are readable by others', async () => {
  const { dir, tls, names } = await initialized('private')
  expect(await tls('add five')).toContain('exit 0')
  const shared = names().filter((file) => (statSync(join(dir, file)).mode & 0o077) !== 0)
  expect(shared.filter((file) => !file.endsWith('ca.pem'))).toEqual([])
})

test('nothing is overwritten, and no client can pass for a node', async () => {
  const { tls, contents } = await initialized('twice')
  const before = contents()
  for (const line of ['init other', 'client admin', 'client ca', 'client client']) {
    expect(await tls(line)).toEqual(['exit 1', expect.stringContaining('exists, and nothing is overwritten')])
  }
  for (const line of [
    'client millrace-node',
    'client ../x',
    'client a,OU=b',
    'renew node-1 nobody',
    'renew ca',
    'renew --days 3650',
  ]) {
    expect(await tls(line), line).toContain('exit 1')
  }
  expect(contents()).toEqual(before)
})

test.each(['one:9092', '10.0.1', '0.0.0.0', 'one one', 'one,', 'a/b'])('the hosts %s are refused', async (hosts) => {
  expect(await millrace(`tls init ${hosts} --dir ${join(root, 'never')}`)).toEqual([
    'exit 1',
    expect.stringContaining('is invalid'),
  ])
})

test('a renewal changes keys, and keeps names, the authority and edits', async () => {
  const { dir, tls, read, contents } = await initialized('renewed', 'one,10.0.0.1,fd00::1')
  await tls('client billing')
  appendFileSync(join(dir, 'admin.properties'), 'client.id=mine\n')
  const before = contents()
  expect(await tls('renew --days 30')).toContain('exit 0')
  const changed = Object.entries(contents()).filter(([file, text]) => text !== before[file])
  expect(changed.map(([file]) => file).sort()).toEqual(['admin.pem', 'admin.properties', 'node-1/node.pem'])
  const old = new X509Certificate(before['node-1/node.pem']!)
  const renewed = new X509Certificate(read('node-1/node.pem'))
  expect([renewed.subject, renewed.subjectAltName]).toEqual([old.subject, old.subjectAltName])
  expect(renewed.verify(new X509Certificate(read('ca.pem')).publicKey)).toBe(true)
  expect(read('admin.properties')).toContain('client.id=mine')
  const { security } = targetOf({ commandConfig: join(dir, 'admin.properties') }, {}).bootstrap[0]!
  expect(read('admin.pem')).toContain(security!.tls!.cert.trim())
  copyFileSync(join(dir, 'admin.pem'), join(dir, 'ca.key'))
  expect(await tls('renew')).toEqual(['exit 1', expect.stringContaining('is not the unencrypted key of ca.pem')])
})
