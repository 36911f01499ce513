// Runs the balancer while this node is the active controller. The `Planner` in cluster/balance decides what should
// move, and is pure. This driver gives it the heartbeats and the time, runs its rounds on a timer, submits their
// commands to the controller, and keeps the last report for the API and the metrics.
//
// Thread: control. That thread also answers heartbeats, so a round runs in short slices, and the event loop turns
// between them. The metadata can change at each of those points, and the node can lose its leadership of the quorum.
//
// Invariants: At most one round runs at a time, because the planner keeps state from one round to the next.
//             A planner serves one controller epoch. What it has learnt is stale once another controller has been
//             active.

import type { Settings } from '../../../base/config/settings.ts'
import type { Clock } from '../../../base/lib/env.ts'
import { groupBy } from '../../../base/lib/group-by.ts'
import { nextTurn } from '../../../base/lib/timers.ts'
import { NO_BROKER } from '../../../base/model/ids.ts'
import type { Log } from '../../../base/observe/log.ts'
import type { BalanceReport } from '../../../base/wire/generated/46-list-partition-reassignments.ts'
import type { BrokerHeartbeatRequest } from '../../../base/wire/generated/63-broker-heartbeat.ts'
import type { BalancerMove } from '../../../cluster/balance/plan.ts'
import { Planner } from '../../../cluster/balance/planner.ts'
import type { Steps } from '../../../cluster/balance/steps.ts'
import {
  avoidanceOf,
  type BalanceSettings,
  balanceSettings,
  hiddenConfigs,
  SLOW_BROKER,
} from '../../../cluster/metadata/balance-state.ts'
import { holdsLease } from '../../../cluster/metadata/leader-leases.ts'
import type { Goal } from '../../../cluster/metadata/move-notes.ts'
import { Alarm } from '../../../cluster/raft/alarm-driver.ts'
import { NotLeaderError } from '../../../cluster/raft/proposals.ts'
import type { ControlPlane } from './control-plane.ts'
import { finishRemoval } from './finish-removal.ts'

// The times below were chosen, not measured.

/** A slice ends with the first step that takes it past this time, so a heartbeat waits little longer than this. */
const SLICE_MS = 2

/**
 * The pause after a round is at least `pauseMsMin`, and at least `pauseFactor` times as long as the planning took. A
 * fixed interval would let the rounds of a large cluster occupy the thread.
 */
interface Pace {
  readonly pauseMsMin: number
  readonly pauseFactor: number
}

/** While moves run, the next ones should follow soon, and planning may take a fifth of the thread's time. */
const MOVING_PACE: Pace = { pauseMsMin: 500, pauseFactor: 4 }
/** Otherwise a round comes about as often as a broker's heartbeat, and planning may take 1 % of the time. */
const QUIET_PACE: Pace = { pauseMsMin: 2000, pauseFactor: 100 }

/**
 * The driver finishes the removal of a broker that has been empty for this long. The delay lets
 * `millrace cluster remove` do so first, if it is still running.
 */
const REMOVAL_GRACE_MS = 5000

/** A request waits this long for a fresh report. After that the last one is better than a slow answer. */
const REPORT_WAIT_MS = 300

/**
 * An operator's election waits at most this long for a leader lease to be given up. That allows one heartbeat interval
 * for the recall to arrive, and as long again for the followers to catch up.
 */
const RECALL_MS_MAX = 5000
const RECALL_POLL_MS = 20

export interface BalanceDriverOptions {
  readonly clock: Clock
  readonly settings: Settings
  readonly plane: ControlPlane
  readonly log: Log
}

/** The state of the balancer during one epoch in which this node is the active controller. */
interface ControllerTerm {
  readonly epoch: number
  readonly planner: Planner
  lastReport: BalanceReport | null
  /** A command that marks a slow broker is in flight, so the metadata does not show the mark yet. */
  isMarkingSlowBroker: boolean
}

export class BalanceDriver {
  /** The metrics read this. It counts the moves that have begun by their goal, and the marks of slow brokers. */
  readonly begunCounts = new Map<Goal | 'slow', number>()
  readonly #options: BalanceDriverOptions
  readonly #nextRoundAlarm: Alarm
  #term: ControllerTerm | null = null
  #runningRound: Promise<void> | null = null
  /** No request for a report begins a round before this time, so that polling cannot keep the thread planning. */
  #nextRequestedRoundMs = 0
  #isClosed = false

  constructor(options: BalanceDriverOptions) {
    this.#options = options
    this.#nextRoundAlarm = new Alarm(options.clock, () => {
      void this.#startOrJoinRound({ isRequested: false })
    })
  }

  /** Returns null unless this node is the active controller, and has finished a round in this term. */
  get lastReport(): BalanceReport | null {
    return this.#refreshTerm()?.lastReport ?? null
  }

  /**
   * Resolves to a fresh report, or to the last one if planning takes long or has just been done. Rejects with a
   * `NotLeaderError` if this node is not the active controller, so that the forwarding broker asks the next one.
   */
  async report(): Promise<BalanceReport | null> {
    const { clock, plane } = this.#options
    if (this.lastReport === null) {
      // A round in progress may belong to an earlier term, and would then leave no report.
      await this.#requestRoundAfterCurrent()
    } else if (clock.nowMs() >= this.#nextRequestedRoundMs) {
      await Promise.race([this.#startOrJoinRound({ isRequested: true }), clock.sleep(REPORT_WAIT_MS)])
    }

    if (!plane.isActive) throw new NotLeaderError('this node is not the active controller')
    return this.lastReport
  }

  /**
   * Prepares an operator's election. A broker with a leader lease may have acknowledged records with acks=1 that its
   * followers lack, so this resolves when these brokers have given up their leases. It also resolves after a time
   * limit, and outside mode `auto` at once. The election is then held all the same, as in Apache Kafka.
   */
  async recallLeases(brokerIds: readonly number[], timeoutMs: number): Promise<void> {
    const { clock, plane } = this.#options
    const term = this.#refreshTerm()
    const isAnyLeaseHeld = () => brokerIds.some((id) => holdsLease(plane.image, id))
    if (term === null || this.#balanceSettings().mode !== 'auto' || !isAnyLeaseHeld()) return

    // The other half of the request's timeout is left for the election.
    const untilMs = clock.nowMs() + Math.min(timeoutMs / 2, RECALL_MS_MAX)
    term.planner.recallLeases(brokerIds, untilMs)
    // The recall reaches the controller with the command of a round, and a round in progress may be past that point.
    void this.#requestRoundAfterCurrent()

    while (isAnyLeaseHeld() && clock.nowMs() < untilMs) await clock.sleep(RECALL_POLL_MS)
  }

  /** Takes a heartbeat that the controller has accepted. The first one of a term starts the rounds. */
  onHeartbeat(heartbeat: BrokerHeartbeatRequest): void {
    const { clock } = this.#options
    const term = this.#refreshTerm()
    if (term === null) return

    const { planner } = term
    planner.onHeartbeat(heartbeat, clock.nowMs())
    if (term.isMarkingSlowBroker) return

    // The planner learns of a slow broker even when the balancer may not act, so that the report can name it.
    const slowBrokerId = heartbeat.slowBroker ?? NO_BROKER
    const shouldMark = planner.slow.onReported(slowBrokerId, clock.nowMs())
    if (shouldMark && planner.restraint(this.#balanceSettings()) === null) {
      this.#markSlowBroker(term, slowBrokerId, heartbeat.brokerId)
    }
  }

  close(): void {
    this.#isClosed = true
    this.#nextRoundAlarm.clear()
  }

  /** The settings are dynamic, so they are read from the metadata each time. */
  #balanceSettings(): BalanceSettings {
    const { plane, settings } = this.#options
    return balanceSettings(plane.image, settings)
  }

  /**
   * Returns the current term, or null if this node is not the active controller. Nothing tells the driver of a change
   * of leadership, so this is also where a term ends, and where a new one gets its planner and its first round.
   */
  #refreshTerm(): ControllerTerm | null {
    const { plane, clock } = this.#options
    if (!plane.isActive || this.#isClosed) {
      this.#term = null
    } else if (this.#term?.epoch !== plane.epoch) {
      this.#term = {
        epoch: plane.epoch,
        planner: new Planner(plane.image, clock.nowMs()),
        lastReport: null,
        isMarkingSlowBroker: false,
      }
      this.#scheduleRound(MOVING_PACE.pauseMsMin)
    }
    return this.#term
  }

  #markSlowBroker(term: ControllerTerm, brokerId: number, reportedBy: number): void {
    const { plane, log } = this.#options
    log.warn(
      { brokerId, reportedBy },
      'a broker is far slower than its peers: it loses its leaderships, and leaves the ISRs that can spare it',
    )
    this.#countBegun('slow', 1)

    term.isMarkingSlowBroker = true
    void plane
      .submit('mark-slow', { brokerId })
      .catch(this.#logFailure)
      .then(() => {
        term.isMarkingSlowBroker = false
        // A broker with a leader lease keeps its leaderships until a round finds that it has given the lease up.
        if (this.#runningRound === null) this.#scheduleRound(MOVING_PACE.pauseMsMin)
      })
  }

  #scheduleRound(delayMs: number): void {
    this.#nextRoundAlarm.set(this.#options.clock.nowMs() + delayMs)
  }

  /** Resolves after a round that has begun after this call. */
  #requestRoundAfterCurrent(): Promise<void> {
    return Promise.resolve(this.#runningRound).then(() => this.#startOrJoinRound({ isRequested: true }))
  }

  /**
   * Resolves when the round in progress has ended, or else a new one. It never rejects: a round that fails is logged,
   * and the next one is scheduled all the same. A requested round runs even if the balancer is off and has nothing to
   * do.
   */
  #startOrJoinRound({ isRequested }: { isRequested: boolean }): Promise<void> {
    this.#runningRound ??= this.#runRound(isRequested)
      .catch(this.#logFailure)
      .then((pauseMs) => {
        this.#runningRound = null
        if (this.#refreshTerm() !== null) this.#scheduleRound(pauseMs ?? QUIET_PACE.pauseMsMin)
      })
    return this.#runningRound
  }

  /** Plans a round and carries it out. Resolves to the pause before the next one. */
  async #runRound(isRequested: boolean): Promise<number> {
    const { clock, plane, log } = this.#options
    const term = this.#refreshTerm()
    if (term === null) return QUIET_PACE.pauseMsMin
    const { planner } = term
    const settings = this.#balanceSettings()

    if (this.#shouldRemoveSlowMark(planner, settings)) {
      await plane.submit('mark-slow', { brokerId: NO_BROKER })
      log.info('no broker is marked as slow any more')
    }
    if (!isRequested && isOffAndIdle(term, settings)) return QUIET_PACE.pauseMsMin

    const steps = planner.round(settings, clock.nowMs(), clock.wallMs())
    const { result: round, planningMs } = await this.#runInSlices(steps)
    const isOutdated = this.#refreshTerm() !== term || this.#balanceSettings().mode !== settings.mode
    if (isOutdated) return MOVING_PACE.pauseMsMin

    const { command, begun, report, emptyForMs } = round
    const wasApplied = await plane.submit('apply-moves', command)
    this.#logAndCountMoves(begun.filter((_, i) => wasApplied[i]))

    // A removal may add an obstacle or a notice to the report, so it comes before the report is published.
    for (const [brokerId, emptyMs] of emptyForMs) {
      if (emptyMs >= REMOVAL_GRACE_MS && avoidanceOf(plane.image, brokerId) === 'leaving') {
        await finishRemoval(plane, brokerId, report, log)
      }
    }
    this.#publishReport(term, report)
    this.#nextRequestedRoundMs = clock.nowMs() + MOVING_PACE.pauseFactor * planningMs

    const isMoving = report.runningCount > 0 || command.hints.recalled.length > 0
    const { pauseMsMin, pauseFactor } = isMoving ? MOVING_PACE : QUIET_PACE
    return Math.max(pauseMsMin, pauseFactor * planningMs)
  }

  /** The mark ends with the broker's backoff, or as soon as the balancer may no longer act unasked. */
  #shouldRemoveSlowMark(planner: Planner, settings: BalanceSettings): boolean {
    const { clock, plane } = this.#options
    if (!hiddenConfigs(plane.image).has(SLOW_BROKER)) return false
    return planner.restraint(settings) !== null || planner.slow.hasEnded(clock.nowMs())
  }

  /** `planningMs` is the time of the slices, without the other work that the thread has done between them. */
  async #runInSlices<Result>(steps: Steps<Result>): Promise<{ result: Result; planningMs: number }> {
    const { clock } = this.#options
    let planningMs = 0
    for (;;) {
      const sliceBeganMs = clock.nowMs()
      let step = steps.next()
      while (!step.done && clock.nowMs() - sliceBeganMs < SLICE_MS) step = steps.next()
      planningMs += clock.nowMs() - sliceBeganMs

      if (step.done) return { result: step.value, planningMs }
      await nextTurn()
    }
  }

  /** Obstacles are logged only when their number grows, because each round finds the same ones again. */
  #publishReport(term: ControllerTerm, report: BalanceReport): void {
    const { obstacles } = report
    const lastObstacleCount = term.lastReport?.obstacles.length ?? 0
    if (obstacles.length > lastObstacleCount) this.#options.log.warn({ obstacles }, 'the balancer is blocked')
    term.lastReport = report
  }

  /** A round can begin thousands of moves, so those that differ only in their partition share a line of the log. */
  #logAndCountMoves(moves: readonly BalancerMove[]): void {
    const groups = groupBy(
      moves,
      ({ kind, sourceIds, targetIds, reason }) => `${kind} ${sourceIds.join()} ${targetIds.join()} ${reason}`,
    )

    for (const group of groups.values()) {
      const { kind, sourceIds, targetIds, reason, goal } = group[0]!
      this.#countBegun(goal, group.length)

      const action = kind === 'cancel' ? 'cancels reassignments' : `moves ${kind}s`
      const partitions = group.map(({ partition }) => partition.name)
      this.#options.log.info({ from: sourceIds, to: targetIds, partitions }, `the balancer ${action}: ${reason}`)
    }
  }

  #countBegun(cause: Goal | 'slow', count: number): void {
    this.begunCounts.set(cause, (this.begunCounts.get(cause) ?? 0) + count)
  }

  /** A command is expected to fail when the node loses its leadership or shuts down, so that is not logged. */
  readonly #logFailure = (error: unknown): undefined => {
    if (error instanceof NotLeaderError || this.#isClosed) return
    this.#options.log.error({ err: error }, 'the balancer has failed, and tries again')
  }
}

/** In mode `off` the rounds stop once one of them has found nothing to do in that mode, until there is work again. */
function isOffAndIdle({ planner, lastReport }: ControllerTerm, settings: BalanceSettings): boolean {
  if (settings.mode !== 'off' || lastReport?.mode !== 'off') return false

  const { runningCount, waitingCount, obstacles } = lastReport
  const wasIdle = runningCount === 0 && waitingCount === 0 && obstacles.length === 0
  return wasIdle && !planner.hasWorkWhileOff
}
