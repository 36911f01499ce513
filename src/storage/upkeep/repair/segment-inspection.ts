// Reads one segment in full, and compares it with everything else that is known about it: its size and offsets, the
// leader epochs, its block checksums and its indexes. It changes nothing.
import { crc32 } from 'node:zlib'
import type { Crc32c } from '../../../base/lib/crc32c.ts'
import type { Disk, DiskFile } from '../../../base/lib/env.ts'
import { type Readable, readAround } from '../../../base/lib/read-around.ts'
import { ifUnreadable, isUnreadable } from '../../../base/lib/unreadable.ts'
import {
  BATCH_MAGIC,
  BATCH_OVERHEAD_BYTES,
  batchBaseOffset,
  batchBytes,
  batchLastOffset,
  batchLeaderEpoch,
  batchMagic,
  batchMaxTimestamp,
} from '../../../base/wire/record-batch.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { probeSegment } from '../../log/read/segment-probe.ts'
import { type ScanRules, scanSegment } from '../../log/read/segment-scan.ts'
import { EpochCheck } from '../../log/segment/epoch-check.ts'
import { checkerOfIndexFiles, IndexCheck } from '../../log/segment/index-check.ts'
import type { CorruptRange, Segment } from '../../log/segment/segment.ts'
import { BlockSums, differences, readChecksums, type SegmentChecksums } from '../../log/segment/segment-checksums.ts'

/** A message of format 0 or 1 has its CRC-32 after its offset and length, and the CRC covers all that follows. */
const OLD_CRC_FROM = BATCH_OVERHEAD_BYTES + 4
/** This is sixteen times Kafka's default of message.max.bytes. */
const OLD_MESSAGE_BYTES_MAX = 16 << 20

/** The parts of an open segment file that an inspection uses. */
export type SegmentFile = Pick<DiskFile, 'read' | 'modifiedMs'>

/** This stands in for a file that is missing, or cannot be opened. */
export const MISSING_FILE: SegmentFile = { read: async () => 0, modifiedMs: async () => 0 }

export interface InspectionOptions {
  readonly disk: Disk
  readonly crc32c: Crc32c
  /** The inspection ends early once this returns true, and its findings mean nothing then. */
  readonly isDone: () => boolean
}

export interface Findings {
  /** Says in words what is wrong with the records; null if they are intact. */
  readonly fault: string | null
  readonly indexFault: string | null
  /** The positions of intact batches with a wrong leader epoch, which no CRC covers. */
  readonly wrongEpochs: ReadonlySet<number>
  /** The blocks that differ from their checksums, if nothing else explains that. */
  readonly suspectRanges: readonly CorruptRange[]
  /** The checksums of the file as it is now. */
  readonly blocks: Uint32Array
  /** The segment has messages of Kafka's formats 0 or 1. They are no damage, and must never be cut off. */
  readonly hasOldFormat: boolean
}

/** Resolves to null if the file is missing, or cannot be opened. */
export function openIfThere(disk: Disk, { path }: Segment): Promise<DiskFile | null> {
  return disk.open(path, 'read').catch(ifUnreadable(null))
}

/** Resolves to what is wrong with the segment's file as a whole, or to null. The active one must take writes too. */
export async function faultOfFile(
  disk: Disk,
  log: PartitionLog,
  segment: Segment,
  crc32c: Crc32c,
): Promise<string | null> {
  const { fault } = await probeSegment(disk, segment, crc32c)
  if (fault !== '' || segment !== log.active) return fault || null
  return disk.requireWritable(segment.path).then(
    () => null,
    (error) => {
      if (!isUnreadable(error)) throw error
      return `the file cannot be written: ${error.code}`
    },
  )
}

/** Returns what the segment's file must hold at this moment. */
export function scanRulesOf(log: PartitionLog, segment: Segment, crc32c: Crc32c): ScanRules {
  const to = Math.min(log.endOffsetOf(segment), log.drainedOffset)
  return {
    crc32c,
    position: 0,
    size: segment.drainedBytes,
    offsets: { from: segment.baseOffset, to: Math.max(to, segment.baseOffset) },
    mayLack: (lackingFrom, lackingTo) => {
      const from = Math.max(lackingFrom, log.localStartOffset)
      if (log.hasGaps || from >= lackingTo) return true
      const hole = log.damage?.holeFrom(from)
      return hole !== undefined && hole.from <= from && hole.to >= lackingTo
    },
  }
}

/** Whether the segment is sealed and fsynced, so that neither it nor its index files will change. */
export function isFinal(log: PartitionLog, segment: Segment): boolean {
  return segment !== log.active && segment.syncedBytes === segment.appendedBytes
}

export async function inspectSegment(
  log: PartitionLog,
  segment: Segment,
  file: SegmentFile,
  { disk, crc32c, isDone }: InspectionOptions,
): Promise<Findings> {
  const { checksums, indexes } = isFinal(log, segment) ? await sidecarsOf(disk, segment, file, crc32c) : NO_SIDECARS
  const rules = scanRulesOf(log, segment, crc32c)
  const sums = new BlockSums(rules.size, crc32c)
  const epochs = new EpochCheck(log.leaderEpochs)
  const indexCheck = indexes instanceof IndexCheck ? indexes : null
  let fault: string | null = null
  let hasOldFormat = false

  const read: DiskFile['read'] = async (into, position) => {
    const length = await file.read(into, position)
    sums.take(into.subarray(0, length), position)
    return length
  }
  await scanSegment({ read }, rules, {
    isDone,
    onBatch: (_batch, view, at, position) => {
      epochs.onBatch(position, batchBaseOffset(view, at), batchLeaderEpoch(view, at))
      indexCheck?.onBatch(position, batchLastOffset(view, at), batchMaxTimestamp(view, at))
    },
    onDamage: async ({ bytes, offsets }) => {
      if (fault !== null) return
      const missing = offsets.from < offsets.to ? `offsets ${offsets.from} to ${offsets.to - 1} are missing` : ''
      const bad = bytes.from < bytes.to ? `bytes ${bytes.from} to ${bytes.to - 1} are corrupt or missing` : ''
      fault = [bad, missing].filter((text) => text !== '').join(', and ')
      hasOldFormat = await isOldMessageAt(file, bytes)
    },
  })
  indexCheck?.end(rules.size)

  const wrongEpochs = epochs.end()
  const [firstWrong] = wrongEpochs
  if (firstWrong !== undefined) fault ??= `the batch at byte ${firstWrong} has a wrong leader epoch`
  const suspectRanges = fault === null && checksums !== null ? differences(checksums, sums.blocks) : []
  const [suspect] = suspectRanges
  if (suspect !== undefined) fault = `bytes ${suspect.from} to ${suspect.to - 1} differ from their checksum`
  const indexFault = typeof indexes === 'string' ? indexes : (indexCheck?.fault ?? null)
  return { fault, indexFault, wrongEpochs, suspectRanges, blocks: sums.blocks, hasOldFormat }
}

interface Sidecars {
  readonly checksums: SegmentChecksums | null
  /** It is a reason if the index files cannot be checked. */
  readonly indexes: IndexCheck | string | null
}

const NO_SIDECARS: Sidecars = { checksums: null, indexes: null }

async function sidecarsOf(disk: Disk, segment: Segment, file: SegmentFile, crc32c: Crc32c): Promise<Sidecars> {
  const checksums = await readChecksums(disk, segment, await file.modifiedMs(), crc32c).catch(ifUnreadable(null))
  const indexes = await checkerOfIndexFiles(disk, segment).catch(ifUnreadable('an index cannot be read'))
  return { checksums, indexes }
}

async function isOldMessageAt(file: Readable, { from, to }: CorruptRange): Promise<boolean> {
  const header = new Uint8Array(OLD_CRC_FROM + 1)
  if ((await readAround(file, header, from)) < header.length) return false
  const view = new DataView(header.buffer)
  const length = batchBytes(view, 0)
  const isPlausible = length > header.length && length <= Math.min(to - from, OLD_MESSAGE_BYTES_MAX)
  if (batchMagic(view, 0) >= BATCH_MAGIC || !isPlausible) return false

  const message = new Uint8Array(length)
  await readAround(file, message, from)
  return crc32(message.subarray(OLD_CRC_FROM)) === view.getUint32(BATCH_OVERHEAD_BYTES)
}
