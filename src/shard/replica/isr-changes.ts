// Has the controller let replicas into the ISR, or out of it, for the partitions that this shard leads.
//
// Owner: the shard. A partition costs something only while there is something to decide: when a replica outside its ISR fetches; and now
// and then while one that is in sync lacks records. The control thread carries what is asked for: broker/lifecycle/alter-partition-manager.ts.
import type { Clock } from '../../lib/env.ts'
import { GrowthWatcher } from '../../log/growth-watchers.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import {
  type Circumstances,
  type IsrAnswer,
  type IsrChange,
  type IsrTracker,
  type ProposedMember,
  verdictOf,
  withIsr,
} from '../../replication/isr-tracker.ts'
import type { Routes } from '../../storage/routes.ts'
import type { PartitionFetch } from '../cross-shard/partition-fetch.ts'

/** However short the time is that a replica may lag. */
const LOOK_MS_MIN = 100
/** A shard may come to lead very many partitions at once. */
const LOOKS_A_TICK = 1000

export interface IsrChangesOptions {
  nodeId: number
  clock: Clock
  image: MetadataImage
  routes: Routes
  /** replica.lag.time.max.ms */
  lagMsMax: number
  /** Asks the controller; then `onAnswers`, unless newer metadata comes first. */
  alterIsr: (changes: readonly IsrChange[]) => void
  /** Has a tick run soon, if none is under way. */
  wake: () => void
}

export class IsrChanges implements Circumstances {
  readonly #options: IsrChangesOptions
  readonly lagMsMax: number
  /** Logs of which a replica in sync lacked records, when it was last looked. */
  readonly #behind = new Set<PartitionLog>()
  /** Logs whose high watermark waits for a replica outside the ISR. */
  readonly #joining = new Set<PartitionLog>()
  /** The epoch of each broker that may join an ISR, as of the last metadata; -1 if it may not. Empty while it matters to nobody. */
  readonly #fitEpochs = new Map<number, number>()
  /** Those of `#behind` that are still to be looked at. */
  #due: PartitionLog[] = []
  #lookAtMs = Number.POSITIVE_INFINITY
  #asked: IsrChange[] = []
  readonly #lookMs: number
  /** Time of this tick. */
  nowMs: number

  constructor(options: IsrChangesOptions) {
    this.#options = options
    this.lagMsMax = options.lagMsMax
    this.#lookMs = Math.max(LOOK_MS_MIN, options.lagMsMax / 2)
    this.nowMs = options.clock.nowMs()
  }

  /** It is known who else is in sync with a log that this node leads. */
  onLed(log: PartitionLog): void {
    if (log.partition.isr !== null) this.#lookLater(log)
  }

  /** A replica has everything before the offset that it asks for. */
  onFetched(log: PartitionLog, { replicaId, replicaEpoch, fetchOffset }: PartitionFetch): void {
    const { endOffset } = log
    const tracker = log.partition.isr
    if (tracker?.fetched(replicaId, replicaEpoch, fetchOffset, endOffset, this.nowMs)) this.#decide(log, tracker)
  }

  /** A replica that the high watermark waits for may be on a broker that is down. */
  onMetadataApplied(): void {
    if (this.#joining.size === 0) this.#fitEpochs.clear()
    else if (this.#haveBrokersChanged()) this.#decideAll()
  }

  onAnswers(answers: readonly IsrAnswer[]): void {
    for (const answer of answers) {
      const { topicId, partition, leaderEpoch, partitionEpoch } = answer.change
      const log = this.#options.routes.topicById(topicId)?.partitions[partition]?.log ?? null
      // What it was about may be over.
      if (log === null || log.partition.isr === null || log.partition.leaderEpoch !== leaderEpoch) continue
      if (log.partition.isr.others.partitionEpoch === partitionEpoch) this.#onAnswer(log, log.partition.isr, answer)
    }
    this.#options.wake()
  }

  /** Once a tick. */
  run(nowMs: number): void {
    if (nowMs >= this.#lookAtMs) this.#look()
    if (this.#asked.length === 0) return
    const asked = this.#asked
    this.#asked = []
    this.#options.alterIsr(asked)
  }

  /** When `run` must be called at the latest: Infinity for never. */
  nextDeadlineMs(): number {
    return this.#lookAtMs
  }

  mayJoin(replica: number, brokerEpoch: number): boolean {
    const broker = this.#options.image.brokers.get(replica)
    if (broker === undefined || broker.fenced || broker.inControlledShutdown) return false
    return brokerEpoch < 0 || brokerEpoch === broker.epoch
  }

  /** A log that all in sync had completely has grown. */
  onGrown(log: PartitionLog): void {
    log.partition.isr?.hadAllUntil(this.nowMs)
    this.#lookLater(log)
  }

  #haveBrokersChanged(): boolean {
    let isChanged = false
    for (const { id, epoch } of this.#options.image.brokers.all()) {
      const fitEpoch = this.mayJoin(id, epoch) ? epoch : -1
      if (this.#fitEpochs.get(id) === fitEpoch) continue
      this.#fitEpochs.set(id, fitEpoch)
      isChanged = true
    }
    return isChanged
  }

  #decideAll(): void {
    for (const log of this.#joining) {
      if (log.partition.isr === null || log.isClosed) this.#joining.delete(log)
      else this.#decide(log, log.partition.isr)
    }
  }

  #onAnswer(log: PartitionLog, tracker: IsrTracker, { error, leaderEpoch, partitionEpoch, isr }: IsrAnswer): void {
    const verdict = verdictOf(error)
    // Metadata comes soon: of a new epoch, or of what has overtaken the proposal.
    if (verdict === 'unknown' || (verdict === 'altered' && leaderEpoch !== log.partition.leaderEpoch)) return
    if (verdict === 'altered') {
      log.partition.updateIsr(withIsr(tracker.others, isr, partitionEpoch))
      this.onLed(log)
    }
    // A replica that was refused is proposed again with its next fetch, if metadata does not speak against it by then.
    tracker.withdraw()
    this.#countJoining(log, tracker)
  }

  #decide(log: PartitionLog, tracker: IsrTracker): void {
    // The log's next shard would not know of the proposal, and so not wait for a replica that joins.
    if (log.isMoving || log.isClosed) return
    const members = tracker.propose(log, this)
    if (members !== null) {
      this.#asked.push(this.#changeOf(log, tracker, members))
      this.#options.wake()
    }
    this.#countJoining(log, tracker)
  }

  #countJoining(log: PartitionLog, tracker: IsrTracker): void {
    const joining = tracker.joining(log, this)
    log.partition.setJoiningReplicas(joining)
    if (joining.length > 0) this.#joining.add(log)
    else this.#joining.delete(log)
  }

  #changeOf(log: PartitionLog, { others }: IsrTracker, members: readonly ProposedMember[]): IsrChange {
    const { nodeId, image } = this.#options
    const { topicId, partition } = log.identity
    const { leaderEpoch } = log.partition
    const self = { brokerId: nodeId, brokerEpoch: image.brokers.get(nodeId)?.epoch ?? -1 }
    return { topicId, partition, leaderEpoch, partitionEpoch: others.partitionEpoch, members: [self, ...members] }
  }

  #lookLater(log: PartitionLog): void {
    this.#behind.add(log)
    if (this.#lookAtMs === Number.POSITIVE_INFINITY) this.#lookAtMs = this.nowMs + this.#lookMs
  }

  /** Logs that every replica in sync has completely are left alone until they grow. */
  #look(): void {
    if (this.#due.length === 0) this.#due = [...this.#behind]
    for (const log of this.#due.splice(-LOOKS_A_TICK)) {
      const { endOffset } = log
      const tracker = log.partition.isr
      if (tracker !== null && !log.isClosed) {
        this.#decide(log, tracker)
        if (!tracker.haveAll(endOffset)) continue
        log.waits.followers.add(new CompleteLog(this, log))
      }
      this.#behind.delete(log)
    }
    if (this.#due.length > 0) return
    this.#lookAtMs = this.#behind.size === 0 ? Number.POSITIVE_INFINITY : this.nowMs + this.#lookMs
  }
}

/** Waits for the log's next record. */
class CompleteLog extends GrowthWatcher {
  readonly #owner: IsrChanges
  readonly #log: PartitionLog

  constructor(owner: IsrChanges, log: PartitionLog) {
    super()
    this.#owner = owner
    this.#log = log
  }

  override onGrown(): void {
    this.leave()
    this.#owner.onGrown(this.#log)
  }
}
