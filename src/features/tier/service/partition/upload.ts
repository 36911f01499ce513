// Uploads a sealed segment, or a part of one, as a run: a range of batches that is stored as a unit. It reads the
// segment's file, and passes the batches to a `RunWriter`. The leader's shard describes the upload, and tier-writer.ts
// adds the finished run to the manifest.
//
// Thread: the tier's. The shard goes on meanwhile, and may delete the segment or the whole topic.
//
// Invariant: the CRC and the offsets of every batch are checked on the way. Replicas delete their own copies once the
// tier has the records, so a corruption on this one disk would otherwise become the only copy.

import type { Crc32c } from '../../../../base/lib/crc32c.ts'
import type { Disk, Env } from '../../../../base/lib/env.ts'
import { readSmallFile } from '../../../../base/lib/files.ts'
import { freeNow } from '../../../../base/lib/free-now.ts'
import { BATCH_CRC_FROM, batchBaseOffset, batchCrc, batchLastOffset } from '../../../../base/wire/record-batch.ts'
import { emptyBatchAt } from '../../../../base/wire/record-batch-builder.ts'
import { batchesIn } from '../../../../client/records.ts'
import type { LogIdentity } from '../../../../storage/log/identity.ts'
import type { ForgottenProducers } from '../../../../storage/log/producers/forgotten-producers.ts'
import { ProducerState } from '../../../../storage/log/producers/producer-state.ts'
import { producersAt } from '../../../../storage/log/read/producers-at.ts'
import { readWholeBatches } from '../../../../storage/log/read/whole-batches.ts'
import { seedOf } from '../../../../storage/log/segment/producer-snapshot.ts'
import type { Run } from '../format/manifest.ts'
import type { Aborted } from '../format/run-index.ts'
import type { RunWriter, Transfers } from './run-writer.ts'
import type { Span } from './tier-writer.ts'

/** A larger buffer needs fewer reads, but each concurrent upload has one. The size was chosen, not measured. */
const READ_BUFFER_BYTES = 1 << 20

/**
 * Describes one upload. `baseOffset` and `endOffset` are those of the new run, and may lie inside the segment, because
 * the neighbouring runs may come from a replica that rolled its segments at other offsets.
 */
export interface Upload extends Span {
  readonly identity: LogIdentity
  /** The path of the segment's `.log` file. */
  readonly path: string
  /** The size of the whole segment. */
  readonly bytes: number
  /** It lies beyond `endOffset` if the upload replaces a run that ended in the middle of this segment. */
  readonly segmentEndOffset: number
  /** The aborted transactions that overlap the run. */
  readonly aborted: readonly Aborted[]
  /** Whether the log has any producer state. */
  readonly hasProducers: boolean
  /** No snapshot has these. */
  readonly forgottenProducers: ForgottenProducers
  /**
   * In a mirrored partition, the producers before this offset are the source cluster's: see
   * features/mirror/model/mirror.ts.
   */
  readonly localProducersFrom: number
  /** Whether offsets may be missing between batches, as they are after compaction. */
  readonly hasGaps: boolean
  /** The leader epoch of the run's last offset. */
  readonly lastEpoch: number
}

/** Resolves to the run's entry for the manifest, once all its objects are in the store. */
export async function uploadSegment(
  upload: Upload,
  writer: RunWriter,
  { disk, clock }: Env,
  { crc32c }: Transfers,
): Promise<Run> {
  const { path, baseOffset, endOffset, aborted, localProducersFrom } = upload
  const { directory } = upload.identity
  const source = { disk, directory, crc32c, nowMs: clock.wallMs(), localProducersFrom }
  const producerState = (upload.hasProducers ? await producersAt(source, endOffset, null) : null) ?? new ProducerState()
  producerState.addForgotten(upload.forgottenProducers)

  const file = await disk.open(path, 'read')
  const buffer = new Uint8Array(READ_BUFFER_BYTES)
  try {
    await requireSameTopic(upload, disk)

    let position = 0
    while (position < upload.bytes) {
      const wholeBatches = await readWholeBatches(file, position, upload.bytes, buffer)
      for (const { batch, view } of batchesIn(wholeBatches)) {
        if (!hasPlausibleOffsets(view, upload, writer.endOffset) || !hasValidCrc(batch, view, crc32c)) {
          throw new Error(`${path} is corrupt at position ${position}, and is not uploaded`)
        }

        const lastOffset = batchLastOffset(view, 0)
        if (lastOffset >= baseOffset && lastOffset < endOffset) await writer.add(batch)
        position += batch.length
      }
    }

    if (writer.endOffset < endOffset) {
      if (!upload.hasGaps) throw new Error(`${path} ends before offset ${endOffset}, and is not uploaded`)
      // The last records were compacted away. A consumer in that gap would get nothing from the tier, and would never
      // reach the local log. An empty batch moves it to the run's end.
      await writer.add(emptyBatchAt(endOffset - 1, upload.lastEpoch, crc32c))
    }

    const writtenMs = Math.floor(await file.modifiedMs())
    return await writer.finish({ baseOffset, endOffset, writtenMs }, { aborted, ...seedOf(producerState) })
  } finally {
    await file.close()
    freeNow(buffer)
  }
}

/**
 * The topic may have been deleted and created again since the shard described the upload, and the path may then name a
 * segment of the new topic. The caller opens the file before this check, so the result holds for the open file.
 */
async function requireSameTopic({ identity, path }: Upload, disk: Disk): Promise<void> {
  const partitionMetadata = await readSmallFile(disk, `${identity.directory}/partition.metadata`)
  if (!partitionMetadata?.includes(identity.topicId)) throw new Error(`${path} has been replaced`)
}

/**
 * A batch's CRC does not cover its base offset, so that is checked against its neighbours. `addedEndOffset` is the
 * offset after the last batch that was added to the run, or 0.
 */
function hasPlausibleOffsets(view: DataView, upload: Upload, addedEndOffset: number): boolean {
  const baseOffset = batchBaseOffset(view, 0)
  const goesBackwards = baseOffset < addedEndOffset
  const exceedsSegment = batchLastOffset(view, 0) >= upload.segmentEndOffset

  const expectedOffset = Math.max(upload.baseOffset, addedEndOffset)
  const leavesGapInRun = baseOffset > expectedOffset && baseOffset < upload.endOffset
  return !goesBackwards && !exceedsSegment && (upload.hasGaps || !leavesGapInRun)
}

function hasValidCrc(batch: Uint8Array, view: DataView, crc32c: Crc32c): boolean {
  const computedCrc = crc32c(batch, BATCH_CRC_FROM, batch.length - BATCH_CRC_FROM, 0)
  return computedCrc >>> 0 === batchCrc(view, 0) >>> 0
}
