// Reads and writes snapshots of the metadata, Kafka's `<offset>-<epoch>.checkpoint` beside the log (KIP-630). A
// snapshot covers all records below its offset, so the segments below it can be deleted, and a start reads it instead
// of them.
//
// A snapshot is written under another name, fsynced and renamed, so one that has its final name is complete.

import type { Crc32c } from '../../../base/lib/crc32c.ts'
import type { Disk } from '../../../base/lib/env.ts'
import { dirname, join } from '../../../base/lib/paths.ts'
import type { AnyMetadataRecord } from '../../../base/wire/metadata-record.ts'
import { batchBytes } from '../../../base/wire/record-batch.ts'
import { droppedConfigsOf } from '../../metadata/config-copies.ts'
import type { MetadataSnapshot } from '../../metadata/snapshot-difference.ts'
import type { Voter } from '../machine/replicas.ts'
import type { SnapshotId } from '../machine/snapshot-id.ts'
import { type BatchStart, ControlEncoder } from './control-batches.ts'
import { CorruptLogError, scanSegment } from './log-scan.ts'
import { MetadataDecoder, MetadataEncoder } from './record-codec.ts'

const NAME = /^(\d{20})-(\d{10})\.checkpoint$/
/** This is the suffix of a snapshot that is being written, or that a crash left. */
const PART = '.part'
const BATCH_RECORDS_MAX = 1000
/** A batch is read whole, and a thousand long records would take 100 MB. */
const BATCH_BYTES_MAX = 1 << 20
/** One turn of the event loop reads this many bytes, unless a batch is longer. */
const WINDOW_BYTES = 64 << 10

export function snapshotName({ endOffset, epoch }: SnapshotId): string {
  return `${String(endOffset).padStart(20, '0')}-${String(epoch).padStart(10, '0')}.checkpoint`
}

/** Lists the snapshots by rising offset. */
export async function listSnapshots(disk: Disk, directory: string): Promise<SnapshotId[]> {
  if (!(await disk.exists(directory))) return []
  return (await disk.list(directory)).flatMap((name) => snapshotId(name) ?? [])
}

export function snapshotId(name: string): SnapshotId | null {
  const match = NAME.exec(name)
  return match === null ? null : { endOffset: Number(match[1]), epoch: Number(match[2]) }
}

/**
 * Hands the records over in order, a batch at a time, with the batch's bytes. The bytes are valid only during the call.
 * Throws a CorruptLogError if the snapshot is incomplete. `decoder` learns the voters.
 */
export async function readSnapshot(
  disk: Disk,
  path: string,
  epoch: number,
  crc32c: Crc32c,
  decoder: MetadataDecoder,
  onRecords: (records: readonly AnyMetadataRecord[], batch: Uint8Array) => void,
): Promise<void> {
  const file = await disk.open(path, 'read')
  try {
    let isComplete = false
    const state = { nextOffset: 0, lastEpoch: 0, epochMax: epoch, windowBytes: WINDOW_BYTES }
    const end = await scanSegment(file, state, crc32c, (bytes, view, at) => {
      isComplete = decoder.isSnapshotFooter(bytes, view, at)
      const { records, setAside } = decoder.decode(bytes, view, at)
      // A snapshot is made of records that were read, so no release has written such a one.
      if (setAside !== undefined) throw new CorruptLogError(file.path, 0, 'a snapshot has a string that is too long')
      if (records.length > 0) onRecords(records, bytes.subarray(at, at + batchBytes(view, at)))
    })
    if (end < (await file.size()) || !isComplete) throw new CorruptLogError(file.path, end, 'a snapshot ends early')
  } finally {
    await file.close()
  }
}

/** Validates all records, and keeps them as bytes. */
export async function loadSnapshot(
  disk: Disk,
  path: string,
  { endOffset, epoch }: SnapshotId,
  crc32c: Crc32c,
  decoder: MetadataDecoder,
): Promise<MetadataSnapshot> {
  const batches: Uint8Array[] = []
  const outline: AnyMetadataRecord[] = []
  await readSnapshot(disk, path, epoch, crc32c, decoder, (records, batch) => {
    batches.push(new Uint8Array(batch))
    for (const record of records) if (record.type !== 'PartitionRecord') outline.push(record)
  })
  const dropped = droppedConfigsOf(outline)
  return {
    offset: endOffset - 1,
    epoch,
    outline: outline.concat(dropped),
    records: { [Symbol.iterator]: () => recordsIn(batches, dropped) },
  }
}

/** The dropped configs come first, so that no thread ever sees a topic without them. */
function* recordsIn(
  batches: readonly Uint8Array[],
  dropped: readonly AnyMetadataRecord[],
): Generator<AnyMetadataRecord> {
  yield* dropped
  const decoder = new MetadataDecoder()
  for (const bytes of batches) yield* decoder.decode(bytes, new DataView(bytes.buffer), 0).records
}

/**
 * Returns the latest snapshot, or null. The format step leaves one that ends at 0: it has no committed metadata, but
 * `decoder` learns the voters from it.
 */
export async function readLatestSnapshot(
  disk: Disk,
  directory: string,
  crc32c: Crc32c,
  decoder: MetadataDecoder,
): Promise<MetadataSnapshot | null> {
  const latest = (await listSnapshots(disk, directory)).at(-1)
  if (latest === undefined) return null
  const snapshot = await loadSnapshot(disk, join(directory, snapshotName(latest)), latest, crc32c, decoder)
  return latest.endOffset === 0 ? null : snapshot
}

export interface SnapshotContent {
  readonly records: Iterable<AnyMetadataRecord>
  /** This is null in a static quorum. */
  readonly voters: readonly Voter[] | null
}

/**
 * The snapshot is durable when the promise resolves. `records` are read between writes, so they must not change
 * meanwhile.
 */
export async function writeSnapshot(
  disk: Disk,
  directory: string,
  id: SnapshotId,
  content: SnapshotContent,
  crc32c: Crc32c,
  wallMs: number,
): Promise<void> {
  await writeSnapshotFile(disk, join(directory, snapshotName(id)), id.epoch, content, crc32c, wallMs)
}

/** Writes a snapshot under any name. */
export async function writeSnapshotFile(
  disk: Disk,
  path: string,
  epoch: number,
  content: SnapshotContent,
  crc32c: Crc32c,
  wallMs: number,
): Promise<void> {
  const file = await disk.open(`${path}${PART}`, 'write')
  try {
    await file.truncate(0)
    let position = 0
    for (const batch of encode(epoch, content, crc32c, wallMs)) {
      await file.write(batch, position)
      position += batch.length
    }
    await file.sync()
  } finally {
    await file.close()
  }
  await disk.rename(`${path}${PART}`, path)
  await disk.syncDirectory(dirname(path))
}

/** Removes the snapshots that end before `offset`. The one from the format step stays. */
export async function removeSnapshotsBefore(disk: Disk, directory: string, offset: number): Promise<void> {
  for (const name of await disk.list(directory)) {
    const id = snapshotId(name)
    if (id !== null && id.endOffset > 0 && id.endOffset < offset) await disk.remove(join(directory, name))
  }
}

/**
 * Removes the parts that crashes and failed writes left. Only the writer of snapshots knows that no part is being
 * written.
 */
export async function removeSnapshotParts(disk: Disk, directory: string): Promise<void> {
  for (const name of await disk.list(directory)) if (name.endsWith(PART)) await disk.remove(join(directory, name))
}

function* encode(epoch: number, content: SnapshotContent, crc32c: Crc32c, wallMs: number): Generator<Uint8Array> {
  const control = new ControlEncoder(crc32c)
  const encoder = new MetadataEncoder(crc32c)
  const start = (baseOffset: number): BatchStart => ({ baseOffset, epoch, wallMs })
  yield control.snapshotHeader(start(0), content.voters)
  let offset = content.voters === null ? 1 : 3
  let count = 0
  for (const record of content.records) {
    if (count === 0) encoder.begin(offset, epoch)
    encoder.add(record, wallMs)
    if (++count < BATCH_RECORDS_MAX && encoder.bytes < BATCH_BYTES_MAX) continue
    yield encoder.finish()
    offset += count
    count = 0
  }
  if (count > 0) yield encoder.finish()
  yield control.snapshotFooter(start(offset + count))
}
