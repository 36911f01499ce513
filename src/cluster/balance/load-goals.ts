// The two goals that even out a healthy cluster: `traffic`, which evens out the bytes per second of the brokers, and
// `counts`, which evens out their numbers of replicas and leaders. Pure. The `Planner` runs them last, and only in a
// round in which no other goal has planned a move.
//
// The main difficulty is knowing when to stop moving. Traffic is noisy and follows the time of day, so there is
// always a layout that would have been slightly better in the last minute, and each move costs an election or a copy.
// The obvious design computes the best layout from the latest rates and moves towards it. It would never come to rest.
// These goals work like a thermostat instead:
//
//   - Nothing moves for traffic until a broker has strayed, which means that its load has been far from the mean for
//     `millrace.balance.imbalance.ms`. Moves are then planned until it is within a narrower band around the mean.
//   - A move must gain more than noise could explain, and the partition then stays where it is for a while.
//   - A layout that has just changed is held to stricter thresholds. So the cluster comes to rest well inside the usual
//     ones, and not just below them, where noise would push it over some hours later.
//   - Leaderships move before replicas, because they need no copy.
//
// Traffic alone would not do, because it says nothing about idle partitions, and would leave a new broker of a quiet
// cluster empty. Counts alone would not do either, because one broker can lead all the busy partitions at even counts.
//
// Invariant: a move for traffic brings two loads closer together, and in a busy cluster a move for counts takes them no
// further from the band. So the two goals do not undo each other's moves.
//
// The numbers below were chosen, not measured, and each comment says what its number trades off. Their test is
// `npm run sim -- --balance`: with rates that vary by up to 5 % from report to report, a cluster must come to rest, and
// then move nothing for a day that includes eight almost idle hours.
import { assert } from '../../base/lib/assert.ts'
import { HOUR_MS } from '../../base/lib/units.ts'
import { areCountsUneven, type CountField, evenCounts, meanOf } from './counts.ts'
import { LOAD_MOVE_MARGIN } from './disks.ts'
import { conditions, type Durations } from './durations.ts'
import type { Broker } from './layout.ts'
import { pickLeaderMove, pickReplicaMove } from './pick-move.ts'
import type { Plan, TrackedPartition } from './plan.ts'
import type { Steps } from './steps.ts'

/**
 * A broker strays when its load differs from the mean by more than this share of the mean. The manual promises this
 * figure. A lower one would use the brokers more evenly, and would answer ordinary swings of traffic with moves.
 */
const STRAYED_SHARE = 0.2

/**
 * The band reaches this share of the mean to either side of it, and moves for a strayed broker end there. It is half of
 * `STRAYED_SHARE`, so a corrected broker has to drift a long way before it strays again. Aiming at the mean itself
 * would take more moves, for a precision that the next swing of traffic would erase.
 */
const BAND_SHARE = 0.1

/**
 * A move must still be an improvement if the rates behind it are somewhat wrong. The load that moves may be wrong by
 * the first share, and the loads of the two brokers by the second. The first is larger because one partition varies
 * more than the sum of many. Larger shares leave more imbalance uncorrected. With both at zero, some simulated clusters
 * never come to rest.
 */
const PARTITION_NOISE_SHARE = 0.4
const BROKER_NOISE_SHARE = 0.1

/**
 * While the layout is new, the thresholds for traffic are multiplied by this, so a broker strays at 12 % instead of
 * 20 %. The factor has to stay above `BAND_SHARE / STRAYED_SHARE`, or a broker could stray inside the band. Closer to
 * 1, it leaves less room for noise between the layout at rest and the usual thresholds. It is a precaution: the noise
 * of the simulation is mild enough that its first hundred seeds also pass with a factor of almost 1.
 */
const NEW_LAYOUT_FACTOR = 0.6

/**
 * Traffic causes moves only if some broker has this load. Shares of the mean say little in an almost idle cluster,
 * where one console consumer can double a load, and no broker is short of capacity at such a rate.
 */
const MOVING_BYTES_PER_SECOND = 1e6

/**
 * The cluster is busy if some broker has this load, and moves for counts must then respect the traffic. It lies well
 * below the rate at which traffic causes moves, also for a new layout. With one threshold for both, moves for counts
 * just below it could create an imbalance that the next small rise of the traffic would have to undo.
 */
export const BUSY_BYTES_PER_SECOND = 250e3

/**
 * After a move for traffic, a partition makes no other move of that kind for this many times
 * `millrace.balance.imbalance.ms`, which is 30 minutes by default. This limits how often a partition with erratic
 * traffic disturbs its clients. The price is that a bad move stands for that long.
 */
const COOLDOWN_FACTOR = 6

/**
 * A layout is new for this many times `millrace.balance.imbalance.ms`, which is 40 minutes by default. That outlasts
 * the cooldown and one more wait, so the partitions that have just moved can be corrected under the stricter
 * thresholds.
 */
const NEW_LAYOUT_DURATION_FACTOR = COOLDOWN_FACTOR + 2

/**
 * A cluster that is idle, but was busy this recently, is in a lull, and keeps its layout. Otherwise each night would
 * arrange it for counts, and each morning for traffic again; most simulated clusters fail their quiet day without this.
 * Three days cover a weekend. The price is that a cluster that has gone quiet for good keeps uneven counts that long.
 */
const LULL_MS = 72 * HOUR_MS

/** The two goals begin a round with these facts about the cluster. Planned moves do not change them. */
interface LoadRound {
  readonly plan: Plan
  /** This is the mean load of the open brokers. */
  readonly meanLoad: number
  readonly isBusy: boolean
  readonly isLayoutNew: boolean
  /** The thresholds for traffic are multiplied by this: `NEW_LAYOUT_FACTOR` for a new layout, and otherwise 1. */
  readonly thresholdFactor: number
  /** A partition that has moved for its traffic after this time is still in its cooldown. */
  readonly cooldownCutoffMs: number
}

export class LoadGoals {
  readonly #durations: Durations
  #lastBusyMs = Number.NEGATIVE_INFINITY

  constructor(durations: Durations) {
    this.#durations = durations
  }

  /** Adds the moves of both goals to the plan. */
  *run(plan: Plan): Steps {
    const { openBrokers, settings } = plan
    const highestLoad = Math.max(...openBrokers.map(({ load }) => load))
    const round = this.#beginRound(plan, highestLoad)

    const hasEnoughTraffic = highestLoad >= round.thresholdFactor * MOVING_BYTES_PER_SECOND
    const strayed = new Set(hasEnoughTraffic ? openBrokers.filter((broker) => this.#hasStrayed(round, broker)) : [])
    const isNothingMoving = () => plan.moves.length === 0 && plan.copyingMoves.length === 0

    if (settings.hasAutoLeaderRebalance) yield* evenTraffic(round, strayed, 'leader')

    if (yield* this.#areCountsDue(round)) {
      yield* this.#evenCounts(round, 'replicaCount')
      // Leaders are evened out once the replicas are in place, because only an in-sync replica can take one.
      if (settings.hasAutoLeaderRebalance && isNothingMoving()) yield* this.#evenCounts(round, 'leaderCount')
    }

    // Copying a replica for its traffic is the last resort. While some broker cannot take leaderships yet, the copy
    // waits, because a leadership may soon achieve the same for free.
    if (isNothingMoving() && openBrokers.every(({ takesLeaders }) => takesLeaders)) {
      yield* evenTraffic(round, strayed, 'replica')
    }

    if (strayed.size > 0) yield* plan.forEachPartition((partition) => noteIfHot(round, partition))
  }

  /**
   * Returns whether a move for counts may shift `movedLoad` from `source` to `target`. In a busy cluster it may if the
   * two brokers end up no further outside the band. The distances are squared, so that one large excess counts as worse
   * than two small ones.
   */
  keepsTrafficEven({ isBusy, meanLoad }: LoadRound, movedLoad: number, source: Broker, target: Broker): boolean {
    // The smoothed rate of an idle partition approaches zero without reaching it, so less than a byte counts as none.
    if (!isBusy || movedLoad < 1) return true

    const squaredExcessOf = (load: number) => Math.max(0, Math.abs(load - meanLoad) - BAND_SHARE * meanLoad) ** 2
    const excessBefore = squaredExcessOf(source.load) + squaredExcessOf(target.load)
    const excessAfter = squaredExcessOf(source.load - movedLoad) + squaredExcessOf(target.load + movedLoad)
    return excessAfter <= excessBefore
  }

  #beginRound(plan: Plan, highestLoad: number): LoadRound {
    const { nowMs, settings } = plan
    if (highestLoad >= BUSY_BYTES_PER_SECOND) this.#lastBusyMs = nowMs

    const isLayoutNew = this.#isLayoutNew(plan)
    return {
      plan,
      meanLoad: meanOf(plan, 'load'),
      isBusy: this.#lastBusyMs === nowMs,
      isLayoutNew,
      thresholdFactor: isLayoutNew ? NEW_LAYOUT_FACTOR : 1,
      cooldownCutoffMs: nowMs - COOLDOWN_FACTOR * settings.imbalanceMs,
    }
  }

  /**
   * The condition's name is a summary of the layout, so any change to the summary starts a new duration. So does a new
   * controller, or a round in which these goals did not run.
   */
  #isLayoutNew({ openBrokers, settings }: Plan): boolean {
    const brokerSummaries = openBrokers.map((broker) => {
      const { id, replicaCount, leaderCount, takesReplicas } = broker
      const hasRoom = broker.hasRoom(0, settings.diskShare - LOAD_MOVE_MARGIN)
      return `${id},${replicaCount},${leaderCount},${takesReplicas},${hasRoom}`
    })

    const unchangedMs = this.#durations.observe(`shape ${settings.hasAutoLeaderRebalance} ${brokerSummaries.join()}`)
    return unchangedMs <= NEW_LAYOUT_DURATION_FACTOR * settings.imbalanceMs
  }

  /** Returns whether the broker's load has been too far from the mean, on the same side of it, for long enough. */
  #hasStrayed({ plan, meanLoad, isLayoutNew, thresholdFactor }: LoadRound, { id, load }: Broker): boolean {
    const { imbalanceMs } = plan.settings
    const condition = `${load > meanLoad ? 'above' : 'below'} ${id}`

    // A correction can take several rounds. While it keeps the layout new, the broker stays strayed until it is in the
    // band.
    const isBeingCorrected = isLayoutNew && this.#durations.ageMs(condition) >= imbalanceMs
    const toleratedShare = isBeingCorrected ? BAND_SHARE : thresholdFactor * STRAYED_SHARE

    const isFarFromMean = Math.abs(load - meanLoad) > toleratedShare * meanLoad
    return isFarFromMean && this.#durations.observe(condition) >= imbalanceMs
  }

  /** Returns whether to plan moves for counts. They still wait for `millrace.balance.imbalance.ms` in schedule.ts. */
  *#areCountsDue({ plan, isBusy, isLayoutNew }: LoadRound): Steps<boolean> {
    const { openBrokers, nowMs, settings } = plan

    // Once the wait is over, the goal goes on until it finds no move, and not just until the counts are tolerable.
    const condition = conditions.goalHasMoves('counts')
    if (this.#durations.ageMs(condition) >= settings.imbalanceMs) return true

    // In a lull the rates do not show which moves would spoil the traffic. Only an empty broker is worth that risk.
    const wasBusyLately = nowMs - this.#lastBusyMs < LULL_MS
    const isLull = wasBusyLately && !isBusy
    if (isLull && openBrokers.every(({ replicaCount }) => replicaCount > 0)) return false

    // A busy cluster may rest with uneven counts, because its traffic forbids the remaining moves. Each drift of the
    // traffic would allow one of them, so only a change of the layout starts the goal again.
    const isBusyAndAtRest = wasBusyLately && !isLayoutNew && !this.#durations.heldLastRound(condition)
    if (isBusyAndAtRest) return false

    return yield* areCountsUneven(plan)
  }

  *#evenCounts(round: LoadRound, field: CountField): Steps {
    const { plan, cooldownCutoffMs } = round

    if (field === 'replicaCount') {
      yield* evenCounts(plan, field, {
        allows: (partition, source, target) =>
          partition.replicaMovedMs <= cooldownCutoffMs &&
          checkRoom(plan, target, partition) &&
          this.keepsTrafficEven(round, partition.loadOn(source), source, target),
        move(partition, replicas, source, target) {
          const reason = `broker ${target.id} has fewer replicas than broker ${source.id}`
          plan.reassign(partition, replicas, 'counts', reason)
        },
      })
    } else {
      yield* evenCounts(plan, field, {
        allows: (partition, source, target) =>
          partition.leaderMovedMs <= cooldownCutoffMs &&
          this.keepsTrafficEven(round, partition.leaderLoad, source, target),
        move(partition, _replicas, source, target) {
          const reason = `broker ${target.id} has fewer leaders than broker ${source.id}`
          plan.changePreferredLeader(partition, target, 'counts', reason)
        },
      })
    }
  }
}

/**
 * Moves leaderships or replicas off the strayed brokers above the band, and onto those below it. The busiest partitions
 * are tried first, so that few moves are needed. Each move changes the loads that the next one sees.
 */
function* evenTraffic(round: LoadRound, strayed: ReadonlySet<Broker>, kind: 'leader' | 'replica'): Steps {
  if (strayed.size === 0) return

  const { plan, meanLoad, cooldownCutoffMs } = round
  const movesReplicas = kind === 'replica'
  const isAboveBand = (broker: Broker) => strayed.has(broker) && broker.load > (1 + BAND_SHARE) * meanLoad
  const isBelowBand = (broker: Broker) => strayed.has(broker) && broker.load < (1 - BAND_SHARE) * meanLoad
  const rankByLoad = ({ load }: Broker) => load

  // The reasons are worded now, so that they give the loads from before these moves.
  const reasons = new Map<Broker, string>()
  for (const broker of strayed) {
    reasons.set(broker, `broker ${broker.id} has ${Math.round((100 * broker.load) / meanLoad)} % of the mean traffic`)
  }

  const busiestFirst = yield* plan.heaviestFirst((partition) => {
    const lastMovedMs = movesReplicas ? partition.replicaMovedMs : partition.leaderMovedMs
    return lastMovedMs <= cooldownCutoffMs ? partition.inRate + partition.leaderLoad : 0
  })

  yield* plan.forEachPartition((partition) => {
    const accepts = (source: Broker, target: Broker) => {
      if (!isAboveBand(source) && !isBelowBand(target)) return false
      const movedLoad = movesReplicas ? partition.loadOn(source) : partition.leaderLoad
      if (!isWorthMoving(round, movedLoad, source, target)) return false
      return !movesReplicas || checkRoom(plan, target, partition)
    }
    const pair = movesReplicas
      ? pickReplicaMove(plan, partition, rankByLoad, accepts)
      : pickLeaderMove(partition, rankByLoad, accepts)
    if (pair === null) return

    const [source, target] = pair
    const reason = reasons.get(isAboveBand(source) ? source : target)
    assert(reason !== undefined, 'a move for traffic has a strayed broker at one end')
    if (movesReplicas) plan.reassign(partition, partition.replacing(source, target), 'traffic', reason)
    else plan.changePreferredLeader(partition, target, 'traffic', reason)
  }, busiestFirst)
}

/** Returns whether shifting `movedLoad` from `source` to `target` evens out their traffic by more than noise. */
function isWorthMoving(round: LoadRound, movedLoad: number, source: Broker, target: Broker): boolean {
  const { meanLoad, isLayoutNew, thresholdFactor } = round

  // A layout at rest is not disturbed for a move between two brokers on the same side of the mean.
  const areOnSameSide = source.load < meanLoad || target.load > meanLoad
  if (!isLayoutNew && areOnSameSide) return false

  // If moving all of the source's replicas at this load would stay within the noise, moving one is pointless.
  const movedLoadMin = (thresholdFactor * BROKER_NOISE_SHARE * meanLoad) / Math.max(1, source.replicaCount)
  if (movedLoad < movedLoadMin) return false

  // The move turns the gap into |gap - 2 * movedLoad|, which is smaller only if the gap exceeds the moved load. The
  // noise comes on top of that. It is larger for two brokers whose average load is above the mean.
  const gap = source.load - target.load
  const brokerLoad = Math.max(meanLoad, source.load + target.load - meanLoad)
  const noise = PARTITION_NOISE_SHARE * movedLoad + BROKER_NOISE_SHARE * brokerLoad
  return gap > movedLoad + thresholdFactor * noise
}

/** Returns whether evening out may put the partition on the target's disks. If not, it adds a notice that says why. */
function checkRoom(plan: Plan, target: Broker, { sizeBytes }: TrackedPartition): boolean {
  const usedShareMax = plan.settings.diskShare - LOAD_MOVE_MARGIN
  if (target.hasRoom(sizeBytes, usedShareMax)) return true

  plan.notices.add(`evening out fills no disk of broker ${target.id} beyond ${Math.round(100 * usedShareMax)} %`)
  return false
}

/** A partition is hot if it alone makes its leader stray. No move can fix that, so the operator is told. */
function noteIfHot({ plan, meanLoad }: LoadRound, { name, topic, inRate, leaderLoad }: TrackedPartition): void {
  const isHot = inRate + leaderLoad > (1 + STRAYED_SHARE) * meanLoad
  if (!isHot) return

  plan.notices.add(
    `${name} alone has more traffic than a broker's share, and cannot be split: see millrace topic hot ${topic}`,
  )
}
