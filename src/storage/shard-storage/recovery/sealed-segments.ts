// Opens the segments that a checkpoint row has moved past, and compares their files with the row's list. It reads none
// of them: the scrubber does that.

import type { Disk } from '../../../base/lib/env.ts'
import { wasMerged } from '../../cleaner/segment-swap.ts'
import { type PartitionCheckpoint, UNKNOWN_SIZE } from '../../journal/checkpoint-row.ts'
import type { Damage } from '../../log/damage.ts'
import type { LogIdentity } from '../../log/identity.ts'
import { Segment, segmentPath } from '../../log/segment/segment.ts'

export interface SealedSegmentsOptions {
  readonly disk: Disk
  readonly identity: LogIdentity
  /** Both may be newer than the row. */
  readonly logStartOffset: number
  readonly truncationOffset: number
  /** It gets the segments whose files are missing, or have another size. */
  readonly damage: Damage
}

/**
 * Resolves to the segments before `endOffset`. `bases` are the base offsets of the files that exist. A damaged segment
 * keeps the size that it should have, so that its repair knows what is missing.
 */
export async function openSealedSegments(
  options: SealedSegmentsOptions,
  bases: readonly number[],
  checkpointRow: PartitionCheckpoint,
  endOffset: number,
): Promise<Segment[]> {
  const { disk, identity, damage } = options
  const listedSizes = listedSizesOf(options, checkpointRow)
  const known = new Set([...bases, ...listedSizes.keys(), ...damage.segments])
  const all = [...known].filter((base) => base < endOffset).sort((a, b) => a - b)

  const segments: Segment[] = []
  for (const [i, base] of all.entries()) {
    const size = await disk.sizeOf(segmentPath(identity.directory, base, 'log'))
    if (size < 0 && (all[i + 1] ?? endOffset) <= options.logStartOffset) continue
    const listed = listedSizes.get(base) ?? UNKNOWN_SIZE
    if (size < 0 && listed === UNKNOWN_SIZE && (await wasMerged(disk, identity.directory, base))) continue
    // Any size but 0 makes the scan of a missing file find damage.
    const listedSize = listed === UNKNOWN_SIZE && size >= 0 ? size : listed
    if (size !== listedSize) damage.segments.add(base)
    segments.push(new Segment(identity, base, Math.max(size, listedSize)))
  }
  return segments
}

/** Returns the size of each segment that has records, and that no deletion or truncation has touched since the row. */
function listedSizesOf(options: SealedSegmentsOptions, checkpointRow: PartitionCheckpoint): Map<number, number> {
  const { sealedSegments = [], segmentBaseOffset } = checkpointRow
  const logStartOffset = Math.max(options.logStartOffset, checkpointRow.logStartOffset)
  const sizes = new Map<number, number>()
  for (const [i, { baseOffset, bytes }] of sealedSegments.entries()) {
    const endOffset = sealedSegments[i + 1]?.baseOffset ?? segmentBaseOffset
    if (bytes > 0 && endOffset > logStartOffset && endOffset <= options.truncationOffset) sizes.set(baseOffset, bytes)
  }
  return sizes
}
