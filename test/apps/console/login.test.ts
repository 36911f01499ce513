// The console of a secured cluster of one node, over HTTPS. Users have a listener of their own, which has no
// truststore.
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import type { GroupRow, LoggedIn, Page, TopicRow } from '../../../src/apps/console/responses.ts'
import { WORKSPACE_MS, WORKSPACES_MAX, Workspaces } from '../../../src/apps/console/workspaces.ts'
import { LOGIN_MODULES } from '../../../src/base/config/security/classes.ts'
import { CLUSTER_NAME, Operation, ResourceType } from '../../../src/base/model/acl.ts'
import { batchOf } from '../../kit/batches.ts'
import { AUTHORIZER_SETTINGS, PASSWORDS, saslSettings, TestAuthority } from '../../kit/certificates.ts'
import { Client, createTopic, produce } from '../../kit/client.ts'
import { bearer, send } from '../../kit/http.ts'
import { freePort } from '../../kit/ports.ts'
import { aclOf, createAcls, logIn as logInClient, setQuotas, setScramPassword } from '../../kit/security.ts'
import { TestBroker } from '../../kit/test-broker.ts'
import { startTokenIssuer } from '../../kit/token-issuer.ts'
import { retry, until } from '../../kit/until.ts'

const TOKEN = 'a-token-of-some-length'
const authority = new TestAuthority()
const issuer = await startTokenIssuer('unused')
const { Read, Describe, DescribeConfigs } = Operation
const { Topic, Group, Cluster } = ResourceType
let broker: TestBroker
let client: Client
let alice: string
let admin: string

async function api(token: string | null, path: string, body?: object) {
  const options = {
    ca: authority.issuer.cert,
    ...(token && { headers: bearer(token) }),
    ...(body && { body: JSON.stringify(body) }),
  }
  const { status, text } = await send(broker.httpPort, `/console/api/${path}`, options)
  return { status, body: JSON.parse(text) }
}

async function logIn(credentials: object): Promise<string> {
  const { status, body } = await api(null, 'login', credentials)
  expect([status, body]).toEqual([200, expect.anything()])
  return (body as LoggedIn).token
}

async function topicsSeenBy(token: string): Promise<string[]> {
  return ((await api(token, 'topics')).body as Page<TopicRow>).rows.map(({ topic }) => topic)
}

const denial = (words: RegExp) => ({ status: 403, body: { isDenied: true, error: expect.stringMatching(words) } })

beforeAll(async () => {
  const controller = `127.0.0.1:${await freePort()}`
  const ofNodes = Object.entries({ ...authority.storeSettings('node'), 'ssl.client.auth': 'required' })
  broker = await TestBroker.start({
    listeners: `USERS://127.0.0.1:0,NODES://127.0.0.1:0,CONTROLLER://${controller}`,
    'listener.security.protocol.map': 'USERS:SASL_SSL,NODES:SSL,CONTROLLER:SSL',
    'inter.broker.listener.name': 'NODES',
    'controller.listener.names': 'CONTROLLER',
    'controller.quorum.voters': `1@${controller}`,
    ...Object.fromEntries(
      ['nodes', 'controller'].flatMap((name) => ofNodes.map(([key, value]) => [`listener.name.${name}.${key}`, value])),
    ),
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.location': authority.issue('node').keystore,
    ...saslSettings('USERS'),
    ...issuer.settings,
    ...AUTHORIZER_SETTINGS,
    'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER',
    'listener.name.users.oauthbearer.sasl.jaas.config': `${LOGIN_MODULES.OAUTHBEARER} required;`,
    'connection.failed.authentication.delay.ms': 0,
    'offsets.topic.num.partitions': 1,
    'millrace.shards': 1,
    'millrace.http.listener': '127.0.0.1:0',
    'millrace.http.ssl': true,
    'millrace.http.token': TOKEN,
  })
  client = await Client.connectTls(broker.port, { ca: authority.issuer.cert })
  await logInClient(client, { mechanism: 'PLAIN', username: 'admin', password: PASSWORDS.admin })
  for (const topic of ['hers', 'listed', 'hidden']) {
    await createTopic(client, topic, 1)
    await produce(client, topic, 0, batchOf([`in ${topic}`]))
  }
  await createAcls(client, [
    aclOf('alice', Read, Topic, 'hers'),
    aclOf('alice', Read, Group, 'her-readers'),
    aclOf('alice', Describe, Topic, 'listed'),
  ])
  alice = await logIn({ user: 'alice', password: PASSWORDS.alice })
  admin = await logIn({ user: 'admin', password: PASSWORDS.admin })
})

afterAll(async () => {
  issuer.close()
  client.close()
  await broker.destroy()
  await authority.remove()
})

test('nothing is readable without a login, not on loopback either', async () => {
  expect((await api(null, 'login')).body).toEqual({ methods: ['password', 'jwt', 'token'] })
  for (const path of ['access', 'status', 'load', 'topics', 'groups', 'messages?topic=hers']) {
    for (const token of [null, alice.slice(0, -2)]) expect((await api(token, path)).status, path).toBe(401)
  }
  const wrong = await api(null, 'login', { user: 'alice', password: PASSWORDS.bob })
  expect(wrong.status).toBe(401)
  expect(await api(null, 'login', { user: 'nobody', password: PASSWORDS.bob })).toEqual(wrong)
  expect((await api(null, 'login', { user: 'admin\0admin', password: PASSWORDS.admin })).status).toBe(401)
  expect((await api(null, 'login', { user: 'alice' })).status).toBe(400)
  expect((await api(null, 'login', { user: 'alice', password: 'x'.repeat(9000) })).status).toBe(400)
})

test("a user sees only what the user's ACLs allow, whatever another has just fetched", async () => {
  expect(await topicsSeenBy(admin)).toEqual(['hers', 'hidden', 'listed'])
  expect((await api(alice, 'topics')).body).toMatchObject({
    rows: [
      { topic: 'hers', bytes: null },
      { topic: 'listed', bytes: null },
    ],
    total: 2,
    problems: ['sizes are not shown: this user may not describe the cluster'],
  })
  expect((await api(alice, 'access')).body).toMatchObject({ user: 'alice' })
  expect((await api(alice, 'messages?topic=hers')).body.messages).toMatchObject([{ value: { text: 'in hers' } }])
  for (const group of ['her-readers', 'others']) {
    await retry(async () =>
      expect((await api(admin, 'reset-offsets', { group, topic: 'hers', to: 'oldest' })).status).toBe(200),
    )
  }
  expect(((await api(alice, 'groups')).body as Page<GroupRow>).rows).toMatchObject([{ group: 'her-readers', lag: 1 }])
})

test('a denial is called one, and does not tell whether the topic exists', async () => {
  for (const path of ['status', 'load']) expect(await api(alice, path)).toEqual(denial(/may not describe the cluster/))
  for (const topic of ['hidden', 'missing']) {
    for (const path of ['partitions', 'messages', 'message', 'configs']) {
      expect(await api(alice, `${path}?topic=${topic}`), path).toEqual(denial(/may not describe/))
    }
    expect(await api(alice, 'reset-offsets', { group: 'her-readers', topic, to: 'oldest' })).toEqual(
      denial(/may not describe/),
    )
  }
  expect(await api(alice, 'messages?topic=listed')).toEqual(denial(/may not read listed/))
  expect(await api(alice, 'group?group=others')).toEqual(denial(/GROUP_AUTHORIZATION_FAILED/))
  for (const what of ['create-topic', 'delete-topic', 'alter-config']) {
    expect(await api(alice, what, { topic: 'hers', name: 'retention.ms', value: '1' }), what).toEqual(
      denial(/TOPIC_AUTHORIZATION_FAILED/),
    )
  }
})

test('the overview says what is hidden from a user who may describe the cluster', async () => {
  await createAcls(
    client,
    [Describe, DescribeConfigs].map((operation) => aclOf('bob', operation, Cluster, CLUSTER_NAME)),
  )
  const bob = await logIn({ user: 'bob', password: PASSWORDS.bob })
  expect((await api(bob, 'load')).status).toBe(200)
  expect((await api(bob, 'status')).body).toMatchObject({
    isWell: false,
    problems: [expect.stringMatching(/may not describe 4 of the topics/)],
  })
  await createAcls(client, [aclOf('bob', Describe, Topic, '*')])
  await retry(async () =>
    expect((await api(bob, 'status')).body).toMatchObject({
      isWell: true,
      advice: [expect.stringMatching(/cannot check for hanging/)],
    }),
  )
})

test('the token acts as the node', async () => {
  expect((await api(TOKEN, 'status')).body).toMatchObject({ isWell: true, advice: [] })
  expect(await topicsSeenBy(TOKEN)).toEqual(['hers', 'hidden', 'listed'])
})

test('a JWT logs its subject in, and logging out ends only that session', async () => {
  const jwt = issuer.issue('alice')
  expect((await api(null, 'login', { jwt: `${jwt.slice(0, -8)}AAAAAAAA` })).status).toBe(401)
  const session = await logIn({ jwt })
  expect((await api(session, 'access')).body.user).toBe('alice')
  expect(await topicsSeenBy(session)).toEqual(['hers', 'listed'])
  expect((await api(session, 'logout', {})).status).toBe(200)
  expect((await api(session, 'topics')).status).toBe(401)
  expect((await api(alice, 'topics')).status).toBe(200)
})

test('a session ends when its password no longer logs in', async () => {
  await setScramPassword(client, 'carol', 'her-first-password')
  const carol = await logIn({ user: 'carol', password: 'her-first-password' })
  expect(await topicsSeenBy(carol)).toEqual([])
  await setScramPassword(client, 'carol', 'her-second-password')
  expect((await api(carol, 'topics')).status).toBe(401)
  await logIn({ user: 'carol', password: 'her-second-password' })
  expect((await api(carol, 'access')).status).toBe(401)
})

test("a deleted administrator's session cannot create the account again", async () => {
  await createAcls(client, [aclOf('dora', Operation.Alter, Cluster, CLUSTER_NAME)])
  const account = { user: 'dora', password: 'her-own-password' }
  expect((await api(admin, 'add-user', account)).status).toBe(200)
  const dora = await logIn(account)
  expect((await api(dora, 'users')).status).toBe(200)
  expect((await api(admin, 'delete-user', { user: 'dora' })).status).toBe(200)
  expect((await api(dora, 'add-user', account)).status).toBe(401)
})

test('a list loses a topic as soon as its ACL is removed', async () => {
  const acl = { principal: 'User:erin', operation: 'Describe', resourceType: 'Topic', resourceName: 'hidden' }
  expect((await api(admin, 'add-acl', acl)).status).toBe(200)
  const erin = await logIn({ jwt: issuer.issue('erin') })
  expect(await topicsSeenBy(erin)).toEqual(['hidden'])
  expect((await api(admin, 'remove-acl', acl)).status).toBe(200)
  expect(await topicsSeenBy(erin)).toEqual([])
})

test('a workspace with credentials is replaced in time, however busy, and closes after its last request', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout'] })
  try {
    const workspaces = new Workspaces()
    const route = {
      address: { host: '127.0.0.1', port: broker.port },
      tls: null,
      login: { mechanism: 'OAUTHBEARER', token: 'x' },
    } as const
    const owner = { identity: 'one', user: 'alice' }
    const current = () => workspaces.use(owner, route, async (workspace) => workspace)
    const first = await current()
    const close = vi.spyOn(first.link, 'close')
    await workspaces.use(owner, route, async () => {
      vi.advanceTimersByTime(WORKSPACE_MS - 1)
      expect(await current()).toBe(first)
      vi.advanceTimersByTime(1)
      expect(await current()).not.toBe(first)
      expect(close).not.toHaveBeenCalled()
    })
    expect(close).toHaveBeenCalledOnce()
  } finally {
    vi.useRealTimers()
  }
})

test("one user's sessions end no other user's workspace", async () => {
  const workspaces = new Workspaces()
  const route = { address: { host: '127.0.0.1', port: broker.port }, tls: null, login: null }
  const use = (user: string, i: number) =>
    workspaces.use({ identity: `${user} ${i}`, user }, route, async (each) => each)
  const first = await use('bob', 0)
  for (let i = 0; i < 2 * WORKSPACES_MAX; i++) await use('eve', i)
  expect(await use('bob', 0)).toBe(first)
})

test("requests that wait for one user's quota keep no other user out", async () => {
  await createAcls(client, [aclOf('bob', Read, Topic, 'hers')])
  const bob = await logIn({ user: 'bob', password: PASSWORDS.bob })
  await setQuotas(client, { user: 'bob' }, { request_percentage: 0.0001 })
  let refusals = 0
  const flood = Array.from({ length: 40 }, async () => {
    if ((await api(bob, 'topic?topic=hers')).status === 429) refusals++
  })
  await until(() => refusals >= 20)
  expect(await topicsSeenBy(alice)).toContain('hers')
  await setQuotas(client, { user: 'bob' }, { request_percentage: null })
  await Promise.all(flood)
})
