// Measures the shards of one log directory, and carries out what `ShardBalance` decides.
//
// Thread: control. Each directory has its own balancer, so that a slow disk delays no other.

import { LIMITS } from '../../../base/config/limits.ts'
import type { Clock } from '../../../base/lib/env.ts'
import type { Log } from '../../../base/observe/log.ts'
import type { Obstacle } from '../../../storage/shard-storage/obstacles.ts'
import type { MovingShard, PartitionMove, WeighedPartition } from '../../shard/changes/changing-shard.ts'
import { LoadMeter, type MeteredShard } from './load-meter.ts'
import {
  countAhead,
  homesAmong,
  isFull,
  isStarved,
  NO_LOAD,
  type PlannedMove,
  partitionsToMove,
  roundsOf,
  ShardBalance,
  type ShardLoad,
  type Spread,
} from './shard-balance.ts'
import type { ShardScaler } from './shard-scaler.ts'

/** The interval between measurements. It is shorter in a surge, and longer while idle, so that the broker sleeps. */
const MEASURE_MS = 1000
const FULL_MEASURE_MS = 500
const IDLE_MEASURE_MS = 2000
const IDLE_SHARE = 0.01
/** The clients of a starved shard wait long anyway, so a move may take this many times as long as usual. */
const STARVED_PATIENCE = 10
/** Shards that were launched ahead of a surge end if it has not come within this time. */
const SPARE_MS = 5000
/** Partitions move for at most this long before the load is measured again. */
const MOVING_MS_MAX = 5000
/** The longest backoff after a shard could not begin, or could not be emptied. */
const BACKOFF_MS_MAX = 60_000

export interface BalancedShard extends MeteredShard {
  readonly changes: Pick<MovingShard, 'weighByUse' | 'weighByFill'>
  /** Deals the shard's connections to these shards, although their partitions stay. */
  shareConnections(shards: readonly number[]): void
}

export interface ShardBalancerOptions {
  readonly clock: Clock
  readonly directory: number
  readonly scaler: Pick<ShardScaler, 'runningIn' | 'launch' | 'grow' | 'endSpares' | 'keep' | 'endEmpty' | 'move'>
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
  #sparesEndAtMs = Number.POSITIVE_INFINITY
  #gatherAtMs = 0
  #gatherBackoffMs = 0
  /** The last reason that was logged for partitions that stayed. It is forgotten when one moves. */
  #loggedReason = ''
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
    await this.#working.then(() => this.#options.scaler.endSpares(this.#options.directory)).catch(() => undefined)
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
    const plan = this.#balance.measured(nowMs, loads, nowMs < this.#growAtMs ? loads.length : countMax)
    const { count, spreads } = plan
    // The partitions are weighed while their takers begin.
    const [weighed] = await Promise.all([
      Promise.all(spreads.map((spread) => this.#weigh(spread))),
      count > loads.length ? this.#grow(count, countAhead(plan, loads, countMax)) : this.#endSparesIfDue(nowMs),
    ])
    await scaler.keep(directory, Math.min(count, this.#running.length))
    if (spreads.length > 0) await this.#spread(spreads, weighed, loads)
    if (count < loads.length) await this.#gather(count, loads)
    // The work of a change is no load.
    if (count !== loads.length || spreads.length > 0) this.#measure()
    if (count < countMax && loads.some(isFull)) return FULL_MEASURE_MS
    return loads.every(({ ran }) => ran < IDLE_SHARE) && count === loads.length ? IDLE_MEASURE_MS : MEASURE_MS
  }

  /** The shards up to `next` are launched afterwards, and get ready while the wanted ones take their partitions. */
  async #grow(wanted: number, next: number): Promise<void> {
    const { clock, scaler, directory, roomFor, lightMsMin, log } = this.#options
    const before = this.#running.length
    const startedMs = clock.nowMs()
    const allowed = await roomFor(next)
    const count = Math.min(wanted, allowed)
    const onFailure = (error: Error) =>
      log.warn({ err: error }, 'a shard could not begin: the node goes on with those that it has')
    if (count > before) await scaler.grow(directory, count).catch(onFailure)
    if (this.#running.length === wanted) scaler.launch(directory, allowed)
    const shards = this.#running.slice(before)
    if (shards.length > 0) log.info({ shards, tookMs: Math.round(clock.nowMs() - startedMs) }, 'shards have begun')
    if (this.#running.length < wanted) this.#growAtMs = clock.nowMs() + BACKOFF_MS_MAX
    this.#sparesEndAtMs = clock.nowMs() + Math.min(SPARE_MS, lightMsMin)
  }

  async #endSparesIfDue(nowMs: number): Promise<void> {
    if (nowMs < this.#sparesEndAtMs) return
    this.#sparesEndAtMs = Number.POSITIVE_INFINITY
    await this.#options.scaler.endSpares(this.#options.directory)
  }

  #weigh({ from, by }: Spread): Promise<readonly WeighedPartition[]> {
    const { changes } = this.#options.shard(this.#running[from]!)
    return by === 'fill' ? changes.weighByFill() : changes.weighByUse(LIMITS.partitionsWeighedMax)
  }

  /** If a full shard can give no partition away, all shards of the directory take some of its connections. */
  async #spread(
    all: readonly Spread[],
    weighed: readonly (readonly WeighedPartition[])[],
    loads: readonly ShardLoad[],
  ): Promise<void> {
    const { clock, shard } = this.#options
    const running = this.#running
    const spreads = all.filter(({ to }) => to < running.length)
    const planned = spreads.flatMap((spread) => {
      const { from, to, by } = spread
      // A connection that serves many partitions follows none of them. The others follow theirs after the moves.
      shard(running[from]!).shareConnections([running[from]!, running[to]!])
      const leaving = partitionsToMove(loads[from]![by], (loads[to] ?? NO_LOAD)[by], weighed[all.indexOf(spread)]!)
      return movesOf(leaving, running[from]!, running[to]!)
    })
    const givers = await this.#move(planned, loads, 'spread')
    for (const spread of spreads) {
      if (givers.has(running[spread.from]!)) continue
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
      const planned = (await Promise.all(leaving.map(plan))).flat()
      const isStuck = planned.length > 0 && (await this.#move(planned, loads, 'gathered')).size === 0
      this.#gatherBackoffMs = isStuck ? Math.min(BACKOFF_MS_MAX, lightMsMin, 2 * this.#gatherBackoffMs + MEASURE_MS) : 0
      this.#gatherAtMs = clock.nowMs() + this.#gatherBackoffMs
    }
    for (const [i, from] of leaving.entries()) shard(from).shareConnections([homes[count + i]!])
    const shards = this.#isClosed ? [] : await scaler.endEmpty(directory)
    if (shards.length > 0) log.info({ shards }, 'shards have ended')
  }

  /** Resolves to the shards that have given a partition. */
  async #move(planned: readonly PlannedMove[], loads: readonly ShardLoad[], how: 'spread' | 'gathered') {
    const { clock, scaler, log } = this.#options
    const startedMs = clock.nowMs()
    const moved: PartitionMove[] = []
    let obstacle: Obstacle | null = null
    for (const moves of roundsOf(planned)) {
      if (this.#isClosed || clock.nowMs() >= startedMs + MOVING_MS_MAX) break
      const obstacles = await scaler.move(moves, loads.some(isStarved) ? STARVED_PATIENCE : 1)
      moved.push(...moves.filter((_, i) => obstacles[i] === null))
      obstacle ??= obstacles.find((each) => each !== null) ?? null
    }

    const tookMs = Math.round(clock.nowMs() - startedMs)
    const byGiver = Map.groupBy(moved, ({ from }) => from)
    for (const [from, own] of byGiver)
      log.info({ from, to: own[0]!.to, partitions: own.length, tookMs }, `the load is ${how}`)
    const reason = moved.length > 0 ? '' : (obstacle?.reason ?? '')
    if (reason !== '' && reason !== this.#loggedReason) log.info({ reason }, 'no partition can change its shard now')
    this.#loggedReason = reason
    return new Set(byGiver.keys())
  }
}

function movesOf(partitions: readonly WeighedPartition[], from: number, to: number): PlannedMove[] {
  return partitions.map(({ topicId, partition, bulk, isInternal }) => ({
    topicId,
    partition,
    bulk,
    isInternal,
    from,
    to,
  }))
}
