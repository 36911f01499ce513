// Swaps cleaned segments in while readers may still hold the old ones.
//
// Owner: the shard. First the swap is committed durably (storage/cleaner/segment-swap.ts). From then on the log has the
// new segment, and readers wait to open it. Then the old segments are released and their files removed. Last, the new
// file gets its final name.

import type { Disk } from '../../base/lib/env.ts'
import { commitSwap, finishSwap, forgetMerges, replacementOf, type SegmentChange } from '../cleaner/segment-swap.ts'
import type { PartitionLog } from '../log/partition-log.ts'
import type { Segment } from '../log/segment/segment.ts'
import type { SegmentFiles } from '../log/segment/segment-files.ts'
import { indexAt } from '../log/segment/segment-list.ts'
import type { FileChanges } from '../shard-storage/disk/file-changes.ts'
import type { Drainer } from '../shard-storage/write/drainer.ts'

export interface SegmentReplacementsOptions {
  disk: Disk
  files: SegmentFiles
  drainer: Drainer
  fileChanges: FileChanges
  /** Takes the log directory offline. */
  onFailure: (error: Error) => void
}

export class SegmentReplacements {
  readonly #options: SegmentReplacementsOptions

  constructor(options: SegmentReplacementsOptions) {
    this.#options = options
  }

  /**
   * `segments` are the log's segments when the pass began. Resolves to false if a replaced one is gone since, or the
   * log is damaged or no longer compacted.
   */
  replace(log: PartitionLog, segments: readonly Segment[], change: SegmentChange): Promise<boolean> {
    const { fileChanges, onFailure } = this.#options
    return fileChanges.run(log, async () => {
      const replaced = change.replaced.map((baseOffset) => segments[indexAt(segments, baseOffset)]!)
      const isThere = replaced.every(
        (each, i) => each.baseOffset === change.replaced[i] && !each.isGone && log.segmentOf(each.baseOffset) === each,
      )
      if (!isThere || !log.config.cleanupPolicy.compact || log.damage !== null) return false
      try {
        await this.#replace(log, replaced, change)
        return true
      } catch (error) {
        onFailure(error as Error)
        return false
      }
    })
  }

  /** The last checkpoint knows the log's present segments. A note that cannot be removed does no harm. */
  async forgetMerges(log: PartitionLog): Promise<void> {
    const { disk, fileChanges } = this.#options
    const forget = async () => (log.isClosed ? undefined : forgetMerges(disk, log.identity.directory))
    await fileChanges.run(log, forget).catch(() => undefined)
  }

  async #replace(log: PartitionLog, replaced: readonly Segment[], change: SegmentChange): Promise<void> {
    const { disk, files, drainer } = this.#options
    const { directory } = log.identity
    await commitSwap(disk, directory, change)
    const segment = replacementOf(log.identity, change)
    const { promise: arrival, resolve: arrived } = Promise.withResolvers<void>()
    segment.arrival = arrival
    log.replaceSegments(replaced, segment)
    for (const each of replaced) {
      await drainer.forgetSegment(each)
      await files.forget(each)
    }
    await finishSwap(disk, directory, change, change.replaced)
    segment.arrival = null
    arrived()
  }
}
