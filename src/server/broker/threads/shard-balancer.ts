// Measures the load of the shards, and moves partitions as `ShardBalance` decides.
//
// Thread: control. A node begins with its first partitions and all connections on one shard, unless its last run had
// spread them.
import { LIMITS } from '../../../base/config/limits.ts'
import type { Clock } from '../../../base/lib/env.ts'
import type { ThreadTime } from '../../../base/lib/thread-time.ts'
import type { Log } from '../../../base/observe/log.ts'
import type { PartitionLoad } from '../../shard/reports/partition-loads.ts'
import { partitionsToMove, ShardBalance, type ShardTime, type Shift } from './shard-balance.ts'

/** The interval between measurements. It is longer while the shards are idle, so that an idle broker sleeps. */
const MEASURE_MS = 1000
const IDLE_MEASURE_MS = 2000
const IDLE_SHARE = 0.01
/**
 * Partitions move only while a checkpoint takes no longer than this. Clients must not notice a gather; on a full shard
 * they wait anyway.
 */
const CHECKPOINT_MS_MAX = { gather: 30, spread: 500 }

export interface BalancedShard {
  threadTime(): ThreadTime
  /** Distributes the shard's connections over these shards, although their partitions stay. */
  shareConnections(shards: readonly number[]): void
  /** Samples how many records the shard appends to each partition, and resolves to the busiest partitions. */
  partitionLoads(): Promise<readonly PartitionLoad[]>
}

export interface ShardBalancerOptions {
  readonly clock: Clock
  readonly shards: readonly BalancedShard[]
  /** How long the load must be light before partitions gather. */
  readonly lightMsMin: number
  readonly beginsTogether: boolean
  /** Resolves to false if the partition has stayed. */
  readonly move: (load: PartitionLoad, from: number, to: number, checkpointMsMax: number) => Promise<boolean>
  /** Stores for the next start whether the load is spread. */
  readonly storeSpread: (isSpread: boolean) => Promise<void>
  /** Sends new connections to these shards from now on. */
  readonly directTo: (shards: readonly number[]) => void
  readonly log: Log
}

export class ShardBalancer {
  readonly #options: ShardBalancerOptions
  readonly #balance: ShardBalance
  #timer: NodeJS.Timeout | null = null
  #measuredMs: number
  #times: ThreadTime[]
  /** All new connections go to one shard. */
  #isTogether: boolean
  #isClosed = false

  constructor(options: ShardBalancerOptions) {
    this.#options = options
    this.#balance = new ShardBalance(options.lightMsMin)
    this.#isTogether = options.beginsTogether
    if (this.#isTogether) options.directTo([0])
    this.#measuredMs = options.clock.nowMs()
    this.#times = options.shards.map((shard) => shard.threadTime())
    this.#measureIn(Math.min(MEASURE_MS, options.lightMsMin))
  }

  /** Starts no further move. */
  close(): void {
    this.#isClosed = true
    if (this.#timer !== null) clearTimeout(this.#timer)
  }

  #measureIn(ms: number): void {
    if (!this.#isClosed) this.#timer = setTimeout(() => this.#measure(), ms).unref()
  }

  async #measure(): Promise<void> {
    const { clock, shards, lightMsMin, log } = this.#options
    const nowMs = clock.nowMs()
    const times = shards.map((shard) => shard.threadTime())
    const passedMs = Math.max(1, nowMs - this.#measuredMs)
    const shares = times.map(({ ranMs, waitedMs }, shard) => {
      const before = this.#times[shard]!
      return { ran: (ranMs - before.ranMs) / passedMs, waited: (waitedMs - before.waitedMs) / passedMs }
    })
    this.#measuredMs = nowMs
    this.#times = times
    try {
      for (const shift of this.#balance.measured(nowMs, shares)) {
        if ((await this.#carryOut(shift, shares)) === 0) this.#balance.stayed(clock.nowMs(), shift)
      }
    } catch (error) {
      // The broker is about to end, and logs the cause itself.
      log.debug({ err: error }, 'shard balancing has stopped')
      return
    }
    const isIdle = shares.every(({ ran }) => ran < IDLE_SHARE)
    this.#measureIn(Math.min(isIdle ? IDLE_MEASURE_MS : MEASURE_MS, Math.max(1, lightMsMin)))
  }

  /**
   * Resolves to the number of partitions that moved. If a full shard can give none away, other shards take some of its
   * connections.
   */
  async #carryOut(shift: Shift, times: readonly ShardTime[]): Promise<number> {
    const { clock, shards, move, directTo, storeSpread, log } = this.#options
    const { kind, from, to, needed } = shift
    directTo(needed)
    if (this.#isTogether !== (needed.length === 1)) {
      this.#isTogether = needed.length === 1
      storeSpread(!this.#isTogether).catch((error) =>
        log.warn({ err: error }, 'the next start will not know how the load is spread'),
      )
    }
    // A connection that serves many partitions follows none of them.
    if (kind === 'spread') shards[from]!.shareConnections([from, to])
    const moves = partitionsToMove(shift, times, await shards[from]!.partitionLoads())
    const startedMs = clock.nowMs()
    let moved = 0
    for (const load of moves.slice(0, LIMITS.partitionsMovedMax)) {
      if (this.#isClosed) break
      if (await move(load, from, to, CHECKPOINT_MS_MAX[kind])) moved++
    }
    const tookMs = Math.round(clock.nowMs() - startedMs)
    if (moved > 0)
      log.info({ from, to, partitions: moved, tookMs }, `the load is ${kind === 'gather' ? 'gathered' : 'spread'}`)
    if (moved === 0 && kind === 'spread') shards[from]!.shareConnections([...shards.keys()])
    return moved
  }
}
