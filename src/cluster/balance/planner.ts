// The balancer of one active controller: metadata, heartbeats and time in; moves and their reasons out. Pure.
//
// Each round plans anew, so a new controller just continues. Only its waits begin again.

import type { BalanceReport } from '../../base/wire/generated/46-list-partition-reassignments.ts'
import type { BalanceHints, CommandOf, PlannedMove } from '../controller/commands.ts'
import { isPaused, REQUESTED_GOALS } from '../metadata/balance-pause.ts'
import { avoidanceOf, type BalanceSettings, hiddenConfigs } from '../metadata/balance-state.ts'
import type { MetadataImage } from '../metadata/image.ts'
import { holdsLease } from '../metadata/leader-leases.ts'
import { MOVE_PREFIX, type MoveNote, noteNameOf } from '../metadata/move-notes.ts'
import { Admission } from './admission.ts'
import { BrokerStates, type Heartbeat, type Judgement } from './broker-states.ts'
import { relieveDisks, TARGET_MARGIN } from './disks.ts'
import { Durations } from './durations.ts'
import type { Steps } from './layout.ts'
import { LoadGoals } from './load-goals.ts'
import { MovesProgress } from './move-progress.ts'
import { byCountWithin, type Move, type Plan } from './plan.ts'
import { emptyLeaving, isWideOutage, moveAvoidedLeaders, rebuildLost } from './repairs.ts'
import { brokerRows, reportOf } from './report.ts'
import { reviewRunningMoves } from './running-moves.ts'
import { SlowBroker } from './slow-broker.ts'
import { Survey } from './survey.ts'

/** A restarted broker leads again when it has been in all its ISRs for this long. */
const RETURN_MS = 60_000

export interface Round {
  readonly command: CommandOf<'apply-moves'>
  /** These are in the order of the command's moves. */
  readonly begun: readonly Move[]
  readonly report: BalanceReport
  /** The leaving brokers without a replica, and for how long they have had none. */
  readonly emptied: ReadonlyMap<number, number>
}

interface Admitted {
  readonly begun: Move[]
  /** Each comes with the state that the report shows. */
  readonly waiting: [Move, string][]
  /** The leaders whose moves wait for their lease, or for the next round. */
  readonly recalled: Set<number>
}

export class Planner {
  readonly slow: SlowBroker
  readonly #image: MetadataImage
  readonly #survey: Survey
  readonly #brokers: BrokerStates
  readonly #durations = new Durations()
  readonly #loadGoals = new LoadGoals(this.#durations)
  readonly #progress = new MovesProgress()
  /** These brokers were avoided, and have not got their leaderships back. */
  readonly #away = new Set<number>()
  /** By broker, the time until which its lease is recalled for an operator's election. */
  readonly #recalledUntilMs = new Map<number, number>()

  constructor(image: MetadataImage, nowMs: number) {
    this.#image = image
    this.#survey = new Survey(image)
    this.#brokers = new BrokerStates(image, this.#survey, this.#durations)
    this.slow = new SlowBroker(image, nowMs)
  }

  onHeartbeat(heartbeat: Heartbeat, nowMs: number): void {
    this.#brokers.onHeartbeat(heartbeat, nowMs)
  }

  recall(brokerIds: readonly number[], untilMs: number): void {
    for (const id of brokerIds) this.#recalledUntilMs.set(id, untilMs)
  }

  /** Returns why nothing moves unasked, or null. */
  restraint({ mode, paused }: BalanceSettings): string | null {
    if (mode !== 'auto') return `millrace.balance.mode is ${mode}`
    return paused === 'all' ? 'it is paused until millrace cluster balance resume' : this.#brokers.incompatibility
  }

  /** While the balancer is off, a round is needed only for these. */
  get hasRequests(): boolean {
    const image = this.#image
    return (
      this.#away.size > 0 ||
      this.#notes.length > 0 ||
      [...image.brokers.all()].some(({ id }) => avoidanceOf(image, id) !== null)
    )
  }

  /** `wallMs` goes into the notes of the moves, because the next controller has another `nowMs`. */
  *round(settings: BalanceSettings, nowMs: number, wallMs: number): Steps<Round> {
    const durations = this.#durations
    durations.beginRound(nowMs)
    this.#brokers.forgetSilent(nowMs)

    const plan = yield* this.#survey.plan(settings, nowMs)
    const judgement = this.#brokers.judge(plan)
    const brokers = yield* brokerRows(plan, this.#survey, judgement)
    const emptied = brokers.filter(({ state, replicaCount }) => state === 'leaving' && replicaCount === 0)

    const restraint = this.restraint(settings)
    yield* this.#runGoals(plan, judgement, restraint)
    this.#progress.update(plan, this.#survey.reports, wallMs)
    for (const id of this.slow.reported(nowMs))
      if (avoidanceOf(plan.image, id) === null) plan.notices.add(`broker ${id} is far slower than its peers`)

    const { begun, waiting, recalled } = yield* this.#admit(plan, restraint)
    for (const [id, untilMs] of this.#recalledUntilMs) {
      if (nowMs < untilMs) recalled.add(id)
      else this.#recalledUntilMs.delete(id)
    }

    const command = {
      moves: begun.map((move) => plannedMoveOf(move, wallMs)),
      hints: hintsOf(plan, judgement, restraint, recalled),
      endedNotes: this.#endedNotes(plan),
    }
    return {
      command,
      begun,
      report: reportOf(plan, { brokers, restraint, begun, waiting, progress: this.#progress }),
      emptied: new Map(emptied.map(({ id }) => [id, durations.holds(`emptied ${id}`)])),
    }
  }

  get #notes(): string[] {
    return [...hiddenConfigs(this.#image).keys()].filter((name) => name.startsWith(MOVE_PREFIX))
  }

  #endedNotes({ running }: Plan): string[] {
    const noted = running.filter(({ note }) => note !== null)
    const names = new Set(noted.map(({ of: { topicId, partition } }) => noteNameOf(topicId, partition)))
    return this.#notes.filter((name) => !names.has(name))
  }

  *#runGoals(plan: Plan, judgement: Judgement, restraint: string | null): Steps {
    const { settings, open, nowMs } = plan
    const durations = this.#durations
    reviewRunningMoves(plan, durations, this.slow.reported(nowMs))
    yield* this.#placeLeaders(plan, judgement, restraint)

    // A partition has one move in a plan, so a repair that may not begin must not take the place of a removal.
    if (restraint !== null) yield* emptyLeaving(plan)
    if (settings.mode === 'off') return
    const isOutage = isWideOutage(plan)
    if (!isOutage) yield* rebuildLost(plan, durations)
    if (restraint === null) yield* emptyLeaving(plan)

    // A relief keeps racks as far apart as they are, and cannot wait.
    yield* relieveDisks(plan, durations)
    const isUnsettled = judgement.recovering.length + judgement.untried.length > 0
    if (isOutage || isUnsettled || !open.every(({ id }) => this.#brokers.isKnown(id))) return

    yield* plan.each((partition) => {
      const move = partition.mayCopy
        ? plan.rackMoveOf(partition, byCountWithin(settings.diskShare - TARGET_MARGIN, partition))
        : null
      if (move !== null) plan.reassign(partition, partition.replacing(...move), 'racks', 'its replicas share a rack')
    })
    // The layout must not count on moves that are yet to be admitted.
    if (plan.moves.length === 0) yield* this.#loadGoals.run(plan)
  }

  /** Takes the leaderships from the avoided brokers, and returns them to the preferred ones. */
  *#placeLeaders(plan: Plan, { recovering, unfit, untried }: Judgement, restraint: string | null): Steps {
    const { image, settings } = plan
    for (const id of this.#away) if (image.brokers.get(id) === undefined) this.#away.delete(id)
    for (const { id } of plan.brokers) if (avoidanceOf(image, id) !== null) this.#away.add(id)

    // The layout counts on preferred leaders, so it does not wait for the controller's periodic election.
    const isDue = (id: number) =>
      settings.movesLeaders &&
      restraint === null &&
      this.#durations.holds(`recovered ${id}`) >= Math.min(settings.imbalanceMs, RETURN_MS)
    const unready = new Set([...recovering, ...unfit.keys(), ...untried])
    const returning = new Set(plan.open.filter(({ id }) => !unready.has(id) && (this.#away.has(id) || isDue(id))))

    yield* moveAvoidedLeaders(plan, returning)
    for (const { id } of returning)
      if (!plan.moves.some(({ goal, to }) => goal === 'returned' && to[0] === id)) this.#away.delete(id)
  }

  *#admit(plan: Plan, restraint: string | null): Steps<Admitted> {
    const durations = this.#durations
    const { imbalanceMs } = plan.settings
    const admission = new Admission(plan)
    const admitted: Admitted = { begun: [], waiting: [], recalled: new Set() }

    // The wait of a goal with a running move is over, also if another controller has begun it.
    for (const { goal } of plan.advancing) durations.holds(goal!, imbalanceMs)
    for (const move of plan.moves) {
      const delay = this.#delayOf(plan, move, restraint)
      if (delay === null) this.#tryToBegin(plan, move, admission, admitted)
      else admitted.waiting.push([move, delay])
      if (plan.endsStep()) yield
    }

    for (const { goal, kind, to } of [...plan.advancing, ...admitted.begun])
      if (goal === 'counts' && kind === 'replica') durations.holds(`filled ${to[0]}`)
    // The leaders follow in the round after the last copy.
    if (plan.open.some(({ id }) => durations.held(`filled ${id}`) >= 0)) durations.holds('counts', imbalanceMs)
    return admitted
  }

  /** Returns why the move is not due, or null if it is. */
  #delayOf(plan: Plan, { goal, reason, of: partition }: Move, restraint: string | null): string | null {
    const { mode, paused, imbalanceMs } = plan.settings
    const leftMs = goal === 'counts' || goal === 'racks' ? imbalanceMs - this.#durations.holds(goal) : 0

    if (mode === 'auto' && isPaused(paused, goal)) {
      // A forgotten pause must not leave a partition short of a copy in silence.
      if (goal === 'lost' || goal === 'disk') plan.block(`${reason}, but the balancer is paused`, partition)
      return 'paused'
    }
    if (restraint !== null && !REQUESTED_GOALS.has(goal)) return 'planned'
    return leftMs > 0 ? `in ${Math.ceil(leftMs / 1000)} s` : null
  }

  #tryToBegin(plan: Plan, move: Move, admission: Admission, { begun, waiting, recalled }: Admitted): void {
    const { goal, kind, of: partition } = move
    const { leader } = partition.state
    const awaitsLease = kind === 'leader' && holdsLease(plan.image, leader)

    if (awaitsLease || !admission.admit(move)) {
      if (awaitsLease) admission.defer(move)
      if (kind === 'leader') recalled.add(leader)
      waiting.push([move, 'queued'])
      return
    }
    begun.push(move)
    if (kind === 'replica') this.#survey.onMoving(plan, move)
    if (goal === 'traffic') partition[kind === 'leader' ? 'handedOverMs' : 'copiedMs'] = plan.nowMs
  }
}

function plannedMoveOf(move: Move, wallMs: number): PlannedMove {
  const { kind, goal, replicas, directory } = move
  const { topicId, partition, state } = move.of
  const note = kind === 'replica' ? noteOf(move, wallMs) : null
  return { kind, goal: goal!, topicId, partition, partitionEpoch: state.partitionEpoch, replicas, directory, note }
}

function noteOf({ replicas, goal, reason, to, of: { state } }: Move, wallMs: number): MoveNote {
  const earlierInSync = state.isr.filter((id) => !to.includes(id))
  // Only an operator lowers the replication factor, and with it the ISR.
  const inSyncCount = Math.min(earlierInSync.length, replicas.length)
  return { replicas, goal: goal!, reason, inSyncCount, beganWallMs: Math.round(wallMs) }
}

function hintsOf(plan: Plan, judgement: Judgement, restraint: string | null, recalled: Set<number>): BalanceHints {
  const isActive = restraint === null
  const full = plan.open.filter((broker) => !broker.hasRoom(0, plan.settings.diskShare)).map(({ id }) => id)
  return {
    recovering: isActive ? judgement.recovering : [],
    full: isActive ? full : [],
    unfit: [...judgement.unfit.keys()],
    recalled: [...recalled],
    returnsLeaders: isActive,
  }
}
