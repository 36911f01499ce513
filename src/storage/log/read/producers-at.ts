// Rebuilds a log's producer state at an offset as Apache Kafka does: from the newest snapshot at or below it, and the
// batches since. A truncation needs this, because it may remove all the batches that memory has of a producer.
import type { Crc32c } from '../../../base/lib/crc32c.ts'
import { type Disk, DiskError, type DiskFile } from '../../../base/lib/env.ts'
import { ifUnreadable, isUnreadable } from '../../../base/lib/unreadable.ts'
import { withFile } from '../../../base/lib/with-file.ts'
import { batchBaseOffset } from '../../../base/wire/record-batch.ts'
import { ProducerState } from '../producers/producer-state.ts'
import { decodeProducerSnapshot, snapshotOffsets, stateOf } from '../segment/producer-snapshot.ts'
import { segmentPath } from '../segment/segment.ts'
import { type BatchVisitor, forEachBatch } from './batch-iteration.ts'
import { countProducer } from './segment-walk.ts'

const SNAPSHOT_BYTES_MAX = 2 ** 29

export interface ProducersAtOptions {
  disk: Disk
  /** The log's directory. Everything before the offset is in its segments, and nothing changes them meanwhile. */
  directory: string
  crc32c: Crc32c
  /** The wall-clock time that becomes each producer's last activity. */
  nowMs: number
  /** A state beyond this offset has no producer from before it: see `PartitionLog.localProducersFrom`. */
  localProducersFrom: number
}

/** `known` is a state of the same log at this or a later offset. Its batches before `offset` are kept. */
export async function producersAt(
  options: ProducersAtOptions,
  offset: number,
  known: ProducerState | null,
): Promise<ProducerState | null> {
  const { disk, directory, nowMs } = options
  const names = await disk.list(directory).catch(ifUnreadable([]))
  const { producers, endOffset } = await newestSnapshot(options, names, offset)
  const bases = names.filter((name) => /^\d{20}\.log$/.test(name)).map((name) => Number(name.slice(0, 20)))
  bases.sort((a, b) => a - b)
  const first = Math.max(
    0,
    bases.findLastIndex((base) => base <= endOffset),
  )
  for (const base of bases.slice(first)) {
    if (base >= offset) break
    const visitor: BatchVisitor = {
      mayFollow: (view, at) => batchBaseOffset(view, at) < offset,
      onBatch: (_bytes, view, at) => {
        if (batchBaseOffset(view, at) >= endOffset) countProducer(producers, view, at, nowMs)
        // `recall` brings back a producer that is forgotten here despite its open transaction.
        producers.makeRoom(null)
        return true
      },
    }
    const count = async (file: DiskFile) => forEachBatch(file, 0, await file.size(), visitor)
    // A file that cannot be read ends here as one with a corrupt batch does. Whoever needs its records reports it.
    await withFile(disk, segmentPath(directory, base, 'log'), count).catch(ifUnreadable(0))
  }
  if (known !== null) producers.recall(known, offset)
  return producers.isEmpty ? null : producers
}

/** Loads the newest intact snapshot, or returns the empty state with which the producers began. */
async function newestSnapshot(
  { disk, directory, crc32c, nowMs, localProducersFrom }: ProducersAtOptions,
  names: readonly string[],
  offset: number,
): Promise<{ producers: ProducerState; endOffset: number }> {
  const from = offset > localProducersFrom ? localProducersFrom : -1
  const offsets = snapshotOffsets(names).filter((each) => each <= offset && each > from)
  for (const endOffset of offsets.sort((a, b) => b - a)) {
    const path = segmentPath(directory, endOffset, 'snapshot')
    try {
      const bytes = new Uint8Array(Math.min(await disk.sizeOf(path), SNAPSHOT_BYTES_MAX))
      await withFile(disk, path, (file) => file.read(bytes, 0))
      return { producers: stateOf(decodeProducerSnapshot(bytes, path, crc32c), nowMs), endOffset }
    } catch (error) {
      if (error instanceof DiskError && !isUnreadable(error)) throw error
      // A power cut may have torn this snapshot. An older one gives the same state, with more batches to read.
    }
  }
  return { producers: new ProducerState(), endOffset: from }
}
