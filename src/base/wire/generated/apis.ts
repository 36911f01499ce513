// Generated from all of schema/*.schema by scripts/generate-codecs.mjs: change those.
//
// Every API and its header versions. This file imports no codec, so that a bundle holds only the codecs that it uses.

/** An API of the protocol. */
export interface Api {
  /** The API key in a request header. */
  readonly key: number
  /** The name in Kafka's protocol. */
  readonly name: string
  /** The lowest version that is supported. */
  readonly minVersion: number
  /** The highest released version. */
  readonly maxVersion: number
  /** The first version with compact lengths and tagged fields. */
  readonly flexibleFrom: number
}

export const apis: readonly Api[] = [
  { key: 0, name: 'Produce', minVersion: 3, maxVersion: 13, flexibleFrom: 9 },
  { key: 1, name: 'Fetch', minVersion: 4, maxVersion: 18, flexibleFrom: 12 },
  { key: 2, name: 'ListOffsets', minVersion: 1, maxVersion: 11, flexibleFrom: 6 },
  { key: 3, name: 'Metadata', minVersion: 0, maxVersion: 13, flexibleFrom: 9 },
  { key: 8, name: 'OffsetCommit', minVersion: 2, maxVersion: 10, flexibleFrom: 8 },
  { key: 9, name: 'OffsetFetch', minVersion: 1, maxVersion: 10, flexibleFrom: 6 },
  { key: 10, name: 'FindCoordinator', minVersion: 0, maxVersion: 6, flexibleFrom: 3 },
  { key: 11, name: 'JoinGroup', minVersion: 0, maxVersion: 9, flexibleFrom: 6 },
  { key: 12, name: 'Heartbeat', minVersion: 0, maxVersion: 4, flexibleFrom: 4 },
  { key: 13, name: 'LeaveGroup', minVersion: 0, maxVersion: 5, flexibleFrom: 4 },
  { key: 14, name: 'SyncGroup', minVersion: 0, maxVersion: 5, flexibleFrom: 4 },
  { key: 15, name: 'DescribeGroups', minVersion: 0, maxVersion: 6, flexibleFrom: 5 },
  { key: 16, name: 'ListGroups', minVersion: 0, maxVersion: 5, flexibleFrom: 3 },
  { key: 17, name: 'SaslHandshake', minVersion: 0, maxVersion: 1, flexibleFrom: Infinity },
  { key: 18, name: 'ApiVersions', minVersion: 0, maxVersion: 5, flexibleFrom: 3 },
  { key: 19, name: 'CreateTopics', minVersion: 2, maxVersion: 7, flexibleFrom: 5 },
  { key: 20, name: 'DeleteTopics', minVersion: 1, maxVersion: 6, flexibleFrom: 4 },
  { key: 21, name: 'DeleteRecords', minVersion: 0, maxVersion: 2, flexibleFrom: 2 },
  { key: 22, name: 'InitProducerId', minVersion: 0, maxVersion: 5, flexibleFrom: 2 },
  { key: 23, name: 'OffsetForLeaderEpoch', minVersion: 2, maxVersion: 4, flexibleFrom: 4 },
  { key: 24, name: 'AddPartitionsToTxn', minVersion: 0, maxVersion: 5, flexibleFrom: 3 },
  { key: 25, name: 'AddOffsetsToTxn', minVersion: 0, maxVersion: 4, flexibleFrom: 3 },
  { key: 26, name: 'EndTxn', minVersion: 0, maxVersion: 5, flexibleFrom: 3 },
  { key: 27, name: 'WriteTxnMarkers', minVersion: 1, maxVersion: 2, flexibleFrom: 1 },
  { key: 28, name: 'TxnOffsetCommit', minVersion: 0, maxVersion: 6, flexibleFrom: 3 },
  { key: 29, name: 'DescribeAcls', minVersion: 1, maxVersion: 3, flexibleFrom: 2 },
  { key: 30, name: 'CreateAcls', minVersion: 1, maxVersion: 3, flexibleFrom: 2 },
  { key: 31, name: 'DeleteAcls', minVersion: 1, maxVersion: 3, flexibleFrom: 2 },
  { key: 32, name: 'DescribeConfigs', minVersion: 1, maxVersion: 4, flexibleFrom: 4 },
  { key: 33, name: 'AlterConfigs', minVersion: 0, maxVersion: 2, flexibleFrom: 2 },
  { key: 34, name: 'AlterReplicaLogDirs', minVersion: 1, maxVersion: 2, flexibleFrom: 2 },
  { key: 35, name: 'DescribeLogDirs', minVersion: 1, maxVersion: 5, flexibleFrom: 2 },
  { key: 36, name: 'SaslAuthenticate', minVersion: 0, maxVersion: 2, flexibleFrom: 2 },
  { key: 37, name: 'CreatePartitions', minVersion: 0, maxVersion: 3, flexibleFrom: 2 },
  { key: 38, name: 'CreateDelegationToken', minVersion: 1, maxVersion: 3, flexibleFrom: 2 },
  { key: 39, name: 'RenewDelegationToken', minVersion: 1, maxVersion: 2, flexibleFrom: 2 },
  { key: 40, name: 'ExpireDelegationToken', minVersion: 1, maxVersion: 2, flexibleFrom: 2 },
  { key: 41, name: 'DescribeDelegationToken', minVersion: 1, maxVersion: 3, flexibleFrom: 2 },
  { key: 42, name: 'DeleteGroups', minVersion: 0, maxVersion: 3, flexibleFrom: 2 },
  { key: 43, name: 'ElectLeaders', minVersion: 0, maxVersion: 2, flexibleFrom: 2 },
  { key: 44, name: 'IncrementalAlterConfigs', minVersion: 0, maxVersion: 1, flexibleFrom: 1 },
  { key: 45, name: 'AlterPartitionReassignments', minVersion: 0, maxVersion: 1, flexibleFrom: 0 },
  { key: 46, name: 'ListPartitionReassignments', minVersion: 0, maxVersion: 0, flexibleFrom: 0 },
  { key: 47, name: 'OffsetDelete', minVersion: 0, maxVersion: 0, flexibleFrom: Infinity },
  { key: 48, name: 'DescribeClientQuotas', minVersion: 0, maxVersion: 1, flexibleFrom: 1 },
  { key: 49, name: 'AlterClientQuotas', minVersion: 0, maxVersion: 1, flexibleFrom: 1 },
  { key: 50, name: 'DescribeUserScramCredentials', minVersion: 0, maxVersion: 0, flexibleFrom: 0 },
  { key: 51, name: 'AlterUserScramCredentials', minVersion: 0, maxVersion: 0, flexibleFrom: 0 },
  { key: 52, name: 'Vote', minVersion: 0, maxVersion: 2, flexibleFrom: 0 },
  { key: 53, name: 'BeginQuorumEpoch', minVersion: 0, maxVersion: 1, flexibleFrom: 1 },
  { key: 54, name: 'EndQuorumEpoch', minVersion: 0, maxVersion: 1, flexibleFrom: 1 },
  { key: 55, name: 'DescribeQuorum', minVersion: 0, maxVersion: 2, flexibleFrom: 0 },
  { key: 56, name: 'AlterPartition', minVersion: 2, maxVersion: 3, flexibleFrom: 0 },
  { key: 57, name: 'UpdateFeatures', minVersion: 0, maxVersion: 2, flexibleFrom: 0 },
  { key: 58, name: 'Envelope', minVersion: 0, maxVersion: 0, flexibleFrom: 0 },
  { key: 59, name: 'FetchSnapshot', minVersion: 0, maxVersion: 1, flexibleFrom: 0 },
  { key: 60, name: 'DescribeCluster', minVersion: 0, maxVersion: 2, flexibleFrom: 0 },
  { key: 61, name: 'DescribeProducers', minVersion: 0, maxVersion: 0, flexibleFrom: 0 },
  { key: 62, name: 'BrokerRegistration', minVersion: 0, maxVersion: 4, flexibleFrom: 0 },
  { key: 63, name: 'BrokerHeartbeat', minVersion: 0, maxVersion: 2, flexibleFrom: 0 },
  { key: 64, name: 'UnregisterBroker', minVersion: 0, maxVersion: 0, flexibleFrom: 0 },
  { key: 65, name: 'DescribeTransactions', minVersion: 0, maxVersion: 0, flexibleFrom: 0 },
  { key: 66, name: 'ListTransactions', minVersion: 0, maxVersion: 2, flexibleFrom: 0 },
  { key: 67, name: 'AllocateProducerIds', minVersion: 0, maxVersion: 0, flexibleFrom: 0 },
  { key: 68, name: 'ConsumerGroupHeartbeat', minVersion: 0, maxVersion: 1, flexibleFrom: 0 },
  { key: 69, name: 'ConsumerGroupDescribe', minVersion: 0, maxVersion: 1, flexibleFrom: 0 },
  { key: 70, name: 'ControllerRegistration', minVersion: 0, maxVersion: 0, flexibleFrom: 0 },
  { key: 71, name: 'GetTelemetrySubscriptions', minVersion: 0, maxVersion: 0, flexibleFrom: 0 },
  { key: 72, name: 'PushTelemetry', minVersion: 0, maxVersion: 0, flexibleFrom: 0 },
  { key: 73, name: 'AssignReplicasToDirs', minVersion: 0, maxVersion: 0, flexibleFrom: 0 },
  { key: 74, name: 'ListConfigResources', minVersion: 0, maxVersion: 1, flexibleFrom: 0 },
  { key: 75, name: 'DescribeTopicPartitions', minVersion: 0, maxVersion: 0, flexibleFrom: 0 },
  { key: 76, name: 'ShareGroupHeartbeat', minVersion: 1, maxVersion: 1, flexibleFrom: 0 },
  { key: 77, name: 'ShareGroupDescribe', minVersion: 1, maxVersion: 1, flexibleFrom: 0 },
  { key: 78, name: 'ShareFetch', minVersion: 1, maxVersion: 2, flexibleFrom: 0 },
  { key: 79, name: 'ShareAcknowledge', minVersion: 1, maxVersion: 2, flexibleFrom: 0 },
  { key: 80, name: 'AddRaftVoter', minVersion: 0, maxVersion: 1, flexibleFrom: 0 },
  { key: 81, name: 'RemoveRaftVoter', minVersion: 0, maxVersion: 0, flexibleFrom: 0 },
  { key: 82, name: 'UpdateRaftVoter', minVersion: 0, maxVersion: 0, flexibleFrom: 0 },
  { key: 83, name: 'InitializeShareGroupState', minVersion: 0, maxVersion: 0, flexibleFrom: 0 },
  { key: 84, name: 'ReadShareGroupState', minVersion: 0, maxVersion: 0, flexibleFrom: 0 },
  { key: 85, name: 'WriteShareGroupState', minVersion: 0, maxVersion: 1, flexibleFrom: 0 },
  { key: 86, name: 'DeleteShareGroupState', minVersion: 0, maxVersion: 0, flexibleFrom: 0 },
  { key: 87, name: 'ReadShareGroupStateSummary', minVersion: 0, maxVersion: 1, flexibleFrom: 0 },
  { key: 88, name: 'StreamsGroupHeartbeat', minVersion: 0, maxVersion: 1, flexibleFrom: 0 },
  { key: 89, name: 'StreamsGroupDescribe', minVersion: 0, maxVersion: 1, flexibleFrom: 0 },
  { key: 90, name: 'DescribeShareGroupOffsets', minVersion: 0, maxVersion: 1, flexibleFrom: 0 },
  { key: 91, name: 'AlterShareGroupOffsets', minVersion: 0, maxVersion: 0, flexibleFrom: 0 },
  { key: 92, name: 'DeleteShareGroupOffsets', minVersion: 0, maxVersion: 0, flexibleFrom: 0 },
  { key: 93, name: 'StreamsGroupTopologyDescriptionUpdate', minVersion: 0, maxVersion: 0, flexibleFrom: 0 },
  { key: 94, name: 'UnregisterController', minVersion: 0, maxVersion: 0, flexibleFrom: 0 },
]

/** By key: the first version with flexible fields and headers; undefined for a key we don't know. */
const flexibleFrom: readonly (number | undefined)[] = (() => {
  const table: (number | undefined)[] = new Array(95).fill(undefined)
  for (const api of apis) table[api.key] = api.flexibleFrom
  return table
})()

/** 2 with tagged fields, 1 without; -1 for a key we don't know. */
export function requestHeaderVersion(apiKey: number, apiVersion: number): number {
  const from = flexibleFrom[apiKey]
  if (from === undefined) return -1
  return apiVersion >= from ? 2 : 1
}

/** 1 with tagged fields, 0 without; -1 for a key we don't know. */
export function responseHeaderVersion(apiKey: number, apiVersion: number): number {
  if (apiKey === 18) return 0
  const from = flexibleFrom[apiKey]
  if (from === undefined) return -1
  return apiVersion >= from ? 1 : 0
}
