// The APIs by which an operator moves replicas, sets features and takes nodes away, as `Client` takes them.
import { apiVersionsApi, readApiVersionsResponse, writeApiVersionsRequest } from '../wire/generated/18-api-versions.ts'
import {
  describeLogDirsApi,
  readDescribeLogDirsResponse,
  writeDescribeLogDirsRequest,
} from '../wire/generated/35-describe-log-dirs.ts'
import {
  electLeadersApi,
  readElectLeadersResponse,
  writeElectLeadersRequest,
} from '../wire/generated/43-elect-leaders.ts'
import {
  alterPartitionReassignmentsApi,
  readAlterPartitionReassignmentsResponse,
  writeAlterPartitionReassignmentsRequest,
} from '../wire/generated/45-alter-partition-reassignments.ts'
import {
  listPartitionReassignmentsApi,
  readListPartitionReassignmentsResponse,
  writeListPartitionReassignmentsRequest,
} from '../wire/generated/46-list-partition-reassignments.ts'
import {
  readUpdateFeaturesResponse,
  updateFeaturesApi,
  writeUpdateFeaturesRequest,
} from '../wire/generated/57-update-features.ts'
import {
  readUnregisterBrokerResponse,
  unregisterBrokerApi,
  writeUnregisterBrokerRequest,
} from '../wire/generated/64-unregister-broker.ts'
import {
  listConfigResourcesApi,
  readListConfigResourcesResponse,
  writeListConfigResourcesRequest,
} from '../wire/generated/74-list-config-resources.ts'
import {
  describeTopicPartitionsApi,
  readDescribeTopicPartitionsResponse,
  writeDescribeTopicPartitionsRequest,
} from '../wire/generated/75-describe-topic-partitions.ts'
import {
  readRemoveRaftVoterResponse,
  removeRaftVoterApi,
  writeRemoveRaftVoterRequest,
} from '../wire/generated/81-remove-raft-voter.ts'

export const apiVersions = { ...apiVersionsApi, write: writeApiVersionsRequest, read: readApiVersionsResponse }
export const describeTopicPartitions = {
  ...describeTopicPartitionsApi,
  write: writeDescribeTopicPartitionsRequest,
  read: readDescribeTopicPartitionsResponse,
}
export const describeLogDirs = {
  ...describeLogDirsApi,
  write: writeDescribeLogDirsRequest,
  read: readDescribeLogDirsResponse,
}
export const electLeaders = { ...electLeadersApi, write: writeElectLeadersRequest, read: readElectLeadersResponse }
export const alterPartitionReassignments = {
  ...alterPartitionReassignmentsApi,
  write: writeAlterPartitionReassignmentsRequest,
  read: readAlterPartitionReassignmentsResponse,
}
export const listPartitionReassignments = {
  ...listPartitionReassignmentsApi,
  write: writeListPartitionReassignmentsRequest,
  read: readListPartitionReassignmentsResponse,
}
export const listConfigResources = {
  ...listConfigResourcesApi,
  write: writeListConfigResourcesRequest,
  read: readListConfigResourcesResponse,
}
export const updateFeatures = {
  ...updateFeaturesApi,
  write: writeUpdateFeaturesRequest,
  read: readUpdateFeaturesResponse,
}
export const unregisterBroker = {
  ...unregisterBrokerApi,
  write: writeUnregisterBrokerRequest,
  read: readUnregisterBrokerResponse,
}
export const removeRaftVoter = {
  ...removeRaftVoterApi,
  write: writeRemoveRaftVoterRequest,
  read: readRemoveRaftVoterResponse,
}
