import { expect, test } from 'vitest'
import { topicConfigs } from '../../../src/base/config/topic-configs.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { ZERO_UUID } from '../../../src/base/model/uuid.ts'
import { type CreatableTopic, createTopicsApi } from '../../../src/base/wire/generated/19-create-topics.ts'
import { deleteTopicsApi } from '../../../src/base/wire/generated/20-delete-topics.ts'
import { createPartitionsApi } from '../../../src/base/wire/generated/37-create-partitions.ts'
import { createTopics } from '../../../src/server/api/19-create-topics.ts'
import { deleteTopics } from '../../../src/server/api/20-delete-topics.ts'
import { createPartitions } from '../../../src/server/api/37-create-partitions.ts'
import { autoCreateTopics } from '../../../src/server/api/auto-create-topics.ts'
import { client, controlContext, versionsOf } from './harness.ts'

const create = client(createTopics)
const remove = client(deleteTopics)
const grow = client(createPartitions)

const topic = (name: string, change: Partial<CreatableTopic> = {}): CreatableTopic => ({
  name,
  numPartitions: 1,
  replicationFactor: 1,
  assignments: [],
  configs: [],
  ...change,
})
const request = (...topics: CreatableTopic[]) => ({ topics, timeoutMs: 1000, validateOnly: false })

test.each(versionsOf(createTopicsApi))('create topics v%i', async (version) => {
  const context = await controlContext()
  const configs = [{ name: 'retention.ms', value: '5' }]
  const response = await create(
    version,
    request(topic('a', { configs }), topic('a b'), topic('c', { numPartitions: -1 })),
    context,
  )
  expect(response.topics.map(({ name, errorCode }) => [name, errorCode])).toEqual([
    ['a', 0],
    ['a b', ErrorCode.InvalidTopicException],
    ['c', 0],
  ])
  expect(response.topics[1]!.errorMessage).toContain("'a b' contains")
  expect(context.image.topics.byName('c')!.partitions).toHaveLength(3)
  const [first] = response.topics
  expect(first!.topicId).toBe(version >= 7 ? context.image.topics.byName('a')!.topicId : ZERO_UUID)
  if (version >= 5) {
    expect(first).toMatchObject({ numPartitions: 1, replicationFactor: 1 })
    expect(first!.configs).toHaveLength([...topicConfigs.values()].filter(({ isInternal }) => !isInternal).length)
    expect(first!.configs!.find(({ name }) => name === 'retention.ms')).toMatchObject({ value: '5', configSource: 1 })
  }
})

test('validateOnly creates nothing, and returns no id', async () => {
  const context = await controlContext()
  const response = await create(7, { ...request(topic('a')), validateOnly: true }, context)
  expect(response.topics[0]).toMatchObject({ errorCode: 0, topicId: ZERO_UUID, numPartitions: 1 })
  expect(context.image.topics.count).toBe(0)
})

test('an error message is short enough for a non-flexible string', async () => {
  const context = await controlContext()
  for (const version of [2, 7]) {
    const response = await create(version, request(topic('x'.repeat(32_000))), context)
    expect(response.topics[0]!.errorMessage!.length).toBeLessThan(5000)
  }
})

test.each(versionsOf(deleteTopicsApi))('delete topics v%i', async (version) => {
  const context = await controlContext()
  await create(7, request(topic('a'), topic('b')), context)
  const idOfB = context.image.topics.byName('b')!.topicId
  const topics = [
    { name: 'a', topicId: ZERO_UUID },
    { name: null, topicId: idOfB },
    { name: 'nope', topicId: ZERO_UUID },
  ]
  const response = await remove(version, { topics, topicNames: ['a', 'b', 'nope'], timeoutMs: 1000 }, context)
  expect(response.responses.map(({ name, errorCode }) => [name, errorCode])).toEqual([
    ['a', 0],
    ['b', 0],
    ['nope', ErrorCode.UnknownTopicOrPartition],
  ])
  if (version >= 6) expect(response.responses[1]!.topicId).toBe(idOfB)
  expect(context.image.topics.count).toBe(0)
})

const PROTECTED = 'millrace.deletion.protected'
const protectedIf = (value: string) => ({ configs: [{ name: PROTECTED, value }] })

test.each(versionsOf(deleteTopicsApi))('v%i spares only the protected topics, and says why', async (version) => {
  const warnings: string[] = []
  const context = await controlContext({ warn: (message) => warnings.push(message) })
  const names = ['a', 'b', 'c']
  await create(7, request(topic('a', protectedIf('true')), topic('b', protectedIf(' TRUE')), topic('c')), context)
  const topics = [
    { name: 'a', topicId: ZERO_UUID },
    { name: null, topicId: context.image.topics.byName('b')!.topicId },
    { name: 'c', topicId: ZERO_UUID },
  ]
  const { responses } = await remove(version, { topics, topicNames: names, timeoutMs: 1000 }, context)
  expect(responses.map(({ errorCode }) => errorCode)).toEqual([ErrorCode.PolicyViolation, ErrorCode.PolicyViolation, 0])
  expect(version < 5 ? warnings[1] : responses[1]!.errorMessage).toContain(`b has ${PROTECTED}=true`)
  expect(names.filter((name) => context.image.topics.byName(name))).toEqual(['a', 'b'])
})

test('the default protects new topics for good, except internal ones and those that decline it', async () => {
  const context = await controlContext()
  const replaceDefaults = (...values: string[]) => {
    const changes = values.map((value) => ({ name: `${PROTECTED}.default`, operation: 'set' as const, value }))
    return context.submit('alter-broker-configs', {
      brokers: [{ name: '', changes }],
      isWhole: true,
      validateOnly: false,
    })
  }
  await create(7, request(topic('old')), context)
  await replaceDefaults('true')
  await replaceDefaults()
  await create(7, request(topic('new'), topic('scratch', protectedIf('false'))), context)
  await autoCreateTopics(context, ['auto', '__consumer_offsets'])
  await replaceDefaults('false')
  const names = ['old', 'new', 'scratch', 'auto', '__consumer_offsets']
  expect(names.filter((name) => context.image.configs.ofTopic(name)?.get(PROTECTED) === 'true')).toEqual([
    'new',
    'auto',
  ])
})

test('disabled deletion returns an error that the version knows', async () => {
  const context = await controlContext({}, false)
  const error = async (version: number) =>
    (await remove(version, { topics: [{ name: 'a', topicId: ZERO_UUID }], topicNames: ['a'], timeoutMs: 1 }, context))
      .responses[0]!.errorCode
  expect([await error(2), await error(3)]).toEqual([ErrorCode.InvalidRequest, ErrorCode.TopicDeletionDisabled])
})

test.each(versionsOf(createPartitionsApi))('create partitions v%i', async (version) => {
  const context = await controlContext()
  await create(7, request(topic('a'), topic('b')), context)
  const topics = [
    { name: 'a', count: 3, assignments: null },
    { name: 'b', count: 2, assignments: [{ brokerIds: [9] }] },
    { name: 'c', count: 2, assignments: null },
  ]
  const response = await grow(version, { topics, timeoutMs: 1000, validateOnly: false }, context)
  expect(response.results.map(({ name, errorCode }) => [name, errorCode])).toEqual([
    ['a', 0],
    ['b', ErrorCode.InvalidReplicaAssignment],
    ['c', ErrorCode.UnknownTopicOrPartition],
  ])
  expect(context.image.topics.byName('a')!.partitions).toHaveLength(3)
})

test('the partition count of a coordinator’s internal topic cannot be raised', async () => {
  const context = await controlContext()
  await create(7, request(topic('__consumer_offsets')), context)
  const { partitions } = context.image.topics.byName('__consumer_offsets')!
  const topics = [{ name: '__consumer_offsets', count: partitions.length + 1, assignments: null }]
  const { results } = await grow(3, { topics, timeoutMs: 1000, validateOnly: false }, context)
  expect(results[0]!.errorCode).toBe(ErrorCode.InvalidTopicException)
})

test('auto-creation uses the defaults, and a topic that exists by now is no error', async () => {
  const context = await controlContext()
  await create(7, request(topic('there.now')), context)
  const errors = await autoCreateTopics(context, ['new', 'there.now', 'there_now'])
  expect([...errors]).toEqual([['there_now', ErrorCode.InvalidTopicException]])
  expect(context.image.topics.byName('new')!.partitions).toHaveLength(3)
})

test.each([0, -1])('a timeout of %i ms carries out nothing', async (timeoutMs) => {
  const context = await controlContext()
  const timedOut = { errorCode: ErrorCode.RequestTimedOut }
  await create(7, request(topic('a')), context)
  const created = await create(7, { ...request(topic('b'), topic('a b')), timeoutMs }, context)
  expect(created.topics).toMatchObject([
    { name: 'b', ...timedOut },
    { name: 'a b', ...timedOut },
  ])
  const wanted = [{ name: 'a', count: 3, assignments: null }]
  const grown = await grow(3, { topics: wanted, timeoutMs, validateOnly: false }, context)
  expect(grown.results).toMatchObject([{ name: 'a', ...timedOut }])
  const removed = await remove(5, { topics: [], topicNames: ['a', 'none'], timeoutMs }, context)
  expect(removed.responses).toMatchObject([
    { name: 'a', ...timedOut },
    { name: 'none', ...timedOut },
  ])
  expect(context.image.topics.count).toBe(1)
  expect(context.image.topics.byName('a')!.partitions).toHaveLength(1)
})
