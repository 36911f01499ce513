// A shard's part in moving partitions between the shards of its log directory. changing-shard.ts describes the steps,
// and storage/shard-storage/log-moves.ts says why a crash at any of them loses nothing.
//
// Owner: the shard. It takes part in one move at a time, which may have many partitions.

import { forEachLimited } from '../../../base/lib/limited.ts'
import { COUNTER } from '../../../base/observe/counters.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { FrozenLog } from '../../../storage/shard-storage/log-moves.ts'
import type { PartitionRoute } from '../../../storage/shard-storage/routes.ts'
import type { PartitionUsers } from '../partition-users.ts'
import type { ShardParts } from '../shard-parts.ts'
import type { MovedQueue } from '../share/moved-queue.ts'
import type { FrozenPartition, MovingShard, OwnedPartition, PartitionMove, WeighedPartition } from './changing-shard.ts'
import { PARTITION_FILL } from './fill.ts'

/** How long the load of the partitions is sampled. */
const SAMPLE_MS = 500
/** A shard has four threads for fsyncs, and these keep them busy. */
const LOGS_AT_ONCE = 64

/** A partition between `holdPartitions` and `endMoves`. */
interface Held {
  readonly route: PartitionRoute
  readonly move: PartitionMove
  /** The giver has these two from `freezePartitions` until `releasePartitions`. */
  frozen: FrozenLog | null
  queues: readonly MovedQueue[]
  /** The taker has this from `takePartitions` on. */
  arrived: PartitionLog | null
}

export class ShardMoves implements MovingShard {
  protected readonly shard: ShardParts
  readonly #users: PartitionUsers
  readonly #held = new Map<PartitionRoute, Held>()

  constructor(shard: ShardParts, users: PartitionUsers) {
    this.shard = shard
    this.#users = users
  }

  /** It visits all logs twice, which is cheap because it is rare. */
  async weighByRecords(countMax: number): Promise<WeighedPartition[]> {
    const { logs, core } = this.shard
    const before = new Map(Array.from(logs.manager.logs, (log) => [log, log.endOffset]))
    await core.clock.sleep(SAMPLE_MS)
    const weighed: WeighedPartition[] = []
    for (const [{ identity, endOffset, isClosed }, offset] of before) {
      if (endOffset > offset && !isClosed) weighed.push(weigh(this.#routeOf(identity)!, endOffset - offset))
    }
    return weighed.sort((a, b) => b.weight - a.weight).slice(0, countMax)
  }

  async weighByFill(): Promise<WeighedPartition[]> {
    const { logs, coordination } = this.shard
    const fillOf = ({ handle }: PartitionRoute) => PARTITION_FILL + coordination.coordinators.fillOf(handle)
    return logs.manager.localRoutes().map((route) => weigh(route, fillOf(route)))
  }

  prepareMoves(moves: readonly PartitionMove[], checkpointMsMax: number): Promise<boolean> {
    const { logs } = this.shard
    const leaving = moves.flatMap((move) => this.#routeOf(move) ?? []).filter((route) => this.#isOwn(route))
    return this.unlessLost(() => logs.moves.prepare(leaving, checkpointMsMax), false)
  }

  async holdPartitions(moves: readonly PartitionMove[]): Promise<boolean[]> {
    const routes = moves.map((move) => {
      const route = this.#routeOf(move)
      // The metadata may have changed since the move was planned.
      if (route?.placement !== 'here' || route.shard !== move.from || this.shard.features.pins(route)) return null
      this.#held.set(route, { route, move, frozen: null, queues: [], arrived: null })
      return route
    })
    const busy = await this.#users.hold([...this.#held.keys()])
    return routes.map((route) => route !== null && !busy.has(route))
  }

  freezePartitions(moves: readonly PartitionMove[]): Promise<FrozenPartition[]> {
    const { logs } = this.shard
    const all = moves.map((move) => this.#heldOf(move))
    const freeze = async () => {
      const idle = await this.#users.whenIdle(all.map(({ route }) => route))
      const leaving = all.filter(({ route }) => idle.has(route) && logs.moves.mayMove(route))
      const withoutLog = leaving.filter(({ route }) => route.log === null)
      const withLog = leaving.filter(({ route }) => route.log !== null)
      const frozen: FrozenPartition[] = withoutLog.flatMap((held) => this.#giveWithoutLog(held))
      await forEachLimited(withLog, LOGS_AT_ONCE, async (held) => {
        held.frozen = await logs.moves.freeze(held.route)
      })
      await logs.moves.separate(withLog.flatMap((held) => held.frozen ?? []))
      for (const held of withLog) frozen.push(...(await this.#describe(held)))
      return frozen
    }
    return this.unlessLost(freeze, [])
  }

  takePartitions(all: readonly FrozenPartition[]): Promise<PartitionMove[]> {
    const { logs, routes, features } = this.shard
    const take = async () => {
      const taken: FrozenPartition[] = []
      await forEachLimited(all, LOGS_AT_ONCE, async (frozen) => {
        const held = this.#heldOf(frozen.move)
        if (frozen.log === null) routes.move(held.route, held.move.to)
        else {
          held.arrived = await logs.moves.take(held.route, frozen.log)
          if (held.arrived === null) return
        }
        taken.push(frozen)
      })
      if (taken.some(({ log }) => log !== null)) await logs.storage.checkpointAgain()
      for (const { move, queues } of taken) {
        const { route } = this.#heldOf(move)
        if (route.log !== null) features.onArrived(route.log)
        this.#resumeQueues(route, queues)
      }
      return taken.map(({ move }) => move)
    }
    return this.unlessLost(take, [])
  }

  async releasePartitions(taken: readonly PartitionMove[]): Promise<void> {
    this.shard.counters.add(COUNTER.partitionsMoved, taken.length)
    const given = taken.flatMap((move) => {
      const held = this.#heldOf(move)
      const { frozen } = held
      held.frozen = null
      held.queues = []
      return frozen === null ? [] : [{ frozen, shard: move.to }]
    })
    await this.unlessLost(() => this.shard.logs.moves.release(given), undefined)
  }

  async thawPartitions(taken: readonly PartitionMove[]): Promise<void> {
    for (const move of taken) this.#heldOf(move).arrived?.endMove()
  }

  async endMoves(taken: readonly PartitionMove[]): Promise<void> {
    const { logs, routes } = this.shard
    const moved = new Set(taken.map((move) => this.#heldOf(move)))
    for (const held of this.#held.values()) {
      const { route, move, frozen, queues } = held
      routes.move(route, moved.has(held) ? move.to : move.from)
      if (frozen !== null) logs.moves.thaw(frozen)
      this.#resumeQueues(route, queues)
    }
    this.#held.clear()
    this.#users.resume()
  }

  /** Resolves to `ifLost` as soon as the log directory has failed, since work that waits for it never ends. */
  protected async unlessLost<Result>(work: () => Promise<Result>, ifLost: Result): Promise<Result> {
    const { directory } = this.shard.logs
    return (await directory.use(() => directory.unlessLost(work(), ifLost))) ?? ifLost
  }

  /** The route changes at once, because any request could open an empty log here. */
  #giveWithoutLog({ route, move }: Held): FrozenPartition[] {
    const { logs, replication } = this.shard
    if (replication?.emptyPartitions.giveUp(route) === false) return []
    logs.manager.handOver(route, move.to)
    return [{ move, log: null, queues: [] }]
  }

  async #describe(held: Held): Promise<FrozenPartition[]> {
    const { logs, shareGroups } = this.shard
    if (held.frozen === null) return []
    const log = await logs.moves.describe(held.frozen.log)
    // A reader may have found damage meanwhile, whose repair goes on here.
    if (held.frozen.log.damage !== null) return []
    const queues = shareGroups.built === null ? [] : shareGroups.built.shares.partitions.takeAlong(held.route)
    if (queues === null) return []
    held.queues = queues
    return [{ move: held.move, log, queues }]
  }

  #resumeQueues(route: PartitionRoute, queues: readonly MovedQueue[]): void {
    for (const queue of queues) this.shard.shareGroups.get().shares.partitions.resume(route, queue)
  }

  #isOwn({ shard, placement }: PartitionRoute): boolean {
    return shard === this.shard.core.shardIndex && placement === 'here'
  }

  #heldOf(move: PartitionMove): Held {
    return this.#held.get(this.#routeOf(move)!)!
  }

  #routeOf({ topicId, partition }: Omit<OwnedPartition, 'isInternal'>): PartitionRoute | undefined {
    return this.shard.routes.topicById(topicId)?.partitions[partition]
  }
}

function weigh({ topic, partition }: PartitionRoute, weight: number): WeighedPartition {
  return { topicId: topic.image.topicId, partition, isInternal: topic.isInternal, weight }
}
