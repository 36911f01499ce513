// The contract between a coordinator's state machine and its driver on the shard: events in, effects out. Each kind of
// machine adds events and effects in a contract.ts of its folder.
//
// There is one machine for each partition of an internal topic. The driver carries effects out in the order in which
// they are made. The result of an effect comes back as a later event, never within the step.
import type { Caller } from '../../base/model/caller.ts'
import type { Uuid } from '../../base/model/uuid.ts'

export interface CoordinatorMachine<Event, Effects> {
  /** Applies a record of the log, in order, before `loaded`. Throws a DecodeError for a corrupt record. */
  replay(key: Uint8Array, value: Uint8Array | null, offset: number): void
  /** Decodes a record as `replay` does, and applies nothing. The driver appends no record for which this throws. */
  readBack(record: CoordinatorRecord): void
  /** All records are replayed. `areCommitted` says whether the whole ISR has them. */
  loaded(nowMs: number, wallMs: number, effects: Effects, areCommitted: boolean): void
  step(event: Event | CoordinatorEvent, nowMs: number, wallMs: number, effects: Effects): void
  /**
   * Returns when the next `time` event is due, by the monotonic clock. That event may turn out to have nothing to do.
   */
  nextDeadlineMs(): number
  /** Releases the machine's memory. No event follows. */
  close(): void

  // A machine with these three goes to another shard with its partition. Any other is loaded there from its log.
  /** Whether it waits for the result of no effect. Only then can it be copied. */
  readonly isIdle?: boolean
  copy?(): MachineCopy
  /** Takes the place of `replay`. */
  restore?(copy: MachineCopy): void
}

/** The whole state of a machine as plain data. All threads have one monotonic clock, so its times stay valid. */
export type MachineCopy = object

/** The events that every machine takes. */
export type CoordinatorEvent =
  | RequestEvent
  /** The request's connection has closed, so its response will be dropped. */
  | { readonly type: 'gone'; readonly token: number }
  /** An append has settled, with an error as `Settled` describes it. Appends settle in the order of their tickets. */
  | { readonly type: 'appended'; readonly ticket: number; readonly error: number }
  /** `nextDeadlineMs` has come. */
  | { readonly type: 'time' }
  | MetadataEvent

/**
 * Identifies a request until its response is sent, and is never reused. The member exists for the type checker only.
 */
export type Token<Response> = number & { readonly responseType?: Response }

/** A decoded request that the API's handler has authorized, and has narrowed to ids of the machine's partition. */
export interface RequestEvent<Request = unknown, Response = unknown> {
  readonly type: 'request'
  readonly token: Token<Response>
  readonly apiKey: number
  readonly apiVersion: number
  readonly caller: Caller
  readonly request: Request
}

/**
 * The topics that one batch of metadata has changed. Batches that arrive while a machine loads follow `loaded`, in
 * order.
 */
export interface MetadataEvent {
  readonly type: 'metadata'
  /** The topics that were created, or have more partitions than before. */
  readonly grownTopicIds: readonly Uuid[]
  readonly deletedTopicIds: readonly Uuid[]
  /** The entries of typed state that were set or removed. A batch may have changed nothing else. */
  readonly hiddenConfigNames?: readonly string[]
}

/** The effects that every machine has. */
export interface CoordinatorEffects {
  /** Sends the response to a request, once for each token. */
  respond(token: number, response: unknown): void
  /**
   * Appends the records as one batch, in the producer's transaction if one is given. `appended` follows. Tickets have
   * no gaps. With no records nothing is written, and `appended` follows once everything in the log is committed.
   */
  append(ticket: number, records: readonly CoordinatorRecord[], producer?: TransactionProducer): void
}

/** A record of the machine's partition. A null value is a tombstone. */
export interface CoordinatorRecord {
  readonly key: Uint8Array
  readonly value: Uint8Array | null
}

export interface TransactionProducer {
  readonly producerId: number
  readonly producerEpoch: number
}

/** The commit or abort marker that ends a transaction in a partition. */
export interface Marker extends TransactionProducer {
  readonly isCommit: boolean
  /** The leader epoch of the transaction coordinator's partition. */
  readonly coordinatorEpoch: number
  /** From version 2 on, each transaction has its own producer epoch (KIP-890). */
  readonly transactionVersion: number
}

/**
 * A share group's view of one partition. Group coordinators create and delete its state, and share coordinators store
 * it.
 */
export interface SharePartitionKey {
  readonly groupId: string
  readonly topicId: Uuid
  readonly partition: number
}
