// Assembles a shard: creates its parts, and connects them.
//
// Owner: the shard. shard.ts drives the parts at a start, in each tick and at a shutdown.

import { FetchSessions } from '../api/fetch-sessions.ts'
import type { CallOwner } from '../api/owner-calls.ts'
import { LIMITS } from '../config/limits.ts'
import { RACK_AWARE_SELECTOR } from '../config/replica-selector.ts'
import type { Settings } from '../config/settings.ts'
import { PatientDisk } from '../lib/patient-disk.ts'
import { AbortedSearch } from '../log/read/aborted-search.ts'
import { LogReader } from '../log/read/reader.ts'
import { type SearchInBackground, TimeLookup } from '../log/read/time-lookup.ts'
import type { Arena, ArenaView } from '../memory/arena.ts'
import { DescriptorHolds } from '../memory/descriptor-holds.ts'
import { Pieces } from '../memory/pieces.ts'
import { SliceTables } from '../memory/slices.ts'
import { MetadataImage } from '../metadata/image.ts'
import { SHARE_STATE_TOPIC } from '../model/ids.ts'
import { randomUuid } from '../model/uuid.ts'
import { Counters, TotalCounters } from '../observe/counters.ts'
import { Histograms, TickClock } from '../observe/histograms.ts'
import { SleepFlags } from '../ring/sleep.ts'
import { BatchScan } from '../storage/batch-scan.ts'
import type { Truncations } from '../storage/removal/truncations.ts'
import { type PartitionRoute, Routes } from '../storage/routes.ts'
import { ClientTelemetry } from '../telemetry/client-telemetry.ts'
import { BY_NAME_VERSION } from '../upkeep/retention-holds.ts'
import { nameTable, uuidTable } from '../wire/intern.ts'
import { RecordBatchBuilder } from '../wire/record-batch-builder.ts'
import { ClusterGroups } from './coordinators/cluster-groups.ts'
import { CoordinatorRequests } from './coordinators/coordinator-requests.ts'
import { Coordinators } from './coordinators/coordinators.ts'
import type { GroupCoordinator } from './coordinators/group-coordinator.ts'
import { GroupCoordinators } from './coordinators/group-coordinators.ts'
import { ShareCoordinators } from './coordinators/share-coordinators.ts'
import { OwnerCalls } from './cross-shard/owner-calls.ts'
import { ShardChannels } from './cross-shard/shard-channels.ts'
import { CommitWaits } from './fetch/commit-waits.ts'
import { CrossShardFetches } from './fetch/cross-shard-fetches.ts'
import { Fetches } from './fetch/fetches.ts'
import { PartitionReads } from './fetch/partition-reads.ts'
import { epochEndOf, Queries } from './fetch/queries.ts'
import { RecordDeletions } from './fetch/record-deletions.ts'
import { BrokerRequests } from './inter-broker/broker-requests.ts'
import { LocalBroker } from './inter-broker/local-broker.ts'
import { LocalLogs } from './local-logs.ts'
import { MetadataWaits } from './metadata-waits.ts'
import { MovingPartition } from './moving-partition.ts'
import { InternalProducer } from './produce/internal-producer.ts'
import { Produces } from './produce/produces.ts'
import type { FollowerAppends } from './replica/follower-appends.ts'
import { IsrChanges } from './replica/isr-changes.ts'
import { LowWatermarkWaits } from './replica/low-watermark-waits.ts'
import { ReplicaFetcherManager } from './replica/replica-fetcher-manager.ts'
import { ReplicaRecords } from './replica/replica-records.ts'
import { ReplicationThrottles } from './replica/replication-throttles.ts'
import { ShardMessages } from './shard-messages.ts'
import type { ShardOptions } from './shard-options.ts'
import type { ShardPart } from './shard-part.ts'
import { ShardReports } from './shard-reports.ts'
import { DeadLetters } from './share/dead-letters.ts'
import { OvertakenQueues } from './share/overtaken-queues.ts'
import { ShareStates } from './share/share-state.ts'
import { Shares } from './share/shares.ts'
import { ShownBrokers } from './shown-brokers.ts'
import { TierReads } from './tier/tier-reads.ts'
import { MarkerWrites } from './transactions/marker-writes.ts'
import { Transactions } from './transactions/transactions.ts'

/** How long a transaction marker waits for the ISR: the default of request.timeout.ms. The coordinator retries after that. */
const MARKER_TIMEOUT_MS = 30_000
/** A connection to another broker's share coordinators stays open this long for the next write. */
const SHARE_IDLE_MS_MAX = 60_000

export abstract class ShardParts {
  readonly options: ShardOptions
  readonly arena: Arena
  readonly arenas: readonly ArenaView[]
  readonly counters: Counters
  readonly histograms: Histograms
  readonly tick = new TickClock()
  /** True from `beginTick` to the end of `work`. Work that is queued meanwhile runs in this tick, and needs no wake-up. */
  protected isTicking = false
  /** The parts that `Shard` drives through the hooks of `ShardPart`, in the order in which they run. */
  protected readonly parts: readonly ShardPart[]

  readonly image = new MetadataImage()
  readonly names = nameTable(LIMITS.internedNamesMax)
  readonly topicIds = uuidTable(LIMITS.internedNamesMax)
  readonly routes: Routes
  protected readonly logs: LocalLogs
  readonly followerAppends: FollowerAppends
  readonly truncations: Truncations

  protected readonly moving: MovingPartition
  readonly produces: Produces
  readonly fetches: Fetches
  readonly shares: Shares
  readonly ownerCalls: OwnerCalls
  readonly callOwner: CallOwner
  readonly markers: MarkerWrites
  /** Requests for the coordinators of groups and transactions. */
  readonly coordinatorRequests: CoordinatorRequests
  readonly transactions: Transactions
  readonly shareStates: ShareStates
  protected readonly coordinators: Coordinators
  readonly metadataWaits: MetadataWaits
  readonly shownBrokers: ShownBrokers
  readonly reports: ShardReports
  readonly telemetry: ClientTelemetry

  // The next three talk to other shards.
  readonly sleep: SleepFlags
  readonly channels: ShardChannels
  readonly crossShardFetches: CrossShardFetches

  // The rest talk to other brokers.
  readonly isrChanges: IsrChanges
  /** Null on a single node, which follows no other broker. */
  protected readonly followers: ReplicaFetcherManager | null

  constructor(options: ShardOptions) {
    this.options = options
    const { shardIndex, shared, nodeId, settings, native, log, background, doorbell, links } = options
    const { arena, arenas, hasFollowers = false } = options
    const env = { ...options.env, disk: new PatientDisk(options.env) }
    const { clock, disk, random } = env
    this.arena = arena
    this.arenas = arenas
    const openLog = (route: PartitionRoute) => this.logs.manager.openNew(route)
    this.routes = new Routes(shared.shards, openLog, options.directories?.ids, nodeId, settings.cluster === null)
    if (options.beginsTogether) this.routes.beginTogether(LIMITS.partitionsMovedMax)
    this.counters = new Counters(shared.counters, shardIndex)
    this.histograms = new Histograms(shared.histograms, shardIndex)
    this.sleep = new SleepFlags(shared.sleep)
    this.channels = new ShardChannels({
      thread: shardIndex,
      writers: shared.rings[shardIndex]!,
      readers: shared.rings.map((ringsFrom) => ringsFrom[shardIndex]!),
      credits: shared.ringCredits,
      sleep: this.sleep,
      wake: options.wake,
      onMessage: (thread, words, at) => messages.onMessage(thread, words, at),
    })
    const { image, routes, names, topicIds, counters, histograms, tick, channels } = this
    const { brokers } = image
    const holds = new DescriptorHolds(shared.descriptorHolds)
    const wake = () => options.wake(shardIndex)
    // Each part takes the members that its options name.
    const common = {
      ...{ shardIndex, nodeId, hasFollowers, settings, native, clock, random, log, background, doorbell },
      ...{ image, brokers, routes, names, topicIds, arena, arenas, holds, counters, histograms, tick, channels },
      nowMs: () => this.fetches.nowMs,
      metadataVersion: () => this.metadataVersion,
      onFailure: (error: Error) => this.logs.storage.onFailure(error),
      onReadFailure: (error: Error) => log.error({ err: error }, 'a read from a segment failed'),
      wake: () => {
        if (!this.isTicking) wake()
      },
    }

    const toBrokers = {
      ...common,
      local: () => localBroker,
      listenerName: settings['inter.broker.listener.name'],
      links,
    }
    const brokerRequests = new BrokerRequests(toBrokers)
    const toShareCoordinators = new BrokerRequests({ ...toBrokers, idleMsMax: SHARE_IDLE_MS_MAX })
    this.shareStates = new ShareStates({
      ...common,
      brokerRequests: toShareCoordinators,
      coordinators: (topic, apiVersion) => this.coordinatorRequests.internalCalls(topic, apiVersion),
      createInternalTopic: options.createInternalTopic ?? (async () => undefined),
    })
    const replicas = new ReplicaRecords(nodeId, image, brokerRequests)
    this.logs = new LocalLogs({
      ...common,
      shard: options,
      env,
      groups: new ClusterGroups({ ...common, apiVersion: BY_NAME_VERSION, brokerRequests }),
      shareStartOf: (key) => this.shareStates.startOffsetOf(key),
      replicas,
      onLed: (log) => this.isrChanges.onLed(log),
      onLost: () => {
        this.coordinators.close()
        this.followers?.close()
      },
      wake,
    })
    const { directory, storage, manager, starts, upkeep, tiering, tierCalls, followerAppends, truncations } = this.logs
    const { files, indexes, drainer, directWrites, fileChanges } = storage
    this.followerAppends = followerAppends
    this.truncations = truncations
    const commits = new CommitWaits({ ...common, syncSoon: (log) => directWrites.syncSoon(log) })
    this.moving = new MovingPartition(() => clock.nowMs(), wake)
    this.produces = new Produces({
      ...common,
      moving: this.moving,
      directory,
      storage,
      settingsOf: (topic) => manager.configOf(topic),
      areRegistered: options.areRegistered,
      verificationRequests: { addPartition: (request) => this.transactions.verificationRequests.addPartition(request) },
      relieve: () => this.relieveMemory(),
    })

    const totals = new TotalCounters(shared.counters)
    const throttles = new ReplicationThrottles({ ...common, totals })
    const lowWatermarkWaits = new LowWatermarkWaits({ ...common, wake })
    this.isrChanges = new IsrChanges({
      ...common,
      lagMsMax: settings['replica.lag.time.max.ms'],
      alterIsr: options.alterIsr ?? (() => undefined),
    })
    const isDiskFull = () => storage.isFull
    this.followers =
      !hasFollowers || links === undefined
        ? null
        : new ReplicaFetcherManager({
            ...common,
            links,
            followerAppends,
            directWrites,
            truncations,
            starts,
            throttles,
            isDiskFull,
            tiering,
            tierFiles: this.logs.tierFiles,
            replicas,
          })

    const tables = new SliceTables(arena, arenas, holds)
    const aborted = new AbortedSearch(disk, indexes)
    const tierReads = new TierReads({
      ...common,
      tables,
      call: tierCalls.within(Number.POSITIVE_INFINITY),
      onReadFailure: ({ message }) => log.error(`a read from the tier failed: ${message}`),
    })
    const reads = new PartitionReads({
      tierReads,
      ...common,
      throttles,
      replicas: { deletions: lowWatermarkWaits, isr: this.isrChanges },
      reader: new LogReader(disk, files, tables, holds, indexes),
      aborted,
      tables,
      onFollowerRead: (log) => this.followers?.onRead(log),
    })
    const metadataWaitMsMax = hasFollowers ? LIMITS.newerMetadataWaitMsMax : 0
    this.metadataWaits = new MetadataWaits({ clock, waitMsMax: metadataWaitMsMax, wake })
    this.shownBrokers = new ShownBrokers(this.image.brokers, clock, settings['broker.session.timeout.ms'])
    this.fetches = new Fetches({
      ...common,
      sessions: new FetchSessions(sessionsMax(settings, shared.shards), LIMITS.fetchSessionBytesMax, random),
      fetchBytesMax: settings['fetch.max.bytes'],
      selectsByRack: settings['replica.selector.class'] === RACK_AWARE_SELECTOR,
      metadataWaitMsMax,
      reads,
      allCounters: totals,
      wake,
    })
    this.crossShardFetches = new CrossShardFetches({ ...common, reads, wake })
    const findRecord: SearchInBackground = (search) => background.findRecord(search)
    const lookup = new TimeLookup(disk, files, arenas, holds, indexes, findRecord)
    const queries = new Queries({
      ...common,
      lookup,
      tierCalls,
      commits,
      sync: (log) => directWrites.sync(log),
      lossMs: options.lossMs,
    })
    const deletions = new RecordDeletions({ ...common, starts, commits, replicas: lowWatermarkWaits })
    this.ownerCalls = new OwnerCalls(common, {
      offsetFor: (log, query) => queries.offsetFor(log, query),
      epochEnd: async (log, query) => epochEndOf(log, query),
      deleteBefore: (log, deletion) => deletions.deleteBefore(log, deletion),
    })
    this.callOwner = this.ownerCalls.call

    const { crc32c } = native
    const commitMsOf = ({ topic }: PartitionRoute) =>
      settings[
        topic.image.name === SHARE_STATE_TOPIC ? 'share.coordinator.write.timeout.ms' : 'offsets.commit.timeout.ms'
      ]
    const trustedMs = () => upkeep.trustedMs()
    const builder = new RecordBatchBuilder(crc32c)
    const producer = new InternalProducer({ ...common, builder, produces: this.produces, brokerRequests })
    this.shares = new Shares({
      ...common,
      ...{ disk, files, indexes, tables, aborted, totals, crc32c, tierReads },
      shardCount: shared.shards,
      shareStates: this.shareStates,
      callOwner: this.callOwner,
      errorOf: (failure) => reads.errorOf(failure),
      deadLetters: new DeadLetters({
        ...common,
        producer,
        settingsOf: (topic) => manager.configOf(topic),
        authorizer: options.authorizer,
        createDeadLetterTopic: options.createDeadLetterTopic,
      }),
    })
    const groups = new GroupCoordinators({
      ...common,
      producer,
      authorizer: options.authorizer,
      shareStates: this.shareStates,
      trustedMs,
      verifyTransaction: (route, producer) => this.produces.verifyTransaction(route, producer),
    })
    this.transactions = new Transactions({
      ...common,
      links,
      logs: () => manager.logs,
      local: () => localBroker,
      isDurable: (topic) => manager.configOf(topic).durable,
      takeProducerId: () => this.takeProducerId(),
      trustedMs,
    })
    const shareCoordinators = new ShareCoordinators({ ...common, callOwner: this.callOwner })
    this.coordinators = new Coordinators({
      ...common,
      kinds: [groups, this.transactions.coordinators, shareCoordinators],
      crc32c,
      scan: new BatchScan(drainer, files, holds, fileChanges),
      pieces: new Pieces(arena),
      appendInternal: (caller, resultIndex, route, offset, length, transaction) =>
        this.produces.appendInternal(caller, resultIndex, route, offset, length, commitMsOf(route), transaction),
      awaitCommitted: (caller, resultIndex, route) =>
        this.produces.awaitCommitted(caller, resultIndex, route, commitMsOf(route)),
    })
    this.coordinatorRequests = new CoordinatorRequests({
      ...common,
      coordinators: this.coordinators,
      pieces: new Pieces(arena),
    })
    this.markers = new MarkerWrites({
      ...common,
      builder,
      pieces: new Pieces(arena),
      append: (caller, resultIndex, route, offset, length, transaction) =>
        this.produces.appendInternal(caller, resultIndex, route, offset, length, MARKER_TIMEOUT_MS, transaction),
      sync: (log) => directWrites.sync(log),
      groupsOf: ({ handle }) => this.coordinators.byHandle(handle) as GroupCoordinator | undefined,
      wake,
    })
    const messages: ShardMessages = new ShardMessages(this, options.onAccepted)
    const { logs, callOwner, transactions } = this
    const localBroker: LocalBroker = new LocalBroker({
      ...common,
      callOwner,
      awaitMetadata: (isKnown) => this.metadataWaits.until(isKnown),
      coordinators: (topic, apiVersion) => this.coordinatorRequests.internalCalls(topic, apiVersion),
      writeMarkers: (request) => this.markers.writeAll(request),
    })
    this.telemetry = new ClientTelemetry({
      image: this.image,
      nowMs: () => clock.nowMs(),
      newId: () => randomUuid((count) => options.env.random.bytes(count)),
      bytesMax: settings['telemetry.max.bytes'],
    })
    this.reports = new ShardReports({
      ...common,
      logs,
      coordinators: groups,
      tierReads,
      shareCoordinators,
      notices: this.shares.notices,
      transactions,
      brokerRequests,
      settingsOf: (topic) => manager.configOf(topic),
    })

    this.parts = [
      this.shares.partitions,
      this.shares.shards,
      new OvertakenQueues({ ...common, shareCoordinators, brokerRequests, notices: this.shares.notices }),
      this.coordinators,
      upkeep,
      tiering,
      tierCalls,
      tierReads,
      commits,
      this.moving,
      this.metadataWaits,
      ...(this.followers === null ? [] : [this.followers]),
      transactions,
      brokerRequests,
      toShareCoordinators,
      this.shareStates,
      lowWatermarkWaits,
      this.fetches,
      this.isrChanges,
      messages,
    ]

    // The log manager listens before the coordinators and the replica fetchers, because they need the partition's log.
    for (const each of [throttles, manager, this.coordinators, this.fetches, this.shownBrokers]) image.listen(each)
    if (this.followers !== null) image.listen(this.followers)
  }

  /** Resolves to -1 if no producer id is available now. Never rejects. */
  takeProducerId(): Promise<number> {
    return this.options.takeProducerId?.() ?? Promise.resolve(-1)
  }

  /** Messages between shards carry this version, so that a receiver can tell when its metadata is older than the sender's. */
  get metadataVersion(): number {
    return this.image.version
  }

  abstract relieveMemory(): void

  abstract relieve(): void
}

function sessionsMax(settings: Settings, shards: number): number {
  return Math.ceil(settings['max.incremental.fetch.session.cache.slots'] / shards)
}
