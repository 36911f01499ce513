// For each API, a request and the rights that it needs. Where a request with these rights could change the cluster, it
// names a node or a cluster that does not exist.
import { SCRAM_MECHANISMS } from '../../../src/base/model/scram.ts'
import { ZERO_UUID } from '../../../src/base/model/uuid.ts'
import { TRANSACTIONAL } from '../../../src/base/wire/record-batch.ts'
import type { Plain } from '../../base/wire/support/messages.ts'
import { batchOf } from '../../kit/batches.ts'

/** Each caller has a topic, a group and a transactional id of its own, all with this name. */
export interface Own {
  readonly name: string
  readonly topicId: string
}

export interface Case {
  readonly api: string
  /** It tells the cases of one API apart. */
  readonly variant?: string
  /** Each is an operation and a resource type. */
  readonly rights: readonly string[]
  readonly request: (own: Own) => Plain
  /** The default is the highest that both brokers have. */
  readonly version?: number
  /** The default is every kind of listener that has the API. */
  readonly listener?: 'broker' | 'controller'
  /** The caller's topic does not exist. */
  readonly isNew?: boolean
}

const TOPIC = 2
const BROKER = 4
const GROUP = 32
const timeoutMs = 30_000
const clusterId = 'AAAAAAAAAAAAAAAAAAAAAg'
const stranger = { producerId: 4711, producerEpoch: 0 }
const first = [{ partitionIndex: 0 }]
const base64 = (bytes: Uint8Array | string) => Buffer.from(bytes).toString('base64')
const topicsOf = (own: Own) => [{ ...own, partitions: first }]
const anyAcl = { resourceTypeFilter: 1, patternTypeFilter: 1, operation: 1, permissionType: 1, hostFilter: null }
const aclFilter = { ...anyAcl, resourceNameFilter: 'nothing', principalFilter: null }
const metadataPartition = [{ topicName: '__cluster_metadata', name: '__cluster_metadata', partitions: [{}] }]
const voter = { clusterId, voterId: 9, timeoutMs }

const produce = (own: Own, producer = {}) => ({
  acks: -1,
  timeoutMs,
  topicData: [{ ...own, partitionData: [{ index: 0, records: base64(batchOf(['a'], producer)) }] }],
})
const fetch = ({ name, topicId }: Own) => ({
  topics: [{ topic: name, topicId, partitions: [{ partitionMaxBytes: 1 }] }],
})
const metadata = (topics: unknown) => ({
  topics,
  allowAutoTopicCreation: false,
  includeTopicAuthorizedOperations: true,
})
const config = (resourceType: number, resourceName: string) => ({
  resources: [{ resourceType, resourceName, configurationKeys: ['none'] }],
  validateOnly: true,
})

function of(api: string, rights: string, request: Case['request'], more: Partial<Case> = {}): Case {
  return { api, rights: rights === '' ? [] : rights.split(', '), request, ...more }
}

const records = [
  of('Produce', 'Write Topic', produce),
  of('Produce', 'Write Topic', produce, { variant: 'by name', version: 12 }),
  of(
    'Produce',
    'Write Topic, Write TransactionalId',
    (own) => ({
      ...produce(own, { ...stranger, baseSequence: 0, attributes: TRANSACTIONAL }),
      transactionalId: own.name,
    }),
    { variant: 'in a transaction', version: 11 },
  ),
  of('Fetch', 'Read Topic', fetch, { listener: 'broker' }),
  of('Fetch', 'Read Topic', fetch, { listener: 'broker', variant: 'by name', version: 12 }),
  of('Fetch', 'ClusterAction Cluster', (own) => ({ ...fetch(own), replicaState: { replicaId: 9 } }), {
    listener: 'broker',
    variant: 'of a replica',
  }),
  of('ShareFetch', 'Read Group, Read Topic', (own) => ({ groupId: own.name, memberId: 'm', topics: topicsOf(own) })),
  of('ShareAcknowledge', 'Read Group', ({ name }) => ({ groupId: name, memberId: 'm', shareSessionEpoch: -1 })),
  of('ListOffsets', 'Describe Topic', (own) => ({
    replicaId: -1,
    timeoutMs,
    topics: [{ ...own, partitions: [{ timestamp: -1 }] }],
  })),
  of('OffsetForLeaderEpoch', 'Describe Topic', ({ name }) => ({ topics: [{ topic: name, partitions: [{}] }] })),
  of('DeleteRecords', 'Delete Topic', (own) => ({ topics: topicsOf(own), timeoutMs })),
  of('DescribeProducers', 'Read Topic', ({ name }) => ({ topics: [{ name, partitionIndexes: [0] }] })),
]

const topics = [
  of('Metadata', 'Describe Topic', ({ name }) => metadata([{ name }])),
  of('Metadata', 'Describe Topic', ({ topicId }) => metadata([{ name: null, topicId }]), { variant: 'by id' }),
  of('Metadata', 'Describe Topic', ({ name }) => metadata([{ name }]), { variant: 'of no topic', isNew: true }),
  of('Metadata', 'Describe Topic', () => metadata(null), { variant: 'of all' }),
  of('Metadata', 'Describe Topic, Create Topic', ({ name }) => ({ topics: [{ name }] }), {
    variant: 'that creates',
    isNew: true,
  }),
  of('DescribeTopicPartitions', 'Describe Topic', ({ name }) => ({ topics: [{ name }] })),
  of('DescribeTopicPartitions', 'Describe Topic', () => ({}), { variant: 'of all' }),
  of(
    'CreateTopics',
    'Create Topic, DescribeConfigs Topic',
    ({ name }) => ({ topics: [{ name, numPartitions: 1, replicationFactor: 1 }] }),
    { isNew: true },
  ),
  of('CreateTopics', 'Create Cluster', ({ name }) => ({ topics: [{ name, numPartitions: 1, replicationFactor: 1 }] }), {
    variant: 'by the cluster',
    isNew: true,
  }),
  of('CreatePartitions', 'Alter Topic', ({ name }) => ({ topics: [{ name, count: 2, assignments: null }], timeoutMs })),
  of('DeleteTopics', 'Delete Topic', ({ name }) => ({ topics: [{ name }], timeoutMs })),
  of('DeleteTopics', 'Delete Topic', ({ topicId }) => ({ topics: [{ topicId }], timeoutMs }), { variant: 'by id' }),
  ...['DescribeConfigs', 'AlterConfigs', 'IncrementalAlterConfigs'].flatMap((api) => {
    const operation = api.replace('Incremental', '')
    return [
      of(api, `${operation} Topic`, ({ name }) => config(TOPIC, name)),
      of(api, `${operation} Cluster`, () => config(BROKER, '1'), { variant: 'of a broker' }),
      of(api, `${operation} Group`, ({ name }) => config(GROUP, name), { variant: 'of a group' }),
    ]
  }),
  of('ListConfigResources', 'DescribeConfigs Cluster', () => ({ resourceTypes: [BROKER] })),
]

const groups = [
  of('FindCoordinator', 'Describe Group', ({ name }) => ({ coordinatorKeys: [name] })),
  of('FindCoordinator', 'Describe TransactionalId', ({ name }) => ({ keyType: 1, coordinatorKeys: [name] }), {
    variant: 'of a transaction',
  }),
  // An invalid key and an empty group reach no share coordinator, so the responses do not depend on whether one is
  // loaded.
  of('FindCoordinator', 'ClusterAction Cluster', () => ({ keyType: 2, coordinatorKeys: ['invalid'] }), {
    variant: 'of a share partition',
  }),
  ...['Initialize%', 'Read%', 'Write%', 'Delete%', 'Read%Summary'].map((name) =>
    of(name.replace('%', 'ShareGroupState'), 'ClusterAction Cluster', ({ topicId }) => ({
      groupId: '',
      topics: [{ topicId, partitions: [{}] }],
    })),
  ),
  of('JoinGroup', 'Read Group', ({ name }) => ({
    groupId: name,
    sessionTimeoutMs: 10_000,
    protocolType: 'consumer',
    protocols: [{ name: 'range' }],
  })),
  ...['Heartbeat', 'SyncGroup', 'LeaveGroup'].map((api) =>
    of(api, 'Read Group', ({ name }) => ({
      groupId: name,
      memberId: 'm',
      protocolType: 'consumer',
      protocolName: 'range',
      members: [{ memberId: 'm' }],
    })),
  ),
  of('OffsetCommit', 'Read Group, Read Topic', (own) => ({ groupId: own.name, topics: topicsOf(own) })),
  of('OffsetFetch', 'Describe Group, Describe Topic', (own) => ({
    groups: [{ groupId: own.name, topics: [{ ...own, partitionIndexes: [0] }] }],
  })),
  of('OffsetDelete', 'Delete Group, Read Topic', (own) => ({ groupId: own.name, topics: topicsOf(own) })),
  of('DescribeGroups', 'Describe Group', ({ name }) => ({ groups: [name], includeAuthorizedOperations: true })),
  of('ListGroups', 'Describe Group', () => ({})),
  of('ListGroups', 'Describe Cluster', () => ({}), { variant: 'by the cluster' }),
  of('ConsumerGroupHeartbeat', 'Read Group, Describe Topic', ({ name }) => ({
    groupId: name,
    memberId: 'm',
    rebalanceTimeoutMs: timeoutMs,
    subscribedTopicNames: [name],
    topicPartitions: [],
  })),
  of('StreamsGroupHeartbeat', 'Read Group, Describe Topic', ({ name }) => ({
    groupId: name,
    memberId: 'm',
    processId: 'p',
    rebalanceTimeoutMs: timeoutMs,
    activeTasks: [],
    standbyTasks: [],
    warmupTasks: [],
    topology: { subtopologies: [{ subtopologyId: '0', sourceTopics: [name] }] },
  })),
  of('ShareGroupHeartbeat', 'Read Group, Describe Topic', ({ name }) => ({
    groupId: name,
    memberId: 'm',
    subscribedTopicNames: [name],
  })),
  of('ShareGroupDescribe', 'Describe Group', ({ name }) => ({ groupIds: [name] })),
  of('DescribeShareGroupOffsets', 'Describe Group, Describe Topic', ({ name }) => ({
    groups: [{ groupId: name, topics: [{ topicName: name, partitions: [0] }] }],
  })),
  of('AlterShareGroupOffsets', 'Read Group, Read Topic', ({ name }) => ({
    groupId: name,
    topics: [{ topicName: name, partitions: [{}] }],
  })),
  of('DeleteShareGroupOffsets', 'Delete Group, Read Topic', ({ name }) => ({
    groupId: name,
    topics: [{ topicName: name }],
  })),
  of('StreamsGroupDescribe', 'Describe Group', ({ name }) => ({ groupIds: [name] })),
  of('StreamsGroupTopologyDescriptionUpdate', 'Read Group', ({ name }) => ({ groupId: name })),
  of('ConsumerGroupDescribe', 'Describe Group', ({ name }) => ({ groupIds: [name] })),
  of('DeleteGroups', 'Delete Group', ({ name }) => ({ groupsNames: [name] })),
]

const transactions = [
  of('InitProducerId', 'Write Topic', () => ({ transactionalId: null })),
  of('InitProducerId', 'IdempotentWrite Cluster', () => ({ transactionalId: null }), { variant: 'by the cluster' }),
  of(
    'InitProducerId',
    'Write TransactionalId',
    ({ name }) => ({ transactionalId: name, transactionTimeoutMs: 60_000 }),
    { variant: 'for transactions' },
  ),
  of(
    'AddPartitionsToTxn',
    'Write TransactionalId, Write Topic',
    ({ name }) => ({
      v3AndBelowTransactionalId: name,
      v3AndBelowProducerId: 4711,
      v3AndBelowTopics: [{ name, partitions: [0] }],
    }),
    { version: 3 },
  ),
  of(
    'AddPartitionsToTxn',
    'ClusterAction Cluster',
    ({ name }) => ({ transactions: [{ transactionalId: name, ...stranger, topics: [{ name, partitions: [0] }] }] }),
    { variant: 'of a broker' },
  ),
  of('AddOffsetsToTxn', 'Write TransactionalId, Read Group', ({ name }) => ({
    transactionalId: name,
    groupId: name,
    ...stranger,
  })),
  of('TxnOffsetCommit', 'Write TransactionalId, Read Group, Read Topic', (own) => ({
    transactionalId: own.name,
    groupId: own.name,
    ...stranger,
    topics: topicsOf(own),
  })),
  of('EndTxn', 'Write TransactionalId', ({ name }) => ({ transactionalId: name, ...stranger })),
  ...['ClusterAction', 'Alter'].map((operation) =>
    of(
      'WriteTxnMarkers',
      `${operation} Cluster`,
      ({ name }) => ({ markers: [{ ...stranger, topics: [{ name, partitionIndexes: [0] }] }] }),
      { variant: `with ${operation}` },
    ),
  ),
  of('DescribeTransactions', 'Describe TransactionalId', ({ name }) => ({ transactionalIds: [name] })),
  of('ListTransactions', 'Describe TransactionalId', () => ({})),
]

const security = [
  of('ApiVersions', '', () => ({ clientSoftwareName: 'verify', clientSoftwareVersion: '1' })),
  of('SaslHandshake', '', () => ({ mechanism: 'GSSAPI' })),
  of('SaslAuthenticate', '', () => ({})),
  of('DescribeAcls', 'Describe Cluster', () => aclFilter),
  of('CreateAcls', 'Alter Cluster', ({ name }) => ({
    creations: [
      { resourceType: TOPIC, resourceName: name, principal: 'User:other', host: '*', operation: 3, permissionType: 3 },
    ],
  })),
  of('DeleteAcls', 'Alter Cluster', () => ({ filters: [aclFilter] })),
  of('DescribeClientQuotas', 'DescribeConfigs Cluster', () => ({})),
  of('AlterClientQuotas', 'AlterConfigs Cluster', ({ name }) => ({
    entries: [{ entity: [{ entityType: 'user', entityName: name }], ops: [{ key: 'producer_byte_rate', value: 1e6 }] }],
    validateOnly: true,
  })),
  of('DescribeUserScramCredentials', 'Describe Cluster', ({ name }) => ({ users: [{ name }] })),
  of('AlterUserScramCredentials', 'Alter Cluster', ({ name }) => ({
    upsertions: [
      {
        name,
        mechanism: SCRAM_MECHANISMS[0]!.type,
        iterations: 4096,
        salt: base64(name),
        saltedPassword: base64(new Uint8Array(32)),
      },
    ],
  })),
  of('CreateDelegationToken', '', () => ({ ownerPrincipalType: null, ownerPrincipalName: null, maxLifetimeMs: -1 })),
  of(
    'CreateDelegationToken',
    'CreateTokens User',
    ({ name }) => ({ ownerPrincipalType: 'User', ownerPrincipalName: `${name}.owner`, maxLifetimeMs: -1 }),
    { variant: 'for another' },
  ),
  ...['RenewDelegationToken', 'ExpireDelegationToken'].map((api) => of(api, '', () => ({ hmac: base64('none') }))),
  of('DescribeDelegationToken', 'DescribeTokens User', ({ name }) => ({
    owners: [{ principalType: 'User', principalName: `${name}.owner` }],
  })),
]

const cluster = [
  of('DescribeCluster', 'Describe Cluster', () => ({ includeClusterAuthorizedOperations: true }), {
    listener: 'broker',
  }),
  of('DescribeCluster', 'Alter Cluster', () => ({ includeClusterAuthorizedOperations: true, endpointType: 2 }), {
    listener: 'controller',
  }),
  of('AlterReplicaLogDirs', 'Alter Cluster', ({ name }) => ({
    dirs: [{ path: '/nowhere', topics: [{ name, partitions: [0] }] }],
  })),
  of('DescribeLogDirs', 'Describe Cluster', () => ({})),
  of('DescribeQuorum', 'Describe Cluster', () => ({ topics: metadataPartition })),
  of('ElectLeaders', 'Alter Cluster', ({ name }) => ({ topicPartitions: [{ topic: name, partitions: [0] }] })),
  of('AlterPartitionReassignments', 'Alter Cluster', (own) => ({ topics: topicsOf(own) })),
  of('ListPartitionReassignments', 'Describe Cluster', () => ({})),
  of('UpdateFeatures', 'Alter Cluster', () => ({
    featureUpdates: [{ feature: 'none', maxVersionLevel: 1 }],
    validateOnly: true,
  })),
  of('UnregisterController', 'Alter Cluster', () => ({ controllerId: 9 })),
  of('UnregisterBroker', 'Alter Cluster', () => ({ brokerId: 9 })),
  ...['AddRaftVoter', 'RemoveRaftVoter'].map((api) => of(api, 'Alter Cluster', () => voter)),
]

const ofNodes = Object.entries({
  Vote: { clusterId, topics: metadataPartition },
  BeginQuorumEpoch: { clusterId, topics: metadataPartition },
  EndQuorumEpoch: { clusterId, topics: metadataPartition },
  Fetch: {
    topics: [{ topicId: 'AAAAAAAAAAAAAAAAAAAAAQ', partitions: [{ currentLeaderEpoch: 0, lastFetchedEpoch: 0 }] }],
  },
  FetchSnapshot: { clusterId, topics: metadataPartition },
  UpdateRaftVoter: voter,
  BrokerRegistration: { clusterId, brokerId: 9 },
  BrokerHeartbeat: { brokerId: 9 },
  ControllerRegistration: { controllerId: 9, incarnationId: ZERO_UUID },
  AlterPartition: { brokerId: 9, topics: [{ partitions: [{}] }] },
  AllocateProducerIds: { brokerId: 9 },
  AssignReplicasToDirs: { brokerId: 9 },
  Envelope: { requestPrincipal: null, clientHostAddress: base64(Uint8Array.of(127, 0, 0, 1)) },
}).map(([api, request]) => of(api, 'ClusterAction Cluster', () => request, { listener: 'controller' }))

export const CASES: readonly Case[] = [
  ...records,
  ...topics,
  ...groups,
  ...transactions,
  ...security,
  ...cluster,
  ...ofNodes,
]
