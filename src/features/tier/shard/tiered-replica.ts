// Keeps one replica of a tiered partition in step with its tier, which is the partition's data in the store. The tier's
// manifest lists its runs: the ranges of batches that leaders have uploaded.
//
// tiering.ts calls `doRound` regularly. What a round does depends on the replica:
//
// - A leader uploads, repairs and compacts the tier (tier-leader.ts), and evicts.
// - A follower reads the manifest, uploads what the tier has lost (tier-follower.ts), and evicts (evictions.ts).
// - If tiering was switched off and the tier is to be deleted, the leader empties it, and all replicas forget it.
//
// A replica whose log is behind its tier does not download what it lacks. It truncates its log fully and starts at the
// tier's end, as if it had evicted everything before. A new leader does that in `claim`, and a follower in `catchUp`.
//
// Owner: the shard. The replica's role and log can change during any await. So each operation creates a guard, and
// checks it after its awaits (guard.ts). That check is also why `log.tier` is not null where the code relies on it.

import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { ProducerSeed } from '../../../storage/log/producers/producer-state.ts'
import { bytesFrom } from '../../../storage/log/retention.ts'
import type { Segment } from '../../../storage/log/segment/segment.ts'
import { runsWithin } from '../../../storage/log/tier-state.ts'
import type { CallTier, TierReport } from '../service/contract.ts'
import { divergenceOf, epochAt, type Manifest, type Run } from '../service/format/manifest.ts'
import { findLostRun } from '../service/last-copies.ts'
import { Evictions, type EvictionsOptions } from './evictions.ts'
import { ReplicaGuard } from './guard.ts'
import { findCopiedRuns } from './local-records.ts'
import { bytesOf, replaceableRuns } from './plans.ts'
import { SegmentRoller, type SegmentRollerOptions } from './segment-roller.ts'
import { TierFollower } from './tier-follower.ts'
import { TierLeader, type TierLeaderOptions } from './tier-leader.ts'
import { TierView, type TierViewOptions } from './tier-view.ts'
import { UploadLag } from './upload-lag.ts'

export interface TieredReplicaOptions
  extends TierViewOptions,
    EvictionsOptions,
    TierLeaderOptions,
    SegmentRollerOptions {
  /** Has a local segment checked for damage. */
  inspect: (log: PartitionLog, segment: Segment) => Promise<unknown>
}

export class TieredReplica {
  /** The time at which the next round is due. tiering.ts keeps this field and the next two. */
  nextRoundMs = 0
  /** The number of rounds that have failed in a row. */
  failureCount = 0
  /** The error of the last round, if several have failed in a row. */
  problem: string | null = null

  readonly log: PartitionLog
  readonly #options: TieredReplicaOptions
  readonly #view: TierView
  readonly #evictions: Evictions
  /** It exists on a follower too, but does a round only while the replica leads. */
  readonly #leader: TierLeader
  readonly #follower: TierFollower
  readonly #roller: SegmentRoller
  readonly #uploadLag: UploadLag

  constructor(log: PartitionLog, options: TieredReplicaOptions) {
    this.log = log
    this.#options = options
    this.#view = new TierView(log, options)
    this.#evictions = new Evictions(log, this.#view, options)
    this.#leader = new TierLeader(log, this.#view, this.#evictions, options)
    this.#follower = new TierFollower(log, this.#view, this.#evictions, options)
    this.#roller = new SegmentRoller(log, options)
    this.#uploadLag = new UploadLag(log, options)
  }

  get urgentUpTo(): number {
    return this.#leader.urgentUpTo
  }

  set urgentUpTo(offset: number) {
    this.#leader.urgentUpTo = offset
  }

  // --- reports ------------------------------------------------------------------------------------------------------

  /** The replica's share of the shard's report. Only a leader reports bytes, so that a cluster counts them once. */
  get report(): Partial<TierReport> {
    const { log } = this
    const { isLeader } = log.partition
    const partitionName = `${log.identity.topic}-${log.identity.partition}`

    const roleProblem = isLeader ? this.#leader.problem : this.#evictions.problem
    const problem = this.problem ?? roleProblem
    const failureReport = problem === null ? {} : { failures: 1, problem: `${partitionName}: ${problem}` }
    if (!isLeader) return failureReport

    // A segment that is due and yet cannot be uploaded usually ends beyond the last stable offset.
    const pendingMs = this.#uploadLag.measure(this.#options.clock.nowMs())
    const isBlocked = pendingMs > 0 && !this.#leader.hasDueUploads()
    const blocker = log.lastStableOffset < log.highWatermark ? 'an open transaction' : 'its ISR'

    const { runs, endOffset: tierEndOffset } = log.tier!
    return {
      ...failureReport,
      tieredBytes: bytesOf(runs),
      pendingBytes: log.config.tiering.copies ? bytesFrom(log, tierEndOffset) : 0,
      pendingMs,
      waitsFor: isBlocked ? `${partitionName} waits for ${blocker}` : null,
      advice: this.#leader.advice && `${partitionName}: ${this.#leader.advice}`,
    }
  }

  /** Notes which segments are due for their upload by now, so that `report` can tell for how long they have been. */
  trackUploadLag(nowMs: number): void {
    this.#uploadLag.measure(nowMs)
  }

  /** Resolves to a run whose lost records this log may have. If the store fails, it goes by the last manifest. */
  findLostRun(call: CallTier): Promise<Run | undefined> {
    const view = this.#view
    const { localStartOffset: from, endOffset: to } = this.log
    const mayComplete = (run: Run) => view.mayComplete(run)
    return findLostRun(call, view.place, { from, to }, mayComplete).catch(() => {
      const marked = view.markedRuns()
      return runsWithin(view.manifest?.runs ?? [], from, to).find((run) => mayComplete(run) || marked.includes(run))
    })
  }

  // --- rounds -------------------------------------------------------------------------------------------------------

  /** The mark may be of any partition, and may announce a repair. */
  onNewMark(): void {
    this.nextRoundMs = 0
    this.#view.isStale = true
  }

  /** Resolves to true if the next round should follow at once. A round with nothing to do does not call the store. */
  async doRound(): Promise<boolean> {
    const { log } = this
    const tier = log.tier!
    const holesBeforeRound = log.damage?.holes ?? null
    if (tier.lacksFile) await this.#options.tierFiles.store(log)

    const hasMoreWork = await this.#doRoleWork()

    // A hole is a range of offsets that this disk has lost. The round has evicted those holes that the tier can serve.
    // The repair waits to learn that before it declares the records of the others lost.
    tier.unservedHoles = holesBeforeRound
    return hasMoreWork
  }

  async #doRoleWork(): Promise<boolean> {
    const { log } = this
    const guard = new ReplicaGuard(log, this.#options.storage)
    if (log.config.tiering.isCleared) return this.#clearTier(guard).then(() => false)
    // A round would restore from the tier what the mirror is truncating, or upload it again.
    if (log.policies.some((policy) => policy.truncatesCommitted)) return false

    this.#roller.rollIfDue(this.urgentUpTo)
    if (!this.#needsStore()) return false

    this.#view.isStale = false
    try {
      return await this.#role.doRound(guard)
    } catch (error) {
      this.#view.isStale = true
      this.#inspectSegmentNamedIn(error as Error)
      throw error
    }
  }

  /** Returns whether the round has a reason to call the store. Requests cost money, and most partitions are idle. */
  #needsStore(): boolean {
    const { log } = this
    if (this.#view.isStale || this.#evictions.isDue()) return true
    // This is a reason for a follower too: its leader has probably uploaded those segments, which the manifest shows.
    if (log.config.tiering.copies && this.#leader.hasDueUploads()) return true

    return this.#role.needsRound()
  }

  get #role(): TierLeader | TierFollower {
    return this.log.partition.isLeader ? this.#leader : this.#follower
  }

  /** An upload that cannot read a segment names the file in its error. The inspection runs in the background. */
  #inspectSegmentNamedIn(error: Error): void {
    const segment = this.log.segments.find(({ path }) => error.message.includes(path))
    if (segment !== undefined) this.#options.inspect(this.log, segment)
  }

  /**
   * Gives up the evicted records because tiering was switched off. The log is an ordinary one once the tier is empty.
   */
  async #clearTier(guard: ReplicaGuard): Promise<void> {
    const { log } = this
    const view = this.#view
    const { call, tierFiles, manager } = this.#options

    await tierFiles.advanceStart(log, log.localStartOffset)
    guard.throwIfOutdated()
    view.adopt(null)

    const { isLeader } = log.partition
    const request = isLeader ? call('clear', view.place, view.describeLeader()) : call('read', view.place)
    const manifest = await request
    guard.throwIfOutdated()
    // A follower stays tiered until its leader has emptied the tier, because it may lead next and have to do that.
    if (hasRuns(manifest)) return

    if (log.tier!.stored !== null) {
      await tierFiles.remove(log)
      guard.throwIfOutdated()
    }
    manager.endTiering(log)
  }

  // --- a log and a tier that end at different offsets ---------------------------------------------------------------

  /**
   * Fences the earlier leaders, and makes sure that the log lacks nothing that the tier has. A new leader whose log may
   * be behind does this before it serves: one after an unclean election, or with an empty disk, or of a restored topic.
   */
  async claim(): Promise<void> {
    const view = this.#view
    const { call, storage } = this.#options
    const guard = new ReplicaGuard(this.log, storage)

    const manifest = await call('claim', view.place, view.describeLeader(), this.#leader.isRestoredFromBackup)
    guard.throwIfOutdated()

    if (this.#mustGiveWayTo(manifest)) await this.#restartAtTierEnd(manifest, call, guard)
    this.#leader.isRestoredFromBackup = false
  }

  #mustGiveWayTo(manifest: Manifest): boolean {
    const { log } = this
    const hasDiverged = divergenceOf(manifest, this.#view.localRange()) !== null
    if (!hasDiverged) return manifest.endOffset > log.endOffset

    // Records of a later epoch were acknowledged after those of the tier. They stay, and the next round reports the
    // conflict.
    const isLogNewer = log.lastRecordEpoch > epochAt(manifest.epochs, manifest.endOffset)
    return !isLogNewer
  }

  /** Whether this follower evicts no more until a leader has completed a run, which may take the operator days. */
  get isEvictionBlocked(): boolean {
    return this.#evictions.problem !== null
  }

  /** Lets a follower skip the records that the tier has, so that it fetches only the rest from its leader. */
  async catchUp(leaderHighWatermark: number, call: CallTier): Promise<void> {
    const guard = new ReplicaGuard(this.log, this.#options.storage)
    const manifest = await call('read', this.#view.place)
    guard.throwIfOutdated()
    if (manifest === null || !hasRuns(manifest)) return

    // Skipping empties the log, which may have the last full copy of a run that is incomplete or damaged.
    const copiedNames = await findCopiedRuns(this.log, manifest, this.#options)
    const markedNames = this.log.endOffset > this.log.localStartOffset ? await call('marked') : []
    guard.throwIfOutdated()
    const isWanted = (run: Run) =>
      (run.isPartial === true && !copiedNames.has(run.name)) || markedNames.includes(run.name)
    const canComplete = (run: Run) => run.endOffset <= this.log.endOffset && isWanted(run)
    if (replaceableRuns(this.log, manifest, canComplete).length > 0) return

    const isBehindTier = manifest.endOffset > this.log.endOffset
    // A tier that goes beyond the leader's high watermark may have records that are not that leader's.
    const isWithinLeadersLog = manifest.endOffset <= leaderHighWatermark
    if (isBehindTier && isWithinLeadersLog) await this.#restartAtTierEnd(manifest, call, guard)
  }

  /** Removes the tier's records from `offset` on. The replica must lead. */
  async discard(offset: number): Promise<void> {
    const view = this.#view
    const { call, storage } = this.#options
    const guard = new ReplicaGuard(this.log, storage)

    view.isStale = true
    const manifest = await call('discard', view.place, view.describeLeader(), offset)
    guard.throwIfOutdated()
    view.adopt(manifest)
  }

  /** Empties the log, and starts it at the tier's end with the leader epochs and producers that the tier has there. */
  async #restartAtTierEnd(manifest: Manifest, call: CallTier, guard: ReplicaGuard): Promise<void> {
    const { log } = this
    const { starts, tierFiles, logger } = this.#options
    const { endOffset: offset, epochs, runs } = manifest

    // After a restore, the tier has forgotten the producers up to `producersAfter`.
    let seed: ProducerSeed = { producers: [] }
    if (runs.length > 0 && offset > manifest.producersAfter) {
      seed = await call('producersAt', this.#view.place, offset)
      guard.throwIfOutdated()
    }

    const { topic, partition } = log.identity
    logger.info(
      { topic, partition, offset, endOffset: log.endOffset },
      "truncating the log fully, to start at the tier's end",
    )

    // The tier file is written first, so that recovery finds this state if the broker crashes after the truncation.
    log.tier!.runs = runs
    await tierFiles.prepareEviction(log, offset, { offset, epochs, ...seed }, manifest.startOffset)
    guard.throwIfOutdated()

    await starts.truncateFully(log, offset)
    guard.throwIfOutdated()
    this.#view.adopt(manifest)
  }
}

function hasRuns(manifest: Manifest | null): boolean {
  return manifest !== null && manifest.runs.length > 0
}
