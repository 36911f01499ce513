// Measures for how long a log's oldest segment has been due for its upload without reaching the tier. The metrics and
// `millrace status` show that, so that an operator notices uploads that are stuck.
//
// The records' timestamps cannot tell this, because producers set them. So each measurement notes the offset up to
// which segments are due, with the time at which it first saw that offset. tiering.ts measures at each of its scans.
//
// Owner: the shard. The notes are only in memory, so the lag begins at 0 after a restart.

import type { Clock } from '../../../base/lib/env.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { Storage } from '../../../storage/shard-storage/storage.ts'
import { uploadDueOffset } from './plans.ts'

export interface UploadLagOptions {
  clock: Clock
  storage: Storage
}

/** The segments before `endOffset` have been due since `sinceMs`. */
interface DueUpload {
  readonly endOffset: number
  readonly sinceMs: number
}

export class UploadLag {
  readonly #log: PartitionLog
  readonly #options: UploadLagOptions
  /** The notes about offsets that the tier still lacks, oldest first. Their offsets ascend. */
  readonly #dueUploads: DueUpload[] = []

  /** The log must be tiered at each measurement. */
  constructor(log: PartitionLog, options: UploadLagOptions) {
    this.#log = log
    this.#options = options
  }

  /** Brings the notes up to date, and returns the lag in milliseconds. It is 0 if no upload is due. */
  measure(nowMs: number): number {
    const { clock, storage } = this.#options
    const dueUploads = this.#dueUploads
    const dueOffset = uploadDueOffset(this.#log, clock.wallMs(), storage.isNearlyFull)
    const doneOffset = this.#doneOffset()

    while (dueUploads.length > 0 && dueUploads[0]!.endOffset <= doneOffset) dueUploads.shift()
    // Segments that were due may no longer be, if the topic's copy lag was raised.
    if (dueOffset <= doneOffset) dueUploads.length = 0

    const notedOffset = dueUploads.at(-1)?.endOffset ?? doneOffset
    if (dueOffset > notedOffset) dueUploads.push({ endOffset: dueOffset, sinceMs: nowMs })

    const oldestDueUpload = dueUploads[0]
    return oldestDueUpload === undefined ? 0 : nowMs - oldestDueUpload.sinceMs
  }

  /** Returns the offset before which nothing waits: it is uploaded or deleted, or the topic's uploads are disabled. */
  #doneOffset(): number {
    const { active, tier, localStartOffset, config } = this.#log
    return config.tiering.copies ? Math.max(tier!.endOffset, localStartOffset) : active.baseOffset
  }
}
