// The console's endpoints for brokers, load, a topic's groups, users and ACLs, on three secured nodes.
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { ClusterLoad, ClusterTraffic, ConfigRow, LoggedIn } from '../../../src/apps/console/responses.ts'
import { CLUSTER_NAME, Operation, ResourceType } from '../../../src/base/model/acl.ts'
import { produceRecords } from '../../../src/client/records.ts'
import { createTopics } from '../../kit/admin.ts'
import { PASSWORDS } from '../../kit/certificates.ts'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
import { bearer, send } from '../../kit/http.ts'
import { aclOf } from '../../kit/security.ts'
import { retry } from '../../kit/until.ts'
import { SecuredCluster } from './secured-cluster.ts'

const cluster = new SecuredCluster(temporaryDirectory('console'), { 'millrace.shards': 1 })
const ca = cluster.authority.issuer.cert
const FIRST_MS = Date.now() - 3_600_000
const ACL = {
  principal: 'User:carol',
  operation: 'Read',
  resourceType: 'Topic',
  resourceName: 'ord',
  patternType: 'Prefixed',
}
type Api = Awaited<ReturnType<typeof logIn>>
let admin: Api
let alice: Api
let bob: Api

async function logIn(user: string, password: string, node = 1) {
  const call = async (path: string, body?: object, headers = {}) => {
    const options = { ca, headers, ...(body && { body: JSON.stringify(body) }) }
    const { status, text } = await send(cluster.httpPortOf(node), `/console/api/${path}`, options)
    return { status, body: JSON.parse(text) }
  }
  const { status, body } = await call('login', { user, password })
  if (status !== 200) throw new Error(`login: ${status}`)
  return (path: string, values?: object) => call(path, values, bearer((body as LoggedIn).token))
}

beforeAll(async () => {
  await cluster.startAll()
  const topics = [
    { name: 'orders', assignments: [[1], [2], [3]] },
    { name: 'other', assignments: [[1]] },
  ]
  await cluster.withClient(1, (client) => createTopics(client, topics))
  await cluster.allow(
    aclOf('alice', Operation.Read, ResourceType.Topic, 'orders'),
    aclOf('alice', Operation.Describe, ResourceType.Group, 'hers'),
    aclOf('bob', Operation.Describe, ResourceType.Cluster, CLUSTER_NAME),
  )
  for (const id of cluster.ids) {
    const records = Array.from({ length: 10 * id }, (_, i) => ({ value: `${i}`, timestampMs: FIRST_MS + 1000 * i }))
    await cluster.withClient(id, (client) => retry(() => produceRecords(client, 'orders', id - 1, records)))
  }
  admin = await logIn('admin', PASSWORDS.admin)
  alice = await logIn('alice', PASSWORDS.alice)
  bob = await logIn('bob', PASSWORDS.bob)
  for (const [group, topic] of [
    ['hers', 'orders'],
    ['hers', 'other'],
    ['theirs', 'orders'],
    ['apart', 'other'],
  ])
    await retry(
      async () => expect((await admin('reset-offsets', { group, topic, to: 'oldest' })).status).toBe(200),
      30_000,
    )
}, 90_000)

afterAll(async () => {
  await cluster.close()
  await removeDirectory(cluster.directory)
})

test("a topic's offsets are counted on all leaders, and its groups are those that the user may describe", async () => {
  expect((await alice('topic?topic=orders')).body).toEqual({
    topic: 'orders',
    partitions: 3,
    offsets: 60,
    problems: [],
  })
  const hers = { group: 'hers', topics: 1, lag: 60 }
  expect((await admin('groups?topic=orders')).body.rows).toMatchObject([hers, { group: 'theirs', lag: 60 }])
  expect((await admin('groups?topic=other')).body.rows).toMatchObject([{ group: 'apart' }, { group: 'hers', lag: 0 }])
  expect((await alice('groups?topic=orders')).body.rows).toMatchObject([hers])
})

test.each([
  ['reset-offsets', { dryrun: 'yes' }, 'dryrun is not a field: write dryRun'],
  ['reset-offsets', { 'dry-run': true }, 'dry-run is not a field: write dryRun'],
  ['reset-offsets', { dryRun: true }, 'dryRun is not one of no, yes'],
  ['reset-offsets', { Partition: 0 }, 'Partition is not a field: write partition'],
  ['reset-offsets?dry_run=yes', {}, 'dryRun belongs in the body'],
  ['delete-topic', { dryRun: 'yes' }, 'delete-topic has no dry run'],
])('%s with %j is refused, and changes nothing', async (route, fields, error) => {
  const response = await admin(route, { group: 'theirs', topic: 'orders', to: 'newest', ...fields })
  expect(response).toMatchObject({ status: 400, body: { error } })
  expect((await admin('group?group=theirs')).body.committed).toBe(0)
})

test('a preview of a reset to a time changes nothing, and the reset does what it said', async () => {
  const reset = { group: 'theirs', topic: 'orders', to: 'time', position: FIRST_MS + 15_000 }
  const partitions = [10, 15, 15].map((newOffset, partition) => ({ partition, currentOffset: 0, newOffset }))
  expect((await admin('reset-offsets', { ...reset, dryRun: 'yes' })).body).toMatchObject({ partitions })
  expect((await admin('group?group=theirs')).body.committed).toBe(0)
  expect((await admin('reset-offsets', reset)).body).toMatchObject({ partitions })
  expect((await admin('group?group=theirs')).body.committed).toBe(40)
})

test("one node shows another's load, disks and configs, without secrets", async () => {
  // On a busy machine, the first login to a node can outlast a view's timeout.
  const nodes = await retry(async () => {
    const { nodes } = (await bob('cluster-load')).body as ClusterLoad
    expect(nodes.map(({ problem }) => problem)).toEqual([null, null, null])
    return nodes
  })
  expect(nodes.map(({ node, load }) => load!.writtenRecords >= 10 * node)).toEqual([true, true, true])
  expect(new Set(nodes.map(({ load }) => load!.startedAtMs)).size).toBe(3)
  const { disks } = (await bob('broker?node=3')).body
  expect(disks).toMatchObject([{ path: cluster.dataOf(3), hasFailed: false }])
  expect(Math.min(disks[0].bytes, disks[0].replicas, disks[0].usableBytes)).toBeGreaterThan(0)
  const { report } = (await bob('broker-shards?node=3')).body
  expect(report.threads[0]).toMatchObject({ shard: 0, thread: 'shard', ranMs: expect.toSatisfy((ms) => ms > 0) })
  const configs = (await admin('broker-configs?node=3')).body as ConfigRow[]
  expect(configs.find(({ name }) => name === 'node.id')).toMatchObject({ value: '3', source: 'server.properties' })
  expect(configs.find(({ name }) => name === 'sasl.jaas.config')).toMatchObject({ value: null, isSensitive: true })
  expect(JSON.stringify(configs)).not.toContain(PASSWORDS.admin)
  expect(await admin('broker?node=9')).toMatchObject({
    status: 409,
    body: { error: expect.stringContaining('no broker 9') },
  })
  expect((await admin('broker')).status).toBe(400)
})

test('the traffic of each broker has only the topics that the user may describe', async () => {
  const recordsOf = async (api: Api) => {
    const { nodes } = (await api('traffic')).body as ClusterTraffic
    expect(nodes.map(({ problem }) => problem)).toEqual([null, null, null])
    return nodes.map(({ traffic }) => traffic!.topics.find(({ topic }) => topic === 'orders')?.inRecords)
  }
  // On a busy machine, the first login to a node can outlast a view's timeout.
  expect(await retry(() => recordsOf(admin))).toEqual([10, 20, 30])
  expect(await retry(() => recordsOf(bob))).toEqual([undefined, undefined, undefined])
})

test('every endpoint is denied to a user without the right to it', async () => {
  const denied = { status: 403, body: { isDenied: true } }
  for (const path of [
    'cluster-load',
    'traffic',
    'broker?node=2',
    'broker-shards?node=2',
    'users',
    'acls',
    'topic?topic=other',
    'groups?topic=other',
  ])
    expect(await alice(path), path).toMatchObject(denied)
  for (const path of ['broker-configs?node=2', 'quotas']) expect(await bob(path), path).toMatchObject(denied)
  await admin('add-user', { user: 'kept', password: 'x' })
  const user = { user: 'kept', password: 'y', replace: 'yes' }
  for (const [path, body] of Object.entries({
    'add-user': user,
    'delete-user': user,
    'add-acl': ACL,
    'remove-acl': ACL,
  }))
    expect(await bob(path, body), path).toMatchObject(denied)
})

test.each([1, 2, 3])(
  'node %i lists a user and an ACL as soon as it has added them, and until it has removed them',
  async (node) => {
    const api = await logIn('admin', PASSWORDS.admin, node)
    const counts = async () => [
      (await api('users?search=carol')).body.found,
      (await api('acls?search=carol')).body.found,
    ]
    expect((await api('add-user', { user: 'carol', password: 'pass wörd' })).status).toBe(200)
    expect(await counts()).toEqual([1, 0])
    expect((await api('add-user', { user: 'carol', password: 'other' })).status).toBe(409)
    expect((await api('add-acl', ACL)).status).toBe(200)
    const { rows } = (await api('acls?search=carol')).body
    expect(rows).toEqual([{ ...ACL, permission: 'Allow', host: '*' }])
    const carol = await logIn('carol', 'pass wörd', node)
    expect((await carol('topics')).body.rows).toMatchObject([{ topic: 'orders' }])
    expect((await api('remove-acl', { ...ACL, patternType: 'Literal' })).status).toBe(409)
    expect((await api('remove-acl', rows[0])).status).toBe(200)
    expect(await counts()).toEqual([1, 0])
    expect((await api('delete-user', { user: 'carol' })).status).toBe(200)
    expect(await counts()).toEqual([0, 0])
  },
)

test.each([
  ['add-acl', { ...ACL, principal: 'carol' }, 'would match nobody'],
  ['add-acl', { ...ACL, host: 'example.com' }, 'one IP address'],
  ['add-acl', { ...ACL, operation: 'ClusterAction' }, 'has no operation'],
  ['remove-acl', { ...ACL, operation: 'Any' }, 'operation is not one of'],
  ['remove-acl', { ...ACL, patternType: 'Match' }, 'patternType is not one of'],
  ['add-user', { user: 'User:carol', password: 'x' }, 'leave User: out'],
  ['add-user', { user: 'x'.repeat(40_000), password: 'x' }, 'longer than'],
])('%s refuses bad input, case %#', async (path, body, words) => {
  expect(await admin(path, body)).toEqual({ status: 400, body: { error: expect.stringContaining(words) } })
})

test.each([
  ['/console', {}, 'console/'],
  ['/', { 'x-forwarded-prefix': '/tools/kafka/' }, '/tools/kafka/console/'],
  ['/', { 'x-forwarded-prefix': '//example.com' }, 'console/'],
])('%s with %j leads to %s', async (path, headers, location) => {
  const response = await send(cluster.httpPortOf(1), path, { ca, headers: { ...headers, accept: 'text/html' } })
  expect(response.headers.location).toBe(location)
})

test('what a dead node had is unknown, also after it is fenced', async () => {
  await cluster.kill(3)
  const { body } = await retry(async () => {
    const response = await admin('broker?node=3')
    expect(response.body.isFenced).toBe(true)
    return response
  }, 30_000)
  expect(body).toMatchObject({ disks: null, problems: [expect.stringContaining('unknown')] })
  const { nodes } = (await admin('cluster-load')).body as ClusterLoad
  expect(nodes.map(({ load }) => load === null)).toEqual([false, false, true])
  expect((await admin('topic?topic=orders')).body).toMatchObject({ offsets: null, problems: [expect.any(String)] })
  expect((await admin('broker-configs?node=3')).status).toBe(502)
}, 40_000)
