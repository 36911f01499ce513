// The coordinator of the transactional ids of one partition of __transaction_state: what the driver does for transactions
// alone.
//
// Owner: the shard that owns the partition. Answers that come after it was closed go nowhere.
import type { CoordinatorMachine, Marker } from '../../coordinator/contract.ts'
import type { TopicPartition, TransactionEffects, TransactionEvent } from '../../coordinator/transactions/contract.ts'
import type { ErrorCode } from '../../model/error-codes.ts'
import type { PartitionRoute } from '../../storage/routes.ts'
import { Coordinator, type CoordinatorHost } from '../coordinators/coordinator.ts'

/** A coordinator that has markers written. */
export interface MarkerRequester {
  /** It takes no more answers. */
  readonly isClosed: boolean
  /** Once for a partition with None; before that perhaps why its leader refuses the marker. */
  onMarked(ticket: number, at: TopicPartition, error: ErrorCode): void
}

/** What coordinators of transactions need of the world. */
export interface TransactionServices {
  /** Resolves to -1 if there is none now. Never rejects. */
  takeProducerId(): Promise<number>
  /** See `TransactionEffects`. Never rejects. */
  sync(partitions: readonly TopicPartition[], sinceMs: number): Promise<ErrorCode>
  /** Writes the marker to every partition, as long as it takes. `requester` hears nothing within this call. */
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
