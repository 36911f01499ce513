// The group APIs' handlers: what they reject themselves, what they send to which coordinator, and how they merge
// results.
import { describe, expect, test } from 'vitest'
import { coordinatorPartition } from '../../../src/base/model/coordinator-partition.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { ZERO_UUID } from '../../../src/base/model/uuid.ts'
import { type OffsetCommitRequest, offsetCommitCodec } from '../../../src/base/wire/generated/08-offset-commit.ts'
import type { OffsetFetchRequest } from '../../../src/base/wire/generated/09-offset-fetch.ts'
import { findCoordinatorApi } from '../../../src/base/wire/generated/10-find-coordinator.ts'
import { joinGroupCodec } from '../../../src/base/wire/generated/11-join-group.ts'
import { syncGroupCodec } from '../../../src/base/wire/generated/14-sync-group.ts'
import { txnOffsetCommitCodec } from '../../../src/base/wire/generated/28-txn-offset-commit.ts'
import type { OffsetDeleteRequest } from '../../../src/base/wire/generated/47-offset-delete.ts'
import { offsetCommit } from '../../../src/server/api/08-offset-commit.ts'
import { offsetFetch } from '../../../src/server/api/09-offset-fetch.ts'
import { findCoordinator } from '../../../src/server/api/10-find-coordinator.ts'
import { joinGroup } from '../../../src/server/api/11-join-group.ts'
import { heartbeat } from '../../../src/server/api/12-heartbeat.ts'
import { leaveGroup } from '../../../src/server/api/13-leave-group.ts'
import { syncGroup } from '../../../src/server/api/14-sync-group.ts'
import { describeGroups } from '../../../src/server/api/15-describe-groups.ts'
import { listGroups } from '../../../src/server/api/16-list-groups.ts'
import { txnOffsetCommit } from '../../../src/server/api/28-txn-offset-commit.ts'
import { deleteGroups } from '../../../src/server/api/42-delete-groups.ts'
import { offsetDelete } from '../../../src/server/api/47-offset-delete.ts'
import { brokerRecord, partitionRecord, topicRecord, uuid } from '../../cluster/metadata/records.ts'
import { client, imageOf, shardContext, versionsOf } from './harness.ts'
import { Strict } from './strict-authorizer.ts'

const { None, NotCoordinator, CoordinatorLoadInProgress, CoordinatorNotAvailable } = ErrorCode
const image = imageOf(
  brokerRecord(1),
  topicRecord('t', 7),
  partitionRecord(7, 0),
  partitionRecord(7, 1),
  topicRecord('u', 8),
  partitionRecord(8, 0),
)

interface Sent {
  group: string
  // biome-ignore lint/suspicious/noExplicitAny: of the API under test.
  request: any
}

/** Fake coordinators that respond with `respond(request)`. A number stands for an error. */
function coordinators(respond: (sent: Sent) => object | ErrorCode) {
  const sent: Sent[] = []
  const settle = (one: Sent) => {
    sent.push(one)
    const made = respond(one)
    return typeof made === 'number' ? { response: null, error: made } : { response: made, error: null }
  }
  const groups = {
    send: async (_codec: unknown, group: string, request: unknown) => settle({ group, request }),
    sendToAll: async (_codec: unknown, request: unknown) =>
      ['0', '1', '2'].map((partition) => settle({ group: partition, request })),
  }
  return { sent, context: shardContext(image, { groups: groups as never }) }
}

const withoutCoordinator = (error: ErrorCode) => coordinators(() => error).context

test('a group’s partition is computed as in Java', () => {
  expect(coordinatorPartition('team', 50)).toBe(33)
  expect(coordinatorPartition('', 50)).toBe(0)
  // A character beyond 16 bits counts as its two surrogates.
  expect(coordinatorPartition('grüße-😀', 50)).toBe(Math.abs(javaHash([...'grüße-', '\ud83d', '\ude00'])) % 50)
  // One hash is the smallest int32, and the other is negative.
  expect(coordinatorPartition('polygenelubricants', 50)).toBe(0)
  expect(javaHash([...'zzzzzz'])).toBeLessThan(0)
  expect(coordinatorPartition('zzzzzz', 50)).toBe(-javaHash([...'zzzzzz']) % 50)
})

function javaHash(characters: string[]): number {
  return characters.reduce((hash, character) => (Math.imul(31, hash) + character.charCodeAt(0)) | 0, 0)
}

describe('an unavailable coordinator', () => {
  test('is reported in the error field of each response', async () => {
    const context = withoutCoordinator(NotCoordinator)
    const member = { groupId: 'g', memberId: 'm', groupInstanceId: null }
    const joined = {
      ...member,
      sessionTimeoutMs: 1,
      rebalanceTimeoutMs: 1,
      protocolType: 'p',
      protocols: [],
      reason: null,
    }
    for (const version of versionsOf(joinGroupCodec)) {
      const response = await client(joinGroup)(version, joined, context)
      expect([response.errorCode, response.generationId, response.memberId]).toEqual([NotCoordinator, -1, 'm'])
    }
    const synced = { ...member, generationId: 1, protocolType: null, protocolName: null, assignments: [] }
    for (const version of versionsOf(syncGroupCodec)) {
      expect((await client(syncGroup)(version, synced, context)).errorCode).toBe(NotCoordinator)
    }
    const left = { groupId: 'g', memberId: 'm', members: [] }
    expect((await client(leaveGroup)(5, left, context)).errorCode).toBe(NotCoordinator)
    const described = { groups: ['g', 'h', 'g'], includeAuthorizedOperations: false }
    const { groups } = await client(describeGroups)(6, described, context)
    expect(groups.map(({ groupId, errorCode }) => [groupId, errorCode])).toEqual([
      ['g', NotCoordinator],
      ['h', NotCoordinator],
    ])
    const deleted = await client(deleteGroups)(2, { groupsNames: ['g', 'h', 'g'] }, context)
    expect(deleted.results.map(({ groupId, errorCode }) => [groupId, errorCode])).toEqual([
      ['g', NotCoordinator],
      ['h', NotCoordinator],
    ])
  })

  test('does not fail a heartbeat while it is loading', async () => {
    const request = { groupId: 'g', generationId: 1, memberId: 'm', groupInstanceId: null }
    const call = client(heartbeat)
    expect((await call(4, request, withoutCoordinator(CoordinatorLoadInProgress))).errorCode).toBe(None)
    expect((await call(4, request, withoutCoordinator(NotCoordinator))).errorCode).toBe(NotCoordinator)
  })
})

describe('OffsetCommit', () => {
  const call = client(offsetCommit)
  const partition = (partitionIndex: number) => ({
    partitionIndex,
    committedOffset: 5,
    committedLeaderEpoch: -1,
    committedMetadata: '',
  })
  const topics = [
    { name: 'none', topicId: uuid(99), partitions: [partition(0)] },
    { name: 't', topicId: uuid(7), partitions: [partition(1), partition(2), partition(0)] },
    { name: 'u', topicId: uuid(8), partitions: [partition(0)] },
  ]
  const request: OffsetCommitRequest = {
    groupId: 'g',
    generationIdOrMemberEpoch: -1,
    memberId: '',
    groupInstanceId: null,
    retentionTimeMs: -1,
    topics,
  }
  /** Responds with 60 + partition for the topic t, and with 0 for the rest. */
  const respond = ({ request: sent }: Sent) => ({
    throttleTimeMs: 0,
    topics: (sent as OffsetCommitRequest).topics.map(({ name, topicId, partitions }) => ({
      name,
      topicId,
      partitions: partitions.map(({ partitionIndex }) => ({
        partitionIndex,
        errorCode: name === 't' || topicId === uuid(7) ? 60 + partitionIndex : None,
      })),
    })),
  })

  test.each(versionsOf(offsetCommitCodec))('v%i: each partition has its result, in order', async (version) => {
    const { sent, context } = coordinators(respond)
    const response = await call(version, request, context)
    const unknown = version >= 10 ? ErrorCode.UnknownTopicId : ErrorCode.UnknownTopicOrPartition
    expect(
      response.topics.map(({ partitions }) => partitions.map((each) => [each.partitionIndex, each.errorCode])),
    ).toEqual([
      [[0, unknown]],
      [
        [1, 61],
        [2, ErrorCode.UnknownTopicOrPartition],
        [0, 60],
      ],
      [[0, None]],
    ])
    expect(response.topics.map(({ name, topicId }) => [name, topicId])).toEqual(
      topics.map(({ name, topicId }) => (version >= 10 ? ['', topicId] : [name, ZERO_UUID])),
    )
    expect(sent[0]!.request.topics.map(({ partitions }: { partitions: object[] }) => partitions.length)).toEqual([2, 1])
  })

  test('known partitions get the error of a missing coordinator; without a known partition none is called', async () => {
    const response = await call(9, request, withoutCoordinator(CoordinatorLoadInProgress))
    expect(response.topics.map(({ partitions }) => partitions.map(({ errorCode }) => errorCode))).toEqual([
      [ErrorCode.UnknownTopicOrPartition],
      [CoordinatorLoadInProgress, ErrorCode.UnknownTopicOrPartition, CoordinatorLoadInProgress],
      [CoordinatorLoadInProgress],
    ])
    const { sent, context } = coordinators(respond)
    await call(9, { ...request, topics: topics.slice(0, 1) }, context)
    expect(sent).toEqual([])
  })
})

describe('TxnOffsetCommit', () => {
  const call = client(txnOffsetCommit)
  const position = { committedOffset: 5, committedLeaderEpoch: -1, committedMetadata: '' }
  const partitions = [1, 2, 0].map((partitionIndex) => ({ partitionIndex, ...position }))
  const producer = { transactionalId: 'pay', producerId: 1, producerEpoch: 0 }
  const request = {
    ...producer,
    groupId: 'g',
    generationId: -1,
    memberId: '',
    groupInstanceId: null,
    topics: [{ name: 't', topicId: uuid(7), partitions }],
  }
  const errorsOf = async (version: number, context: ReturnType<typeof shardContext>, sent = request) => {
    const { topics } = await call(version, sent, context)
    return topics.flatMap(({ partitions }) => partitions.map(({ errorCode }) => errorCode))
  }

  test.each(versionsOf(txnOffsetCommitCodec))('v%i: each partition has its result, in order', async (version) => {
    const { sent, context } = coordinators(({ request: { topics } }) => ({
      throttleTimeMs: 0,
      topics: topics.map(({ name, partitions }: (typeof request.topics)[0]) => ({
        name,
        partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode: 60 + partitionIndex })),
      })),
    }))
    expect(await errorsOf(version, context)).toEqual([61, ErrorCode.UnknownTopicOrPartition, 60])
    expect(sent).toMatchObject([{ group: 'g', request: producer }])
    // Old producers may treat a loading coordinator as fatal.
    const loading = version < 2 ? CoordinatorNotAvailable : CoordinatorLoadInProgress
    const errors = await errorsOf(version, withoutCoordinator(CoordinatorLoadInProgress))
    expect(errors).toEqual([loading, ErrorCode.UnknownTopicOrPartition, loading])
  })

  test('needs permission for the transactional id, the group and the topic', async () => {
    const { TransactionalIdAuthorizationFailed, GroupAuthorizationFailed, TopicAuthorizationFailed } = ErrorCode
    const rights = ['Write TransactionalId pay', 'Read Group g', 'Read Topic t']
    const errors = [TransactionalIdAuthorizationFailed, GroupAuthorizationFailed, TopicAuthorizationFailed]
    for (const [i, error] of errors.entries()) {
      const { context, sent } = coordinators(() => None)
      const authorizer = new Strict(...rights.slice(0, i))
      expect(await errorsOf(5, { ...context, authorizer })).toEqual([error, error, error])
      expect(sent).toEqual([])
    }
  })
})

describe('OffsetFetch', () => {
  const call = client(offsetFetch)
  const position = (partitionIndex: number) => ({
    partitionIndex,
    committedOffset: 40 + partitionIndex,
    committedLeaderEpoch: 3,
    metadata: 'm',
    errorCode: 0,
  })
  const request: OffsetFetchRequest = {
    groupId: 'g',
    topics: [{ name: 't', partitionIndexes: [1, 0] }],
    groups: [],
    requireStable: true,
  }

  test('for one group: the error is on the group, and in v1 on each partition', async () => {
    const context = withoutCoordinator(NotCoordinator)
    const old = await call(1, request, context)
    expect(
      old.topics[0]!.partitions.map((each) => [each.partitionIndex, each.committedOffset, each.errorCode]),
    ).toEqual([
      [1, -1, NotCoordinator],
      [0, -1, NotCoordinator],
    ])
    expect(await call(7, request, context)).toMatchObject({ errorCode: NotCoordinator, topics: [] })
    expect(await call(7, { ...request, topics: null }, context)).toMatchObject({ errorCode: NotCoordinator })
  })

  test('for several groups: each is fetched once and fails on its own', async () => {
    const { sent, context } = coordinators(({ group }) => {
      if (group === 'b') return CoordinatorNotAvailable
      const topics = [{ name: 't', topicId: ZERO_UUID, partitions: [position(0)] }]
      return { throttleTimeMs: 0, topics: [], errorCode: 0, groups: [{ groupId: group, topics, errorCode: 0 }] }
    })
    const groups = ['a', 'b', 'a', 'c', 'b'].map((groupId) => ({
      groupId,
      memberId: null,
      memberEpoch: -1,
      topics: [{ name: 't', topicId: ZERO_UUID, partitionIndexes: [0] }],
    }))
    const response = await call(8, { ...request, groups }, context)
    expect(response.groups.map((each) => [each.groupId, each.errorCode, each.topics.length])).toEqual([
      ['a', 0, 1],
      ['b', CoordinatorNotAvailable, 0],
      ['c', 0, 1],
    ])
    expect(sent.map(({ group, request: one }) => [group, one.groups[0].groupId, one.requireStable])).toEqual(
      ['a', 'b', 'c'].map((group) => [group, group, true]),
    )
  })

  test('by topic id: an unknown id gets its error in place', async () => {
    const { sent, context } = coordinators(({ request: one }) => ({
      throttleTimeMs: 0,
      topics: [],
      errorCode: 0,
      groups: (one as OffsetFetchRequest).groups.map(({ groupId, topics }) => ({
        groupId,
        errorCode: 0,
        topics: topics!.map(({ name, topicId, partitionIndexes }) => ({
          name,
          topicId,
          partitions: partitionIndexes.map(position),
        })),
      })),
    }))
    const topics = [99, 7].map((id) => ({ name: '', topicId: uuid(id), partitionIndexes: [1] }))
    const groups = [{ groupId: 'g', memberId: null, memberEpoch: -1, topics }]
    const response = await call(10, { ...request, groups }, context)
    expect(
      response.groups[0]!.topics.map(({ topicId, partitions: [one] }) => [
        topicId,
        one!.committedOffset,
        one!.errorCode,
      ]),
    ).toEqual([
      [uuid(99), -1, ErrorCode.UnknownTopicId],
      [uuid(7), 41, None],
    ])
    expect(sent[0]!.request.groups[0].topics).toHaveLength(1)
  })
})

test('OffsetDelete rejects unknown partitions and sends the rest to the coordinator', async () => {
  const { context } = coordinators(({ request }) => ({
    errorCode: 0,
    throttleTimeMs: 0,
    topics: (request as OffsetDeleteRequest).topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode: 70 + partitionIndex })),
    })),
  }))
  const topics = [
    { name: 't', partitions: [2, 1].map((partitionIndex) => ({ partitionIndex })) },
    { name: 'none', partitions: [{ partitionIndex: 0 }] },
  ]
  const call = client(offsetDelete)
  const response = await call(0, { groupId: 'g', topics }, context)
  expect(response.topics.map(({ partitions }) => partitions.map(({ errorCode }) => errorCode))).toEqual([
    [ErrorCode.UnknownTopicOrPartition, 71],
    [ErrorCode.UnknownTopicOrPartition],
  ])
  const rejected = await call(
    0,
    { groupId: 'g', topics },
    coordinators(() => ({ errorCode: 69, throttleTimeMs: 0, topics: [] })).context,
  )
  expect(rejected).toMatchObject({ errorCode: 69, topics: [] })
})

describe('ListGroups', () => {
  const call = client(listGroups)
  const request = { statesFilter: [], typesFilter: [] }
  const listed = (groupId: string) => ({
    groupId,
    protocolType: 'consumer',
    groupState: 'Stable',
    groupType: 'classic',
  })

  test('merges the groups of all local coordinators, and skips those of other brokers', async () => {
    const { context } = coordinators(({ group }) =>
      group === '1'
        ? NotCoordinator
        : { throttleTimeMs: 0, errorCode: 0, groups: [listed(`a${group}`), listed(`b${group}`)] },
    )
    const response = await call(5, request, context)
    expect([response.errorCode, response.groups.map(({ groupId }) => groupId)]).toEqual([0, ['a0', 'b0', 'a2', 'b2']])
  })

  test('fails as a whole while one coordinator is loading', async () => {
    const { context } = coordinators(({ group }) =>
      group === '1' ? CoordinatorLoadInProgress : { throttleTimeMs: 0, errorCode: 0, groups: [listed(group)] },
    )
    expect(await call(5, request, context)).toMatchObject({ errorCode: CoordinatorLoadInProgress, groups: [] })
  })
})

describe('FindCoordinator', () => {
  const call = client(findCoordinator)
  const offsets = [topicRecord('__consumer_offsets', 9), partitionRecord(9, 0), partitionRecord(9, 1, { leader: 2 })]
  const request = { key: 'a', keyType: 0, coordinatorKeys: ['a', 'b'] }

  test.each(versionsOf(findCoordinatorApi))('v%i: the leader of the partition, if it is alive', async (version) => {
    const made: string[] = []
    const createInternalTopic = async (name: string) => {
      made.push(name)
    }
    const context = shardContext(imageOf(brokerRecord(1), ...offsets), { createInternalTopic })
    // 'a' is 97 and 'b' is 98: partition 1, whose leader is down, and partition 0.
    const response = await call(version, request, context)
    const found = response.coordinators.map((each) => [each.key, each.errorCode, each.nodeId, each.host, each.port])
    if (version >= 4) {
      expect(found).toEqual([
        ['a', CoordinatorNotAvailable, -1, '', -1],
        ['b', None, 1, 'host1', 9092],
      ])
    } else {
      expect([response.errorCode, response.nodeId, response.host]).toEqual([CoordinatorNotAvailable, -1, ''])
      const other = await call(version, { ...request, key: 'b' }, context)
      expect([other.errorCode, other.nodeId, other.host, other.port]).toEqual([None, 1, 'host1', 9092])
    }
    expect(made).toEqual([])
  })

  const withKeyTypes = versionsOf(findCoordinatorApi).filter((version) => version >= 1)

  test.each(withKeyTypes)('v%i: transactional ids have their own internal topic', async (version) => {
    const states = [topicRecord('__transaction_state', 10), partitionRecord(10, 0), partitionRecord(10, 1)]
    const context = shardContext(imageOf(brokerRecord(1), ...offsets, ...states))
    const response = await call(version, { ...request, keyType: 1 }, context)
    const [first] = version >= 4 ? response.coordinators : [response]
    expect(first).toMatchObject({ errorCode: None, nodeId: 1, host: 'host1', port: 9092 })
  })

  test('a share partition is found by its key, from version 6 on', async () => {
    const states = [topicRecord('__share_group_state', 10), partitionRecord(10, 0)]
    const context = shardContext(imageOf(brokerRecord(1), ...states))
    const id = '4t1XwX0ZTsO2Mh-96hV2oA'
    const coordinatorKeys = [`a:b:${id}:3`, `a:${id}`, ` :${id}:3`, 'a:orders:3']
    const errorsIn = async (version: number) =>
      (await call(version, { key: '', keyType: 2, coordinatorKeys }, context)).coordinators.map(
        (each) => each.errorCode,
      )
    const invalid = ErrorCode.InvalidRequest
    expect(await errorsIn(6)).toEqual([None, invalid, invalid, invalid])
    expect(await errorsIn(5)).toEqual([invalid, invalid, invalid, invalid])
  })

  test('creates the internal topic, and returns a retriable error if that fails', async () => {
    const made: string[] = []
    const createInternalTopic = async (name: string) => {
      made.push(name)
    }
    const context = shardContext(imageOf(brokerRecord(1)), { createInternalTopic })
    const response = await call(4, request, context)
    await call(4, { ...request, keyType: 1 }, context)
    await call(4, { ...request, keyType: 2 }, context)
    expect(made).toEqual(['__consumer_offsets', '__transaction_state'])
    expect(response.coordinators.map(({ errorCode }) => errorCode)).toEqual([
      CoordinatorNotAvailable,
      CoordinatorNotAvailable,
    ])
  })
})
