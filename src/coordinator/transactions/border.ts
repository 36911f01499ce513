// What passes between the transaction coordinator's machine and the driver that owns it: events in, effects out.
//
// One machine for each partition of __transaction_state, on the shard that owns the partition. Order: the driver carries effects out in
// the order they are made. It reports appended batches in the order of their tickets, which have no gap. The tickets of other effects are
// numbered on their own. What those ask for comes back as an event at any time, but never within the effect.
import type { ErrorCode } from '../../model/error-codes.ts'
import type { GroupMemory } from '../group-memory.ts'
import type { CoordinatorRecord, GroupRequestEvent } from '../groups/group-border.ts'

export interface TopicPartition {
  readonly topic: string
  readonly partition: number
}

/** The end of a transaction, as its partitions learn it. */
export interface TransactionEnd {
  readonly transactionalId: string
  readonly producerId: number
  readonly producerEpoch: number
  readonly isCommit: boolean
  /** The leader epoch of the machine's partition. */
  readonly coordinatorEpoch: number
  /** 2: each transaction has an epoch of its own. */
  readonly transactionVersion: number
}

export type TransactionEvent =
  /**
   * Of the generated type of its API: InitProducerId, AddPartitionsToTxn, AddOffsetsToTxn, EndTxn, DescribeTransactions, ListTransactions.
   * All its ids belong to this machine's partition; the caller may do what it asks for, and the partitions exist.
   */
  | GroupRequestEvent
  /** The connection of that request has closed: an answer to it goes nowhere. */
  | { readonly type: 'gone'; readonly token: number }
  /** 0: the ticket's batch is on all replicas in sync. Else it is not in the log, or may be, and this node may lead no more. */
  | { readonly type: 'appended'; readonly ticket: number; readonly error: number }
  /** -1: none can be had now. */
  | { readonly type: 'producer-id'; readonly ticket: number; readonly producerId: number }
  /**
   * None: what the partitions had when it was asked is on disk, wherever they are. TransactionAbortable: a power cut may have taken
   * records that were written since. Else the driver has given up: the client asks again.
   */
  | { readonly type: 'synced'; readonly ticket: number; readonly error: ErrorCode }
  /**
   * None: the partition has the marker, or needs it no more. Else its leader refuses the marker for good: the id waits, and an operator
   * has to end the transaction in that partition. Then None follows. Any other error is the driver's, who tries again as long as it takes.
   */
  | { readonly type: 'marked'; readonly ticket: number; readonly at: TopicPartition; readonly error: ErrorCode }
  /** `nextDeadlineMs` has come. */
  | { readonly type: 'time' }

export interface TransactionEffects {
  /** The answer to a request, of the generated response type of its API. Once for each token. */
  answer(token: number, response: unknown): void
  /** Records as one batch. `appended` follows. Without a record nothing is appended, and it follows when all that the log has is committed. */
  append(ticket: number, records: readonly CoordinatorRecord[]): void
  /** `producer-id` follows. */
  takeProducerId(ticket: number): void
  /**
   * Has partitions whose topics are not durable by themselves synced. They were written to since `sinceMs`, by the wall clock. `synced`
   * follows, also if there are none.
   */
  sync(ticket: number, partitions: readonly TopicPartition[], sinceMs: number): void
  /** Writes the marker to every partition. `marked` follows for each. */
  mark(ticket: number, end: TransactionEnd, partitions: readonly TopicPartition[]): void
}

/** Kafka's settings of the same names, and the cluster's. */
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
  /** What the partition takes at once (message.max.bytes). */
  readonly batchBytesMax: number
  /** The finalized feature transaction.version, as it is now. */
  readonly level: () => number
  /** The leader epoch of the machine's partition, as it is now. */
  readonly coordinatorEpoch: () => number
}

export interface TransactionMachineOptions {
  readonly settings: TransactionSettings
  /** What this machine's ids take. */
  readonly memory: GroupMemory
  /** The partition of __consumer_offsets that a group belongs to. */
  readonly offsetsPartitionOf: (groupId: string) => number
  /** What an operator has to know. */
  readonly onMarkerRefused?: (refused: RefusedMarker) => void
  /** The time of day that ids expire by, if it is not to be the wall clock's, which may jump. */
  readonly trustedMs?: () => number
}

/** A marker that the partition's leader refuses. The id can't be used until the transaction is ended there. */
export interface RefusedMarker {
  readonly transactionalId: string
  readonly at: TopicPartition
  readonly error: ErrorCode
}
