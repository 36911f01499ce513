// The immutable state of one transactional id, as the log holds it, and its transitions.
//
//   Empty → Ongoing → PrepareCommit → CompleteCommit     Complete… leads back to Ongoing, or to Empty when a producer
//                                                        starts
//                   ↘ PrepareAbort  → CompleteAbort
//
// There are two protocols (KIP-890), and an id may switch between them. In version 2 the end of every transaction bumps
// the producer epoch. In version 0 only a new producer or a fencing abort bumps it.
import type { PartitionsSchema } from '../../../base/wire/generated/transaction-records.ts'

/** The numbers are those in the log. */
export const Status = {
  Empty: 0,
  Ongoing: 1,
  PrepareCommit: 2,
  PrepareAbort: 3,
  CompleteCommit: 4,
  CompleteAbort: 5,
} as const

export type Status = (typeof Status)[keyof typeof Status]

/** The names that Kafka's tools show, by status. */
export const STATUS_NAMES = Object.keys(Status) as readonly (keyof typeof Status)[]

export interface TransactionState {
  readonly status: Status
  readonly producerId: number
  /** The producer id before the last transition. */
  readonly previousProducerId: number
  /** In Prepare…, the producer id that follows if this transaction exhausts the epoch. Otherwise -1. */
  readonly nextProducerId: number
  /** The producer epoch, or -1 before the first producer. */
  readonly epoch: number
  /**
   * The previous epoch if its producer may still retry with it, otherwise -1. Unlike in Kafka it is stored, because a
   * coordinator moves between shards, and its requests are then repeated.
   */
  readonly lastEpoch: number
  readonly timeoutMs: number
  readonly partitions: readonly PartitionsSchema[]
  /** The wall-clock start of the transaction, or -1 if the producer has not begun one. */
  readonly startMs: number
  readonly updatedMs: number
  /** The protocol of the last transaction: 0 or 2. */
  readonly version: number
}

export const NO_PARTITIONS: readonly PartitionsSchema[] = []

/** The highest epoch that a client gets. The one above it is reserved for aborting that client's transaction. */
export const CLIENT_EPOCH_MAX = 32_766
const EPOCH_MAX = 32_767

export function isEpochExhausted(epoch: number): boolean {
  return epoch >= CLIENT_EPOCH_MAX
}

export function isPrepared({ status }: TransactionState): boolean {
  return status === Status.PrepareCommit || status === Status.PrepareAbort
}

/** Returns the state of an id that no producer has used. */
export function unusedState(producerId: number): TransactionState {
  return {
    status: Status.Empty,
    producerId,
    previousProducerId: producerId,
    nextProducerId: -1,
    epoch: -1,
    lastEpoch: -1,
    timeoutMs: 0,
    partitions: NO_PARTITIONS,
    startMs: -1,
    updatedMs: 0,
    version: 0,
  }
}

export interface NewProducer {
  readonly producerId: number
  readonly epoch: number
  readonly lastEpoch: number
  readonly timeoutMs: number
}

/** Returns the state after InitProducerId. */
export function withProducer(state: TransactionState, producer: NewProducer, wallMs: number): TransactionState {
  return {
    ...state,
    ...producer,
    status: Status.Empty,
    previousProducerId: state.producerId,
    partitions: NO_PARTITIONS,
    startMs: -1,
    updatedMs: wallMs,
  }
}

/** The first partition opens the transaction. */
export function withPartitions(
  state: TransactionState,
  partitions: readonly PartitionsSchema[],
  version: number,
  wallMs: number,
): TransactionState {
  return {
    ...state,
    status: Status.Ongoing,
    previousProducerId: state.producerId,
    partitions,
    startMs: state.status === Status.Ongoing ? state.startMs : wallMs,
    updatedMs: wallMs,
    version,
  }
}

export interface Ending {
  readonly isCommit: boolean
  readonly version: number
  /** The coordinator aborts the transaction and fences its producer, which bumps the epoch in either version. */
  readonly isFence: boolean
}

/**
 * Version 2 may abort a transaction that has no partition yet. `nextProducerId` is -1 unless the epoch is exhausted.
 */
export function prepared(
  state: TransactionState,
  { isCommit, version, isFence }: Ending,
  nextProducerId: number,
  wallMs: number,
): TransactionState {
  const bumpsEpoch = version >= 2
  return {
    ...state,
    status: isCommit ? Status.PrepareCommit : Status.PrepareAbort,
    previousProducerId: state.producerId,
    nextProducerId,
    epoch: bumpsEpoch || isFence ? Math.min(state.epoch + 1, EPOCH_MAX) : state.epoch,
    lastEpoch: bumpsEpoch ? state.epoch : isFence ? -1 : state.lastEpoch,
    startMs: state.status === Status.Ongoing ? state.startMs : wallMs,
    updatedMs: wallMs,
    version,
  }
}

/** Returns the state once every partition has its marker. */
export function completed(state: TransactionState, wallMs: number): TransactionState {
  return {
    ...state,
    ...producerAfter(state),
    status: state.status === Status.PrepareCommit ? Status.CompleteCommit : Status.CompleteAbort,
    previousProducerId: state.producerId,
    nextProducerId: -1,
    partitions: NO_PARTITIONS,
    updatedMs: wallMs,
  }
}

/** Returns the producer id and epoch for the producer's next transaction. */
export function producerAfter(state: TransactionState): { producerId: number; epoch: number } {
  const { producerId, epoch, nextProducerId } = state
  return nextProducerId === -1 ? { producerId, epoch } : { producerId: nextProducerId, epoch: 0 }
}
