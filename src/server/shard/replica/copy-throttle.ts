// Throttles the replicas that reassignments add to this broker, without any topic config. An operator's own throttle
// takes its place.
//
// Owner: the shard. The rate is the broker's, so all shards share one count.

import { COUNTER } from '../../../base/observe/counters.ts'
import { balanceSettings } from '../../../cluster/metadata/balance-state.ts'
import type { ImageListener } from '../../../cluster/metadata/listener.ts'
import { moveNoteOf, UNHURRIED_GOALS } from '../../../cluster/metadata/move-notes.ts'
import { CopyProgress } from '../../../cluster/replication/copy-progress.ts'
import { RateLimit } from '../../../cluster/replication/rate-limit.ts'
import type { ShardCore } from '../shard-core.ts'
import type { FollowedPartition } from './followed-partition.ts'
import type { ReplicationThrottles } from './replication-throttles.ts'

const PARTITION_BYTES_MIN = 16 << 10

type Options = Pick<ShardCore, 'nodeId' | 'image' | 'settings' | 'counters' | 'totals' | 'nowMs'>

export class CopyThrottle implements ImageListener {
  readonly #options: Options
  readonly #operators: ReplicationThrottles
  readonly #limit = new RateLimit()
  /** It is 0 while the balancer is off. */
  #bytesPerSecond = 0

  constructor(options: Options, operators: ReplicationThrottles) {
    this.#options = options
    this.#operators = operators
  }

  batchApplied(): void {
    const { mode, bytesPerSecond } = balanceSettings(this.#options.image, this.#options.settings)
    this.#bytesPerSecond = mode === 'off' ? 0 : bytesPerSecond
  }

  applies({ route, log, copy }: FollowedPartition): boolean {
    const { nodeId } = this.#options
    const { addingReplicas, isr } = route.topic.image.partitions[route.partition]!
    if (addingReplicas.length === 0 || this.#bytesPerSecond === 0 || copy?.hasCaughtUp) return false
    return addingReplicas.includes(nodeId) && !isr.includes(nodeId) && !this.#operators.throttlesFollower(log.identity)
  }

  waitMs({ copy }: FollowedPartition): number {
    const { totals, nowMs } = this.#options
    const pauseMs = copy === null ? 0 : copy.pausedUntilMs - nowMs()
    return Math.max(pauseMs, this.#limit.waitMs(totals.get(COUNTER.backlogBytes), this.#bytesPerSecond, nowMs()))
  }

  /**
   * Notes a request. Each further copy of a request gets half as much, so that few are slow and many are bounded.
   * `place` counts from 0.
   */
  bytesFor(partition: FollowedPartition, place: number): number {
    partition.copy ??= new CopyProgress()
    partition.copy.requestedMs = this.#options.nowMs()
    const backlogBytes = partition.copy.fetchBytesAt(this.#bytesPerSecond) / 2 ** place
    return Math.ceil(Math.max(PARTITION_BYTES_MIN, backlogBytes) + partition.copy.freeBytes)
  }

  onFetched(partition: FollowedPartition, bytes: number, highWatermark: number): void {
    if (partition.copy === null || !this.applies(partition)) return
    if (bytes > 0) partition.copy.onResponse(this.#options.nowMs())
    const backlogBytes = partition.copy.onFetched(
      partition.requestedOffset,
      partition.log.endOffset,
      bytes,
      highWatermark,
    )
    this.#options.counters.add(COUNTER.backlogBytes, backlogBytes)
    // A copy that gains nothing on its producers must not pause, or it would never end.
    if (backlogBytes > 0 && this.#yields(partition)) partition.copy.yieldAfterResponse(this.#options.nowMs())
  }

  /** A partition that has lost an in-sync copy meanwhile needs the new one soon. */
  #yields({ route, log: { identity } }: FollowedPartition): boolean {
    const state = route.topic.image.partitions[route.partition]!
    const note = moveNoteOf(this.#options.image, identity.topicId, identity.partition, state)
    return state.isr.length + 1 === state.replicas.length && UNHURRIED_GOALS.has(note?.goal ?? null)
  }
}
