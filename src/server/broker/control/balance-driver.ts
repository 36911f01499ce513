// Runs the balancer while this node is the active controller, and submits its moves.
//
// Owner: the control thread. That thread also serves heartbeats, so a round is planned in slices.

import type { Settings } from '../../../base/config/settings.ts'
import type { Clock } from '../../../base/lib/env.ts'
import { groupBy } from '../../../base/lib/group-by.ts'
import { nextTurn } from '../../../base/lib/timers.ts'
import { NO_BROKER } from '../../../base/model/ids.ts'
import type { Log } from '../../../base/observe/log.ts'
import type { BalanceReport } from '../../../base/wire/generated/46-list-partition-reassignments.ts'
import type { BrokerHeartbeatRequest } from '../../../base/wire/generated/63-broker-heartbeat.ts'
import type { Steps } from '../../../cluster/balance/layout.ts'
import type { Move } from '../../../cluster/balance/plan.ts'
import { Planner } from '../../../cluster/balance/planner.ts'
import { avoidanceOf, balanceSettings, hiddenConfigs, SLOW_BROKER } from '../../../cluster/metadata/balance-state.ts'
import { holdsLease } from '../../../cluster/metadata/leader-leases.ts'
import type { Goal } from '../../../cluster/metadata/move-notes.ts'
import { Alarm } from '../../../cluster/raft/alarm-driver.ts'
import { NotLeaderError } from '../../../cluster/raft/proposals.ts'
import type { ControlPlane } from './control-plane.ts'
import { finishRemoval } from './finish-removal.ts'

const SLICE_MS = 2
/** The pause between rounds is at least this long, and this many times as long as the planning took. */
const MOVING = { ms: 500, factor: 4 }
const QUIET = { ms: 2000, factor: 100 }
/** `millrace cluster remove` ends a removal by itself, if it still runs. */
const REMOVAL_GRACE_MS = 5000
const REPORT_WAIT_MS = 300
/** An operator's election waits this long for a lease: a heartbeat's interval, and as long again for the followers. */
const RECALL_MS_MAX = 5000
const RECALL_POLL_MS = 20

export interface BalanceDriverOptions {
  readonly clock: Clock
  readonly settings: Settings
  readonly plane: ControlPlane
  readonly log: Log
}

export class BalanceDriver {
  readonly begunCounts = new Map<Goal | 'slow', number>()
  readonly #options: BalanceDriverOptions
  readonly #alarm: Alarm
  #term: {
    readonly epoch: number
    readonly planner: Planner
    report: BalanceReport | null
    isMarking: boolean
  } | null = null
  #round: Promise<void> | null = null
  /** No request for a report begins a round before this time. */
  #restedAtMs = 0
  #isClosed = false

  constructor(options: BalanceDriverOptions) {
    this.#options = options
    this.#alarm = new Alarm(options.clock, () => void this.#run(false))
  }

  /** It is null unless this node is the active controller, and has planned. */
  get lastReport(): BalanceReport | null {
    return this.#current()?.report ?? null
  }

  /** Resolves to a new report, or to the last if planning takes long. */
  async report(): Promise<BalanceReport | null> {
    const { clock } = this.#options
    // A round in progress may belong to an earlier term.
    if (this.lastReport === null) await Promise.resolve(this.#round).then(() => this.#run(true))
    else if (clock.nowMs() >= this.#restedAtMs) await Promise.race([this.#run(true), clock.sleep(REPORT_WAIT_MS)])
    // The forwarding broker then asks the next controller.
    if (!this.#options.plane.isActive) throw new NotLeaderError('this node is not the active controller')
    return this.lastReport
  }

  /**
   * Resolves when these brokers hold no lease, so that an operator's election loses no record with acks=1. After the
   * timeout the election is held all the same, and outside mode `auto` at once, as in Apache Kafka.
   */
  async recallLeases(brokerIds: readonly number[], timeoutMs: number): Promise<void> {
    const { clock, plane, settings } = this.#options
    const term = this.#current()
    const isAnyHeld = () => brokerIds.some((id) => holdsLease(plane.image, id))
    if (term === null || balanceSettings(plane.image, settings).mode !== 'auto' || !isAnyHeld()) return

    const untilMs = clock.nowMs() + Math.min(timeoutMs / 2, RECALL_MS_MAX)
    term.planner.recall(brokerIds, untilMs)
    void Promise.resolve(this.#round).then(() => this.#run(true))
    while (isAnyHeld() && clock.nowMs() < untilMs) await clock.sleep(RECALL_POLL_MS)
  }

  /** The controller has accepted the heartbeat. The first of a term starts the rounds. */
  onHeartbeat(heartbeat: BrokerHeartbeatRequest): void {
    const { clock, plane, settings, log } = this.#options
    const term = this.#current()
    if (term === null) return
    const { planner } = term
    const { slowBroker: brokerId = NO_BROKER } = heartbeat
    planner.onHeartbeat(heartbeat, clock.nowMs())
    if (
      term.isMarking ||
      !planner.slow.onReported(brokerId, clock.nowMs()) ||
      planner.restraint(balanceSettings(plane.image, settings)) !== null
    )
      return
    log.warn(
      { brokerId, reportedBy: heartbeat.brokerId },
      'a broker is far slower than its peers: it loses its leaderships, and leaves the ISRs that can spare it',
    )
    this.#count('slow', 1)
    term.isMarking = true
    void plane
      .submit('mark-slow', { brokerId })
      .catch(this.#onError)
      .then(() => {
        term.isMarking = false
        // A broker with a lease keeps its leaderships until a round finds that it has given the lease back.
        if (this.#round === null) this.#alarm.set(clock.nowMs() + MOVING.ms)
      })
  }

  close(): void {
    this.#isClosed = true
    this.#alarm.clear()
  }

  #current() {
    const { plane, clock } = this.#options
    if (!plane.isActive || this.#isClosed) this.#term = null
    else if (this.#term?.epoch !== plane.epoch) {
      this.#term = {
        epoch: plane.epoch,
        planner: new Planner(plane.image, clock.nowMs()),
        report: null,
        isMarking: false,
      }
      this.#alarm.set(clock.nowMs() + MOVING.ms)
    }
    return this.#term
  }

  #run(isRequested: boolean): Promise<void> {
    this.#round ??= this.#plan(isRequested)
      .catch(this.#onError)
      .then((pauseMs = QUIET.ms) => {
        this.#round = null
        if (this.#current() !== null) this.#alarm.set(this.#options.clock.nowMs() + pauseMs)
      })
    return this.#round
  }

  /** Resolves to the pause before the next round. */
  async #plan(isRequested: boolean): Promise<number> {
    const { clock, plane, log } = this.#options
    const term = this.#current()
    if (term === null) return QUIET.ms
    const { planner } = term
    const settings = balanceSettings(plane.image, this.#options.settings)
    if (
      hiddenConfigs(plane.image).has(SLOW_BROKER) &&
      (planner.restraint(settings) !== null || planner.slow.hasEnded(clock.nowMs()))
    ) {
      await plane.submit('mark-slow', { brokerId: NO_BROKER })
      log.info('no broker is marked as slow any more')
    }
    const isIdle =
      term.report?.mode === 'off' &&
      term.report.runningCount + term.report.waitingCount + term.report.obstacles.length === 0
    if (settings.mode === 'off' && isIdle && !isRequested && !planner.hasRequests) return QUIET.ms
    const [{ command, begun, report, emptied }, tookMs] = await this.#inSlices(
      planner.round(settings, clock.nowMs(), clock.wallMs()),
    )
    if (this.#current() !== term || balanceSettings(plane.image, this.#options.settings).mode !== settings.mode)
      return MOVING.ms
    const results = await plane.submit('apply-moves', command)
    this.#logMoves(begun.filter((_, i) => results[i]))
    for (const [id, forMs] of emptied)
      if (forMs >= REMOVAL_GRACE_MS && avoidanceOf(plane.image, id) === 'leaving')
        await finishRemoval(plane, id, report, log)
    if (report.obstacles.length > (term.report?.obstacles.length ?? 0))
      log.warn({ obstacles: report.obstacles }, 'the balancer is blocked')
    term.report = report
    this.#restedAtMs = clock.nowMs() + MOVING.factor * tookMs
    const { ms, factor } = report.runningCount + command.hints.recalled.length > 0 ? MOVING : QUIET
    return Math.max(ms, factor * tookMs)
  }

  async #inSlices<Result>(steps: Steps<Result>): Promise<[Result, tookMs: number]> {
    const { clock } = this.#options
    for (let tookMs = 0; ; await nextTurn()) {
      const beganMs = clock.nowMs()
      let step = steps.next()
      while (!step.done && clock.nowMs() - beganMs < SLICE_MS) step = steps.next()
      tookMs += clock.nowMs() - beganMs
      if (step.done) return [step.value, tookMs]
    }
  }

  #logMoves(moves: readonly Move[]): void {
    for (const alike of groupBy(moves, ({ kind, from, to, reason }) => `${kind} ${from} ${to} ${reason}`).values()) {
      const { kind, from, to, reason, goal } = alike[0]!
      this.#count(goal!, alike.length)
      const action = kind === 'cancel' ? 'cancels reassignments' : `moves ${kind}s`
      this.#options.log.info(
        { from, to, partitions: alike.map(({ of }) => of.name) },
        `the balancer ${action}: ${reason}`,
      )
    }
  }

  #count(cause: Goal | 'slow', count: number): void {
    this.begunCounts.set(cause, (this.begunCounts.get(cause) ?? 0) + count)
  }

  readonly #onError = (error: unknown): undefined => {
    if (!(error instanceof NotLeaderError) && !this.#isClosed)
      this.#options.log.error({ err: error }, 'the balancer has failed, and tries again')
  }
}
