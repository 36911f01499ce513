// The audit log of a broker whose own log has only errors, as the command, the console and the registry fill it.
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { ALL_OPERATIONS, CLUSTER_NAME, Operation, PatternType, ResourceType } from '../../../src/base/model/acl.ts'
import { controllerCall, LOG_OUT } from '../../../src/base/model/controller-calls.ts'
import { ACCEPT_LOSSES } from '../../../src/base/model/private-calls.ts'
import { ZERO_UUID } from '../../../src/base/model/uuid.ts'
import { deleteTopicsApi } from '../../../src/base/wire/generated/20-delete-topics.ts'
import { incrementalAlterConfigsApi } from '../../../src/base/wire/generated/44-incremental-alter-configs.ts'
import { callBroker } from '../../../src/client/admin/private-calls.ts'
import { millrace } from '../../apps/cli/millrace.ts'
import { connect, createTopics, reassign } from '../../kit/admin.ts'
import { startBroker } from '../../kit/broker-process.ts'
import { AUTHORIZER_SETTINGS, PASSWORDS, TestAuthority } from '../../kit/certificates.ts'
import { Client } from '../../kit/client.ts'
import { bearer, send } from '../../kit/http.ts'
import { requestMove } from '../../kit/log-dirs.ts'
import { freePorts } from '../../kit/ports.ts'
import { aclOf, createAcls, logIn } from '../../kit/security.ts'
import { until } from '../../kit/until.ts'
import { basic, numbered, Rest } from '../../services/registry/rest.ts'

type User = keyof typeof PASSWORDS

const authority = new TestAuthority()
const [httpPort, registryPort] = (await freePorts(2)) as [number, number]
const broker = await startBroker({
  directory: join(authority.directory, 'data'),
  shards: 2,
  settings: {
    ...authority.brokerSettings('SASL_PLAINTEXT'),
    ...AUTHORIZER_SETTINGS,
    'offsets.topic.num.partitions': 1,
    'group.initial.rebalance.delay.ms': 0,
    'millrace.log.level': 'error',
    'millrace.http.listener': `127.0.0.1:${httpPort}`,
    'millrace.schema.registry.listener': `127.0.0.1:${registryPort}`,
  },
})
const loginOf = (username: User) => ({ mechanism: 'PLAIN', username, password: PASSWORDS[username] }) as const
const admin = await connect(broker, { sasl: loginOf('admin') })
const raw = await Client.connect(broker.port)
await logIn(raw, loginOf('admin'))
const ofShop = { patternType: PatternType.Prefixed }
await createAcls(raw, [
  aclOf('alice', Operation.Read, ResourceType.Topic, 'shop.', ofShop),
  aclOf('alice', Operation.Write, ResourceType.Topic, 'shop.', ofShop),
  aclOf('alice', ALL_OPERATIONS, ResourceType.Group, 'shop.', ofShop),
  aclOf('bob', Operation.Describe, ResourceType.Cluster, CLUSTER_NAME),
  aclOf('bob', Operation.Describe, ResourceType.Topic, 'shop.', ofShop),
])
await createTopics(admin, [
  { name: 'shop.orders', partitions: 1 },
  { name: 'payroll', partitions: 1 },
])

afterAll(async () => {
  admin.close()
  raw.close()
  await broker.kill()
  await authority.remove()
})

function run(user: User, line: string, input: string[] = []) {
  const settings = Object.entries(authority.clientSettings('SASL_PLAINTEXT', user)).map((each) => each.join('='))
  return millrace(`${line} --command-config ${authority.write(settings.join('\n'))}`, `127.0.0.1:${broker.port}`, {
    input,
  })
}

function linesOf(user: User): Record<string, unknown>[] {
  const whole = broker.log.split('\n').slice(0, -1)
  return whole.filter((line) => line.includes(`"principal":"User:${user}"`)).map((line) => JSON.parse(line))
}

function logged(user: User, api: string, outcome: string, item: string): Promise<void> {
  const has = () =>
    linesOf(user).some((line) => line.api === api && line.outcome === outcome && `${line.items}`.includes(item))
  return until(has, 5000, `${user} ${api} ${outcome} ${item}`)
}

async function consoleOf(user: User) {
  const call = (path: string, body?: object, headers = {}) =>
    send(httpPort, `/console/api/${path}`, { headers, ...(body && { body: JSON.stringify(body) }) })
  const { token } = JSON.parse((await call('login', { user, password: PASSWORDS[user] })).text)
  return async (path: string, body?: object) => (await call(path, body, bearer(token))).status
}

test("a tenant's ordinary commands and views leave no denial, and a command that is refused leaves one", async () => {
  const lines = ['consume shop.orders -e --group shop.g', 'group list', 'group describe shop.g', 'transaction list']
  for (const line of ['produce shop.orders', ...lines, 'topic describe shop.orders'])
    expect((await run('alice', line, ['a\nb\n']))[0], line).toBe('exit 0')
  const view = await consoleOf('alice')
  for (const path of ['topics', 'groups', 'group?group=shop.g']) expect(await view(path)).toBe(200)

  expect((await run('alice', 'status'))[0]).toBe('exit 1')
  const denials = () => linesOf('alice').filter(({ level }) => level === 'warn')
  await until(() => denials().some(({ resource }) => resource === CLUSTER_NAME))
  expect(denials()).toMatchObject([{ operation: 'Describe', resource: CLUSTER_NAME }])
})

test('changes on the control thread and on shards have their items and outcomes', async () => {
  await run('admin', 'topic delete-records shop.orders --before 1')
  await logged('admin', 'DeleteRecords', 'done', 'shop.orders-0: records before 1')
  await run('alice', 'group reset-offsets shop.g --topic shop.orders --to-offset 1')
  await logged('alice', 'OffsetCommit', 'done', 'shop.orders-0 to 1 for shop.g')
  await run('alice', 'group delete shop.g')
  await logged('alice', 'DeleteGroups', 'done', 'shop.g')
  await reassign(admin, 'payroll', [1])
  await logged('admin', 'AlterPartitionReassignments', 'done', 'payroll-0 to brokers 1')
  await requestMove(admin, 'payroll', '/nowhere')
  await logged('admin', 'AlterReplicaLogDirs', 'failed', 'payroll-0 to /nowhere')
  await run('admin', 'config set --topic payroll retention.ms=7654321')
  await logged('admin', 'IncrementalAlterConfigs', 'done', 'topic payroll: retention.ms')
  expect(broker.log).not.toContain('7654321')
})

test('a private call is logged under its own name, and a denied one as denied', async () => {
  const losses = [{ topic: 'payroll', partition: 0, missingCount: 1 }]
  await callBroker(admin, ACCEPT_LOSSES, { losses })
  await logged('admin', 'acceptLosses', 'failed', '"payroll"')
  const bob = await connect(broker, { sasl: loginOf('bob') })
  await expect(callBroker(bob, ACCEPT_LOSSES, { losses }).finally(() => bob.close())).rejects.toThrow()
  await logged('bob', 'acceptLosses', 'denied', '"payroll"')
  expect(broker.log).not.toContain('DescribeProducers')
})

test('a dry run is no change, and a call cannot pass for one', async () => {
  const creations = () => linesOf('admin').filter(({ api }) => api === 'CreateTopics')
  const before = creations()
  await run('admin', 'topic create only-tried --dry-run')
  await admin.request(incrementalAlterConfigsApi, {
    ...controllerCall(LOG_OUT, { principals: ['User:eve'] }),
    validateOnly: true,
  })
  await logged('admin', 'logOut', 'done', 'User:eve')
  expect(creations()).toEqual(before)
})

test('neither many items nor many refused requests hide a change', async () => {
  const names = Array.from({ length: 45 }, (_, i) => `many-${i}`)
  await createTopics(
    admin,
    names.map((name) => ({ name, partitions: 1 })),
  )
  const remove = (all: string[]) =>
    raw.call(deleteTopicsApi, {
      topics: all.map((name) => ({ name, topicId: ZERO_UUID })),
      topicNames: all,
      timeoutMs: 10_000,
    })
  await Promise.all(Array.from({ length: 300 }, () => remove(['none'])))
  await remove(['none', ...names])
  await logged('admin', 'DeleteTopics', 'done', 'many-44')
  const deleted = () =>
    linesOf('admin').flatMap(({ api, outcome, items }) => (api === 'DeleteTopics' && outcome === 'done' ? items : []))
  await until(() => deleted().length === names.length)
})

test('the registry and the console log their changes and denials, without values', async () => {
  const registry = new Rest(`http://127.0.0.1:${registryPort}`, { headers: basic('alice', PASSWORDS.alice) })
  const { id } = await registry.register('shop.orders-value', numbered(1))
  await logged(
    'alice',
    'SchemaRegistry',
    'done',
    `/subjects/shop.orders-value/versions: {"subject":"shop.orders-value","version":1,"id":${id}}`,
  )
  await registry.call('DELETE /subjects/shop.orders-value')
  await logged('alice', 'SchemaRegistry', 'denied', 'DELETE /subjects/shop.orders-value')

  const call = await consoleOf('alice')
  expect(await call('acls')).toBe(403)
  await logged('alice', 'Console', 'denied', 'GET acls')
  expect(await call('add-user', { user: 'eve', password: 'a-secret' })).toBe(403)
  await logged('alice', 'Console', 'denied', 'POST add-user user=eve')
  expect(await (await consoleOf('admin'))('produce', { topic: 'payroll', value: 'a-secret' })).toBe(200)
  await logged('admin', 'Console', 'done', 'POST produce topic=payroll')
  expect(broker.log).not.toContain('a-secret')
})
