// `millrace acl`, `user` and `quota`, and the other commands, against a node with the settings of `millrace tls init`.
import { copyFileSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Client } from '../../../../src/client/client.ts'
import { removeDirectory, temporaryDirectory } from '../../../kit/directories.ts'
import { millrace, type Session } from '../millrace.ts'
import { type SecuredNode, startSecuredNode } from './secured-node.ts'

const root = temporaryDirectory('secured')
let node: SecuredNode

beforeAll(async () => {
  node = await startSecuredNode(root)
})

afterAll(async () => {
  await node.broker.kill()
  await removeDirectory(root)
})

const withFile = (file: string, line: string, session?: Session) =>
  millrace(`${line} --command-config ${file}`, undefined, session)
const admin = (line: string, session?: Session) => withFile(join(node.dir, 'admin.properties'), line, session)
const jsonOf = async (line: string) => JSON.parse((await admin(`${line} --json`)).slice(1).join('\n'))
const failure = (reason: string) => ['exit 1', expect.stringContaining(reason)]

async function newUser(name: string, options = ''): Promise<string> {
  const file = join(root, `${Buffer.from(name).toString('hex')}.properties`)
  copyFileSync(join(node.dir, 'client.properties'), file)
  expect(await admin(`user add ${name} --save-to ${file}${options}`)).toEqual([
    'exit 0',
    `added User:${name}`,
    `the login is in ${file}`,
  ])
  return file
}

function logsIn(
  username: string,
  password: string,
  mechanism: 'SCRAM-SHA-256' | 'SCRAM-SHA-512' = 'SCRAM-SHA-256',
): Promise<boolean> {
  const options = { tls: { ca: readFileSync(join(node.dir, 'ca.pem')) }, sasl: { mechanism, username, password } }
  return Client.connect({ host: '127.0.0.1', port: node.broker.port }, options).then(
    (client) => client.close() ?? true,
    ({ name }) => (name === 'AuthenticationError' ? false : Promise.reject(name)),
  )
}

test('a user produces and consumes with the roles, and not before', async () => {
  const alice = await newUser('alice')
  const produce = () => withFile(alice, 'produce orders', { input: ['a kettle\n'] })
  expect(await produce()).toEqual(failure('TOPIC_AUTHORIZATION_FAILED'))
  await admin('acl add --principal User:alice --producer --consumer --topic orders --group readers')
  expect(await produce()).toEqual(['exit 0', expect.stringContaining('new topic'), 'orders: 1 records written'])
  const old = await withFile(alice, 'produce orders --json', { input: ['{"value":"old","timestamp":1000}\n'] })
  expect(old.join()).toMatch(/^exit 1.*may not see the retention of orders.*--force/)
  expect(await withFile(alice, 'consume orders --group readers --until-end')).toEqual(['exit 0', 'a kettle'])
  for (const line of [
    'status',
    'topic describe',
    'group describe readers',
    'transaction list',
    'cluster spread',
    'cluster moves',
  ]) {
    expect(await admin(line), line).toContain('exit 0')
  }
  for (const line of ['acl list', 'user list', 'quota list'])
    expect(await withFile(alice, line)).toEqual(failure('CLUSTER_AUTHORIZATION_FAILED'))
  expect(await admin('acl remove --principal User:alice --producer --topic orders')).toContain('exit 0')
  expect(await admin('acl remove --principal User:alice --consumer --topic orders --group readers')).toContain('exit 0')
  expect(await jsonOf('acl list --principal User:alice')).toEqual([])
})

test('a failed login ends produce and consume at once', async () => {
  const gone = await newUser('gone')
  expect(await admin('user delete gone nobody')).toEqual([
    'exit 1',
    'deleted User:gone',
    expect.stringContaining('nobody: there is no such user'),
  ])
  for (const line of ['produce orders', 'consume orders', 'topic list']) {
    expect(await withFile(gone, line)).toEqual(failure('check the user name and the password'))
  }
})

test('remove takes away only the ACL that is named', async () => {
  const named = '--deny --principal User:bob --host * --operation read --topic=-x'
  const others = [
    named.replace('--deny ', ''),
    named.replace('bob', '*'),
    named.replace('*', '10.0.0.7'),
    named.replace('read', 'ALL'),
    named.replace('=-x', ' *'),
    named.replace('topic', 'group'),
    `${named} --prefixed`,
  ]
  for (const options of [named, ...others]) expect(await admin(`acl add ${options}`)).toContain('exit 0')
  expect(await admin(`acl remove ${named}`)).toEqual(['exit 0', 'removed: Deny User:bob from * to Read Topic -x'])
  expect(await admin(`acl remove ${named}`)).toEqual(failure('there is no such ACL'))
  expect(await jsonOf('acl list --principal User:bob')).toHaveLength(others.length)
  expect((await jsonOf('acl list --topic=-xy')).map(Object.values).map(String)).toEqual([
    'User:bob,Topic,*,Literal,Deny,Read,*',
    'User:bob,Topic,-x,Prefixed,Deny,Read,*',
  ])
  for (const options of others)
    expect(await admin(`acl remove ${options}`)).toEqual(['exit 0', expect.stringMatching(/^removed/)])
})

test.each([
  ['-p alice -o Read -t a', 'A principal has a type: User:alice'],
  ['-p user:alice -o Read -t a', 'principals begin with User:'],
  ['-p User:a -o Reed -t a', 'The operations are Read, Write'],
  ['-p User:a -o Write -g a', 'a Group has no operation Write'],
  ['-p User:a -o Read', 'name a resource'],
  ['-p User:a -t a', 'name what is done with the Topic'],
  ['-p User:a --consumer -t a', '--consumer needs --topic and --group'],
  ['-p User:a --producer --deny -t a', '--deny takes --operation'],
  ['-p User:a -o Read -t shop.*', 'for a prefix use --prefixed'],
  ['-p User:a -o Read -t a --host 10.0.0.0/33', 'or a range such as'],
  ['-p User:a -o Read -t a --host ::1', 'write ::1 as 0:0:0:0:0:0:0:1'],
])('acl add %s is refused', async (options, reason) => {
  expect(await admin(`acl add ${options}`)).toEqual(failure(reason))
})

test('a password comes from stdin, a file or the generator, and a new one ends all earlier ones', async () => {
  expect(await admin('user add carol', { input: ['first one\n'] })).toEqual(['exit 0', 'added User:carol'])
  expect(await logsIn('carol', 'first one')).toBe(true)
  expect(await admin('user add carol --generate')).toEqual(failure('--replace changes the password'))
  expect(await admin(`user add carol --replace --save-to ${root}/no/file`)).toEqual(
    failure('cannot be written: ENOENT'),
  )
  expect(await logsIn('carol', 'first one', 'SCRAM-SHA-512')).toBe(true)
  const { password } = await jsonOf('user add carol --generate --replace --mechanism SCRAM-SHA-512 --iterations 8192')
  expect([await logsIn('carol', 'first one'), await logsIn('carol', password, 'SCRAM-SHA-512')]).toEqual([false, true])
  expect(await jsonOf('user list')).toContainEqual({
    name: 'carol',
    credentials: [{ mechanism: 'SCRAM-SHA-512', iterations: 8192 }],
  })

  const odd = ' p"ä\\ß€; #'
  writeFileSync(join(root, 'password'), `\ufeff${odd}\r\n\r\n`)
  const file = await newUser('d=ö,"', ` --password-file ${join(root, 'password')}`)
  expect([await logsIn('d=ö,"', odd), statSync(file).mode & 0o777]).toEqual([true, 0o600])
  expect(await withFile(file, 'topic list')).toContain('exit 0')
})

test.each([
  [[], 'is empty'],
  [['one\ntwo\n'], 'has several lines'],
  [[Buffer.from('\ufeffsecret', 'utf16le')], 'is not UTF-8'],
  [[Buffer.from('secret', 'utf16le')], 'as in UTF-16'],
  [[Buffer.from('sécret', 'latin1')], 'is not UTF-8'],
  [['x'.repeat(5000)], 'more than 4096 bytes'],
])('an unusable password is refused (%#)', async (input, reason) => {
  expect(await admin('user add erin', { input })).toEqual(failure(reason))
})

test('quotas are set, listed and deleted by their exact entity', async () => {
  await admin('quota set --user alice producer_byte_rate=5e6 request_percentage=12.5')
  await admin('quota set --user alice --default-client-id consumer_byte_rate=1000000')
  await admin('quota set --default-ip connection_creation_rate=1000')
  const withDefault = { entity: { user: 'alice', 'client-id': null }, quotas: { consumer_byte_rate: 1e6 } }
  expect(await jsonOf('quota list --user alice')).toEqual([
    withDefault,
    { entity: { user: 'alice' }, quotas: { producer_byte_rate: 5e6, request_percentage: 12.5 } },
  ])
  expect(await admin('quota delete --user alice consumer_byte_rate')).toEqual(
    failure('user=alice has no consumer_byte_rate'),
  )
  expect(await admin('quota delete --user alice')).toEqual([
    'exit 0',
    'user=alice: deleted producer_byte_rate, request_percentage',
  ])
  await admin('quota delete --default-ip connection_creation_rate')
  expect(await jsonOf('quota list')).toEqual([withDefault])
  expect(await admin('quota set --user alice producer_byte_rate=5MB')).toEqual(failure('no unit'))
  expect(await admin('quota set --user alice connection_creation_rate=5')).toEqual(failure('INVALID_REQUEST'))
  expect(await admin('quota set producer_byte_rate=5')).toEqual(failure('must be given'))
})

test('config set reaches the broker that has the store, and echoes no secret', async () => {
  const secret = 'listener.name.clients.ssl.truststore.password'
  expect(await admin(`config set --broker 2 ${secret}=planted`)).toEqual(failure('broker 2 is not running'))
  expect(await admin(`config set --broker 1 ${secret}=planted`)).toEqual(['exit 0', `1: set ${secret}=(hidden)`])
  const rate = 'replica.alter.log.dirs.io.max.bytes.per.second=100000000'
  expect(await admin(`config set --broker 1 ${rate}`)).toEqual(['exit 0', `1: set ${rate}`])
  expect(await jsonOf(`config set --broker 1 ${secret}=planted`)).toEqual({
    broker: '1',
    set: [{ name: secret, value: null }],
  })
})
