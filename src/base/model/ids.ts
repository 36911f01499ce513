// Defines numbers that must not be mixed up. They are branded: plain numbers at run time, but distinct to the compiler.
// Each cast states that the value was checked. Pure.

declare const brand: unique symbol
type Branded<Name extends string> = number & { readonly [brand]: Name }

/** The position of a record in a partition, an exact integer in [0, 2^53). */
export type Offset = Branded<'Offset'>
export type BrokerId = Branded<'BrokerId'>

export const offset = (value: number): Offset => value as Offset
export const brokerId = (value: number): BrokerId => value as BrokerId

/** Kafka writes this where there is no broker, such as for a partition without a leader. */
export const NO_BROKER = -1
/**
 * Kafka writes this where a leader epoch or a broker epoch is unknown. A request with it is not checked against any
 * epoch.
 */
export const NO_EPOCH = -1

/** Kafka writes this where an offset is unknown, such as for a group that has committed none. */
export const NO_OFFSET = -1

/** The metadata log's partition: always topic `__cluster_metadata`, partition 0. */
export const METADATA_TOPIC = '__cluster_metadata'
export const METADATA_PARTITION = 0

/** This topic has committed offsets and group metadata. Each partition is the log of one group coordinator. */
export const OFFSETS_TOPIC = '__consumer_offsets'
/** Each partition of this topic is the log of one transaction coordinator. */
export const TRANSACTIONS_TOPIC = '__transaction_state'
/** Each partition of this topic is the log of one share coordinator. */
export const SHARE_STATE_TOPIC = '__share_group_state'

/** The feature that enables eligible leader replicas (KIP-966). */
export const ELR_FEATURE = 'eligible.leader.replicas.version'

/**
 * A fetch with this replica id reads any replica up to its log end, and counts as no follower's. Apache Kafka calls it
 * FUTURE_LOCAL_REPLICA_ID, and uses it for a move between log directories.
 */
export const LOG_END_READER = -3
