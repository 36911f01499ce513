// What a shard does for transactions: it coordinates those whose ids belong to its partitions of __transaction_state, and asks
// the coordinators of others on behalf of its own partitions.
//
// Owner: the shard.
import type { MarkerRequest } from '../../api/define-api.ts'
import type { Settings } from '../../config/settings.ts'
import type { Clock } from '../../lib/env.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import { TRANSACTIONS_TOPIC } from '../../model/ids.ts'
import type { Log } from '../../observe/log.ts'
import type { PartitionRoute, Routes } from '../../storage/routes.ts'
import type { CoordinatorRequests } from '../coordinators/coordinator-requests.ts'
import type { Queries } from '../fetch/queries.ts'
import type { BrokerLinks } from '../inter-broker/broker-links.ts'
import { BrokerRequests } from '../inter-broker/broker-requests.ts'
import { QUESTION_VERSION, VerificationRequests } from '../produce/verification-requests.ts'
import { HangingTransactions } from './hanging-transactions.ts'
import { MarkerSender } from './marker-sender.ts'
import type { MarkerAnswer } from './marker-writes.ts'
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
  routes: Routes
  /** Those of this shard. */
  logs: () => Iterable<PartitionLog>
  settings: Settings
  clock: Clock
  links: BrokerLinks | undefined
  queries: Queries
  requests: () => CoordinatorRequests
  writeMarker: (route: PartitionRoute, marker: MarkerRequest) => Promise<MarkerAnswer>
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
    const { nodeId, image, routes, settings, clock, links, nowMs, wake } = options
    const asked = { image, listenerName: settings['inter.broker.listener.name'], links, nowMs, wake }
    this.#questioned = new BrokerRequests({ ...asked, idleMsMax: IDLE_MS_MAX })
    this.#marked = new BrokerRequests({ ...asked, idleMsMax: IDLE_MS_MAX, answerMsMax: MARKER_MS_MAX })
    const { writeMarker: write, isDurable, queries, takeProducerId } = options
    this.#markers = new MarkerSender({ nodeId, image, routes, write, others: this.#marked, wake })
    const syncs = new PartitionSyncs({ nodeId, image, routes, clock, isDurable, queries, others: this.#marked })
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
    const ownCalls = (apiVersion: number) => options.requests().ownCalls(TRANSACTIONS_TOPIC, apiVersion)
    const owners = new TransactionOwners({ nodeId, image, own: ownCalls, others: this.#questioned })
    this.heldReaders = new HangingTransactions({ nodeId, image, logs: options.logs, owners, log: options.log })
    this.questions = new VerificationRequests({
      nodeId,
      image,
      own: () => ownCalls(QUESTION_VERSION),
      others: this.#questioned,
    })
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
