// The goals for a healthy cluster: first traffic, and then the counts. Pure.
//
// Invariant: a move for traffic brings the loads closer to a band around their mean, and a move for counts takes them
// no further from it. So the two never undo each other.
import { areCountsUneven, type Counted, copyOf, evenCounts, handoverOf, meanOf } from './counts.ts'
import { LOAD_MOVE_MARGIN } from './disks.ts'
import type { Durations } from './durations.ts'
import type { Broker, Steps } from './layout.ts'
import type { Plan, TrackedPartition } from './plan.ts'

/** Moves begin when a broker is the first share away from the mean load, and end at the second. */
const STRAYED_SHARE = 0.2
const BAND_SHARE = 0.1
/** A move must narrow the gap between its brokers by more than the noise of its own load, and of theirs. */
const OWN_NOISE = 0.4
const MEAN_NOISE = 0.1
/**
 * This is the hysteresis: a changed layout must meet this share of each threshold, so it never rests where noise
 * crosses one.
 */
const NEW_LAYOUT_SHARE = 0.6
/**
 * Traffic constrains the moves for counts once a broker has the first rate, and causes moves once one has the second.
 */
const BUSY_BYTES_PER_SECOND = 250e3
const MOVING_BYTES_PER_SECOND = 1e6
/** A partition stays for this many times `millrace.balance.imbalance.ms`. */
const REST_FACTOR = 6
/** A cluster that was busy this recently keeps the layout for its traffic, as over a weekend. */
const LULL_MS = 72 * 3_600_000

export class LoadGoals {
  readonly #durations: Durations
  #busyMs = Number.NEGATIVE_INFINITY
  #plan!: Plan
  #mean = 0
  #thresholdShare = 1

  constructor(durations: Durations) {
    this.#durations = durations
  }

  *run(plan: Plan): Steps {
    const { open, nowMs, settings } = plan
    this.#plan = plan
    this.#mean = meanOf(plan, 'load')
    this.#thresholdShare = this.#isLayoutNew() ? NEW_LAYOUT_SHARE : 1
    const loadMax = Math.max(...open.map(({ load }) => load))
    if (loadMax >= BUSY_BYTES_PER_SECOND) this.#busyMs = nowMs
    const strayed = new Set(
      open.filter((broker) => loadMax >= this.#thresholdShare * MOVING_BYTES_PER_SECOND && this.#hasStrayed(broker)),
    )
    const isSettled = () => plan.moves.length === 0 && plan.advancing.length === 0
    if (settings.movesLeaders) yield* this.#evenTraffic(strayed, 'leaderCount')
    if (yield* this.#areCountsDue()) {
      yield* this.#evenCounts('replicaCount')
      if (settings.movesLeaders && isSettled()) yield* this.#evenCounts('leaderCount')
    }
    // A leadership may do the same without a copy, once its broker can take it.
    if (isSettled() && open.every(({ takesLeaders }) => takesLeaders)) yield* this.#evenTraffic(strayed, 'replicaCount')
    if (strayed.size > 0) yield* plan.each((partition) => this.#noteIfHot(partition))
  }

  /** Whether moving this load leaves the two brokers no further from the band. */
  keepsTrafficEven(load: number, from: Broker, to: Broker): boolean {
    const excessOf = (each: number) => Math.max(0, Math.abs(each - this.#mean) - BAND_SHARE * this.#mean) ** 2
    return (
      !this.#isBusy ||
      load < 1 ||
      excessOf(from.load - load) + excessOf(to.load + load) <= excessOf(from.load) + excessOf(to.load)
    )
  }

  get #isBusy(): boolean {
    return this.#busyMs === this.#plan.nowMs
  }

  #isLayoutNew(): boolean {
    const { open, settings } = this.#plan
    const shape = open.map((each) => [
      each.id,
      each.replicaCount,
      each.leaderCount,
      each.takesReplicas,
      each.hasRoom(0, settings.diskShare - LOAD_MOVE_MARGIN),
    ])
    return this.#durations.holds(`shape ${settings.movesLeaders} ${shape}`) <= (REST_FACTOR + 2) * settings.imbalanceMs
  }

  /**
   * In a busy cluster only a change of the layout makes them due. Otherwise each drift of the traffic would let a move
   * through.
   */
  *#areCountsDue(): Steps<boolean> {
    const { open, nowMs, settings } = this.#plan
    const plannedMs = this.#durations.held('counts')
    const wasBusy = nowMs - this.#busyMs < LULL_MS
    if (plannedMs >= settings.imbalanceMs) return true
    if (wasBusy && !this.#isBusy && open.every(({ replicaCount }) => replicaCount > 0)) return false
    return (this.#thresholdShare < 1 || !wasBusy || plannedMs >= 0) && (yield* areCountsUneven(this.#plan))
  }

  #hasStrayed({ id, load }: Broker): boolean {
    const { imbalanceMs } = this.#plan.settings
    const condition = `${load > this.#mean ? 'above' : 'below'} ${id}`
    const share =
      this.#thresholdShare < 1 && this.#durations.held(condition) >= imbalanceMs
        ? BAND_SHARE
        : this.#thresholdShare * STRAYED_SHARE
    return Math.abs(load - this.#mean) > share * this.#mean && this.#durations.holds(condition) >= imbalanceMs
  }

  *#evenTraffic(strayed: ReadonlySet<Broker>, moved: Counted): Steps {
    if (strayed.size === 0) return
    const plan = this.#plan
    const mean = this.#mean
    const isCopy = moved === 'replicaCount'
    const restedMs = plan.nowMs - REST_FACTOR * plan.settings.imbalanceMs
    const isAbove = (broker: Broker) => strayed.has(broker) && broker.load > (1 + BAND_SHARE) * mean
    const isBelow = (broker: Broker) => strayed.has(broker) && broker.load < (1 - BAND_SHARE) * mean
    const reasons = new Map(
      Array.from(strayed, (each) => [
        each,
        `broker ${each.id} has ${Math.round((100 * each.load) / mean)} % of the mean traffic`,
      ]),
    )
    const rankOf = ({ load }: Broker) => load
    const rested = yield* plan.heaviestFirst((each) =>
      (isCopy ? each.copiedMs : each.handedOverMs) <= restedMs ? each.inRate + each.leaderLoad : 0,
    )
    yield* plan.each((partition) => {
      const fits = (from: Broker, to: Broker) => {
        if (!isAbove(from) && !isBelow(to)) return false
        // A layout at rest is not disturbed for two brokers on the same side of the mean.
        if (this.#thresholdShare === 1 && (from.load < mean || to.load > mean)) return false
        const load = isCopy ? partition.loadOn(from) : partition.leaderLoad
        // A partition with far less than the usual traffic is not worth its move.
        if (load < (this.#thresholdShare * MEAN_NOISE * mean) / Math.max(1, from.replicaCount)) return false
        const noise = OWN_NOISE * load + MEAN_NOISE * Math.max(mean, from.load + to.load - mean)
        return from.load - to.load > load + this.#thresholdShare * noise && (!isCopy || this.#takes(to, partition))
      }
      const [from, to] = (isCopy ? copyOf(plan, partition, rankOf, fits) : handoverOf(partition, rankOf, fits)) ?? []
      if (from === undefined || to === undefined) return
      const reason = reasons.get(isAbove(from) ? from : to)!
      if (isCopy) plan.reassign(partition, partition.replacing(from, to), 'traffic', reason)
      else plan.handOver(partition, to, 'traffic', reason)
    }, rested)
  }

  *#evenCounts(counted: Counted): Steps {
    const plan = this.#plan
    const isCopy = counted === 'replicaCount'
    const restedMs = plan.nowMs - REST_FACTOR * plan.settings.imbalanceMs
    yield* evenCounts(plan, counted, {
      allows: (partition, from, to) =>
        isCopy
          ? partition.copiedMs <= restedMs &&
            this.#takes(to, partition) &&
            this.keepsTrafficEven(partition.loadOn(from), from, to)
          : partition.handedOverMs <= restedMs && this.keepsTrafficEven(partition.leaderLoad, from, to),
      move(partition, replicas, from, to) {
        const reason = `broker ${to.id} has fewer ${isCopy ? 'replicas' : 'leaders'} than broker ${from.id}`
        if (isCopy) plan.reassign(partition, replicas, 'counts', reason)
        else plan.handOver(partition, to, 'counts', reason)
      },
    })
  }

  #takes(broker: Broker, { sizeBytes }: TrackedPartition): boolean {
    const share = this.#plan.settings.diskShare - LOAD_MOVE_MARGIN
    if (broker.hasRoom(sizeBytes, share)) return true
    this.#plan.notices.add(`evening out fills no disk of broker ${broker.id} beyond ${Math.round(100 * share)} %`)
    return false
  }

  #noteIfHot({ name, topic, inRate, leaderLoad }: TrackedPartition): void {
    if (inRate + leaderLoad > (1 + STRAYED_SHARE) * this.#mean)
      this.#plan.notices.add(
        `${name} alone has more traffic than a broker's share, and cannot be split: see millrace topic hot ${topic}`,
      )
  }
}
