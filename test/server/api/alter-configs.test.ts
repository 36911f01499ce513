import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { type AlterableConfig, alterConfigsApi } from '../../../src/base/wire/generated/33-alter-configs.ts'
import {
  type IncrementallyAlterableConfig,
  incrementalAlterConfigsApi,
} from '../../../src/base/wire/generated/44-incremental-alter-configs.ts'
import { alterConfigs } from '../../../src/server/api/33-alter-configs.ts'
import { incrementalAlterConfigs } from '../../../src/server/api/44-incremental-alter-configs.ts'
import { brokerRecord } from '../../cluster/metadata/records.ts'
import { client, controlContext, imageOf, versionsOf } from './harness.ts'

const alterWhole = client(alterConfigs)
const alterSingle = client(incrementalAlterConfigs)

const SET = 0
const DELETE = 1
const APPEND = 2
const TOPIC = 2
const BROKER = 4
const BROKER_LOGGER = 8
const CLIENT_METRICS = 16
const GROUP = 32

async function contextWithTopic() {
  const context = await controlContext()
  const topic = { name: 't', topicId: context.newUuid(), partitionCount: 1, replicationFactor: 1, assignments: [] }
  await context.submit('create-topics', {
    topics: [{ ...topic, configs: [{ name: 'retention.ms', value: '5' }] }],
    validateOnly: false,
  })
  const own = () => Object.fromEntries(context.image.configs.ofTopic('t') ?? [])
  return { context, own }
}

const change = (
  name: string,
  value: string | null,
  configOperation = SET,
): IncrementallyAlterableConfig & AlterableConfig => ({ name, configOperation: configOperation!, value })

test.each(versionsOf(incrementalAlterConfigsApi))('v%i: single configs of a topic', async (version) => {
  const { context, own } = await contextWithTopic()
  const request = (configs: IncrementallyAlterableConfig[], validateOnly = false) => ({
    resources: [{ resourceType: TOPIC!, resourceName: 't', configs }],
    validateOnly,
  })
  const changes = [change('segment.ms', '7'), change('cleanup.policy', 'compact', APPEND)]
  expect(await alterSingle(version, request(changes, true), context)).toEqual({
    throttleTimeMs: 0,
    responses: [{ errorCode: 0, errorMessage: null, resourceType: TOPIC, resourceName: 't' }],
  })
  expect(own()).toEqual({ 'retention.ms': '5' })
  await alterSingle(version, request(changes), context)
  expect(own()).toEqual({ 'retention.ms': '5', 'segment.ms': '7', 'cleanup.policy': 'delete,compact' })
  await alterSingle(version, request([change('retention.ms', null, DELETE)]), context)
  expect(own()).toEqual({ 'segment.ms': '7', 'cleanup.policy': 'delete,compact' })
})

test('the old request ends a protection from deletion only if it names it', async () => {
  const { context, own } = await contextWithTopic()
  const replace = (config: AlterableConfig) =>
    alterWhole(
      2,
      { resources: [{ resourceType: TOPIC, resourceName: 't', configs: [config] }], validateOnly: false },
      context,
    )
  await replace(change('millrace.deletion.protected', 'true'))
  await replace(change('segment.ms', '7'))
  expect(own()).toEqual({ 'millrace.deletion.protected': 'true', 'segment.ms': '7' })
  await replace(change('millrace.deletion.protected', 'false'))
  expect(own()).toEqual({ 'millrace.deletion.protected': 'false' })
})

test.each(versionsOf(alterConfigsApi))('v%i: the whole configuration of a topic', async (version) => {
  const { context, own } = await contextWithTopic()
  const resources = [{ resourceType: TOPIC!, resourceName: 't', configs: [change('segment.ms', '7')] }]
  expect(await alterWhole(version, { resources, validateOnly: true }, context)).toEqual({
    throttleTimeMs: 0,
    responses: [{ errorCode: 0, errorMessage: null, resourceType: TOPIC, resourceName: 't' }],
  })
  expect(own()).toEqual({ 'retention.ms': '5' })
  await alterWhole(version, { resources, validateOnly: false }, context)
  expect(own()).toEqual({ 'segment.ms': '7' })
})

const rejected = ErrorCode.InvalidRequest
test.each([
  ['a null', TOPIC, 't', [change('segment.ms', null)], rejected, 'Null value not supported for : segment.ms'],
  ['a key twice', TOPIC, 't', [change('a', 'b'), change('a', 'c')], rejected, 'Error due to duplicate config keys'],
  ['an unheard-of operation', TOPIC, 't', [change('segment.ms', '7', 4)], rejected, 'Unknown operations type 4'],
  ['a value', TOPIC, 't', [change('segment.ms', 'x')], ErrorCode.InvalidConfig, /Invalid value x/],
  ['a topic', TOPIC, 'u', [], ErrorCode.UnknownTopicOrPartition, "The topic 'u' does not exist."],
  [
    'this broker',
    BROKER,
    '1',
    [change('log.dirs', '/')],
    rejected,
    /^Cannot update these configs dynamically.*log.dirs$/,
  ],
  ['all brokers', BROKER, '', [change('num.partitions', '9')], rejected, /^Cannot update these configs dynamically/],
  ['another broker', BROKER, '2', [], rejected, 'Unexpected broker id, expected 1, but received 2'],
  ['no broker', BROKER, 'one', [], rejected, 'Node id must be an integer, but it is: one'],
  ['a logger', BROKER_LOGGER, '1', [change('kafka', 'DEBUG')], ErrorCode.InvalidConfig, 'no logger kafka'],
  ['a log level', BROKER_LOGGER, '1', [change('root', 'LOUD')], ErrorCode.InvalidConfig, 'none of TRACE, DEBUG'],
  ['no log level', BROKER_LOGGER, '1', [change('root', null, DELETE)], rejected, 'can only be set'],
  ["another node's logger", BROKER_LOGGER, '2', [change('root', 'DEBUG')], rejected, 'This is node 1'],
  ['client metrics', CLIENT_METRICS, 'm', [change('metric', '*')], rejected, /^Unknown client metrics configuration/],
  ['nameless client metrics', CLIENT_METRICS, '', [], rejected, "Subscription name can't be empty"],
  ['a group', GROUP, 'g', [change('a', '1')], ErrorCode.InvalidConfig, 'Unknown group config name: a'],
  ['a nameless group', GROUP, '', [], rejected, 'Default group resources are not allowed.'],
  ['an unknown type', 77, 'x', [], rejected, 'Unknown resource type 77'],
])('an invalid change is rejected: %s', async (_, resourceType, resourceName, configs, errorCode, words) => {
  const { context, own } = await contextWithTopic()
  const resources = [{ resourceType: resourceType!, resourceName, configs }]
  const { responses } = await alterSingle(1, { resources, validateOnly: false }, context)
  expect(responses).toEqual([{ errorCode, errorMessage: expect.stringMatching(words), resourceType, resourceName }])
  expect(own()).toEqual({ 'retention.ms': '5' })
})

test('a logger changes only with AlterConfigs on the cluster, and not in a trial', async () => {
  const levels: string[] = []
  const context = await controlContext({ logLevel: { current: 'info', set: (level) => levels.push(level) } })
  const resources = [{ resourceType: BROKER_LOGGER, resourceName: '1', configs: [change('root', 'DEBUG')] }]
  const authorizer = { ...context.authorizer, allows: () => false }
  const denied = await alterSingle(1, { resources, validateOnly: false }, { ...context, authorizer })
  expect(denied.responses).toMatchObject([{ errorCode: ErrorCode.ClusterAuthorizationFailed }])
  await alterSingle(1, { resources, validateOnly: true }, context)
  expect(levels).toEqual([])
  await alterSingle(1, { resources, validateOnly: false }, context)
  expect(levels).toEqual(['debug'])
})

test('a config that is not set may be deleted from any resource', async () => {
  const { context } = await contextWithTopic()
  const of = (resourceType: number, resourceName: string) => ({
    resourceType,
    resourceName,
    configs: [change('no.such.config', null, DELETE)],
  })
  const resources = [of(TOPIC!, 't'), of(BROKER!, '1'), of(BROKER!, ''), of(CLIENT_METRICS!, 'm'), of(GROUP!, 'g')]
  const { responses } = await alterSingle(1, { resources, validateOnly: false }, context)
  expect(responses.map(({ errorCode }) => errorCode)).toEqual([0, 0, 0, 0, 0])
})

test('the active controller accepts the configs of every registered broker', async () => {
  const context = { ...(await controlContext()), image: imageOf(brokerRecord(1), brokerRecord(2)) }
  const resource = { resourceType: BROKER!, resourceName: '2' }
  const send = async (config: IncrementallyAlterableConfig) =>
    (await alterSingle(1, { resources: [{ ...resource, configs: [config] }], validateOnly: false }, context)).responses
  expect(await send(change('log.retention.ms', null, DELETE))).toMatchObject([{ errorCode: 0 }])
  expect(await send(change('num.partitions', '1'))).toMatchObject([
    { errorMessage: expect.stringContaining('they are read when the broker starts') },
  ])
})

test('a duplicate resource gets one error; the others are altered', async () => {
  const { context, own } = await contextWithTopic()
  const once = { resourceType: TOPIC!, resourceName: 't', configs: [change('segment.ms', '7')] }
  const twice = { resourceType: TOPIC!, resourceName: 'u', configs: [] }
  const { responses } = await alterSingle(1, { resources: [twice, once, twice], validateOnly: false }, context)
  expect(responses).toMatchObject([
    { resourceName: 'u', errorCode: ErrorCode.InvalidRequest, errorMessage: 'Each resource must appear at most once.' },
    { resourceName: 't', errorCode: 0 },
  ])
  expect(own()).toEqual({ 'retention.ms': '5', 'segment.ms': '7' })
})
