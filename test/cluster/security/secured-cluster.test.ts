// Three nodes that log in to each other by SCRAM over TLS, controllers too, with sessions of a second and a half.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { LOGIN_MODULES } from '../../../src/base/config/security/classes.ts'
import { Operation, ResourceType } from '../../../src/base/model/acl.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { metadataApi } from '../../../src/base/wire/generated/03-metadata.ts'
import { saslHandshakeApi } from '../../../src/base/wire/generated/17-sasl-handshake.ts'
import { createTopicsApi } from '../../../src/base/wire/generated/19-create-topics.ts'
import { saslAuthenticateApi } from '../../../src/base/wire/generated/36-sasl-authenticate.ts'
import { createDelegationTokenApi } from '../../../src/base/wire/generated/38-create-delegation-token.ts'
import { incrementalAlterConfigsApi } from '../../../src/base/wire/generated/44-incremental-alter-configs.ts'
import { alterUserScramCredentialsApi } from '../../../src/base/wire/generated/51-alter-user-scram-credentials.ts'
import { RESOURCE_TOPIC } from '../../../src/cluster/metadata/configs.ts'
import { controllerApis } from '../../../src/server/api/table.ts'
import { batchOf } from '../../kit/batches.ts'
import { AUTHORIZER_SETTINGS, TestAuthority } from '../../kit/certificates.ts'
import { Client, ConnectionEnded, createTopic, fetchAll, produce, readAll } from '../../kit/client.ts'
import { Cluster } from '../../kit/cluster.ts'
import { findCoordinators } from '../../kit/group-client.ts'
import { aclOf, createAcls, logIn, setScramPassword } from '../../kit/security.ts'
import { QUICK_SETTINGS } from '../../kit/settings.ts'
import { retry, until } from '../../kit/until.ts'

const mechanism = 'SCRAM-SHA-256'
const jaas = `${LOGIN_MODULES[mechanism]} required username="admin" password="admin";`
const authority = new TestAuthority()
const cluster = new Cluster(authority.directory, {
  formatting: ['--add-scram', `${mechanism}=[name=admin,password=admin]`],
  launch: () => ({ shards: 2 }),
  settings: {
    ...QUICK_SETTINGS,
    ...AUTHORIZER_SETTINGS,
    ...authority.storeSettings('node'),
    'listener.security.protocol.map': 'PLAINTEXT:SASL_SSL,CONTROLLER:SASL_SSL',
    'inter.broker.listener.name': 'PLAINTEXT',
    'sasl.enabled.mechanisms': mechanism,
    'sasl.mechanism.inter.broker.protocol': mechanism,
    'sasl.mechanism.controller.protocol': mechanism,
    'listener.name.plaintext.scram-sha-256.sasl.jaas.config': jaas,
    'listener.name.controller.scram-sha-256.sasl.jaas.config': jaas,
    'connections.max.reauth.ms': 1500,
    'delegation.token.secret.key': 'a key for tokens',
    'millrace.log.level': 'info',
  },
})

const open = (port: number) => Client.connectTls(port, { ca: authority.issuer.cert })

/** Sessions are short, so each step has a connection of its own. */
function as<Result>(
  username: string,
  port: number,
  step: (client: Client) => Promise<Result>,
  login = {},
): Promise<Result> {
  return retry(async () => {
    const client = await open(port)
    try {
      expect(await logIn(client, { mechanism, username, password: username, ...login })).toMatchObject({ errorCode: 0 })
      return await step(client)
    } finally {
      client.close()
    }
  })
}

const partition = async (client: Client) =>
  (await client.call(metadataApi, { topics: [{ name: 'orders', topicId: 'AAAAAAAAAAAAAAAAAAAAAA' }] } as never))
    .topics[0]!.partitions[0]!

const createToken = (client: Client) =>
  client.call(createDelegationTokenApi, {
    ownerPrincipalType: null,
    ownerPrincipalName: null,
    renewers: [],
    maxLifetimeMs: -1,
  })

async function saltOfNobody(port: number, extension = ''): Promise<string> {
  const client = await open(port)
  await client.call(saslHandshakeApi, { mechanism })
  const { authBytes } = await client.call(saslAuthenticateApi, {
    authBytes: Buffer.from(`n,,n=nobody,r=abc${extension}`),
  })
  client.close()
  return /,s=([^,]+)/.exec(Buffer.from(authBytes).toString())![1]!
}

beforeAll(async () => {
  await cluster.startAll()
  const topics = [{ name: 'orders', numPartitions: 1, replicationFactor: 3, assignments: [], configs: [] }]
  await as('admin', cluster.portOf(1), (client) =>
    client.call(createTopicsApi, { topics, timeoutMs: 10_000, validateOnly: false }),
  )
  await as('admin', cluster.portOf(2), (client) => setScramPassword(client, 'alice', 'alice'))
  const acls = [Operation.Read, Operation.Write].map((operation) =>
    aclOf('alice', operation, ResourceType.Topic, 'orders'),
  )
  await as('admin', cluster.portOf(3), (client) =>
    createAcls(client, [...acls, aclOf('alice', Operation.Read, ResourceType.Group, 'team')]),
  )
})

afterAll(async () => {
  await cluster.close()
  await authority.remove()
})

test("a plain user's first group gets its coordinator, whose topic the node creates in its own name", async () => {
  await until(
    async () =>
      (await as('alice', cluster.portOf(1), (client) => findCoordinators(client, ['team']))).coordinators[0]!
        .errorCode === 0,
  )
})

test('the metadata log, with its SCRAM keys, is served to nobody without a login and ClusterAction', async () => {
  const read = (client: Client) => fetchAll(client, '', [[0, 0]], { version: 17, topicId: 'AAAAAAAAAAAAAAAAAAAAAQ' })
  await expect(read(await open(cluster.controllerPortOf(1)))).rejects.toThrow(ConnectionEnded)
  for (const id of cluster.ids) {
    expect(await as('alice', cluster.controllerPortOf(id), read)).toMatchObject({
      errorCode: ErrorCode.ClusterAuthorizationFailed,
      partitions: [],
    })
  }
  expect([...controllerApis.quorum.values()].every(({ clusterOperation }) => clusterOperation !== undefined)).toBe(true)
})

test('a forwarded request is judged by its client, and still knows that a token has logged it in', async () => {
  const topics = [{ name: 'mine', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }]
  const created = await as('alice', cluster.portOf(2), (client) =>
    client.call(createTopicsApi, { topics, timeoutMs: 10_000, validateOnly: false }),
  )
  expect(created.topics[0]!.errorCode).toBe(ErrorCode.TopicAuthorizationFailed)
  const { tokenId, hmac } = await as('alice', cluster.portOf(2), createToken)
  const login = { password: Buffer.from(hmac).toString('base64'), isDelegationToken: true }
  expect((await as(tokenId, cluster.portOf(3), createToken, login)).errorCode).toBe(
    ErrorCode.DelegationTokenRequestNotAllowed,
  )
})

test('an unknown user has one salt on all nodes and listeners, and another as a token', async () => {
  const ports = cluster.ids.flatMap((id) => [cluster.portOf(id), cluster.controllerPortOf(id)])
  const salts = new Set(await Promise.all(ports.map((port) => saltOfNobody(port))))
  expect(salts.size).toBe(1)
  expect(salts).not.toContain(await saltOfNobody(ports[0]!, ',tokenauth=true'))
})

test("a deleted user's tokens end, the audit log names them, and an open connection ends", async () => {
  const port = cluster.portOf(1)
  const tokenId = await as('admin', port, async (admin) => {
    await setScramPassword(admin, 'dave', 'dave')
    const dave = await open(port)
    await logIn(dave, { mechanism, username: 'dave', password: 'dave' })
    const { tokenId } = await createToken(dave)
    await admin.call(alterUserScramCredentialsApi, { deletions: [{ name: 'dave', mechanism: 1 }], upsertions: [] })
    await expect(createToken(dave)).rejects.toThrow('ended')
    return tokenId
  })
  const line = new RegExp(`"User:admin".*"token ${tokenId} of dave".*have ended with their user dave`)
  await until(() => cluster.ids.some((id) => line.test(cluster.processOf(id).log)))
})

test('rights on a topic allow neither the configs of a restore, nor tiering without a store', async () => {
  const port = cluster.portOf(2)
  const acls = [Operation.Create, Operation.AlterConfigs].map((operation) =>
    aclOf('alice', operation, ResourceType.Topic, 'hers'),
  )
  await as('admin', port, (client) => createAcls(client, acls))
  const create = (configs = {}) => as('alice', port, (client) => createTopic(client, 'hers', 1, configs))
  const denied = { errorCode: ErrorCode.ClusterAuthorizationFailed }
  expect(await create({ 'millrace.tier.folder': 'orders-AAAAAAAAAAAAAAAAAAAAQQ' })).toMatchObject(denied)
  expect(await create({ 'millrace.tier.first.epoch': 5 })).toMatchObject(denied)
  expect(await create({ 'remote.storage.enable': 'TRUE' })).toMatchObject(denied)
  expect(await create({ 'remote.storage.enable': 'false' })).toMatchObject({ errorCode: ErrorCode.None })
  const configs = [{ name: 'remote.storage.enable', value: 'true', configOperation: 0 }]
  const request = { resources: [{ resourceType: RESOURCE_TOPIC, resourceName: 'hers', configs }], validateOnly: false }
  expect(await as('alice', port, (client) => client.call(incrementalAlterConfigsApi, request))).toMatchObject({
    responses: [denied],
  })
})

test('replicas re-authenticate as they go, and the cluster survives a killed leader and a restart of all nodes', async () => {
  const atLeader = <Result>(step: (client: Client) => Promise<Result>) =>
    retry(async () => {
      const { leaderId } = await as('alice', cluster.portOf(cluster.running[0]!), partition)
      expect(cluster.running).toContain(leaderId)
      return { leaderId, result: await as('alice', cluster.portOf(leaderId), step) }
    })
  const acknowledged: string[] = []
  const write = () =>
    retry(async () => {
      const value = `${acknowledged.length}`.padEnd(20_000)
      const { leaderId, result } = await atLeader((client) => produce(client, 'orders', 0, batchOf([value])))
      expect(result.errorCode).toBe(0)
      acknowledged.push(value)
      return leaderId
    })
  const leader = await write()
  const followerLogins = () =>
    cluster.processOf(leader).log.match(/"principal":"User:admin"[^\n]*"listener":"PLAINTEXT"[^\n]*has logged in/g)
      ?.length ?? 0
  const before = followerLogins()
  await until(async () => (await write()) > 0 && followerLogins() >= before + 2)
  const salt = await saltOfNobody(cluster.portOf(leader))
  await cluster.kill(leader)
  await write()
  for (const id of cluster.running) await cluster.kill(id)
  await Promise.all(cluster.ids.map((id) => cluster.start(id)))
  await write()
  expect(await saltOfNobody(cluster.portOf(leader))).toBe(salt)
  expect((await atLeader((client) => readAll(client, 'orders', 0))).result).toEqual(
    expect.arrayContaining(acknowledged),
  )
})
