// The balancer of one active controller: metadata, heartbeats and time in; moves and their reasons out. Pure.
//
// Each round plans anew, so a new controller just continues. Only its waits begin again.

import type { CommandOf } from '../controller/commands.ts'
import { METADATA_VERSION, VERSION_FEATURE } from '../controller/features.ts'
import { avoidanceOf, type BalanceSettings, hiddenConfigs, MOVE_PREFIX, noteNameOf } from '../metadata/balance-state.ts'
import type { MetadataImage } from '../metadata/image.ts'
import type { BalanceReport } from '../wire/generated/46-list-partition-reassignments.ts'
import type { BrokerHeartbeatRequest } from '../wire/generated/63-broker-heartbeat.ts'
import { Admission } from './admission.ts'
import { relieveDisks, TARGET_MARGIN } from './disks.ts'
import { Durations } from './durations.ts'
import type { Broker, Goal, Steps } from './layout.ts'
import { LoadGoals } from './load-goals.ts'
import { byCountWithin, type Move, type Plan } from './plan.ts'
import { cancelStuckMoves, emptyLeaving, isWideOutage, moveAvoidedLeaders, rebuildLost } from './repairs.ts'
import { brokerRows, reportOf } from './report.ts'
import { SlowBroker } from './slow-broker.ts'
import { noteOf, Survey } from './survey.ts'

/** An operator has asked for these, or they end what the balancer began. So they run in every mode. */
const REQUESTED: ReadonlySet<Goal | null> = new Set<Goal>(['leaving', 'avoided', 'returned', 'cancelled'])
/** A broker counts as recovered after this time, even if one of its replicas never catches up. */
const RECOVERY_MS_MAX = 1_800_000
/** A restarted broker leads again when it has been in all its ISRs for this long. */
const RETURN_MS = 60_000
/** A broker without a heartbeat for this long is no longer known to have the disks that it reported. */
const SILENT_MS = 30_000

export interface Round {
  readonly command: CommandOf<'apply-moves'>
  /** These are in the order of the command's moves. */
  readonly begun: readonly Move[]
  readonly report: BalanceReport
  /** The leaving brokers without a replica, and for how long they have had none. */
  readonly emptied: ReadonlyMap<number, number>
}

export class Planner {
  readonly slow: SlowBroker
  readonly #image: MetadataImage
  readonly #survey: Survey
  readonly #durations = new Durations()
  readonly #loadGoals = new LoadGoals(this.#durations)
  readonly #heard = new Map<number, { readonly atMs: number; readonly isForeign: boolean }>()
  /** By broker, the epoch in which it has been in all its ISRs since it was last open. */
  readonly #recovered = new Map<number, number>()
  /** These brokers were avoided, and have not got their leaderships back. */
  readonly #away = new Set<number>()

  constructor(image: MetadataImage, nowMs: number) {
    this.#image = image
    this.#survey = new Survey(image)
    this.slow = new SlowBroker(image, nowMs)
  }

  onHeartbeat(
    { brokerId, slowBroker, loads }: Pick<BrokerHeartbeatRequest, 'brokerId' | 'slowBroker' | 'loads'>,
    nowMs: number,
  ): void {
    this.#heard.set(brokerId, { atMs: nowMs, isForeign: slowBroker === undefined })
    if (loads?.[0] === undefined) this.#survey.forget(brokerId)
    else this.#survey.onReport(brokerId, loads[0])
  }

  /** Returns why nothing moves unasked, or null. */
  restraint({ mode }: BalanceSettings): string | null {
    if (mode !== 'auto') return `millrace.balance.mode is ${mode}`
    const foreign = [...this.#image.brokers.all()].find(({ id }) => this.#isForeign(id))
    return foreign === undefined ? null : `broker ${foreign.id} is Apache Kafka, or millrace before 0.3`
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

  *round(settings: BalanceSettings, nowMs: number): Steps<Round> {
    const durations = this.#durations
    durations.beginRound(nowMs)
    for (const [id, { atMs }] of this.#heard) if (nowMs - atMs > SILENT_MS) this.#survey.forget(id)
    const plan = yield* this.#survey.plan(settings, nowMs)
    const recovering = this.#judgeBrokers(plan)
    const brokers = yield* brokerRows(plan, this.#survey, recovering)
    const emptied = brokers.filter(({ state, replicaCount }) => state === 'leaving' && replicaCount === 0)
    yield* this.#runGoals(plan, recovering)
    const restraint = this.restraint(settings)
    for (const id of this.slow.reported(nowMs))
      if (avoidanceOf(plan.image, id) === null) plan.notices.add(`broker ${id} is far slower than its peers`)
    const { begun, waiting } = yield* this.#admit(plan, restraint)
    const isFull = (broker: Broker) => !broker.hasRoom(0, settings.diskShare)
    const hints =
      restraint === null
        ? { recovering, full: plan.open.filter(isFull).map(({ id }) => id) }
        : { recovering: [], full: [] }
    const noted = new Set(
      plan.running.flatMap(({ of, goal }) => (goal === null ? [] : noteNameOf(of.topicId, of.partition))),
    )
    const moves = begun.map((move) => {
      const {
        kind,
        replicas,
        directory,
        of: { topicId, partition, state },
      } = move
      return {
        kind,
        topicId,
        partition,
        partitionEpoch: state.partitionEpoch,
        replicas,
        directory,
        note: kind === 'replica' ? noteOf(move) : null,
      }
    })
    return {
      command: { moves, hints, endedNotes: this.#notes.filter((name) => !noted.has(name)) },
      begun,
      report: reportOf(plan, brokers, restraint, begun, waiting),
      emptied: new Map(emptied.map(({ id }) => [id, durations.holds(`emptied ${id}`)])),
    }
  }

  get #notes(): string[] {
    return [...hiddenConfigs(this.#image).keys()].filter((name) => name.startsWith(MOVE_PREFIX))
  }

  /** Such a broker neither reports nor throttles. Apache Kafka supports older metadata than any millrace. */
  #isForeign(id: number): boolean {
    const levels = this.#image.brokers.get(id)?.features.find(({ name }) => name === VERSION_FEATURE)
    return (
      this.#heard.get(id)?.isForeign === true || (levels?.minSupportedVersion ?? METADATA_VERSION) < METADATA_VERSION
    )
  }

  /** Decides what each broker may be given. Returns those that are still recovering. */
  #judgeBrokers(plan: Plan): number[] {
    const { image, settings } = plan
    for (const id of this.#away) if (image.brokers.get(id) === undefined) this.#away.delete(id)
    for (const { id, isOpen, isServing } of plan.brokers) {
      if (!isServing && avoidanceOf(image, id) !== 'drained') this.#durations.holds(`down ${id}`)
      if (avoidanceOf(image, id) !== null) this.#away.add(id)
      if (!isOpen) this.#recovered.delete(id)
    }
    return plan.open.flatMap((broker) => {
      const { id } = broker
      const epoch = image.brokers.get(id)?.epoch ?? -1
      if (!this.#survey.lagging.has(id) || this.#durations.holds(`lagging ${id} ${epoch}`) > RECOVERY_MS_MAX)
        this.#recovered.set(id, epoch)
      const isRecovered = this.#recovered.get(id) === epoch
      // A broker that is being filled would get too many leaders for the replicas that are still to come.
      broker.takesLeaders = isRecovered && this.#durations.held(`filled ${id}`) < 0
      broker.takesReplicas &&= settings.mode === 'off' || this.#isKnown(id)
      return isRecovered ? [] : id
    })
  }

  /** A broker whose own file switches the balancer off never reports. */
  #isKnown(id: number): boolean {
    return this.#survey.hasReportOf(id) || this.#isForeign(id) || this.#durations.holds(`unreported ${id}`) > SILENT_MS
  }

  *#runGoals(plan: Plan, recovering: readonly number[]): Steps {
    const { settings, open } = plan
    const durations = this.#durations
    // The layout counts on preferred leaders, so it does not wait for the controller's periodic election.
    const isDue = (id: number) =>
      settings.movesLeaders &&
      this.restraint(settings) === null &&
      durations.holds(`recovered ${id}`) >= Math.min(settings.imbalanceMs, RETURN_MS)
    const returning = new Set(open.filter(({ id }) => !recovering.includes(id) && (this.#away.has(id) || isDue(id))))
    cancelStuckMoves(plan, durations)
    yield* moveAvoidedLeaders(plan, returning)
    for (const { id } of returning)
      if (!plan.moves.some(({ goal, to }) => goal === 'returned' && to[0] === id)) this.#away.delete(id)
    const isActive = settings.mode !== 'off' && !isWideOutage(plan)
    if (isActive) yield* rebuildLost(plan, durations)
    yield* emptyLeaving(plan)
    if (!isActive) return
    // A relief keeps racks as far apart as they are, and cannot wait.
    yield* relieveDisks(plan, durations)
    if (recovering.length > 0 || !open.every(({ id }) => this.#isKnown(id))) return
    yield* plan.each((partition) => {
      const move = partition.mayCopy
        ? plan.rackMoveOf(partition, byCountWithin(settings.diskShare - TARGET_MARGIN, partition))
        : null
      if (move !== null) plan.reassign(partition, partition.replacing(...move), 'racks', 'its replicas share a rack')
    })
    // The layout must not count on moves that are yet to be admitted.
    if (plan.moves.length === 0) yield* this.#loadGoals.run(plan)
  }

  *#admit(plan: Plan, restraint: string | null): Steps<{ begun: Move[]; waiting: [Move, string][] }> {
    const [durations, admission] = [this.#durations, new Admission(plan)]
    const { imbalanceMs } = plan.settings
    const [begun, waiting]: [Move[], [Move, string][]] = [[], []]
    // The wait of a goal with a running move is over, also if another controller has begun it.
    for (const { goal } of plan.advancing) durations.holds(goal!, imbalanceMs)
    for (const move of plan.moves) {
      const { goal, kind, of } = move
      const leftMs = goal === 'counts' || goal === 'racks' ? imbalanceMs - durations.holds(goal) : 0
      if (restraint !== null && !REQUESTED.has(goal)) waiting.push([move, 'planned'])
      else if (leftMs > 0) waiting.push([move, `in ${Math.ceil(leftMs / 1000)} s`])
      else if (!admission.admit(move)) waiting.push([move, 'queued'])
      else {
        begun.push(move)
        if (kind === 'replica') this.#survey.onMoving(plan, move)
        if (goal === 'traffic') of[kind === 'leader' ? 'handedOverMs' : 'copiedMs'] = plan.nowMs
      }
      if (plan.endsStep()) yield
    }
    for (const { goal, kind, to } of [...plan.advancing, ...begun])
      if (goal === 'counts' && kind === 'replica') durations.holds(`filled ${to[0]}`)
    // The leaders follow in the round after the last copy.
    if (plan.open.some(({ id }) => durations.held(`filled ${id}`) >= 0)) durations.holds('counts', imbalanceMs)
    return { begun, waiting }
  }
}
