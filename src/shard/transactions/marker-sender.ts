// Has the ends of transactions written into their partitions, wherever these are led, and as long as it takes.
//
// Owner: the shard of the coordinators. Markers wait by the broker that leads their partitions. Another broker gets one request at a time,
// with what has gathered meanwhile. Whatever may pass is tried again by the metadata of then: a new leader, none, a lost connection.
// Memory: a marker that waits is a reference to what its coordinator keeps of the partition anyway, and that has a limit. What is under
// way is bounded here.

import type { MarkerRequest } from '../../api/define-api.ts'
import type { Marker } from '../../coordinator/contract.ts'
import type { TopicPartition } from '../../coordinator/transactions/contract.ts'
import { Deadlines, type Timed } from '../../lib/deadlines.ts'
import { Queue } from '../../lib/queue.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import { ErrorCode } from '../../model/error-codes.ts'
import { NO_BROKER } from '../../model/ids.ts'
import type { PartitionRoute, Routes } from '../../storage/routes.ts'
import type { BrokerRequests } from '../inter-broker/broker-requests.ts'
import { type MarkerBatch, openTransactionQuestion, writeMarkersQuestion } from './marker-requests.ts'
import type { MarkerAnswer } from './marker-writes.ts'
import type { MarkerAsker } from './transaction-coordinator.ts'

/** Markers under way to one broker, in parts of a transaction that are not larger than the second. */
const UNDER_WAY_MAX = 4096
const PARTITIONS_MAX = 1024
/** The pause before another try. It doubles each time. */
const PAUSE_MS_MIN = 20
const PAUSE_MS_MAX = 1000
/** The pause when a partition's leader refuses the marker itself. */
const REFUSED_MS = 5000

/** A partition's leader has these against the marker itself. */
const refusals: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.InvalidProducerEpoch,
  ErrorCode.TransactionCoordinatorFenced,
])
/** The partition is of a kind that never had records of the transaction. */
const needless: ReadonlySet<ErrorCode> = new Set([ErrorCode.UnsupportedVersion, ErrorCode.UnsupportedForMessageFormat])

export interface MarkerSenderOptions {
  nodeId: number
  image: MetadataImage
  routes: Routes
  /** Has a shard of this broker write it. Never rejects. */
  write: (route: PartitionRoute, marker: MarkerRequest) => Promise<MarkerAnswer>
  /** Connections for markers alone: what is asked behind them waits for disks and replicas. */
  others: BrokerRequests
  /** Has a tick run soon. */
  wake: () => void
}

/** Some partitions of a transaction that ends. */
interface Share extends MarkerBatch {
  readonly asker: MarkerAsker
  readonly ticket: number
  /** The pause after the last try. */
  readonly pausedMs: number
  /** A partition's leader has refused the marker itself, and the asker knows. */
  readonly isRefused: boolean
}

interface Resting extends Timed {
  readonly share: Share
}

interface Leader {
  readonly id: number
  readonly waiting: Queue<Share>
  underWay: number
}

export class MarkerSender {
  readonly #options: MarkerSenderOptions
  readonly #leaders = new Map<number, Leader>()
  /** To be given to the leaders of now. */
  #arrived: Share[] = []
  readonly #resting = new Deadlines<Resting>()
  #nowMs = 0

  constructor(options: MarkerSenderOptions) {
    this.#options = options
  }

  mark(asker: MarkerAsker, ticket: number, end: Marker, partitions: readonly TopicPartition[]): void {
    this.#arrived.push({ asker, ticket, end, partitions, pausedMs: 0, isRefused: false })
    this.#options.wake()
  }

  /** Once a tick. */
  run(nowMs: number): void {
    this.#nowMs = nowMs
    const { nodeId, image } = this.#options
    for (let due = this.#resting.popDue(nowMs); due !== undefined; due = this.#resting.popDue(nowMs)) {
      this.#arrived.push(due.share)
    }
    if (!this.isBusy) return
    for (const { id, waiting } of this.#leaders.values()) {
      // Others lead its partitions, or will.
      if (id === nodeId || image.brokers.isAlive(id)) continue
      for (let share = waiting.shift(); share !== undefined; share = waiting.shift()) this.#arrived.push(share)
    }
    const arrived = this.#arrived
    this.#arrived = []
    for (const share of arrived) if (!share.asker.isClosed) this.#giveToLeaders(share)
    for (const leader of this.#leaders.values()) {
      if (leader.id === nodeId) this.#writeHere(leader)
      else if (leader.underWay === 0) this.#ask(leader)
      if (leader.underWay === 0 && leader.waiting.length === 0) this.#leaders.delete(leader.id)
    }
  }

  /** Whether a marker is on its way, and does not rest between two tries. */
  get isBusy(): boolean {
    return this.#arrived.length > 0 || this.#leaders.size > 0
  }

  /** When `run` must be called at the latest: Infinity for never. */
  nextDeadlineMs(): number {
    return this.#resting.nextMs()
  }

  #giveToLeaders(share: Share): void {
    const { image } = this.#options
    const byLeader = new Map<number, TopicPartition[]>()
    const gone: TopicPartition[] = []
    for (const at of share.partitions) {
      const known = image.topics.byName(at.topic)?.partitions[at.partition]
      if (known === undefined) gone.push(at)
      else {
        const led = byLeader.get(known.leader)
        if (led === undefined) byLeader.set(known.leader, [at])
        else led.push(at)
      }
    }
    for (const [id, partitions] of byLeader) {
      if (id === NO_BROKER) this.#rest({ ...share, partitions })
      else {
        const { waiting } = this.#leaderOf(id)
        for (let from = 0; from < partitions.length; from += PARTITIONS_MAX) {
          waiting.push({ ...share, partitions: partitions.slice(from, from + PARTITIONS_MAX) })
        }
      }
    }
    for (const at of gone) share.asker.onMarked(share.ticket, at, ErrorCode.None)
  }

  #leaderOf(id: number): Leader {
    let leader = this.#leaders.get(id)
    if (leader === undefined) {
      leader = { id, waiting: new Queue(), underWay: 0 }
      this.#leaders.set(id, leader)
    }
    return leader
  }

  /** Takes what may be under way now. */
  #take(leader: Leader): Share[] {
    const taken: Share[] = []
    while (leader.underWay < UNDER_WAY_MAX) {
      const share = leader.waiting.shift()
      if (share === undefined) break
      if (share.asker.isClosed) continue
      taken.push(share)
      leader.underWay += share.partitions.length
    }
    return taken
  }

  #writeHere(leader: Leader): void {
    const { routes, write, wake } = this.#options
    for (const share of this.#take(leader)) {
      const written = share.partitions.map(async ({ topic, partition }) => {
        const route = routes.topicByName(topic)?.partitions[partition]
        if (route === undefined) return ErrorCode.NotLeaderOrFollower
        const { error, isOpen } = await write(route, share.end)
        return refusals.has(error) && !isOpen ? ErrorCode.None : error
      })
      Promise.all(written).then((errors) => {
        leader.underWay -= errors.length
        this.#onAnswer(share, errors)
        wake()
      })
    }
  }

  async #ask(leader: Leader): Promise<void> {
    const shares = this.#take(leader)
    if (shares.length === 0) return
    const errorOf = await this.#options.others.ask(leader.id, writeMarkersQuestion(shares))
    leader.underWay = 0
    for (const share of shares) {
      if (errorOf === null) this.#rest(share)
      else
        this.#onAnswer(
          share,
          Array.from(share.partitions, (at) => errorOf(share, at)),
        )
    }
    this.#options.wake()
  }

  /** `errors`: of the partitions, in order. */
  #onAnswer(share: Share, errors: readonly ErrorCode[]): void {
    const again: TopicPartition[] = []
    share.partitions.forEach((at, index) => {
      const error = errors[index]!
      if (error === ErrorCode.None || needless.has(error)) share.asker.onMarked(share.ticket, at, ErrorCode.None)
      else if (refusals.has(error)) this.#onRefused({ ...share, partitions: [at] }, error)
      else again.push(at)
    })
    if (again.length > 0) this.#rest({ ...share, partitions: again })
  }

  #rest(share: Share): void {
    const pausedMs = Math.min(Math.max(2 * share.pausedMs, PAUSE_MS_MIN), PAUSE_MS_MAX)
    this.#restFor(pausedMs, { ...share, pausedMs })
  }

  #restFor(pauseMs: number, share: Share): void {
    this.#resting.add({ share, deadlineMs: this.#nowMs + pauseMs, heapIndex: -1 })
    this.#options.wake()
  }

  // --- refused for good: its id waits until the transaction is not open there any more -------------------------------

  async #onRefused(share: Share, error: ErrorCode): Promise<void> {
    const at = share.partitions[0]!
    // Somebody else may have ended it.
    const isOver = await this.#isOver(share)
    if (isOver || !share.isRefused) share.asker.onMarked(share.ticket, at, isOver ? ErrorCode.None : error)
    if (!isOver) this.#restFor(REFUSED_MS, { ...share, isRefused: true })
  }

  /** Another broker's partition is gone, or has no open transaction of that producer. */
  async #isOver({ end, partitions }: Share): Promise<boolean> {
    const { nodeId, image, others } = this.#options
    const at = partitions[0]!
    const known = image.topics.byName(at.topic)?.partitions[at.partition]
    if (known === undefined) return true
    if (known.leader === nodeId) return false
    return (await others.ask(known.leader, openTransactionQuestion(at, end.producerId))) === false
  }
}
