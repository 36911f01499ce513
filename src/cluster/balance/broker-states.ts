// Decides, in each round, what every broker may be given, from its heartbeats and from those of its peers. Pure.

import type { BrokerHeartbeatRequest } from '../../base/wire/generated/63-broker-heartbeat.ts'
import { isApacheKafka } from '../controller/features.ts'
import { avoidanceOf } from '../metadata/balance-state.ts'
import type { MetadataImage } from '../metadata/image.ts'
import type { Durations } from './durations.ts'
import type { Broker } from './layout.ts'
import type { Plan } from './plan.ts'
import { reachOf } from './reach.ts'
import type { Survey } from './survey.ts'

/** A broker counts as recovered after this time, even if one of its replicas never catches up. */
const RECOVERY_MS_MAX = 1_800_000
/** A broker without a heartbeat for this long is no longer known to have the disks that it reported. */
const SILENT_MS = 30_000

export type Heartbeat = Pick<BrokerHeartbeatRequest, 'brokerId' | 'slowBroker' | 'loads' | 'leaseClaims'>

type Unfitness = 'unreachable' | 'unconfigured'

/** The open brokers that cannot take their full share yet. */
export interface Judgement {
  /** These have not been in all their ISRs since they started. */
  readonly recovering: readonly number[]
  /** These would fail as leaders: their peers cannot reach them, or their settings lack a mirror's source. */
  readonly unfit: ReadonlyMap<number, Unfitness>
  /** The peers of these have not tried yet. */
  readonly untried: readonly number[]
}

interface Heard {
  readonly atMs: number
  readonly hasBalancer: boolean
  readonly hasLease: boolean
}

export class BrokerStates {
  readonly #image: MetadataImage
  readonly #survey: Survey
  readonly #durations: Durations
  readonly #heard = new Map<number, Heard>()
  /** By broker, the epoch in which it has been in all its ISRs since it was last open. */
  readonly #recovered = new Map<number, number>()

  constructor(image: MetadataImage, survey: Survey, durations: Durations) {
    this.#image = image
    this.#survey = survey
    this.#durations = durations
  }

  onHeartbeat({ brokerId, slowBroker, loads, leaseClaims }: Heartbeat, nowMs: number): void {
    this.#heard.set(brokerId, {
      atMs: nowMs,
      hasBalancer: slowBroker !== undefined,
      hasLease: leaseClaims !== undefined,
    })
    if (loads?.[0] === undefined) this.#survey.forget(brokerId)
    else this.#survey.onReport(brokerId, loads[0])
  }

  forgetSilent(nowMs: number): void {
    for (const [id, { atMs }] of this.#heard) if (nowMs - atMs > SILENT_MS) this.#survey.forget(id)
  }

  /** Returns why the balancer could lose records or overload a broker by moving anything, or null. */
  get incompatibility(): string | null {
    for (const { id, fenced } of this.#image.brokers.all()) {
      if (this.#isForeign(id)) return `broker ${id} is Apache Kafka, or millrace before 0.3`
      if (!fenced && this.#heard.get(id)?.hasLease === false) return `broker ${id} has not been upgraded yet`
    }
    return null
  }

  /** A broker whose own file switches the balancer off never reports. */
  readonly isKnown = (id: number): boolean =>
    this.#survey.hasReportOf(id) || this.#isForeign(id) || this.#durations.holds(`unreported ${id}`) > SILENT_MS

  /** Sets `takesReplicas` and `takesLeaders` of the plan's brokers. */
  judge(plan: Plan): Judgement {
    for (const { id, isOpen, isServing } of plan.brokers) {
      if (!isServing && avoidanceOf(plan.image, id) !== 'drained') this.#durations.holds(`down ${id}`)
      if (!isOpen) this.#recovered.delete(id)
    }

    const recovering: number[] = []
    const unfit = new Map<number, Unfitness>()
    const untried: number[] = []
    for (const broker of plan.open) {
      const { id } = broker
      const isRecovered = this.#isRecovered(id)
      if (!isRecovered) recovering.push(id)

      const reach = this.#reachOf(plan, broker)
      if (reach === 'unknown') untried.push(id)
      if (reach === 'unreached') unfit.set(id, 'unreachable')
      else if (this.#lacksSource(plan, id)) unfit.set(id, 'unconfigured')
      const isFit = reach === 'reached' && !unfit.has(id)

      // A broker that is being filled would get too many leaders for the replicas that are still to come.
      broker.takesLeaders = isRecovered && isFit && this.#durations.held(`filled ${id}`) < 0
      broker.takesReplicas &&= isFit && (plan.settings.mode === 'off' || this.isKnown(id))
    }
    return { recovering, unfit, untried }
  }

  #isRecovered(id: number): boolean {
    const epoch = this.#image.brokers.get(id)?.epoch ?? -1
    const isLagging = this.#survey.lagging.has(id) && this.#durations.holds(`lagging ${id} ${epoch}`) <= RECOVERY_MS_MAX
    if (!isLagging) this.#recovered.set(id, epoch)
    return this.#recovered.get(id) === epoch
  }

  #reachOf(plan: Plan, { id }: Broker): 'reached' | 'unreached' | 'unknown' {
    if (plan.settings.mode === 'off') return 'reached'
    const reach = reachOf(plan, this.#survey.reports, this.isKnown, id)
    if (reach.state === 'unreached') {
      const peers = `broker${reach.by.length > 1 ? 's' : ''} ${reach.by.join(', ')}`
      plan.block(
        `broker ${id} gets no replicas, because ${peers} cannot reach it: check its advertised.listeners and its firewall`,
      )
    }
    return reach.state
  }

  /** A source that every broker lacks counts against none, because no other leader would copy from it either. */
  #lacksSource(plan: Plan, id: number): boolean {
    const { reports } = this.#survey
    const isElsewhere = (source: string) =>
      [...reports.values()].some(({ missingSources }) => !missingSources?.includes(source))
    const source = reports.get(id)?.missingSources?.find(isElsewhere)
    if (source === undefined) return false

    plan.block(
      `broker ${id} gets no replicas, because it has no millrace.mirror.source.${source}.bootstrap.servers: add it, and run \`millrace mirror reload ${source}\``,
    )
    return true
  }

  /** Such a broker neither reports nor throttles. */
  #isForeign(id: number): boolean {
    return isApacheKafka(this.#image.brokers.get(id)?.features ?? []) || this.#heard.get(id)?.hasBalancer === false
  }
}
