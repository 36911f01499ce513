// Manages the logs of this shard's partitions. A log is opened by recovery or by its first request, and is closed and
// removed when its partition leaves this broker. replica-roles.ts makes it a leader or a follower.
//
// Owner: the shard. An idle partition with nothing on disk is only a route. A client's first request creates its log,
// and the first drain its directory and files. After startup, small logs may sleep in the same way: see
// recovery/sleeping-logs.ts.

import type { Settings } from '../../base/config/settings.ts'
import {
  type BrokerSettingLookup,
  hasHold,
  type TopicSettings,
  topicSettings,
} from '../../base/config/topic-configs.ts'
import type { Disk } from '../../base/lib/env.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { isInternalTopic } from '../../base/model/internal-topics.ts'
import type { Uuid } from '../../base/model/uuid.ts'
import type { InternTable } from '../../base/wire/intern.ts'
import { RESOURCE_BROKER, RESOURCE_GROUP, RESOURCE_TOPIC } from '../../cluster/metadata/configs.ts'
import { HoldingGroups } from '../../cluster/metadata/holding-groups.ts'
import type { ImageView } from '../../cluster/metadata/image.ts'
import type { ImageListener } from '../../cluster/metadata/listener.ts'
import { serverPropertyOf } from '../../cluster/metadata/topic-defaults.ts'
import { partitionOf, type TopicImage } from '../../cluster/metadata/topics.ts'
import { emptyLogAt } from '../log/empty-log.ts'
import type { LogIdentity } from '../log/identity.ts'
import { type LogPolicy, NO_POLICIES } from '../log/log-policy.ts'
import type { LogSummary } from '../log/log-summary.ts'
import { PartitionLog } from '../log/partition-log.ts'
import type { ProducerTally } from '../log/producers/producer-state.ts'
import type { RecoveredLog } from '../log/recovered-log.ts'
import { removeSegmentFiles, type SegmentFiles } from '../log/segment/segment-files.ts'
import type { RollSource } from '../log/segment/segment-list.ts'
import { TierState } from '../log/tier-state.ts'
import type { RowChanges } from './checkpoint/row-changes.ts'
import type { FileChanges } from './disk/file-changes.ts'
import type { LogDirectories } from './disk/log-directories.ts'
import type { OffsetChange } from './disk/offset-checkpoint.ts'
import { maySleep, type SleepingLogs } from './recovery/sleeping-logs.ts'
import { LogRemovals } from './removal/log-removals.ts'
import { ReplicaRoles, type ReplicaRolesOptions } from './replica-roles.ts'
import { type PartitionRoute, routesOf, trafficOf } from './routes.ts'
import type { UnknownPartition } from './unknown-partition.ts'
import type { DirectWrites } from './write/direct-writes.ts'
import type { Drainer } from './write/drainer.ts'

/** The settings that a topic's logs have, after its policies have changed them. */
interface TopicRules {
  readonly config: TopicSettings
  readonly policies: readonly LogPolicy<PartitionLog>[]
}

export interface LogManagerOptions extends ReplicaRolesOptions {
  shardIndex: number
  disk: Disk
  image: ImageView
  names: InternTable
  topicIds: InternTable
  settings: Settings
  directories: LogDirectories
  files: SegmentFiles
  drainer: Drainer
  directWrites: DirectWrites
  fileChanges: FileChanges
  rolls: RollSource
  rows: RowChanges
  sleeping: SleepingLogs
  /** It counts the producers of the open logs. */
  producerTally: ProducerTally
  storeLogStarts: (changes: readonly OffsetChange[]) => Promise<void>
  storeCleanOffsets: (changes: readonly OffsetChange[]) => Promise<void>
  /** Called when a log is closed for deletion. Resolves when others have released its files. */
  onLeaving: (log: PartitionLog) => Promise<void>
  /** Returns the features' policies for a topic that has these settings by its configs. If omitted, there are none. */
  policiesOf?: (topic: string, settings: TopicSettings) => readonly LogPolicy<PartitionLog>[]
  /** Called when a log with a tier is opened, or gets new settings. */
  onTiered: () => void
  /** Called when a damaged log is opened. */
  onDamaged: (log: PartitionLog) => void
  /** See `LogRemovalsOptions`. */
  keptPathOf: (log: PartitionLog) => Promise<string | null>
  isOpen: () => boolean
  forget: (log: PartitionLog) => Promise<void>
  checkpoint: () => Promise<void>
  passJournal: () => Promise<void>
  /** Switches the log between journaled and direct, if its settings call for that. */
  reroute: (log: PartitionLog) => void
  onFailure: (error: Error) => void
}

export class LogManager implements ImageListener {
  readonly removals: LogRemovals
  readonly #options: LogManagerOptions
  readonly #logs = new Set<PartitionLog>()
  readonly #compacted = new Set<PartitionLog>()
  readonly #held = new Set<PartitionLog>()
  readonly #tiered = new Set<PartitionLog>()
  readonly #roles: ReplicaRoles
  /** Reads a dynamic broker config. */
  readonly server: BrokerSettingLookup
  /** The rules of each topic that exists. */
  readonly #rules = new Map<string, TopicRules>()
  /** The settings of topics without overrides; null until one needs them. */
  #defaults: TopicSettings | null = null
  /** It is built with the first rules, when the image has begun. */
  #holdingGroups: HoldingGroups | null = null
  /** The partitions that recovery has found and metadata does not have, by topic id. */
  readonly #unknown = new Map<Uuid, Set<number>>()
  #isLost = false

  constructor(options: LogManagerOptions) {
    this.#options = options
    const { settings, image, nodeId } = options
    const file: BrokerSettingLookup = (name) => settings.given[name as keyof typeof settings.given]
    this.server = serverPropertyOf(image.configs, nodeId, file)
    const { routes } = options
    this.#roles = new ReplicaRoles(options)
    this.removals = new LogRemovals({
      ...options,
      hasTopic: (topicId) => routes.topicById(topicId) !== undefined,
      isHere: ({ topicId, partition }) => this.#isLocal(routes.topicById(topicId)?.partitions[partition]),
    })
  }

  /** The open logs. */
  get logs(): ReadonlySet<PartitionLog> {
    return this.#logs
  }

  /** Yields all logs, and wakes each sleeping one in its turn. Such a log is yielded again among the open logs. */
  *everyLog(): Generator<PartitionLog> {
    for (const route of this.#options.sleeping.routes()) yield this.#openWithoutFiles(route)
    yield* this.#logs
  }

  /** Yields a summary of every open or sleeping log, and wakes none. */
  *summaries(): Generator<LogSummary> {
    yield* this.#logs
    yield* this.#options.sleeping.summaries()
  }

  /** The logs whose cleanup.policy includes `compact`. */
  get compacted(): ReadonlySet<PartitionLog> {
    return this.#compacted
  }

  /** The logs that may keep records for groups which have not read them. */
  get held(): ReadonlySet<PartitionLog> {
    return this.#held
  }

  get tiered(): ReadonlySet<PartitionLog> {
    return this.#tiered
  }

  /** The leader has found that its tier goes further than its log. */
  leadAfterClaim(log: PartitionLog): void {
    this.#roles.leadAfterClaim(log)
  }

  leadAfterTruncation(log: PartitionLog): Promise<void> {
    return this.#roles.leadAfterTruncation(log)
  }

  /** Tiering is off, and the tier is empty. */
  endTiering(log: PartitionLog): void {
    log.tier = null
    this.#tiered.delete(log)
  }

  topicCreated(topic: TopicImage): void {
    const { routes, names, topicIds } = this.#options
    routes.addTopic(topic)
    names.add(topic.name)
    topicIds.add(topic.topicId)
  }

  partitionAdded(topic: TopicImage, partition: number): void {
    this.#options.routes.addPartition(topic, partition)
  }

  /**
   * Opens the log of a partition that sleeps or has no records. Returns null if it is not on this shard, or is still
   * being removed.
   */
  openNew(route: PartitionRoute): PartitionLog | null {
    if (route.shard !== this.#options.shardIndex || route.placement === 'elsewhere') return null
    return this.removals.isBusy(this.identityOf(route)) ? null : this.#openWithoutFiles(route)
  }

  /**
   * Whether the partition is on this shard and has never had a record here, so that replication can do without its log.
   * The log of a tiered topic is needed all the same, because the tier may have records.
   */
  mayLackLog(route: PartitionRoute): boolean {
    const { routes, sleeping } = this.#options
    if (route.log !== null || this.#isLost || !this.#isLocal(route) || sleeping.has(route)) return false
    if (routes.byHandle(route.handle) !== route || this.configOf(route.topic.image.name).tiering.isOn) return false
    return this.removals.isIdle || !this.removals.isBusy(this.identityOf(route))
  }

  #openWithoutFiles(route: PartitionRoute): PartitionLog {
    const log = this.open(route, emptyLogAt(this.identityOf(route), 0), 0)
    // The log may be direct at once: recovery walks a log without a row, and the journal has none of its batches. A
    // sleeping log has a row, but it wakes before its topic's settings change, so it does not want to be direct.
    if (log.wantsDirect) log.goDirect()
    // This epoch needs no checkpoint row: after a restart it begins at the log end too.
    if (this.leads(route)) log.leaderEpochs.assign(log.partition.leaderEpoch, log.endOffset)
    this.#roles.awaitsTier(log, route.topic.image.partitions[route.partition]!)
    return log
  }

  wakeAll(): void {
    this.#wake(this.#options.sleeping.routes())
  }

  #wake(routes: Iterable<PartitionRoute>): void {
    for (const route of routes) if (this.#options.sleeping.has(route)) this.#openWithoutFiles(route)
  }

  /**
   * Returns the partition's route if its log may sleep, else null. The log must not be open, and no other broker may
   * copy it.
   */
  sleeperOf(topicId: Uuid, partition: number): PartitionRoute | null {
    const { routes, hasFollowers } = this.#options
    const route = routes.topicById(topicId)?.partitions[partition]
    if (hasFollowers || !this.#isLocal(route) || route.log !== null || !this.leads(route)) return null
    const config = this.configOf(route.topic.image.name)
    return maySleep(route, config) ? route : null
  }

  /**
   * Records where the current epoch begins in each log that this broker leads. It runs after recovery, before the first
   * checkpoint.
   */
  beginEpochs(): void {
    for (const log of this.#logs) this.#beginEpoch(log)
  }

  partitionChanged(topic: TopicImage, partition: number): void {
    const { routes, nodeId } = this.#options
    const image = topic.partitions[partition]!
    const wasElsewhere =
      (routes.topicById(topic.topicId)?.partitions[partition]?.placement ?? 'elsewhere') === 'elsewhere'
    const route = routes.changePartition(topic, partition)
    // A new partition, for which this node has now chosen a directory, may be led here at once.
    if (wasElsewhere && this.#isLocal(route) && image.leader !== nodeId) this.removals.prepare(this.identityOf(route))
    if (route !== undefined && !(this.#isLocal(route) && image.leader === nodeId)) this.#wake([route])
    if (!route?.log) return
    const { log } = route
    if (route.placement === 'elsewhere') {
      this.#drop(route, ErrorCode.NotLeaderOrFollower)
      this.removeLeaving()
      return
    }
    if (route.placement === 'offline') {
      log.close(ErrorCode.KafkaStorageError)
      return
    }
    this.#roles.onPartitionChanged(log, image)
  }

  topicDeleted(topic: TopicImage): void {
    const { routes, names, topicIds } = this.#options
    this.#wake(routesOf(routes.topicById(topic.topicId)))
    names.remove(topic.name)
    topicIds.remove(topic.topicId)
    this.#rules.delete(topic.name)
    for (const route of routes.removeTopic(topic)) this.#drop(route, ErrorCode.UnknownTopicOrPartition)
    // The name may be another topic's by now.
    if (routes.topicByName(topic.name) !== undefined) names.add(topic.name)
    this.removeLeaving()
  }

  configsChanged(resourceType: number, resourceName: string): void {
    if (resourceType === RESOURCE_TOPIC) this.reconfigure(resourceName)
    else if (resourceType === RESOURCE_GROUP) {
      for (const topic of this.#holdingGroups?.update(resourceName) ?? []) this.reconfigure(topic)
    } else if (
      resourceType === RESOURCE_BROKER &&
      (resourceName === '' || resourceName === `${this.#options.nodeId}`)
    ) {
      this.#defaults = null
      for (const { name } of this.#options.image.topics.all()) this.reconfigure(name)
    }
  }

  /**
   * Opens the log of a partition that the journal has batches of. Null if the partition does not live here.
   * `highWatermark` comes from the log's row in the checkpoint.
   */
  openForReplay(topicId: Uuid, partition: number, highWatermark: number): PartitionLog | null {
    const route = this.#options.routes.topicById(topicId)?.partitions[partition]
    if (route === undefined) this.#noteUnknown(topicId, partition)
    if (!this.#isLocal(route)) return null
    return route.log ?? this.open(route, emptyLogAt(this.identityOf(route), 0), highWatermark)
  }

  /** Closes all logs with KAFKA_STORAGE_ERROR, because the log directory has failed. */
  loseDirectory(): void {
    this.#isLost = true
    this.wakeAll()
    for (const log of this.#logs) log.close(ErrorCode.KafkaStorageError)
  }

  /** Returns the partitions of this shard that are online. */
  localRoutes(): PartitionRoute[] {
    const found: PartitionRoute[] = []
    for (const topic of this.#options.routes.topics()) {
      for (const route of topic.partitions) if (this.#isLocal(route)) found.push(route)
    }
    return found
  }

  /** Whether the partition is on this shard, and online. */
  isLocal(topicId: string, partition: number): boolean {
    const route = this.#options.routes.topicById(topicId)?.partitions[partition]
    if (route === undefined) this.#noteUnknown(topicId, partition)
    return this.#isLocal(route)
  }

  /** Returns and forgets the partitions that recovery has found and metadata does not have. */
  takeUnknown(): UnknownPartition[] {
    const unknown = [...this.#unknown].flatMap(([topicId, partitions]) =>
      Array.from(partitions, (partition) => ({ topicId, partition })),
    )
    this.#unknown.clear()
    return unknown
  }

  /** Every replica in the ISR is known to have had the records before `highWatermark`. */
  open(route: PartitionRoute, state: RecoveredLog, highWatermark: number): PartitionLog {
    const { image, idWords } = route.topic
    const { rolls, rows, sleeping } = this.#options
    const { config, policies } = this.#rulesOf(image.name)
    const log = new PartitionLog(this.identityOf(route), idWords, config, state, rolls, rows)
    log.policies = policies
    log.traffic = trafficOf(route.topic)
    log.checkpoint.isTruncatedInJournal = this.removals.hasVoided
    this.#roles.onOpened(log, image.partitions[route.partition]!, highWatermark)
    route.log = log
    this.#logs.add(log)
    this.#classify(log)
    log.countProducersIn(this.#options.producerTally)
    sleeping.wake(route, log)
    if (log.damage !== null) this.#options.onDamaged(log)
    if (this.#isLost || route.placement === 'offline') log.close(ErrorCode.KafkaStorageError)
    return log
  }

  /** Gives the partition to another shard, and closes its log if it has one. Its files stay where they are. */
  handOver(route: PartitionRoute, shard: number): void {
    const { log } = route
    const { routes, directories } = this.#options
    route.log = null
    // The route changes before `close` wakes the readers, which look up the new shard there.
    routes.move(route, shard)
    directories.forget(log?.identity ?? this.identityOf(route))
    if (log === null) return
    this.#logs.delete(log)
    this.#compacted.delete(log)
    this.#held.delete(log)
    this.#tiered.delete(log)
    log.close(ErrorCode.NotLeaderOrFollower)
  }

  /** Closes a log of which a shard of another log directory has a copy, and removes its files here. */
  release(route: PartitionRoute, shard: number): void {
    this.#options.routes.move(route, shard)
    this.#drop(route, ErrorCode.NotLeaderOrFollower, true)
    this.removeLeaving()
  }

  /** Whether the files at that path are being removed, be they of this topic or of an earlier one. */
  isRemoving({ directory }: LogIdentity): boolean {
    return this.removals.isBusyAt(directory)
  }

  /** Returns the partitions of this shard whose files the start has found in another log directory. */
  displacedRoutes(): PartitionRoute[] {
    const { directories, routes } = this.#options
    return Array.from(
      directories.displaced,
      (each) => routes.topicById(each.topicId)?.partitions[each.partition],
    ).filter((route) => this.#isLocal(route))
  }

  /** Opens the log of a partition that another shard had. */
  take(route: PartitionRoute, state: RecoveredLog, highWatermark: number): PartitionLog {
    const { routes, shardIndex } = this.#options
    // Nothing may run between these two calls: a request for the partition would open an empty log.
    routes.move(route, shardIndex)
    const log = this.open(route, state, highWatermark)
    // An only replica opens as the leader, but a broker that is fenced, as at its start, leads nothing.
    if (log.partition.isLeader && !this.leads(route)) log.partition.makeFollower()
    log.beforeRowChange()
    return log
  }

  identityOf(route: PartitionRoute): LogIdentity {
    const { name, topicId } = route.topic.image
    const directory = this.#options.directories.pathOf(name, route.partition, topicId)
    return { topic: name, topicId, partition: route.partition, directory }
  }

  configOf(topic: string): TopicSettings {
    return this.#rulesOf(topic).config
  }

  policiesOf(topic: string): readonly LogPolicy<PartitionLog>[] {
    return this.#rulesOf(topic).policies
  }

  #rulesOf(topic: string): TopicRules {
    let rules = this.#rules.get(topic)
    if (rules === undefined) {
      rules = this.#readRules(topic)
      if (this.#options.routes.topicByName(topic) !== undefined) this.#rules.set(topic, rules)
    }
    return rules
  }

  /** Internal topics are durable and have no retention hold and no policy, whatever the defaults are. */
  #readRules(topic: string): TopicRules {
    const overrides = this.#options.image.configs.ofTopic(topic)
    this.#defaults ??= topicSettings(undefined, this.server)
    let config = overrides === undefined ? this.#defaults : topicSettings(overrides, this.server)
    if (isInternalTopic(topic)) {
      const retentionHold = { ...config.retentionHold, groups: [] }
      return { config: { ...config, durable: true, retentionHold }, policies: NO_POLICIES }
    }
    this.#holdingGroups ??= new HoldingGroups(this.#options.image.configs)
    const unlimitedGroups = this.#holdingGroups.of(topic)
    if (unlimitedGroups.length > 0) config = { ...config, retentionHold: { ...config.retentionHold, unlimitedGroups } }
    const policies = this.#options.policiesOf?.(topic, config) ?? NO_POLICIES
    if (policies.length === 0) return { config, policies: NO_POLICIES }
    return { config: Object.assign({ ...config }, ...policies.map(({ settings }) => settings)), policies }
  }

  /** Continues the removal of dropped logs. It runs when the journal opens, and after each journal write. */
  removeLeaving(): void {
    this.removals.run()
  }

  /** Removes the segments before the log start offset, and their files. A file that is being read stays open. */
  async removeObsolete(log: PartitionLog): Promise<void> {
    const { disk, drainer, files, fileChanges } = this.#options
    if (!log.hasObsolete) return fileChanges.whenIdle(log)
    await fileChanges.run(log, async () => {
      // The files belong to another shard by now, or are removed with the partition.
      if (log.isClosed) return
      for (const segment of log.takeObsolete()) {
        await drainer.forgetSegment(segment)
        await files.forget(segment)
        await removeSegmentFiles(disk, log.identity.directory, segment.baseOffset)
      }
    })
  }

  /** Applies the topic's current settings and policies to its logs. */
  reconfigure(name: string): void {
    const topic = this.#options.routes.topicByName(name)
    this.#wake(routesOf(topic))
    this.#rules.delete(name)
    const { config, policies } = this.#rulesOf(name)
    for (const { log, partition } of routesOf(topic)) {
      if (log === null) continue
      // The log's checkpoint row says how it is recovered.
      if (log.config.durable !== config.durable) log.beforeRowChange()
      log.configure(config)
      log.policies = policies
      this.#classify(log)
      // min.insync.replicas may have changed.
      if (log.partition.isLeader) this.#roles.updateIsr(log, topic!.image.partitions[partition]!)
      this.#options.reroute(log)
    }
  }

  /** Drops a partition that has left this broker: waiting requests get the error, and its files are removed. */
  #drop(route: PartitionRoute, error: ErrorCode, isCopied = false): void {
    const { log } = route
    route.log = null
    if (log === null) return
    this.#logs.delete(log)
    // Files on a failed disk are left there.
    if (log.closedError === ErrorCode.KafkaStorageError) return
    log.close(error)
    this.#compacted.delete(log)
    this.#held.delete(log)
    this.#tiered.delete(log)
    this.removals.add(log, isCopied)
  }

  #beginEpoch(log: PartitionLog): void {
    const { topicId, partition } = log.identity
    const route = this.#options.routes.topicById(topicId)!.partitions[partition]!
    if (this.leads(route) && !this.#roles.awaitsTier(log, route.topic.image.partitions[partition]!)) log.beginEpoch()
  }

  isOnlyReplica({ identity }: PartitionLog): boolean {
    const { routes, hasFollowers } = this.#options
    return (
      !hasFollowers || routes.topicById(identity.topicId)!.image.partitions[identity.partition]!.replicas.length === 1
    )
  }

  /** Whether this broker is the partition's leader according to metadata. */
  leads({ topic, partition }: PartitionRoute): boolean {
    return topic.image.partitions[partition]!.leader === this.#options.nodeId
  }

  #isLocal(route: PartitionRoute | undefined): route is PartitionRoute {
    return route !== undefined && route.shard === this.#options.shardIndex && route.placement === 'here'
  }

  #noteUnknown(topicId: Uuid, partition: number): void {
    // A foreign partition has no route, but the metadata has it.
    if (partitionOf(this.#options.image.topics.byId(topicId), partition) !== undefined) return
    const partitions = this.#unknown.get(topicId)
    if (partitions === undefined) this.#unknown.set(topicId, new Set([partition]))
    else partitions.add(partition)
  }

  /** Puts the log into the sets of logs that its topic's settings call for. */
  #classify(log: PartitionLog): void {
    if (log.config.cleanupPolicy.compact) this.#compacted.add(log)
    else this.#compacted.delete(log)
    if (log.config.tiering.isOn && log.config.tiering.hasStore) log.tier ??= new TierState(null)
    if (log.tier !== null) {
      this.#tiered.add(log)
      this.#options.onTiered()
    }
    const isHeld = hasHold(log.config.retentionHold)
    log.holdForGroups(isHeld)
    if (isHeld) this.#held.add(log)
    else this.#held.delete(log)
  }
}
