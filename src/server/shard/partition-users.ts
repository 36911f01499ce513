// Stops and resumes the parts of a shard that use partitions, when those go to another shard.
//
// Owner: the shard.
import type { PartitionRoute } from '../../storage/shard-storage/routes.ts'
import type { MovingPartitions } from './moving-partitions.ts'
import type { ShardParts } from './shard-parts.ts'

const POLL_MS = 2
/** Moves are seconds apart, so a second measurement is nearly always whole. */
const MEASUREMENTS_MAX = 3

export class PartitionUsers {
  readonly #shard: ShardParts
  readonly #moving: MovingPartitions

  constructor(shard: ShardParts, moving: MovingPartitions) {
    this.#shard = shard
    this.#moving = moving
  }

  /** Stops the appends and the requests to coordinators. Resolves to the partitions that still have one in flight. */
  hold(routes: readonly PartitionRoute[], waitMsMax: number): Promise<ReadonlySet<PartitionRoute>> {
    const { replication, shareGroups } = this.#shard
    const busy = this.#moving.hold(routes, waitMsMax)
    for (const route of routes) replication?.followers?.onMoving(route)
    shareGroups.built?.shares.partitions.onMoving()
    return busy
  }

  /** Waits for the writes of coordinators and queues. Resolves to the partitions whose logs stand still. */
  async whenIdle(routes: readonly PartitionRoute[], waitMsMax: number): Promise<ReadonlySet<PartitionRoute>> {
    const { core, replication, features } = this.#shard
    await Promise.all(routes.map(({ log }) => log && features.whenIdle(log)))
    const isIdle = (route: PartitionRoute) => this.#isIdle(route)
    for (let waitedMs = 0; !routes.every(isIdle) && waitedMs < waitMsMax; waitedMs += POLL_MS)
      await core.clock.sleep(POLL_MS)
    return new Set(replication?.followers?.isChanging === true ? [] : routes.filter(isIdle))
  }

  /** The routes name their owners, whether or not those have changed. */
  resume(): void {
    const { routes } = this.#moving
    this.#moving.arrive()
    this.#shard.replication?.followers?.onMoved(routes)
  }

  /** Takes a measurement of the partitions at a time when none of them is between two shards. */
  async betweenMoves<Result>(measure: () => Result | Promise<Result>): Promise<Result> {
    const moving = this.#moving
    for (let count = 1; ; count++) {
      await moving.whenMoved()
      const { moveCount } = moving
      const result = await measure()
      if (moving.moveCount === moveCount || count === MEASUREMENTS_MAX) return result
    }
  }

  #isIdle(route: PartitionRoute): boolean {
    const { coordination, shareGroups } = this.#shard
    if (route.topic.isInternal) return coordination.coordinators.byHandle(route.handle)?.isIdle !== false
    return shareGroups.built?.shares.partitions.isWriting(route) !== true
  }
}
