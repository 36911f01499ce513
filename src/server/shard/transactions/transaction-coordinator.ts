// The driver of a transaction machine. It adds producer ids, fsyncs and markers to `Coordinator`.
//
// Owner: the shard that owns the partition. Results that arrive after the coordinator has closed are dropped.

import type { ErrorCode } from '../../../base/model/error-codes.ts'
import type { CoordinatorMachine, Marker } from '../../../groups/coordinator/contract.ts'
import type {
  TopicPartition,
  TransactionEffects,
  TransactionEvent,
} from '../../../groups/coordinator/transactions/contract.ts'
import type { PartitionRoute } from '../../../storage/shard-storage/routes.ts'
import { Coordinator, type CoordinatorHost } from '../coordinators/coordinator.ts'

/** A coordinator, as `MarkerSender` sees it. */
export interface MarkerRequester {
  /** A closed requester's markers are dropped. */
  readonly isClosed: boolean
  /** Called once for each partition with None, and possibly before that with a fencing error. */
  onMarked(ticket: number, at: TopicPartition, error: ErrorCode): void
}

/** The services that carry out a transaction machine's effects. */
export interface TransactionServices {
  /** Resolves to -1 if no producer id is available now. Never rejects. */
  takeProducerId(): Promise<number>
  /** See `TransactionEffects`. Never rejects. */
  sync(partitions: readonly TopicPartition[], sinceMs: number): Promise<ErrorCode>
  /**
   * Writes the marker to every partition, and retries as long as it takes. `requester` is never called within this
   * call.
   */
  mark(requester: MarkerRequester, ticket: number, marker: Marker, partitions: readonly TopicPartition[]): void
}

export class TransactionCoordinator
  extends Coordinator<TransactionEvent, TransactionEffects>
  implements TransactionEffects, MarkerRequester
{
  readonly #services: TransactionServices

  constructor(
    route: PartitionRoute,
    host: CoordinatorHost,
    machine: CoordinatorMachine<TransactionEvent, TransactionEffects>,
    services: TransactionServices,
  ) {
    super(route, host, machine)
    this.#services = services
  }

  protected override get effects(): TransactionEffects {
    return this
  }

  async takeProducerId(ticket: number): Promise<void> {
    const producerId = await this.#services.takeProducerId()
    this.step({ type: 'producer-id', ticket, producerId })
  }

  async sync(ticket: number, partitions: readonly TopicPartition[], sinceMs: number): Promise<void> {
    const error = await this.#services.sync(partitions, sinceMs)
    this.step({ type: 'synced', ticket, error })
  }

  mark(ticket: number, marker: Marker, partitions: readonly TopicPartition[]): void {
    this.#services.mark(this, ticket, marker, partitions)
  }

  onMarked(ticket: number, at: TopicPartition, error: ErrorCode): void {
    this.step({ type: 'marked', ticket, at, error })
  }
}
