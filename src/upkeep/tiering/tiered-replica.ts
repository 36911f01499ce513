// Keeps one replica in step with its tier. A leader uploads and compacts, every replica evicts, and one that is behind is truncated fully.
//
// Owner: the shard. Invariant: a segment is evicted only after a manifest that was read in the same round has shown its offsets, epochs and records.

import { isDeepStrictEqual } from 'node:util'
import type { Clock } from '../../lib/env.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import type { AbortedSearch } from '../../log/read/aborted-search.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import type { Log } from '../../observe/log.ts'
import type { LogManager } from '../../storage/log-manager.ts'
import { type CallTier, describeTopic, type Place, placeOf, type TierReport } from '../../tier/contract.ts'
import {
  confirmedEnd,
  divergenceOf,
  epochAt,
  type LocalRange,
  type Manifest,
  SEE_CONFLICTS,
} from '../../tier/format/manifest.ts'
import type { Aborted } from '../../tier/format/run-index.ts'
import type { Leader } from '../../tier/partition/tier-writer.ts'
import type { Upload } from '../../tier/partition/upload.ts'
import type { LogStarts } from '../log-starts.ts'
import { type ComparisonOptions, compareAt } from './comparison.ts'
import { bytesFrom, bytesOf, compactionOf, evictableEnd, type Sealed, uploadable } from './plans.ts'
import type { TierFiles } from './tier-files.ts'

export interface TieredReplicaOptions extends ComparisonOptions {
  clock: Clock
  image: MetadataImage
  tierFiles: TierFiles
  manager: LogManager
  starts: LogStarts
  aborted: AbortedSearch
  rollMs: number
  compacts: boolean
  trustedMs: () => number
  areAllInSync: (log: PartitionLog) => boolean
  log: Log
}

/** The replica's role or log has changed during a step, which therefore ends. */
export class Outdated extends Error {}

export class TieredReplica {
  /** tiering.ts schedules the rounds with these. */
  dueMs = 0
  failures = 0
  problem: string | null = null
  readonly log: PartitionLog
  readonly #options: TieredReplicaOptions
  readonly #place: Place
  /** It is undefined until it has been read. */
  #manifest: Manifest | null | undefined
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
    const { log, problem } = this
    const name = `${log.identity.topic}-${log.identity.partition}`
    const failure = problem === null ? {} : { failures: 1, problem: `${name}: ${problem}` }
    if (!log.partition.isLeader) return failure
    const { runs, endOffset } = log.tier!
    const pendingMs = this.waitedMs(this.#options.clock.nowMs())
    const cause = log.lastStableOffset < log.highWatermark ? 'an open transaction' : 'its ISR'
    const waitsFor = pendingMs > 0 && uploadable(log, endOffset).length === 0 ? `${name} waits for ${cause}` : null
    return {
      ...failure,
      tieredBytes: bytesOf(runs),
      pendingBytes: log.config.tiering.copies ? bytesFrom(log, endOffset) : 0,
      pendingMs,
      waitsFor,
    }
  }

  /** Returns the time since a call first saw the oldest sealed segment that the tier lacks. */
  waitedMs(nowMs: number): number {
    const { active, tier, localStartOffset, config } = this.log
    const done = config.tiering.copies ? Math.max(tier!.endOffset, localStartOffset) : active.baseOffset
    while (this.#waiting.length > 0 && this.#waiting[0]!.endOffset <= done) this.#waiting.shift()
    if (active.baseOffset > (this.#waiting.at(-1)?.endOffset ?? done))
      this.#waiting.push({ endOffset: active.baseOffset, sinceMs: nowMs })
    return nowMs - (this.#waiting[0]?.sinceMs ?? nowMs)
  }

  /** Resolves to true if more is to be uploaded at once. An idle partition costs no request. */
  async round(): Promise<boolean> {
    const [{ log }, { call }, still] = [this, this.#options, this.#guard()]
    if (log.config.tiering.isCleared) return this.#clear(still).then(() => false)
    this.#roll()
    if (this.#isIdle()) return false
    if (log.partition.isLeader) return this.#lead(still)
    await this.#evictBy(still(await call('read', this.#place)), still)
    return false
  }

  /** A leader whose log may lack what the tier has does this before it serves. */
  async claim(): Promise<void> {
    const [{ call }, still] = [this.#options, this.#guard()]
    const manifest = still(await call('claim', this.#place, this.#leader, this.#isFromBackup))
    const hasDiverged = divergenceOf(manifest, this.#range) !== null
    // Records of a later epoch were acknowledged after those of the tier. They stay, and the next round reports the conflict.
    const isNewer = this.log.lastRecordEpoch > epochAt(manifest.epochs, manifest.endOffset)
    if (hasDiverged ? !isNewer : manifest.endOffset > this.log.endOffset) await this.#beginAt(manifest, call, still)
    this.#isFromBackup = false
  }

  /** A follower skips what the tier has. A tier beyond the leader's high watermark may not be that leader's. */
  async catchUp(highWatermark: number, call: CallTier): Promise<void> {
    const still = this.#guard()
    const manifest = still(await call('read', this.#place))
    if (manifest?.runs.length && manifest.endOffset > this.log.endOffset && manifest.endOffset <= highWatermark)
      await this.#beginAt(manifest, call, still)
  }

  async #lead(still: Guard): Promise<boolean> {
    const [{ log }, { call, starts }] = [this, this.#options]
    const manifest = still(await call('align', this.#place, this.#leader, log.config.tiering.mayTruncate))
    const divergence = divergenceOf(manifest, this.#range)
    if (divergence !== null) throw conflict(`has other leader epochs than this log from offset ${divergence} on`)
    if (manifest.endOffset > log.endOffset) return this.#yieldTo(manifest, still).then(() => false)
    await this.#confirm(manifest, still)
    const offset = Math.min(manifest.startOffset, log.highWatermark)
    if (offset > log.logStartOffset) still(await starts.advance([{ log, offset }]))
    await this.#evictBy(manifest, still)
    const sealed =
      log.config.tiering.copies && manifest.endOffset >= log.localStartOffset ? uploadable(log, manifest.endOffset) : []
    if (sealed.length > 0) {
      const uploads = still(await this.#prepare(sealed))
      // Retention may have deleted a segment, and with it the index of its aborted transactions.
      if (manifest.endOffset < log.localStartOffset) return true
      await this.#evictBy(still(await call('upload', this.#place, this.#leader, uploads)), still)
    }
    const job = this.#compaction
    if (job !== null) await this.#confirm(still(await call('compact', this.#place, this.#leader, job)), still)
    return sealed.length > 0 && uploadable(log, log.tier!.endOffset).length > 0
  }

  /** The leader starts again at the tier's end, if that loses none of its records. */
  async #yieldTo(manifest: Manifest, still: Guard): Promise<void> {
    const [{ log }, { endOffset, localStartOffset }] = [this, this.log]
    const isContained =
      endOffset === localStartOffset || still(await compareAt(log, manifest, endOffset - 1, this.#options)) === 'same'
    if (!isContained || log.endOffset > endOffset)
      throw conflict(
        `goes on to offset ${manifest.endOffset}, but lacks this log's batch at offset ${log.endOffset - 1}`,
      )
    this.#isFromBackup = true
    this.#options.manager.leadAfterClaim(log)
  }

  async #prepare(sealed: readonly Sealed[]): Promise<Upload[]> {
    const [{ log }, { storage, tierFiles }] = [this, this.#options]
    if (log.tier!.stored === null) await tierFiles.change(log, (stored) => stored)
    await storage.drainer.drainTo(log, sealed.at(-1)!.endOffset)
    await storage.drainer.syncLog(log).catch((error) => storage.onFailure(error))
    const uploads: Upload[] = []
    for (const { segment, baseOffset, endOffset } of sealed) {
      uploads.push({
        ...{ identity: log.identity, path: segment.path, bytes: segment.appendedBytes, baseOffset, endOffset },
        ...{
          hasProducers: log.producers !== null,
          hasGaps: log.hasGaps,
          lastEpoch: log.leaderEpochs.at(endOffset - 1),
        },
        aborted: await this.#abortedWithin(baseOffset, endOffset),
      })
    }
    return uploads
  }

  async #abortedWithin(from: number, to: number): Promise<Aborted[]> {
    const all = new Map<number, Aborted>()
    for (let offset = from; offset < to; ) {
      const { found, limit } = await this.#options.aborted.load(this.log, offset)
      if (limit <= offset) throw new Outdated()
      for (const { producerId, firstOffset, lastOffset } of found)
        if (firstOffset < to) all.set(lastOffset, { producerId, firstOffset, lastOffset })
      offset = limit
    }
    return [...all.values()]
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
    const [{ log }, { starts, tierFiles }] = [this, this.#options]
    await this.#confirm(manifest, still)
    const offset = this.#evictableEnd
    if (offset <= log.localStartOffset || manifest!.startOffset > log.logStartOffset) return
    still(await tierFiles.prepareEviction(log, offset))
    still(await starts.advanceLocal([{ log, offset }]))
  }

  async #beginAt(manifest: Manifest, call: CallTier, still: Guard): Promise<void> {
    const [{ log }, { starts, tierFiles, log: lines }] = [this, this.#options]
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
    const [{ log }, { call, tierFiles, manager }] = [this, this.#options]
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
    const [{ log }, manifest] = [this, this.#manifest]
    if (manifest === undefined || this.failures > 0 || this.#evictableEnd > log.localStartOffset) return false
    if (log.config.tiering.copies && uploadable(log, log.tier!.endOffset).length > 0) return false
    if (!log.partition.isLeader) return true
    const { leaderEpoch, startOffset, topic } = this.#leader
    return (
      manifest?.leaderEpoch === leaderEpoch &&
      manifest.startOffset === startOffset &&
      isDeepStrictEqual(manifest.topic, topic) &&
      this.#compaction === null
    )
  }

  #adopt(manifest: Manifest | null): void {
    this.#manifest = manifest
    this.log.tier!.runs = manifest?.runs ?? []
    this.log.tier!.endOffset = manifest === null ? 0 : confirmedEnd(manifest, this.#range)
  }

  get #evictableEnd(): number {
    return evictableEnd(this.log, this.#options.trustedMs(), this.#options.storage.isNearlyFull)
  }

  get #compaction() {
    const { compacts, trustedMs, areAllInSync } = this.#options
    return compacts ? compactionOf(this.log, this.#manifest!, trustedMs(), areAllInSync(this.log)) : null
  }

  get #range(): LocalRange {
    const { localStartOffset, endOffset, leaderEpochs } = this.log
    return { localStartOffset, endOffset, epochs: leaderEpochs.pairs() }
  }

  get #leader(): Leader {
    const [{ topicId }, { partition, logStartOffset }] = [this.#place, this.log]
    return {
      ...this.#range,
      topicId,
      leaderEpoch: partition.leaderEpoch,
      startOffset: logStartOffset,
      topic: describeTopic(this.#options.image, topicId),
    }
  }

  #guard(): Guard {
    const { log } = this
    const [{ leaderEpoch, isLeader }, { isCleared }] = [log.partition, log.config.tiering]
    const still: Guard = (result) => {
      const hasSameRole =
        log.partition.leaderEpoch === leaderEpoch &&
        log.partition.isLeader === isLeader &&
        log.config.tiering.isCleared === isCleared
      if (
        !hasSameRole ||
        log.isClosed ||
        log.isTruncating ||
        log.isMoving ||
        log.tier === null ||
        this.#options.storage.isLost
      )
        throw new Outdated()
      return result
    }
    return still(still)
  }
}

function conflict(finding: string): Error {
  return new Error(`the tier ${finding}. Both are kept: ${SEE_CONFLICTS}`)
}

/** It passes on the result of an await, or throws `Outdated`. */
type Guard = <Result>(result: Result) => Result
