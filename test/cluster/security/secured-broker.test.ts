// One broker with three shards, a SASL_SSL listener, an SSL listener and ACLs, as clients on real sockets find it.
import { once } from 'node:events'
import { connect as connectPlain } from 'node:net'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { Operation, ResourceType } from '../../../src/base/model/acl.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { SOFTWARE } from '../../../src/base/model/protocol-values.ts'
import { metadataApi } from '../../../src/base/wire/generated/03-metadata.ts'
import { saslHandshakeApi } from '../../../src/base/wire/generated/17-sasl-handshake.ts'
import { apiVersionsApi } from '../../../src/base/wire/generated/18-api-versions.ts'
import { createTopicsApi } from '../../../src/base/wire/generated/19-create-topics.ts'
import { saslAuthenticateApi } from '../../../src/base/wire/generated/36-sasl-authenticate.ts'
import { createDelegationTokenApi } from '../../../src/base/wire/generated/38-create-delegation-token.ts'
import { renewDelegationTokenApi } from '../../../src/base/wire/generated/39-renew-delegation-token.ts'
import { expireDelegationTokenApi } from '../../../src/base/wire/generated/40-expire-delegation-token.ts'
import { describeDelegationTokenApi } from '../../../src/base/wire/generated/41-describe-delegation-token.ts'
import { Frames, requestFrame } from '../../../src/client/frames.ts'
import { metadataRequest } from '../../../src/client/routing/metadata.ts'
import { batchOf } from '../../kit/batches.ts'
import { type BrokerProcess, startBroker, WITH_COUNTERS } from '../../kit/broker-process.ts'
import { AUTHORIZER_SETTINGS, PASSWORDS, saslSettings, TestAuthority } from '../../kit/certificates.ts'
import {
  Client,
  ConnectionEnded,
  createTopic,
  fetch,
  fetchAll,
  produce,
  produceSilently,
  readAll,
} from '../../kit/client.ts'
import { freePorts } from '../../kit/ports.ts'
import { aclOf, createAcls, deleteAcls, logIn, setQuotas, setScramPassword } from '../../kit/security.ts'
import { until } from '../../kit/until.ts'

const { None, TopicAuthorizationFailed, SaslAuthenticationFailed } = ErrorCode
const { Read, Write } = Operation
const { Topic } = ResourceType
const authority = new TestAuthority()
const clients: Client[] = []
let broker: BrokerProcess
let ports: { sasl: number; ssl: number; plainSasl: number }
let admin: Client

const plain = (username: keyof typeof PASSWORDS) =>
  ({ mechanism: 'PLAIN', username, password: PASSWORDS[username] }) as const
const metadataOf = (client: Client) => client.call(metadataApi, { topics: [], allowAutoTopicCreation: false } as never)
// The broker runs at level debug for its counters, but an operator must see these lines at the default level.
const logged = (pattern: RegExp) => until(() => pattern.test(broker.log.replace(/^.*"level":"debug".*$/gm, '')))
const batch = (value: string) => batchOf([value])

async function open(port: number, identity: { key?: string; cert?: string } = {}): Promise<Client> {
  clients.push(await Client.connectTls(port, { ca: authority.issuer.cert, ...identity }))
  return clients.at(-1)!
}

async function as(user: keyof typeof PASSWORDS): Promise<Client> {
  const client = await open(ports.sasl)
  expect(await logIn(client, plain(user))).toMatchObject({ errorCode: None })
  return client
}

beforeAll(async () => {
  const [sasl, ssl, plainSasl] = (await freePorts(3)) as [number, number, number]
  ports = { sasl, ssl, plainSasl }
  const settings = {
    listeners: `SASL_SSL://127.0.0.1:${sasl},SSL://127.0.0.1:${ssl},SASL_PLAINTEXT://127.0.0.1:${plainSasl}`,
    ...authority.storeSettings('node'),
    ...saslSettings('SASL_SSL'),
    ...saslSettings('SASL_PLAINTEXT'),
    ...AUTHORIZER_SETTINGS,
    'ssl.client.auth': 'requested',
    'ssl.principal.mapping.rules': 'RULE:^CN=(alice|bob)$/$1/',
    'listener.name.sasl_plaintext.plain.sasl.jaas.config':
      'org.apache.kafka.common.security.plain.PlainLoginModule required user_a="b" user_alice="alice-secret";',
    'listener.name.sasl_plaintext.plain.connections.max.reauth.ms': 200,
    'connection.failed.authentication.delay.ms': 10,
    'delegation.token.secret.key': 'a key for tokens',
    'millrace.shards.gather.ms': -1,
    ...WITH_COUNTERS,
    'millrace.log.client.lines.max': 1000,
  }
  broker = await startBroker({ directory: join(authority.directory, 'data'), shards: 3, settings })
  admin = await as('admin')
  await createTopic(admin, 'orders', 6)
  await createAcls(admin, [aclOf('alice', Write, Topic, 'orders'), aclOf('alice', Read, Topic, 'orders')])
})

afterAll(async () => {
  for (const client of clients) client.close()
  await broker.kill()
  await authority.remove()
})

describe('SASL', () => {
  test('a request before the login closes the connection, and the log says why', async () => {
    await expect(metadataOf(await open(ports.sasl))).rejects.toThrow(ConnectionEnded)
    await logged(/authentication failed: API key 3 came before a login/)
  })

  test('a request in the middle of a login is told so, learns nothing, and closes the connection', async () => {
    const errorCode = ErrorCode.IllegalSaslState
    const first = await open(ports.sasl)
    const second = await open(ports.sasl)
    for (const client of [first, second]) await client.call(saslHandshakeApi, { mechanism: 'PLAIN' })
    const described = first.call(metadataApi, metadataRequest(['orders']))
    await expect(
      first.call(saslAuthenticateApi, { authBytes: Buffer.from(`\0alice\0${PASSWORDS.alice}`) }),
    ).rejects.toThrow(ConnectionEnded)
    expect(await described).toMatchObject({
      brokers: [],
      clusterId: null,
      topics: [{ name: 'orders', errorCode, partitions: [] }],
    })
    expect(await second.call(apiVersionsApi, SOFTWARE)).toMatchObject({ errorCode, apiKeys: [] })
    await second.closed
  })

  test('a wrong password gets its response, and the request behind it none', async () => {
    const client = await open(ports.sasl)
    client.call(saslHandshakeApi, { mechanism: 'PLAIN' })
    const response = client.call(saslAuthenticateApi, { authBytes: Buffer.from('\0alice\0guess') })
    await expect(metadataOf(client)).rejects.toThrow(ConnectionEnded)
    expect(await response).toMatchObject({ errorCode: SaslAuthenticationFailed })
    await logged(/"host":"127.0.0.1".*"user":"alice".*the password is wrong/)
  })

  test('requests right behind the login are served, however long', async () => {
    const client = await open(ports.sasl)
    client.call(saslHandshakeApi, { mechanism: 'PLAIN' })
    client.call(saslAuthenticateApi, { authBytes: Buffer.from('\0alice\0alice-secret') })
    const responses = ['short', 'x'.repeat(900_000)].map((value) => produce(client, 'orders', 0, batch(value)))
    expect(await Promise.all(responses)).toMatchObject([{ errorCode: None }, { errorCode: None }])
    expect((await readAll(client, 'orders', 0)).map(({ length }) => length)).toEqual([5, 900_000])
  })

  test('a frame beyond sasl.server.max.receive.size gets no memory', async () => {
    const client = await open(ports.sasl)
    client.socket.write(Buffer.concat([Buffer.from([0, 0x10, 0, 0, 0, 17, 0, 1]), Buffer.alloc(10_000)]))
    await client.closed
    await logged(/1048576 bytes before a login is longer than sasl.server.max.receive.size/)
  })

  test.each([
    ['b', [0]],
    ['c', []],
  ])('after handshake version 0 a token of four bytes with password %s has no header', async (password, expected) => {
    const socket = connectPlain(ports.plainSasl, '127.0.0.1')
    const frames = new Frames()
    const lengths = [] as number[]
    socket.on('data', (bytes: Buffer) => frames.take(bytes, ({ length }) => lengths.push(length)))
    socket.write(
      requestFrame(saslHandshakeApi.key, 0, 1, 'old', (writer) =>
        saslHandshakeApi.write(writer, 0, { mechanism: 'PLAIN' }),
      ),
    )
    await once(socket, 'data')
    socket.write(`\0\0\0\x04\0a\0${password}`)
    await Promise.race([once(socket, 'data'), once(socket, 'close')])
    socket.destroy()
    expect(lengths.slice(1)).toEqual(expected)
  })

  test('a session ends at the next request, unless that re-authenticates', async () => {
    const renewing = await Client.connect(ports.plainSasl)
    const late = await Client.connect(ports.plainSasl)
    clients.push(renewing, late)
    for (const client of [renewing, late])
      expect(await logIn(client, plain('alice'))).toMatchObject({ sessionLifetimeMs: 200 })
    await until(() =>
      metadataOf(late).then(
        () => false,
        () => true,
      ),
    )
    expect(await logIn(renewing, plain('alice'))).toMatchObject({ errorCode: None })
    await logged(/the session has expired/)
  })

  test('a SCRAM user logs in on every shard once it is created; on a listener without SASL a handshake is only an error', async () => {
    await setScramPassword(admin, 'carol', 'pässword')
    for (let i = 0; i < 3; i++) {
      expect(
        await logIn(await open(ports.sasl), { mechanism: 'SCRAM-SHA-256', username: 'carol', password: 'pässword' }),
      ).toMatchObject({ errorCode: None })
    }
    const client = await open(ports.ssl)
    expect(await logIn(client, plain('alice'))).toMatchObject({ errorCode: ErrorCode.IllegalSaslState })
    expect((await metadataOf(client)).brokers).toHaveLength(1)
  })
})

describe('TLS', () => {
  test('a certificate names the client by the mapping rules; without one it is anonymous; with SASL it names nobody', async () => {
    const withSasl = await open(ports.sasl, authority.issue('alice'))
    await logIn(withSasl, plain('bob'))
    const all = [await open(ports.ssl, authority.issue('alice')), await open(ports.ssl), withSasl]
    const responses = await Promise.all(all.map((client) => fetch(client, 'orders', 5, 0)))
    expect(responses.map(({ errorCode }) => errorCode)).toEqual([
      None,
      TopicAuthorizationFailed,
      TopicAuthorizationFailed,
    ])
    await logged(/User:ANONYMOUS may not Read Topic orders/)
  })

  test('a subject that no rule matches is rejected, and so is a client of the wrong protocol', async () => {
    await (await open(ports.ssl, authority.issue('mallory'))).closed
    await logged(/no rule of ssl.principal.mapping.rules matches/)
    await expect(metadataOf(await Client.connect(ports.ssl))).rejects.toThrow()
    await logged(/the peer does not speak TLS/)
    await expect(open(ports.plainSasl)).rejects.toThrow()
    await logged(/a client speaks TLS on SASL_PLAINTEXT/)
  })
})

describe('ACLs', () => {
  test('a consumer that waits in a fetch session learns that it has lost its right; nobody else can use its session', async () => {
    const acl = aclOf('bob', Read, Topic, 'orders')
    await createAcls(admin, [acl])
    const [bob, ...others] = [await as('bob'), await as('alice'), await as('alice'), await as('alice')]
    const { sessionId } = await fetchAll(bob, 'orders', [[4, 0]], { sessionEpoch: 0, maxWaitMs: 0 })
    for (const other of others) {
      expect((await fetchAll(other, 'orders', [], { sessionId, sessionEpoch: 1 })).errorCode).toBe(
        ErrorCode.FetchSessionIdNotFound,
      )
      await fetchAll(other, 'orders', [], { sessionId, sessionEpoch: -1 })
    }
    const waiting = fetchAll(bob, 'orders', [], { sessionId, sessionEpoch: 1, maxWaitMs: 60_000, minBytes: 1 })
    await deleteAcls(admin, [acl])
    expect(await waiting).toMatchObject({ errorCode: None, partitions: [{ errorCode: TopicAuthorizationFailed }] })
  })

  test('a claimed replica id gets neither records nor a session; a denied produce with acks=0 closes the connection', async () => {
    const claimed = await fetchAll(await as('alice'), 'orders', [[0, 0]], { replicaId: 2, sessionEpoch: 0 })
    expect(claimed).toMatchObject({ sessionId: 0, partitions: [{ errorCode: TopicAuthorizationFailed }] })
    const bob = await as('bob')
    produceSilently(bob, 'orders', 0, batch('x'))
    await bob.closed
    await logged(/millrace acl add --principal User:bob --operation Write --topic orders/)
  })

  test('the audit log says who logged in and who changed what', async () => {
    await logged(/"component":"audit","principal":"User:admin".*"mechanism":"PLAIN".*User:admin has logged in/)
    await logged(
      /"principal":"User:admin".*"api":"CreateAcls","items":\["Allow User:alice from \* to Write Topic orders"/,
    )
  })
})

test('a delegation token logs in as its owner, cannot prolong itself, and ends when it is expired', async () => {
  const alice = await as('alice')
  const bob = await as('bob')
  const anonymous = await open(ports.ssl)
  const create = (client: Client, ownerPrincipalName: string | null = null) =>
    client.call(createDelegationTokenApi, {
      ownerPrincipalType: 'User',
      ownerPrincipalName,
      renewers: [],
      maxLifetimeMs: -1,
    })
  const { tokenId, hmac } = await create(alice)
  const login = {
    mechanism: 'SCRAM-SHA-512',
    username: tokenId,
    password: Buffer.from(hmac).toString('base64'),
    isDelegationToken: true,
  } as const
  const holder = await open(ports.sasl)
  expect((await logIn(holder, login)).sessionLifetimeMs).toBeGreaterThan(86_000_000)
  expect((await fetch(holder, 'orders', 5, 0)).errorCode).toBe(None)

  const renew = (client: Client) => client.call(renewDelegationTokenApi, { hmac, renewPeriodMs: -1 })
  const responses = [
    await create(anonymous),
    await create(holder),
    await renew(holder),
    await create(bob, 'alice'),
    await renew(bob),
    await renew(alice),
  ]
  const {
    DelegationTokenRequestNotAllowed: notAllowed,
    DelegationTokenAuthorizationFailed,
    DelegationTokenOwnerMismatch,
  } = ErrorCode
  expect(responses.map(({ errorCode }) => errorCode)).toEqual([
    notAllowed,
    notAllowed,
    notAllowed,
    DelegationTokenAuthorizationFailed,
    DelegationTokenOwnerMismatch,
    None,
  ])
  const described = await Promise.all(
    [alice, bob, admin].map((client) => client.call(describeDelegationTokenApi, { owners: null })),
  )
  expect(described.map(({ tokens }) => tokens.length)).toEqual([1, 0, 1])

  await alice.call(expireDelegationTokenApi, { hmac, expiryTimePeriodMs: 0 })
  expect(await logIn(await open(ports.sasl), login)).toMatchObject({ errorCode: SaslAuthenticationFailed })
  await alice.call(expireDelegationTokenApi, { hmac, expiryTimePeriodMs: -1 })
  expect((await renew(alice)).errorCode).toBe(ErrorCode.DelegationTokenNotFound)
  for (const verb of ['Create', 'Renew', 'Expire'])
    await logged(new RegExp(`"User:alice".*"api":"${verb}DelegationToken".*"token ${tokenId} of alice"`))
  await logged(new RegExp(`User:bob neither owns nor renews token ${tokenId}`))
})

describe('quotas', () => {
  const setQuota = (key: string, value: number | null) => setQuotas(admin, { user: 'alice' }, { [key]: value })

  test('a producer over its quota is muted on every shard, with acks=0 too, and others are not', async () => {
    const all = [await as('alice'), await as('alice'), await as('alice')]
    await setQuota('producer_byte_rate', 100)
    produceSilently(all[0]!, 'orders', 1, batch('x'.repeat(100_000)))
    await until(async () => (await fetch(admin, 'orders', 1, 0)).highWatermark > 0)
    for (const client of all.slice(1)) expect((await produce(client, 'orders', 1, batch('y'))).errorCode).toBe(None)
    const muted = all.map(metadataOf)
    for (let i = 0; i < 30; i++) await produce(admin, 'orders', i % 6, batch('z'))
    expect(await Promise.race([...muted, 'still muted'])).toBe('still muted')
    await setQuota('producer_byte_rate', 1e6)
    await Promise.all(muted)
    await setQuota('producer_byte_rate', null)
  })

  test('a fetch over its quota is empty, and its session goes on as if nothing had been sent', async () => {
    const first = await as('alice')
    const second = await as('alice')
    const { sessionId } = await fetchAll(second, 'orders', [[2, 0]], { sessionEpoch: 0 })
    await setQuota('consumer_byte_rate', 100)
    expect((await fetch(first, 'orders', 0, 1)).bytes.length).toBeGreaterThan(900_000)
    expect(await fetchAll(second, 'orders', [[2, 0]], { sessionId, sessionEpoch: 1 })).toEqual({
      errorCode: None,
      sessionId,
      partitions: [],
    })
    await setQuota('consumer_byte_rate', null)
    expect(
      (await fetchAll(second, 'orders', [], { sessionId, sessionEpoch: 2 })).partitions[0]!.bytes.length,
    ).toBeGreaterThan(0)
  })

  test('partitions beyond controller_mutation_rate are rejected from CreateTopics 6 on, and pass before', async () => {
    await createAcls(admin, [aclOf('alice', Operation.Create, Topic, '*')])
    await setQuota('controller_mutation_rate', 0.1)
    const create = async (version: number, ...names: string[]) => {
      const topics = names.map((name) => ({
        name,
        numPartitions: 3,
        replicationFactor: 1,
        assignments: [],
        configs: [],
      }))
      return (await as('alice')).call(createTopicsApi, { topics, timeoutMs: 10_000, validateOnly: false }, version)
    }
    expect(await create(6, 'orders')).toMatchObject({
      throttleTimeMs: 0,
      topics: [{ errorCode: ErrorCode.TopicAlreadyExists }],
    })
    const strict = await create(6, 'one', 'two')
    expect([strict.throttleTimeMs > 10_000, ...strict.topics.map(({ errorCode }) => errorCode)]).toEqual([
      true,
      None,
      ErrorCode.ThrottlingQuotaExceeded,
    ])
    expect((await create(5, 'two')).topics).toMatchObject([{ errorCode: None }])
    await setQuota('controller_mutation_rate', null)
  })

  test('request time is charged', async () => {
    const client = await as('alice')
    await setQuota('request_percentage', 0.001)
    await until(async () => (await metadataOf(client)).throttleTimeMs > 0)
    await setQuota('request_percentage', null)
  })

  test("connections beyond an address's rate are held, and then closed", async () => {
    await setQuotas(admin, { ip: '127.0.0.1' }, { connection_creation_rate: 1 })
    const results = await Promise.allSettled(Array.from({ length: 13 }, () => open(ports.ssl)))
    await setQuotas(admin, { ip: '127.0.0.1' }, { connection_creation_rate: null })
    expect(results.filter(({ status }) => status === 'fulfilled')).toHaveLength(10)
    await logged(/exceeds its connection_creation_rate/)
  })
})

test('a connection that moves to another shard keeps its TLS state and its principal', async () => {
  for (const client of clients.splice(0)) client.close()
  const moving = []
  for (let i = 0; i < 3; i++) moving.push(await as('alice'), await open(ports.ssl, authority.issue('alice')))
  for (let round = 0; round < 20; round++) {
    for (const [i, client] of moving.entries())
      expect((await produce(client, 'orders', (i + 1) % 6, batch('moved'))).errorCode).toBe(None)
  }
  for (const client of moving)
    expect((await produce(client, 'one', 0, batch('no'))).errorCode).toBe(TopicAuthorizationFailed)
  await broker.stop()
  expect(broker.counters.shards.some(({ connectionsMoved }) => connectionsMoved! > 0)).toBe(true)
})
