// Assembles a shard's parts for transactions: its coordinators, their markers and fsyncs, and the requests that its
// partitions send to the coordinators of other ids.
//
// Owner: the shard.

import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { BrokersPart } from '../inter-broker/broker-requests.ts'
import { VerificationRequests } from '../produce/verification-requests.ts'
import type { ShardCore } from '../shard-core.ts'
import { HangingTransactions } from './hanging-transactions.ts'
import { MarkerSender } from './marker-sender.ts'
import { PartitionSyncs } from './partition-syncs.ts'
import { TransactionCoordinators, type TransactionCoordinatorsOptions } from './transaction-coordinators.ts'
import { TransactionOwners } from './transaction-owners.ts'

/** A leader responds to a marker once the whole ISR has it, and waits up to 30 s for that. */
const MARKER_MS_MAX = 40_000
/** A connection stays open this long for the next transaction. */
const IDLE_MS_MAX = 60_000

export interface TransactionsOptions extends ShardCore {
  /** Returns this shard's logs. */
  logs: () => Iterable<PartitionLog>
  /** Resolves to -1 if no producer id is available now. Never rejects. */
  takeProducerId: () => Promise<number>
  trustedMs: () => number
  defersTransaction: TransactionCoordinatorsOptions['defersTransaction']
}

export class Transactions {
  readonly coordinators: TransactionCoordinators
  readonly verificationRequests: VerificationRequests
  readonly hanging: HangingTransactions
  readonly #markers: MarkerSender
  /**
   * Markers and fsyncs wait for disks and replicas, so they do not share connections with the requests to coordinators.
   */
  readonly #toCoordinators: BrokersPart
  readonly #toReplicas: BrokersPart
  #isOpen = false

  constructor(options: TransactionsOptions) {
    const { nodeId, image, settings, clock, wake, takeProducerId, newBrokerRequests } = options
    const isDurable = (topic: string) => options.settingsOf(topic).durable
    this.#toCoordinators = newBrokerRequests({ idleMsMax: IDLE_MS_MAX })
    this.#toReplicas = newBrokerRequests({ idleMsMax: IDLE_MS_MAX, timeoutMs: MARKER_MS_MAX })
    this.#markers = new MarkerSender({ image, brokerRequests: this.#toReplicas, wake })
    const syncs = new PartitionSyncs({ nodeId, image, clock, isDurable, brokerRequests: this.#toReplicas })
    this.coordinators = new TransactionCoordinators({
      image,
      settings,
      counters: options.counters,
      totals: options.totals,
      services: {
        takeProducerId,
        sync: (...args) => syncs.sync(...args),
        mark: (...args) => this.#markers.mark(...args),
      },
      trustedMs: options.trustedMs,
      defersTransaction: options.defersTransaction,
      log: options.log,
    })
    const owners = new TransactionOwners({ nodeId, image, brokerRequests: this.#toCoordinators })
    this.hanging = new HangingTransactions({ nodeId, image, logs: options.logs, owners, log: options.log })
    this.verificationRequests = new VerificationRequests({ image, brokerRequests: this.#toCoordinators })
  }

  /** Called when the shard's coordinators have started. Before that, every recovered transaction would seem to hang. */
  open(): void {
    this.#isOpen = true
  }

  /** Runs once a tick. */
  run(nowMs: number): void {
    this.#markers.run(nowMs)
    if (this.#isOpen) this.hanging.run(nowMs)
    this.#toCoordinators.run(nowMs)
    this.#toReplicas.run(nowMs)
  }

  /** Whether markers or coordinator records are in flight. A rejected marker does not count. */
  get areEnding(): boolean {
    return this.#markers.isBusy || this.coordinators.isAppending
  }

  /** Returns when `run` is due at the latest, or Infinity. */
  nextDeadlineMs(): number {
    return Math.min(
      this.#markers.nextDeadlineMs(),
      this.hanging.nextDeadlineMs(),
      this.#toCoordinators.nextDeadlineMs(),
      this.#toReplicas.nextDeadlineMs(),
    )
  }

  beginClose(): void {
    this.#toCoordinators.beginClose()
    this.#toReplicas.beginClose()
  }
}
