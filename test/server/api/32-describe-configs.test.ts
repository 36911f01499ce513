import { expect, test } from 'vitest'
import { describeSettings } from '../../../src/base/config/describe.ts'
import { loadSettings } from '../../../src/base/config/settings.ts'
import { topicConfigs } from '../../../src/base/config/topic-configs.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import {
  type DescribeConfigsRequest,
  type DescribeConfigsResource,
  describeConfigsApi,
} from '../../../src/base/wire/generated/32-describe-configs.ts'
import { describeConfigs } from '../../../src/server/api/32-describe-configs.ts'
import type { BrokerConfig } from '../../../src/server/api/broker-config.ts'
import { brokerRecord, configRecord, partitionRecord, topicRecord } from '../../cluster/metadata/records.ts'
import { client, controlContext, imageOf, versionsOf } from './harness.ts'

const call = client(describeConfigs)

const brokerConfig = (name: string, value: string | null, change: Partial<BrokerConfig> = {}): BrokerConfig => ({
  name,
  value,
  type: 'LONG',
  isDefault: false,
  isReadOnly: true,
  isSensitive: false,
  documentation: `about ${name}`,
  ...change,
})

const brokerConfigs = [
  brokerConfig('log.retention.ms', null, { isDefault: true }),
  brokerConfig('log.retention.hours', '2', { type: 'INT' }),
  brokerConfig('log.segment.bytes', '1073741824', { type: 'INT', isDefault: true }),
  brokerConfig('log.cleanup.policy', 'delete', { type: 'LIST', isDefault: true }),
  brokerConfig('ssl.key.password', 'hunter2', { type: 'PASSWORD', isSensitive: true }),
]

const image = imageOf(
  brokerRecord(1),
  topicRecord('t', 1),
  partitionRecord(1, 0),
  configRecord('t', 'cleanup.policy', 'compact'),
)

function send(resources: Partial<DescribeConfigsResource>[], change: Partial<DescribeConfigsRequest> = {}) {
  const defaults = { resourceType: 2, resourceName: 't', configurationKeys: null }
  return {
    resources: resources.map((each) => ({ ...defaults, ...each })),
    includeSynonyms: false,
    includeDocumentation: false,
    ...change,
  }
}

test.each(versionsOf(describeConfigsApi))("v%i: a topic's configs and their sources", async (version) => {
  const context = await controlContext({ image, brokerConfigs })
  const request = send([{}], { includeSynonyms: true, includeDocumentation: true })
  const [result] = (await call(version, request, context)).results
  expect(result).toMatchObject({ errorCode: 0, resourceType: 2, resourceName: 't' })
  expect(result!.configs).toHaveLength([...topicConfigs.values()].filter(({ isInternal }) => !isInternal).length)
  const config = (name: string) => result!.configs.find((each) => each.name === name)!
  expect(config('cleanup.policy')).toMatchObject({ value: 'compact', configSource: 1, readOnly: false })
  expect(config('cleanup.policy').synonyms).toEqual([
    { name: 'cleanup.policy', value: 'compact', source: 1 },
    { name: 'log.cleanup.policy', value: 'delete', source: 5 },
  ])
  expect(config('retention.ms')).toMatchObject({
    value: '7200000',
    configSource: 4,
    synonyms: [
      { name: 'log.retention.hours', value: '2', source: 4 },
      { name: 'log.retention.hours', value: '168', source: 5 },
    ],
  })
  expect(config('segment.bytes')).toMatchObject({
    value: '1073741824',
    configSource: 5,
    synonyms: [{ name: 'log.segment.bytes', value: '1073741824', source: 5 }],
  })
  expect(config('millrace.durability')).toMatchObject({ value: 'durable', configSource: 5, synonyms: [] })
  expect(config('retention.ms').configType).toBe(version >= 3 ? 5 : 0)
  expect(config('cleanup.policy').configType).toBe(version >= 3 ? 7 : 0)
  expect(config('retention.ms').documentation).toBe(version >= 3 ? topicConfigs.get('retention.ms')!.documentation : '')
})

test('broker settings are the defaults of topic configs, and are listed as synonyms', async () => {
  const given = [
    'log.flush.interval.messages= 10000 ',
    'log.roll.jitter.hours=+1',
    'log.preallocate=True',
    'log.retention.ms=-5',
  ]
  const { settings } = loadSettings({ overrides: given })
  const context = await controlContext({ image, brokerConfigs: describeSettings(settings) })
  const resources = [{}, { resourceType: 4, resourceName: '1' }]
  const [topic, broker] = (await call(4, send(resources, { includeSynonyms: true }), context)).results
  const config = (result: typeof topic, name: string) => result!.configs.find((each) => each.name === name)!
  // Apache Kafka 4.3.1 responds in this way with these settings.
  expect(config(topic, 'flush.messages')).toMatchObject({ value: '10000', configSource: 4 })
  expect(config(topic, 'segment.jitter.ms')).toMatchObject({ value: '3600000', configSource: 4 })
  expect(config(topic, 'preallocate')).toMatchObject({ value: 'true', configSource: 4 })
  expect(config(topic, 'retention.ms')).toMatchObject({ value: '-1', configSource: 4 })
  expect(config(broker, 'log.flush.interval.messages')).toMatchObject({ value: '10000', configSource: 4 })
  expect(config(broker, 'log.preallocate')).toMatchObject({ value: 'true', configSource: 4 })
  expect(config(broker, 'log.retention.ms')).toMatchObject({ value: '-5', configSource: 4 })
  // The first of its two names has no default.
  expect(config(topic, 'flush.ms').synonyms).toEqual([
    { name: 'log.flush.scheduler.interval.ms', value: '9223372036854775807', source: 5 },
  ])
  expect(config(topic, 'follower.replication.throttled.replicas').synonyms).toEqual([])
})

test('a topic config that is stored as typed is returned in canonical form', async () => {
  const typed = imageOf(
    brokerRecord(1),
    topicRecord('t', 1),
    partitionRecord(1, 0),
    configRecord('t', 'retention.ms', ' 7000 '),
    configRecord('t', 'cleanup.policy', 'compact, delete'),
  )
  const context = await controlContext({ image: typed, brokerConfigs })
  const [result] = (await call(4, send([{}], { includeSynonyms: true }), context)).results
  const config = (name: string) => result!.configs.find((each) => each.name === name)!
  expect(config('retention.ms')).toMatchObject({
    value: '7000',
    synonyms: [{ value: '7000' }, { value: '2' }, { value: '168' }],
  })
  expect(config('cleanup.policy').value).toBe('compact,delete')
})

test('client metrics subscriptions have defaults, and need a name, as groups do', async () => {
  const context = await controlContext({ image, brokerConfigs })
  const resources = [
    { resourceType: 16, resourceName: 'some' },
    { resourceType: 16, resourceName: '' },
    { resourceType: 32, resourceName: '' },
  ]
  const { results } = await call(4, send(resources), context)
  expect(results.map(({ errorCode, configs }) => [errorCode, configs.map(({ value }) => value)])).toEqual([
    [0, ['', '300000', '']],
    [ErrorCode.InvalidRequest, []],
    [ErrorCode.InvalidRequest, []],
  ])
})

test('synonyms and documentation are included only on request', async () => {
  const context = await controlContext({ image, brokerConfigs })
  const [result] = (await call(4, send([{}]), context)).results
  for (const { synonyms, documentation } of result!.configs) expect([synonyms, documentation]).toEqual([[], null])
})

test('keys select configs; null and an empty list select all', async () => {
  const context = await controlContext({ image, brokerConfigs })
  const names = async (configurationKeys: string[] | null) =>
    (await call(4, send([{ configurationKeys }]), context)).results[0]!.configs.map(({ name }) => name)
  expect(await names(['retention.ms', 'nope'])).toEqual(['retention.ms'])
  expect((await names([])).length).toBe((await names(null)).length)
})

test("cluster-wide defaults that Kafka's tools have stored are returned", async () => {
  const stored = (name: string, value: string, resourceName = '') =>
    ({ type: 'ConfigRecord', resourceType: 4, resourceName, name, value }) as const
  const withDefaults = imageOf(
    brokerRecord(1),
    stored('log.retention.ms', '-1'),
    stored('ssl.key.password', 'hunter2'),
    stored('log.retention.hours', '9', '1'),
    stored('leader.replication.throttled.rate', '1000', '1'),
  )
  const context = await controlContext({ image: withDefaults, brokerConfigs })
  const [result] = (await call(4, send([{ resourceType: 4, resourceName: '' }]), context)).results
  expect(result!.configs.map(({ name, value, configSource }) => [name, value, configSource])).toEqual([
    ['log.retention.ms', '-1', 3],
    ['ssl.key.password', null, 3],
  ])
  const [own] = (await call(4, send([{ resourceType: 4, resourceName: '1' }]), context)).results
  expect(own!.configs.map(({ name, value, configSource }) => [name, value, configSource]).slice(0, 3)).toEqual([
    ['log.retention.hours', '9', 2],
    ['leader.replication.throttled.rate', '1000', 2],
    ['log.retention.ms', '-1', 3],
  ])
  expect(own!.configs).toHaveLength(brokerConfigs.length + 1)
})

test("the broker's configs are returned, without sensitive values", async () => {
  const context = await controlContext({ image, brokerConfigs })
  const [result] = (await call(4, send([{ resourceType: 4, resourceName: '1' }], { includeSynonyms: true }), context))
    .results
  expect(
    result!.configs.map(({ name, value, configSource, readOnly, configType }) => [
      name,
      value,
      configSource,
      readOnly,
      configType,
    ]),
  ).toEqual([
    ['log.retention.ms', null, 5, true, 5],
    ['log.retention.hours', '2', 4, true, 3],
    ['log.segment.bytes', '1073741824', 5, true, 3],
    ['log.cleanup.policy', 'delete', 5, true, 7],
    ['ssl.key.password', null, 4, true, 9],
  ])
  expect(JSON.stringify(result)).not.toContain('hunter2')
})

test('resources are returned in order, once each, with their own errors', async () => {
  const context = await controlContext({ image, brokerConfigs })
  const response = await call(
    4,
    send([
      { resourceName: 'nope' },
      { resourceName: 'a b' },
      {},
      { resourceType: 4, resourceName: '2' },
      { resourceType: 4, resourceName: 'one' },
      { resourceType: 4, resourceName: '' },
      { resourceType: 77, resourceName: 'x' },
      {},
    ]),
    context,
  )
  expect(response.results.map(({ resourceName, errorCode }) => [resourceName, errorCode])).toEqual([
    ['nope', ErrorCode.UnknownTopicOrPartition],
    ['a b', ErrorCode.InvalidTopicException],
    ['t', 0],
    ['2', ErrorCode.InvalidRequest],
    ['one', ErrorCode.InvalidRequest],
    ['', 0],
    ['x', ErrorCode.InvalidRequest],
  ])
})
