// Reads a log from start to end, whole batches at a time, for callers that rebuild a state from it, as coordinators do.
// Fetches do not use it, because it copies.
//
// Owner: the shard of the partition. The tail is drained first, so that the segment files have everything. They are not
// changed until the scan ends.

import type { DescriptorHolds } from '../../base/memory/descriptor-holds.ts'
import { BATCH_HEADER_BYTES } from '../../base/wire/record-batch.ts'
import type { PartitionLog } from '../log/partition-log.ts'
import { readWholeBatches } from '../log/read/whole-batches.ts'
import type { Segment } from '../log/segment/segment.ts'
import type { SegmentFiles } from '../log/segment/segment-files.ts'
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
   * Yields everything that is durable now, as whole batches in new arrays of about `bytesMax`, or more if one batch is
   * longer. Rejects if a segment holds an invalid batch, or if the log cannot be drained any more.
   */
  async *batches(log: PartitionLog, bytesMax: number): AsyncGenerator<Uint8Array<ArrayBuffer>> {
    await this.#drainer.drainTo(log, log.durableOffset)
    const end = await this.#fileChanges.begin(log)
    try {
      for (const segment of [...log.segments]) {
        let position = 0
        while (position < segment.drainedBytes && !segment.isGone) {
          const bytes = await this.#read(segment, position, bytesMax)
          if (bytes === null) break
          position += bytes.length
          yield bytes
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
      return await readWholeBatches(file, position, segment.drainedBytes, buffer)
    } finally {
      this.#holds.release(holder)
    }
  }
}
