// Measures the shards of one log directory, and carries out what `ShardBalance` decides.
//
// Thread: control. Each directory has its own balancer, so that a slow disk delays no other.

import { LIMITS } from '../../../base/config/limits.ts'
import type { Clock } from '../../../base/lib/env.ts'
import type { Log } from '../../../base/observe/log.ts'
import type { MovingShard, OwnedPartition, PartitionMove } from '../../shard/changes/changing-shard.ts'
import { LoadMeter, type MeteredShard } from './load-meter.ts'
import { homesAmong, NO_LOAD, partitionsToMove, ShardBalance, type ShardLoad, type Spread } from './shard-balance.ts'
import type { ShardScaler } from './shard-scaler.ts'

/** The interval between measurements. It is longer while the shards are idle, so that an idle broker sleeps. */
const MEASURE_MS = 1000
const IDLE_MEASURE_MS = 2000
const IDLE_SHARE = 0.01
/** Partitions move only while a checkpoint takes no longer than this. A slower disk is the limit itself. */
const CHECKPOINT_MS_MAX = 500
/** Partitions move for at most this long before the load is measured again. */
const MOVING_MS_MAX = 5000
/** The longest backoff after a shard could not begin, or could not be emptied. */
const BACKOFF_MS_MAX = 60_000

export interface BalancedShard extends MeteredShard {
  readonly changes: Pick<MovingShard, 'weighByRecords' | 'weighByFill'>
  /** Deals the shard's connections to these shards, although their partitions stay. */
  shareConnections(shards: readonly number[]): void
}

export interface ShardBalancerOptions {
  readonly clock: Clock
  readonly directory: number
  readonly scaler: Pick<ShardScaler, 'runningIn' | 'grow' | 'keep' | 'endEmpty' | 'move'>
  readonly shard: (index: number) => BalancedShard
  /** The number of shards that the settings allow the directory. */
  readonly countMax: number
  /** Resolves to how many of that many shards the machine has room for, and logs what is short. */
  readonly roomFor: (count: number) => Promise<number>
  /** How long the load must be light before shards end. */
  readonly lightMsMin: number
  readonly log: Log
}

export class ShardBalancer {
  readonly #options: ShardBalancerOptions
  readonly #balance: ShardBalance
  readonly #meter = new LoadMeter()
  #working: Promise<unknown> = Promise.resolve()
  #growAtMs = 0
  #gatherAtMs = 0
  #gatherBackoffMs = 0
  #isClosed = false

  constructor(options: ShardBalancerOptions) {
    this.#options = options
    this.#balance = new ShardBalance(options.lightMsMin)
    // The broker is about to end then, and logs the cause itself.
    this.#run().catch((error) => options.log.debug({ err: error }, 'shard balancing has stopped'))
  }

  /** Starts no further change, and resolves when the one in flight has ended. */
  async close(): Promise<void> {
    this.#isClosed = true
    await this.#working.catch(() => undefined)
  }

  get #running(): number[] {
    return this.#options.scaler.runningIn(this.#options.directory)
  }

  #measure(): ShardLoad[] {
    const { clock, shard } = this.#options
    return this.#meter.measure(clock.nowMs(), this.#running.map(shard))
  }

  async #run(): Promise<void> {
    const { clock, lightMsMin } = this.#options
    this.#measure()
    for (let pauseMs = MEASURE_MS; ;) {
      await clock.sleep(Math.min(pauseMs, Math.max(1, lightMsMin)))
      if (this.#isClosed) return
      const working = this.#work()
      this.#working = working
      pauseMs = await working
    }
  }

  /** Resolves to the time until the next measurement. */
  async #work(): Promise<number> {
    const { clock, scaler, directory, countMax } = this.#options
    const loads = this.#measure()
    const nowMs = clock.nowMs()
    const { count, spreads } = this.#balance.measured(nowMs, loads, nowMs < this.#growAtMs ? loads.length : countMax)
    if (count > loads.length) await this.#grow(count)
    await scaler.keep(directory, Math.min(count, this.#running.length))
    if (spreads.length > 0) await this.#spread(spreads, loads)
    if (count < loads.length) await this.#gather(count, loads)
    // The work of a change is no load.
    if (count !== loads.length || spreads.length > 0) this.#measure()
    return loads.every(({ ran }) => ran < IDLE_SHARE) && count === loads.length ? IDLE_MEASURE_MS : MEASURE_MS
  }

  async #grow(wanted: number): Promise<void> {
    const { clock, scaler, directory, roomFor, log } = this.#options
    const before = this.#running.length
    const startedMs = clock.nowMs()
    const count = await roomFor(wanted)
    const onFailure = (error: Error) =>
      log.warn({ err: error }, 'a shard could not begin: the node goes on with those that it has')
    if (count > before) await scaler.grow(directory, count).catch(onFailure)
    const shards = this.#running.slice(before)
    if (shards.length > 0) log.info({ shards, tookMs: Math.round(clock.nowMs() - startedMs) }, 'shards have begun')
    if (this.#running.length < wanted) this.#growAtMs = clock.nowMs() + BACKOFF_MS_MAX
  }

  /** If a full shard can give no partition away, all shards of the directory take some of its connections. */
  async #spread(all: readonly Spread[], loads: readonly ShardLoad[]): Promise<void> {
    const { clock, shard } = this.#options
    const running = this.#running
    const spreads = all.filter(({ to }) => to < running.length)
    const plan = async ({ from, to, by }: Spread) => {
      const giver = shard(running[from]!)
      // A connection that serves many partitions follows none of them. The others follow theirs after the moves.
      giver.shareConnections([running[from]!, running[to]!])
      const weighed = await (by === 'fill'
        ? giver.changes.weighByFill()
        : giver.changes.weighByRecords(LIMITS.partitionsWeighedMax))
      return movesOf(
        partitionsToMove(loads[from]![by], (loads[to] ?? NO_LOAD)[by], weighed),
        running[from]!,
        running[to]!,
      )
    }
    const moved = await this.#move(await Promise.all(spreads.map(plan)), 'spread')
    for (const [i, spread] of spreads.entries()) {
      if (moved[i]! > 0) continue
      if (running.length > 2) shard(running[spread.from]!).shareConnections(running)
      this.#balance.stayed(clock.nowMs(), spread)
    }
  }

  async #gather(count: number, loads: readonly ShardLoad[]): Promise<void> {
    const { clock, scaler, directory, shard, lightMsMin, log } = this.#options
    const running = this.#running
    const homes = homesAmong(count, loads).map((position) => running[position]!)
    const leaving = running.slice(count)
    if (clock.nowMs() >= this.#gatherAtMs) {
      const plan = async (from: number, i: number) =>
        movesOf(await shard(from).changes.weighByFill(), from, homes[count + i]!)
      const planned = await Promise.all(leaving.map(plan))
      const moved = await this.#move(planned, 'gathered')
      const isStuck = planned.some((moves) => moves.length > 0) && moved.every((each) => each === 0)
      this.#gatherBackoffMs = isStuck ? Math.min(BACKOFF_MS_MAX, lightMsMin, 2 * this.#gatherBackoffMs + MEASURE_MS) : 0
      this.#gatherAtMs = clock.nowMs() + this.#gatherBackoffMs
    }
    for (const [i, from] of leaving.entries()) shard(from).shareConnections([homes[count + i]!])
    const shards = this.#isClosed ? [] : await scaler.endEmpty(directory)
    if (shards.length > 0) log.info({ shards }, 'shards have ended')
  }

  /** Each list has the moves between two shards. Resolves to how many of each have happened. */
  async #move(lists: readonly (readonly PartitionMove[])[], how: 'spread' | 'gathered'): Promise<number[]> {
    const { clock, scaler, log } = this.#options
    const startedMs = clock.nowMs()
    const counts = lists.map(() => 0)
    for (let at = 0; !this.#isClosed && clock.nowMs() < startedMs + MOVING_MS_MAX; at += LIMITS.partitionsMovedMax) {
      const moves = lists.flatMap((list) => list.slice(at, at + LIMITS.partitionsMovedMax))
      if (moves.length === 0) break
      for (const { from } of await scaler.move(moves, CHECKPOINT_MS_MAX))
        counts[lists.findIndex((list) => list[0]?.from === from)]!++
    }
    const tookMs = Math.round(clock.nowMs() - startedMs)
    for (const [i, partitions] of counts.entries()) {
      if (partitions > 0)
        log.info({ from: lists[i]![0]!.from, to: lists[i]![0]!.to, partitions, tookMs }, `the load is ${how}`)
    }
    return counts
  }
}

function movesOf(partitions: readonly OwnedPartition[], from: number, to: number): PartitionMove[] {
  return partitions.map(({ topicId, partition, isInternal }) => ({ topicId, partition, isInternal, from, to }))
}
