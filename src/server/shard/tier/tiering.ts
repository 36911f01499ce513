// Schedules the rounds of a shard's tiered replicas, and retries those that fail. Without a tiered log it has no
// deadline.
//
// Owner: the shard. A shutdown waits for changes to the disk, and never for the store.

import { backoffMsAfter } from '../../../base/lib/backoff.ts'
import { Limited } from '../../../base/lib/limited.ts'
import { type TierReport, totalOf } from '../../../services/tier/contract.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { Outdated } from './guard.ts'
import type { TierCalls } from './tier-calls.ts'
import { TieredReplica, type TieredReplicaOptions } from './tiered-replica.ts'

const AT_ONCE = 8
const SCAN_MS = 1000
const RETRY_MS = 200
const RETRY_MS_MAX = 10_000
const ERROR_LINE_MS = 10_000
/** A follower that gets no response from the store in this time copies from its leader. */
const CATCH_UP_MS = 2000

export interface TieringOptions extends Omit<TieredReplicaOptions, 'call' | 'marks'> {
  calls: TierCalls
  intervalMs: number
  wake: () => void
}

export class Tiering {
  readonly #options: TieringOptions & TieredReplicaOptions
  readonly #replicas = new WeakMap<PartitionLog, TieredReplica>()
  /** The leaders that wait for their claim, each with the function that lets it serve. */
  readonly #claims = new WeakMap<PartitionLog, { readonly leaderEpoch: number; readonly lead: () => void }>()
  readonly #rounds = new Map<TieredReplica, Promise<void>>()
  readonly #limited = new Limited(AT_ONCE)
  #isOpen = false
  #nextScanMs = 0
  #nextLineMs = 0
  #nextMarksMs = 0

  constructor(options: TieringOptions) {
    this.#options = { ...options, marks: new Set(), call: options.calls.within(Number.POSITIVE_INFINITY) }
  }

  get report(): TierReport {
    return totalOf(Array.from(this.#options.manager.tiered, (log) => this.#of(log).report))
  }

  open(): void {
    this.#isOpen = true
  }

  async close(): Promise<void> {
    this.#isOpen = false
    this.#options.calls.close()
    await Promise.all(this.#rounds.values())
  }

  /** `lead` is called once the log has all that the tier has, unless another leader epoch begins first. */
  claim(log: PartitionLog, lead: () => void): void {
    this.#claims.set(log, { leaderEpoch: log.partition.leaderEpoch, lead })
    this.#hurry(this.#of(log))
  }

  /** It never rejects: the replica's rounds report a store that fails. */
  catchUp(log: PartitionLog, highWatermark: number): Promise<void> {
    return this.#of(log)
      .catchUp(highWatermark, this.#options.calls.within(CATCH_UP_MS))
      .catch(() => undefined)
  }

  /** Removes the tier's records from `offset` on. The log must be a leader's. */
  discard(log: PartitionLog, offset: number): Promise<void> {
    return this.#of(log).discard(offset)
  }

  nextDeadlineMs(): number {
    return this.#isOpen && this.#options.manager.tiered.size > 0 ? this.#nextScanMs : Number.POSITIVE_INFINITY
  }

  run(nowMs: number): void {
    if (nowMs < this.nextDeadlineMs()) return
    const { manager, storage, intervalMs, call } = this.#options
    this.#nextScanMs = nowMs + Math.min(intervalMs, SCAN_MS)
    if (storage.isFull) call('shrinkCache').catch(() => undefined)
    if (nowMs >= this.#nextMarksMs) this.#readMarks()
    for (const log of manager.tiered) {
      const replica = this.#of(log)
      replica.waitedMs(nowMs)
      const isDue = nowMs >= replica.dueMs || (storage.isNearlyFull && replica.failures === 0)
      if (!isDue || this.#rounds.has(replica)) continue
      replica.dueMs = nowMs + intervalMs
      const round = this.#claims.has(log) ? this.#round(replica) : this.#limited.run(() => this.#round(replica))
      this.#rounds.set(
        replica,
        round.then(() => void this.#rounds.delete(replica)),
      )
    }
  }

  /** It never rejects: the rounds report a store that fails. */
  async #readMarks(): Promise<void> {
    const { call, clock, intervalMs, manager, marks } = this.#options
    this.#nextMarksMs = Number.POSITIVE_INFINITY
    const names = await call('marked').catch(() => [...marks])
    this.#options.marks = new Set(names)
    this.#nextMarksMs = clock.nowMs() + Math.max(intervalMs, SCAN_MS)
    if (names.some((name) => !marks.has(name))) for (const log of manager.tiered) this.#of(log).dueMs = 0
  }

  async #round(replica: TieredReplica): Promise<void> {
    const { clock, log: lines } = this.#options
    const { tier, identity } = replica.log
    const { topic, partition } = identity
    if (tier === null) return
    try {
      if (this.#isOpen && ((await this.#serveClaim(replica)) || (await replica.round()))) this.#hurry(replica)
      replica.failures = 0
      replica.problem = null
      tier.isFailing = false
    } catch (error) {
      replica.dueMs = clock.nowMs() + backoffMsAfter(replica.failures, RETRY_MS, RETRY_MS_MAX)
      if (error instanceof Outdated || !this.#isOpen || replica.log.isClosed) return
      // A single failure is usual when the leader changes.
      if (++replica.failures === 1) return
      replica.problem = (error as Error).message
      tier.isFailing = true
      if (clock.nowMs() < this.#nextLineMs) return
      this.#nextLineMs = clock.nowMs() + ERROR_LINE_MS
      lines.error({ topic, partition }, `tiered storage fails, and segments stay on disk: ${replica.problem}`)
    }
  }

  async #serveClaim(replica: TieredReplica): Promise<boolean> {
    const { log } = replica
    const claim = this.#claims.get(log)
    const isCurrent = () => claim?.leaderEpoch === log.partition.leaderEpoch
    if (isCurrent() && !log.config.tiering.isCleared) await replica.claim()
    if (this.#claims.get(log) === claim) this.#claims.delete(log)
    if (isCurrent()) claim!.lead()
    return claim !== undefined
  }

  #hurry(replica: TieredReplica): void {
    replica.dueMs = 0
    this.#nextScanMs = 0
    this.#options.wake()
  }

  #of(log: PartitionLog): TieredReplica {
    if (!this.#replicas.has(log)) this.#replicas.set(log, new TieredReplica(log, this.#options))
    return this.#replicas.get(log)!
  }
}
