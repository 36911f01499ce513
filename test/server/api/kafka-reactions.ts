// The errors at which a node of Apache Kafka 4.3.1 does more than retry, by the request that it sent. They were read
// from the class named.
import type { ErrorCode } from '../../../src/base/model/error-codes.ts'

export type ErrorName = keyof typeof ErrorCode

export interface Reactions {
  readonly request: string
  readonly handler: string
  /** The files below src/ that decide the errors of our response. */
  readonly sources: readonly string[]
  readonly grave: readonly ErrorName[]
  /** The grave errors that we send, each with the reason why Kafka's reaction is right then. */
  readonly sent: Partial<Record<ErrorName, string>>
}

/** TransactionMarkerRequestCompletionHandler retries after these. */
export const MARKER_RETRIED: readonly ErrorName[] = [
  'UnknownTopicOrPartition',
  'NotLeaderOrFollower',
  'NotEnoughReplicas',
  'NotEnoughReplicasAfterAppend',
  'RequestTimedOut',
  'KafkaStorageError',
]
/** It cancels the marker after these. It drops the partition after two others, and throws after all the rest. */
export const MARKER_FENCED: readonly ErrorName[] = ['InvalidProducerEpoch', 'TransactionCoordinatorFenced']

const FENCED = 'The request has an older leader epoch than ours, so metadata that restarts the fetcher is on its way.'
const NEWER = 'The controller has a newer state of the partition, which the leader gets by metadata.'

export const REACTIONS: readonly Reactions[] = [
  {
    request: 'AddPartitionsToTxn',
    handler: 'AddPartitionsToTxnManager, ReplicaManager: these reach the producer, and end it or its transaction',
    sources: ['server/api/24-add-partitions-to-txn.ts', 'groups/coordinator/transactions/add-partitions.ts'],
    grave: [
      'ClusterAuthorizationFailed',
      'InvalidProducerEpoch',
      'InvalidProducerIdMapping',
      'InvalidRequest',
      'InvalidTxnState',
      'OperationNotAttempted',
      'ProducerFenced',
      'TransactionAbortable',
      'UnknownServerError',
      'UnsupportedVersion',
    ],
    sent: {
      ClusterAuthorizationFailed: 'The broker lacks ClusterAction, as in Kafka.',
      InvalidProducerIdMapping: 'The transactional id has another producer id, or none.',
      InvalidRequest: 'The transactional id is empty.',
      OperationNotAttempted: 'Another partition of the request does not exist, as in Kafka.',
      ProducerFenced: 'The transactional id has another epoch.',
      TransactionAbortable: 'The producer has not added the partition.',
    },
  },
  {
    request: 'Fetch of a replica',
    handler: 'AbstractFetcherThread: it stops until the next leader epoch, resets its log, or asks the remote tier',
    sources: [
      'server/api/01-fetch.ts',
      'server/api/leader-error.ts',
      'server/shard/replica/replica-fetches.ts',
      'server/shard/fetch/partition-reads.ts',
      'storage/log/log-progress.ts',
      'cluster/replication/partition.ts',
    ],
    grave: ['FencedLeaderEpoch', 'OffsetOutOfRange', 'OffsetMovedToTieredStorage'],
    sent: {
      FencedLeaderEpoch: FENCED,
      OffsetOutOfRange: "The offset or the last epoch is outside the leader's log, and the leader epochs agree.",
    },
  },
  {
    request: 'OffsetForLeaderEpoch and ListOffsets',
    handler: 'AbstractFetcherThread: it stops until the next leader epoch',
    sources: [
      'server/api/23-offset-for-leader-epoch.ts',
      'server/api/02-list-offsets.ts',
      'server/api/leader-error.ts',
      'cluster/replication/partition.ts',
    ],
    grave: ['FencedLeaderEpoch'],
    sent: { FencedLeaderEpoch: FENCED },
  },
  {
    request: 'AlterPartition',
    handler: 'Partition.handleAlterPartitionError: it takes its change back, or changes nothing until metadata comes',
    sources: ['server/api/56-alter-partition.ts', 'cluster/controller/alter-partition.ts'],
    grave: [
      'FencedLeaderEpoch',
      'IneligibleReplica',
      'InvalidRequest',
      'InvalidUpdateVersion',
      'NewLeaderElected',
      'OperationNotAttempted',
      'UnknownTopicId',
      'UnknownTopicOrPartition',
    ],
    sent: {
      FencedLeaderEpoch: NEWER,
      IneligibleReplica: 'Both epochs are current, so no earlier try was applied.',
      InvalidRequest: 'The sender does not lead, or the ISR is impossible, as in Kafka.',
      InvalidUpdateVersion: NEWER,
      NewLeaderElected: NEWER,
      UnknownTopicId: NEWER,
      UnknownTopicOrPartition: NEWER,
    },
  },
  {
    request: 'Envelope',
    handler: "ForwardingManager: it fails the client's request, or closes the client's connection",
    sources: ['server/api/58-envelope.ts', 'server/api/permissions.ts', 'server/broker/control/control-requests.ts'],
    grave: [
      'ClusterAuthorizationFailed',
      'InvalidRequest',
      'NotLeaderOrFollower',
      'PrincipalDeserializationFailure',
      'RequestTimedOut',
      'UnsupportedVersion',
    ],
    sent: {
      ClusterAuthorizationFailed: 'The broker lacks ClusterAction, as in Kafka.',
      InvalidRequest: 'The request inside is malformed, or of an API that is not forwarded.',
      PrincipalDeserializationFailure: 'The principal is malformed.',
      UnsupportedVersion:
        'The request inside has a version that is not served: the client must ask for versions again.',
    },
  },
  {
    request: 'Vote, BeginQuorumEpoch, EndQuorumEpoch, Fetch, FetchSnapshot and UpdateRaftVoter',
    handler: 'KafkaRaftClient: it throws, which ends the process',
    sources: [
      'server/broker/control/controller-dispatch.ts',
      'cluster/raft/machine/quorum-machine.ts',
      'cluster/raft/machine/leading.ts',
      'cluster/raft/machine/voter-changes.ts',
      'cluster/raft/store/served-snapshots.ts',
    ],
    grave: ['ClusterAuthorizationFailed', 'InvalidRequest'],
    sent: {
      ClusterAuthorizationFailed: 'The node lacks ClusterAction, as in Kafka.',
      InvalidRequest:
        'An id, offset or epoch is impossible, or kraft.version is not supported: the conditions are those of Kafka.',
    },
  },
]

/**
 * BrokerLifecycleManager, RPCProducerIdManager, AssignmentsManager and ControllerRegistrationManager retry after every
 * error. But they turn to another controller only after NOT_CONTROLLER (NodeToControllerRequestThread), and so does
 * AlterPartitionManager.
 */
export const CONTROLLER_COMMANDS = [
  'register-broker',
  'heartbeat',
  'allocate-producer-ids',
  'assign-directories',
  'register-controller',
  'alter-partition',
] as const
