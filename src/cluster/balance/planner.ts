// The planner decides which replicas and leaderships should move. It takes the metadata, the brokers' heartbeats and
// the time, and returns a command for the controller and a report for the operator. This file gives the order of the
// steps and of the goals, each of which has a file of its own. A goal is one reason to move, such as a lost broker.
//
// Pure. `BalanceDriver` creates a planner when its node becomes the active controller, and calls `round` again and
// again on the control thread.
//
// Each round plans from scratch, and no queue of moves is kept. A stored plan would go stale with every failure or
// operator's command, and would have to be handed to the next controller. As it is, a new controller finds the running
// moves in the metadata and continues. Only its waits and its measurements begin again.

import type { BalanceReport } from '../../base/wire/generated/46-list-partition-reassignments.ts'
import type { CommandOf } from '../controller/commands.ts'
import { avoidanceOf, type BalanceSettings } from '../metadata/balance-state.ts'
import type { MetadataImage } from '../metadata/image.ts'
import { type BrokerReadiness, BrokerStates, type Heartbeat } from './broker-states.ts'
import { commandOf, storedNoteNames } from './command.ts'
import { relieveDisks } from './disks.ts'
import { Durations } from './durations.ts'
import { Leaderships } from './leaderships.ts'
import { LoadGoals } from './load-goals.ts'
import { ProgressTracker } from './move-progress.ts'
import type { BalancerMove, Plan } from './plan.ts'
import { spreadOverRacks } from './racks.ts'
import { detectWideOutage, emptyLeaving, rebuildLost } from './repairs.ts'
import { brokerRowsOf, reportOf } from './report.ts'
import { reviewRunningMoves } from './running-moves.ts'
import { scheduleMoves } from './schedule.ts'
import { SlowBroker } from './slow-broker.ts'
import type { Steps } from './steps.ts'
import { Survey } from './survey.ts'

/** The result of one round. */
export interface Round {
  readonly command: CommandOf<'apply-moves'>
  /** These are the moves of the command, in the same order. The controller may still refuse some of them. */
  readonly begun: readonly BalancerMove[]
  readonly report: BalanceReport
  /** This has the leaving brokers that have no replica left, and for how long each has had none. */
  readonly emptyForMs: ReadonlyMap<number, number>
}

export class Planner {
  /** The driver calls this directly, because the marking of a slow broker does not wait for a round. */
  readonly slow: SlowBroker
  readonly #image: MetadataImage
  readonly #survey: Survey
  readonly #brokerStates: BrokerStates
  readonly #durations = new Durations()
  readonly #leaderships = new Leaderships(this.#durations)
  readonly #loadGoals = new LoadGoals(this.#durations)
  readonly #progress = new ProgressTracker()
  /** By broker, this is the time until which its leader lease is recalled for an operator's election. */
  readonly #recalledUntilMs = new Map<number, number>()

  /** The image is the controller's live one. It changes between rounds, and also between the steps of a round. */
  constructor(image: MetadataImage, nowMs: number) {
    this.#image = image
    this.#survey = new Survey(image)
    this.#brokerStates = new BrokerStates(image, this.#survey, this.#durations)
    this.slow = new SlowBroker(image, nowMs)
  }

  onHeartbeat(heartbeat: Heartbeat, nowMs: number): void {
    this.#brokerStates.onHeartbeat(heartbeat, nowMs)
  }

  /** Has the rounds until `untilMs` ask these brokers to give up their leader leases. */
  recallLeases(brokerIds: readonly number[], untilMs: number): void {
    for (const id of brokerIds) this.#recalledUntilMs.set(id, untilMs)
  }

  /**
   * Returns the restraint, which is the reason why the balancer may not move anything unasked, or null if it may. What
   * an operator has asked for, such as draining or removing a broker, goes on under a restraint.
   */
  restraint({ mode, paused }: BalanceSettings): string | null {
    if (mode !== 'auto') return `millrace.balance.mode is ${mode}`
    if (paused === 'all') return 'it is paused until millrace cluster balance resume'
    return this.#brokerStates.incompatibility
  }

  /**
   * Returns whether there is work that needs rounds even in mode `off`: a broker that is avoided or has to get its
   * leaderships back, or a reassignment that the balancer has begun.
   */
  get hasWorkWhileOff(): boolean {
    const image = this.#image
    if (this.#leaderships.hasDisplacedBrokers || storedNoteNames(image).length > 0) return true
    return [...image.brokers.all()].some(({ id }) => avoidanceOf(image, id) !== null)
  }

  /**
   * Plans one round. `nowMs` comes from this process's monotonic clock, and means nothing to the next controller. So
   * the start of a move is stored as `wallMs`.
   */
  *round(settings: BalanceSettings, nowMs: number, wallMs: number): Steps<Round> {
    this.#durations.beginRound(nowMs)
    this.#brokerStates.forgetSilentBrokers(nowMs)

    const plan = yield* this.#survey.buildPlan(settings, nowMs)
    const readiness = this.#brokerStates.assess(plan)
    const brokerRows = yield* brokerRowsOf(plan, this.#survey, readiness)

    const restraint = this.restraint(settings)
    yield* this.#runGoals(plan, readiness, restraint)
    this.#progress.update(plan, this.#survey.reports, wallMs)
    this.#noteUnmarkedSlowBrokers(plan)

    const schedule = yield* scheduleMoves(plan, this.#durations, this.#survey, restraint)
    this.#addOperatorsRecalls(schedule.recalledIds, nowMs)

    const emptiedRows = brokerRows.filter(({ state, replicaCount }) => state === 'leaving' && replicaCount === 0)
    return {
      command: commandOf(plan, schedule, readiness, restraint, wallMs),
      begun: schedule.begun,
      report: reportOf(plan, { brokerRows, restraint, schedule, progress: this.#progress }),
      emptyForMs: new Map(emptiedRows.map(({ id }) => [id, this.#durations.observe(`emptied ${id}`)])),
    }
  }

  /** Runs the goals in order of priority. A partition has one move in a plan, so the first goal that moves it wins. */
  *#runGoals(plan: Plan, readiness: BrokerReadiness, restraint: string | null): Steps {
    const durations = this.#durations
    reviewRunningMoves(plan, durations, this.slow.recentlyReportedIds(plan.nowMs))
    yield* this.#leaderships.run(plan, readiness, restraint)

    // Repairs normally come before removals. Under a restraint a repair cannot begin, so it must not take the partition
    // from a removal, which can.
    if (restraint !== null) yield* emptyLeaving(plan)
    if (plan.settings.mode === 'off') return
    const isWideOutage = detectWideOutage(plan)
    if (!isWideOutage) yield* rebuildLost(plan, durations)
    if (restraint === null) yield* emptyLeaving(plan)

    // Disks come before racks, because a filling disk cannot wait, and a relief never crowds a rack more than it was.
    yield* relieveDisks(plan, durations)

    // The remaining goals only even out. They wait until it is clear which brokers can take a share.
    const isAnyUnready = readiness.recovering.length > 0 || readiness.untried.length > 0
    if (isWideOutage || isAnyUnready) return
    if (!plan.openBrokers.every(({ id }) => this.#brokerStates.isAccountedFor(id))) return
    yield* spreadOverRacks(plan)

    // The layout includes the moves planned so far, which may not be admitted. Evening out must not build on those.
    if (plan.moves.length === 0) yield* this.#loadGoals.run(plan)
  }

  /** A slow broker goes unmarked under a restraint, or while another has the mark. The operator should still see it. */
  #noteUnmarkedSlowBrokers(plan: Plan): void {
    for (const id of this.slow.recentlyReportedIds(plan.nowMs)) {
      if (avoidanceOf(plan.image, id) === null) plan.notices.add(`broker ${id} is far slower than its peers`)
    }
  }

  #addOperatorsRecalls(recalledIds: Set<number>, nowMs: number): void {
    for (const [id, untilMs] of this.#recalledUntilMs) {
      if (nowMs < untilMs) recalledIds.add(id)
      else this.#recalledUntilMs.delete(id)
    }
  }
}
