// The log directories (log.dirs) of this node, as the control thread sees them. A start opens and locks each, with its
// log start offset checkpoint. The first holds the broker's own files, and the metadata log unless metadata.log.dir
// names another directory. The broker cannot run without those. Any other directory may fail, at a start or later, and
// takes only its partitions offline.

import { isCordoned } from '../../../base/config/cordoned-directories.ts'
import type { Crc32c } from '../../../base/lib/crc32c.ts'
import { lockDirectory } from '../../../base/lib/directory-lock.ts'
import { type Disk, DiskError, type Env } from '../../../base/lib/env.ts'
import { spaceOf } from '../../../base/lib/file-system-space.ts'
import { ignoresCase } from '../../../base/lib/letter-case.ts'
import { pageCacheId } from '../../../base/lib/page-cache-id.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import type { Native } from '../../../base/native/contract.ts'
import type { TopicsImage } from '../../../cluster/metadata/topics.ts'
import { copyIdentity } from '../../../cluster/raft/store/copies/identity-copy.ts'
import {
  type LogDirectory,
  LogDirectoryError,
  META_PROPERTIES,
  makeLogDirectory,
  openLogDirectory,
  readLogDirectory,
} from '../../../cluster/raft/store/log-directory.ts'
import { hasMetadataLog, locateMetadata, requireNoPartitions } from '../../../cluster/raft/store/metadata-location.ts'
import { settleMetadataLog } from '../../../cluster/raft/store/recovery.ts'
import { lastCheckpointedRun } from '../../../storage/journal/checkpoint.ts'
import { removeOldJournals, settleLastRun } from '../../../storage/journal/files.ts'
import { type IncarnationFiles, Incarnations } from '../../../storage/journal/incarnations.ts'
import { removeNeededRun, storeNeededRun } from '../../../storage/journal/needed-run.ts'
import { nextRunEpoch } from '../../../storage/journal/run-epoch.ts'
import {
  readCleanShutdown,
  readRecoveryPoints,
  removeCleanShutdown,
  writeCleanShutdown,
} from '../../../storage/shard-storage/checkpoint/clean-shutdown.ts'
import { claimFormat, requireKnownFormat } from '../../../storage/shard-storage/disk/format-version.ts'
import { LogStartCheckpoint } from '../../../storage/shard-storage/disk/log-start-checkpoint.ts'
import {
  CLEAN_OFFSETS_FILE,
  OffsetCheckpoint,
  type PartitionOffset,
  partitionOffsetsOf,
} from '../../../storage/shard-storage/disk/offset-checkpoint.ts'
import { removeDeletedDirectories } from '../../../storage/shard-storage/disk/renamed-directories.ts'
import type { ShardDirectories } from '../../../storage/shard-storage/disk/shard-directory.ts'
import { directoryOfShard } from '../../../storage/shard-storage/placement.ts'
import {
  announceToLastRun,
  endLastRun,
  type LastRun,
  lastRunOfAll,
  type RunRecord,
  readLastRun,
  writeRunRecord,
} from '../../../storage/shard-storage/recovery/last-run.ts'
import type { DisplacedPartition } from '../../../storage/shard-storage/relocation/whereabouts.ts'
import { directoryOfPartition } from '../../../storage/shard-storage/routes.ts'
import type { LogDirDescription, LogSize } from '../../api/define-api.ts'
import type { ClosedLogs } from '../../shard/reports/closed-logs.ts'
import { hasRunIn } from './earlier-runs.ts'
import { KnownDirectories, MissingDiskError } from './known-directories.ts'

export interface DataDirectory {
  readonly path: string
  /** Null if the directory could not be opened, so that its partitions are unknown. */
  readonly identity: LogDirectory | null
  /** This start has formatted the directory. */
  readonly isNew: boolean
  /** Null while the directory is online. */
  failure: Error | null
  logStarts: LogStartCheckpoint | null
  cleanOffsets: OffsetCheckpoint | null
}

/** A node that formatted an empty disk by itself would get a new identity, unknown to the cluster that relies on it. */
async function requireFormatted(disk: Disk, path: string): Promise<void> {
  if ((await readLogDirectory(disk, path)) !== null) return
  throw new LogDirectoryError(
    `${path} has no meta.properties, so it belongs to no cluster. Is its disk missing? A new node of a cluster needs a formatted ` +
      'directory: `millrace format`',
  )
}

export class DataDirectories {
  readonly all: readonly DataDirectory[]
  /** The directory of the metadata log. It need not be one of `all`. */
  readonly metadata: LogDirectory
  /** See `directoryOfPartition`. */
  readonly isAlone: boolean
  /** The file system of one of the log directories takes names that differ only in letter case for one. */
  readonly ignoresCase: boolean
  /** Called once for each failed directory other than the first. */
  onLost: (directory: DataDirectory) => void = () => undefined
  /** Called when the first directory has failed. */
  onFatal: (error: Error) => void = () => undefined
  readonly #disk: Disk
  readonly #known: KnownDirectories
  readonly #unlock: readonly (() => void)[]
  #incarnations: Incarnations | null = null

  /**
   * Rejects if the first directory or the metadata directory cannot be opened, or if any belongs to another node or
   * process. With `isAlone`, a new node may format its directories itself. `metadataLogDir` is the setting
   * metadata.log.dir.
   */
  static async open(
    env: Env,
    paths: readonly string[],
    nodeId: number,
    { lockFile, evictFile }: Pick<Native, 'lockFile' | 'evictFile'>,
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
    let anyIgnoresCase = false
    try {
      for (const path of paths) {
        const clusterId = all[0]?.identity?.clusterId ?? null
        try {
          const isNew = await known.isNew(path)
          if (!isAlone && all.length === 0) await requireFormatted(env.disk, path)
          await makeLogDirectory(env.disk, path)
          unlock.push(await lockDirectory(path, lockFile))
          await requireKnownFormat(env.disk, path)
          const identity = await openLogDirectory(env, path, nodeId, clusterId)
          anyIgnoresCase ||= await ignoresCase(env.disk, path, META_PROPERTIES)
          await removeDeletedDirectories(env.disk, path)
          await settleLastRun(env.disk, path, evictFile)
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
      if (isElsewhere) await requireKnownFormat(env.disk, metadataPath)
      const metadata = isElsewhere ? await openLogDirectory(env, metadataPath, nodeId, first.clusterId) : first
      await settleMetadataLog(env.disk, metadataPath, evictFile)
      return new DataDirectories(env.disk, all, metadata, known, unlock, { isAlone, ignoresCase: anyIgnoresCase })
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
    traits: Pick<DataDirectories, 'isAlone' | 'ignoresCase'>,
  ) {
    this.#disk = disk
    this.isAlone = traits.isAlone
    this.ignoresCase = traits.ignoresCase
    this.all = all
    this.metadata = metadata
    this.#known = known
    this.#unlock = unlock
  }

  /** The path of the first log directory, which holds the files that apply to all of them. */
  get firstPath(): string {
    return this.all[0]!.path
  }

  /** The directory ids in the order of log.dirs, with '' for a directory that could not be opened. */
  get ids(): Uuid[] {
    return this.all.map(({ identity }) => identity?.directoryId ?? '')
  }

  /** The ids of the online directories. */
  get onlineIds(): Uuid[] {
    return this.all.flatMap(({ identity, failure }) => (failure === null ? [identity!.directoryId] : []))
  }

  /** Returns the ids of the directories that this value of cordoned.log.dirs names. */
  cordonedIds(cordoned: readonly string[]): Uuid[] {
    return this.all.flatMap(({ path, identity }) =>
      identity !== null && isCordoned(cordoned, path) ? identity.directoryId : [],
    )
  }

  ofShard(shard: number): DataDirectory {
    return this.all[directoryOfShard(shard, this.all.length)]!
  }

  /** Describes a shard's directory, which has that many shards, and the others. */
  describeFor(shard: number, shards: number): ShardDirectories {
    const number = directoryOfShard(shard, this.all.length)
    return {
      ids: this.ids,
      shards,
      isNeeded: number === 0,
      isLost: this.all[number]!.failure !== null,
    }
  }

  /** It must be asked before `claim`, which leaves the traces of this run. */
  hasRunBefore(): Promise<boolean> {
    return hasRunIn(this.#disk, [this.metadata.path, ...this.all.map(({ path }) => path)])
  }

  /**
   * Records the format of each directory, and which directories the node has. It is not part of `open`, so that a start
   * that rejects its metadata writes nothing.
   */
  async claim(): Promise<void> {
    await this.each(({ path }) => claimFormat(this.#disk, path))
    await claimFormat(this.#disk, this.metadata.path)
    await this.each(({ path }) => copyIdentity(this.#disk, path))
    await copyIdentity(this.#disk, this.metadata.path)
    await this.#known.store(this.ids)
  }

  /** Resolves to the epoch of the run that begins now, once it is durable. */
  async nextRunEpoch(checksum: Crc32c): Promise<number> {
    let lastCheckpointed = 0
    await this.each(async ({ path }) => {
      lastCheckpointed = Math.max(lastCheckpointed, await lastCheckpointedRun(this.#disk, path, checksum))
    })
    return nextRunEpoch(this.#disk, this.firstPath, lastCheckpointed)
  }

  /**
   * Opens Kafka's checkpoint files of log start offsets and of cleaner offsets. Only another broker's logs depend on
   * them:
   * millrace's checkpoints have the start offsets, and the cleaner can begin anew.
   */
  async openOffsets(
    topicIdOf: (topic: string) => string | undefined,
    onDamaged: (path: string) => void,
    displaced: readonly DisplacedPartition[] = [],
  ): Promise<void> {
    const onMalformed = this.#incarnations?.isForeign ? undefined : onDamaged
    await this.each(async (directory, number) => {
      const { path } = directory
      const own = displaced.filter(({ home }) => home === number)
      directory.logStarts = await LogStartCheckpoint.open(this.#disk, path, topicIdOf, onMalformed, own)
      directory.cleanOffsets = await OffsetCheckpoint.open(
        this.#disk,
        `${path}/${CLEAN_OFFSETS_FILE}`,
        topicIdOf,
        onMalformed,
        own,
      )
    })
  }

  /**
   * Stores `next` before this run registers with it, so that a start that gets no further is still known to be
   * millrace's.
   */
  async announceRun(next: Uuid): Promise<void> {
    await Incarnations.remember(this.#incarnationFiles(), next, await readCleanShutdown(this.#disk, this.firstPath))
    await this.each(({ path }) => announceToLastRun(this.#disk, path, next))
  }

  /**
   * Resolves to what the last run may have lost. Where it lost nothing, controllers keep this broker eligible to lead
   * (KIP-966).
   */
  async lastRun(bootId: string, wallMs: number): Promise<LastRun> {
    const runs: LastRun[] = []
    await this.each(async ({ path }) => {
      runs.push(await readLastRun(this.#disk, path, pageCacheId(bootId, path), wallMs))
    })
    return lastRunOfAll(runs)
  }

  /** Stores what the next start needs to know after an unclean shutdown. */
  recordRun(record: RunRecord): Promise<void> {
    return this.each(({ path }) =>
      writeRunRecord(this.#disk, path, { ...record, bootId: pageCacheId(record.bootId, path) }),
    )
  }

  /**
   * From now on a shutdown is unclean, until `endRun` or `endRunWithJournals`. `registered` is this node's incarnation
   * in the metadata, and `next` is the incarnation of this run. If another broker ran here since, millrace's journals
   * and checkpoints are stale: the promise then resolves to that broker's recovery points. Otherwise it resolves to
   * null.
   */
  async beginRun(registered: Uuid | null, next: Uuid): Promise<readonly PartitionOffset[] | null> {
    this.#incarnations = await Incarnations.open(this.#incarnationFiles(), registered)
    await this.#incarnations.begin(next)
    const recoveryPoints = this.#incarnations.isForeign ? await this.#discardJournals() : null
    await this.each(({ path }) => removeCleanShutdown(this.#disk, path))
    return recoveryPoints
  }

  /**
   * Marks a clean shutdown with all acknowledged records fsynced in segments. `closed` has the log end offsets of each
   * shard.
   */
  async endRun(brokerEpoch: number, closed: readonly Pick<ClosedLogs, 'shardIndex' | 'ends'>[]): Promise<void> {
    await this.endRunWithJournals(brokerEpoch)
    await this.each(({ path }) => removeNeededRun(this.#disk, path))
    await this.#incarnations?.end(brokerEpoch)
    await this.each(async (directory) => {
      const endsHere = closed.flatMap(({ shardIndex, ends }) => (this.ofShard(shardIndex) === directory ? ends : []))
      await writeCleanShutdown(this.#disk, directory.path, brokerEpoch, endsHere)
    })
  }

  /** Marks a clean shutdown with all acknowledged records fsynced, some of them only in journals. */
  endRunWithJournals(brokerEpoch: number): Promise<void> {
    return this.each(({ path }) => endLastRun(this.#disk, path, brokerEpoch))
  }

  /**
   * Called when every log is recovered and every shard has its first checkpoint. Fsyncs the directories, and removes
   * the files of shards that no longer exist or now have another directory. Checkpoints go last, because a journal
   * cannot be read without one.
   */
  async onRecovered(shards: readonly number[], runEpoch: number): Promise<void> {
    await this.each(async (directory) => {
      const { path } = directory
      await this.#disk.syncDirectory(path)
      await storeNeededRun(this.#disk, path, runEpoch)
      await removeOldJournals(this.#disk, path, (shard) => !shards.includes(shard) || this.ofShard(shard) !== directory)
    })
    await this.#incarnations?.takenOver()
  }

  /** For DescribeLogDirs. `sizes` covers the logs that exist. */
  describe(topics: TopicsImage, sizes: readonly LogSize[]): Promise<LogDirDescription[]> {
    const contents = partitionsByDirectory(topics, this, sizes)
    return Promise.all(
      this.all.map(async (directory, number) => {
        const { path, failure } = directory
        const space = failure === null ? await spaceOf(path).catch(() => null) : null
        if (space === null) return { path, hasFailed: true, totalBytes: -1, usableBytes: -1, logs: [] }
        const logs = contents[number]!
        return { path, hasFailed: false, totalBytes: space.totalBytes, usableBytes: space.freeBytes, logs }
      }),
    )
  }

  /**
   * Runs `action` on each online directory. A disk error takes any directory but the first offline, and does not
   * reject.
   */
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

  #incarnationFiles(): IncarnationFiles {
    const paths = this.all.flatMap(({ path, failure }) => (failure === null ? [path] : []))
    return { disk: this.#disk, paths, each: (action) => this.each(({ path }) => action(path)) }
  }

  /** Takes a failed directory offline. */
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

  /** Rejects if a directory is offline: when it came back, nothing would show that its journals are stale. */
  async #discardJournals(): Promise<PartitionOffset[]> {
    const recoveryPoints: PartitionOffset[] = []
    await this.each(async ({ path }) => {
      await removeNeededRun(this.#disk, path)
      await removeOldJournals(this.#disk, path, () => true)
      recoveryPoints.push(...partitionOffsetsOf(await readRecoveryPoints(this.#disk, path)))
    })
    const missing = this.all.find(({ failure }) => failure !== null)
    if (missing !== undefined) {
      throw new LogDirectoryError(`another broker has run here: the first start after it needs ${missing.path} too`)
    }
    return recoveryPoints
  }
}

/**
 * Lists the partitions of each directory according to the metadata. A partition has no log until its first request, and
 * its size is 0 until then.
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
