// Decides which broker the controller marks as slow, and when the mark is removed. Pure. The `Planner` holds one
// instance, and `BalanceDriver` calls it for each heartbeat, and submits the changes of the mark.
//
// With acks=all every in-sync replica has to fsync a record, so one broker with a failing disk delays all producers
// whose partitions it replicates. Kafka's own rule does not help soon: a follower leaves the ISR only after
// `replica.lag.time.max.ms`, and never if it is slow but keeps catching up. A marked broker loses its leaderships, and
// the leaders drop it from each ISR that can spare it.
//
// This file does not measure anything. Leaders compare their replicas (replication/lag-sampler.ts), and name a slow one
// in their heartbeats, which is called a report here. Brokers do not judge themselves, because a frozen or cut-off
// broker could not say so. One report is enough for the mark, because the leader has already waited out short stalls,
// and producers are waiting in the meantime.
//
// Removing the mark is the harder decision. Leaders go on watching a marked broker, but it has less work, so it may
// look healthy only because it is marked. Removing the mark as soon as the reports stop would make it flap, with
// elections and a stall each time. Keeping the mark until an operator removes it would leave partitions short of an
// in-sync replica after every hiccup. So the broker must go unreported for a backoff, which is short at first, and
// doubles with each relapse.
//
// A broker that freezes for longer than its session is fenced, which ends its mark before it has recovered. It may be
// reported again as it returns. That is still the same fault, so it gets the same backoff and not a doubled one.
//
// Invariant: at most one broker is marked. The mark trades an in-sync replica for latency, and that must not spread
// over the cluster when many brokers are slow for a common cause.
//
// The mark is in the metadata, but the backoff is not. A new controller begins with the shortest.

import { nextBackoffMs } from '../../base/lib/backoff.ts'
import { NO_BROKER } from '../../base/model/ids.ts'
import { slowBrokerOf } from '../metadata/balance-state.ts'
import type { MetadataImage } from '../metadata/image.ts'

/**
 * This is the backoff of a broker that has not been slow lately. It was chosen, not measured. It spans five heartbeats
 * at the default interval, so a few late ones do not end the mark, and a single stall costs an in-sync replica only
 * briefly.
 */
const BACKOFF_MS_MIN = 10_000

/**
 * The backoff reaches this limit with the sixth relapse. It was chosen, not measured. A broker that stays faulty stalls
 * the producers at most once in this time, and one that has been repaired waits at most this long.
 */
const BACKOFF_MS_MAX = 600_000

/**
 * A broker relapses if it is slow again within this time after its mark was removed. It was chosen, not measured. A
 * longer time would catch faults that recur more rarely, and would also hold unrelated stalls against a broker.
 */
const RELAPSE_MS = 1_800_000

/**
 * A marked broker that has gone unreported for this long gives up the mark to a broker that is slow now. Otherwise a
 * recovered broker could occupy the only mark for its whole backoff. Leaders repeat a report in every heartbeat while
 * it holds, and this is two heartbeats at the default `broker.heartbeat.interval.ms`.
 */
const RECOVERED_MS = 4000

/** The last time that a broker's mark was removed. */
interface MarkRemoval {
  readonly removedMs: number
  /** This was the backoff of the mark. */
  readonly backoffMs: number
  /** The mark has ended because the broker was fenced, and not because it had recovered. */
  readonly wasFenced: boolean
  /** The broker was first seen alive after the removal at this time. It is null until then. */
  returnedMs: number | null
}

export class SlowBroker {
  readonly #image: MetadataImage
  readonly #startedMs: number
  /** Both maps are keyed by broker id. */
  readonly #lastReportedMs = new Map<number, number>()
  readonly #lastRemovals = new Map<number, MarkRemoval>()
  /** These brokers cannot reach some peer. That explains their lag, and only the leaders concerned do without them. */
  readonly #cutOffIds = new Set<number>()
  /** This is the backoff of the marked broker. */
  #backoffMs = BACKOFF_MS_MIN

  constructor(image: MetadataImage, nowMs: number) {
    this.#image = image
    this.#startedMs = nowMs
  }

  setCutOff(brokerId: number, isCutOff: boolean): void {
    if (isCutOff) this.#cutOffIds.add(brokerId)
    else if (this.#cutOffIds.delete(brokerId)) this.#lastReportedMs.delete(brokerId)
  }

  /**
   * Records that a leader has reported this broker, and returns whether it should be marked now, in place of any other.
   * It must be called for every heartbeat, with `NO_BROKER` if that has no report, to notice when a broker returns.
   */
  onReported(brokerId: number, nowMs: number): boolean {
    this.#recordReturns(nowMs)
    if (!this.#image.brokers.isAlive(brokerId) || this.#cutOffIds.has(brokerId)) return false
    this.#lastReportedMs.set(brokerId, nowMs)

    const markedId = slowBrokerOf(this.#image)
    if (markedId !== NO_BROKER) {
      if (this.#isAliveAndReportedWithin(markedId, RECOVERED_MS, nowMs)) return false
      this.#recordRemoval(markedId, nowMs)
    }

    this.#backoffMs = this.#backoffMsOfNewMark(brokerId, nowMs)
    return true
  }

  /**
   * Returns whether the mark should be removed now, and if so records the removal. A fenced broker loses the mark at
   * once, because it delays nobody, and another broker may need the mark.
   */
  hasEnded(nowMs: number): boolean {
    const markedId = slowBrokerOf(this.#image)
    if (this.#isAliveAndReportedWithin(markedId, this.#backoffMs, nowMs)) return false

    this.#recordRemoval(markedId, nowMs)
    return true
  }

  /** Returns the live brokers that have been reported within the shortest backoff, whether they are marked or not. */
  recentlyReportedIds(nowMs: number): number[] {
    const reportedIds = [...this.#lastReportedMs.keys()]
    return reportedIds.filter((id) => this.#isAliveAndReportedWithin(id, BACKOFF_MS_MIN, nowMs))
  }

  #isAliveAndReportedWithin(brokerId: number, windowMs: number, nowMs: number): boolean {
    if (this.#cutOffIds.has(brokerId)) return false
    // A broker that an earlier controller has marked counts as reported when this one took over.
    const reportedMs = this.#lastReportedMs.get(brokerId) ?? this.#startedMs
    return this.#image.brokers.isAlive(brokerId) && nowMs - reportedMs < windowMs
  }

  #backoffMsOfNewMark(brokerId: number, nowMs: number): number {
    const removal = this.#lastRemovals.get(brokerId)
    if (removal === undefined || nowMs - removal.removedMs >= RELAPSE_MS) return BACKOFF_MS_MIN

    const { backoffMs, wasFenced, returnedMs } = removal
    const isSameFault = wasFenced && nowMs - (returnedMs ?? nowMs) < BACKOFF_MS_MIN
    return isSameFault ? backoffMs : nextBackoffMs(backoffMs, BACKOFF_MS_MAX)
  }

  #recordRemoval(brokerId: number, nowMs: number): void {
    const wasFenced = !this.#image.brokers.isAlive(brokerId)
    this.#lastRemovals.set(brokerId, { removedMs: nowMs, backoffMs: this.#backoffMs, wasFenced, returnedMs: null })
  }

  #recordReturns(nowMs: number): void {
    for (const [brokerId, removal] of this.#lastRemovals) {
      if (this.#image.brokers.isAlive(brokerId)) removal.returnedMs ??= nowMs
    }
  }
}
