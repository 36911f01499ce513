// Assembles a shard from its core and its features, and gives their parts an order.
//
// Owner: the shard. shard.ts drives the parts at a start, in each tick and at a shutdown.

import { Lazy } from '../../base/lib/lazy.ts'
import type { Calls } from '../../base/lib/thread-calls.ts'
import { randomUuid } from '../../base/model/uuid.ts'
import { MetadataImage } from '../../cluster/metadata/image.ts'
import { describeTravellingOf } from '../../cluster/metadata/travelling.ts'
import { ClientTelemetry } from '../../services/telemetry/client-telemetry.ts'
import { BatchScan } from '../../storage/shard-storage/batch-scan.ts'
import { fillGauge } from './changes/fill.ts'
import { assembleCoordination, type Coordination } from './coordination.ts'
import { SHARD_FEATURES } from './features.ts'
import { assembleReading, type Reading } from './fetch/reading.ts'
import { JoinedFeatures } from './joined-features.ts'
import { LocalLogs } from './local-logs.ts'
import { MovingPartitions } from './moving-partitions.ts'
import { Produces } from './produce/produces.ts'
import { assembleReplication, type Replication } from './replica/replication.ts'
import { createShardCore, type ShardCore } from './shard-core.ts'
import type { FeatureHost, ShardFeature } from './shard-feature.ts'
import { ShardMessages } from './shard-messages.ts'
import type { ShardOptions } from './shard-options.ts'
import type { ShardPart } from './shard-part.ts'
import { PartList } from './shard-part.ts'
import { ShardReports } from './shard-reports.ts'
import { assembleShareGroups, type ShareGroups } from './share/share-groups.ts'
import { ShownBrokers } from './shown-brokers.ts'

export abstract class ShardParts {
  readonly options: ShardOptions
  readonly core: ShardCore
  /** The parts read it as an `ImageView`, which has no array of partitions that could be taken for complete. */
  readonly image = new MetadataImage()
  readonly routes: ShardCore['routes']
  readonly counters: ShardCore['counters']
  readonly logs: LocalLogs
  readonly produces: Produces
  /** Null on a single node. */
  readonly replication: Replication | null
  readonly reading: Reading
  readonly coordination: Coordination
  readonly shareGroups: Lazy<ShareGroups>
  readonly shownBrokers: ShownBrokers
  readonly features = new JoinedFeatures()
  readonly reports: ShardReports
  readonly telemetry: ClientTelemetry
  protected readonly moving: MovingPartitions
  protected readonly parts = new PartList()
  /**
   * True from `beginTick` to the end of `work`. Work that is queued meanwhile runs in this tick, and needs no wake-up.
   */
  protected isTicking = false
  readonly #messages: ShardMessages
  readonly #featureParts: ShardPart[] = []

  constructor(options: ShardOptions) {
    this.options = options
    this.core = this.#createCore()
    this.logs = this.#createLogs()
    const { core, logs } = this
    const { image, clock, random, settings } = core
    this.routes = core.routes
    this.counters = core.counters
    this.moving = new MovingPartitions(() => clock.nowMs(), core.wakeAgain)
    this.produces = this.#createProduces()
    this.replication = core.hasFollowers
      ? assembleReplication(core, logs.followed, () => logs.manager.logs, options)
      : null
    this.reading = assembleReading(core, logs, this.replication, options)
    this.coordination = this.#createCoordination()
    const { replication, reading, coordination } = this
    this.shareGroups = new Lazy(
      () => assembleShareGroups(core, logs, reading, coordination, options, this.features.barrierOf, this.moving),
      () => this.#listParts(),
    )
    this.shownBrokers = new ShownBrokers(image.brokers, clock, settings['broker.session.timeout.ms'])
    this.reports = new ShardReports({
      ...core,
      ...coordination,
      coordinators: coordination.groups,
      logs,
      shareGroups: this.shareGroups,
    })
    this.telemetry = new ClientTelemetry({
      image,
      nowMs: () => clock.nowMs(),
      newId: () => randomUuid((count) => random.bytes(count)),
      bytesMax: settings['telemetry.max.bytes'],
    })
    this.#messages = new ShardMessages(this, options.onAccepted)
    for (const feature of SHARD_FEATURES) this.features.join(feature.name, feature.build(this.#hostOf(feature)))
    this.#listParts()
    // The log manager listens before the coordinators and the replica fetchers, because they need the partition's log.
    if (replication !== null)
      for (const each of [replication.throttles, replication.copies, replication.slowReplicas]) image.listen(each)
    image.listen(logs.manager)
    for (const { listener } of this.features.all) if (listener !== undefined) image.listen(listener)
    for (const each of [coordination.coordinators, reading.fetches, this.shownBrokers]) image.listen(each)
    if (replication !== null) for (const each of [replication.fences, replication.emptyPartitions]) image.listen(each)
    if (replication?.followers) image.listen(replication.followers)
  }

  /** Resolves to -1 if no producer id is available now. Never rejects. */
  takeProducerId(): Promise<number> {
    return this.options.takeProducerId?.() ?? Promise.resolve(-1)
  }

  /** Something other than a Produce or a Fetch has happened, so the parts that rest run too: see shard-part.ts. */
  alert(): void {
    this.parts.alert()
  }

  abstract relieveMemory(): void

  abstract relieve(): void

  /** A part comes after those that give it work within a tick. The list is made again when a feature is built. */
  #listParts(): void {
    const { core, logs, replication, reading, coordination } = this
    const shareGroups = this.shareGroups.built
    const fill = core.shardsMax > 1 ? fillGauge(core) : undefined
    const parts = [
      shareGroups?.parts,
      coordination.coordinators,
      logs.upkeep,
      reading.commits,
      this.moving,
      reading.metadataWaits,
      replication?.followers,
      coordination.transactions,
      core.brokerRequests,
      shareGroups?.toCoordinators,
      replication?.lowWatermarkWaits,
      reading.fetches,
      replication?.handovers,
      replication?.isrChanges,
      replication?.fences,
      replication?.slowReplicas,
      replication?.peerRequests,
      // Only a partition with other replicas holds acknowledgements back, and the followers' fetches release them.
      replication === null ? null : this.produces.acknowledgements,
      this.#featureParts,
      fill,
      this.#messages,
    ]
    // These call `wake` whenever they get work that cannot wait.
    const resting = [
      coordination.coordinators,
      logs.upkeep,
      reading.commits,
      reading.metadataWaits,
      coordination.transactions,
      core.brokerRequests,
      replication?.lowWatermarkWaits,
      replication?.handovers,
      replication?.isrChanges,
      replication?.fences,
      replication?.slowReplicas,
      replication?.peerRequests,
      fill,
    ]
    this.parts.set(
      parts.flatMap((part) => part ?? []),
      resting,
    )
    // The tick that is running may have taken the old list.
    if (this.isTicking) core.wakeAgain()
  }

  #hostOf({ name }: ShardFeature): FeatureHost {
    const { core, options, logs, produces, reading, coordination } = this
    return {
      core,
      options,
      logs,
      produces,
      reading,
      coordination,
      shareGroups: this.shareGroups.get,
      control: <Api>() => (options.controlOf?.(name) ?? null) as Calls<Api> | null,
      describeTravelling: describeTravellingOf(SHARD_FEATURES),
      addParts: (parts) => {
        this.#featureParts.push(...parts)
        this.#listParts()
      },
      addScreen: (screen) => this.produces.screens.push(screen),
    }
  }

  #createCore(): ShardCore {
    return createShardCore(this.options, this.image, {
      openLog: (route) => this.logs.manager.openNew(route),
      settingsOf: (topic) => this.logs.manager.configOf(topic),
      onFailure: (error) => this.logs.storage.onFailure(error),
      onMessage: (thread, words, at) => this.#messages.onMessage(thread, words, at),
      local: () => this.coordination.localBroker,
      nowMs: () => this.reading.fetches.nowMs,
      wake: () => {
        if (this.isTicking) this.alert()
        else this.core.wakeAgain()
      },
      wakeAgain: () => {
        this.alert()
        this.options.wake(this.options.shardIndex)
      },
    })
  }

  #createLogs(): LocalLogs {
    return new LocalLogs(this.core, {
      shard: { ...this.options, env: { ...this.options.env, clock: this.core.clock } },
      shareStartOf: (key) => this.shareGroups.get().shareStates.startOffsetOf(key),
      onLed: (log) => this.replication?.onLed(log),
      policiesOf: this.features.policiesOf,
      tier: this.features.tier,
      onDamageChanged: (log) => {
        this.replication?.fences.onDamageChanged(log)
        this.coordination.coordinators.onDamageChanged(log)
      },
      replication: {
        isFenced: (log) => this.replication?.fences.isFenced(log) === true,
        refetch: async (log, offset) => (await this.replication?.followers?.refetch(log, offset)) === true,
      },
      onLost: () => {
        this.coordination.coordinators.close()
        this.replication?.followers?.close()
        this.features.notify('onDirectoryLost')
      },
    })
  }

  #createProduces(): Produces {
    const { background, doorbell, areRegistered } = this.options
    const { directory, storage } = this.logs
    return new Produces({
      ...this.core,
      background,
      doorbell,
      areRegistered,
      directory,
      storage,
      moving: this.moving,
      verificationRequests: {
        addPartition: (request) => this.coordination.transactions.verificationRequests.addPartition(request),
      },
      requestPolicies: this.features.requestPolicies,
      judge: this.features.judge,
      relieve: () => this.relieveMemory(),
    })
  }

  #createCoordination(): Coordination {
    const { storage, manager, upkeep } = this.logs
    return assembleCoordination(this.core, {
      produces: this.produces,
      callOwner: this.reading.ownerCalls.call,
      awaitMetadata: (isKnown) => this.reading.metadataWaits.until(isKnown),
      scan: new BatchScan(storage.drainer, storage.files, this.core.holds, storage.fileChanges),
      sync: (log) => storage.directWrites.sync(log),
      logs: () => manager.logs,
      suspect: (log) => void upkeep.inspector.inspectLog(log),
      trustedMs: () => this.core.time.expiryMs(),
      authorizer: this.options.authorizer,
      takeProducerId: () => this.takeProducerId(),
      groupPolicies: this.features.groupPolicies,
      defersTransaction: this.features.defersTransaction,
      requestPolicies: this.features.requestPolicies,
      shareStates: () => this.shareGroups.get().shareStates,
      // `OvertakenQueues` watches a coordinator's share partitions even if no member fetches.
      onShareCoordinator: () => this.shareGroups.get(),
    })
  }
}
