// Creates the transaction coordinators of a shard, and reports on them.
//
// Owner: the shard.

import type { Settings } from '../../../base/config/settings.ts'
import { coordinatorPartition } from '../../../base/model/coordinator-partition.ts'
import { errorName } from '../../../base/model/error-codes.ts'
import { OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '../../../base/model/ids.ts'
import { isRetiredProducerId } from '../../../base/model/producer-ids.ts'
import { COUNTER } from '../../../base/observe/counters.ts'
import type { Log } from '../../../base/observe/log.ts'
import type { ImageView } from '../../../cluster/metadata/image.ts'
import type { CoordinatorMemory } from '../../../groups/coordinator/memory.ts'
import type { RejectedMarker } from '../../../groups/coordinator/transactions/contract.ts'
import { TransactionMachine } from '../../../groups/coordinator/transactions/transaction-machine.ts'
import type { PartitionRoute } from '../../../storage/shard-storage/routes.ts'
import type { CoordinatorHost } from '../coordinators/coordinator.ts'
import type { CoordinatorKind } from '../coordinators/coordinators.ts'
import { type NodeMemoryOptions, nodeMemory } from '../coordinators/node-memory.ts'
import { TransactionCoordinator, type TransactionServices } from './transaction-coordinator.ts'

const MEMORY_USED_UP = 'the memory for transactional ids is used up: raise millrace.shard.transaction.bytes.max'

export interface TransactionCoordinatorsOptions extends NodeMemoryOptions {
  image: ImageView
  settings: Settings
  services: TransactionServices
  /** Returns the wall-clock time, following a jump of the clock only as far as it is trusted. */
  trustedMs: () => number
  defersTransaction: (topic: string, producerId: number) => boolean
  log: Log
}

export class TransactionCoordinators implements CoordinatorKind {
  readonly topic = TRANSACTIONS_TOPIC
  readonly served = 'transactional ids'
  readonly hasEpoch = true
  readonly loadBytesMax: number
  readonly memory: CoordinatorMemory
  readonly #options: TransactionCoordinatorsOptions
  readonly #machines = new Map<TransactionCoordinator, TransactionMachine>()

  constructor(options: TransactionCoordinatorsOptions) {
    const { settings } = options
    this.#options = options
    this.loadBytesMax = settings['transaction.state.log.load.buffer.size']
    this.memory = nodeMemory(options, COUNTER.transactionBytes, settings['millrace.shard.transaction.bytes.max'])
    this.memory.onShortage = (principal) => options.log.warn({ principal }, MEMORY_USED_UP)
  }

  /** Returns the number of ids that the partition's coordinator has here. */
  idCountOf(route: PartitionRoute): number {
    return this.#machines.entries().find(([coordinator]) => coordinator.route === route)?.[1].idCount ?? 0
  }

  get isAppending(): boolean {
    for (const coordinator of this.#machines.keys()) if (coordinator.isAppending) return true
    return false
  }

  /** Returns at most `countMax` markers that partitions reject with a fencing error. */
  rejectedMarkers(countMax: number): RejectedMarker[] {
    const rejected: RejectedMarker[] = []
    for (const machine of this.#machines.values()) {
      machine.forEachRejectedMarker((marker) => {
        if (rejected.length < countMax) rejected.push(marker)
      })
    }
    return rejected
  }

  create(route: PartitionRoute, host: CoordinatorHost, memory: CoordinatorMemory): TransactionCoordinator {
    const { image, settings, services, trustedMs } = this.#options
    const coordinatorEpoch = route.topic.image.partitions[route.partition]!.leaderEpoch
    const offsetsPartitions = () =>
      image.topics.internalPartitions(OFFSETS_TOPIC).length || settings['offsets.topic.num.partitions']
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
        isRetired: (producerId) => isRetiredProducerId(producerId, image.nextProducerId),
      },
      memory,
      offsetsPartitionOf: (groupId) => coordinatorPartition(groupId, offsetsPartitions()),
      defersTransaction: this.#options.defersTransaction,
      onMarkerRejected: (rejected) => this.#logRejected(rejected),
      trustedMs,
    })
    const coordinator = new TransactionCoordinator(route, host, machine, services)
    this.#machines.set(coordinator, machine)
    return coordinator
  }

  onRemoved(coordinator: TransactionCoordinator): void {
    this.#machines.delete(coordinator)
  }

  #logRejected({ transactionalId, at, error }: RejectedMarker): void {
    this.#options.log.error(
      { transactionalId, partition: `${at.topic}-${at.partition}`, error: errorName(error) },
      'a partition rejects a transaction marker: the transactional id is blocked until `millrace transaction abort` ends the transaction there',
    )
  }
}
