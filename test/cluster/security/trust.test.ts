// What becomes of open connections, sessions and tokens when a password, a signing key or a CA is withdrawn, and after
// a logout. Node 1 is only a controller, so every request about a token is forwarded.
import { renameSync } from 'node:fs'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import type { Login } from '../../../src/base/sasl/client/exchange.ts'
import { apiVersionsApi } from '../../../src/base/wire/generated/18-api-versions.ts'
import { createDelegationTokenApi } from '../../../src/base/wire/generated/38-create-delegation-token.ts'
import { renewDelegationTokenApi } from '../../../src/base/wire/generated/39-renew-delegation-token.ts'
import { expireDelegationTokenApi } from '../../../src/base/wire/generated/40-expire-delegation-token.ts'
import { describeDelegationTokenApi } from '../../../src/base/wire/generated/41-describe-delegation-token.ts'
import { envelopeApi } from '../../../src/base/wire/generated/58-envelope.ts'
import { wrapRequest } from '../../../src/server/api/envelope.ts'
import { millrace } from '../../apps/cli/millrace.ts'
import { AUTHORIZER_SETTINGS, PASSWORDS, saslSettings, TestAuthority } from '../../kit/certificates.ts'
import { Client } from '../../kit/client.ts'
import { Cluster } from '../../kit/cluster.ts'
import { bearer, send } from '../../kit/http.ts'
import { freePorts } from '../../kit/ports.ts'
import { logIn, setScramPassword } from '../../kit/security.ts'
import { QUICK_SETTINGS } from '../../kit/settings.ts'
import { startTokenIssuer } from '../../kit/token-issuer.ts'
import { retry, until } from '../../kit/until.ts'
import { basic } from '../../services/registry/rest.ts'

const { None, DelegationTokenRequestNotAllowed: NotAllowed } = ErrorCode
const ADMIN = { mechanism: 'PLAIN', username: 'admin', password: PASSWORDS.admin } as const
const authority = new TestAuthority()
const stolen = new TestAuthority('stolen')
const issuer = await startTokenIssuer('unused')
const [httpPort, registryPort] = (await freePorts(2)) as [number, number]
const ca = authority.issuer.cert
const truststore = authority.write(ca + stolen.issuer.cert)
const clients: Client[] = []

class Nodes extends Cluster {
  override settingsOf(id: number) {
    const ports = {
      'millrace.http.listener': `127.0.0.1:${httpPort}`,
      'millrace.schema.registry.listener': `127.0.0.1:${registryPort}`,
    }
    return { ...super.settingsOf(id), ...(id === 2 && ports) }
  }
}

const cluster = new Nodes(authority.directory, {
  rolesOf: (id) => (id === 1 ? 'controller' : 'broker'),
  launch: () => ({ shards: 2 }),
  client: { tls: { ca }, sasl: ADMIN },
  settings: {
    ...QUICK_SETTINGS,
    ...AUTHORIZER_SETTINGS,
    ...authority.storeSettings('node'),
    ...saslSettings('PLAINTEXT'),
    ...saslSettings('CONTROLLER'),
    ...issuer.settings,
    'ssl.truststore.location': truststore,
    'listener.name.plaintext.ssl.client.auth': 'requested',
    'listener.security.protocol.map': 'PLAINTEXT:SASL_SSL,CONTROLLER:SASL_SSL',
    'inter.broker.listener.name': 'PLAINTEXT',
    'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,OAUTHBEARER',
    'sasl.oauthbearer.jwks.endpoint.refresh.ms': 200,
    'delegation.token.secret.key': 'a key for tokens',
  },
})

const scram = (username: string, password = username) => ({ mechanism: 'SCRAM-SHA-256', username, password }) as const

/** A new user may take a moment to reach the node. */
function open(port: number, login: Login, identity = {}): Promise<Client> {
  return retry(async () => {
    const client = await Client.connectTls(port, { ca, ...identity })
    clients.push(client)
    expect(await logIn(client, login)).toMatchObject({ errorCode: None })
    return client
  })
}

const isOpen = (client: Client) =>
  client
    .call(apiVersionsApi, { clientSoftwareName: 'test', clientSoftwareVersion: '1', clusterId: null, nodeId: -1 })
    .then(
      () => true,
      () => false,
    )
const createToken = (client: Client) =>
  client.call(createDelegationTokenApi, {
    ownerPrincipalType: null,
    ownerPrincipalName: null,
    renewers: [],
    maxLifetimeMs: -1,
  })
const loginOfToken = ({ tokenId, hmac }: { tokenId: string; hmac: Uint8Array }) => ({
  ...scram(tokenId, Buffer.from(hmac).toString('base64')),
  isDelegationToken: true,
})
const atRegistry = async (headers: Record<string, string>) =>
  (await send(registryPort, '/schemas/types', { headers })).status

function run(line: string, user: 'admin' | 'bob' = 'admin') {
  const settings = Object.entries(authority.clientSettings('SASL_SSL', user)).map((each) => each.join('='))
  return millrace(`${line} --command-config ${authority.write(settings.join('\n'))}`, cluster.addressOf(2))
}

let admin: Client

beforeAll(async () => {
  await cluster.startAll()
  admin = await open(cluster.portOf(2), ADMIN)
  for (const user of ['carol', 'dave', 'erin']) await setScramPassword(admin, user, user)
})

afterAll(async () => {
  for (const client of clients) client.close()
  issuer.close()
  await cluster.close()
  await Promise.all([authority.remove(), stolen.remove()])
})

test('an old password keeps its connection, but neither makes, renews nor learns a token', async () => {
  const carol = await open(cluster.portOf(2), scram('carol'))
  const { hmac } = await createToken(carol)
  expect(await atRegistry(basic('carol', 'carol'))).toBe(200)
  await setScramPassword(admin, 'carol', 'new')
  const responses = [
    await createToken(carol),
    await carol.call(renewDelegationTokenApi, { hmac, renewPeriodMs: -1 }),
    await carol.call(expireDelegationTokenApi, { hmac, expiryTimePeriodMs: 1e9 }),
    await carol.call(describeDelegationTokenApi, { owners: null }),
  ]
  expect(responses.map(({ errorCode }) => errorCode)).toEqual(Array(4).fill(NotAllowed))
  expect(await atRegistry(basic('carol', 'carol'))).toBe(401)
  expect((await createToken(await open(cluster.portOf(2), scram('carol', 'new')))).errorCode).toBe(None)
})

test("an administrator shortens another's token but cannot prolong it, and its end closes its connections", async () => {
  const token = await createToken(await open(cluster.portOf(2), scram('erin')))
  const holder = await open(cluster.portOf(3), loginOfToken(token))
  const expire = (expiryTimePeriodMs: number) =>
    admin.call(expireDelegationTokenApi, { hmac: token.hmac, expiryTimePeriodMs })
  expect(await expire(1e9)).toMatchObject({ errorCode: None, expiryTimestampMs: token.expiryTimestampMs })
  expect(await expire(-1)).toMatchObject({ errorCode: None })
  await until(async () => !(await isOpen(holder)))
})

test('a certificate of a withdrawn CA loses its connection, and one of the remaining CA does not', async () => {
  const thief = await open(cluster.portOf(2), scram('erin'), stolen.issue('erin'))
  const erin = await open(cluster.portOf(2), scram('erin'), authority.issue('erin'))
  expect((await createToken(thief)).errorCode).toBe(None)
  renameSync(authority.write(ca), truststore)
  await until(async () => !(await isOpen(thief)))
  expect((await createToken(erin)).errorCode).toBe(None)
})

test('a withdrawn signing key loses its connections and its logins, without a further login', async () => {
  const token = issuer.issue('frank')
  const ports = [cluster.portOf(2), cluster.portOf(2), cluster.controllerPortOf(1)]
  const connections = await Promise.all(ports.map((port) => open(port, { mechanism: 'OAUTHBEARER', token })))
  expect(await atRegistry(bearer(token))).toBe(200)
  issuer.withdrawKey()
  for (const client of connections) await until(async () => !(await isOpen(client)))
  expect(await atRegistry(bearer(token))).toBe(401)
})

test("a logout ends a user's connections, tokens and console sessions on all nodes, and nobody else's", async () => {
  const ports = [2, 2, 3, 3].map(cluster.portOf).concat(cluster.controllerPortOf(1))
  const connections = await Promise.all(ports.map((port) => open(port, scram('dave'))))
  const token = await createToken(connections[0]!)
  const { username, password } = loginOfToken(token)
  connections.push(await open(cluster.portOf(3), loginOfToken(token)))
  const login = await send(httpPort, '/console/api/login', { body: JSON.stringify({ user: 'dave', password: 'dave' }) })
  const atConsole = async () =>
    (await send(httpPort, '/console/api/access', { headers: bearer(JSON.parse(login.text).token) })).status
  const atPorts = () => Promise.all([atConsole(), atRegistry(basic(username, password))])

  expect((await run('user logout dave', 'bob'))[0]).toBe('exit 1')
  expect(await atPorts()).toEqual([200, 200])
  expect(await run('user logout dave')).toEqual(['exit 0', 'logged out User:dave'])
  expect(await Promise.all([...connections, admin].map(isOpen))).toEqual([...connections.map(() => false), true])
  expect(await atPorts()).toEqual([401, 401])
  expect(await isOpen(await open(cluster.portOf(3), scram('dave')))).toBe(true)
})

test('a deleted user loses the connections on all nodes, also those of a token', async () => {
  await setScramPassword(admin, 'gina', 'gina')
  const ports = [2, 2, 3, 3].map(cluster.portOf).concat(cluster.controllerPortOf(1))
  const connections = await Promise.all(ports.map((port) => open(port, scram('gina'))))
  connections.push(await open(cluster.portOf(3), loginOfToken(await createToken(connections[0]!))))
  expect((await run('user delete gina'))[0]).toBe('exit 0')
  for (const client of connections) await until(async () => !(await isOpen(client)))
  expect(await isOpen(admin)).toBe(true)
})

test('the controller refuses the request of a deleted user, which a lagging broker still forwards', async () => {
  const broker = await open(cluster.controllerPortOf(1), ADMIN)
  const forward = async (user: string) => {
    const proof = { logouts: 1000, credential: { type: 'password', id: 'any' } } as const
    const caller = { principal: `User:${user}`, clientId: '', clientHost: '/127.0.0.1', listenerName: 'A', proof }
    // This is a request for DescribeQuorum without topics.
    const request = wrapRequest({ apiKey: 55, apiVersion: 0, caller, body: Uint8Array.of(1, 0) })
    return (await broker.call(envelopeApi, request)).errorCode
  }
  expect([await forward('erin'), await forward('gina')]).toEqual([None, ErrorCode.SaslAuthenticationFailed])
})

test('a logout of everybody includes the nodes and the caller, who still gets the response', async () => {
  expect(await run('user logout *')).toEqual(['exit 0', 'logged out User:*'])
  expect(await isOpen(admin)).toBe(false)
})

test('a logout names a node that does not confirm it, and that node catches up', async () => {
  const dave = await open(cluster.portOf(3), scram('dave'))
  await cluster.processOf(3).suspend()
  const output = await run('user logout dave').finally(() => cluster.processOf(3).signal('SIGCONT'))
  expect(output).toEqual(['exit 1', expect.stringMatching(/incomplete: node 3 has not confirmed it[^;]*$/)])
  await until(async () => !(await isOpen(dave)))
})

test('a deletion warns of a node that does not confirm it', async () => {
  await cluster.processOf(3).suspend()
  const output = await run('user delete dave').finally(() => cluster.processOf(3).signal('SIGCONT'))
  expect(output.join('\n')).toMatch(/^exit 0.*User:dave is deleted, but .* node 3 has not confirmed it/s)
})
