// Admin requests to a single node without ACLs, quotas or transactions. The expected responses are those of a single
// Apache Kafka node.
import { describe, expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { parseScramCredential } from '../../../src/base/sasl/scram-credentials.ts'
import type { ElectLeadersResponse } from '../../../src/base/wire/generated/43-elect-leaders.ts'
import { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import { electLeaders } from '../../../src/server/api/43-elect-leaders.ts'
import { alterPartitionReassignments } from '../../../src/server/api/45-alter-partition-reassignments.ts'
import { listPartitionReassignments } from '../../../src/server/api/46-list-partition-reassignments.ts'
import { describeClientQuotas } from '../../../src/server/api/48-describe-client-quotas.ts'
import { describeUserScramCredentials } from '../../../src/server/api/50-describe-user-scram-credentials.ts'
import { describeQuorum } from '../../../src/server/api/55-describe-quorum.ts'
import { unregisterBroker } from '../../../src/server/api/64-unregister-broker.ts'
import { listTransactions } from '../../../src/server/api/66-list-transactions.ts'
import { listConfigResources } from '../../../src/server/api/74-list-config-resources.ts'
import { createAcls, deleteAcls, describeAcls } from '../../../src/server/api/acls.ts'
import type { ControlApi, ShardApi } from '../../../src/server/api/define-api.ts'
import { brokerRecord, partitionRecord, topicRecord, uuid } from '../../cluster/metadata/records.ts'
import { client, controlContext, controlOf, imageOf, shardContext, versionsOf } from './harness.ts'

const image = imageOf(
  brokerRecord(1, { logDirs: [uuid(100)] }),
  topicRecord('a', 1),
  partitionRecord(1, 0, { directories: [uuid(100)] }),
  // Its log directory has failed.
  partitionRecord(1, 1, { directories: [uuid(101)] }),
)
const context = { ...shardContext(image), ...controlOf(image) }

/** Sends the request in every version, and expects the same response from all. */
async function inAll<Request, Response>(
  api: ShardApi<Request, Response> | ControlApi<Request, Response>,
  request: Request,
  expected: Partial<Response>,
): Promise<void> {
  const call = client(api)
  for (const version of versionsOf(api))
    expect(await call(version, request, context), `v${version}`).toMatchObject(expected)
}

describe('without an authorizer', () => {
  const disabled = { errorCode: ErrorCode.SecurityDisabled, errorMessage: 'No Authorizer is configured.' }

  test('ACL requests fail with SECURITY_DISABLED', async () => {
    const filter = {
      resourceTypeFilter: 2,
      resourceNameFilter: null,
      patternTypeFilter: 3,
      principalFilter: null,
      hostFilter: null,
      operation: 1,
      permissionType: 1,
    }
    await inAll(describeAcls, filter, {
      errorCode: ErrorCode.SecurityDisabled,
      errorMessage: 'No Authorizer is configured on the broker',
      resources: [],
    })
    const creation = {
      resourceType: 2,
      resourceName: 'a',
      resourcePatternType: 3,
      principal: 'User:a',
      host: '*',
      operation: 3,
      permissionType: 3,
    }
    const creations = { creations: [creation, creation] }
    await inAll(createAcls, creations, {
      results: [disabled, disabled],
    })
    await inAll(deleteAcls, { filters: [filter] }, { filterResults: [{ ...disabled, matchingAcls: [] }] })
  })

  test('there are no quotas and no SCRAM credentials', async () => {
    const filter = { components: [{ entityType: 'user', matchType: 2, match: null }], strict: false }
    await inAll(describeClientQuotas, filter, {
      errorCode: 0,
      entries: [],
    })
    await inAll(describeUserScramCredentials, { users: null }, { errorCode: 0, results: [] })
    await inAll(
      describeUserScramCredentials,
      { users: [{ name: 'a' }] },
      {
        errorCode: 0,
        results: [
          {
            user: 'a',
            errorCode: ErrorCode.ResourceNotFound,
            errorMessage: 'Attempt to describe a user credential that does not exist: a',
            credentialInfos: [],
          },
        ],
      },
    )
  })
})

test('users that the cluster was formatted with are described', async () => {
  const image = new MetadataImage()
  const credential = parseScramCredential('SCRAM-SHA-512=[name=alice,password=a]', (count) => new Uint8Array(count))
  image.apply({ offset: 0, epoch: 1, records: [credential] })
  const call = client(describeUserScramCredentials)
  const alice = { user: 'alice', errorCode: 0, credentialInfos: [{ mechanism: 2, iterations: 4096 }] }
  const { results } = await call(0, { users: null }, { ...context, image })
  expect(results).toMatchObject([alice])
  const named = await call(0, { users: [{ name: 'bob' }, { name: 'alice' }] }, { ...context, image })
  expect(named.results).toMatchObject([{ errorCode: ErrorCode.ResourceNotFound }, alice])
})

test('ListTransactions is empty before the first transaction, for any state filter', async () => {
  const filter = {
    stateFilters: ['Ongoing', 'Nonsense'],
    producerIdFilters: [],
    durationFilter: -1,
    transactionalIdPattern: null,
  }
  const list = client(listTransactions)
  const coordinators = { transactions: { sendToAll: async () => [] } }
  for (const version of versionsOf(listTransactions))
    expect(await list(version, filter, { ...context, ...coordinators }), `v${version}`).toMatchObject({
      errorCode: 0,
      unknownStateFilters: ['Nonsense'],
      transactionStates: [],
    })
})

describe('replicas', () => {
  const elect = client(electLeaders)
  const { ElectionNotNeeded, UnknownTopicOrPartition, PreferredLeaderNotAvailable } = ErrorCode

  test('a partition with a leader needs no election; one in a failed directory has no candidate', async () => {
    const topicPartitions = [
      { topic: 'a', partitions: [0, 1, 9] },
      { topic: 'missing', partitions: [0] },
    ]
    for (const version of versionsOf(electLeaders)) {
      const response = await elect(version, { electionType: 0, topicPartitions, timeoutMs: 1 }, context)
      expect(errorsOf(response)).toEqual([
        ['a', 0, ElectionNotNeeded],
        ['a', 1, PreferredLeaderNotAvailable],
        ['a', 9, UnknownTopicOrPartition],
        ['missing', 0, UnknownTopicOrPartition],
      ])
    }
    const unclean = await elect(2, { electionType: 1, topicPartitions, timeoutMs: 1 }, context)
    expect(errorsOf(unclean)[1]).toEqual(['a', 1, ErrorCode.EligibleLeadersNotAvailable])
    const unknown = await elect(2, { electionType: 2, topicPartitions, timeoutMs: 1 }, context)
    expect([unknown.errorCode, errorsOf(unknown)[0]]).toEqual([
      ErrorCode.InvalidRequest,
      ['a', 0, ErrorCode.InvalidRequest],
    ])
  })

  test('an election for all partitions reports only those without a leader', async () => {
    const response = await elect(2, { electionType: 0, topicPartitions: null, timeoutMs: 1 }, context)
    expect(errorsOf(response)).toEqual([['a', 1, PreferredLeaderNotAvailable]])
  })

  function errorsOf({ replicaElectionResults }: ElectLeadersResponse) {
    return replicaElectionResults.flatMap(({ topic, partitionResult }) =>
      partitionResult.map(({ partitionId, errorCode }) => [topic, partitionId, errorCode]),
    )
  }

  test('can be reassigned only to the broker that they are on', async () => {
    const partition = (partitionIndex: number, replicas: number[] | null) => ({ partitionIndex, replicas })
    const topics = [
      { name: 'a', partitions: [partition(0, [1]), partition(0, null), partition(0, [2]), partition(9, [1])] },
      { name: 'missing', partitions: [partition(0, [1])] },
    ]
    const alter = client(alterPartitionReassignments)
    const response = await alter(1, { timeoutMs: 1, allowReplicationFactorChange: true, topics }, context)
    expect(response.responses.map(({ partitions }) => partitions.map(({ errorCode }) => errorCode))).toEqual([
      [0, ErrorCode.NoReassignmentInProgress, ErrorCode.InvalidReplicaAssignment, UnknownTopicOrPartition],
      [UnknownTopicOrPartition],
    ])
    await inAll(listPartitionReassignments, { timeoutMs: 1, topics: null }, { errorCode: 0, topics: [] })
  })
})

test('a single node cannot be unregistered, but a broker that Apache Kafka had beside it can', async () => {
  const other = imageOf(brokerRecord(1), brokerRecord(2, { fenced: true }))
  const call = client(unregisterBroker)
  const lone = { ...shardContext(other), ...controlOf(other) }
  expect((await call(0, { brokerId: 1 }, lone)).errorCode).toBe(ErrorCode.InvalidRequest)
  expect((await call(0, { brokerId: 2 }, lone)).errorCode).toBe(ErrorCode.None)
  expect((await call(0, { brokerId: 2 }, lone)).errorCode).toBe(ErrorCode.BrokerIdNotRegistered)
})

test('the metadata log has one voter, which leads it; no other log has any', async () => {
  const call = client(describeQuorum)
  const control = await controlContext()
  const of = (topicName: string) => ({ topics: [{ topicName, partitions: [{ partitionIndex: 0 }] }] })
  const endOffset = control.image.offset + 1
  for (const version of versionsOf(describeQuorum)) {
    const { topics } = await call(version, of('__cluster_metadata'), control)
    const [partition] = topics[0]!.partitions
    expect(partition).toMatchObject({ errorCode: 0, leaderId: 1, highWatermark: endOffset, observers: [] })
    expect(partition!.currentVoters).toMatchObject([{ replicaId: 1, logEndOffset: endOffset }])
    expect(partition!.leaderEpoch).toBeGreaterThan(0)
  }
  const other = await call(2, of('a'), control)
  expect(other.topics[0]!.partitions).toMatchObject([
    { errorCode: ErrorCode.UnknownTopicOrPartition, currentVoters: [] },
  ])
})

test('topics and brokers have configs; v0 lists only client metrics', async () => {
  const call = client(listConfigResources)
  const found = async (version: number, ...resourceTypes: number[]) => {
    const { errorCode, configResources } = await call(version, { resourceTypes }, context)
    return [errorCode, ...configResources.map(({ resourceType, resourceName }) => `${resourceType} ${resourceName}`)]
  }
  expect(await found(0)).toEqual([0])
  expect(await found(1)).toEqual([0, '4 1', '8 1', '2 a'])
  expect(await found(1, 2)).toEqual([0, '2 a'])
  expect(await found(1, 8, 16, 32)).toEqual([0, '8 1'])
  expect(await found(1, 2, 99)).toEqual([ErrorCode.UnsupportedVersion])
})
