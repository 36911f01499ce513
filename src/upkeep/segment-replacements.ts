// Puts segments that compaction has written in the place of others, while those who read the old ones still hold them.
//
// Owner: the shard. In order: the new segment counts, durably (see cleaner/segment-swap.ts); from that moment on the log has
// it, and who wants to open it waits; the old ones are let go and their files removed; then its file has its name.
import { decideSwap, finishSwap, replacementOf, type SegmentChange } from '../cleaner/segment-swap.ts'
import type { Disk } from '../lib/env.ts'
import type { PartitionLog } from '../log/partition-log.ts'
import type { Segment } from '../log/segment/segment.ts'
import type { SegmentFiles } from '../log/segment/segment-files.ts'
import type { FileChanges } from '../storage/disk/file-changes.ts'
import type { Drainer } from '../storage/write/drainer.ts'

export interface SegmentReplacementsOptions {
  disk: Disk
  files: SegmentFiles
  drainer: Drainer
  fileChanges: FileChanges
  /** The log directory is lost for this process. */
  onFailure: (error: Error) => void
}

export class SegmentReplacements {
  readonly #options: SegmentReplacementsOptions

  constructor(options: SegmentReplacementsOptions) {
    this.#options = options
  }

  /** `segments`: of the log when the new one was begun. False if it has lost some since, or is not compacted any more. */
  replace(log: PartitionLog, segments: readonly Segment[], change: SegmentChange): Promise<boolean> {
    const { fileChanges, onFailure } = this.#options
    return fileChanges.run(log, async () => {
      const replaced = segments.filter(({ baseOffset }) => change.replaced.includes(baseOffset))
      const isThere = replaced.every((segment) => !segment.isGone && log.segments.includes(segment))
      if (!isThere || !log.config.cleanupPolicy.compact) return false
      try {
        await this.#replace(log, replaced, change)
        return true
      } catch (error) {
        onFailure(error as Error)
        return false
      }
    })
  }

  async #replace(log: PartitionLog, replaced: readonly Segment[], change: SegmentChange): Promise<void> {
    const { disk, files, drainer } = this.#options
    const { directory } = log.identity
    await decideSwap(disk, directory, change)
    const segment = replacementOf(log.identity, change)
    let arrived = (): void => undefined
    segment.arrival = new Promise((resolve) => {
      arrived = resolve
    })
    log.replaceSegments(replaced, segment)
    for (const each of replaced) {
      await drainer.leave(each)
      await files.forget(each)
    }
    await finishSwap(disk, directory, change, change.replaced)
    segment.arrival = null
    arrived()
  }
}
