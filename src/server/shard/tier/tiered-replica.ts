// Keeps one replica in step with its tier. A leader uploads and compacts, every replica evicts, and one that is behind
// is truncated fully.
//
// Owner: the shard. Invariant: a segment is evicted only after a manifest that was read in the same round has shown its
// offsets, epochs and records, and the store has shown their objects.

import { isDeepStrictEqual } from 'node:util'
import type { Clock } from '../../../base/lib/env.ts'
import type { Log } from '../../../base/observe/log.ts'
import type { CleanerSettings } from '../../../cluster/metadata/cleaner-settings.ts'
import type { MetadataImage } from '../../../cluster/metadata/image.ts'
import { type CallTier, describeTopic, type Place, placeOf, type TierReport } from '../../../services/tier/contract.ts'
import {
  confirmedEnd,
  divergenceOf,
  epochAt,
  type LocalRange,
  type Manifest,
  type Run,
  SEE_CONFLICTS,
} from '../../../services/tier/format/manifest.ts'
import type { Compaction } from '../../../services/tier/partition/compaction.ts'
import type { Leader } from '../../../services/tier/partition/tier-writer.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { Segment } from '../../../storage/log/segment/segment.ts'
import { runsWithin } from '../../../storage/log/tier-state.ts'
import type { LogManager } from '../../../storage/shard-storage/log-manager.ts'
import type { LogStarts } from '../../../storage/upkeep/log-starts.ts'
import { type ComparisonOptions, compareAt } from './comparison.ts'
import { type Guard, guardOf } from './guard.ts'
import {
  bytesFrom,
  bytesOf,
  compactionOf,
  dueEnd,
  evictableEnd,
  replaceable,
  type Sealed,
  sealedWithin,
  uploadable,
} from './plans.ts'
import { prepareUploads, type UploadsOptions } from './uploads.ts'

export interface TieredReplicaOptions extends ComparisonOptions, UploadsOptions {
  clock: Clock
  image: MetadataImage
  manager: LogManager
  starts: LogStarts
  /** The names of the runs that are marked as damaged in the store. */
  marks: ReadonlySet<string>
  rollMs: number
  cleaner: () => CleanerSettings
  trustedMs: () => number
  areAllInSync: (log: PartitionLog) => boolean
  /** Has the segment checked for damage. */
  inspect: (log: PartitionLog, segment: Segment) => Promise<unknown>
  log: Log
}

/** The disk gets its space back after each check of this many runs. */
const CHECKED_RUNS_MAX = 8

export class TieredReplica {
  /** tiering.ts schedules the rounds with these. */
  dueMs = 0
  failures = 0
  problem: string | null = null
  readonly log: PartitionLog
  readonly #options: TieredReplicaOptions
  readonly #place: Place
  #manifest: Manifest | null = null
  /** The next round must read the manifest, although nothing seems to be due. */
  #isStale = true
  /** The findings of the last check of the marked runs, by name. */
  #damages = new Map<string, string>()
  #isCompacting = false
  /** The errors of the last two passes, if they have failed. */
  #compactionErrors: string[] = []
  /** The tier has gone further than this leader, so the node may also give out producer ids again. */
  #isFromBackup = false
  #active = { baseOffset: -1, endOffset: -1, sinceMs: 0 }
  /** Each entry says since when the log is sealed up to an offset that the tier lacks. */
  #waiting: { readonly endOffset: number; readonly sinceMs: number }[] = []

  constructor(log: PartitionLog, options: TieredReplicaOptions) {
    this.log = log
    this.#options = options
    this.#place = placeOf(log)
  }

  get report(): Partial<TierReport> {
    const { log } = this
    const problem = this.problem ?? (log.partition.isLeader ? this.#leadersProblem : null)
    const name = `${log.identity.topic}-${log.identity.partition}`
    const failure = problem === null ? {} : { failures: 1, problem: `${name}: ${problem}` }
    if (!log.partition.isLeader) return failure
    const { runs, endOffset } = log.tier!
    const pendingMs = this.waitedMs(this.#options.clock.nowMs())
    const cause = log.lastStableOffset < log.highWatermark ? 'an open transaction' : 'its ISR'
    const waitsFor = pendingMs > 0 && this.#uploadable(endOffset).length === 0 ? `${name} waits for ${cause}` : null
    return {
      ...failure,
      tieredBytes: bytesOf(runs),
      pendingBytes: log.config.tiering.copies ? bytesFrom(log, endOffset) : 0,
      pendingMs,
      waitsFor,
    }
  }

  /** Returns the time since a call first saw the oldest segment that is due, and that the tier lacks. */
  waitedMs(nowMs: number): number {
    const { active, tier, localStartOffset, config } = this.log
    const due = this.#dueEnd
    const done = config.tiering.copies ? Math.max(tier!.endOffset, localStartOffset) : active.baseOffset
    while (this.#waiting.length > 0 && this.#waiting[0]!.endOffset <= done) this.#waiting.shift()
    // The copy lag may have been raised.
    if (due <= done) this.#waiting.length = 0
    if (due > (this.#waiting.at(-1)?.endOffset ?? done)) this.#waiting.push({ endOffset: due, sinceMs: nowMs })
    return nowMs - (this.#waiting[0]?.sinceMs ?? nowMs)
  }

  /** Resolves to true if more is to be uploaded at once. An idle partition costs no request. */
  async round(): Promise<boolean> {
    const { log } = this
    const tier = log.tier!
    const holes = log.damage?.holes ?? null
    if (tier.lacksFile) await this.#options.tierFiles.change(log, (stored) => stored)
    const hasMore = await this.#catchUpWithStore()
    tier.unservedHoles = holes
    return hasMore
  }

  async #catchUpWithStore(): Promise<boolean> {
    const { log } = this
    const { call } = this.#options
    const still = guardOf(this.log, this.#options.storage)
    if (log.config.tiering.isCleared) return this.#clear(still).then(() => false)
    // A round would restore from the tier what the mirror truncates, or upload it again.
    if (log.config.mirror?.phase === 'truncating') return false
    this.#roll()
    if (this.#isIdle()) return false
    this.#isStale = false
    try {
      if (log.partition.isLeader) return await this.#lead(still)
      await this.#evictBy(still(await call('read', this.#place)), still)
      return false
    } catch (error) {
      this.#isStale = true
      // An upload that cannot read a segment names its file.
      const unreadable = log.segments.find(({ path }) => (error as Error).message.includes(path))
      if (unreadable !== undefined) void this.#options.inspect(log, unreadable)
      throw error
    }
  }

  /** A leader whose log may lack what the tier has does this before it serves. */
  async claim(): Promise<void> {
    const { call } = this.#options
    const still = guardOf(this.log, this.#options.storage)
    const manifest = still(await call('claim', this.#place, this.#leader, this.#isFromBackup))
    const hasDiverged = divergenceOf(manifest, this.#range) !== null
    // Records of a later epoch were acknowledged after those of the tier. They stay, and the next round reports the
    // conflict.
    const isNewer = this.log.lastRecordEpoch > epochAt(manifest.epochs, manifest.endOffset)
    if (hasDiverged ? !isNewer : manifest.endOffset > this.log.endOffset) await this.#beginAt(manifest, call, still)
    this.#isFromBackup = false
  }

  async discard(offset: number): Promise<void> {
    const still = guardOf(this.log, this.#options.storage)
    this.#isStale = true
    this.#adopt(still(await this.#options.call('discard', this.#place, this.#leader, offset)))
  }

  /** A follower skips what the tier has. A tier beyond the leader's high watermark may not be that leader's. */
  async catchUp(highWatermark: number, call: CallTier): Promise<void> {
    const still = guardOf(this.log, this.#options.storage)
    const manifest = still(await call('read', this.#place))
    if (manifest?.runs.length && manifest.endOffset > this.log.endOffset && manifest.endOffset <= highWatermark)
      await this.#beginAt(manifest, call, still)
  }

  async #lead(still: Guard): Promise<boolean> {
    const { log } = this
    const { call, starts } = this.#options
    const manifest = still(await call('align', this.#place, this.#leader, log.config.tiering.mayTruncate))
    const divergence = divergenceOf(manifest, this.#range)
    if (divergence !== null) throw conflict(`has other leader epochs than this log from offset ${divergence} on`)
    if (manifest.endOffset > log.endOffset) return this.#yieldTo(manifest, still).then(() => false)
    await this.#confirm(manifest, still)
    const offset = Math.min(manifest.startOffset, log.highWatermark)
    if (offset > log.logStartOffset) still(await starts.advance([{ log, offset }]))
    await this.#evictBy(await this.#mend(manifest, still), still)
    const sealed =
      log.config.tiering.copies && manifest.endOffset >= log.localStartOffset
        ? this.#uploadable(manifest.endOffset)
        : []
    if (sealed.length > 0) {
      const uploads = still(await prepareUploads(log, sealed, this.#options))
      // Retention may have deleted a segment, and with it the index of its aborted transactions.
      if (manifest.endOffset < log.localStartOffset) return true
      await this.#evictBy(still(await call('upload', this.#place, this.#leader, uploads)), still)
    }
    const job = this.#compaction
    if (job === null) this.#compactionErrors = []
    else if (!this.#isCompacting && !this.#isStale) this.#compact(job)
    return sealed.length > 0 && this.#uploadable(log.tier!.endOffset).length > 0
  }

  /** The leader starts again at the tier's end, if that loses none of its records. */
  async #yieldTo(manifest: Manifest, still: Guard): Promise<void> {
    const { log } = this
    const { endOffset, localStartOffset } = this.log
    const isContained =
      endOffset === localStartOffset || still(await compareAt(log, manifest, endOffset - 1, this.#options)) === 'same'
    if (!isContained || log.endOffset > endOffset)
      throw conflict(
        `goes on to offset ${manifest.endOffset}, but lacks this log's batch at offset ${log.endOffset - 1}`,
      )
    this.#isFromBackup = true
    this.#options.manager.leadAfterClaim(log)
  }

  /**
   * Checks the marked runs, and uploads one again whose records this log still has. Resolves to the manifest after
   * that.
   */
  async #mend(manifest: Manifest, still: Guard): Promise<Manifest> {
    const { log } = this
    const { call } = this.#options
    const marked = this.#marked
    this.#damages = marked.length === 0 ? new Map() : still(await call('check', this.#place, marked))
    const old = replaceable(log, manifest, ({ name, isPartial = false }) => isPartial || this.#damages.has(name))
    if (old.length === 0 || this.#isCompacting || log.damage !== null) return manifest
    // The next round looks for another.
    this.#isStale = true
    const from = Math.max(old[0]!.baseOffset, manifest.startOffset)
    const to = old.at(-1)!.endOffset
    if (to > log.active.baseOffset) log.roll()
    const uploads = still(await prepareUploads(log, sealedWithin(log, from, to), this.#options))
    if (from < log.localStartOffset || uploads.at(-1)?.endOffset !== to) return manifest
    const mended = still(await call('replace', this.#place, this.#leader, old, uploads))
    const { topic, partition } = log.identity
    this.#options.log.warn(
      { topic, partition },
      `the tier had lost records between offsets ${from} and ${to - 1}: they are uploaded again`,
    )
    return mended
  }

  /** A pass may take hours, so no round waits for it. */
  #compact(job: Compaction): void {
    this.#isCompacting = true
    this.#options
      .call('compact', this.#place, this.#leader, job, this.#options.cleaner())
      .then(
        () => null,
        ({ message }: Error) => message,
      )
      .then((error) => {
        // A single failure is usual when the leader changes, or retention overtakes the pass.
        this.#compactionErrors = error === null ? [] : [error, ...this.#compactionErrors.slice(0, 1)]
        this.#isCompacting = false
        this.#isStale = true
      })
  }

  /** Adopts the manifest, unless it belongs to another log. */
  async #confirm(manifest: Manifest | null, still: Guard): Promise<void> {
    const { log } = this
    if (log.logStartOffset < log.localStartOffset && (manifest?.endOffset ?? 0) < log.localStartOffset)
      throw new Error(
        `the store lacks records before offset ${log.localStartOffset}, which this replica has evicted: check millrace.tier.url`,
      )
    const end = manifest === null ? 0 : confirmedEnd(manifest, this.#range)
    if (end > log.tier!.endOffset && still(await compareAt(log, manifest!, end - 1, this.#options)) === 'different')
      throw conflict(`has another record than this log at offset ${end - 1}`)
    this.#adopt(manifest)
  }

  async #evictBy(manifest: Manifest | null, still: Guard): Promise<void> {
    const { log } = this
    const { call, starts, tierFiles } = this.#options
    await this.#confirm(manifest, still)
    const wanted = this.#evictableEnd()
    if (wanted <= log.localStartOffset || manifest!.startOffset > log.logStartOffset) return
    for (const rest = runsWithin(manifest!.runs, log.localStartOffset, wanted); rest.length > 0; ) {
      const runs = rest.splice(0, CHECKED_RUNS_MAX)
      const damages = still(await call('check', this.#place, runs))
      const offset = this.#evictableEnd(
        runs.find(({ name }) => damages.has(name))?.baseOffset ?? runs.at(-1)!.endOffset,
      )
      if (offset > log.localStartOffset) {
        still(await tierFiles.prepareEviction(log, offset))
        still(await starts.advanceLocal([{ log, offset }]))
      }
      if (damages.size > 0) return
    }
  }

  async #beginAt(manifest: Manifest, call: CallTier, still: Guard): Promise<void> {
    const { log } = this
    const { starts, tierFiles, log: lines } = this.#options
    const { endOffset: offset, epochs, runs, producersAfter } = manifest
    const producers =
      runs.length > 0 && offset > producersAfter ? still(await call('producersAt', this.#place, offset)) : []
    const { topic, partition } = log.identity
    lines.info(
      { topic, partition, offset, endOffset: log.endOffset },
      "truncating the log fully, to start at the tier's end",
    )
    log.tier!.runs = runs
    still(await tierFiles.prepareEviction(log, offset, { offset, epochs, producers }, manifest.startOffset))
    still(await starts.truncateFully(log, offset))
    this.#adopt(manifest)
  }

  /** A follower keeps the duty until the tier is empty, because it may lead next. */
  async #clear(still: Guard): Promise<void> {
    const { log } = this
    const { call, tierFiles, manager } = this.#options
    still(await tierFiles.advanceStart(log, log.localStartOffset))
    this.#adopt(null)
    const manifest = still(
      await (log.partition.isLeader ? call('clear', this.#place, this.#leader) : call('read', this.#place)),
    )
    if (manifest?.runs.length) return
    if (log.tier!.stored !== null) still(await tierFiles.change(log, () => null))
    manager.endTiering(log)
  }

  /** As in Apache Kafka, an idle segment also rolls when it has passed its local retention. */
  #roll(): void {
    const { clock, rollMs, trustedMs } = this.#options
    const { active, endOffset, config } = this.log
    if (active.appendedBytes === 0 || !config.tiering.copies) return
    if (active.baseOffset !== this.#active.baseOffset)
      this.#active = { baseOffset: active.baseOffset, endOffset: -1, sinceMs: clock.nowMs() }
    const isExpired =
      endOffset === this.#active.endOffset &&
      active.largestTimestamp >= 0 &&
      trustedMs() - active.largestTimestamp > config.tiering.localRetentionMs
    this.#active.endOffset = endOffset
    if (isExpired || clock.nowMs() - this.#active.sinceMs >= rollMs) this.log.roll()
  }

  #isIdle(): boolean {
    const { log } = this
    const manifest = this.#manifest
    if (this.#isStale || this.#evictableEnd() > log.localStartOffset) return false
    if (log.config.tiering.copies && this.#uploadable(log.tier!.endOffset).length > 0) return false
    if (!log.partition.isLeader) return true
    const { leaderEpoch, startOffset, topic } = this.#leader
    return (
      manifest?.leaderEpoch === leaderEpoch &&
      manifest.startOffset === startOffset &&
      isDeepStrictEqual(manifest.topic, topic) &&
      this.#marked.length + this.#damages.size + this.#compactionErrors.length === 0 &&
      (this.#isCompacting || this.#compaction === null)
    )
  }

  #adopt(manifest: Manifest | null): void {
    this.#manifest = manifest
    this.log.tier!.runs = manifest?.runs ?? []
    this.log.tier!.endOffset = manifest === null ? 0 : confirmedEnd(manifest, this.#range)
  }

  /**
   * The disk keeps the records of a marked run. A leader also keeps those that a repair has given up, until it has
   * uploaded them again.
   */
  #evictableEnd(checkedEnd = Number.POSITIVE_INFINITY): number {
    const { log } = this
    const { trustedMs, storage } = this.#options
    const manifest = this.#manifest
    const marked = this.#marked.find(({ endOffset }) => endOffset > log.localStartOffset)
    const [partial] =
      log.partition.isLeader && manifest !== null
        ? replaceable(log, manifest, ({ isPartial = false }) => isPartial)
        : []
    const limit = Math.min(checkedEnd, marked?.baseOffset ?? checkedEnd, partial?.baseOffset ?? checkedEnd)
    return evictableEnd(log, limit, trustedMs(), storage.isNearlyFull)
  }

  #uploadable(from: number): Sealed[] {
    const due = this.#dueEnd
    return uploadable(this.log, from).filter(({ endOffset }) => endOffset <= due)
  }

  get #dueEnd(): number {
    return dueEnd(this.log, this.#options.clock.wallMs(), this.#options.storage.isNearlyFull)
  }

  get #marked(): Run[] {
    const { marks } = this.#options
    return marks.size === 0 ? [] : (this.#manifest?.runs.filter(({ name }) => marks.has(name)) ?? [])
  }

  get #leadersProblem(): string | null {
    const [damage] = this.#damages.values()
    if (damage !== undefined) return `${damage}: put a copy back, or see \`millrace tier verify\``
    return this.#compactionErrors.length > 1 ? `its compaction fails: ${this.#compactionErrors[0]}` : null
  }

  get #compaction() {
    const { cleaner, trustedMs, areAllInSync } = this.#options
    const job = compactionOf(this.log, this.#manifest!, trustedMs(), areAllInSync(this.log))
    return job !== null && cleaner().isEnabled ? job : null
  }

  get #range(): LocalRange {
    const { localStartOffset, endOffset, leaderEpochs } = this.log
    return { localStartOffset, endOffset, epochs: leaderEpochs.pairs() }
  }

  get #leader(): Leader {
    const { topicId } = this.#place
    const { partition, logStartOffset } = this.log
    return {
      ...this.#range,
      topicId,
      leaderEpoch: partition.leaderEpoch,
      startOffset: logStartOffset,
      topic: describeTopic(this.#options.image, topicId, this.#options.manager.server),
    }
  }
}

function conflict(finding: string): Error {
  return new Error(`the tier ${finding}. Both are kept: ${SEE_CONFLICTS}`)
}
