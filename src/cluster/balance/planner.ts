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
//
// A round has one of two scopes. A full round runs all goals on all partitions. An urgent round leaves out the goals
// that only even out, and the partitions that are settled. For the other goals it plans the same moves as a full one.

import type { BalancedBroker, BalanceReport } from '../../base/wire/generated/46-list-partition-reassignments.ts'
import type { CommandOf } from '../controller/commands.ts'
import { avoidanceOf, type BalanceSettings } from '../metadata/balance-state.ts'
import type { MetadataImage } from '../metadata/image.ts'
import { MOVE_NOTE, UNHURRIED_GOALS } from '../metadata/move-notes.ts'
import { type BrokerReadiness, BrokerStates, type Heartbeat } from './broker-states.ts'
import { commandOf } from './command.ts'
import { needsRelief, relieveDisks } from './disks.ts'
import { Durations } from './durations.ts'
import type { Broker } from './layout.ts'
import { Leaderships } from './leaderships.ts'
import { BUSY_BYTES_PER_SECOND, LoadGoals } from './load-goals.ts'
import { ProgressTracker } from './move-progress.ts'
import type { BalancerMove, Plan } from './plan.ts'
import { spreadOverRacks } from './racks.ts'
import { detectWideOutage, emptyLeaving, rebuildLost } from './repairs.ts'
import { brokerRowsOf, reportOf, withAmountsOf } from './report.ts'
import { reviewRunningMoves } from './running-moves.ts'
import { type Schedule, scheduleMoves, type WaitingMove } from './schedule.ts'
import { SlowBroker } from './slow-broker.ts'
import type { Steps } from './steps.ts'
import { Survey } from './survey.ts'

export type Scope = 'full' | 'urgent'

/** A round's findings that decide when the next one is needed. */
export interface Outlook {
  /** Moves are running or waiting for a lease, other than those that only even out. */
  readonly hasUrgentMoves: boolean
  /** Moves that only even out are running or waiting for a lease. */
  readonly isEveningOut: boolean
  /** There is nothing to do, to wait for or to tell, and too little traffic to matter. */
  readonly isCalm: boolean
  /** At this time the first wait of an urgent goal runs out. */
  readonly dueMs: number
}

/** Urgent rounds repeat these findings of the last full round, which they cannot make themselves. */
interface FullFindings {
  readonly brokerRows: readonly BalancedBroker[]
  /** These moves and notices are those of the goals that only even out. */
  readonly waiting: readonly WaitingMove[]
  readonly notices: readonly string[]
}

/** The result of one round. */
export interface Round {
  readonly command: CommandOf<'apply-moves'>
  /** These are the moves of the command, in the same order. The controller may still refuse some of them. */
  readonly begun: readonly BalancerMove[]
  readonly report: BalanceReport
  /** This has the leaving brokers that have no replica left, and for how long each has had none. */
  readonly emptyForMs: ReadonlyMap<number, number>
  readonly outlook: Outlook
}

export class Planner {
  /** The driver calls this directly, because the marking of a slow broker does not wait for a round. */
  readonly slow: SlowBroker
  readonly #image: MetadataImage
  readonly #survey: Survey
  readonly #brokerStates: BrokerStates
  readonly #durations = new Durations()
  /** Only full rounds observe the conditions of evening out, so an urgent round must not end them. */
  readonly #eveningDurations = new Durations()
  readonly #leaderships = new Leaderships(this.#durations)
  readonly #loadGoals = new LoadGoals(this.#eveningDurations)
  readonly #progress = new ProgressTracker()
  /** By broker, this is the time until which its leader lease is recalled for an operator's election. */
  readonly #recalledUntilMs = new Map<number, number>()
  #fullFindings: FullFindings = { brokerRows: [], waiting: [], notices: [] }

  /** The image is the controller's live one. It changes between rounds, and also between the steps of a round. */
  constructor(image: MetadataImage, nowMs: number) {
    this.#image = image
    this.#survey = new Survey(image)
    this.#brokerStates = new BrokerStates(image, this.#survey, this.#durations, this.#eveningDurations)
    this.slow = new SlowBroker(image, nowMs)
  }

  onHeartbeat(heartbeat: Heartbeat, nowMs: number): void {
    this.#brokerStates.onHeartbeat(heartbeat, nowMs)
    this.slow.setCutOff(heartbeat.brokerId, heartbeat.unreachedBrokers !== undefined)
  }

  hasReportOf(brokerId: number): boolean {
    return this.#survey.hasReportOf(brokerId)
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
    if (this.#leaderships.hasDisplacedBrokers || MOVE_NOTE.keys(image).length > 0) return true
    return [...image.brokers.all()].some(({ id }) => avoidanceOf(image, id) !== null)
  }

  /**
   * Plans one round. `nowMs` comes from this process's monotonic clock, and means nothing to the next controller. So
   * the start of a move is stored as `wallMs`. The caller may abandon a round between two steps, and begin another.
   */
  *round(settings: BalanceSettings, nowMs: number, wallMs: number, scope: Scope = 'full'): Steps<Round> {
    const isFull = scope === 'full'
    this.#durations.beginRound(nowMs)
    this.#eveningDurations.beginRound(nowMs)
    this.#brokerStates.forgetSilentBrokers(nowMs)

    const isTroubled = ({ isOpen, disks }: Broker) =>
      !isOpen || disks.some((disk) => needsRelief(disk, settings.diskShare, this.#durations))
    const plan = yield* this.#survey.buildPlan(settings, nowMs, isFull ? null : isTroubled)
    const readiness = this.#brokerStates.assess(plan)
    const rows = yield* brokerRowsOf(plan, this.#survey, readiness)
    const brokerRows = isFull ? rows : withAmountsOf(this.#fullFindings.brokerRows, rows)

    const restraint = this.restraint(settings)
    const mayEvenOut = yield* this.#runUrgentGoals(plan, readiness, restraint)
    const urgentNoticeCount = plan.notices.size
    if (isFull && mayEvenOut) yield* this.#evenOut(plan)
    const eveningNotices = [...plan.notices].slice(urgentNoticeCount)
    this.#progress.update(plan, this.#survey.reports, wallMs)
    this.#noteUnmarkedSlowBrokers(plan)

    const schedule = yield* scheduleMoves(plan, this.#eveningDurations, this.#survey, restraint)
    this.#addOperatorsRecalls(schedule.recalledIds, nowMs)
    const outlook = this.#outlookOf(plan, schedule, readiness)
    if (isFull) {
      const waiting = schedule.waiting.filter(({ move }) => UNHURRIED_GOALS.has(move.goal))
      this.#fullFindings = { brokerRows, waiting, notices: eveningNotices }
    } else if (mayEvenOut && plan.moves.length === 0) {
      this.#repeatFullFindings(plan, schedule)
    }

    const emptiedRows = brokerRows.filter(({ state, replicaCount }) => state === 'leaving' && replicaCount === 0)
    const emptyForMs = new Map(emptiedRows.map(({ id }) => [id, this.#durations.observe(`emptied ${id}`)]))
    this.#durations.endRound()
    if (isFull) this.#eveningDurations.endRound()
    return {
      command: commandOf(plan, schedule, readiness, restraint, wallMs),
      begun: schedule.begun,
      report: reportOf(plan, { brokerRows, restraint, schedule, progress: this.#progress }),
      emptyForMs,
      outlook: { ...outlook, isCalm: outlook.isCalm && emptyForMs.size === 0 },
    }
  }

  /**
   * Runs the goals in order of priority. A partition has one move in a plan, so the first goal that moves it wins.
   * Returns whether the goals that only even out may follow.
   */
  *#runUrgentGoals(plan: Plan, readiness: BrokerReadiness, restraint: string | null): Steps<boolean> {
    const durations = this.#durations
    reviewRunningMoves(plan, durations, this.slow.recentlyReportedIds(plan.nowMs))
    yield* this.#leaderships.run(plan, readiness, restraint)

    // Repairs normally come before removals. Under a restraint a repair cannot begin, so it must not take the partition
    // from a removal, which can.
    if (restraint !== null) yield* emptyLeaving(plan)
    if (plan.settings.mode === 'off') return false
    const isWideOutage = detectWideOutage(plan)
    if (!isWideOutage) yield* rebuildLost(plan, durations)
    if (restraint === null) yield* emptyLeaving(plan)

    // Disks come before racks, because a filling disk cannot wait, and a relief never crowds a rack more than it was.
    yield* relieveDisks(plan, durations)

    // Evening out waits until it is clear which brokers can take a share.
    const isAnyUnready = readiness.recovering.length > 0 || readiness.untried.length > 0
    return !isWideOutage && !isAnyUnready && plan.openBrokers.every(({ id }) => this.#brokerStates.isAccountedFor(id))
  }

  *#evenOut(plan: Plan): Steps {
    yield* spreadOverRacks(plan)

    // The layout includes the moves planned so far, which may not be admitted. Evening out must not build on those.
    if (plan.moves.length === 0) yield* this.#loadGoals.run(plan)
  }

  /** Keeps the waiting moves in the report, and the leases recalled for which their elections wait. */
  #repeatFullFindings(plan: Plan, schedule: Schedule): void {
    const { waiting, notices } = this.#fullFindings
    for (const notice of notices) plan.notices.add(notice)
    for (const each of waiting) {
      schedule.waiting.push(each)
      if (isQueuedElection(each)) schedule.recalledIds.add(each.move.sourceIds[0]!)
    }
  }

  #outlookOf(plan: Plan, { begun, waiting }: Schedule, { recovering, untried }: BrokerReadiness): Outlook {
    const activeMoves = [...plan.runningMoves, ...begun, ...waiting.filter(isQueuedElection).map(({ move }) => move)]
    const hasRecalls = this.#recalledUntilMs.size > 0
    const hasMessages = plan.obstacles.length > 0 || plan.notices.size > 0
    const isAnyUnready = recovering.length > 0 || untried.length > 0
    const isBusy = plan.brokers.some(({ load }) => load >= BUSY_BYTES_PER_SECOND)
    const hasMoves = plan.runningMoves.length > 0 || plan.moves.length > 0
    return {
      hasUrgentMoves: hasRecalls || activeMoves.some(({ goal }) => !UNHURRIED_GOALS.has(goal)),
      isEveningOut: activeMoves.some(({ goal }) => UNHURRIED_GOALS.has(goal)),
      isCalm: !hasMoves && !hasRecalls && !hasMessages && !isAnyUnready && !isBusy,
      dueMs: plan.dueMs,
    }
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

function isQueuedElection({ move, state }: WaitingMove): boolean {
  return move.kind === 'leader' && state === 'queued'
}
