// A shard's part in moving partitions to other shards, of the same log directory or of another. changing-shard.ts
// describes the steps, and storage/shard-storage/log-moves.ts says why a crash at any of them loses nothing.
//
// Owner: the shard. It takes part in one move at a time, which may have many partitions.

import { COUNTER } from '../../../base/observe/counters.ts'
import type { MachineCopy } from '../../../groups/coordinator/contract.ts'
import type { MovedLog } from '../../../storage/log/moved-log.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { MovedFiles } from '../../../storage/shard-storage/log-moves.ts'
import {
  DAMAGED,
  GONE,
  GROWING,
  LOST,
  type Obstacle,
  UNCOMMITTED,
  UNSETTLED,
  WRITING,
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
  /** Whichever shard has the partition in the end resumes these two. */
  queues: readonly MovedQueue[]
  coordinator: MachineCopy | null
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
      this.#held.set(route, { route, move, frozen: null, queues: [], coordinator: null })
      return null
    })
    if (!this.#isServing) return obstacles
    const busy = await this.#users.hold([...this.#held.keys()], waitMsMax)
    return moves.map((move, i) => obstacles[i] ?? (busy.has(this.#routeOf(move)!) ? UNCOMMITTED : null))
  }

  freezePartitions(moves: readonly PartitionMove[]): Promise<(FrozenPartition | Obstacle)[]> {
    const { logs, coordination } = this.shard
    const all = moves.map((move) => this.#heldOf(move))
    const routes = all.map(({ route }) => route)
    const freeze = async () => {
      const idle = this.#isServing ? await this.#users.whenIdle(routes, this.#waitMsMax) : null
      const obstacles = routes.map((route) => idle && (idle.has(route) ? logs.moves.obstacleOf(route) : WRITING))
      const leaving = all.filter((_, i) => obstacles[i] === null)
      for (const held of leaving) {
        held.frozen = held.route.log
        held.coordinator = coordination.coordinators.takeAlong(held.route)
      }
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
  #giveWithoutLog({ route, move, coordinator }: Held): FrozenPartition | Obstacle {
    const { logs, replication } = this.shard
    if (replication?.emptyPartitions.giveUp(route) === false) return UNSETTLED
    logs.manager.handOver(route, move.to)
    return { move, log: null, queues: [], coordinator }
  }

  #withQueues(held: Held, log: MovedLog): FrozenPartition | Obstacle {
    const shareGroups = this.shard.shareGroups.built
    // A reader may have found damage meanwhile, whose repair goes on here.
    if (this.#isServing && held.frozen!.damage !== null) return DAMAGED
    const queues = shareGroups === null ? [] : shareGroups.shares.partitions.takeAlong(held.route)
    if (queues === null) return WRITING
    held.queues = queues
    return { move: held.move, log, queues, coordinator: held.coordinator }
  }

  takePartitions(all: readonly FrozenPartition[]): Promise<Obstacle | null> {
    const { logs, routes } = this.shard
    const take = async () => {
      const moved = new Map<PartitionRoute, MovedLog>()
      for (const { move, log, queues, coordinator } of all) {
        const held = Object.assign(this.#heldOf(move), { queues, coordinator })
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
    const { core, logs, counters, features, shareGroups, coordination } = this.shard
    for (const log of this.#arrived) {
      log.endMove()
      features.onArrived(log)
    }
    for (const [{ route, move, frozen, queues, coordinator }, owner] of this.#owners(taken)) {
      if (owner === core.shardIndex) {
        core.routes.move(route, owner)
        if (frozen !== null) logs.moves.thaw(frozen)
        for (const queue of queues) shareGroups.get().shares.partitions.resume(route, queue)
        coordination.coordinators.partitionChanged(route.topic.image, route.partition, coordinator)
      } else if (move.from === core.shardIndex) {
        counters.add(COUNTER.partitionsMoved, 1)
        if (frozen !== null) logs.moves.give(route, owner, this.#files)
      } else if (route.log !== null) {
        // This taker's directory has failed since it opened the log.
        logs.manager.handOver(route, owner)
      }
    }
  }

  async endMoves(taken: readonly PartitionMove[]): Promise<void> {
    const { logs, routes } = this.shard
    const given: PartitionLog[] = []
    for (const [{ route, move, frozen }, owner] of this.#owners(taken)) {
      routes.move(route, owner)
      if (owner === move.from) continue
      if (this.#files === 'copied') routes.vacate(route, move.from)
      if (frozen !== null) given.push(frozen)
    }
    this.#held.clear()
    this.#users.resume()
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

  /** Returns each partition that is held, with the shard that has it after these moves. */
  #owners(taken: readonly PartitionMove[]): [Held, number][] {
    const moved = new Set(taken.map((move) => this.#heldOf(move)))
    return Array.from(this.#held.values(), (held) => [held, moved.has(held) ? held.move.to : held.move.from])
  }

  #heldOf(move: PartitionMove): Held {
    return this.#held.get(this.#routeOf(move)!)!
  }

  #routeOf({ topicId, partition }: OwnedPartition): PartitionRoute | undefined {
    return this.shard.routes.topicById(topicId)?.partitions[partition]
  }
}
