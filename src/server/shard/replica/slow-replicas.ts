// Samples how long the replicas of this shard's leaders take, and reports a broker that is far slower than its peers.
//
// Owner: the shard. It has no timer while no follower fetches records, or while the balancer is off.

import { NO_BROKER } from '../../../base/model/ids.ts'
import { balanceSettings, slowBrokerOf } from '../../../cluster/metadata/balance-state.ts'
import type { ImageListener } from '../../../cluster/metadata/listener.ts'
import type { BrokenLinks } from '../../../cluster/replication/broken-links.ts'
import type { ReplicaEnd } from '../../../cluster/replication/high-watermark.ts'
import { LagSampler, type Probe, SCORE_MIN } from '../../../cluster/replication/lag-sampler.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { ShardCore } from '../shard-core.ts'
import type { PeerProbes } from './peer-probes.ts'
import type { ReplicationThrottles } from './replication-throttles.ts'

/** A round samples this many of the logs that have just grown. */
const LOGS_MAX = 16
/** A timer that fires this share of a round too late shows a stall of the thread. */
const STALL_SHARE = 0.25

export interface SlowReplicasOptions extends Pick<ShardCore, 'nodeId' | 'image' | 'settings' | 'nowMs' | 'wake'> {
  readonly peers: PeerProbes
  readonly throttles: ReplicationThrottles
  readonly brokenLinks: BrokenLinks
  onSlowBroker(brokerId: number): void
}

export class SlowReplicas implements ImageListener {
  readonly #options: SlowReplicasOptions
  readonly #sampler: LagSampler
  #grown: PartitionLog[] = []
  #isOff = true
  #markedId = NO_BROKER
  #dueMs = Number.POSITIVE_INFINITY
  #isQuarter = false
  #idleRounds = 0

  constructor(options: SlowReplicasOptions) {
    const { peers, image, settings } = options
    this.#options = options
    this.#sampler = new LagSampler(
      {
        roundTripMs: (id) => peers.roundTripMs(id),
        measure: (id, isLate) => peers.measure(id, isLate),
        receivesCopy: (id) => image.receivesCopy(id),
      },
      settings['millrace.balance.slow.ms'],
    )
  }

  batchApplied(): void {
    const { image, settings } = this.#options
    const { mode, slowMs } = balanceSettings(image, settings)
    this.#isOff = mode === 'off'
    this.#sampler.roundMs = slowMs
    this.#markedId = slowBrokerOf(image)
    this.#sampler.noteFailures((id) => id === this.#markedId || !image.brokers.isAlive(id))
  }

  /** A follower is being sent records of the log. */
  onSent(log: PartitionLog): void {
    if (this.#isOff || this.#grown.length >= LOGS_MAX || this.#grown.includes(log)) return
    this.#grown.push(log)
    if (this.#dueMs !== Number.POSITIVE_INFINITY) return
    this.#dueMs = this.#options.nowMs()
    this.#options.wake()
  }

  run(nowMs: number): void {
    if (nowMs < this.#dueMs) return
    const sampler = this.#sampler
    const overdueMs = nowMs - this.#dueMs
    if (overdueMs > STALL_SHARE * sampler.roundMs) sampler.onStalled(overdueMs, nowMs)

    if (this.#isQuarter) sampler.onQuarter(nowMs)
    else this.#nextRound(nowMs)
    this.#isQuarter = !this.#isQuarter
    this.#dueMs = nowMs + sampler.roundMs * (this.#isQuarter ? 0.25 : 0.75)

    if (this.#isQuarter || this.#grown.length > 0 || this.#idleRounds <= SCORE_MIN) return
    sampler.rest(nowMs)
    this.#dueMs = Number.POSITIVE_INFINITY
  }

  nextDeadlineMs(): number {
    return this.#dueMs
  }

  #nextRound(nowMs: number): void {
    const slowId = this.#sampler.end(nowMs)
    if (slowId !== NO_BROKER) this.#options.onSlowBroker(slowId)

    const probeOf = (log: PartitionLog): Probe => ({ endOffset: log.endOffset, replicas: () => this.#replicasOf(log) })
    this.#sampler.begin(this.#grown.map(probeOf), nowMs)
    this.#grown = []
    this.#idleRounds = this.#sampler.hasSamples ? 0 : this.#idleRounds + 1
  }

  /** The marked broker is watched outside the ISR too, except in a replica that is behind because it is throttled. */
  #replicasOf(log: PartitionLog): ReplicaEnd[] {
    const { nodeId, throttles, brokenLinks } = this.#options
    const { isr } = log.partition
    if (this.#isOff || log.isClosed || isr === null) return []

    const markedId = this.#markedId
    const isThrottled =
      markedId !== NO_BROKER &&
      (isr.others.copying?.includes(markedId) || throttles.mayThrottle(log.identity, markedId))
    const followers = isr.inSyncEnds(isThrottled ? NO_BROKER : markedId)
    // A follower that cannot reach this broker is not slow.
    return [{ id: nodeId, end: log.promisedOffset }, ...followers.filter(({ id }) => !brokenLinks.has(id, nodeId))]
  }
}
