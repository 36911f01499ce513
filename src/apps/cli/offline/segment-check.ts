// Reads the segments of one log in full, up to where recovery trusts them without reading.

import type { Disk, DiskFile } from '../../../base/lib/env.ts'
import { ifUnreadable } from '../../../base/lib/unreadable.ts'
import { withFile } from '../../../base/lib/with-file.ts'
import { holesInWords } from '../../../base/model/damage.ts'
import { NO_OFFSET } from '../../../base/model/ids.ts'
import type { Native } from '../../../base/native/contract.ts'
import {
  batchBaseOffset,
  batchBytes,
  batchLastOffset,
  batchLeaderEpoch,
  batchMaxTimestamp,
  isBatchIntact,
} from '../../../base/wire/record-batch.ts'
import { BatchOrder } from '../../../storage/log/batch-order.ts'
import type { ReadonlyDamage } from '../../../storage/log/damage.ts'
import { type BatchVisitor, forEachBatch } from '../../../storage/log/read/batch-iteration.ts'
import type { RecoveredLog } from '../../../storage/log/recovered-log.ts'
import { EpochCheck } from '../../../storage/log/segment/epoch-check.ts'
import { checkerOfIndexFiles, IndexCheck } from '../../../storage/log/segment/index-check.ts'
import { type Segment, segmentPath } from '../../../storage/log/segment/segment.ts'
import { BlockSums, differences, readChecksums } from '../../../storage/log/segment/segment-checksums.ts'
import { LONGEST_BATCH_BYTES } from './dump-context.ts'
import { faultOfRecords } from './records-check.ts'

export interface SegmentCheckOptions {
  readonly disk: Disk
  readonly native: Pick<Native, 'crc32c'>
  /** Compaction leaves gaps between offsets. */
  readonly hasGaps: boolean
  /** No batch may have a later leader epoch. */
  readonly leaderEpochMax: number
}

/** Resolves to the faults of each file. There are none if the log is intact. */
export async function checkSegments(options: SegmentCheckOptions, log: RecoveredLog): Promise<string[]> {
  const faults: string[] = []
  const batches = new Batches(options, log)
  for (const [i, segment] of log.segments.entries()) {
    if (segment.drainedBytes === 0) continue
    const name = segment.path.slice(segment.identity.directory.length + 1)
    if (log.damage?.segments.get(segment.baseOffset)?.state === 'absent') return faults
    const isSealed = i < log.segments.length - 1
    // A start rewrites the files of indexes that recovery has loaded, so a power cut may have left anything there.
    const indexes =
      isSealed && segment.offsetIndex === null
        ? await checkerOfIndexFiles(options.disk, segment).catch(ifUnreadable('an index cannot be read'))
        : null
    const fault = await withFile(options.disk, segment.path, (file) => batches.check(file, segment, indexes))
    // After a corrupt batch the expected offsets are unknown, so the check stops.
    if (fault !== null) return [...faults, `${name}: ${fault}`]
    if (typeof indexes === 'string') faults.push(`${name}: ${indexes}`)
    else if (indexes?.fault) faults.push(`${name}: ${indexes.fault}`)
  }
  if (batches.nextOffset !== log.endOffset && log.endOffset > log.logStartOffset && !options.hasGaps) {
    faults.push(`its batches end at offset ${batches.nextOffset}, but the log ended at ${log.endOffset}`)
  }
  return faults
}

/** Describes the damage that the broker knows of, or finds at its next start. */
export function faultsOf({ holes, missingCount, segments, refetchOffset, isShort }: ReadonlyDamage): string[] {
  const faults = Array.from(segments, ([baseOffset, { state, fault }]) => {
    const name = segmentPath('', baseOffset, 'log').slice(1)
    if (state === 'absent') return `${name}: ${fault}, and it is served again when that is mended`
    return `the segment at offset ${baseOffset} awaits its repair: ${fault}`
  })
  if (holes.length > 0) faults.push(`it lacks ${holesInWords({ holes, missingCount })}`)
  if (faults.length === 0 && isShort) faults.push('it may lack records at its end')
  if (faults.length === 0 && refetchOffset !== NO_OFFSET) faults.push('it is being copied anew from its leader')
  return faults
}

/** Checks the batches of one log, across segment boundaries. */
class Batches {
  readonly #options: SegmentCheckOptions
  readonly #log: RecoveredLog
  readonly #order: BatchOrder

  constructor(options: SegmentCheckOptions, log: RecoveredLog) {
    this.#options = options
    this.#log = log
    this.#order = new BatchOrder(log.segments[0]!.baseOffset, options.leaderEpochMax, options.hasGaps)
  }

  get nextOffset(): number {
    return this.#order.nextOffset
  }

  /** Resolves to the position and the kind of the first corruption, or to null. */
  async check(file: DiskFile, segment: Segment, indexes: IndexCheck | string | null): Promise<string | null> {
    const { drainedBytes } = segment
    const { disk, native } = this.#options
    const checksums = await readChecksums(disk, segment, await file.modifiedMs(), native.crc32c).catch(
      ifUnreadable(null),
    )
    const sums = new BlockSums(drainedBytes, native.crc32c)
    let fault = 'no batch begins there'
    let position = 0
    const epochs = new EpochCheck(this.#log.leaderEpochs)
    const visitor: BatchVisitor = {
      mayFollow: (view, at) => {
        // A repair does not bring back batches whose records are deleted.
        const baseOffset = batchBaseOffset(view, at)
        if (baseOffset > this.nextOffset && baseOffset <= this.#log.logStartOffset) this.#order.nextOffset = baseOffset
        const isTooLong = batchBytes(view, at) > LONGEST_BATCH_BYTES
        const error = isTooLong ? 'a batch is longer than any valid one' : this.#order.validate(view, at)
        if (error !== null) fault = error
        return error === null
      },
      onBatch: (bytes, view, at) => {
        const baseOffset = batchBaseOffset(view, at)
        if (!isBatchIntact(bytes, native.crc32c)) {
          fault = `the CRC of the batch at offset ${baseOffset} is wrong`
          return false
        }
        const faultInside = faultOfRecords(bytes)
        if (faultInside !== null) {
          fault = `the batch at offset ${baseOffset}: ${faultInside}`
          return false
        }
        if (indexes instanceof IndexCheck) {
          indexes.onBatch(position, batchLastOffset(view, at), batchMaxTimestamp(view, at))
        }
        epochs.onBatch(position, baseOffset, batchLeaderEpoch(view, at))
        this.#order.take(view, at)
        position += bytes.length
        return true
      },
    }
    const read: DiskFile['read'] = async (into, from) => {
      const length = await file.read(into, from)
      sums.take(into.subarray(0, length), from)
      return length
    }
    const end = await forEachBatch({ read }, 0, drainedBytes, visitor)
    if (end < drainedBytes) return `corrupt at byte ${end} of ${drainedBytes}: ${fault}`
    const [wrongAt] = epochs.end()
    if (wrongAt !== undefined) return `corrupt at byte ${wrongAt} of ${drainedBytes}: a batch has a wrong leader epoch`
    if (indexes instanceof IndexCheck) indexes.end(drainedBytes)
    const damage = checksums === null ? undefined : differences(checksums, sums.blocks)[0]
    return damage === undefined ? null : `corrupt between byte ${damage.from} and ${damage.to}: its checksum differs`
  }
}
