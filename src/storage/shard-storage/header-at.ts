// Reads the header of one batch from a log's files, by which the log is compared with a copy elsewhere.
//
// Owner: the shard.
import type { Disk } from '../../base/lib/env.ts'
import { BATCH_HEADER_BYTES } from '../../base/wire/record-batch.ts'
import type { PartitionLog } from '../log/partition-log.ts'
import { batchHeaders } from '../log/segment/index-files.ts'
import type { Storage } from './storage.ts'

export interface LocalReadOptions {
  disk: Disk
  storage: Storage
}

/**
 * Resolves to the header of the first batch on this disk that ends at `offset` or later, within that offset's segment.
 * Resolves to null if there is none. A batch that is only in memory is first written to its segment.
 */
export async function headerAt(log: PartitionLog, offset: number, options: LocalReadOptions): Promise<DataView | null> {
  const { storage } = options
  if (offset >= log.drainedOffset) await log.durable(offset + 1)
  await storage.drainer.drainTo(log, offset + 1)

  // The read takes its turn among the changes to the log's files, so that the cleaner cannot replace the segment.
  return storage.fileChanges.run(log, () => readHeader(log, offset, options))
}

async function readHeader(log: PartitionLog, offset: number, options: LocalReadOptions): Promise<DataView | null> {
  const { disk, storage } = options
  if (log.isClosed || offset < log.localStartOffset) return null

  const segment = log.segmentOf(offset)
  if (log.damage?.segments.get(segment.baseOffset)?.state === 'absent') return null
  const file = await disk.open(segment.path, 'read')
  try {
    let { offsetIndex } = segment
    if (offsetIndex === null) {
      const indexes = await storage.indexes.load(disk, segment, file, log.config.indexIntervalBytes)
      offsetIndex = indexes.offsets
    }

    const startPosition = offsetIndex.floorPosition(offset - segment.baseOffset)
    for await (const { lastOffset, position } of batchHeaders(file, startPosition, segment.drainedBytes)) {
      if (lastOffset < offset) continue

      const header = new Uint8Array(BATCH_HEADER_BYTES)
      await file.read(header, position)
      return new DataView(header.buffer)
    }
    return null
  } finally {
    await file.close()
  }
}
