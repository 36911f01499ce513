// A shard's part in moving partitions to other shards, of the same log directory or of another. changing-shard.ts
// describes the steps, and storage/shard-storage/log-moves.ts says why a crash at any of them loses nothing.
//
// Owner: the shard. It takes part in one move at a time, which may have many partitions.

import { COUNTER } from '../../../base/observe/counters.ts'
import type { MovedLog } from '../../../storage/log/moved-log.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { MovedFiles } from '../../../storage/shard-storage/log-moves.ts'
import {
  BUSY,
  DAMAGED,
  GONE,
  GROWING,
  LOST,
  type Obstacle,
  UNCOMMITTED,
  UNSETTLED,
} from '../../../storage/shard-storage/obstacles.ts'
import type { PartitionRoute } from '../../../storage/shard-storage/routes.ts'
import type { PartitionUsers } from '../partition-users.ts'
import type { ShardParts } from '../shard-parts.ts'
import type { MovedQueue } from '../share/moved-queue.ts'
import type { FrozenPartition, MovingShard, OwnedPartition, PartitionMove, WeighedPartition } from './changing-shard.ts'
import { weighByFill, weighByUse } from './weights.ts'

/** A partition between `holdPartitions` and `endMoves`. */
interface Held {
  readonly route: PartitionRoute
  readonly move: PartitionMove
  /** The log that this shard has frozen. */
  frozen: PartitionLog | null
  /** The queues that have no driver at the moment. Whichever shard has the partition in the end resumes them. */
  queues: readonly MovedQueue[]
}

export class ShardMoves implements MovingShard {
  protected readonly shard: ShardParts
  readonly #users: PartitionUsers
  readonly #held = new Map<PartitionRoute, Held>()
  #files: MovedFiles = 'shared'
  #waitMsMax = 0
  /** The logs that this shard has taken, until `thawPartitions`. */
  readonly #arrived: PartitionLog[] = []

  constructor(shard: ShardParts, users: PartitionUsers) {
    this.shard = shard
    this.#users = users
  }

  weighByUse(countMax: number): Promise<WeighedPartition[]> {
    return weighByUse(this.shard, countMax)
  }

  async weighByFill(): Promise<WeighedPartition[]> {
    return weighByFill(this.shard)
  }

  /** A log that is offline stays, and so does its evidence for the next start. */
  async displacedMoves(): Promise<PartitionMove[]> {
    const { logs, routes } = this.shard
    const { directories } = logs.storage
    const displaced = [...directories.displaced]
    directories.forgetDisplaced()
    return displaced.flatMap(({ topicId, partition, foundIn }, turn) => {
      const route = this.#routeOf({ topicId, partition })
      if (route?.log?.isClosed !== false) return []
      const takers = routes.placement.candidatesFor({ topic: route.topic.image }, foundIn)
      return { topicId, partition, from: route.shard, to: takers[turn % takers.length]! }
    })
  }

  prepareMoves(moves: readonly PartitionMove[], checkpointMsMax: number): Promise<Obstacle | null> {
    const { logs, core } = this.shard
    const leaving = moves.filter(({ from }) => from === core.shardIndex).flatMap((move) => this.#routeOf(move) ?? [])
    const isTaker = moves.some(({ to }) => to === core.shardIndex)
    const prepare = async () =>
      (await logs.moves.prepareToGive(leaving)) ?? (isTaker ? logs.moves.prepareToTake(checkpointMsMax) : null)
    return this.unlessLost(prepare, LOST)
  }

  async holdPartitions(moves: readonly PartitionMove[], files: MovedFiles, waitMsMax: number) {
    this.#files = files
    this.#waitMsMax = waitMsMax
    const obstacles = moves.map((move) => {
      const route = this.#routeOf(move)
      // The metadata may have changed since the move was planned.
      if (route?.placement !== 'here' || route.shard !== move.from) return GONE
      if (this.#isServing && this.shard.features.pins(route)) return GROWING
      this.#held.set(route, { route, move, frozen: null, queues: [] })
      return null
    })
    if (!this.#isServing) return obstacles
    const busy = await this.#users.hold([...this.#held.keys()], waitMsMax)
    return moves.map((move, i) => obstacles[i] ?? (busy.has(this.#routeOf(move)!) ? UNCOMMITTED : null))
  }

  freezePartitions(moves: readonly PartitionMove[]): Promise<(FrozenPartition | Obstacle)[]> {
    const { logs } = this.shard
    const all = moves.map((move) => this.#heldOf(move))
    const routes = all.map(({ route }) => route)
    const freeze = async () => {
      const idle = this.#isServing ? await this.#users.whenIdle(routes, this.#waitMsMax) : null
      const obstacles = routes.map((route) => idle && (idle.has(route) ? logs.moves.obstacleOf(route) : BUSY))
      const leaving = all.filter((_, i) => obstacles[i] === null)
      for (const held of leaving) held.frozen = held.route.log
      const results = new Map(leaving.map((held) => [held, held.frozen === null ? this.#giveWithoutLog(held) : null]))
      const frozen = leaving.filter((held) => held.frozen !== null)
      const described = await logs.moves.freeze(
        frozen.map((held) => held.frozen!),
        this.#files,
      )
      for (const [i, held] of frozen.entries()) results.set(held, this.#withQueues(held, described[i]!))
      return all.map((held, i) => obstacles[i] ?? results.get(held)!)
    }
    return this.unlessLost(
      freeze,
      moves.map(() => LOST),
    )
  }

  /** The route changes at once, because any request could open an empty log here. */
  #giveWithoutLog({ route, move }: Held): FrozenPartition | Obstacle {
    const { logs, replication } = this.shard
    if (replication?.emptyPartitions.giveUp(route) === false) return UNSETTLED
    logs.manager.handOver(route, move.to)
    return { move, log: null, queues: [] }
  }

  #withQueues(held: Held, log: MovedLog): FrozenPartition | Obstacle {
    const shareGroups = this.shard.shareGroups.built
    // A reader may have found damage meanwhile, whose repair goes on here.
    if (this.#isServing && held.frozen!.damage !== null) return DAMAGED
    const queues = shareGroups === null ? [] : shareGroups.shares.partitions.takeAlong(held.route)
    if (queues === null) return BUSY
    held.queues = queues
    return { move: held.move, log, queues }
  }

  takePartitions(all: readonly FrozenPartition[]): Promise<Obstacle | null> {
    const { logs, routes } = this.shard
    const take = async () => {
      const moved = new Map<PartitionRoute, MovedLog>()
      for (const { move, log, queues } of all) {
        const held = this.#heldOf(move)
        held.queues = queues
        if (log === null) routes.move(held.route, move.to)
        else moved.set(held.route, log)
      }
      if (moved.size > 0) await logs.moves.take(moved, this.#files)
      this.#arrived.push(...Array.from(moved.keys(), ({ log }) => log!))
      return null
    }
    return this.unlessLost(take, LOST)
  }

  async switchPartitions(taken: readonly PartitionMove[]): Promise<void> {
    const { core, logs, counters, features } = this.shard
    for (const { route, move, frozen } of taken.map((each) => this.#heldOf(each))) {
      if (move.from !== core.shardIndex) continue
      counters.add(COUNTER.partitionsMoved, 1)
      if (frozen !== null) logs.moves.give(route, move.to, this.#files)
    }
    for (const log of this.#arrived) {
      log.endMove()
      features.onArrived(log)
    }
  }

  async endMoves(taken: readonly PartitionMove[]): Promise<void> {
    const { core, logs, routes, shareGroups } = this.shard
    const moved = new Set(taken.map((move) => this.#heldOf(move)))
    for (const held of this.#held.values()) {
      const { route, move, frozen, queues } = held
      const owner = moved.has(held) ? move.to : move.from
      // A taker whose directory has failed may have opened the log.
      if (owner !== core.shardIndex && route.log !== null) logs.manager.handOver(route, owner)
      routes.move(route, owner)
      if (moved.has(held) && this.#files === 'copied') routes.vacate(route, move.from)
      if (owner !== core.shardIndex) continue
      if (frozen !== null) logs.moves.thaw(frozen)
      for (const queue of queues) shareGroups.get().shares.partitions.resume(route, queue)
    }
    this.#held.clear()
    this.#users.resume()
    const given = [...moved].flatMap(({ frozen }) => frozen ?? [])
    await this.unlessLost(() => logs.moves.release(given, this.#files), undefined)
  }

  async thawPartitions(): Promise<void> {
    for (const log of this.#arrived.splice(0)) this.shard.logs.moves.thaw(log)
  }

  /** Resolves to `ifLost` as soon as the log directory has failed, since work that waits for it never ends. */
  protected async unlessLost<Result>(work: () => Promise<Result>, ifLost: Result): Promise<Result> {
    const { directory } = this.shard.logs
    const result = await directory.use(() => directory.unlessLost(work(), ifLost))
    return result === undefined ? ifLost : result
  }

  /** Displaced partitions move before anything uses them, in whatever state recovery has left them. */
  get #isServing(): boolean {
    return this.#files !== 'displaced'
  }

  #heldOf(move: PartitionMove): Held {
    return this.#held.get(this.#routeOf(move)!)!
  }

  #routeOf({ topicId, partition }: OwnedPartition): PartitionRoute | undefined {
    return this.shard.routes.topicById(topicId)?.partitions[partition]
  }
}
