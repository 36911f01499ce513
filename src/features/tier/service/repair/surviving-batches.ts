// Reads the batches that survive of a run (a stored range of batches) whose objects may be missing or corrupt. Unlike
// partition/run-reader.ts it does not stop at damage: it reports the damage, and goes on behind it.
//
// A repair reads a damaged run twice with it. run-scan.ts first finds out what is lost, and rebuild.ts later copies the
// rest into a new run. It is used only by the `millrace tier` commands, and changes nothing in the store.

import type { Crc32c } from '../../../../base/lib/crc32c.ts'
import { batchBaseOffset, batchLastOffset, batchLeaderEpoch } from '../../../../base/wire/record-batch.ts'
import { batchesIn } from '../../../../client/records.ts'
import { Damaged, damageOf } from '../format/documents.ts'
import type { RunIndex } from '../format/run-index.ts'
import { IndexCache } from '../partition/index-cache.ts'
import { logNumberOf, type ObjectGroup, type PartitionFolder } from '../partition/partition-folder.ts'
import { type BatchWithView, intactBatchesIn } from '../partition/run-checker.ts'
import { RunReader } from '../partition/run-reader.ts'
import { UNPACED } from '../partition/run-writer.ts'

/** The partition whose runs are read. */
export interface ScannedPartition {
  readonly folder: PartitionFolder
  readonly crc32c: Crc32c
  /** Whether the topic is compacted, so that missing offsets between two batches are no sign of damage. */
  readonly hasGaps: boolean
}

/**
 * Yields the run's intact batches in order, and a `Damaged` at each place where some are missing. `index` is null if
 * the run's index is missing or corrupt. With an index, a chunk whose CRC is wrong is given up as a whole.
 */
export async function* survivingBatches(
  group: ObjectGroup,
  index: RunIndex | null,
  partition: ScannedPartition,
): AsyncGenerator<BatchWithView | Damaged, void> {
  if (index === null) {
    yield* batchesWithoutIndex(group, partition)
    return
  }

  const reader = new RunReader(partition.folder, new IndexCache(), { crc32c: partition.crc32c, pace: UNPACED })
  for (const chunk of index.chunks) {
    const bytes = await reader.download({ run: group, chunk }).catch(damageOf)
    if (bytes instanceof Damaged) yield bytes
    else yield* batchesIn(bytes)
  }
}

/**
 * Without the index there are no chunk CRCs, so each batch is judged by its own CRC. That covers neither its base
 * offset nor its leader epoch, so those two must also be plausible. An object is given up from its first bad batch on.
 */
async function* batchesWithoutIndex(
  group: ObjectGroup,
  { folder, crc32c, hasGaps }: ScannedPartition,
): AsyncGenerator<BatchWithView | Damaged, void> {
  let expectedLogNumber = 0
  let expectedOffset = group.baseOffset
  // A batch may begin after the expected offset only in a compacted topic, or right after damage.
  let maySkipOffsets = hasGaps

  for (const key of group.logKeys) {
    const expectedKey = folder.keyOf(group.name, `${expectedLogNumber}.log`)
    expectedLogNumber = logNumberOf(key) + 1
    if (key !== expectedKey) {
      maySkipOffsets = true
      yield new Damaged(expectedKey, 'is missing')
    }

    const stored = await folder.store.get(key)
    const { batches, isWhole } = intactBatchesIn(stored?.bytes ?? new Uint8Array(0), crc32c)
    let isCorrupt = !isWhole
    for (const intactBatch of batches) {
      const { view } = intactBatch
      const baseOffset = batchBaseOffset(view, 0)
      const hasWrongOffset = baseOffset < expectedOffset || (baseOffset > expectedOffset && !maySkipOffsets)
      const isLaterThanUploader = batchLeaderEpoch(view, 0) > group.leaderEpoch
      if (hasWrongOffset || isLaterThanUploader) {
        isCorrupt = true
        break
      }

      expectedOffset = batchLastOffset(view, 0) + 1
      maySkipOffsets = hasGaps
      yield intactBatch
    }

    if (isCorrupt) {
      maySkipOffsets = true
      yield new Damaged(key, 'is corrupt')
    }
  }
}
