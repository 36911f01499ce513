// With an authorizer that denies: what each API checks, and what the client gets. Both are as in Apache Kafka.
import { describe, expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { ZERO_UUID } from '../../../src/base/model/uuid.ts'
import { Writer } from '../../../src/base/wire/writer.ts'
import type { ApiError } from '../../../src/cluster/controller/commands.ts'
import type { Authorizer } from '../../../src/cluster/security/authorizer.ts'
import type { ColdApi } from '../../../src/server/api/define-api.ts'
import { brokerApis, controllerApis } from '../../../src/server/api/table.ts'
import { brokerRecord, partitionRecord, topicRecord, uuid } from '../../cluster/metadata/records.ts'
import { caller, controlContext, decode, imageOf, serve, shardContext } from './harness.ts'
import { Strict } from './strict-authorizer.ts'

const {
  TopicAuthorizationFailed: TOPIC,
  GroupAuthorizationFailed: GROUP,
  ClusterAuthorizationFailed: CLUSTER,
  TransactionalIdAuthorizationFailed: TRANSACTIONAL_ID,
} = ErrorCode

const image = imageOf(
  brokerRecord(1),
  { type: 'FeatureLevelRecord', name: 'group.version', featureLevel: 1 },
  { type: 'FeatureLevelRecord', name: 'share.version', featureLevel: 1 },
  { type: 'FeatureLevelRecord', name: 'streams.version', featureLevel: 1 },
  topicRecord('orders', 7),
  partitionRecord(7, 0),
  topicRecord('__consumer_offsets', 8),
  partitionRecord(8, 0),
)

/** Calls a handler in its highest version. On a shard, the coordinators respond with `coordinator`. */
async function handle(key: number, request: object, authorizer: Authorizer, coordinator: object = {}) {
  const api = brokerApis.cold.get(key) as ColdApi
  const calls = {
    send: async () => ({ response: coordinator, error: null }),
    sendToAll: async () => [{ response: coordinator, error: null }],
  }
  const context =
    api.runsOn === 'shard'
      ? shardContext(image, {
          authorizer,
          groups: calls as never,
          transactions: calls as never,
          endOffsets: async () => [],
          takeProducerId: async () => 0,
          apiVersion: api.maxVersion,
        })
      : await controlContext({
          authorizer,
          image,
          apiVersion: api.maxVersion,
          caller: { ...caller, principal: 'User:alice' },
        })
  const response = await serve(api, request, context)
  return api.name === 'Metadata' ? decoded(api, response) : response
}

/** The handler of Metadata returns its topics encoded. */
function decoded(api: ColdApi, response: object) {
  const writer = new Writer()
  api.writeResponse(writer, api.maxVersion, response)
  return decode(writer.written(), api.readResponse, api.maxVersion)
}

const partitions = [{ partitionIndex: 0 }]
const byName = [{ name: 'orders', topicId: uuid(7), partitions }]
const denied = (error: ErrorCode) => ({ errorCode: error })
const config = { resourceName: 'orders', configs: [], configurationKeys: null }
const configs = [
  { ...config, resourceType: 2 },
  { ...config, resourceType: 4, resourceName: '1' },
  { ...config, resourceType: 32, resourceName: 'team' },
]
const configErrors = [denied(TOPIC), denied(CLUSTER), denied(GROUP)]

/** By API key: the request, the checks that the authorizer sees, and the response. */
const cases: Record<number, [request: object, checks: string[], response: object]> = {
  2: [
    { topics: [{ name: 'orders', partitions: [{ partitionIndex: 0, timestamp: -1, currentLeaderEpoch: -1 }] }] },
    ['Describe Topic orders'],
    { topics: [{ partitions: [{ ...denied(TOPIC), offset: -1 }] }] },
  ],
  3: [
    {
      topics: [
        { name: 'orders', topicId: ZERO_UUID },
        { name: null, topicId: uuid(7) },
        { name: '__consumer_offsets', topicId: ZERO_UUID },
      ],
    },
    ['Describe Topic orders', 'Describe Topic __consumer_offsets'],
    {
      topics: [
        { ...denied(TOPIC), name: 'orders', topicId: ZERO_UUID, partitions: [] },
        { ...denied(TOPIC), name: null, topicId: uuid(7), partitions: [] },
        { ...denied(TOPIC), name: '__consumer_offsets', isInternal: false },
      ],
    },
  ],
  8: [{ groupId: 'team', topics: byName }, ['Read Group team'], { topics: [{ partitions: [denied(GROUP)] }] }],
  9: [
    { groups: [{ groupId: 'team', topics: null }] },
    ['Describe Group team'],
    { groups: [{ groupId: 'team', ...denied(GROUP) }] },
  ],
  10: [
    { keyType: 0, coordinatorKeys: ['team'] },
    ['Describe Group team'],
    { coordinators: [{ key: 'team', ...denied(GROUP), nodeId: -1 }] },
  ],
  11: [{ groupId: 'team', memberId: '' }, ['Read Group team'], denied(GROUP)],
  12: [{ groupId: 'team' }, ['Read Group team'], denied(GROUP)],
  13: [{ groupId: 'team' }, ['Read Group team'], denied(GROUP)],
  14: [{ groupId: 'team' }, ['Read Group team'], denied(GROUP)],
  15: [{ groups: ['team'] }, ['Describe Group team'], { groups: [{ groupId: 'team', ...denied(GROUP), members: [] }] }],
  19: [
    { topics: [{ name: 'new', configs: [], assignments: [] }], timeoutMs: 1000 },
    ['Create Cluster kafka-cluster', 'Create Topic new'],
    { topics: [{ name: 'new', ...denied(TOPIC) }] },
  ],
  20: [
    {
      topics: [
        { name: 'orders', topicId: ZERO_UUID },
        { name: null, topicId: uuid(7) },
        { name: 'missing', topicId: ZERO_UUID },
      ],
      timeoutMs: 1000,
    },
    ['Delete Cluster kafka-cluster', 'Describe Topic orders', 'Describe Topic missing'],
    {
      responses: [
        { name: 'orders', topicId: ZERO_UUID, ...denied(TOPIC) },
        { name: null, topicId: uuid(7), ...denied(TOPIC) },
        { name: 'missing', topicId: ZERO_UUID, ...denied(TOPIC) },
      ],
    },
  ],
  21: [
    { topics: [{ name: 'orders', partitions: [{ partitionIndex: 0, offset: 5 }] }] },
    ['Delete Topic orders'],
    { topics: [{ partitions: [{ ...denied(TOPIC), lowWatermark: -1 }] }] },
  ],
  22: [
    { transactionalId: null, producerId: -1, producerEpoch: -1 },
    ['Write Topic of any name', 'IdempotentWrite Cluster kafka-cluster'],
    { ...denied(CLUSTER), producerId: -1 },
  ],
  23: [
    { topics: [{ topic: 'orders', partitions: [{ partition: 0 }] }] },
    ['ClusterAction Cluster kafka-cluster', 'Describe Topic orders'],
    { topics: [{ partitions: [denied(TOPIC)] }] },
  ],
  24: [
    { transactions: [{ transactionalId: 'pay', topics: [] }] },
    ['ClusterAction Cluster kafka-cluster'],
    { ...denied(CLUSTER), resultsByTransaction: [] },
  ],
  25: [{ transactionalId: 'pay', groupId: 'team' }, ['Write TransactionalId pay'], denied(TRANSACTIONAL_ID)],
  26: [{ transactionalId: 'pay' }, ['Write TransactionalId pay'], { ...denied(TRANSACTIONAL_ID), producerId: -1 }],
  27: [
    { markers: [{ producerId: 1, topics: [{ name: 'orders', partitionIndexes: [0] }] }] },
    ['ClusterAction Cluster kafka-cluster', 'Alter Cluster kafka-cluster'],
    { markers: [{ producerId: 1, topics: [{ partitions: [denied(CLUSTER)] }] }] },
  ],
  28: [
    { transactionalId: 'pay', groupId: 'team', topics: byName },
    ['Write TransactionalId pay'],
    { topics: [{ partitions: [denied(TRANSACTIONAL_ID)] }] },
  ],
  29: [{}, ['Describe Cluster kafka-cluster'], { ...denied(CLUSTER), resources: [] }],
  30: [{ creations: [{}] }, ['Alter Cluster kafka-cluster'], { results: [denied(CLUSTER)] }],
  31: [{ filters: [{}] }, ['Alter Cluster kafka-cluster'], { filterResults: [denied(CLUSTER)] }],
  32: [
    { resources: configs },
    ['DescribeConfigs Topic orders', 'DescribeConfigs Cluster kafka-cluster', 'DescribeConfigs Group team'],
    { results: configErrors },
  ],
  33: [
    { resources: configs },
    ['AlterConfigs Topic orders', 'AlterConfigs Cluster kafka-cluster', 'AlterConfigs Group team'],
    { responses: configErrors },
  ],
  34: [
    { dirs: [{ path: '/data', topics: [{ name: 'orders', partitions: [0] }] }] },
    ['Alter Cluster kafka-cluster'],
    { results: [{ topicName: 'orders', partitions: [{ partitionIndex: 0, ...denied(CLUSTER) }] }] },
  ],
  35: [{ topics: null }, ['Describe Cluster kafka-cluster'], { ...denied(CLUSTER), results: [] }],
  37: [
    { topics: [{ name: 'orders', count: 5, assignments: null }], timeoutMs: 1000 },
    ['Alter Topic orders'],
    { results: [{ name: 'orders', ...denied(TOPIC) }] },
  ],
  42: [{ groupsNames: ['team'] }, ['Delete Group team'], { results: [{ groupId: 'team', ...denied(GROUP) }] }],
  43: [
    { electionType: 0, topicPartitions: [{ topic: 'orders', partitions: [0] }] },
    ['Alter Cluster kafka-cluster'],
    { ...denied(CLUSTER), replicaElectionResults: [{ topic: 'orders', partitionResult: [denied(CLUSTER)] }] },
  ],
  44: [
    { resources: configs },
    ['AlterConfigs Topic orders', 'AlterConfigs Cluster kafka-cluster', 'AlterConfigs Group team'],
    { responses: configErrors },
  ],
  45: [
    { topics: [{ name: 'orders', partitions: [{ partitionIndex: 0, replicas: [1] }] }] },
    ['Alter Cluster kafka-cluster'],
    { ...denied(CLUSTER), responses: [{ partitions: [denied(CLUSTER)] }] },
  ],
  46: [{ topics: null }, ['Describe Cluster kafka-cluster'], denied(CLUSTER)],
  47: [{ groupId: 'team', topics: byName }, ['Read Topic orders', 'Delete Group team'], denied(GROUP)],
  48: [{}, ['DescribeConfigs Cluster kafka-cluster'], { ...denied(CLUSTER), entries: null }],
  50: [{ users: null }, ['Describe Cluster kafka-cluster'], denied(CLUSTER)],
  55: [{ topics: [] }, ['Describe Cluster kafka-cluster'], { ...denied(CLUSTER), nodes: [] }],
  57: [
    { featureUpdates: [], validateOnly: false },
    ['Alter Cluster kafka-cluster'],
    { ...denied(CLUSTER), results: [] },
  ],
  64: [{ brokerId: 1 }, ['Alter Cluster kafka-cluster'], denied(CLUSTER)],
  94: [{ controllerId: 1 }, ['Alter Cluster kafka-cluster'], denied(CLUSTER)],
  60: [
    { endpointType: 1, includeClusterAuthorizedOperations: true },
    ['Describe Cluster kafka-cluster'],
    { ...denied(ErrorCode.None), clusterAuthorizedOperations: 0 },
  ],
  61: [
    { topics: [{ name: 'orders', partitionIndexes: [0] }] },
    ['Read Topic orders'],
    { topics: [{ partitions: [{ ...denied(TOPIC), activeProducers: [] }] }] },
  ],
  65: [
    { transactionalIds: ['pay'] },
    ['Describe TransactionalId pay'],
    { transactionStates: [{ transactionalId: 'pay', ...denied(TRANSACTIONAL_ID), topics: [] }] },
  ],
  38: [
    { ownerPrincipalType: 'User', ownerPrincipalName: 'bob', renewers: [], maxLifetimeMs: -1 },
    ['CreateTokens User User:bob'],
    denied(ErrorCode.DelegationTokenAuthorizationFailed),
  ],
  49: [{ entries: [{ entity: [], ops: [] }] }, ['AlterConfigs Cluster kafka-cluster'], { entries: [denied(CLUSTER)] }],
  51: [
    { deletions: [{ name: 'bob' }], upsertions: [] },
    ['Alter Cluster kafka-cluster'],
    { results: [denied(CLUSTER)] },
  ],
  68: [{ groupId: 'team' }, ['Read Group team'], denied(GROUP)],
  ...Object.fromEntries(
    [83, 84, 85, 86, 87].map((key) => [
      key,
      [
        { groupId: 'team', topics: [{ partitions: [{ partition: 3 }] }] },
        ['ClusterAction Cluster kafka-cluster'],
        { results: [{ partitions: [{ partition: 3, ...denied(CLUSTER) }] }] },
      ],
    ]),
  ),
  76: [{ groupId: 'team' }, ['Read Group team'], denied(GROUP)],
  77: [{ groupIds: ['team'] }, ['Describe Group team'], { groups: [{ groupId: 'team', ...denied(GROUP) }] }],
  90: [{ groups: [{ groupId: 'team' }] }, ['Describe Group team'], { groups: [{ groupId: 'team', ...denied(GROUP) }] }],
  91: [{ groupId: 'team' }, ['Read Group team'], denied(GROUP)],
  92: [{ groupId: 'team' }, ['Delete Group team'], denied(GROUP)],
  88: [{ groupId: 'team' }, ['Read Group team'], denied(GROUP)],
  93: [{ groupId: 'team' }, ['Read Group team'], denied(GROUP)],
  89: [{ groupIds: ['team'] }, ['Describe Group team'], { groups: [{ groupId: 'team', ...denied(GROUP) }] }],
  69: [{ groupIds: ['team'] }, ['Describe Group team'], { groups: [{ groupId: 'team', ...denied(GROUP) }] }],
  74: [{ resourceTypes: [] }, ['DescribeConfigs Cluster kafka-cluster'], { ...denied(CLUSTER), configResources: [] }],
  75: [
    { topics: [{ name: 'orders' }], responsePartitionLimit: 10, cursor: null },
    ['Describe Topic orders'],
    { topics: [{ name: 'orders', ...denied(TOPIC), topicId: ZERO_UUID, partitions: [] }] },
  ],
  80: [{ voterId: 2, listeners: [] }, ['Alter Cluster kafka-cluster'], denied(CLUSTER)],
  81: [{ voterId: 2 }, ['Alter Cluster kafka-cluster'], denied(CLUSTER)],
}

describe('an authorizer that denies everything', () => {
  const apis = [...brokerApis.cold.values()].filter(({ key }) => cases[key] !== undefined)

  test.each(apis.map(({ name, key }) => [name, key] as const))('is consulted by %s', async (_name, key) => {
    const [request, checks, response] = cases[key]!
    const authorizer = new Strict()
    expect(await handle(key, request, authorizer)).toMatchObject(response)
    expect(authorizer.asked).toEqual(checks)
  })

  test('is consulted by every API except those that are open to all or that filter a list or go by ownership', () => {
    const others = [...brokerApis.cold.values()].filter(({ key }) => cases[key] === undefined)
    expect(others.map(({ name }) => name).sort()).toEqual([
      ...['ApiVersions', 'DescribeDelegationToken', 'ExpireDelegationToken', 'GetTelemetrySubscriptions'],
      ...[
        'ListGroups',
        'ListTransactions',
        'PushTelemetry',
        'RenewDelegationToken',
        'SaslAuthenticate',
        'SaslHandshake',
      ],
    ])
  })

  test('is consulted by the gate for every API that only the controller listener has', () => {
    const own = [...controllerApis.cold.values()].filter((api) => brokerApis.cold.get(api.key) !== api)
    const unguarded = [...own, ...controllerApis.quorum.values()].filter((api) => api.clusterOperation === undefined)
    expect([own.length > 0, unguarded]).toEqual([true, []])
  })
})

describe('a request for everything', () => {
  const mayDescribe = new Strict('Describe Topic orders', 'Describe Group team')

  test('gets the topics that the caller may describe', async () => {
    const topics = [expect.objectContaining({ name: 'orders', errorCode: 0 })]
    expect(await handle(3, { topics: null }, mayDescribe)).toMatchObject({ topics })
    expect(await handle(75, { topics: [], responsePartitionLimit: 10, cursor: null }, mayDescribe)).toMatchObject({
      topics,
    })
  })

  test('gets the groups that the caller may describe, or all with Describe on the cluster', async () => {
    const listed = { errorCode: 0, groups: [{ groupId: 'team' }, { groupId: 'others' }] }
    expect(await handle(16, {}, mayDescribe, listed)).toMatchObject({ groups: [{ groupId: 'team' }] })
    expect(await handle(16, {}, new Strict('Describe Cluster kafka-cluster'), listed)).toMatchObject(listed)
  })

  test('gets the committed offsets of topics that the caller may describe', async () => {
    const topics = [7, 8].map((id) => ({ name: '', topicId: uuid(id), partitions: [] }))
    const fetched = { groups: [{ groupId: 'team', errorCode: 0, topics }] }
    const request = { groups: [{ groupId: 'team', topics: null }] }
    expect(await handle(9, request, mayDescribe, fetched)).toMatchObject({ groups: [{ topics: [topics[0]] }] })
  })
})

describe('in a group that the caller may use', () => {
  const named = (error: ErrorCode) => ({ topics: [{ topicId: uuid(7), partitions: [denied(error)] }] })

  test('offsets of topics that it may not read are neither committed, deleted nor fetched', async () => {
    expect(await handle(8, { groupId: 'team', topics: byName }, new Strict('Read Group team'))).toMatchObject(
      named(TOPIC),
    )
    const deleted = await handle(47, { groupId: 'team', topics: byName }, new Strict('Delete Group team'), {
      errorCode: 0,
      topics: [],
    })
    expect(deleted).toMatchObject({ errorCode: 0, topics: [{ name: 'orders', partitions: [denied(TOPIC)] }] })
    const group = { groupId: 'team', topics: [{ name: '', topicId: uuid(7), partitionIndexes: [0] }] }
    const fetched = { groups: [{ groupId: 'team', errorCode: 0, topics: [] }] }
    expect(await handle(9, { groups: [group] }, new Strict('Describe Group team'), fetched)).toMatchObject({
      groups: [named(TOPIC)],
    })
  })

  test('a share group neither subscribes to nor shows topics that it may not describe', async () => {
    const member = new Strict('Read Group team', 'Describe Group team')
    expect(await handle(76, { groupId: 'team', subscribedTopicNames: ['orders'] }, member)).toMatchObject(denied(TOPIC))
    const members = [{ assignment: { topicPartitions: [{ topicName: 'orders' }] } }]
    expect(await handle(77, { groupIds: ['team'] }, member, { groups: [{ errorCode: 0, members }] })).toMatchObject({
      groups: [{ ...denied(TOPIC), members: [] }],
    })
    const topics = [{ topicName: 'orders', topicId: uuid(7), partitions: [0] }]
    const groups = [
      { groupId: 'team', topics },
      { groupId: 'all', topics: null },
    ]
    const describer = new Strict('Describe Group team', 'Describe Group all')
    expect(await handle(90, { groups }, describer, { groups: [{ topics }] })).toMatchObject({
      groups: [
        { topics: [{ topicId: ZERO_UUID, partitions: [{ ...denied(TOPIC), startOffset: -1 }] }] },
        { topics: [] },
      ],
    })
  })

  test("a share group's offsets of topics that it may not read are neither altered nor deleted", async () => {
    const request = { groupId: 'team', topics: [{ topicName: 'orders', partitions: [{ partitionIndex: 0 }] }] }
    const done = { errorCode: 0, responses: [] }
    expect(await handle(91, request, new Strict('Read Group team'), done)).toMatchObject({
      responses: [{ topicName: 'orders', partitions: [denied(TOPIC)] }],
    })
    expect(await handle(92, request, new Strict('Delete Group team'), done)).toMatchObject({
      responses: [{ topicName: 'orders', ...denied(TOPIC) }],
    })
  })
})

describe('topics', () => {
  test('are not auto-created for a client without Create', async () => {
    const made: string[] = []
    const createTopics = async (names: readonly string[]) => {
      made.push(...names)
      return new Map<string, ErrorCode>()
    }
    const request = {
      topics: ['a', 'b', 'c'].map((name) => ({ name, topicId: ZERO_UUID })),
      allowAutoTopicCreation: true,
    }
    const authorizer = new Strict('Describe Topic a', 'Describe Topic b', 'Create Topic b')
    const api = brokerApis.cold.get(3)! as Extract<ColdApi, { runsOn: 'shard' }>
    const context = shardContext(image, { authorizer, createTopics, apiVersion: 13 })
    const { topics } = decoded(api, await api.handle(request, context))
    expect(made).toEqual(['b'])
    expect(topics.map(({ errorCode }: { errorCode: number }) => errorCode)).toEqual([
      TOPIC,
      ErrorCode.UnknownTopicOrPartition,
      TOPIC,
    ])
  })

  test('that are authorized are created beside those that are not; their configs need DescribeConfigs', async () => {
    const topic = { partitionCount: 1, numPartitions: 1, replicationFactor: 1, configs: [], assignments: [] }
    const request = { topics: ['a', 'b'].map((name) => ({ ...topic, name })), timeoutMs: 1000, validateOnly: false }
    const api = brokerApis.cold.get(19)! as Extract<ColdApi, { runsOn: 'control' }>
    const { topics } = await api.handle(
      request,
      await controlContext({ authorizer: new Strict('Create Topic b'), apiVersion: 7 }),
    )
    expect(topics).toMatchObject([
      { name: 'b', errorCode: 0, topicConfigErrorCode: TOPIC, numPartitions: -1, configs: [] },
      { name: 'a', errorCode: TOPIC },
    ])
  })

  test('with Describe but not Delete are rejected with their name; an unknown one is reported as unknown', async () => {
    const topics = [
      { name: null, topicId: uuid(7) },
      { name: 'missing', topicId: ZERO_UUID },
    ]
    const authorizer = new Strict('Describe Topic orders', 'Describe Topic missing')
    const { responses } = (await handle(20, { topics, timeoutMs: 1000 }, authorizer)) as { responses: ApiError[] }
    expect(responses).toMatchObject([
      { name: 'missing', ...denied(ErrorCode.UnknownTopicOrPartition) },
      { name: 'orders', topicId: uuid(7), ...denied(TOPIC) },
    ])
  })
})

test('a producer that may write to some topic gets an id; a transactional one needs Write on its transactional id', async () => {
  const none = { producerId: -1, producerEpoch: -1 }
  const writer = new Strict('Write Topic of any name')
  expect(await handle(22, { ...none, transactionalId: null }, writer)).toMatchObject({ errorCode: 0 })
  expect(await handle(22, { ...none, transactionalId: 'pay' }, writer)).toMatchObject(denied(TRANSACTIONAL_ID))
})
