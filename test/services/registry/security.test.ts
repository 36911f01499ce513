// The registry of a broker with TLS, logins and ACLs, as HTTP clients, the command and the console use it.
import { afterAll, expect, test } from 'vitest'
import { loadSettings } from '../../../src/base/config/settings.ts'
import { Operation, Permission, ResourceType } from '../../../src/base/model/acl.ts'
import { createDelegationTokenApi } from '../../../src/base/wire/generated/38-create-delegation-token.ts'
import { millrace } from '../../apps/cli/millrace.ts'
import { searchAll } from '../../apps/console/search-all.ts'
import { AUTHORIZER_SETTINGS, PASSWORDS, TestAuthority } from '../../kit/certificates.ts'
import { Client } from '../../kit/client.ts'
import { bearer, send } from '../../kit/http.ts'
import { freePort } from '../../kit/ports.ts'
import { aclOf, createAcls, deleteAcls, logIn, setScramPassword } from '../../kit/security.ts'
import { startTokenIssuer } from '../../kit/token-issuer.ts'
import { basic, millracePackage, numbered, Rest } from './rest.ts'

const TOKEN = 'the-token-of-this-node'
const authority = new TestAuthority()
const issuer = await startTokenIssuer('secret')
const httpPort = await freePort()
const ca = authority.issuer.cert
const broker = await millracePackage.Broker.start({
  memory: true,
  topics: ['orders'],
  settings: {
    ...({ ...authority.brokerSettings('SASL_SSL'), ...AUTHORIZER_SETTINGS, ...issuer.settings } as Record<
      string,
      string
    >),
    'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER',
    'delegation.token.secret.key': 'a secret',
    'millrace.schema.registry.listener': `127.0.0.1:${await freePort()}`,
    'millrace.http.listener': `127.0.0.1:${httpPort}`,
    'millrace.http.ssl': true,
    'millrace.http.token': TOKEN,
  },
})
const as = (headers: Record<string, string>) => new Rest(broker.schemaRegistryUrl, { ca, headers })
const node = as(bearer(TOKEN))
const alice = as(basic('alice', PASSWORDS.alice))
const bob = as(basic('bob', PASSWORDS.bob))
const admin = await Client.connectTls(broker.port, { ca })
await logIn(admin, { mechanism: 'PLAIN', username: 'admin', password: PASSWORDS.admin })
const onOrders = (user: string, operation: number, more = {}) =>
  aclOf(user, operation, ResourceType.Topic, 'orders', more)
await createAcls(admin, [onOrders('alice', Operation.Write), onOrders('bob', Operation.Read)])
const secret = await node.register('salaries-value', numbered(1))
const order = await alice.register('orders-value', numbered(2))

afterAll(async () => {
  admin.close()
  issuer.close()
  await broker.close()
  await authority.remove()
})

test("the broker's passwords, delegation tokens and JWTs log in, and nothing else", async () => {
  await setScramPassword(admin, 'carol', 'pass:wörd', 'SCRAM-SHA-512')
  const { tokenId, hmac } = await admin.call(createDelegationTokenApi, {
    ownerPrincipalType: 'User',
    ownerPrincipalName: 'bob',
    renewers: [],
    maxLifetimeMs: -1,
  })
  const good = [
    basic('carol', 'pass:wörd'),
    basic(tokenId, Buffer.from(hmac).toString('base64')),
    bearer(issuer.issue('bob')),
  ]
  expect(await Promise.all(good.map((headers) => as(headers).call('GET /subjects')))).toEqual([
    [],
    ['orders-value'],
    ['orders-value'],
  ])
  for (const headers of [
    {},
    basic('carol', 'x'),
    basic('alice', ''),
    basic('nobody', 'x'),
    basic(tokenId, 'x'),
    bearer(`${TOKEN}x`),
  ])
    expect(await as(headers).codeOf('GET /schemas/types')).toBe(401)
  await expect(new Rest(broker.schemaRegistryUrl).call('GET /subjects')).rejects.toThrow()
})

test("a subject has its topic's ACLs", async () => {
  expect(await bob.call('GET /schemas')).toMatchObject([{ id: order.id }])
  expect((await bob.register('orders-key', '"int"')).message).toBe('User:bob needs Write on the topic orders.')
  const reads = [
    `schemas/ids/${secret.id}`,
    `schemas/guids/${secret.guid}`,
    `schemas/ids/${secret.id}/versions`,
    'subjects/salaries-value/versions/1',
    'subjects/none/versions',
    'config/salaries-value',
  ]
  for (const line of [
    ...reads.map((path) => `GET /${path}`),
    'DELETE /subjects/orders-value',
    'PUT /config/orders-value',
    'PUT /config',
    'DELETE /mode',
  ])
    expect(await alice.codeOf(line), line).toBe(40301)
  for (const more of [{ references: [{ name: 'Order', subject: 'salaries-value', version: 1 }] }, { id: 2 ** 31 - 1 }])
    expect((await alice.register('orders-key', '"Order"', more)).error_code).toBe(40301)
  await node.register('salaries-value', numbered(2))
  expect(await bob.call(`GET /schemas/ids/${order.id}/subjects`)).toEqual(['orders-value'])
})

test('an ACL applies at once, and to the address of the HTTP client', async () => {
  const deny = onOrders('bob', Operation.Describe, { permissionType: Permission.Deny, host: '127.0.0.2' })
  const afar = new Rest(broker.schemaRegistryUrl, {
    ca,
    headers: basic('bob', PASSWORDS.bob),
    localAddress: '127.0.0.2',
  })
  const codes = () => Promise.all([bob, afar].map((each) => each.codeOf(`GET /schemas/ids/${order.id}`)))
  await createAcls(admin, [deny])
  expect(await codes()).toEqual([200, 40301])
  await deleteAcls(admin, [deny])
  expect(await codes()).toEqual([200, 200])
})

test('the command and the console act as their user', async () => {
  const run = (user: 'admin' | 'bob', line: string, more = {}, input: string[] = []) => {
    const settings = Object.entries({ ...authority.clientSettings('SASL_SSL', user), ...more })
    return millrace(
      `${line} --command-config ${authority.write(settings.map((each) => each.join('=')).join('\n'))}`,
      broker.bootstrap,
      { input },
    )
  }
  expect((await run('admin', 'produce orders --schema', {}, ['{"f2":7}']))[0]).toBe('exit 0')
  expect((await run('admin', 'produce orders --schema salaries-value:1', {}, ['{"f1":8}']))[0]).toBe('exit 0')
  expect((await run('bob', 'schema list'))[1]).toContain('--registry')
  expect(
    await run('bob', 'consume orders -e -n 1 --decode', { 'schema.registry.url': broker.schemaRegistryUrl }),
  ).toEqual(['exit 0', '{"f2":7}'])

  const login = await send(httpPort, '/console/api/login', {
    ca,
    body: JSON.stringify({ user: 'bob', password: PASSWORDS.bob }),
  })
  const get = async (path: string) =>
    JSON.parse(
      (await send(httpPort, `/console/api/${path}`, { ca, headers: bearer(JSON.parse(login.text).token) })).text,
    )
  expect((await get('subjects')).rows).toMatchObject([{ subject: 'orders-value' }])
  expect(await get('subject?name=salaries-value')).toMatchObject({ isDenied: true })
  expect((await searchAll(get, 'topic=orders&from=oldest')).messages).toMatchObject([
    { value: { text: '{"f2":7}' } },
    { value: { schema: { problem: expect.stringContaining('needs Describe') } } },
  ])
})

test('a registry that is open to the network is a warning, or refused where security is required', () => {
  const overrides = ['millrace.schema.registry.listener=0.0.0.0:8081']
  expect(`${loadSettings({ overrides }).warnings}`).toContain(
    'without encryption (millrace.http.ssl) or authentication',
  )
  expect(() => loadSettings({ overrides: [...overrides, 'millrace.security.required=true'] })).toThrow(
    `forbids ${overrides}`,
  )
})

test('neither an alias nor a context gets round an ACL', async () => {
  await node.call('PUT /config/:.team:orders-key', { alias: ':.:salaries-value' })
  expect((await alice.register(':.team:orders-value', '"int"')).version).toBe(1)
  for (const line of [
    'GET /subjects/:.team:orders-key/versions/1',
    'POST /subjects/:.team:orders-key/versions',
    'POST /contexts/.team/subjects/salaries-value/versions',
    'PUT /contexts/.team/config',
    'DELETE /contexts/.team',
  ])
    expect(await alice.codeOf(line), line).toBe(40301)
})

test('a context is listed only with a subject that the user may describe', async () => {
  await node.register(':.board:salaries-value', '"int"')
  await node.register(':.shop:orders-value', '"int"')
  expect(await node.call('GET /contexts')).toEqual(expect.arrayContaining(['.', '.board', '.shop']))
  expect(await bob.call('GET /contexts')).toEqual(expect.arrayContaining(['.', '.shop']))
  expect(await bob.call('GET /contexts')).not.toContain('.board')
})

test('guesses at a password wait for each other, however many connections they have', async () => {
  const beganMs = performance.now()
  const codes = await Promise.all([1, 2, 3, 4].map((i) => as(basic('bob', `guess ${i}`)).codeOf('GET /subjects')))
  expect(codes).toEqual([401, 401, 401, 401])
  // Each has the default delay of 100 ms, and a timer may fire a little early.
  expect(performance.now() - beganMs).toBeGreaterThan(390)
})
