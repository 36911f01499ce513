// Makes the coordinators of transactions.
//
// Owner: the shard.
import type { Settings } from '../../config/settings.ts'
import { CoordinatorMemory } from '../../coordinator/memory.ts'
import type { RefusedMarker } from '../../coordinator/transactions/contract.ts'
import { TransactionMachine } from '../../coordinator/transactions/transaction-machine.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import { coordinatorPartition } from '../../model/coordinator-partition.ts'
import { errorName } from '../../model/error-codes.ts'
import { OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '../../model/ids.ts'
import type { Log } from '../../observe/log.ts'
import type { PartitionRoute } from '../../storage/routes.ts'
import type { CoordinatorHost } from '../coordinators/coordinator.ts'
import type { CoordinatorKind } from '../coordinators/coordinators.ts'
import { TransactionCoordinator, type TransactionServices } from './transaction-coordinator.ts'

export interface TransactionCoordinatorsOptions {
  image: MetadataImage
  settings: Settings
  services: TransactionServices
  /** The time of day, if the clock has jumped as far as it is trusted. */
  trustedMs: () => number
  log: Log
}

export class TransactionCoordinators implements CoordinatorKind {
  readonly topic = TRANSACTIONS_TOPIC
  readonly served = 'transactional ids'
  readonly hasEpoch = true
  readonly loadBytesMax: number
  readonly #options: TransactionCoordinatorsOptions
  readonly #memory: CoordinatorMemory
  readonly #machines = new Map<TransactionCoordinator, TransactionMachine>()

  constructor(options: TransactionCoordinatorsOptions) {
    const { settings } = options
    this.#options = options
    this.loadBytesMax = settings['transaction.state.log.load.buffer.size']
    this.#memory = new CoordinatorMemory(settings['millrace.shard.transaction.bytes.max'])
  }

  /** What transactional ids take. */
  get heldBytes(): number {
    return this.#memory.heldBytes
  }

  get isAppending(): boolean {
    for (const coordinator of this.#machines.keys()) if (coordinator.isAppending) return true
    return false
  }

  /** Markers that partitions refuse for good; not more than `countMax`. */
  refusedMarkers(countMax: number): RefusedMarker[] {
    const refused: RefusedMarker[] = []
    for (const machine of this.#machines.values()) {
      machine.forEachRefusedMarker((marker) => {
        if (refused.length < countMax) refused.push(marker)
      })
    }
    return refused
  }

  create(route: PartitionRoute, host: CoordinatorHost): TransactionCoordinator {
    const { image, settings, services, trustedMs } = this.#options
    const coordinatorEpoch = route.topic.image.partitions[route.partition]!.leaderEpoch
    const offsetsPartitions = () =>
      image.topics.byName(OFFSETS_TOPIC)?.partitions.length ?? settings['offsets.topic.num.partitions']
    const machine = new TransactionMachine({
      settings: {
        timeoutMsMax: settings['transaction.max.timeout.ms'],
        expirationMs: settings['transactional.id.expiration.ms'],
        expirationIntervalMs: settings['transaction.remove.expired.transaction.cleanup.interval.ms'],
        timeoutIntervalMs: settings['transaction.abort.timed.out.transaction.cleanup.interval.ms'],
        isTwoPhaseCommitEnabled: settings['transaction.two.phase.commit.enable'],
        batchBytesMax: settings['message.max.bytes'],
        level: () => image.features.get('transaction.version') ?? 0,
        coordinatorEpoch: () => coordinatorEpoch,
      },
      memory: this.#memory.part(),
      offsetsPartitionOf: (groupId) => coordinatorPartition(groupId, offsetsPartitions()),
      onMarkerRefused: (refused) => this.#tellRefused(refused),
      trustedMs,
    })
    const coordinator = new TransactionCoordinator(route, host, machine, services)
    this.#machines.set(coordinator, machine)
    return coordinator
  }

  onRemoved(coordinator: TransactionCoordinator): void {
    this.#machines.delete(coordinator)
  }

  #tellRefused({ transactionalId, at, error }: RefusedMarker): void {
    this.#options.log.error(
      { transactionalId, partition: `${at.topic}-${at.partition}`, error: errorName(error) },
      'a partition refuses the end of a transaction: its transactional id waits until `millrace transaction abort` ends it there',
    )
  }
}
