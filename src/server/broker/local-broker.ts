// The broker of this process. This is the only place that assembles it, and it defines the order of its start and its
// shutdown.
//
// Thread: control.
// Start:    log directories, metadata log, registration, shards (all recover, then all write a checkpoint, then all
//           open their journals), listeners, unfencing, services.
// Shutdown: leadership moves to other brokers, listeners and services, shards (appends in flight become durable),
// metadata log.

import type { Duplex } from 'node:stream'
import { segmentFilesWithin } from '../../base/config/limits.ts'
import { brokerListeners, type Settings } from '../../base/config/settings.ts'
import { DirectoryTurns } from '../../base/lib/directory-turns.ts'
import type { Env } from '../../base/lib/env.ts'
import { NodeTime } from '../../base/lib/node-time.ts'
import { isWithoutRoom, PatientDisk } from '../../base/lib/patient-disk.ts'
import { ProcessHold } from '../../base/lib/process-hold.ts'
import { descriptorLimit } from '../../base/lib/process-limits.ts'
import { realClock, realEnvInTurns } from '../../base/lib/real-env.ts'
import { ENGINE_LISTENER } from '../../base/model/caller.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { NO_LINKS } from '../../base/model/health/links.ts'
import { randomUuid } from '../../base/model/uuid.ts'
import type { Native } from '../../base/native/contract.ts'
import { DirectoryFiles } from '../../base/native/directory-files.ts'
import { loadNative } from '../../base/native/load.ts'
import { type CounterSnapshot, Counters, TotalCounters } from '../../base/observe/counters.ts'
import { warnOfDamagedFile } from '../../base/observe/damaged-file.ts'
import { ErrorCounts } from '../../base/observe/error-counts.ts'
import { LimitedLog } from '../../base/observe/limited-log.ts'
import { nodeLoadOf } from '../../base/observe/load.ts'
import type { Log } from '../../base/observe/log.ts'
import type { MetadataBatch, MetadataImage } from '../../cluster/metadata/image.ts'
import { isUnknownConfig } from '../../cluster/metadata/notices.ts'
import { untornTopicsOf } from '../../storage/shard-storage/recovery/last-run.ts'
import { prepareDeletion, type TopicDeletion } from '../api/api-feature.ts'
import type { RequestFaults } from '../net/requests.ts'
import { LeaseMemory } from '../shard/produce/lease-memory.ts'
import type { ClosedLogs } from '../shard/reports/closed-logs.ts'
import { createSharedMemory, type SharedMemory } from '../shard/shared-memory.ts'
import type { CallingThread } from './calling-thread.ts'
import { controlContext } from './control/control-context.ts'
import { ControlPlane } from './control/control-plane.ts'
import { ControlRequests } from './control/control-requests.ts'
import { ControllerListeners } from './control/controller-listeners.ts'
import { planeOptions } from './control/plane-options.ts'
import { SnapshotThread } from './control/snapshot-thread.ts'
import { BrokerRun } from './directories/broker-run.ts'
import type { DataDirectories, DataDirectory } from './directories/data-directories.ts'
import { openDirectories } from './directories/open-directories.ts'
import { restrictDirectories } from './directories/private-files.ts'
import { requireOwnPaths } from './directories/shared-paths.ts'
import { Strays } from './directories/strays.ts'
import type { EngineBroker } from './engine-broker.ts'
import type { newTopics } from './given-topics.ts'
import { ownRoute } from './http/console-node.ts'
import { ClusterMembership } from './lifecycle/cluster-membership.ts'
import { trafficBytesOf } from './lifecycle/load-reporter.ts'
import { LoneMembership } from './lifecycle/lone-membership.ts'
import type { Membership } from './lifecycle/membership.ts'
import { listenAddress } from './listen-address.ts'
import { type BoundListener, Listeners } from './listeners.ts'
import { NodeLogLevel } from './log-level.ts'
import { needsValidation } from './metadata-guard.ts'
import { NodeConnector } from './node-connector.ts'
import { lastRunOf, registrationOf } from './registration.ts'
import { NodeRelocations } from './relocation/node-relocations.ts'
import { NodeSecurity } from './security/node-security.ts'
import { Services } from './services.ts'
import { storedSettingsWarner, warnOfMetadataElsewhere } from './stored-settings.ts'
import { BrokerShards, type ShardsPlace } from './threads/broker-shards.ts'
import { shardsMaxOf } from './threads/shard-handle.ts'
import { TimeKeeper } from './time/time-keeper.ts'

export type WantedTopic = ReturnType<typeof newTopics>[number]

export class LocalBroker implements EngineBroker {
  readonly #settings: Settings
  readonly #log: Log
  readonly #logLevel: NodeLogLevel
  readonly #engine: CallingThread | null
  /** The rate-limited log for events that clients cause. */
  readonly #clientLog: LimitedLog
  readonly #env: Env & { readonly disk: PatientDisk }
  readonly #native: Native = loadNative()
  readonly #files: DirectoryFiles
  readonly shared: SharedMemory
  readonly #time: NodeTime
  readonly #counters: Counters[]
  readonly #security: NodeSecurity
  readonly #listeners: Listeners
  readonly #shards: BrokerShards
  readonly #connector: NodeConnector
  readonly #membership: Membership
  readonly #snapshots: SnapshotThread
  readonly #where: ShardsPlace
  readonly #services: Services
  #directories: DataDirectories | null = null
  #timeKeeper: TimeKeeper | null = null
  #run: BrokerRun | null = null
  /** Null if this node is no controller, or is a single node. */
  #controllers: ControllerListeners | null = null
  #plane: ControlPlane | null = null
  /** It serves the shards, and is null until they start. */
  #requests: ControlRequests | null = null
  #strays: Strays | null = null
  #relocations: NodeRelocations | null = null
  #warnOfStored: (() => void) | null = null
  #failure: Error | null = null
  /**
   * Terminating the shards cancels their fsyncs, which fails the control thread's writes. That is no failure of the
   * broker.
   */
  #isAbandoned = false
  readonly #hold = new ProcessHold()
  readonly failed: Promise<Error>
  #fail: (error: Error) => void = () => undefined

  constructor(settings: Settings, log: Log, where: ShardsPlace, engine: CallingThread | null, faults?: RequestFaults) {
    this.#settings = settings
    this.#log = log
    this.#logLevel = new NodeLogLevel(log, settings)
    this.#engine = engine
    const linesMax = settings['millrace.log.client.lines.max']
    this.#clientLog = new LimitedLog(log, linesMax, () => this.#env.clock.nowMs())
    const directories = settings['log.dirs'].length
    // The stand-in keeps its sockets and its journal in one thread.
    const isAlone = this.#native.kind !== 'addon' || where === 'here'
    if (isAlone && directories > 1)
      throw new Error('several log.dirs need a thread each, and this broker runs in one thread')
    const shards = isAlone ? 1 : shardsMaxOf(settings)
    const segmentFilesMax = segmentFilesWithin(descriptorLimit(), shards)
    this.shared = createSharedMemory(shards, settings['millrace.arena.bytes'], engine?.arenaBytes, segmentFilesMax)
    const turns = new DirectoryTurns(this.shared.directoryTurns, settings['log.dirs'], shards, realClock)
    this.#files = new DirectoryFiles(directories > 1 ? settings['log.dirs'] : [], this.#native)
    const env = realEnvInTurns(turns, this.#files.callsFor)
    this.#env = { ...env, disk: new PatientDisk(env) }
    this.#time = new NodeTime(env.clock, this.shared.time)
    this.#counters = Array.from({ length: shards + 1 }, (_, thread) => new Counters(this.shared.counters, thread))
    this.failed = new Promise((resolve) => {
      this.#fail = (error) => {
        if (this.#isAbandoned) return
        this.#failure ??= error
        resolve(error)
      }
    })
    const { budgets } = this.shared
    const counters = this.#counters.at(-1)!
    this.#security = new NodeSecurity({ settings, env: this.#env, log, clientLog: this.#clientLog, counters, budgets })
    const configured = this.#hasListeners ? brokerListeners(settings) : []
    const ofEngine = engine === null ? [] : [ENGINE_LISTENER]
    this.#listeners = new Listeners({
      configured,
      give: engine && ((shard, ...socket) => void this.#shards.at(shard).call.accept(...socket)),
      settings,
      security: this.#security,
      native: this.#native,
      shared: this.shared,
      counters: this.#counters,
      clock: this.#env.clock,
      log,
      clientLog: this.#clientLog,
    })
    this.#shards = new BrokerShards({
      env: this.#env,
      settings,
      listenerNames: [...configured, ...ofEngine].map(({ name }) => name),
      shared: this.shared,
      where,
      faults,
      native: this.#native,
      engine,
      directTo: (shards) => this.#listeners.directTo(shards),
      onShardBegun: (shard) => this.#services.onShardBegun(shard),
      failed: this.failed,
      onFatal: this.#fail,
      onWorkerEnded: (shardIndex) => turns.onThreadEnded(shardIndex),
      onApplied: (offset) => this.#membership.onApplied(offset),
      alterIsr: (changes, shard) => this.#membership.alterIsr(changes, shard),
      markDamaged: (marks) => this.#membership.markDamaged(marks),
      noteLoss: () => this.#run!.noteLoss(),
      onLossAccepted: (acceptance) => this.#requests!.noteLoss(acceptance),
      onSlowBroker: (brokerId) => this.#membership.onSlowBroker(brokerId),
      onLateFollower: (brokerId) => this.#membership.links?.onLateFollower(brokerId),
      onFetchFailure: (...failure) => this.#membership.links?.brokers.onFetchFailure(...failure),
      onDisk: (isFull) => this.#membership.onDisk(isFull),
      log,
    })
    this.#snapshots = new SnapshotThread(log)
    this.#where = where
    this.#services = new Services(this.#security, {
      time: this.#time,
      descriptorHolds: this.shared.descriptorHolds,
      shards: () => this.#shards.all,
      callController: (handled, argument) => this.#requests!.callController(handled, argument),
      onFatal: this.#fail,
    })
    const registration = () =>
      registrationOf(this.#settings, [...this.listeners, ...ofEngine], {
        clusterId: this.#directories!.metadata.clusterId,
        incarnationId: this.#run!.incarnationId,
        logDirs: this.#directories!.onlineIds,
        ...lastRunOf(this.#run!.last),
      })
    this.#connector = new NodeConnector(this.#native.resolveName, this.#env.clock, () => this.#security.toControllers)
    const { connect } = this.#connector
    this.#membership =
      settings.cluster === null
        ? new LoneMembership(this.submit, registration, () => this.#relocations!.cordonedIds)
        : new ClusterMembership({
            env: this.#env,
            settings,
            connect,
            registration,
            trafficBytes: () => trafficBytesOf(new TotalCounters(this.shared.counters)),
            missingSources: () => this.#services.features.flatMap((service) => service.missingSources?.() ?? []),
            relieveDisks: (measured) => this.#relocations!.relieve(measured),
            shards: this.#shards,
            timeKeeper: () => this.#timeKeeper!,
            leaseMemory: new LeaseMemory(this.shared.lease),
            log,
            onFatal: this.#fail,
          })
  }

  get listeners(): readonly BoundListener[] {
    return this.#listeners.bound
  }

  get #hasListeners(): boolean {
    return this.#engine?.hasListeners ?? true
  }

  get losses(): BrokerShards {
    return this.#shards
  }

  connect(): Duplex {
    return this.#listeners.connectEngine()
  }

  get httpPort(): number | null {
    return this.#services.http?.server?.port ?? null
  }

  get consoleUrl(): string | null {
    return this.#services.http?.consoleUrl ?? null
  }

  get schemaRegistryUrl(): string | null {
    return this.#services.registry?.url ?? null
  }

  counters(): CounterSnapshot[] {
    return this.#counters.map((counters) => counters.snapshot())
  }

  beforeDeletion = (deletion: TopicDeletion) => prepareDeletion(deletion, this.#services.features)

  submit: ControlPlane['submit'] = (type, command) => this.#plane!.submit(type, command)

  async start(): Promise<void> {
    this.#hold.take()
    this.#shards.load()
    const { registry, callsOf } = this.#services
    if (registry !== null && !this.#hasListeners)
      throw new Error('millrace.schema.registry.listener needs a broker: the engine has no listeners')
    for (const service of this.#services.all) service.load?.()
    const directories = await this.#openDirectories()
    const run = new BrokerRun(this.#env, this.#settings, directories, this.#log)
    this.#run = run
    const plane = await this.#startPlane(directories)
    await directories.claim()
    this.#timeKeeper = await TimeKeeper.open(
      this.#env.disk,
      directories.firstPath,
      this.#time,
      this.#settings,
      this.#log,
    )
    const runEpoch = await directories.nextRunEpoch(this.#native.crc32c)
    run.onMetadata(plane.image)
    await run.announce()
    if (this.#settings.cluster !== null) await this.#bindListeners()
    // A partition counts as a stray only once this node has all committed metadata.
    await this.#unlessFailed(this.#membership.join(plane, directories))
    const { image, deletedTopics } = plane
    if (directories.ignoresCase) requireOwnPaths(image.topics, this.#settings['node.id'])
    await this.#security.certificates.follow(image)
    const whyNeeded = this.#services.whyNeeded.bind(this.#services, image)
    const strays = new Strays({
      env: this.#env,
      time: this.#time,
      directories,
      image,
      deletedTopics,
      wasReplica: (topicId, partition) => plane.lastKnownReplicas?.has(topicId, partition) ?? false,
      whyNeeded,
      log: this.#log,
    })
    this.#strays = strays
    const relocations = this.#relocations!
    await this.#unlessFailed(relocations.settle())
    await strays.settle()
    await this.#unlessFailed(relocations.find())
    this.#warnOfStored = storedSettingsWarner(this.#settings, image, this.#log)
    this.#warnOfStored()
    const recoveryPoints = await run.begin(image)
    await this.#unlessFailed(this.#membership.prepare())
    for (const service of this.#services.all) await service.prepare?.(plane, directories)
    this.#requests = this.#controlRequests(plane, directories)
    await this.#shards.start({
      callsOf,
      plane,
      directories,
      requests: this.#requests,
      security: this.#security,
      logLevel: this.#logLevel,
      areRegistered: (subject, ids) => registry!.areRegistered(subject, ids),
      runEpoch,
      recoveryPoints,
      lossMs: run.lossMs,
      untornTopics: untornTopicsOf(run.last),
      displaced: relocations.displaced,
      handOverDisplaced: () => this.#unlessFailed(relocations.handOver()),
      fence: (marks) => this.#unlessFailed(this.#membership.fenceDamaged(marks)),
      requireKnownBroker: (what) => strays.requireKnownBroker(what),
    })
    await run.recovered(image)
    await strays.keep()
    plane.forgetDeletions()
    relocations.open()
    const serve = () => this.#unlessFailed(this.#membership.serve())
    await (this.#hasListeners ? this.#listeners.open(this.#shards.all[0]!, plane.image, serve) : serve())
    await this.#openServices(plane, directories)
    this.#env.disk.isPatient = true
    this.#shards.scale()
  }

  async createTopics(wanted: readonly WantedTopic[]): Promise<void> {
    const topics = wanted.map((topic) => ({ ...topic, topicId: randomUuid(this.#env.random.bytes) }))
    for (const [i, { error }] of (await this.submit('create-topics', { topics, validateOnly: false })).entries()) {
      if (error !== null && error.code !== ErrorCode.TopicAlreadyExists)
        throw new Error(`${topics[i]!.name}: ${error.message}`)
    }
    // A shard responds after it has applied the metadata that was sent before.
    await this.#unlessFailed(Promise.all(this.#shards.all.map((shard) => shard.call.state())))
  }

  get isHandingOver(): boolean {
    return this.#failure === null && this.#listeners.isHandingOver
  }

  unref(): void {
    this.#hold.release()
  }

  shutDown(): Promise<void> {
    return this.#hold.during(async () => {
      try {
        await this.#shutDown()
      } catch (error) {
        if (!isWithoutRoom(error)) throw error
        this.#log.warn(
          { err: error },
          'the disk is full: records stay in the journals, where the next start of millrace finds them',
        )
      }
    })
  }

  abandon(): Promise<void> {
    return this.#hold.during(() => this.#abandon())
  }

  async #shutDown(): Promise<void> {
    this.#shards.stopScaling()
    await Promise.race([this.#relocations?.close(), this.failed])
    await Promise.race([Promise.all(this.#services.all.map((service) => service.beforeLeaving?.())), this.failed])
    // Clients are served until other brokers have taken over the leaderships.
    await Promise.race([this.#membership.leave(), this.failed])
    await this.#stopServing()
    let closed: readonly ClosedLogs[]
    try {
      closed = await this.#shards.close()
    } catch (error) {
      await this.abandon()
      throw error
    }
    await this.#shards.end()
    await Promise.all(this.#services.all.map((service) => service.end?.()))
    try {
      const brokerEpoch = this.#plane?.image.brokers.get(this.#settings['node.id'])?.epoch ?? -1
      if (this.#failure === null) await this.#run?.end(closed, brokerEpoch)
    } finally {
      await this.#plane?.close()
      await this.#release()
    }
    this.#log.debug({ counters: this.counters() }, 'counters')
  }

  async #abandon(): Promise<void> {
    await this.#stopServing()
    this.#isAbandoned = true
    await this.#shards.terminate()
    await Promise.all(this.#services.all.map((service) => service.end?.()))
    await this.#plane?.halt()
    await this.#run?.abandon()
    await this.#release()
  }

  /** Follows the end of the shards and of the metadata log. */
  async #release(): Promise<void> {
    await this.#controllers?.close()
    await this.#snapshots.close()
    this.#files.close()
    this.#directories?.unlock()
  }

  /** Stops serving clients, and ends all background work. */
  async #stopServing(): Promise<void> {
    this.#env.disk.isPatient = false
    this.#membership.close()
    this.#strays?.close()
    void this.#relocations?.close()
    this.#listeners.close()
    this.#security.close()
    await Promise.all([this.#timeKeeper?.close(), ...this.#services.all.map((service) => service.close?.())])
  }

  #bindListeners(): Promise<void> {
    const options = {
      resolveName: this.#native.resolveName,
      settings: this.#settings,
      clock: this.#env.clock,
      log: this.#log,
    }
    return this.#listeners.bind((host) => listenAddress(host, options))
  }

  async #openDirectories(): Promise<DataDirectories> {
    const directories = await openDirectories(this.#env, this.#settings, this.#native, this.#log)
    this.#directories = directories
    warnOfMetadataElsewhere(this.#settings, directories.metadata.path, this.#log)
    directories.onLost = (directory) => this.#onDirectoryLost(directory)
    directories.onFatal = this.#fail
    for (const directory of directories.all) if (directory.failure !== null) this.#onDirectoryLost(directory)
    return directories
  }

  /** Takes the directory's partitions offline. The other directories go on, and take the new partitions. */
  #onDirectoryLost(directory: DataDirectory): void {
    const { path, failure, identity } = directory
    this.#log.error({ err: failure }, `${path} has failed: its partitions are offline`)
    const directories = this.#directories!
    this.#shards.loseDirectory((shardIndex) => directories.ofShard(shardIndex) === directory)
    if (identity !== null) this.#membership.onDirectoryLost(identity.directoryId, directories.onlineIds)
  }

  async #startPlane(directories: DataDirectories): Promise<ControlPlane> {
    const { metadata } = directories
    const settings = this.#settings
    const onProblem = (what: string) =>
      this.#clientLog.writeSeldom('quorum', 'warn', () => ({ component: 'quorum' }), what)
    if (settings.cluster !== null && settings['process.roles'].includes('controller')) {
      const options = {
        env: this.#env,
        settings,
        metadata,
        connector: this.#connector,
        security: this.#security,
        log: this.#log,
      }
      this.#controllers = await ControllerListeners.open({ ...options, onProblem, onFatal: this.#fail })
    }
    // A test's node seldom lives until its first snapshot.
    if (settings.cluster !== null && this.#where !== 'here') await this.#snapshots.load()
    const plane = await ControlPlane.start({
      ...planeOptions(settings, directories, this.#controllers?.bound ?? [], this.#run!.incarnationId),
      env: this.#env,
      crc32c: this.#native.crc32c,
      hasRunBefore: await directories.hasRunBefore(),
      connect: this.#connector.connect,
      ...(settings.cluster !== null && { makeSnapshot: this.#snapshots.make }),
      onBatch: (batch, image) => this.#onBatch(batch, image),
      onLeader: (leader) => {
        this.#membership.onLeader(leader)
        this.#controllers?.onLeader(leader)
      },
      onProblem,
      onMended: (path) => warnOfDamagedFile(this.#log, path),
      onSetAside: (what) => this.#log.warn(what),
      onUncleanElection: (what) => this.#log.warn(what),
    })
    this.#plane = plane
    await restrictDirectories([metadata.path, ...settings['log.dirs']], this.#log)
    this.#relocations = new NodeRelocations({
      env: this.#env,
      crc32c: this.#native.crc32c,
      settings,
      image: plane.image,
      directories,
      shards: this.#shards,
      place: (assignments) => this.#membership.place(assignments),
      log: this.#log,
      onFatal: this.#fail,
    })
    this.#logLevel.follow(plane.image)
    await this.#security.follow(plane)
    plane.failed.then((error) => this.#fail(error))
    await this.#controllers?.serve(plane, this.#controlRequests(plane, directories))
    return plane
  }

  #onBatch(batch: MetadataBatch, image: MetadataImage): void {
    // Shards take the broker epoch and leaderships from their images, so they must never see those of a successor
    // (KIP-903).
    if (this.#membership.endIfReplaced()) return
    this.#run!.onMetadata(image, batch.records)
    if (needsValidation(batch) || batch.records.some(isUnknownConfig)) this.#warnOfStored?.()
    this.#security.certificates.follow(image)
    for (const service of this.#services.features) service.onMetadata?.(batch.records)
    // The engine applies the same slices as the shards, because its messages carry the version of its image.
    for (const slice of this.#shards.applyMetadata(batch)) this.#engine?.onMetadata(slice)
  }

  #controlRequests(plane: ControlPlane, directories: DataDirectories): ControlRequests {
    const { forwarding } = this.#membership
    const { nodeId } = directories.metadata
    const allocate = () => {
      const brokerEpoch = plane.image.brokers.get(nodeId)?.epoch ?? -1
      return plane.submit('allocate-producer-ids', { brokerId: nodeId, brokerEpoch })
    }
    const shardStates = () => Promise.all(this.#shards.all.map(({ shared }) => shared.state()))
    return new ControlRequests({
      clock: this.#env.clock,
      shared: controlContext({
        env: this.#env,
        settings: this.#settings,
        plane,
        directories,
        security: this.#security,
        shards: this.#shards,
        logLevel: this.#logLevel,
        balancer: () => this.#controllers?.balancer ?? null,
        queueNotices: async () => (await shardStates()).flatMap((each) => each.queueNotices),
        links: async () => (await this.#membership.links?.report()) ?? NO_LINKS,
        clockJumpMs: () => this.#timeKeeper?.look() ?? 0,
        load: () => nodeLoadOf(this.shared),
        services: this.#services.features,
        relocations: this.#relocations!,
        strays: this.#strays!,
        allocateProducerIds: forwarding?.allocateProducerIds ?? allocate,
      }),
      forwarding,
      counters: this.#counters.at(-1)!,
      errors: new ErrorCounts(this.shared.errors, this.shared.shards),
      log: this.#clientLog,
    })
  }

  async #openServices(plane: ControlPlane, directories: DataDirectories): Promise<void> {
    const route = () => ownRoute(this.#settings, this.listeners, this.#security.certificates.current)
    const node = {
      plane,
      directories,
      balancer: this.#controllers?.balancer ?? null,
      listeners: this.listeners,
      failingLinks: () => this.#membership.links?.failing ?? [],
      ownRoute: this.#hasListeners ? route : null,
      shards: () => this.#shards.all,
      topicTraffic: () => this.#shards.topicTraffic(),
      shared: this.shared,
      counters: this.#counters,
      failure: () => this.#failure,
    }
    for (const service of this.#services.all) await service.open?.(node)
  }

  async #unlessFailed(step: Promise<unknown>): Promise<void> {
    await Promise.race([step, this.failed])
    if (this.#failure !== null) throw this.#failure
  }
}
