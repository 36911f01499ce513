// Values that Kafka's protocol and metadata records give a fixed meaning, and that more than one part of millrace uses.

/** Every request and every response begins with its size, an int32. */
export const FRAME_SIZE_BYTES = 4

/** These are the isolation levels. A consumer with the second skips open and aborted transactions. */
export const READ_UNCOMMITTED = 0
export const READ_COMMITTED = 1

/** The replica id of a client in ListOffsets. It gets the leader's offsets. */
export const CONSUMER_REPLICA_ID = -1
/** With this replica id, ListOffsets gets the offsets of any replica. */
export const DEBUGGING_REPLICA_ID = -2

/** From these versions on, the requests name their topics by id. */
export const FETCH_TOPIC_IDS_FROM = 13
export const OFFSET_COMMIT_TOPIC_IDS_FROM = 10
export const OFFSET_FETCH_TOPIC_IDS_FROM = 10
/** From this version on, a missing group or a stale member also has its own error (KIP-1319). */
export const TXN_OFFSET_COMMIT_TOPIC_IDS_FROM = 6

/** The session id of a Fetch that has no fetch session. */
export const NO_SESSION = 0

/** A request with the first of these epochs opens a fetch or share session, and one with the second closes it. */
export const OPENING_EPOCH = 0
export const CLOSING_EPOCH = -1

/**
 * A member of a consumer group or of a share group joins with the first of these epochs, and leaves with the second.
 */
export const JOINING_EPOCH = 0
export const LEAVING_EPOCH = -1
/** A static member leaves with this epoch, and the group keeps its partitions until its session would end. */
export const STATIC_LEAVING_EPOCH = -2

/** A member of a share group chooses its own id, which may be as long as a UUID with dashes. */
export const MEMBER_ID_LENGTH_MAX = 36

/** The group config that says where a share group begins a partition. */
export const SHARE_OFFSET_RESET = 'share.auto.offset.reset'

/** The config that says how many replicas must be in sync for a write with acks=all. */
export const MIN_INSYNC_REPLICAS = 'min.insync.replicas'

/** In CreateTopics, this value selects the broker's num.partitions or default.replication.factor. */
export const BROKER_DEFAULT = -1

/** These operations of IncrementalAlterConfigs set a value, and delete it. */
export const CONFIG_SET = 0
export const CONFIG_DELETE = 1
export const CONFIG_APPEND = 2
export const CONFIG_SUBTRACT = 3

/** DescribeConfigs says where each value comes from. These are the numbers of Kafka's `ConfigSource`. */
export const DYNAMIC_TOPIC_CONFIG = 1
export const DYNAMIC_BROKER_CONFIG = 2
export const DYNAMIC_DEFAULT_BROKER_CONFIG = 3
export const DEFAULT_CONFIG = 5
export const DYNAMIC_CLIENT_METRICS_CONFIG = 7
export const DYNAMIC_GROUP_CONFIG = 8

/** A string has at most this many bytes, in every version of every message and record. */
export const STRING_BYTES_MAX = 32_767

/** A replication factor is an int16. */
export const REPLICATION_FACTOR_MAX = 32_767

/** In DeleteRecords, this offset stands for the high watermark. */
export const UP_TO_HIGH_WATERMARK = -1

/** These endpoint types of DescribeCluster list the brokers, and the controllers. */
export const BROKER_ENDPOINTS = 1
export const CONTROLLER_ENDPOINTS = 2

/** The type of ElectLeaders that elects each partition's first replica. */
export const PREFERRED_ELECTION = 0

/** In these states a transaction is ongoing, or decided with markers still to be written. */
export const OPEN_TRANSACTION_STATES = ['Ongoing', 'PrepareCommit', 'PrepareAbort']

/** A transaction with this timeout ends only when its client ends it (two-phase commit, KIP-939). */
export const NO_TRANSACTION_TIMEOUT_MS = 2 ** 31 - 1

/** A broker's registration names a security protocol by its index here. */
export const SECURITY_PROTOCOLS = ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL']

/** With this value a PartitionChangeRecord keeps the leader and its epoch. */
export const LEADER_UNCHANGED = -2
/** With this value a PartitionChangeRecord keeps the leader's recovery state. */
export const RECOVERY_STATE_UNCHANGED = -1
/** The recovery state of a leader that was elected uncleanly, until it has reported itself to the controller. */
export const RECOVERING = 1
export const RECOVERED = 0

/** With this body of ApiVersions, millrace names itself as a client of another node. */
export const SOFTWARE = { clientSoftwareName: 'millrace', clientSoftwareVersion: '2', clusterId: null, nodeId: -1 }

/** With this replication factor, a new topic gets its cluster's default. */
export const DEFAULT_REPLICATION_FACTOR = -1

/**
 * Returns the replication factor of a topic's copy in a cluster with so many registered brokers. A single replica says
 * only that the original had no more brokers, or no setting, so the copy gets its own cluster's default then.
 */
export function replicationFactorOfCopy(original: number, brokerCount: number): number {
  return original > 1 ? Math.min(original, brokerCount) : DEFAULT_REPLICATION_FACTOR
}
