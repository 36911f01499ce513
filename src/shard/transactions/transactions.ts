// What a shard does for transactions: it coordinates those whose ids belong to its partitions of __transaction_state, and asks
// the coordinators of others on behalf of its own partitions.
//
// Owner: the shard.

import type { Settings } from '../../config/settings.ts'
import type { Clock } from '../../lib/env.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import type { Log } from '../../observe/log.ts'
import type { BrokerLinks } from '../inter-broker/broker-links.ts'
import { BrokerRequests } from '../inter-broker/broker-requests.ts'
import type { LocalBroker } from '../inter-broker/local-broker.ts'
import { VerificationRequests } from '../produce/verification-requests.ts'
import { HangingTransactions } from './hanging-transactions.ts'
import { MarkerSender } from './marker-sender.ts'
import { PartitionSyncs } from './partition-syncs.ts'
import { TransactionCoordinators } from './transaction-coordinators.ts'
import { TransactionOwners } from './transaction-owners.ts'

/** A marker is answered when all replicas in sync have it, which its leader waits 30 s for. */
const MARKER_MS_MAX = 40_000
/** Transactions follow each other: a connection is kept so long for the next one. */
const IDLE_MS_MAX = 60_000

export interface TransactionsOptions {
  nodeId: number
  image: MetadataImage
  /** Those of this shard. */
  logs: () => Iterable<PartitionLog>
  settings: Settings
  clock: Clock
  links: BrokerLinks | undefined
  local: () => LocalBroker
  /** Whether each record of the topic is synced before it is acknowledged. */
  isDurable: (topic: string) => boolean
  /** Resolves to -1 if there is none now. Never rejects. */
  takeProducerId: () => Promise<number>
  trustedMs: () => number
  log: Log
  /** Of this tick. */
  nowMs: () => number
  /** Has a tick run soon. */
  wake: () => void
}

export class Transactions {
  readonly coordinators: TransactionCoordinators
  readonly questions: VerificationRequests
  readonly heldReaders: HangingTransactions
  readonly #markers: MarkerSender
  /** Questions that are answered soon, and markers, which wait for disks and replicas. */
  readonly #questioned: BrokerRequests
  readonly #marked: BrokerRequests

  constructor(options: TransactionsOptions) {
    const { nodeId, image, settings, clock, wake, isDurable, takeProducerId } = options
    const shared = { ...options, listenerName: settings['inter.broker.listener.name'], idleMsMax: IDLE_MS_MAX }
    this.#questioned = new BrokerRequests(shared)
    this.#marked = new BrokerRequests({ ...shared, timeoutMs: MARKER_MS_MAX })
    this.#markers = new MarkerSender({ image, brokerRequests: this.#marked, wake })
    const syncs = new PartitionSyncs({ nodeId, image, clock, isDurable, brokerRequests: this.#marked })
    this.coordinators = new TransactionCoordinators({
      image,
      settings,
      services: {
        takeProducerId,
        sync: (...asked) => syncs.sync(...asked),
        mark: (...marked) => this.#markers.mark(...marked),
      },
      trustedMs: options.trustedMs,
      log: options.log,
    })
    const owners = new TransactionOwners({ nodeId, image, brokerRequests: this.#questioned })
    this.heldReaders = new HangingTransactions({ nodeId, image, logs: options.logs, owners, log: options.log })
    this.questions = new VerificationRequests({ image, brokerRequests: this.#questioned })
  }

  /** Once a tick. */
  run(nowMs: number): void {
    this.#markers.run(nowMs)
    this.heldReaders.run(nowMs)
    this.#questioned.run(nowMs)
    this.#marked.run(nowMs)
  }

  /** Whether markers, or records of coordinators, are under way. A marker that was refused is not. */
  get areEnding(): boolean {
    return this.#markers.isBusy || this.coordinators.isAppending
  }

  /** When `run` must be called at the latest: Infinity for never. */
  nextDeadlineMs(): number {
    return Math.min(
      this.#markers.nextDeadlineMs(),
      this.heldReaders.nextDeadlineMs(),
      this.#questioned.nextDeadlineMs(),
      this.#marked.nextDeadlineMs(),
    )
  }

  beginClose(): void {
    this.#questioned.beginClose()
    this.#marked.beginClose()
  }
}
