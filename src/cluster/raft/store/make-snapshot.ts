// Makes a snapshot from files that never change: the previous snapshot, and the committed log after it. So it can run
// on any thread, or between turns of the control thread's event loop.
import type { Crc32c } from '../../../base/lib/crc32c.ts'
import type { Disk } from '../../../base/lib/env.ts'
import { join } from '../../../base/lib/paths.ts'
import { batchLastOffset } from '../../../base/wire/record-batch.ts'
import { MetadataImage } from '../../metadata/image.ts'
import { imageRecords } from '../../metadata/image-records.ts'
import type { SnapshotId } from '../machine/snapshot-id.ts'
import { scanSegment } from './log-scan.ts'
import { segmentsIn } from './metadata-log.ts'
import { MetadataDecoder } from './record-codec.ts'
import { listSnapshots, readSnapshot, removeSnapshotParts, snapshotName, writeSnapshot } from './snapshot.ts'

/** One turn of the event loop reads and applies this many bytes, unless a batch is longer. */
const WINDOW_BYTES = 64 << 10

export interface SnapshotTask {
  /** The directory of the metadata log. */
  readonly directory: string
  /** Everything before the snapshot's end is committed and on disk, and a batch ends there. */
  readonly id: SnapshotId
  readonly wallMs: number
}

/** Resolves to false, without a snapshot, if a metadata transaction is open at that offset. */
export async function makeSnapshot(
  disk: Disk,
  crc32c: Crc32c,
  { directory, id, wallMs }: SnapshotTask,
): Promise<boolean> {
  const image = new MetadataImage()
  const decoder = new MetadataDecoder()
  const before = (await listSnapshots(disk, directory)).findLast(({ endOffset }) => endOffset < id.endOffset)
  if (before !== undefined) await loadInto(image, disk, directory, before, crc32c, decoder)
  const from = before?.endOffset ?? 0
  for (const { baseOffset, path } of await segmentsIn(disk, directory)) {
    if (baseOffset >= id.endOffset) break
    const file = await disk.open(path, 'read')
    try {
      const state = {
        nextOffset: baseOffset,
        lastEpoch: 0,
        epochMax: id.epoch,
        endMax: id.endOffset,
        windowBytes: WINDOW_BYTES,
      }
      await scanSegment(file, state, crc32c, (bytes, view, at) => {
        if (batchLastOffset(view, at) >= from) image.apply(decoder.decode(bytes, view, at))
      })
    } finally {
      await file.close()
    }
  }
  if (image.offset !== id.endOffset - 1) throw new Error(`the log ends at ${image.offset + 1}, not at ${id.endOffset}`)
  if (image.inTransaction) return false
  const voters = decoder.voterSets.at(-1)?.voters ?? null
  await removeSnapshotParts(disk, directory)
  await writeSnapshot(disk, directory, id, { records: imageRecords(image), voters }, crc32c, wallMs)
  return true
}

async function loadInto(
  image: MetadataImage,
  disk: Disk,
  directory: string,
  id: SnapshotId,
  crc32c: Crc32c,
  decoder: MetadataDecoder,
): Promise<void> {
  const path = join(directory, snapshotName(id))
  const { endOffset, epoch } = id
  await readSnapshot(disk, path, epoch, crc32c, decoder, (records) => {
    // The records of the format step count only once a controller has appended them to the log.
    if (endOffset > 0) image.apply({ offset: endOffset - 1, epoch, records, isPart: true })
  })
}
