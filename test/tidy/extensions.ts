// Holds every private tag and ListOffsets timestamp. A new private call is a typed call, which needs neither: see
// src/base/model/private-calls.ts. So an addition here is a decision, and its reason says why a typed call will not do.
import type { Capability } from '../../src/base/model/capabilities/table.ts'

export interface Extension {
  /** It is null for what no peer is asked to understand. */
  readonly capability: Capability | null
  readonly reason: string
  /** Each has its message, and the path of its field. */
  readonly tags?: readonly string[]
  readonly timestamps?: readonly number[]
}

const RELEASED_TOOLS = 'It is older than the typed calls, and released commands send it.'

export const EXTENSIONS: readonly Extension[] = [
  {
    capability: 'provenTopics',
    reason: 'They are part of a registration, which the controller decides as a whole.',
    tags: [
      'BrokerRegistrationRequest.incompleteBrokerEpoch',
      'BrokerRegistrationRequest.unprovenTopics',
      'BrokerRegistrationRequest.idleRuns',
    ],
  },
  {
    capability: 'durableOffsets',
    reason: RELEASED_TOOLS,
    timestamps: [-1001, -1002],
  },
  {
    capability: 'leaderSync',
    reason: 'It goes to the shard that owns each partition, on the path of a commit.',
    timestamps: [-1003],
  },
  {
    capability: 'replicaSync',
    reason: 'It goes to the shard that owns each partition, on the path of a commit.',
    timestamps: [-1004],
  },
  {
    capability: 'brokerLoad',
    reason: RELEASED_TOOLS,
    tags: ['DescribeLogDirsRequest.onlyLoad', 'DescribeLogDirsResponse.loads', 'DescribeLogDirsResponse.tiers'],
  },
  {
    capability: 'groupHistory',
    reason: RELEASED_TOOLS,
    tags: [
      'ConsumerGroupDescribeRequest.onlyHistory',
      'ConsumerGroupDescribeRequest.onlyForecasts',
      'ConsumerGroupDescribeResponse.groups.history',
      'ConsumerGroupDescribeResponse.groups.forecasts',
    ],
    timestamps: [-1005],
  },
  {
    capability: 'shareCounts',
    reason: RELEASED_TOOLS,
    tags: [
      'ShareAcknowledgeRequest.onlyCounts',
      'ShareAcknowledgeResponse.responses.partitions.inFlightCount',
      'ShareAcknowledgeResponse.responses.partitions.waitingCount',
      'ShareAcknowledgeResponse.responses.partitions.redeliveryCount',
      'ShareAcknowledgeResponse.responses.partitions.deadLetterCount',
    ],
  },
  {
    capability: 'conditionalAppend',
    reason: 'The condition must be judged together with its batch.',
    tags: ['ProduceRequest.topicData.partitionData.expectedOffset', 'ApiVersionsResponse.conditionalAppend'],
  },
  {
    capability: 'balancer',
    reason: 'The reports ride on the heartbeats, and released commands ask for the plan.',
    tags: [
      'ListPartitionReassignmentsRequest.withBalance',
      'ListPartitionReassignmentsResponse.balances',
      'BrokerHeartbeatRequest.slowBroker',
      'BrokerHeartbeatRequest.loads',
    ],
  },
  {
    capability: 'connectionList',
    reason: RELEASED_TOOLS,
    tags: [
      'DescribeLogDirsRequest.onlyConnections',
      'DescribeLogDirsResponse.connectionCount',
      'DescribeLogDirsResponse.connections',
    ],
  },
  {
    capability: 'mirrors',
    reason: RELEASED_TOOLS,
    tags: [
      'DescribeLogDirsRequest.mirrorQuery',
      'DescribeLogDirsResponse.mirrorResult',
      'DescribeLogDirsResponse.hasMirrors',
      'IncrementalAlterConfigsRequest.mirrorChanges',
      'BrokerRegistrationRequest.knowsMirrors',
    ],
  },
  {
    capability: 'restore',
    reason: RELEASED_TOOLS,
    tags: ['DescribeLogDirsRequest.probe', 'DescribeLogDirsResponse.seesProbe'],
  },
  {
    capability: 'scramKeys',
    reason: RELEASED_TOOLS,
    tags: [
      'DescribeUserScramCredentialsRequest.withKeys',
      'DescribeUserScramCredentialsResponse.sealedKeys',
      'AlterUserScramCredentialsRequest.upsertions.keys',
    ],
  },
  {
    capability: 'shareState',
    reason: 'They are part of the state, which must be read and written as a whole.',
    tags: [
      'ReadShareGroupStateRequest.topics.partitions.fromOffset',
      'ReadShareGroupStateResponse.results.partitions.stateBatches.retryAtMs',
      'ReadShareGroupStateResponse.results.partitions.nextOffset',
      'ReadShareGroupStateResponse.results.partitions.createdMs',
      'WriteShareGroupStateRequest.topics.partitions.stateBatches.retryAtMs',
      'WriteShareGroupStateRequest.topics.partitions.createdMs',
      'ReadShareGroupStateSummaryResponse.results.partitions.recordsPerHour',
    ],
  },
  {
    capability: 'arrivalTimes',
    reason: RELEASED_TOOLS,
    timestamps: [-1006, -1_000_000],
  },
  {
    capability: 'notices',
    reason: RELEASED_TOOLS,
    tags: [
      'DescribeLogDirsResponse.tierAdvice',
      'DescribeLogDirsResponse.queueNotices',
      'DescribeLogDirsResponse.metadataNotices',
      'DescribeQuorumRequest.withAddresses',
      'DescribeQuorumResponse.addressProblems',
      'ShareAcknowledgeResponse.responses.partitions.lostCount',
      'ShareAcknowledgeResponse.responses.partitions.notices',
    ],
  },
  {
    capability: 'growth',
    reason: 'They go to the shard that owns the partition, and some responses carry records.',
    tags: [
      'ListOffsetsRequest.topics.partitions.fromOffset',
      'ListOffsetsRequest.topics.partitions.toOffset',
      'ListOffsetsRequest.topics.partitions.reader',
      'ListOffsetsRequest.topics.partitions.withinMs',
      'ListOffsetsRequest.topics.partitions.child',
      'ListOffsetsRequest.topics.partitions.lastFetchedEpoch',
      'ListOffsetsResponse.topics.partitions.records',
      'ListOffsetsResponse.topics.partitions.stableOffset',
      'ListOffsetsResponse.topics.partitions.isExhausted',
      'MetadataRequest.wantsHangUp',
    ],
    timestamps: [-1007, -1008, -1009],
  },
  {
    capability: 'growth',
    reason: 'They carry all typed calls, of which those of growth came first.',
    tags: [
      'IncrementalAlterConfigsRequest.call',
      'IncrementalAlterConfigsResponse.callResult',
      'DescribeProducersRequest.call',
      'DescribeProducersResponse.callResult',
    ],
  },
  {
    capability: 'leaderLeases',
    reason: 'A lease is counted from the heartbeat that has asked for it.',
    tags: ['BrokerHeartbeatRequest.leaseClaims', 'BrokerHeartbeatResponse.leaseResponses'],
  },
  {
    capability: 'balancerPause',
    reason: 'It is a member of the report that released commands ask for.',
    tags: ['ListPartitionReassignmentsResponse.balances.paused'],
  },
  {
    capability: 'moveReports',
    reason: 'They are members of the reports of `balancer`.',
    tags: [
      'ListPartitionReassignmentsResponse.balances.brokers.refusal',
      'ListPartitionReassignmentsResponse.balances.moves.progress',
      'ListPartitionReassignmentsResponse.balances.idleMsMax',
      'ListPartitionReassignmentsResponse.balances.remainingBytes',
      'BrokerHeartbeatRequest.loads.partitions.evictableBytes',
      'BrokerHeartbeatRequest.loads.evictableBytes',
      'BrokerHeartbeatRequest.loads.copies',
      'BrokerHeartbeatRequest.loads.reachedBrokers',
      'BrokerHeartbeatRequest.loads.unreachedBrokers',
      'BrokerHeartbeatRequest.loads.missingSources',
      'BrokerHeartbeatRequest.isLoadRepeated',
      'BrokerHeartbeatResponse.hasLoad',
    ],
  },
  {
    capability: 'idleFetches',
    reason: 'It changes how long its own fetch waits.',
    tags: ['FetchRequest.idleWaitMs'],
  },
  {
    capability: 'damageRepair',
    reason: 'It goes to the shard that owns the partition, over the connection that has got the bad batch.',
    timestamps: [-(2 ** 32)],
  },
  {
    capability: 'workerExtensions',
    reason: 'They change their own fetch or acknowledgement, or go to the shard that owns the partition.',
    tags: [
      'ApiVersionsResponse.unattemptedRelease',
      'ShareFetchRequest.topics.partitions.beginsAt',
      'ShareAcknowledgeRequest.topics.partitions.acknowledgementBatches.isUnattempted',
      'ShareAcknowledgeRequest.topics.partitions.acknowledgementBatches.failure',
      'ShareAcknowledgeRequest.listsFrom',
      'ShareAcknowledgeRequest.listed',
      'ShareAcknowledgeResponse.responses.partitions.isListed',
      'ShareAcknowledgeResponse.responses.partitions.openRecords',
    ],
  },
  {
    capability: 'tableConditions',
    reason: 'The condition must be judged together with its batch, and only the leader knows its end.',
    tags: ['ProduceRequest.topicData.partitionData.condition', 'ApiVersionsResponse.judgesConditions'],
    timestamps: [-1011],
  },
  {
    capability: 'brokenLinks',
    reason: 'The reports ride on the heartbeats, and a successor is part of its change of the ISR.',
    tags: [
      'AlterPartitionRequest.topics.partitions.successor',
      'BrokerHeartbeatRequest.unreachedBrokers',
      'BrokerHeartbeatRequest.lateFollowers',
      'BrokerHeartbeatResponse.brokenLinks',
      'BrokerHeartbeatResponse.waitingLeaders',
    ],
  },
  {
    capability: 'leaseDurations',
    reason: 'It is a member of the response of `leaderLeases`.',
    tags: ['BrokerHeartbeatResponse.leaseResponses.durationMs'],
  },
  {
    capability: 'relayedStrays',
    reason: 'It goes to the shard that owns the partition, as the other questions of `growth` do.',
    timestamps: [-1010],
  },
  {
    capability: 'verdicts',
    reason: 'Clocks are compared at each heartbeat, and a call of their own would double the requests of an idle node.',
    tags: [
      'BrokerHeartbeatRequest.health',
      'BrokerHeartbeatRequest.health.trustedMs',
      'BrokerHeartbeatResponse.majorityMs',
      'BrokerHeartbeatResponse.trustedMs',
    ],
  },
  {
    capability: null,
    reason: 'It tells every later capability, so no release needs another tag in the handshake.',
    tags: ['ApiVersionsResponse.generation'],
  },
  {
    capability: null,
    reason: 'It passes between shards, and never leaves the broker.',
    tags: ['StreamsGroupHeartbeatResponse.missingTopics'],
  },
  {
    capability: 'tableFacts',
    reason: 'They must be as current as the end with which they come, and need no right on the cluster.',
    tags: ['ListOffsetsResponse.topics.partitions.facts'],
  },
  {
    capability: 'jobWaits',
    reason: 'A release and its time must be stored in one write.',
    tags: ['ShareAcknowledgeRequest.topics.partitions.acknowledgementBatches.delayMs'],
  },
  {
    capability: null,
    reason: 'They are stored in records that Apache Kafka must be able to load.',
    tags: [
      'GroupMetadataValue.members.memberEpoch',
      'ShareGroupStatePartitionMetadataValue.initializingTopics.firstAdded',
      'ShareGroupStatePartitionMetadataValue.initializedTopics.firstAdded',
      'ShareSnapshotValue.stateBatches.retryAtMs',
      'ShareUpdateValue.stateBatches.retryAtMs',
      'ShareUpdateValue.stateEpoch',
      'ShareUpdateValue.createTimestamp',
      'GroupMetadataValue.isProvisional',
      'TransactionLogValue.lastProducerEpoch',
    ],
  },
]
