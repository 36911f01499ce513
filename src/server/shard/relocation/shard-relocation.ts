// A shard's part in copying a partition to another log directory. relocating-shard.ts describes the steps.
//
// Owner: the shard. It takes part in one relocation at a time.
//
// Invariant: a step ends even if the shard's directory fails, because the broker may apply no metadata meanwhile.
import { type Disk, DiskError } from '../../../base/lib/env.ts'
import { dirname } from '../../../base/lib/paths.ts'
import { warnOfDamagedFile } from '../../../base/observe/damaged-file.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { clearOtherTopic } from '../../../storage/shard-storage/disk/log-directories.ts'
import { BUSY, DAMAGED, GONE, LOST, type Obstacle, UNCOMMITTED } from '../../../storage/shard-storage/obstacles.ts'
import { type CopyProgress, isUnreadableIn, LogCopy } from '../../../storage/shard-storage/relocation/log-copy.ts'
import type { NamedPartition } from '../../../storage/shard-storage/relocation/notes.ts'
import type { PartitionRoute } from '../../../storage/shard-storage/routes.ts'
import type { LocalLogs } from '../local-logs.ts'
import type { ShardCore } from '../shard-core.ts'
import type { CommitProgress, RelocatingShard } from './relocating-shard.ts'

const SUSPECTED: Obstacle = { reason: 'a file of the replica could not be read, and is being checked', isFinal: false }
const BEYOND_REPAIR: Obstacle = {
  reason: 'the replica is damaged, and no other has its missing records: see millrace status',
  isFinal: true,
}

export interface ShardRelocationOptions extends Pick<ShardCore, 'shardIndex' | 'routes' | 'native' | 'disk' | 'log'> {
  /** Its writes fail on a full disk, and its failures leave this shard's directory online. */
  readonly copyDisk: Disk
  readonly logs: LocalLogs
}

interface Source {
  readonly route: PartitionRoute
  readonly log: PartitionLog
  readonly copy: LogCopy
  isSuspected: boolean
  /** The file whose read has failed last, if the inspector has found no damage after that. */
  acquittedPath: string | null
}

export class ShardRelocation implements RelocatingShard {
  readonly #options: ShardRelocationOptions
  #source: Source | null = null

  constructor(options: ShardRelocationOptions) {
    this.#options = options
  }

  async shardsFor(partition: NamedPartition, directory: number): Promise<{ source: number; target: number } | null> {
    const route = this.#routeOf(partition)
    if (route?.placement !== 'here') return null
    return { source: route.shard, target: this.#options.routes.shardIn(route, directory) }
  }

  async beginCopy(partition: NamedPartition, path: string): Promise<Obstacle | null> {
    const { shardIndex, routes, native, copyDisk: disk, logs, log: lines } = this.#options
    const route = this.#routeOf(partition)
    if (route?.placement !== 'here' || route.shard !== shardIndex) return GONE
    // A replica that has just come to this broker waits for its directory.
    const log = routes.logOf(route)
    if (log === null) return BUSY
    const onUnreadable = (file: string) => warnOfDamagedFile(lines, file)
    const copy = new LogCopy({ disk, evictFile: native.evictFile, log, path, onUnreadable })
    this.#source = { route, log, copy, isSuspected: false, acquittedPath: null }
    return this.#onSource(async () => {
      // A compaction would replace what is copied, again and again.
      await logs.upkeep.pauseCleaning(log)
      // A start takes the copy for the spare one only if the partition has a directory in its home.
      if (!log.isClosed) await logs.storage.directories.ensure(log.identity)
      return this.#copying(async () => {
        await disk.remove(path)
        await disk.makeDirectory(path)
        return null
      })
    })
  }

  copySome(bytesMax: number): Promise<CopyProgress | Obstacle> {
    return this.#onSource(({ copy }) => this.#copying(() => copy.step(bytesMax)))
  }

  commitProgress(): Promise<CommitProgress | Obstacle> {
    return this.#onSource(async ({ log: { partition, endOffset, highWatermark } }) => ({
      endOffset,
      committedOffset: partition.isLeader ? highWatermark : endOffset,
    }))
  }

  prepareSwitch(): Promise<Obstacle | null> {
    const { storage, moves } = this.#options.logs
    return this.#onSource(async ({ route, log }) => {
      await storage.drainer.drainTo(log, log.durableOffset)
      await storage.drainer.syncLog(log)
      // Records are in flight until the switch holds the producers.
      const obstacle = moves.obstacleOf(route)
      return obstacle === UNCOMMITTED ? null : obstacle
    })
  }

  async endCopy(): Promise<boolean> {
    const { upkeep, manager } = this.#options.logs
    const source = this.#source
    await upkeep.pauseCleaning(null)
    if (source?.log.isClosed && (this.#isLost || manager.isRemoving(source.log.identity))) return false
    this.#source = null
    return true
  }

  finishCopy(): Promise<Obstacle | null> {
    // A reader may have found damage meanwhile, and its repair would go on in the files that are left behind.
    return this.#onSource(({ log, copy }) => this.#copying(() => copy.finish().then(() => log.damage && DAMAGED)))
  }

  async adoptCopy(partition: NamedPartition, path: string): Promise<Obstacle | null> {
    const { disk, logs } = this.#options
    const identity = logs.manager.identityOf(this.#routeOf(partition)!)
    if (logs.manager.isRemoving(identity)) return BUSY
    const adopt = async (): Promise<Obstacle | null> => {
      await clearOtherTopic(disk, identity)
      if (await disk.exists(identity.directory)) return { reason: `${identity.directory} exists`, isFinal: true }
      await disk.rename(path, identity.directory)
      await disk.syncDirectory(dirname(path))
      return null
    }
    const result = await logs.directory.use(adopt)
    return result === undefined ? LOST : result
  }

  get #isLost(): boolean {
    return this.#options.logs.directory.isLost
  }

  #routeOf({ topicId, partition }: Omit<NamedPartition, 'topic'>): PartitionRoute | undefined {
    return this.#options.routes.topicById(topicId)?.partitions[partition]
  }

  /** Runs a step on the log that is copied, unless that cannot be relocated any more. */
  async #onSource<Result>(step: (source: Source) => Promise<Result>): Promise<Result | Obstacle> {
    const { directory } = this.#options.logs
    const source = this.#source!
    if (source.log.isClosed) return this.#isLost ? LOST : GONE
    if (source.log.damage !== null) return source.log.damage.isLost ? BEYOND_REPAIR : DAMAGED
    if (source.isSuspected) return SUSPECTED
    const result = await directory.use(() => directory.unlessLost<Result | Obstacle>(step(source), LOST))
    if (result === undefined) return LOST
    return source.log.isClosed ? (this.#isLost ? LOST : GONE) : result
  }

  /** An error of the new directory ends the relocation, and nothing else. One of the log's files may be damage. */
  async #copying<Result>(work: () => Promise<Result>): Promise<Result | Obstacle> {
    const source = this.#source!
    try {
      return await work()
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      const { path, message } = error
      if (!isUnreadableIn(source.log, error)) return { reason: message, isFinal: true }
      if (path === source.acquittedPath)
        return { reason: `${message}, although a check has found no damaged records`, isFinal: true }
      // It is not awaited, because it may take long, and producers may be waiting for this step.
      void this.#inspect(source, path)
      return SUSPECTED
    }
  }

  /** Damage that the inspector confirms is reported and repaired like any other. */
  async #inspect(source: Source, path: string): Promise<void> {
    const { inspector } = this.#options.logs.upkeep
    const { log } = source
    const segment = log.segments.find((each) => each.path === path)
    source.isSuspected = true
    await (segment === undefined ? inspector.inspectLog(log) : inspector.inspect(log, segment))
    source.isSuspected = false
    source.acquittedPath = log.damage === null ? path : null
  }
}
