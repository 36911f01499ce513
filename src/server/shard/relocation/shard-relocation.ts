// A shard's part in the relocation of a partition. relocating-shard.ts describes the steps.
//
// Owner: the shard. It takes part in one relocation at a time.
//
// Invariants: The source changes nothing in a frozen log, and the target nothing in an adopted one, until `endSwitch`.
//             A step ends even if the shard's directory fails, because the broker applies no metadata meanwhile.
import { assert } from '../../../base/lib/assert.ts'
import { type Disk, DiskError } from '../../../base/lib/env.ts'
import { dirname } from '../../../base/lib/paths.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import { warnOfDamagedFile } from '../../../base/observe/damaged-file.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { clearOtherTopic } from '../../../storage/shard-storage/disk/log-directories.ts'
import type { MovedLog } from '../../../storage/shard-storage/log-moves.ts'
import { type CopyProgress, isUnreadableIn, LogCopy } from '../../../storage/shard-storage/relocation/log-copy.ts'
import type { NamedPartition } from '../../../storage/shard-storage/relocation/notes.ts'
import type { PartitionRoute } from '../../../storage/shard-storage/routes.ts'
import type { JoinedFeatures } from '../joined-features.ts'
import type { LocalLogs } from '../local-logs.ts'
import type { PartitionUsers } from '../partition-users.ts'
import type { ShardCore } from '../shard-core.ts'
import type { ShardOptions } from '../shard-options.ts'
import type { CommitProgress, HandedLog, Obstacle, RelocatingShard } from './relocating-shard.ts'

const GONE: Obstacle = { reason: 'the replica is offline, or no longer on this broker', isFinal: true }
const LOST: Obstacle = { reason: 'a log directory has failed', isFinal: true }
const SUSPECTED: Obstacle = { reason: 'a file of the replica could not be read, and is being checked', isFinal: false }
const DAMAGED: Obstacle = { reason: 'the replica is damaged, and can move after its repair', isFinal: false }
const BEYOND_REPAIR: Obstacle = {
  reason: 'the replica is damaged, and no other has its missing records: see millrace status',
  isFinal: true,
}
const BUSY: Obstacle = { reason: 'other work on its files has to end', isFinal: false }
const UNSETTLED: Obstacle = { reason: 'its leader or its in-sync replicas are changing, or lag', isFinal: false }

export interface ShardRelocationOptions extends Pick<ShardCore, 'shardIndex' | 'routes' | 'native' | 'disk' | 'log'> {
  /** Its writes fail on a full disk, and its failures leave this shard's directory online. */
  readonly copyDisk: Disk
  readonly logs: LocalLogs
  readonly features: Pick<JoinedFeatures, 'pins' | 'onArrived'>
  readonly users: PartitionUsers
  readonly storeCleanOffsets: ShardOptions['storeCleanOffsets']
  readonly storeLogStarts: ShardOptions['storeLogStarts']
}

interface Source {
  readonly route: PartitionRoute
  readonly log: PartitionLog
  readonly copy: LogCopy
  /** Ends the turn among the changes of the log's files. It is null unless the log is frozen. */
  endTurn: (() => void) | null
  isReleased: boolean
  isSuspected: boolean
  /** The file whose read has failed last, if the inspector has found no damage after that. */
  acquittedPath: string | null
}

/** The partition between `beginSwitch` and `endSwitch`. */
interface Switching {
  readonly route: PartitionRoute
  /** The shard that had it at the beginning. */
  readonly owner: number
  readonly waitMsMax: number
  adopted: PartitionLog | null
}

export class ShardRelocation implements RelocatingShard {
  readonly #options: ShardRelocationOptions
  #source: Source | null = null
  #switching: Switching | null = null

  constructor(options: ShardRelocationOptions) {
    this.#options = options
  }

  async shardsFor(partition: NamedPartition, directory: number): Promise<{ source: number; target: number } | null> {
    const route = this.#routeOf(partition)
    if (route?.placement !== 'here') return null
    return { source: route.shard, target: this.#options.routes.shardIn(route, directory) }
  }

  // --- the copy ------------------------------------------------------------------------------------------------------

  async beginCopy(partition: NamedPartition, path: string): Promise<Obstacle | null> {
    const { shardIndex, routes, native, copyDisk: disk, logs, log: lines } = this.#options
    const route = this.#routeOf(partition)
    if (route?.placement !== 'here' || route.shard !== shardIndex) return GONE
    // A replica that has just come to this broker waits for its directory.
    const log = routes.logOf(route)
    if (log === null) return BUSY
    const onUnreadable = (file: string) => warnOfDamagedFile(lines, file)
    const copy = new LogCopy({ disk, evictFile: native.evictFile, log, path, onUnreadable })
    this.#source = { route, log, copy, endTurn: null, isReleased: false, isSuspected: false, acquittedPath: null }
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
      if (storage.fileChanges.isBusy(log)) return BUSY
      return moves.matchesMetadata(route, log) ? null : UNSETTLED
    })
  }

  async endCopy(): Promise<boolean> {
    const { upkeep, manager } = this.#options.logs
    const source = this.#source
    await upkeep.pauseCleaning(null)
    if (source?.isReleased && (this.#isLost || manager.isRemoving(source.log.identity))) return false
    this.#source = null
    return true
  }

  // --- the switch ----------------------------------------------------------------------------------------------------

  async beginSwitch(topicId: Uuid, partition: number, waitMsMax: number): Promise<boolean> {
    assert(this.#switching === null, 'one partition is switched at a time')
    const route = this.#routeOf({ topicId, partition })
    if (route === undefined) return false
    this.#switching = { route, owner: route.shard, waitMsMax, adopted: null }
    const { features, users } = this.#options
    return !features.pins(route) && (await users.hold([route], waitMsMax)).size === 0
  }

  freezeLog(): Promise<MovedLog | Obstacle> {
    const { logs, users } = this.#options
    const { moves, storage } = logs
    return this.#onSource(async (source) => {
      const { route, log, copy } = source
      const idle = await users.whenIdle([route], this.#switching!.waitMsMax)
      if (idle.size === 0 || storage.fileChanges.isBusy(log)) return BUSY
      if (log.damage !== null) return DAMAGED
      if (!moves.matchesMetadata(route, log) || !moves.isCommitted(log)) return UNSETTLED
      log.beginMove()
      source.endTurn = await storage.fileChanges.begin(log)
      await moves.quiesce(log)
      const moved = await moves.describe(log)
      // A reader may have found damage meanwhile, and its repair would go on in the files that are left behind.
      return this.#copying(() => copy.finish().then(() => (log.damage === null ? moved : DAMAGED)))
    })
  }

  async adoptCopy(path: string, moved: MovedLog): Promise<Obstacle | null> {
    const { disk, logs } = this.#options
    const switching = this.#switching!
    const { route } = switching
    const identity = logs.manager.identityOf(route)
    if (logs.manager.isRemoving(identity)) return BUSY
    const adopt = async (): Promise<Obstacle | null> => {
      await clearOtherTopic(disk, identity)
      if (await disk.exists(identity.directory)) return { reason: `${identity.directory} exists`, isFinal: true }
      await disk.rename(path, identity.directory)
      await disk.syncDirectory(dirname(path))
      await this.#storeCleanOffsets([{ ...identity, log: moved }])
      switching.adopted = await logs.moves.open(route, moved)
      switching.adopted.beginMove()
      return logs.directory.unlessLost(
        logs.storage.checkpointAgain().then(() => null),
        LOST,
      )
    }
    const result = await logs.directory.use(adopt)
    return result === undefined ? LOST : result
  }

  async releaseLog(target: number): Promise<void> {
    const { logs, users } = this.#options
    const source = this.#source!
    assert(source.endTurn !== null, 'only a frozen log is released')
    users.onLeaving(source.route)
    logs.manager.release(source.route, target)
    source.isReleased = true
  }

  async endSwitch(target: number | null): Promise<void> {
    const { routes, logs, users, features } = this.#options
    if (this.#switching === null) return
    const { route, owner, adopted } = this.#switching
    this.#switching = null
    this.#thaw()
    // This shard's directory has failed since it opened the copy.
    if (adopted !== null && target === null) logs.manager.handOver(route, owner)
    adopted?.endMove()
    if (target !== null) {
      routes.move(route, target)
      routes.vacate(route, owner)
      if (adopted !== null) features.onArrived(adopted)
    }
    users.resume()
  }

  #thaw(): void {
    const source = this.#source
    if (source === null || !source.log.isMoving) return
    if (!source.isReleased) for (const segment of source.log.segments) segment.isHandedOver = false
    source.log.endMove()
    source.endTurn?.()
    source.endTurn = null
  }

  // --- a start -------------------------------------------------------------------------------------------------------

  async freezeDisplaced(): Promise<readonly HandedLog[]> {
    const { directory, manager, moves, storage } = this.#options.logs
    const freeze = async () => {
      const handed: HandedLog[] = []
      for (const { log } of manager.displacedRoutes()) {
        // It is offline, and its evidence stays in this directory for the next start.
        if (log!.isClosed) continue
        await storage.drainer.drainTo(log!, log!.endOffset)
        await storage.drainer.syncLog(log!)
        const { topic, topicId, partition } = log!.identity
        handed.push({ topic, topicId, partition, log: await moves.describe(log!) })
      }
      return handed
    }
    return (await directory.use(() => directory.unlessLost(freeze(), []))) ?? []
  }

  async adoptDisplaced(all: readonly (HandedLog & { readonly foundIn: number })[]): Promise<boolean> {
    const { shardIndex, logs } = this.#options
    const own = all.filter(({ foundIn }, i) => this.#heirOf(i, foundIn) === shardIndex)
    const adopt = async () => {
      await this.#storeCleanOffsets(own)
      for (const each of own) await logs.moves.open(this.#routeOf(each)!, each.log)
      logs.manager.beginEpochs()
      return logs.directory.unlessLost(
        logs.storage.checkpointAgain().then(() => true),
        false,
      )
    }
    return own.length === 0 || (await logs.directory.use(adopt)) === true
  }

  async releaseDisplaced(all: readonly (NamedPartition & { readonly foundIn: number })[]): Promise<void> {
    const { shardIndex, routes, logs, storeCleanOffsets, storeLogStarts } = this.#options
    const { directory, manager, storage } = logs
    const released: PartitionLog[] = []
    for (const [i, each] of all.entries()) {
      const route = this.#routeOf(each)!
      const owner = this.#heirOf(i, each.foundIn)
      if (route.log === null || owner === shardIndex) routes.move(route, owner)
      else {
        released.push(route.log)
        manager.handOver(route, owner)
      }
    }
    storage.directories.forgetDisplaced()
    const forget = async () => {
      for (const log of released) {
        await storage.drainer.discard(log)
        for (const segment of log.segments) await storage.files.forget(segment)
      }
      const lines = released.map(({ identity: { topic, partition } }) => ({ topic, partition, offset: null }))
      await Promise.all([storeCleanOffsets(lines), storeLogStarts(lines)])
      await storage.checkpointAgain()
    }
    if (released.length > 0) await directory.use(() => directory.unlessLost(forget(), undefined))
  }

  // --- helpers -------------------------------------------------------------------------------------------------------

  get #isLost(): boolean {
    return this.#options.logs.directory.isLost
  }

  /** The displaced partitions are dealt to the shards by their place in the list, which both steps get alike. */
  #heirOf(place: number, directory: number): number {
    const shards = this.#options.routes.placement.stayingIn(directory)
    return shards[place % shards.length]!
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

  async #storeCleanOffsets(logs: readonly HandedLog[]): Promise<void> {
    const lines = logs.map(({ topic, partition, log }) => ({ topic, partition, offset: log.cleanOffset }))
    const cleaned = lines.filter(({ offset }) => offset > 0)
    if (cleaned.length > 0) await this.#options.storeCleanOffsets(cleaned)
  }
}
