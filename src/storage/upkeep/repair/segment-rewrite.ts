// Replaces one segment by a copy that has its intact batches, and those that other replicas give for the rest.
//
// Owner: the shard. The partition takes records meanwhile. The steps:
//
//   1. The segment is sealed and fsynced, so that nothing changes it any more.
//   2. The copy is written to `<base>.log.cleaned`, which recovery would remove. The bad bytes are set aside.
//   3. A checkpoint records the offsets that are still missing, and no longer lists the segment's size.
//   4. The copy gets the segment's name.
//
// After a crash at any step the log is still known to be damaged, and has either the old file or the copy.
//
// A copy without a single batch would gain nothing, and would stand in the way of a file that is put back. So the
// segment of a file that is missing or cannot be read becomes absent instead, until its loss is accepted.

import type { Crc32c } from '../../../base/lib/crc32c.ts'
import type { Disk } from '../../../base/lib/env.ts'
import { dirname } from '../../../base/lib/paths.ts'
import { isUnreadable } from '../../../base/lib/unreadable.ts'
import { untilAborted } from '../../../base/lib/until-aborted.ts'
import type { DescriptorHolds } from '../../../base/memory/descriptor-holds.ts'
import { type OffsetRange, withoutRange } from '../../../base/model/damage.ts'
import { batchBaseOffset, batchLastOffset, setBatchLeaderEpoch } from '../../../base/wire/record-batch.ts'
import { CleanedSegment } from '../../cleaner/cleaned-segment.ts'
import { cleanedPath, removeCleaned, replacementOf } from '../../cleaner/segment-swap.ts'
import type { LogIdentity } from '../../log/identity.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { isUnusable, probeSegment } from '../../log/read/segment-probe.ts'
import { scanSegment } from '../../log/read/segment-scan.ts'
import { type Segment, segmentPath } from '../../log/segment/segment.ts'
import type { SegmentFiles } from '../../log/segment/segment-files.ts'
import type { FileChanges } from '../../shard-storage/disk/file-changes.ts'
import { SetAside } from '../../shard-storage/disk/set-aside.ts'
import type { Drainer } from '../../shard-storage/write/drainer.ts'
import { LostMarkers } from './lost-markers.ts'
import type { RepairSources } from './repair-sources.ts'
import { inspectSegment, MISSING_FILE, openIfThere, type SegmentFile, scanRulesOf } from './segment-inspection.ts'

const BUFFER_BYTES = 1 << 20
/** These files describe the old bytes. */
const SIDECARS = ['index', 'timeindex', 'checksums']

export interface SegmentRewriteOptions {
  readonly disk: Disk
  readonly crc32c: Crc32c
  readonly files: SegmentFiles
  readonly holds: DescriptorHolds
  readonly drainer: Drainer
  readonly fileChanges: FileChanges
  /** Resolves when the log's records are fsynced, also those of a topic that does not require it. */
  readonly sync: (log: PartitionLog) => Promise<void>
  /** Resolves when a checkpoint is durable that began after this call. */
  readonly checkpoint: () => Promise<void>
  /** Whether the disk may take this many more bytes, and still has room for acknowledged records. */
  readonly hasRoom: (bytes: number) => Promise<boolean>
  /** Creates the partition's directory if a start has not found it. */
  readonly ensureDirectory: (identity: LogIdentity) => Promise<void>
  readonly wallMs: () => number
  /** Takes the log directory offline. */
  readonly onFailure: (error: Error) => void
}

export type Rewritten =
  /** `holes` are the offsets that are still missing. `setAsidePath` has the bad bytes; null if there were none. */
  | { readonly type: 'replaced'; readonly holes: readonly OffsetRange[]; readonly setAsidePath: string | null }
  | { readonly type: 'absent' }
  /** The segment is gone, or cannot be replaced at the moment. */
  | { readonly type: 'later' }

export class SegmentRewrite {
  readonly #options: SegmentRewriteOptions
  readonly #log: PartitionLog
  readonly #segment: Segment
  readonly #others: RepairSources
  readonly #signal: AbortSignal
  readonly #copy: CleanedSegment
  readonly #setAside: SetAside
  readonly #markers: LostMarkers
  readonly #holes: OffsetRange[] = []
  /** The segment's name may be either file's then, so the bytes that are set aside must stay. */
  #hasSwapFailed = false
  /** The code of a read of the old file that has failed. */
  #readError: string | null = null
  #hasOwnBatch = false

  constructor(
    options: SegmentRewriteOptions,
    log: PartitionLog,
    segment: Segment,
    others: RepairSources,
    signal: AbortSignal,
  ) {
    this.#options = options
    this.#log = log
    this.#segment = segment
    this.#others = others
    this.#signal = signal
    const { disk, wallMs } = options
    const { identity, config } = log
    this.#copy = new CleanedSegment(disk, identity, segment.baseOffset, config.indexIntervalBytes, BUFFER_BYTES, null)
    this.#markers = new LostMarkers(options, log, segment)
    const origin = `${identity.topic}-${identity.partition}-${segment.baseOffset}`
    this.#setAside = new SetAside(disk, dirname(identity.directory), origin, wallMs())
  }

  /** With `isGivenUp`, even an empty copy replaces the file. Rejects once the signal is aborted. */
  async run(isGivenUp = false): Promise<Rewritten> {
    const { disk, crc32c, files, hasRoom, ensureDirectory } = this.#options
    const segment = this.#segment
    const { identity, baseOffset } = segment
    if (!(await this.#seal())) return { type: 'later' }

    const probed = await probeSegment(disk, segment, crc32c)
    const offsets = { from: baseOffset, to: this.#log.endOffsetOf(segment) }
    // A file that was removed while it was open still has all its records there.
    const isOpen = files.fileOf(segment) !== null && probed.state !== 'foreign'
    const hasFile = isOpen || !isUnusable(probed)
    const mayGetBatches = hasFile || (await this.#others.haveSomeOf(offsets))
    if (!mayGetBatches && !isGivenUp) return this.#leaveAbsent(offsets, probed.fault)
    const bytes = segment.appendedBytes
    if (mayGetBatches && !isGivenUp && !(await hasRoom(bytes)))
      throw new Error(`the disk has no room for a copy of ${bytes} bytes`)
    await this.#unlessAborted(ensureDirectory(identity))

    let isReplaced = false
    try {
      await (hasFile ? this.#withFile((file) => this.#write(file)) : this.#write(MISSING_FILE))
      const isUnread = this.#readError !== null && !this.#hasOwnBatch
      if (isUnread && this.#others.used.size === 0 && !isGivenUp) {
        return await this.#leaveAbsent(offsets, `the file cannot be read: ${this.#readError}`)
      }
      isReplaced = await this.#commit(probed.state !== 'missing' && !hasFile)
      if (!isReplaced || this.#hasSwapFailed) return { type: 'later' }
      return { type: 'replaced', holes: this.#holes, setAsidePath: this.#setAside.path }
    } finally {
      if (!isReplaced) {
        await this.#copy.close()
        await removeCleaned(disk, identity.directory, baseOffset)
        await this.#setAside.discard()
      }
    }
  }

  async #leaveAbsent(offsets: OffsetRange, fault: string): Promise<Rewritten> {
    if (this.#segment.isGone) return { type: 'later' }
    this.#log.noteDamage({ type: 'segment-absent', offsets, fault })
    this.#segment.isReadOnly = true
    await this.#options.files.forget(this.#segment)
    return { type: 'absent' }
  }

  /** Resolves to false if the segment's last batches are not durable yet. */
  async #seal(): Promise<boolean> {
    const { drainer, sync } = this.#options
    const log = this.#log
    if (log.isTruncating || log.isMoving || this.#segment.isGone) return false
    if (this.#segment === log.active) log.roll()
    if (this.#segment === log.active) return false

    const endOffset = log.endOffsetOf(this.#segment)
    await sync(log)
    if (this.#segment.isGone) return false
    await drainer.drainTo(log, Math.min(endOffset, log.durableOffset))
    await drainer.syncLog(log).catch(this.#options.onFailure)
    return !this.#segment.isGone && this.#segment.syncedBytes === this.#segment.appendedBytes
  }

  async #withFile(use: (file: SegmentFile) => Promise<void>): Promise<void> {
    const { disk, files, holds } = this.#options
    const open = files.fileOf(this.#segment)
    if (open !== null) {
      const holder = files.holderOf(this.#segment)
      holds.hold(holder)
      return use(open).finally(() => holds.release(holder))
    }
    const file = await openIfThere(disk, this.#segment)
    return use(file ?? MISSING_FILE).finally(() => file?.close())
  }

  async #write(old: SegmentFile): Promise<void> {
    const { disk, crc32c } = this.#options
    const read: SegmentFile['read'] = (into, position) =>
      old.read(into, position).catch((error) => {
        if (isUnreadable(error)) this.#readError = error.code
        throw error
      })
    const file = { read, modifiedMs: () => old.modifiedMs() }
    const log = this.#log
    const isDone = () => this.#signal.aborted || this.#segment.isGone
    const findings = await inspectSegment(log, this.#segment, file, { disk, crc32c, isDone })
    if (findings.hasOldFormat) throw new Error('it has messages of format 0 or 1, which cannot be copied')

    const rules = { ...scanRulesOf(log, this.#segment, crc32c), suspectRanges: findings.suspectRanges }
    let nextOffset = rules.offsets.from
    await scanSegment(file, rules, {
      isDone,
      onBatch: async (batch, view, at, position) => {
        const baseOffset = batchBaseOffset(view, at)
        if (baseOffset > nextOffset) await this.#fillHoles({ from: nextOffset, to: baseOffset })
        if (findings.wrongEpochs.has(position)) setBatchLeaderEpoch(view, at, log.leaderEpochs.at(baseOffset))
        nextOffset = batchLastOffset(view, at) + 1
        this.#hasOwnBatch = true
        await this.#append(batch)
      },
      onDamage: async ({ bytes, offsets }) => {
        await this.#setAside.add(file, bytes)
        await this.#fill(offsets)
        nextOffset = offsets.to
      },
    })
    this.#signal.throwIfAborted()
    if (this.#segment.isGone) return
    await this.#fillHoles({ from: nextOffset, to: rules.offsets.to })
    if (this.#copy.isTooLong) throw new Error('its copy would be longer than a segment can be')
    await this.#copy.finish()
    await this.#setAside.finish()
  }

  /** A gap between intact batches is from compaction, unless an earlier rewrite has recorded it as a hole. */
  async #fillHoles(gap: OffsetRange): Promise<void> {
    for (const hole of this.#log.damage?.holes ?? []) {
      const from = Math.max(hole.from, gap.from)
      const to = Math.min(hole.to, gap.to)
      if (from < to) await this.#fill({ from, to })
    }
  }

  #fill(offsets: OffsetRange): Promise<void> {
    return this.#others.copy(
      offsets,
      (batch) => this.#append(batch),
      (missing) => this.#leaveHole(missing),
    )
  }

  async #leaveHole({ from, to }: OffsetRange): Promise<void> {
    let nextOffset = from
    for (const { offset, batch } of await this.#markers.within({ from, to })) {
      if (offset > nextOffset) this.#holes.push({ from: nextOffset, to: offset })
      await this.#append(batch)
      nextOffset = offset + 1
    }
    if (to > nextOffset) this.#holes.push({ from: nextOffset, to })
  }

  #append(batch: Uint8Array): Promise<void> {
    this.#markers.onBatch(batch)
    this.#copy.append(batch, false)
    return this.#copy.flush()
  }

  /** `hasUnusedFile` says that a file has the segment's name, and that the copy has nothing from it. */
  async #commit(hasUnusedFile: boolean): Promise<boolean> {
    const { disk, checkpoint, fileChanges, onFailure } = this.#options
    const log = this.#log
    const segment = this.#segment
    if (segment.isGone) return false
    const endOffset = log.endOffsetOf(segment)
    const { baseOffset, identity } = segment
    const { fault } = log.damage?.segments.get(baseOffset) ?? { fault: 'it lacks records' }
    // Whichever file a crash leaves, the next start rewrites it.
    log.noteDamage({ type: 'segment-corrupt', baseOffset, fault })
    for (const offsets of this.#holes) log.noteDamage({ type: 'records-missing', offsets })
    if (this.#others.hasNewGaps) log.markSparse()
    log.checkpoint.listedFrom = endOffset
    try {
      await this.#unlessAborted(checkpoint())
      return await fileChanges.run(log, async () => {
        // Recovery trusts a row for the bytes of the segment in which it ends.
        if (segment.isGone || log.checkpoint.durableOffset < endOffset) return false
        // If one of these names cannot be changed, only the repair fails. A failure of the swap costs the directory.
        for (const kind of SIDECARS) await disk.remove(segmentPath(identity.directory, baseOffset, kind))
        if (hasUnusedFile) await this.#setAside.takeFile(segment.path)
        await this.#swap(endOffset).catch((error: Error) => {
          this.#hasSwapFailed = true
          onFailure(error)
        })
        return true
      })
    } finally {
      log.beforeRowChange()
      log.checkpoint.listedFrom = 0
    }
  }

  /** The index of aborted transactions stays, because it knows the markers that were missing too. */
  async #swap(endOffset: number): Promise<void> {
    const { disk, drainer, files } = this.#options
    const log = this.#log
    const old = this.#segment
    const { baseOffset, identity } = old
    const { directory } = identity
    const {
      appendedBytes: bytes,
      fingerprint,
      firstTimestamp,
      largestTimestamp,
      largestTimestampOffset,
    } = this.#copy.segment
    const times = { firstTimestamp, largestTimestamp, largestTimestampOffset }
    const segment = replacementOf(identity, {
      baseOffset,
      endOffset,
      replaced: [baseOffset],
      bytes,
      fingerprint,
      ...times,
    })
    segment.aborted = old.aborted
    segment.storedAbortedEntries = old.storedAbortedEntries
    const { promise: arrival, resolve: arrived } = Promise.withResolvers<void>()
    segment.arrival = arrival
    log.replaceSegments([old], segment)
    await drainer.forgetSegment(old)
    await files.forget(old)

    for (const kind of SIDECARS) await disk.remove(segmentPath(directory, baseOffset, kind))
    await disk.syncDirectory(directory)
    await disk.rename(cleanedPath(directory, baseOffset, 'log'), segment.path)
    await disk.syncDirectory(directory)
    for (const kind of ['index', 'timeindex'] as const) {
      await disk.rename(cleanedPath(directory, baseOffset, kind), segment.indexPath(kind))
    }

    const holes = withoutRange(this.#holes, { from: 0, to: log.localStartOffset })
    log.noteDamage({ type: 'segment-rewritten', offsets: { from: baseOffset, to: endOffset }, holes })
    segment.arrival = null
    arrived()
  }

  /** A checkpoint never ends during a shutdown. If the topic is recreated, it waits for this repair to end. */
  async #unlessAborted(waiting: Promise<void>): Promise<void> {
    await Promise.race([waiting, untilAborted(this.#signal)])
    this.#signal.throwIfAborted()
  }
}
