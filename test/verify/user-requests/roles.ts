// Says which requests each kind of client sends, in their usual order.

export interface Role {
  readonly user: 'tenant' | 'operator'
  readonly apis: readonly string[]
  /** The client alters the configs of this type of resource. */
  readonly configures?: 'topic' | 'group' | 'broker' | 'subscription'
}

function role(user: Role['user'], apis: string, configures?: Role['configures']): Role {
  return { user, apis: apis.trim().split(/\s+/), ...(configures && { configures }) }
}

const ALTERING = 'IncrementalAlterConfigs IncrementalAlterConfigs IncrementalAlterConfigs IncrementalAlterConfigs'
const CONFIGURING = `${ALTERING} ${ALTERING} DescribeConfigs ListConfigResources AlterConfigs`

export const ROLES: readonly Role[] = [
  role('tenant', CONFIGURING, 'group'),
  role('tenant', `CreateTopics Metadata Produce ${CONFIGURING} Produce Fetch`, 'topic'),
  role('operator', CONFIGURING, 'broker'),
  role('operator', `${CONFIGURING} GetTelemetrySubscriptions PushTelemetry`, 'subscription'),
  role(
    'tenant',
    `CreateTopics Metadata Produce Produce CreatePartitions ListOffsets DeleteRecords Fetch OffsetForLeaderEpoch
     DescribeTopicPartitions DescribeProducers DeleteTopics`,
  ),
  role('tenant', 'CreateTopics Metadata Produce call call call call call call Produce'),
  role(
    'tenant',
    `FindCoordinator JoinGroup JoinGroup SyncGroup Heartbeat OffsetCommit OffsetCommit OffsetFetch DescribeGroups
     ListGroups JoinGroup SyncGroup LeaveGroup OffsetDelete DeleteGroups`,
  ),
  role(
    'tenant',
    `ConsumerGroupHeartbeat ConsumerGroupHeartbeat ConsumerGroupHeartbeat OffsetCommit ConsumerGroupDescribe
     ConsumerGroupHeartbeat ListGroups OffsetFetch`,
  ),
  role(
    'tenant',
    `StreamsGroupHeartbeat StreamsGroupHeartbeat StreamsGroupTopologyDescriptionUpdate StreamsGroupHeartbeat
     OffsetCommit StreamsGroupDescribe ListGroups`,
  ),
  role(
    'tenant',
    `AlterShareGroupOffsets DescribeShareGroupOffsets DeleteShareGroupOffsets AlterShareGroupOffsets
     IncrementalAlterConfigs ShareGroupHeartbeat ShareGroupHeartbeat Produce ShareFetch ShareFetch ShareAcknowledge
     Produce ShareFetch ShareAcknowledge ShareGroupDescribe`,
    'group',
  ),
  role(
    'tenant',
    `InitProducerId AddPartitionsToTxn Produce AddOffsetsToTxn TxnOffsetCommit DescribeTransactions ListTransactions
     EndTxn`,
  ),
  role(
    'tenant',
    'CreateDelegationToken DescribeDelegationToken RenewDelegationToken CreateDelegationToken ExpireDelegationToken',
  ),
  role(
    'operator',
    `CreateAcls CreateAcls DescribeAcls DeleteAcls AlterClientQuotas AlterClientQuotas DescribeClientQuotas
     AlterUserScramCredentials AlterUserScramCredentials DescribeUserScramCredentials`,
  ),
  role(
    'operator',
    `CreateTopics Metadata Produce AlterPartitionReassignments ListPartitionReassignments ElectLeaders AlterReplicaLogDirs
     DescribeLogDirs WriteTxnMarkers UpdateFeatures UnregisterBroker UnregisterController AddRaftVoter RemoveRaftVoter
     DescribeCluster DescribeQuorum call`,
  ),
]

/** Brokers serve these too, but no history needs them. Any other API must be in a role. */
export const NOT_PLAYED = [
  // Every connection begins with these.
  'ApiVersions',
  'SaslHandshake',
  'SaslAuthenticate',
  // Only nodes may send these.
  'InitializeShareGroupState',
  'ReadShareGroupState',
  'WriteShareGroupState',
  'DeleteShareGroupState',
  'ReadShareGroupStateSummary',
]
