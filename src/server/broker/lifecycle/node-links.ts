// This broker's links: to the other live brokers, and to the voters. It also passes on to the shards
// what the controller knows of the links of other brokers.
//
// Owner: the control thread. The heartbeats drive it, so it has no timer.
import { formatAddress } from '../../../base/config/listeners.ts'
import type { Settings } from '../../../base/config/settings.ts'
import type { Clock } from '../../../base/lib/env.ts'
import { isSameValue } from '../../../base/lib/same-value.ts'
import { within } from '../../../base/lib/within.ts'
import type { FailingLink, LinkReport, StrandedPartition } from '../../../base/model/health/links.ts'
import type { Log } from '../../../base/observe/log.ts'
import type {
  BrokenLink,
  BrokerHeartbeatRequest,
  BrokerHeartbeatResponse,
} from '../../../base/wire/generated/63-broker-heartbeat.ts'
import { slowBrokerOf } from '../../../cluster/metadata/balance-state.ts'
import type { MetadataImage } from '../../../cluster/metadata/image.ts'
import { type Voter, withListenerFirst } from '../../../cluster/raft/machine/replicas.ts'
import type { NodeConnector } from '../node-connector.ts'
import { LATE_MS, type LinkTarget, LinkWatch } from './link-watch.ts'

/** A controller counts a connection with a node's id as a sign of life, so a probe has another client id. */
const PROBE_CLIENT_ID = 'link-probe'
/** A login across the globe takes about 2 s. */
const CONTROLLER_PROBE_MS = 4000
/** A broker that has died or restarts is fenced sooner than this, and a new active controller is found. */
const BROKEN_MS = 3000
/** Nothing tells of a voter's restart. Nothing waits for its link either, while the heartbeats get responses. */
const SPARE_BROKEN_MS = 30_000
/** A report has the links to the voters as of no longer ago than this. */
const REPORT_AGE_MS_MAX = 1000
const STRANDED_MAX = 100

export interface LinkedShards {
  /** Resolves to why that broker is not reached, or to null. */
  probe(brokerId: number, clusterId: string): Promise<string | null>
  onBrokenLinks(links: readonly BrokenLink[]): void
  strandedPartitions(): Promise<StrandedPartition[]>
}

export interface NodeLinksOptions {
  readonly clock: Clock
  readonly log: Log
  readonly settings: Settings
  readonly image: MetadataImage
  readonly clusterId: string
  readonly shards: LinkedShards
  readonly voters: () => readonly Pick<Voter, 'id' | 'endpoints'>[]
  readonly connect: NodeConnector['connect']
  readonly sendHeartbeat: () => void
}

export class NodeLinks {
  readonly brokers: LinkWatch
  readonly #options: NodeLinksOptions
  readonly #controllers: LinkWatch
  /** A broker that starts may wait for the controllers to start, and that is no broken link. */
  #isServing = false
  #hasController = true
  #isMarkedSlow = false
  readonly #lateIds = new Set<number>()
  #heardLinks: readonly BrokenLink[] = []

  constructor(options: NodeLinksOptions) {
    const { clock, log, settings, image, shards, sendHeartbeat } = options
    const common = { clock, log, nodeId: settings['node.id'], onChange: sendHeartbeat }
    this.#options = options
    this.brokers = new LinkWatch({
      ...common,
      role: 'broker',
      brokenMs: () => BROKEN_MS,
      targets: () => this.#peers(),
      probe: (id) => shards.probe(id, options.clusterId),
    })
    this.#controllers = new LinkWatch({
      ...common,
      role: 'controller',
      brokenMs: () => (this.#hasController ? SPARE_BROKEN_MS : BROKEN_MS),
      targets: () => this.#otherVoters(),
      probe: (id) => this.#probeController(id),
    })
    image.listen({ batchApplied: () => this.#probeIfMarkedSlow() })
  }

  get failing(): FailingLink[] {
    return [...this.#controllers.failing, ...this.brokers.failing]
  }

  async report(): Promise<LinkReport> {
    const { clock, shards } = this.#options
    // Standby controllers do not talk to each other, so only a probe shows whether they could hold an election.
    if (this.#isServing) await within(LATE_MS + 1, this.#controllers.run(REPORT_AGE_MS_MAX), { clock })
    const all = this.#heardLinks.length === 0 ? [] : await shards.strandedPartitions()
    const stranded = all.sort((a, b) => b.lostCount - a.lostCount).slice(0, STRANDED_MAX)
    return {
      failing: this.failing,
      doubted: this.brokers.doubtedIds,
      doubtedVoters: this.#controllers.doubtedIds,
      stranded,
      strandedCount: all.length,
    }
  }

  /** A follower cannot tell a link that loses the records from an idle one, so it is told to probe. */
  onLateFollower(brokerId: number): void {
    this.#lateIds.add(brokerId)
  }

  /** A heartbeat is being sent, and the shards are open. Returns its fields. */
  survey(): Pick<BrokerHeartbeatRequest, 'unreachedBrokers' | 'lateFollowers'> {
    this.#isServing = true
    void this.brokers.run()
    const unreachedBrokers = this.brokers.unreachedIds
    const lateFollowers = [...this.#lateIds]
    this.#lateIds.clear()
    return {
      ...(unreachedBrokers.length > 0 && { unreachedBrokers }),
      ...(lateFollowers.length > 0 && { lateFollowers }),
    }
  }

  /** The response is null if the heartbeat has failed. */
  onHeartbeatEnded(response: BrokerHeartbeatResponse | null): void {
    const { settings, shards } = this.#options
    this.#hasController = response !== null
    if (this.#isServing) void this.#controllers.run(this.#hasController ? undefined : CONTROLLER_PROBE_MS)

    const { brokenLinks = [], waitingLeaders = [] } = response ?? {}
    for (const id of waitingLeaders) this.brokers.suspect(id)
    // Most faults break both directions. So a handover does not count on this broker's way back while that is in doubt.
    const nodeId = settings['node.id']
    const cutOffIds = brokenLinks.flatMap(({ from, to }) => (to === nodeId ? from : []))
    const doubtedIds = this.brokers.doubtedIds.filter((id) => cutOffIds.includes(id))
    for (const id of cutOffIds) this.brokers.suspect(id)

    const links = [...brokenLinks, ...doubtedIds.map((to) => ({ from: nodeId, to }))]
    if (isSameValue(links, this.#heardLinks)) return
    this.#heardLinks = links
    shards.onBrokenLinks(links)
  }

  /** To a leader, a follower with a broken link looks slow. Only the follower can find out which it is. */
  #probeIfMarkedSlow(): void {
    const { image, settings } = this.#options
    const isMarked = slowBrokerOf(image) === settings['node.id']
    if (isMarked && !this.#isMarkedSlow && this.#isServing) void this.brokers.run(0)
    this.#isMarkedSlow = isMarked
  }

  #peers(): LinkTarget[] {
    const { image, settings } = this.#options
    return [...image.brokers.all()].flatMap(({ id, epoch, fenced }) => {
      if (fenced || id === settings['node.id']) return []
      const endPoint = image.brokers.endPoint(id, settings['inter.broker.listener.name'])
      return { id, epoch, address: endPoint === undefined ? 'no inter-broker listener' : formatAddress(endPoint) }
    })
  }

  #otherVoters() {
    const { voters, settings, image } = this.#options
    return voters().flatMap(({ id, endpoints }) => {
      const [endpoint] = withListenerFirst(endpoints, settings['controller.listener.names'][0]!)
      const broker = image.brokers.get(id)
      // A voter whose broker is fenced is probably down. It is tried all the same if it may be the last hope.
      const isDown = broker?.fenced === true && this.#hasController
      if (id === settings['node.id'] || endpoint === undefined || isDown) return []
      return { id, epoch: broker?.epoch ?? 0, address: formatAddress(endpoint), endpoint }
    })
  }

  /** Rejects with the reason if the controller is not reached. */
  async #probeController(id: number): Promise<null> {
    const { endpoint } = this.#otherVoters().find((each) => each.id === id)!
    const client = await this.#options.connect(endpoint, PROBE_CLIENT_ID, CONTROLLER_PROBE_MS)
    client.close()
    return null
  }
}
