// Uploads a part of a sealed segment as a run. It checks every batch, so that the tier never takes over a corruption.

import type { Env } from '../../../base/lib/env.ts'
import { readSmallFile } from '../../../base/lib/files.ts'
import { freeNow } from '../../../base/lib/free-now.ts'
import { BATCH_CRC_FROM, batchBaseOffset, batchCrc, batchLastOffset } from '../../../base/wire/record-batch.ts'
import { emptyBatchAt } from '../../../base/wire/record-batch-builder.ts'
import { batchesIn } from '../../../client/records.ts'
import type { LogIdentity } from '../../../storage/log/identity.ts'
import { producersAt } from '../../../storage/log/read/producers-at.ts'
import { readWholeBatches } from '../../../storage/log/read/whole-batches.ts'
import { snapshotOf } from '../../../storage/log/segment/producer-snapshot.ts'
import type { Run } from '../format/manifest.ts'
import type { Aborted } from '../format/run-index.ts'
import type { RunWriter, Transfers } from './run-writer.ts'
import type { Span } from './tier-writer.ts'

const READ_BYTES = 1 << 20

export interface Upload extends Span {
  readonly identity: LogIdentity
  readonly path: string
  readonly bytes: number
  /** It lies beyond `endOffset` if the run that is replaced came from a replica that rolled elsewhere. */
  readonly segmentEndOffset: number
  readonly aborted: readonly Aborted[]
  readonly hasProducers: boolean
  readonly localProducersFrom: number
  /** Compaction may have removed offsets. */
  readonly hasGaps: boolean
  readonly lastEpoch: number
}

export async function uploadSegment(
  upload: Upload,
  writer: RunWriter,
  { disk, clock }: Env,
  { crc32c }: Transfers,
): Promise<Run> {
  const { identity, path, bytes, baseOffset, endOffset, aborted, hasGaps, localProducersFrom } = upload
  const { directory } = identity
  const state = upload.hasProducers
    ? await producersAt({ disk, directory, crc32c, nowMs: clock.wallMs(), localProducersFrom }, endOffset, null)
    : null
  const file = await disk.open(path, 'read')
  const buffer = new Uint8Array(READ_BYTES)
  try {
    // The path may be that of a new topic of the same name by now.
    const isOwn = (await readSmallFile(disk, `${directory}/partition.metadata`))?.includes(identity.topicId)
    if (!isOwn) throw new Error(`${path} has been replaced`)
    for (let position = 0; position < bytes; ) {
      for (const { batch, view } of batchesIn(await readWholeBatches(file, position, bytes, buffer))) {
        const first = batchBaseOffset(view, 0)
        const last = batchLastOffset(view, 0)
        const isInOrder =
          first >= writer.endOffset &&
          last < upload.segmentEndOffset &&
          (hasGaps || first >= endOffset || first <= Math.max(baseOffset, writer.endOffset))
        if (
          !isInOrder ||
          crc32c(batch, BATCH_CRC_FROM, batch.length - BATCH_CRC_FROM, 0) >>> 0 !== batchCrc(view, 0) >>> 0
        )
          throw new Error(`${path} is corrupt at position ${position}, and is not uploaded`)
        if (last >= baseOffset && last < endOffset) await writer.add(batch)
        position += batch.length
      }
    }
    if (writer.endOffset < endOffset && !hasGaps)
      throw new Error(`${path} ends before offset ${endOffset}, and is not uploaded`)
    // A reader in a gap at the tier's end needs a batch that takes it on to the disk.
    if (writer.endOffset < endOffset) await writer.add(emptyBatchAt(endOffset - 1, upload.lastEpoch, crc32c))
    const writtenMs = Math.floor(await file.modifiedMs())
    return await writer.finish({ baseOffset, endOffset, writtenMs }, { aborted, producers: snapshotOf(state, null) })
  } finally {
    await file.close()
    freeNow(buffer)
  }
}
