// The membership of a broker in a cluster. It owns everything that sends requests to the active controller.
//
// Owner: the control thread.

import { formatEndpoint, isLoopback } from '../../../base/config/listeners.ts'
import type { Settings } from '../../../base/config/settings.ts'
import type { Env } from '../../../base/lib/env.ts'
import { canonicalHostName, isNameOf } from '../../../base/lib/host-name.ts'
import type { DamageMark } from '../../../base/model/damage.ts'
import { NO_EPOCH } from '../../../base/model/ids.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import type { Log } from '../../../base/observe/log.ts'
import { balanceSettings } from '../../../cluster/metadata/balance-state.ts'
import { judgesDirectories } from '../../../cluster/metadata/health/verdicts.ts'
import type { MetadataImage } from '../../../cluster/metadata/image.ts'
import type { QuorumLeader } from '../../../cluster/raft/quorum-options.ts'
import { requireNoPartitions } from '../../../cluster/raft/store/metadata-location.ts'
import type { IsrChange } from '../../../cluster/replication/isr-tracker.ts'
import type { LeaseMemory } from '../../shard/produce/lease-memory.ts'
import { ActiveController } from '../active-controller.ts'
import type { ControlPlane } from '../control/control-plane.ts'
import { ControllerChannel } from '../control/controller-channel.ts'
import { Forwarding } from '../control/forwarding.ts'
import type { DataDirectories } from '../directories/data-directories.ts'
import { internalTopics } from '../internal-topics.ts'
import type { NodeConnector } from '../node-connector.ts'
import type { Registration } from '../registration.ts'
import type { BrokerShards } from '../threads/broker-shards.ts'
import { AlterPartitionManager, type IsrRequester } from './alter-partition-manager.ts'
import { setClusterMinIsr } from './cluster-min-isr.ts'
import { DamageMarks } from './damage-marks.ts'
import { LeaseDriver } from './lease-driver.ts'
import { LifecycleDriver, type LifecycleDriverOptions } from './lifecycle-driver.ts'
import { LoadReporter, type LoadReporterOptions } from './load-reporter.ts'
import type { Membership } from './membership.ts'
import { NodeLinks } from './node-links.ts'
import { areOthersInSync } from './others-in-sync.ts'
import { type Assignment, ReplicaPlacement } from './replica-placement.ts'
import { returnLeadershipsAfterRepairs } from './returning-leaders.ts'

/** How long a forwarded request waits for the active controller. It equals the clients' default request.timeout.ms. */
const FORWARD_MS_MAX = 30_000

export interface ClusterMembershipOptions {
  readonly env: Env
  readonly settings: Settings
  readonly connect: NodeConnector['connect']
  /** The registration, which is complete once the listeners are bound. */
  readonly registration: () => Registration
  readonly trafficBytes: LoadReporterOptions['trafficBytes']
  readonly missingSources: LoadReporterOptions['missingSources']
  readonly relieveDisks: LoadReporterOptions['relieveDisks']
  readonly shards: Pick<
    BrokerShards,
    'fullShards' | 'ledTraffic' | 'isAllReplicated' | 'probe' | 'onBrokenLinks' | 'strandedPartitions'
  >
  readonly timeKeeper: LifecycleDriverOptions['timeKeeper']
  readonly leaseMemory: LeaseMemory
  readonly log: Log
  /** Called if the cluster does not accept this broker. */
  readonly onFatal: (error: Error) => void
}

export class ClusterMembership implements Membership {
  readonly forwarding: Forwarding
  links: NodeLinks | null = null
  readonly #options: ClusterMembershipOptions
  readonly #controller: ActiveController
  readonly #channel: ControllerChannel
  #lifecycle: LifecycleDriver | null = null
  #lease: LeaseDriver | null = null
  #reporter: LoadReporter | null = null
  #placement: ReplicaPlacement | null = null
  #alterPartitions: AlterPartitionManager | null = null
  #damageMarks: DamageMarks | null = null
  #image: MetadataImage | null = null
  /** This process's first registration, once the image has it. */
  #first: { readonly epoch: number; readonly incarnationId: Uuid } | null = null
  #isReplaced = false
  #appliedOffset = -1

  constructor(options: ClusterMembershipOptions) {
    const { settings, env } = options
    this.#options = options
    this.#controller = new ActiveController(settings['controller.listener.names'][0]!)
    this.#channel = new ControllerChannel({
      clock: env.clock,
      controller: this.#controller,
      connect: options.connect,
      nodeId: settings['node.id'],
      requestTimeoutMs: FORWARD_MS_MAX,
      retryTimeoutMs: FORWARD_MS_MAX,
    })
    this.forwarding = new Forwarding({
      clock: env.clock,
      channel: this.#channel,
      settings,
      internalTopics: internalTopics(settings, () => this.#image?.brokers.count ?? 0),
      brokerEpoch: () => this.#brokerEpoch(),
    })
  }

  async join(plane: Pick<ControlPlane, 'image' | 'current' | 'quorum'>, directories: DataDirectories): Promise<void> {
    const { image } = plane
    const { env, settings, connect, shards, log, onFatal } = this.#options
    this.#image = image
    const registration = this.#options.registration()
    // A node that rejects the metadata leaves no registration in it.
    const ready = plane.current.then(() => this.#readyRegistration(registration, image, directories))
    const controller = this.#controller
    const sendHeartbeat = () => this.#lifecycle?.onNews()
    const voters = () => plane.quorum.describe().voters
    const links = new NodeLinks({
      ...this.#options,
      clock: env.clock,
      image,
      voters,
      sendHeartbeat,
      clusterId: directories.metadata.clusterId,
    })
    this.links = links
    this.#reporter = new LoadReporter({
      ...this.#options,
      clock: env.clock,
      image,
      directories,
      peers: links.brokers,
      ledTraffic: () => shards.ledTraffic(),
    })
    this.#lease = new LeaseDriver({
      clock: env.clock,
      memory: this.#options.leaseMemory,
      log,
      sessionMs: settings['broker.session.timeout.ms'],
      routesAroundSlowBrokers: () => balanceSettings(image, settings).mode === 'auto',
      isAllReplicated: () => shards.isAllReplicated(),
      sendHeartbeat,
      onExpired: () => this.#channel.reconnect(),
    })
    const lifecycle = new LifecycleDriver({
      reporter: this.#reporter,
      lease: this.#lease,
      links,
      clock: env.clock,
      controller,
      connect,
      settings,
      registration: ready,
      fencesForDisk: () => !judgesDirectories(image) && areOthersInSync(image, registration.brokerId),
      fullLogDirs: () => [
        ...new Set(
          Array.from(shards.fullShards).flatMap((index) => directories.ofShard(index).identity?.directoryId ?? []),
        ),
      ],
      timeKeeper: this.#options.timeKeeper,
      log,
      onFatal: ({ message }) => onFatal(new Error(plane.quorum.explain(message))),
    })
    this.#lifecycle = lifecycle
    lifecycle.onApplied(Math.max(this.#appliedOffset, image.offset))
    await Promise.all([ready, lifecycle.register()])
    this.#first = { epoch: lifecycle.brokerEpoch, incarnationId: registration.incarnationId }
    if (this.endIfReplaced()) return
    requireReachable(registration, settings['inter.broker.listener.name'], image)
    const common = { clock: env.clock, image, channel: this.#channel, brokerEpoch: () => this.#brokerEpoch(), log }
    this.#placement = new ReplicaPlacement({ ...common, disk: env.disk, directories, given: settings.given })
    this.#alterPartitions = new AlterPartitionManager({ ...common, nodeId: settings['node.id'] })
    this.#damageMarks = new DamageMarks({ ...common, directories })
    if (settings['auto.leader.rebalance.enable'])
      returnLeadershipsAfterRepairs({ ...common, nodeId: settings['node.id'] })
    setClusterMinIsr(settings['min.insync.replicas'], common)
  }

  /** There is nothing to prepare: the broker gets leaderships only once it is unfenced. */
  async prepare(): Promise<void> {}

  async serve(): Promise<void> {
    this.#lease?.start()
    await this.#lifecycle?.unfence()
  }

  async leave(): Promise<void> {
    await this.#lease?.giveUp()
    await this.#lifecycle?.stop()
  }

  close(): void {
    this.#placement?.close()
    this.#alterPartitions?.close()
    this.#damageMarks?.close()
    this.#lease?.close()
    this.#lifecycle?.close()
    this.#channel.close()
  }

  endIfReplaced(): boolean {
    const { settings, onFatal } = this.#options
    const registered = this.#image?.brokers.get(settings['node.id'])
    const first = this.#first
    if (this.#isReplaced || first === null || registered === undefined) return this.#isReplaced
    if (registered.incarnationId === first.incarnationId || registered.epoch < first.epoch) return false
    this.#isReplaced = true
    this.close()
    const where = registered.endPoints.map(formatEndpoint).join(', ')
    onFatal(new Error(`another process has registered as broker ${registered.id}, at ${where}: this one is replaced`))
    return true
  }

  onLeader(leader: QuorumLeader): void {
    this.#controller.set(leader)
  }

  onApplied(offset: number): void {
    this.#appliedOffset = offset
    this.#lease?.onApplied(offset)
    this.#lifecycle?.onApplied(offset)
  }

  alterIsr(changes: readonly IsrChange[], shard: IsrRequester): void {
    this.#alterPartitions?.submit(changes, shard)
  }

  markDamaged(marks: readonly DamageMark[]): void {
    this.#damageMarks?.submit(marks)
  }

  async fenceDamaged(marks: readonly DamageMark[]): Promise<void> {
    await this.#damageMarks?.ensure(marks)
  }

  async place(assignments: readonly Assignment[]): Promise<void> {
    await this.#damageMarks!.place(assignments)
  }

  onDirectoryLost(lost: Uuid): void {
    this.#lifecycle?.onDirectoryLost(lost)
  }

  onDisk(isFull: boolean): void {
    this.#lifecycle?.onDisk(isFull)
  }

  onSlowBroker(brokerId: number): void {
    if (this.#reporter?.onSlowBroker(brokerId)) this.#lifecycle?.onNews()
  }

  /** Called when the metadata is current. Rejects if that metadata does not belong to this broker's partitions. */
  async #readyRegistration(
    registration: Registration,
    image: MetadataImage,
    directories: DataDirectories,
  ): Promise<Registration> {
    const { env, settings } = this.#options
    const { brokerId } = registration
    if (image.topics.count === 0 && image.brokers.get(brokerId) === undefined) {
      await requireNoPartitions(env.disk, settings['log.dirs'], directories.metadata.path)
    }
    return registration
  }

  #brokerEpoch(): number {
    return this.#lifecycle?.brokerEpoch ?? NO_EPOCH
  }
}

/** Throws if this broker advertises a loopback address, and another broker runs on a different host. */
export function requireReachable(
  { brokerId, listeners }: Pick<Registration, 'brokerId' | 'listeners'>,
  listenerName: string,
  { brokers }: MetadataImage,
): void {
  const local = listeners.find(({ name }) => name === listenerName)
  if (local === undefined || !isLoopback(local.host)) return
  for (const { id } of brokers.all()) {
    const other = brokers.isAlive(id) ? brokers.endPoint(id, listenerName) : undefined
    if (id === brokerId || other === undefined || isLoopback(other.host) || isNameOf(other.host, canonicalHostName()))
      continue
    throw new Error(
      `broker ${id} is on ${other.host}, and could not reach this one at ${local.host}: set advertised.listeners to an address ` +
        'that the other nodes can reach',
    )
  }
}
