// Consumer groups (KIP-848) on a broker with two shards: over sockets, through a kill, and in the command's output.
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import { describeConfigsApi } from '../../src/base/wire/generated/32-describe-configs.ts'
import { incrementalAlterConfigsApi } from '../../src/base/wire/generated/44-incremental-alter-configs.ts'
import { type BrokerProcess, millraceCommand, startBroker } from '../kit/broker-process.ts'
import { Client, createTopic } from '../kit/client.ts'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { findCoordinators } from '../kit/group-client.ts'
import { freePort } from '../kit/ports.ts'
import { run } from '../kit/run.ts'
import { isBalanced, ScriptedMember } from '../kit/scripted-member.ts'
import { retry, until } from '../kit/until.ts'

const base = temporaryDirectory('consumer-groups')
const port = await freePort()
const settings = {
  listeners: `PLAINTEXT://127.0.0.1:${port}`,
  'group.consumer.min.heartbeat.interval.ms': 100,
  'offsets.topic.num.partitions': 4,
}
const start = () => startBroker({ directory: join(base, 'data'), shards: 2, settings })
const connect = () => retry(() => Client.connect(port))
const millrace = (words: string) => run(millraceCommand([...words.split(' '), '--bootstrap', `127.0.0.1:${port}`]))
let broker: BrokerProcess
let admin: Client

beforeAll(async () => {
  broker = await start()
  admin = await connect()
  await createTopic(admin, 'orders', 6)
  await until(async () => (await findCoordinators(admin, ['readers'])).coordinators[0]!.errorCode === 0)
})

afterAll(async () => {
  await broker.kill()
  await removeDirectory(base)
})

test("a group's configs need no group, and stay within the broker's bounds", async () => {
  const resource = { resourceType: 32, resourceName: 'readers' }
  const set = async (name: string, value: string) => {
    const resources = [{ ...resource, configs: [{ name, value, configOperation: 0 }] }]
    return (await admin.call(incrementalAlterConfigsApi, { resources, validateOnly: false })).responses[0]!.errorCode
  }
  expect([await set('consumer.heartbeat.interval.ms', '99'), await set('consumer.session.timeout.ms', 'long')]).toEqual(
    [ErrorCode.InvalidConfig, ErrorCode.InvalidConfig],
  )
  expect([
    await set('consumer.heartbeat.interval.ms', '200'),
    await set('consumer.assignment.interval.ms', '0'),
  ]).toEqual([0, 0])
  const resources = [{ ...resource, configurationKeys: null }]
  const { results } = await admin.call(describeConfigsApi, {
    resources,
    includeSynonyms: false,
    includeDocumentation: false,
  })
  expect(results[0]!.configs.slice(0, 3).map(({ value, configSource }) => [value, configSource])).toEqual([
    ['45000', 5],
    ['200', 8],
    ['0', 8],
  ])
})

test('members keep their epochs through a kill of the broker, and the command names the one that has joined', async () => {
  const join = (memberId: string, subscription: object) =>
    new ScriptedMember(connect, { groupId: 'readers', memberId, ...subscription })
  const members = [join('a', { subscribedTopicNames: ['orders'] }), join('b', { subscribedTopicRegex: 'ord.*' })]
  await until(() => isBalanced(members, 6) && members[0]!.epoch === members[1]!.epoch)
  const { epoch } = members[0]!
  await broker.kill()
  const before = members.map(({ heartbeats }) => heartbeats)
  broker = await start()
  await until(() => members.every(({ heartbeats }, i) => heartbeats > before[i]! + 1))
  expect(members.map((member) => [member.epoch, member.failure])).toEqual([
    [epoch, null],
    [epoch, null],
  ])

  members.push(join('c', { subscribedTopicNames: ['orders'] }))
  await until(() => isBalanced(members, 6))
  expect(JSON.parse((await millrace('group history readers --json')).stdout)).toMatchObject([
    { cause: 'join', member: { memberId: 'c', host: '127.0.0.1' }, epoch: epoch + 1, movedPartitions: 2 },
  ])
  const [described] = JSON.parse((await millrace('group describe readers --json')).stdout)
  expect([described.protocol, described.members.length, described.offsets.length]).toEqual(['uniform', 3, 6])
  expect((await millrace('group reset-offsets readers --topic orders --to-earliest')).stderr).toMatch(
    'when all of its members have left',
  )
  await Promise.all(members.map((member) => member.end()))
})
