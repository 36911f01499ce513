// The APIs that each kind of listener serves, and the versions that ApiVersions advertises there. A new API is added
// here.
import { produceApi } from '../../base/wire/generated/00-produce.ts'
import { fetchApi } from '../../base/wire/generated/01-fetch.ts'
import { shareFetchApi } from '../../base/wire/generated/78-share-fetch.ts'
import { shareAcknowledgeApi } from '../../base/wire/generated/79-share-acknowledge.ts'
import type { Api } from '../../base/wire/generated/apis.ts'
import { listOffsets } from './02-list-offsets.ts'
import { metadata } from './03-metadata.ts'
import { offsetCommit } from './08-offset-commit.ts'
import { offsetFetch } from './09-offset-fetch.ts'
import { findCoordinator } from './10-find-coordinator.ts'
import { joinGroup } from './11-join-group.ts'
import { heartbeat } from './12-heartbeat.ts'
import { leaveGroup } from './13-leave-group.ts'
import { syncGroup } from './14-sync-group.ts'
import { describeGroups } from './15-describe-groups.ts'
import { listGroups } from './16-list-groups.ts'
import { apiVersions } from './18-api-versions.ts'
import { createTopics } from './19-create-topics.ts'
import { deleteTopics } from './20-delete-topics.ts'
import { deleteRecords } from './21-delete-records.ts'
import { initProducerId } from './22-init-producer-id.ts'
import { offsetForLeaderEpoch } from './23-offset-for-leader-epoch.ts'
import { addPartitionsToTxn } from './24-add-partitions-to-txn.ts'
import { addOffsetsToTxn } from './25-add-offsets-to-txn.ts'
import { endTxn } from './26-end-txn.ts'
import { writeTxnMarkers } from './27-write-txn-markers.ts'
import { txnOffsetCommit } from './28-txn-offset-commit.ts'
import { describeConfigs } from './32-describe-configs.ts'
import { alterConfigs } from './33-alter-configs.ts'
import { alterReplicaLogDirs } from './34-alter-replica-log-dirs.ts'
import { describeLogDirs } from './35-describe-log-dirs.ts'
import { createPartitions } from './37-create-partitions.ts'
import { deleteGroups } from './42-delete-groups.ts'
import { electLeaders } from './43-elect-leaders.ts'
import { incrementalAlterConfigs } from './44-incremental-alter-configs.ts'
import { alterPartitionReassignments } from './45-alter-partition-reassignments.ts'
import { listPartitionReassignments } from './46-list-partition-reassignments.ts'
import { offsetDelete } from './47-offset-delete.ts'
import { describeClientQuotas } from './48-describe-client-quotas.ts'
import { alterClientQuotas } from './49-alter-client-quotas.ts'
import { describeUserScramCredentials } from './50-describe-user-scram-credentials.ts'
import { alterUserScramCredentials } from './51-alter-user-scram-credentials.ts'
import { describeQuorum } from './55-describe-quorum.ts'
import { alterPartition } from './56-alter-partition.ts'
import { updateFeatures } from './57-update-features.ts'
import { envelope } from './58-envelope.ts'
import { describeCluster, describeControllers } from './60-describe-cluster.ts'
import { describeProducers } from './61-describe-producers.ts'
import { brokerRegistration } from './62-broker-registration.ts'
import { brokerHeartbeat } from './63-broker-heartbeat.ts'
import { unregisterBroker } from './64-unregister-broker.ts'
import { describeTransactions } from './65-describe-transactions.ts'
import { listTransactions } from './66-list-transactions.ts'
import { allocateProducerIds } from './67-allocate-producer-ids.ts'
import { consumerGroupHeartbeat } from './68-consumer-group-heartbeat.ts'
import { consumerGroupDescribe } from './69-consumer-group-describe.ts'
import { controllerRegistration } from './70-controller-registration.ts'
import { getTelemetrySubscriptions } from './71-get-telemetry-subscriptions.ts'
import { pushTelemetry } from './72-push-telemetry.ts'
import { assignReplicasToDirs } from './73-assign-replicas-to-dirs.ts'
import { listConfigResources } from './74-list-config-resources.ts'
import { describeTopicPartitions } from './75-describe-topic-partitions.ts'
import { shareGroupHeartbeat } from './76-share-group-heartbeat.ts'
import { shareGroupDescribe } from './77-share-group-describe.ts'
import { streamsGroupHeartbeat } from './88-streams-group-heartbeat.ts'
import { streamsGroupDescribe } from './89-streams-group-describe.ts'
import { describeShareGroupOffsets } from './90-describe-share-group-offsets.ts'
import { alterShareGroupOffsets } from './91-alter-share-group-offsets.ts'
import { deleteShareGroupOffsets } from './92-delete-share-group-offsets.ts'
import { streamsGroupTopologyDescriptionUpdate } from './93-topology-description-update.ts'
import { unregisterController } from './94-unregister-controller.ts'
import { createAcls, deleteAcls, describeAcls } from './acls.ts'
import type { AdvertisedApi, ColdApi, QuorumApi } from './define-api.ts'
import {
  createDelegationToken,
  describeDelegationToken,
  expireDelegationToken,
  renewDelegationToken,
} from './delegation-tokens.ts'
import { quorumApis } from './quorum.ts'
import { addRaftVoter, removeRaftVoter } from './raft-voters.ts'
import { saslAuthenticate, saslHandshake } from './sasl.ts'
import { shareGroupStateApis } from './share-group-state.ts'

/** Both kinds of listener serve these. */
const ofSecurity: readonly ColdApi[] = [
  saslHandshake,
  saslAuthenticate,
  describeAcls,
  createAcls,
  deleteAcls,
  describeUserScramCredentials,
  alterUserScramCredentials,
  alterClientQuotas,
  createDelegationToken,
  renewDelegationToken,
  expireDelegationToken,
  describeDelegationToken,
]

const coldOfBroker: readonly ColdApi[] = [
  ...ofSecurity,
  listOffsets,
  offsetForLeaderEpoch,
  metadata,
  apiVersions,
  createTopics,
  deleteTopics,
  deleteRecords,
  initProducerId,
  describeConfigs,
  alterConfigs,
  incrementalAlterConfigs,
  alterReplicaLogDirs,
  describeLogDirs,
  createPartitions,
  describeCluster,
  findCoordinator,
  joinGroup,
  heartbeat,
  leaveGroup,
  syncGroup,
  offsetCommit,
  txnOffsetCommit,
  offsetFetch,
  offsetDelete,
  describeGroups,
  listGroups,
  deleteGroups,
  consumerGroupHeartbeat,
  consumerGroupDescribe,
  streamsGroupHeartbeat,
  streamsGroupDescribe,
  streamsGroupTopologyDescriptionUpdate,
  describeShareGroupOffsets,
  alterShareGroupOffsets,
  deleteShareGroupOffsets,
  getTelemetrySubscriptions,
  pushTelemetry,
  electLeaders,
  alterPartitionReassignments,
  listPartitionReassignments,
  updateFeatures,
  unregisterBroker,
  unregisterController,
  describeClientQuotas,
  describeQuorum,
  describeProducers,
  addPartitionsToTxn,
  addOffsetsToTxn,
  endTxn,
  describeTransactions,
  listTransactions,
  writeTxnMarkers,
  ...shareGroupStateApis,
  listConfigResources,
  describeTopicPartitions,
  shareGroupHeartbeat,
  shareGroupDescribe,
  addRaftVoter,
  removeRaftVoter,
]

/**
 * The requests that brokers send or forward to the active controller. AddRaftVoter and RemoveRaftVoter come here inside
 * an Envelope.
 */
const coldOfController: readonly ColdApi[] = [
  ...ofSecurity,
  apiVersions,
  envelope,
  alterPartition,
  brokerRegistration,
  brokerHeartbeat,
  unregisterBroker,
  unregisterController,
  allocateProducerIds,
  controllerRegistration,
  assignReplicasToDirs,
  updateFeatures,
  electLeaders,
  alterPartitionReassignments,
  listPartitionReassignments,
  createTopics,
  deleteTopics,
  createPartitions,
  alterConfigs,
  incrementalAlterConfigs,
  describeConfigs,
  describeQuorum,
  describeControllers,
  addRaftVoter,
  removeRaftVoter,
]

export type ListenerKind = 'broker' | 'controller'

export class ApiTable {
  readonly kind: ListenerKind
  /** Every API of the listener, with its name and version range. All maps are by API key. */
  readonly all: ReadonlyMap<number, Api>
  /** The APIs that the shard's loop starts as calls of their own: 00-produce.ts, 01-fetch.ts and those in share/. */
  readonly hot: ReadonlyMap<number, Api>
  /** The APIs that have a handler. */
  readonly cold: ReadonlyMap<number, ColdApi>
  /** The APIs that go to the quorum's driver (quorum.ts). */
  readonly quorum: ReadonlyMap<number, QuorumApi>
  /**
   * Sorted by key. Produce is advertised from v0 though v0-2 are rejected: with a higher minimum, librdkafka disables
   * compression.
   */
  readonly advertised: readonly AdvertisedApi[]

  constructor(kind: ListenerKind, hot: readonly Api[], cold: readonly ColdApi[], quorum: readonly QuorumApi[] = []) {
    this.kind = kind
    this.all = byKey([...hot, ...cold, ...quorum].sort((a, b) => a.key - b.key))
    this.hot = byKey(hot)
    this.cold = byKey(cold)
    this.quorum = byKey(quorum)
    this.advertised = Array.from(this.all.values(), ({ key, minVersion, maxVersion }) => ({
      key,
      minVersion: key === produceApi.key ? 0 : minVersion,
      maxVersion,
    }))
  }

  serves(apiKey: number, apiVersion: number): boolean {
    const api = this.all.get(apiKey)
    return api !== undefined && apiVersion >= api.minVersion && apiVersion <= api.maxVersion
  }
}

function byKey<Entry extends Api>(apis: readonly Entry[]): Map<number, Entry> {
  return new Map(apis.map((api) => [api.key, api]))
}

export const brokerApis = new ApiTable(
  'broker',
  [produceApi, fetchApi, shareFetchApi, shareAcknowledgeApi],
  coldOfBroker,
)

/** The control thread serves the controller listener. The annotations keep these APIs out of the shard's bundle. */
export const controllerApis = /* @__PURE__ */ new ApiTable(
  'controller',
  [],
  coldOfController,
  /* @__PURE__ */ quorumApis(),
)
