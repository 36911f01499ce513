// The log directories of this node, as the control thread has them: opened and locked at a start, each with Kafka's
// checkpoint of log starts. The first holds the broker's own files, and the metadata log unless metadata.log.dir names another
// directory. Without these there is no broker. Any other may fail, at a start or later, and takes only its own partitions with it.

import type { LogDirDescription, LogSize } from '../../api/define-api.ts'
import { removeOldJournals, syncLastRun } from '../../journal/files.ts'
import { Incarnations } from '../../journal/incarnations.ts'
import { type LockFile, lockDirectory } from '../../lib/directory-lock.ts'
import { type Disk, DiskError, type Env } from '../../lib/env.ts'
import { statfs } from '../../lib/node-files.ts'
import type { TopicsImage } from '../../metadata/topics.ts'
import type { Uuid } from '../../model/uuid.ts'
import {
  type LogDirectory,
  LogDirectoryError,
  makeLogDirectory,
  openLogDirectory,
  readLogDirectory,
} from '../../raft/store/log-directory.ts'
import { hasMetadataLog, locateMetadata, requireNoPartitions } from '../../raft/store/metadata-location.ts'
import {
  readRecoveryPoints,
  removeCleanShutdown,
  writeCleanShutdown,
  writeCleanStop,
} from '../../storage/checkpoint/clean-shutdown.ts'
import { LogStartCheckpoint } from '../../storage/disk/log-start-checkpoint.ts'
import {
  CLEAN_OFFSETS_FILE,
  OffsetCheckpoint,
  type PartitionOffset,
  partitionOffsetsOf,
} from '../../storage/disk/offset-checkpoint.ts'
import { removeDoomed } from '../../storage/disk/renamed-directories.ts'
import type { ShardDirectories } from '../../storage/disk/shard-directory.ts'
import {
  announceToLastRun,
  type LastRun,
  lastRunOfAll,
  type RunRecord,
  readLastRun,
  writeRunRecord,
} from '../../storage/recovery/last-run.ts'
import { directoryOfPartition, directoryOfShard, shardsOfDirectory } from '../../storage/routes.ts'
import { KnownDirectories, MissingDiskError } from './known-directories.ts'

export interface DataDirectory {
  readonly path: string
  /** Null: it could not be opened, so nobody knows which partitions are there. */
  readonly identity: LogDirectory | null
  /** This start has formatted it. */
  readonly isNew: boolean
  /** Null while it serves. */
  failure: Error | null
  logStarts: LogStartCheckpoint | null
  cleanOffsets: OffsetCheckpoint | null
}

/** A node that made up an identity of its own, on an empty disk, would be a stranger to the cluster that counts on it. */
async function requireFormatted(disk: Disk, path: string): Promise<void> {
  if ((await readLogDirectory(disk, path)) !== null) return
  throw new LogDirectoryError(
    `${path} has no meta.properties, so it is of no cluster. Is its disk missing? A new node of a cluster needs a formatted ` +
      'directory: `millrace format`',
  )
}

export class DataDirectories {
  readonly all: readonly DataDirectory[]
  /** The directory of the metadata log. It need not be one of `all`. */
  readonly metadata: LogDirectory
  /** See `directoryOfPartition`. */
  readonly isAlone: boolean
  /** One that is not the first has failed, and was not known to. */
  onLost: (directory: DataDirectory) => void = () => undefined
  /** The first has failed. */
  onFatal: (error: Error) => void = () => undefined
  readonly #disk: Disk
  readonly #known: KnownDirectories
  readonly #unlock: readonly (() => void)[]
  #incarnations: Incarnations | null = null

  /**
   * Rejects if the first or that of the metadata can't be opened, or if any is somebody else's. `isAlone`: a new node may make up its
   * identity. `metadataLogDir` is the setting.
   */
  static async open(
    env: Env,
    paths: readonly string[],
    nodeId: number,
    lockFile: LockFile,
    isAlone = true,
    metadataLogDir: string | null = null,
  ): Promise<DataDirectories> {
    const metadataPath = await locateMetadata(env.disk, paths, metadataLogDir)
    const hasMetadata = await hasMetadataLog(env.disk, metadataPath)
    if (isAlone && !hasMetadata) await requireNoPartitions(env.disk, paths, metadataPath)
    const isElsewhere = metadataPath !== paths[0]
    if (isElsewhere && (hasMetadata || !isAlone)) {
      for (const path of [metadataPath, paths[0]!]) await requireFormatted(env.disk, path)
    }
    const known = await KnownDirectories.read(env.disk, paths, isAlone && !hasMetadata)
    const all: DataDirectory[] = []
    const unlock: (() => void)[] = []
    try {
      for (const path of paths) {
        const clusterId = all[0]?.identity?.clusterId ?? null
        try {
          const isNew = await known.isNew(path)
          if (!isAlone && all.length === 0) await requireFormatted(env.disk, path)
          await makeLogDirectory(env.disk, path)
          unlock.push(await lockDirectory(path, lockFile))
          const identity = await openLogDirectory(env, path, nodeId, clusterId)
          await removeDoomed(env.disk, path)
          await syncLastRun(env.disk, path)
          all.push({ path, identity, isNew, failure: null, logStarts: null, cleanOffsets: null })
        } catch (error) {
          const isOffline = error instanceof DiskError || error instanceof MissingDiskError
          if (all.length === 0 || path === metadataPath || !isOffline) throw error
          all.push({ path, identity: null, isNew: false, failure: error, logStarts: null, cleanOffsets: null })
        }
      }
      if (!paths.includes(metadataPath)) {
        await makeLogDirectory(env.disk, metadataPath)
        unlock.push(await lockDirectory(metadataPath, lockFile))
      }
      const first = all[0]!.identity!
      const metadata = isElsewhere ? await openLogDirectory(env, metadataPath, nodeId, first.clusterId) : first
      return new DataDirectories(env.disk, all, metadata, known, unlock, isAlone)
    } catch (error) {
      for (const each of unlock) each()
      throw error
    }
  }

  private constructor(
    disk: Disk,
    all: readonly DataDirectory[],
    metadata: LogDirectory,
    known: KnownDirectories,
    unlock: readonly (() => void)[],
    isAlone: boolean,
  ) {
    this.#disk = disk
    this.isAlone = isAlone
    this.all = all
    this.metadata = metadata
    this.#known = known
    this.#unlock = unlock
  }

  /** The path of the first log directory, where the files are that speak for all of them. */
  get firstPath(): string {
    return this.all[0]!.path
  }

  /** In the order of the shards, '' for one that could not be opened. */
  get ids(): Uuid[] {
    return this.all.map(({ identity }) => identity?.directoryId ?? '')
  }

  /** Of those that serve. */
  get servingIds(): Uuid[] {
    return this.all.flatMap(({ identity, failure }) => (failure === null ? [identity!.directoryId] : []))
  }

  ofShard(shard: number): DataDirectory {
    return this.all[directoryOfShard(shard, this.all.length)]!
  }

  /** What a shard is told of the directories, its own and the others. */
  ofOne(shard: number, shards: number): ShardDirectories {
    const number = directoryOfShard(shard, this.all.length)
    return {
      ids: this.ids,
      shards: shardsOfDirectory(number, shards, this.all.length),
      isNeeded: number === 0,
      isLost: this.all[number]!.failure !== null,
    }
  }

  /** Records which directories the node has. It is not a part of `open`, so that a start which refuses its metadata writes nothing. */
  storeKnown(): Promise<void> {
    return this.#known.store(this.ids)
  }

  /** Kafka's checkpoints of where partitions begin, and how far they are compacted. */
  async openOffsets(topicIdOf: (topic: string) => string | undefined): Promise<void> {
    await this.each(async (directory) => {
      const { path } = directory
      directory.logStarts = await LogStartCheckpoint.open(this.#disk, path, topicIdOf)
      directory.cleanOffsets = await OffsetCheckpoint.open(this.#disk, `${path}/${CLEAN_OFFSETS_FILE}`, topicIdOf)
    })
  }

  /** Before this run registers as `next`: so a start that comes no further is known as one of ours. */
  async announceRun(next: Uuid): Promise<void> {
    await Incarnations.remember(this.#disk, this.firstPath, next)
    await this.each(({ path }) => announceToLastRun(this.#disk, path, next))
  }

  /** What the last run may have lost. Controllers keep this broker among those that may lead (KIP-966) where that is nothing. */
  async lastRun(bootId: string, wallMs: number): Promise<LastRun> {
    const runs: LastRun[] = []
    await this.each(async ({ path }) => {
      runs.push(await readLastRun(this.#disk, path, bootId, wallMs))
    })
    return lastRunOfAll(runs)
  }

  /** For the next start, if this run does not come to a clean stop. */
  recordRun(record: RunRecord): Promise<void> {
    return this.each(({ path }) => writeRunRecord(this.#disk, path, record))
  }

  /**
   * From now on a stop is unclean, till `endRun` or `endRunWithJournals`. `registered` is the incarnation that the metadata has of
   * this node, `next` is the incarnation of this run. If another broker was here, our own journals and checkpoints are void: the
   * promise then resolves to how far that broker had synced its logs. Otherwise it resolves to null.
   */
  async beginRun(registered: Uuid | null, next: Uuid): Promise<readonly PartitionOffset[] | null> {
    // The first directory speaks for all: another may have missed a run of ours.
    this.#incarnations = await Incarnations.open(this.#disk, this.firstPath, registered)
    const recoveryPoints = this.#incarnations.isForeign ? await this.#forgetOwnRuns() : null
    await this.#incarnations.begin(next)
    await this.each(({ path }) => removeCleanShutdown(this.#disk, path))
    return recoveryPoints
  }

  /** Everything acknowledged is in segments, synced. `ends` are of the shards' logs, in order. */
  async endRun(brokerEpoch: number, ends: readonly (readonly PartitionOffset[])[]): Promise<void> {
    await this.#incarnations?.end()
    await this.each((directory) => {
      const own = ends.filter((_, shard) => this.ofShard(shard) === directory).flat()
      return writeCleanShutdown(this.#disk, directory.path, brokerEpoch, own)
    })
  }

  /** Everything acknowledged is synced, and some of it in journals. */
  endRunWithJournals(brokerEpoch: number): Promise<void> {
    return this.each(({ path }) => writeCleanStop(this.#disk, path, brokerEpoch))
  }

  /**
   * Every log is recovered, and every shard has its first checkpoint: makes their names durable. What shards have left that
   * are no more, or have another directory now, has served. Checkpoints go last: a journal without one can't be read.
   */
  async onRecovered(shards: number): Promise<void> {
    await this.each(async (directory) => {
      const { path } = directory
      await this.#disk.syncDirectory(path)
      await removeOldJournals(this.#disk, path, (shard) => shard >= shards || this.ofShard(shard) !== directory)
    })
    await this.#incarnations?.takenOver()
  }

  /** For DescribeLogDirs; `sizes` are of the logs that there are. */
  describe(topics: TopicsImage, sizes: readonly LogSize[]): Promise<LogDirDescription[]> {
    const contents = partitionsByDirectory(topics, this, sizes)
    return Promise.all(
      this.all.map(async (directory, number) => {
        const { path, failure } = directory
        const room = failure === null ? await statfs(path).catch(() => null) : null
        if (room === null) return { path, hasFailed: true, totalBytes: -1, usableBytes: -1, logs: [] }
        const { blocks, bavail, bsize } = room
        const logs = contents[number]!
        return { path, hasFailed: false, totalBytes: blocks * bsize, usableBytes: bavail * bsize, logs }
      }),
    )
  }

  /** Those that serve; any but the first may fail here. */
  async each(action: (directory: DataDirectory, number: number) => Promise<void>): Promise<void> {
    for (const [number, directory] of this.all.entries()) {
      if (directory.failure !== null) continue
      try {
        await action(directory, number)
      } catch (error) {
        if (directory === this.all[0] || !(error instanceof DiskError)) throw error
        this.lose(directory, error)
      }
    }
  }

  /** It has failed: nothing of it is used any more. */
  lose(directory: DataDirectory, error: Error): void {
    if (directory === this.all[0]) this.onFatal(error)
    else if (directory.failure === null) {
      directory.failure = error
      this.onLost(directory)
    }
  }

  unlock(): void {
    for (const each of this.#unlock) each()
  }

  /** Rejects if a directory is missing: at its return nobody would know that what we left there is void. */
  async #forgetOwnRuns(): Promise<PartitionOffset[]> {
    const recoveryPoints: PartitionOffset[] = []
    await this.each(async ({ path }) => {
      await removeOldJournals(this.#disk, path, () => true)
      recoveryPoints.push(...partitionOffsetsOf(await readRecoveryPoints(this.#disk, path)))
    })
    const missing = this.all.find(({ failure }) => failure !== null)
    if (missing !== undefined) {
      throw new LogDirectoryError(`another broker has run here: its first successor needs ${missing.path} too`)
    }
    return recoveryPoints
  }
}

/**
 * What lies in each of the directories, by metadata: a partition has no log before somebody asks for it, and takes nothing
 * then.
 */
export function partitionsByDirectory(
  topics: TopicsImage,
  { metadata, ids, isAlone }: { metadata: Pick<LogDirectory, 'nodeId'>; ids: readonly Uuid[]; isAlone: boolean },
  sizes: readonly LogSize[],
): LogSize[][] {
  const bytesOf = new Map<string, Map<number, number>>()
  for (const { topic, partition, bytes } of sizes) {
    const ofTopic = bytesOf.get(topic) ?? new Map<number, number>()
    bytesOf.set(topic, ofTopic.set(partition, bytes))
  }
  const found: LogSize[][] = ids.map(() => [])
  for (const { name: topic, partitions } of topics.all()) {
    const known = bytesOf.get(topic)
    for (const [partition, image] of partitions.entries()) {
      const directory = directoryOfPartition(image, metadata.nodeId, ids, isAlone)
      found[directory]?.push({ topic, partition, bytes: known?.get(partition) ?? 0 })
    }
  }
  return found
}
