// Reads a log from its start to its end, whole batches at a time: for those who keep a state that the log tells, as
// coordinators do. Not for fetches: this copies.
//
// Owner: the shard of the partition. What is in memory is drained first, so that the segment files are all of it; till it is
// read, they are not changed.

import type { PartitionLog } from '../log/partition-log.ts'
import { readBatchRun } from '../log/read/batch-run.ts'
import type { Segment } from '../log/segment/segment.ts'
import type { SegmentFiles } from '../log/segment/segment-files.ts'
import type { DescriptorHolds } from '../memory/descriptor-holds.ts'
import { BATCH_HEADER_BYTES } from '../wire/record-batch.ts'
import type { FileChanges } from './disk/file-changes.ts'
import type { Drainer } from './write/drainer.ts'

export class BatchScan {
  readonly #drainer: Drainer
  readonly #files: SegmentFiles
  readonly #holds: DescriptorHolds
  readonly #fileChanges: FileChanges

  constructor(drainer: Drainer, files: SegmentFiles, holds: DescriptorHolds, fileChanges: FileChanges) {
    this.#drainer = drainer
    this.#files = files
    this.#holds = holds
    this.#fileChanges = fileChanges
  }

  /**
   * Everything that is durable now, as runs of whole batches of about `bytesMax`, more if one batch is longer. Each is an
   * array of its own. Rejects when a segment holds what is no batch, and when nothing can be drained any more.
   */
  async *runs(log: PartitionLog, bytesMax: number): AsyncGenerator<Uint8Array<ArrayBuffer>> {
    await this.#drainer.drainTo(log, log.durableOffset)
    const end = await this.#fileChanges.begin(log)
    try {
      for (const segment of [...log.segments]) {
        let position = 0
        while (position < segment.drainedBytes && !segment.isGone) {
          const run = await this.#read(segment, position, bytesMax)
          if (run === null) break
          position += run.length
          yield run
        }
      }
    } finally {
      end()
    }
  }

  /** Null when the segment is deleted. */
  async #read(segment: Segment, position: number, bytesMax: number): Promise<Uint8Array<ArrayBuffer> | null> {
    const file = await this.#files.open(segment)
    if (file === null) return null
    const holder = this.#files.holderOf(segment)
    this.#holds.hold(holder)
    try {
      const left = segment.drainedBytes - position
      const buffer = new Uint8Array(Math.min(left, Math.max(bytesMax, BATCH_HEADER_BYTES)))
      return await readBatchRun(file, position, segment.drainedBytes, buffer)
    } finally {
      this.#holds.release(holder)
    }
  }
}
