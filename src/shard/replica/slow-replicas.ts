// Samples how long the replicas of this shard's leaders take, and reports a broker that is far slower than its peers.
//
// Owner: the shard. It has no timer while no follower fetches records, or while the balancer is off.
import type { PartitionLog } from '../../log/partition-log.ts'
import { balanceSettings, slowBrokerOf } from '../../metadata/balance-state.ts'
import type { ImageListener } from '../../metadata/listener.ts'
import { NO_BROKER } from '../../model/ids.ts'
import { LagSampler, type Probe, WINDOW_ROUNDS } from '../../replication/lag-sampler.ts'
import type { ShardCore } from '../shard-core.ts'

/** A round watches this many logs that have just grown, and as many that were not committed in the last. */
const LOGS_MAX = 16

export interface SlowReplicasOptions extends Pick<ShardCore, 'nodeId' | 'image' | 'settings' | 'nowMs'> {
  onSlowBroker(brokerId: number): void
}

export class SlowReplicas implements ImageListener {
  readonly #options: SlowReplicasOptions
  readonly #sampler = new LagSampler()
  #grown: PartitionLog[] = []
  #watched: PartitionLog[] = []
  /** It is 0 while the balancer is off. */
  #roundMs = 0
  #markedId = NO_BROKER
  #dueMs = Number.POSITIVE_INFINITY
  #isQuarter = false
  #idleRounds = 0

  constructor(options: SlowReplicasOptions) {
    this.#options = options
  }

  batchApplied(): void {
    const { image, settings } = this.#options
    const { mode, slowMs } = balanceSettings(image, settings)
    this.#roundMs = mode === 'off' ? 0 : slowMs
    this.#markedId = slowBrokerOf(image)
  }

  /** A follower is being sent records of the log. */
  onSent(log: PartitionLog): void {
    if (this.#roundMs === 0 || this.#grown.length >= LOGS_MAX || this.#grown.includes(log)) return
    this.#grown.push(log)
    if (this.#dueMs === Number.POSITIVE_INFINITY) this.#dueMs = this.#options.nowMs()
  }

  run(nowMs: number): void {
    if (nowMs < this.#dueMs) return
    if (this.#isQuarter) this.#sampler.onQuarter()
    else this.#nextRound()
    this.#isQuarter = !this.#isQuarter
    this.#dueMs = nowMs + this.#roundMs * (this.#isQuarter ? 0.25 : 0.75)
    if (!this.#isQuarter && this.#grown.length === 0 && this.#idleRounds > WINDOW_ROUNDS)
      this.#dueMs = Number.POSITIVE_INFINITY
  }

  nextDeadlineMs(): number {
    return this.#dueMs
  }

  #nextRound(): void {
    const slowId = this.#sampler.end()
    if (slowId !== NO_BROKER) this.#options.onSlowBroker(slowId)
    const isWaiting = (log: PartitionLog) =>
      this.#roundMs > 0 && this.#replicasOf(log).some(({ end }) => end < log.endOffset)
    this.#watched = [...new Set([...this.#watched.filter(isWaiting).slice(0, LOGS_MAX), ...this.#grown])]
    this.#grown = []
    this.#idleRounds = this.#watched.length === 0 ? this.#idleRounds + 1 : 0
    this.#sampler.begin(
      this.#watched.map((log): Probe => ({ endOffset: log.endOffset, replicas: () => this.#replicasOf(log) })),
    )
  }

  #replicasOf({ isClosed, partition: { isr }, promisedOffset }: PartitionLog) {
    if (isClosed || isr === null) return []
    return [{ id: this.#options.nodeId, end: promisedOffset }, ...isr.inSyncEnds(this.#markedId)]
  }
}
