// Connects relocations to a broker: to its start and shutdown, to its metadata and to the requests of operators.
//
// Owner: the control thread.
// Order: `settle` before the strays are settled, `find` after that, `handOver` after the first checkpoints, `open` when
//        the shards have started, and `close` while it still reaches the controller.
import { CORDONED } from '../../../base/config/cordoned-directories.ts'
import { diskReserveBytes } from '../../../base/config/limits.ts'
import { LOG_DIRS_RATE } from '../../../base/config/replication-rates.ts'
import type { Settings } from '../../../base/config/settings.ts'
import type { Crc32c } from '../../../base/lib/crc32c.ts'
import type { Env } from '../../../base/lib/env.ts'
import { setNewest } from '../../../base/lib/set-newest.ts'
import { within } from '../../../base/lib/within.ts'
import { ErrorCode, errorName } from '../../../base/model/error-codes.ts'
import type { RelocationReport, RelocationState } from '../../../base/model/private-calls.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import type { Log } from '../../../base/observe/log.ts'
import type { ReportedDisk } from '../../../base/wire/generated/63-broker-heartbeat.ts'
import { balanceSettings } from '../../../cluster/metadata/balance-state.ts'
import type { MetadataImage } from '../../../cluster/metadata/image.ts'
import { dynamicSetting, storedTopicDefault } from '../../../cluster/metadata/topic-defaults.ts'
import type { TopicImage } from '../../../cluster/metadata/topics.ts'
import { RelocationNotes } from '../../../storage/shard-storage/relocation/notes.ts'
import {
  type DisplacedPartition,
  findPartitions,
  type Homes,
  settleRelocations,
  type Whereabouts,
  type WhereaboutsOptions,
} from '../../../storage/shard-storage/relocation/whereabouts.ts'
import type { PartitionName } from '../../api/define-api.ts'
import type { DataDirectories } from '../directories/data-directories.ts'
import type { BrokerShards } from '../threads/broker-shards.ts'
import { relieveDisks } from './disk-relief.ts'
import { handOverDisplaced, syncDisplaced } from './displaced-partitions.ts'
import { homesIn } from './homes.ts'
import { type Order, relocate } from './relocate.ts'
import { RelocationQueue } from './relocation-queue.ts'
import { StoredQueue, type StoredWish } from './stored-queue.ts'

/** So many replicas that are not here yet can have a directory waiting for them. */
const AWAITED_MAX = 10_000
const REPORTED_MAX = 100
/** A shutdown waits this long for the controller to record a relocation. Otherwise the next start completes it. */
const CLOSE_MS_MAX = 5000
/** A directory takes no more records at its reserve, and a copy stays this many reserves away from a full disk. */
const SPARE_RESERVES = 2

export interface NodeRelocationsOptions {
  readonly env: Env
  readonly crc32c: Crc32c
  readonly settings: Settings
  readonly image: MetadataImage
  readonly directories: DataDirectories
  readonly shards: BrokerShards
  readonly place: Homes['place']
  readonly log: Log
  readonly onFatal: (error: Error) => void
}

export class NodeRelocations {
  readonly #options: NodeRelocationsOptions
  readonly #search: WhereaboutsOptions
  readonly #queue: RelocationQueue
  readonly #stored: StoredQueue
  /** The wishes that the last run has left, from `settle` until `open`. */
  #interrupted: readonly StoredWish[] = []
  /** The directories of replicas that this broker does not have yet, by topic name and partition. */
  readonly #awaited = new Map<string, number>()
  #notes: RelocationNotes | null = null
  #found: Whereabouts = { displaced: [], warnings: [] }
  #isListening = false
  #isOpen = false

  constructor(options: NodeRelocationsOptions) {
    const { env, crc32c, image, directories, place } = options
    const roots = directories.all.map(({ path }, number) => ({ path, id: directories.ids[number]! }))
    this.#options = options
    this.#search = {
      disk: env.disk,
      crc32c,
      roots,
      each: (action) => directories.each((_, number) => action(roots[number]!, number)),
      homes: { ...homesIn(image, directories), place },
    }
    this.#stored = new StoredQueue(env.disk, directories.firstPath)
    this.#queue = new RelocationQueue({
      ...options,
      paths: roots.map(({ path }) => path),
      relocate: (order) => this.#relocate(order),
      bytesPerSecond: (isUnasked) => this.#bytesPerSecond(isUnasked),
      mayBalance: () => this.#mayBalance,
      onChanged: () => this.#store(),
    })
  }

  // --- the start and the shutdown ------------------------------------------------------------------------------------

  /** Completes or undoes the relocation that the last run has left. */
  async settle(): Promise<void> {
    const { env, directories, log } = this.#options
    this.#notes = await RelocationNotes.read(env.disk, directories.firstPath)
    for (const { topic, partition } of await settleRelocations(this.#search, this.#notes))
      log.info(`${topic}-${partition} was moving to another log directory when the node ended, and its copy is removed`)
    this.#interrupted = await this.#stored.read(log)
  }

  /** Looks for the partitions whose files are outside their home. */
  async find(): Promise<void> {
    const { env, log } = this.#options
    this.#found = await findPartitions(this.#search)
    const { displaced, warnings } = this.#found
    for (const warning of warnings.slice(0, REPORTED_MAX)) log.warn({ partitions: warnings.length }, warning)
    await this.#search.each(async (_, number) => {
      for (const each of displaced) if (each.foundIn === number) await syncDisplaced(env.disk, each)
    })
  }

  get displaced(): readonly DisplacedPartition[] {
    return this.#found.displaced
  }

  async handOver(): Promise<void> {
    const { shards, log } = this.#options
    const handed = await handOverDisplaced({ ...this.#search, shards: shards.byNumber }, this.#found.displaced)
    for (const { topic, partition, path } of handed)
      log.info(`${topic}-${partition} is found in ${path}, and is served there`)
  }

  open(): void {
    this.#isOpen = true
    for (const wish of this.#interrupted) this.#resume(wish)
    this.#interrupted = []
    this.#store()
  }

  #resume(wish: StoredWish): void {
    const { topic, topicId, partition } = wish
    // The topic was deleted, or the replica was reassigned.
    if (this.#search.homes.homeOf(topicId, partition) === null) return
    const root = this.#search.roots.find(({ id }) => id === wish.to)
    const error = root === undefined ? ErrorCode.LogDirNotFound : this.request(wish, root.path)
    if (error === ErrorCode.None) return
    const cause = 'a log directory is offline, cordoned or not in log.dirs'
    this.#options.log.warn({ error: errorName(error) }, `the move of ${topic}-${partition} is given up: ${cause}`)
  }

  #store(): void {
    const { roots } = this.#search
    const wishes = () =>
      this.#queue.asked.map(({ topic, topicId, partition, to }) => ({ topic, topicId, partition, to: roots[to]!.id }))
    this.#stored.store(wishes).catch(this.#options.onFatal)
  }

  async close(): Promise<void> {
    if (!this.#isOpen) return
    this.#isOpen = false
    const closed = this.#queue.close().then(() => this.whenStored().catch(this.#options.onFatal))
    await within(CLOSE_MS_MAX, closed, { clock: this.#options.env.clock })
  }

  // --- requests ------------------------------------------------------------------------------------------------------

  /** Serves one partition of AlterReplicaLogDirs. The replica's own directory cancels its move. */
  request({ topic: name, partition }: PartitionName, path: string): ErrorCode {
    const { image, directories } = this.#options
    const to = directories.all.findIndex((each) => each.path === path.replace(/(?<=.)\/+$/, ''))
    if (to < 0) return ErrorCode.LogDirNotFound
    if (directories.all[to]!.failure !== null) return ErrorCode.KafkaStorageError
    const topic = image.topics.byName(name)
    const from = this.#directoryOf(topic, partition)
    if (from !== to && this.#isCordoned(to)) return ErrorCode.InvalidReplicaAssignment
    if (from === 'offline') return ErrorCode.KafkaStorageError
    if (from === null) {
      this.#await(`${name} ${partition}`, to)
      return topic?.partitions[partition] ? ErrorCode.ReplicaNotAvailable : ErrorCode.UnknownTopicOrPartition
    }
    if (from !== to && !this.#isOpen) return ErrorCode.ReplicaNotAvailable
    this.#queue.add({ topic: name, topicId: topic!.topicId, partition, to, isUnasked: false }, from === to)
    return ErrorCode.None
  }

  /** Resolves when a restart would keep what the requests so far have begun or cancelled. */
  whenStored(): Promise<void> {
    return this.#stored.whenStored()
  }

  /** Returns the future replicas. A relocation has none once the metadata has its new directory. */
  futures(): RelocationState[] {
    const { topics } = this.#options.image
    return this.#states().filter(({ topicId, partition, number }) => {
      const directory = this.#directoryOf(topics.byId(topicId), partition)
      return directory !== null && directory !== number
    })
  }

  report(): RelocationReport {
    const states = this.#states()
    return {
      nodeId: this.#options.settings['node.id'],
      relocations: states.slice(0, REPORTED_MAX).map(({ topicId: _, number: __, ...state }) => state),
      count: states.length,
      failures: this.#queue.failures
        .filter(({ topicId, partition }) => this.#search.homes.homeOf(topicId, partition) !== null)
        .slice(-REPORTED_MAX)
        .map(({ topicId: _, ...failure }) => failure),
      warnings: this.#found.warnings.slice(0, REPORTED_MAX),
    }
  }

  /** See disk-relief.ts. */
  relieve(measured: readonly ReportedDisk[]): Promise<ReportedDisk[]> {
    const { image, settings, shards } = this.#options
    const options = {
      ...this.#options,
      queue: this.#queue,
      isCordoned: (directory: number) => this.#isCordoned(directory),
      logSizes: async () => (await shards.logSizes()).flat(),
      diskShare: this.#isOpen && this.#mayBalance ? balanceSettings(image, settings).diskShare : null,
    }
    return relieveDisks(options, measured)
  }

  #states() {
    const { roots } = this.#search
    return this.#queue.all.map(({ topic, topicId, partition, to, state, reason, copiedBytes, offsetLag }) => {
      return { topic, topicId, partition, number: to, to: roots[to]!.path, state, reason, copiedBytes, offsetLag }
    })
  }

  /** The controller chooses a new replica's directory, so the replica moves as soon as it is here. */
  #await(key: string, to: number): void {
    if (this.#search.roots.length < 2) return
    setNewest(this.#awaited, key, to, AWAITED_MAX)
    if (this.#isListening) return
    this.#isListening = true
    const onChanged = (topic: TopicImage, partition: number) => {
      const wanted = this.#awaited.size === 0 ? undefined : this.#awaited.get(`${topic.name} ${partition}`)
      if (wanted === undefined || this.#directoryOf(topic, partition) === null) return
      this.#awaited.delete(`${topic.name} ${partition}`)
      this.request({ topic: topic.name, partition }, this.#search.roots[wanted]!.path)
    }
    this.#options.image.listen({ partitionAdded: onChanged, partitionChanged: onChanged })
  }

  /** Returns the index of the replica's directory; null if the metadata has placed no replica here. */
  #directoryOf(topic: TopicImage | undefined, partition: number): number | 'offline' | null {
    const { directories } = this.#options
    const id = topic === undefined ? null : this.#search.homes.homeOf(topic.topicId, partition)
    if (id === null) return null
    const number = directories.ids.indexOf(id)
    return directories.all[number]?.failure === null ? number : 'offline'
  }

  get cordonedIds(): Uuid[] {
    const { image, settings, directories } = this.#options
    return directories.cordonedIds(dynamicSetting(image.configs, settings, CORDONED))
  }

  #isCordoned(directory: number): boolean {
    return this.cordonedIds.includes(this.#search.roots[directory]!.id)
  }

  get #mayBalance(): boolean {
    const { mode, paused } = balanceSettings(this.#options.image, this.#options.settings)
    return mode === 'auto' && paused !== 'all'
  }

  #bytesPerSecond(isUnasked: boolean): number {
    const { image, settings } = this.#options
    const stored = storedTopicDefault(image.configs, settings['node.id'], LOG_DIRS_RATE)
    if (stored !== undefined) return Math.max(1, Number(stored.value))
    return isUnasked ? balanceSettings(image, settings).bytesPerSecond : Number.POSITIVE_INFINITY
  }

  #relocate(order: Order): Promise<string | null> {
    const { env, settings, directories, shards } = this.#options
    const shardCount = shards.scaler.runningIn(order.to).length
    const options = {
      ...this.#search,
      clock: env.clock,
      isOnline: (directory: number) => directories.all[directory]!.failure === null,
      shards: () => shards.byNumber,
      notes: this.#notes!,
      spareBytes: SPARE_RESERVES * diskReserveBytes(settings['millrace.journal.bytes'], shardCount),
      withoutMetadata: <Result>(task: () => Promise<Result>) => shards.withoutMetadata(task),
    }
    return shards.scaler.relocating(order, () => relocate(options, order))
  }
}
