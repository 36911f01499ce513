// Holds every private tag and ListOffsets timestamp. A new private call is a typed call, which needs neither: see
// src/base/model/private-calls.ts. So an addition here is a decision, and its reason says why a typed call will not do.

export interface Extension {
  readonly reason: string
  /** Each has its message, and the path of its field. */
  readonly tags?: readonly string[]
  readonly timestamps?: readonly number[]
}

const RELEASED_TOOLS = 'It is older than the typed calls, and the last release sends it.'

export const EXTENSIONS: readonly Extension[] = [
  {
    reason: 'They are part of a registration, which the controller decides as a whole.',
    tags: [
      'BrokerRegistrationRequest.incompleteBrokerEpoch',
      'BrokerRegistrationRequest.unprovenTopics',
      'BrokerRegistrationRequest.idleRuns',
    ],
  },
  {
    reason: RELEASED_TOOLS,
    timestamps: [-1001, -1002],
  },
  {
    reason: 'It goes to the shard that owns each partition, on the path of a commit.',
    timestamps: [-1004],
  },
  {
    reason: RELEASED_TOOLS,
    tags: ['DescribeLogDirsRequest.onlyLoad', 'DescribeLogDirsResponse.loads', 'DescribeLogDirsResponse.tiers'],
  },
  {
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
    reason: 'The condition must be judged together with its batch.',
    tags: ['ProduceRequest.topicData.partitionData.expectedOffset'],
  },
  {
    reason: 'The condition must be judged together with its change.',
    tags: ['IncrementalAlterConfigsRequest.resources.configs.ifUnset'],
  },
  {
    reason: 'The reports ride on the heartbeats, and released commands ask for the plan.',
    tags: [
      'ListPartitionReassignmentsRequest.withBalance',
      'ListPartitionReassignmentsResponse.balances',
      'BrokerHeartbeatRequest.slowBroker',
      'BrokerHeartbeatRequest.loads',
    ],
  },
  {
    reason: RELEASED_TOOLS,
    tags: [
      'DescribeLogDirsRequest.onlyConnections',
      'DescribeLogDirsResponse.connectionCount',
      'DescribeLogDirsResponse.connections',
    ],
  },
  {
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
    reason: RELEASED_TOOLS,
    tags: ['DescribeLogDirsRequest.probe', 'DescribeLogDirsResponse.seesProbe'],
  },
  {
    reason: RELEASED_TOOLS,
    tags: [
      'DescribeUserScramCredentialsRequest.withKeys',
      'DescribeUserScramCredentialsResponse.sealedKeys',
      'AlterUserScramCredentialsRequest.upsertions.keys',
    ],
  },
  {
    reason: 'They are part of the state, which must be read and written as a whole.',
    tags: [
      'ReadShareGroupStateRequest.topics.partitions.fromOffset',
      'ReadShareGroupStateRequest.topics.partitions.logEpoch',
      'ReadShareGroupStateRequest.topics.partitions.logEpochEnd',
      'ReadShareGroupStateResponse.results.partitions.logEpoch',
      'ReadShareGroupStateResponse.results.partitions.stateBatches.retryAtMs',
      'ReadShareGroupStateResponse.results.partitions.nextOffset',
      'ReadShareGroupStateResponse.results.partitions.createdMs',
      'WriteShareGroupStateRequest.topics.partitions.stateBatches.retryAtMs',
      'WriteShareGroupStateRequest.topics.partitions.createdMs',
      'ReadShareGroupStateSummaryResponse.results.partitions.recordsPerHour',
    ],
  },
  {
    reason: RELEASED_TOOLS,
    timestamps: [-1006, -1_000_000],
  },
  {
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
    reason: 'They carry all typed calls, of which those of growth came first.',
    tags: [
      'IncrementalAlterConfigsRequest.call',
      'IncrementalAlterConfigsResponse.callResult',
      'DescribeProducersRequest.call',
      'DescribeProducersResponse.callResult',
    ],
  },
  {
    reason: 'A lease is counted from the heartbeat that has asked for it.',
    tags: ['BrokerHeartbeatRequest.leaseClaims', 'BrokerHeartbeatResponse.leaseResponses'],
  },
  {
    reason: 'It is a member of the report that released commands ask for.',
    tags: ['ListPartitionReassignmentsResponse.balances.paused'],
  },
  {
    reason: "They are members of the balancer's reports.",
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
    reason: 'It changes how long its own fetch waits.',
    tags: ['FetchRequest.idleWaitMs'],
  },
  {
    reason: 'It goes to the shard that owns the partition, over the connection that has got the bad batch.',
    timestamps: [-(2 ** 32)],
  },
  {
    reason: 'They change their own fetch or acknowledgement, or go to the shard that owns the partition.',
    tags: [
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
    reason: 'The condition must be judged together with its batch, and only the leader knows its end.',
    tags: ['ProduceRequest.topicData.partitionData.condition', 'ApiVersionsResponse.judgesConditions'],
    timestamps: [-1011],
  },
  {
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
    reason: 'It is a member of the response about leases.',
    tags: ['BrokerHeartbeatResponse.leaseResponses.durationMs'],
  },
  {
    reason: 'It goes to the shard that owns the partition, as the other questions of a growth do.',
    timestamps: [-1010],
  },
  {
    reason: 'Clocks are compared at each heartbeat, and a call of their own would double the requests of an idle node.',
    tags: [
      'BrokerHeartbeatRequest.health',
      'BrokerHeartbeatRequest.health.trustedMs',
      'BrokerHeartbeatResponse.majorityMs',
      'BrokerHeartbeatResponse.trustedMs',
    ],
  },
  {
    reason: 'It tells every later extension, so no release needs another tag in the handshake.',
    tags: ['ApiVersionsResponse.generation'],
  },
  {
    reason: 'It passes between shards, and never leaves the broker.',
    tags: ['StreamsGroupHeartbeatResponse.missingTopics'],
  },
  {
    reason: 'They must be as current as the end with which they come, and need no right on the cluster.',
    tags: ['ListOffsetsResponse.topics.partitions.facts'],
  },
  {
    reason: 'A release and its time must be stored in one write.',
    tags: ['ShareAcknowledgeRequest.topics.partitions.acknowledgementBatches.delayMs'],
  },
  {
    reason: 'They are stored in records that Apache Kafka must be able to load.',
    tags: [
      'GroupMetadataValue.members.memberEpoch',
      'ShareGroupStatePartitionMetadataValue.initializingTopics.firstAdded',
      'ShareGroupStatePartitionMetadataValue.initializedTopics.firstAdded',
      'ShareSnapshotValue.stateBatches.retryAtMs',
      'ShareUpdateValue.stateBatches.retryAtMs',
      'ShareSnapshotValue.logEpoch',
      'ShareUpdateValue.logEpoch',
      'OffsetCommitValue.isOfKafkaClient',
      'ShareUpdateValue.stateEpoch',
      'ShareUpdateValue.createTimestamp',
      'GroupMetadataValue.isProvisional',
      'TransactionLogValue.lastProducerEpoch',
    ],
  },
]
