// The events, effects and options of the transaction machine, beyond those in ../contract.ts.
//
// The effects here are numbered apart from appends, and their results may come back in any order.
import type { ErrorCode } from '../../../base/model/error-codes.ts'
import type { CoordinatorEffects, CoordinatorEvent, Marker } from '../contract.ts'
import type { CoordinatorMemory } from '../memory.ts'
import type { Turn } from '../turn.ts'

export type TransactionTurn = Turn<TransactionEffects>

export interface TopicPartition {
  readonly topic: string
  readonly partition: number
}

/** The partitions that a request names exist: the API's handler has validated that. */
export type TransactionEvent =
  | CoordinatorEvent
  /** The producer id is -1 if none is available now. */
  | { readonly type: 'producer-id'; readonly ticket: number; readonly producerId: number }
  /**
   * With no error, every replica has fsynced what the partitions held when `sync` was called. TRANSACTION_ABORTABLE
   * means that a power cut may have lost records of the transaction. With any other error the driver has given up, and
   * the client retries.
   */
  | { readonly type: 'synced'; readonly ticket: number; readonly error: ErrorCode }
  /**
   * With no error, the partition has the marker or no longer needs it. An error is a fencing error: the id is blocked
   * until an operator ends the transaction in that partition, and then the event comes again without an error. The
   * driver retries all other errors forever.
   */
  | { readonly type: 'marked'; readonly ticket: number; readonly at: TopicPartition; readonly error: ErrorCode }

export interface TransactionEffects extends CoordinatorEffects {
  /** Allocates a producer id. `producer-id` follows. */
  takeProducerId(ticket: number): void
  /**
   * Has those partitions fsynced whose topics acknowledge before an fsync. The transaction wrote to them since
   * `sinceMs`, by the wall clock. `synced` follows, even if there is no such partition.
   */
  sync(ticket: number, partitions: readonly TopicPartition[], sinceMs: number): void
  /** Writes the marker to every partition. `marked` follows for each. */
  mark(ticket: number, marker: Marker, partitions: readonly TopicPartition[]): void
}

export interface TransactionSettings {
  /** transaction.max.timeout.ms */
  readonly timeoutMsMax: number
  /** transactional.id.expiration.ms */
  readonly expirationMs: number
  /** transaction.remove.expired.transaction.cleanup.interval.ms */
  readonly expirationIntervalMs: number
  /** transaction.abort.timed.out.transaction.cleanup.interval.ms */
  readonly timeoutIntervalMs: number
  /** transaction.two.phase.commit.enable */
  readonly isTwoPhaseCommitEnabled: boolean
  /** message.max.bytes */
  readonly batchBytesMax: number
  /** Returns the current finalized level of the feature transaction.version. */
  readonly level: () => number
  /** Returns the current leader epoch of the machine's partition. */
  readonly coordinatorEpoch: () => number
  /** Returns whether a new producer must not inherit this producer id: see base/model/producer-ids.ts. */
  readonly isRetired?: (producerId: number) => boolean
}

export interface TransactionMachineOptions {
  readonly settings: TransactionSettings
  readonly memory: CoordinatorMemory
  /** Returns the partition of __consumer_offsets that a group belongs to. */
  readonly offsetsPartitionOf: (groupId: string) => number
  /** Returns whether an old client is to refresh its metadata before it begins a transaction in the topic. */
  readonly defersTransaction?: (topic: string, producerId: number) => boolean
  /** Reports a rejected marker to the operator. */
  readonly onMarkerRejected?: (rejected: RejectedMarker) => void
  /** Returns the time that ids expire by. The default is the wall clock, which may jump. */
  readonly trustedMs?: () => number
}

/**
 * A marker that the partition's leader rejects with a fencing error. The id is blocked until the transaction is ended
 * there.
 */
export interface RejectedMarker {
  readonly transactionalId: string
  readonly at: TopicPartition
  readonly error: ErrorCode
}
