// Three nodes that log in to each other by SCRAM over TLS, controllers too, with sessions of a second and a half.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { controllerApis } from '../../src/api/table.ts'
import { LOGIN_MODULES } from '../../src/config/security/classes.ts'
import { Operation, ResourceType } from '../../src/model/acl.ts'
import { ErrorCode } from '../../src/model/error-codes.ts'
import { metadataApi } from '../../src/wire/generated/03-metadata.ts'
import { createTopicsApi } from '../../src/wire/generated/19-create-topics.ts'
import { createDelegationTokenApi } from '../../src/wire/generated/38-create-delegation-token.ts'
import { batchOf } from '../kit/batches.ts'
import { AUTHORIZER_SETTINGS, TestAuthority } from '../kit/certificates.ts'
import { Client, ConnectionEnded, fetchAll, produce, readAll } from '../kit/client.ts'
import { Cluster } from '../kit/cluster.ts'
import { findCoordinators } from '../kit/group-client.ts'
import { aclOf, createAcls, logIn, setScramPassword } from '../kit/security.ts'
import { QUICK_SETTINGS } from '../kit/settings.ts'
import { retry, until } from '../kit/until.ts'

const mechanism = 'SCRAM-SHA-256'
const jaas = `${LOGIN_MODULES[mechanism]} required username="admin" password="admin";`
const authority = new TestAuthority()
const cluster = new Cluster(authority.directory, {
  formatting: ['--add-scram', `${mechanism}=[name=admin,password=admin]`],
  launch: () => ({ shards: 2 }),
  settings: {
    ...{ ...QUICK_SETTINGS, ...AUTHORIZER_SETTINGS, ...authority.storeSettings('node') },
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
  const create = (client: Client) =>
    client.call(createDelegationTokenApi, {
      ownerPrincipalType: null,
      ownerPrincipalName: null,
      renewers: [],
      maxLifetimeMs: -1,
    })
  const { tokenId, hmac } = await as('alice', cluster.portOf(2), create)
  const login = { password: Buffer.from(hmac).toString('base64'), isDelegationToken: true }
  expect((await as(tokenId, cluster.portOf(3), create, login)).errorCode).toBe(
    ErrorCode.DelegationTokenRequestNotAllowed,
  )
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
  await cluster.kill(leader)
  await write()
  for (const id of cluster.running) await cluster.kill(id)
  await Promise.all(cluster.ids.map((id) => cluster.start(id)))
  await write()
  expect((await atLeader((client) => readAll(client, 'orders', 0))).result).toEqual(
    expect.arrayContaining(acknowledged),
  )
})
