// Opens the segments that a checkpoint row lists, and compares their files with it. Of a sealed one it reads only the
// first batch header: the scrubber reads the rest.

import type { TopicSettings } from '../../../base/config/topic-configs.ts'
import type { Crc32c } from '../../../base/lib/crc32c.ts'
import type { Disk, DiskFile } from '../../../base/lib/env.ts'
import { type Readable, readAround } from '../../../base/lib/read-around.ts'
import { isUnreadable } from '../../../base/lib/unreadable.ts'
import { withFile } from '../../../base/lib/with-file.ts'
import { wasMerged } from '../../cleaner/segment-swap.ts'
import { type PartitionCheckpoint, UNKNOWN_SIZE } from '../../journal/checkpoint-row.ts'
import type { Damage } from '../../log/damage.ts'
import type { LogIdentity } from '../../log/identity.ts'
import { isUnusable, probeSegment } from '../../log/read/segment-probe.ts'
import type { WalkOptions } from '../../log/read/segment-walk.ts'
import { loadIndexes } from '../../log/segment/index-files.ts'
import { Segment, segmentPath } from '../../log/segment/segment.ts'
import { countUpTo } from '../../log/segment/segment-list.ts'
import { caseOf, type LogPlan, SEGMENT_CASES } from './decisions.ts'

export interface RowSegmentsOptions extends Pick<LogPlan, 'walk' | 'endWithoutFile'> {
  readonly disk: Disk
  readonly crc32c: Crc32c
  readonly identity: LogIdentity
  readonly config: TopicSettings
  /** Both may be newer than the row. */
  readonly logStartOffset: number
  readonly truncationOffset: number
  /** It has what the row has stored, and gets the segments that are bad. */
  readonly damage: Damage
  /** Called before bytes beyond the row's end are removed. It is absent where the journal explains such bytes. */
  readonly onSurplus?: WalkOptions['onDiscarded']
}

/**
 * Resolves to the segments before `endOffset`. `bases` are the base offsets of the files that exist. A bad segment
 * keeps the size that it should have, so that its repair knows what is missing.
 */
export async function openSealedSegments(
  options: RowSegmentsOptions,
  bases: readonly number[],
  checkpointRow: PartitionCheckpoint,
  endOffset: number,
): Promise<Segment[]> {
  const { disk, crc32c, identity, damage, logStartOffset } = options
  const listed = listedSegmentsOf(options, checkpointRow)
  const known = new Set([...bases, ...listed.keys(), ...damage.segments.keys()])
  const all = [...known].filter((base) => base < endOffset).sort((a, b) => a - b)

  const segments: Segment[] = []
  for (const [i, baseOffset] of all.entries()) {
    const offsets = { from: baseOffset, to: all[i + 1] ?? endOffset }
    const { bytes = UNKNOWN_SIZE, fingerprint = null } = listed.get(baseOffset) ?? {}
    const path = segmentPath(identity.directory, baseOffset, 'log')
    const file = await probeSegment(disk, { path, baseOffset, fingerprint }, crc32c)
    const mayBeMerged = file.state === 'missing' && bytes === UNKNOWN_SIZE
    const isGone =
      offsets.to <= logStartOffset || (mayBeMerged && (await wasMerged(disk, identity.directory, baseOffset)))
    const isLacking = file.size !== 0 && damage.hasHoleBetween(baseOffset, offsets.to)
    const { plan, says } = caseOf(SEGMENT_CASES, {
      file: file.state,
      size: bytes === UNKNOWN_SIZE ? 'not listed' : file.size === bytes ? 'as listed' : 'other',
      records: isGone ? 'gone' : isLacking ? 'lacking' : 'kept',
    })
    if (plan === 'forget') continue

    const fault = file.fault || says
    if (plan === 'await') damage.apply({ type: 'segment-absent', offsets, fault })
    if (plan === 'repair') damage.apply({ type: 'segment-corrupt', baseOffset, fault })
    const size = plan === 'await' ? bytes : bytes === UNKNOWN_SIZE ? file.size : Math.max(file.size, bytes)
    const segment = new Segment(identity, baseOffset, size)
    segment.isReadOnly = true
    segment.fingerprint = file.fingerprint
    segments.push(segment)
  }
  return segments
}

/** Returns the segments that have records, and that no deletion or truncation has touched since the row. */
function listedSegmentsOf(options: RowSegmentsOptions, checkpointRow: PartitionCheckpoint) {
  const { sealedSegments = [], fingerprints = [], segmentBaseOffset } = checkpointRow
  const logStartOffset = Math.max(options.logStartOffset, checkpointRow.logStartOffset)
  const listed = new Map<number, { readonly bytes: number; readonly fingerprint: number | null }>()
  for (const [i, { baseOffset, bytes }] of sealedSegments.entries()) {
    const endOffset = sealedSegments[i + 1]?.baseOffset ?? segmentBaseOffset
    const isUntouched = endOffset > logStartOffset && endOffset <= options.truncationOffset
    if (bytes > 0 && isUntouched) listed.set(baseOffset, { bytes, fingerprint: fingerprints[i] ?? null })
  }
  return listed
}

export function fingerprintOf(row: PartitionCheckpoint, baseOffset: number): number | null {
  const { sealedSegments = [], fingerprints = [], segmentBaseOffset } = row
  if (baseOffset === segmentBaseOffset) return fingerprints[sealedSegments.length] ?? null
  const index = countUpTo(sealedSegments, baseOffset) - 1
  return sealedSegments[index]?.baseOffset === baseOffset ? (fingerprints[index] ?? null) : null
}

export interface RowSegment {
  readonly segment: Segment
  /** Its file lacks bytes that the row knows, or cannot take more. So the log goes on in another segment. */
  readonly isClosed: boolean
  /** Notes damage before the row's end. That follows a walk, which would not enter a corrupt segment. */
  readonly noteFault: () => void
}

/**
 * Opens the segment in which the row ends, as it was then. Rejects if the file cannot be opened, and may have later
 * batches that are nowhere else.
 */
export async function openRowSegment(
  options: RowSegmentsOptions,
  row: PartitionCheckpoint,
  bases: readonly number[],
): Promise<RowSegment> {
  const { disk, crc32c, damage, endWithoutFile } = options
  const segment = segmentOf(options.identity, row)
  const { baseOffset } = segment
  const noteCorrupt = (fault: string) => damage.apply({ type: 'segment-corrupt', baseOffset, fault })
  const opened = (fault: string) => ({ segment, isClosed: false, noteFault: () => void (fault && noteCorrupt(fault)) })
  const closed = () => {
    segment.isReadOnly = true
    return { segment, isClosed: true, noteFault: () => undefined }
  }
  if (row.segmentBytes === 0) return opened(bases.includes(baseOffset) ? await reopen(options, segment, row) : '')

  const file = await probeSegment(disk, segment, crc32c)
  segment.fingerprint = file.fingerprint
  const mustBeWalked = endWithoutFile !== 'known'
  if (isUnusable(file) && !(file.state === 'unopenable' && mustBeWalked)) {
    damage.apply({ type: 'segment-absent', offsets: { from: baseOffset, to: row.drainedOffset }, fault: file.fault })
    return closed()
  }
  if (file.size >= 0 && file.size < row.segmentBytes) {
    noteCorrupt(`the file has ${file.size} of ${row.segmentBytes} bytes`)
    return closed()
  }
  // Its repair may need the bytes beyond the row's end, if a truncation could not tell where to cut.
  if (options.walk === 'no further' && damage.segments.has(baseOffset)) return closed()
  try {
    return opened((await reopen(options, segment, row)) || file.fault)
  } catch (error) {
    if (!isUnreadable(error) || mustBeWalked) throw error
    noteCorrupt(`the file cannot be written: ${error.code}`)
    return closed()
  }
}

function segmentOf(identity: LogIdentity, row: PartitionCheckpoint): Segment {
  const segment = new Segment(identity, row.segmentBaseOffset, row.segmentBytes)
  segment.fingerprint = fingerprintOf(row, row.segmentBaseOffset)
  segment.firstTimestamp = row.segmentFirstTimestamp
  // The largest timestamp may belong to a batch that was not drained yet, and may be lost.
  if (row.segmentBaseOffset + row.segmentLargestTimestampOffset < row.drainedOffset) {
    segment.largestTimestamp = row.segmentLargestTimestamp
    segment.largestTimestampOffset = row.segmentLargestTimestampOffset
  }
  return segment
}

/** Loads the indexes, and cuts the file at the row's end unless a walk follows. Resolves to a fault, or to ''. */
async function reopen(options: RowSegmentsOptions, segment: Segment, row: PartitionCheckpoint): Promise<string> {
  const { disk, config, walk } = options
  let fault = ''
  const load = async (file: DiskFile) => {
    if (walk === 'no further') {
      const surplusBytes = (await file.size()) - segment.drainedBytes
      if (surplusBytes > 0) {
        await options.onSurplus?.(segment.path, segment.drainedBytes, surplusBytes)
        await file.truncate(segment.drainedBytes)
      }
      // A sealed segment ends where its file does. An earlier recovery may have truncated the file, and been killed
      // before the fsync.
      await file.sync()
    }
    const read: Readable['read'] = (into, position) =>
      file.read(into, position).catch((error) => {
        if (!isUnreadable(error)) throw error
        fault = `the file cannot be read: ${error.code}`
        return readAround(file, into, position)
      })
    await loadIndexes(disk, segment, { read }, config.indexIntervalBytes, row.drainedOffset)
  }
  await withFile(disk, segment.path, load, 'write')
  return fault
}
