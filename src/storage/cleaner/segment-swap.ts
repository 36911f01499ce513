// Replaces segments by their cleaned one atomically: after a crash at any moment the log is either the old or the new
// one.
//
//   <base>.log.cleaned     is written and fsynced. Recovery removes such a file.
//   <base>-<end>.swap      is its name from the commit point on. Recovery completes the swap: the file replaces
//                          every segment with a base offset from `base` up to, but without, `end`.
//   <base>.log             is its name once the removal of the replaced files is durable.
//
// An empty file `<base>-<end>.merged` precedes the removal of other segments. The last checkpoint still names those,
// and a start would take their absence for damage. The next pass removes it.
import type { Disk } from '../../base/lib/env.ts'
import type { LogIdentity } from '../log/identity.ts'
import { Segment, segmentPath } from '../log/segment/segment.ts'
import { removeSegmentFiles } from '../log/segment/segment-files.ts'

const INDEXES = ['index', 'timeindex'] as const
const MERGED = /^(\d{20})-(\d{20})\.merged$/

export interface SegmentSwap {
  readonly baseOffset: number
  /** The base offset of the first segment after the replaced ones. */
  readonly endOffset: number
}

/** A cleaned segment whose bytes are durable, ready to be swapped in. */
export interface SegmentChange extends SegmentSwap {
  /** The base offsets of the segments that it replaces. */
  readonly replaced: readonly number[]
  readonly bytes: number
  readonly fingerprint: number | null
  readonly firstTimestamp: number
  readonly largestTimestamp: number
  readonly largestTimestampOffset: number
}

/** Creates the log's `Segment` for the cleaned file. */
export function replacementOf(identity: LogIdentity, change: SegmentChange): Segment {
  const segment = new Segment(identity, change.baseOffset, change.bytes)
  segment.isReadOnly = true
  segment.fingerprint = change.fingerprint
  segment.firstTimestamp = change.firstTimestamp
  segment.largestTimestamp = change.largestTimestamp
  segment.largestTimestampOffset = change.largestTimestampOffset
  segment.hasIndexFiles = true
  segment.isNameDurable = true
  return segment
}

export function cleanedPath(directory: string, baseOffset: number, kind: 'log' | 'index' | 'timeindex'): string {
  return segmentPath(directory, baseOffset, `${kind}.cleaned`)
}

function swapPath(directory: string, { baseOffset, endOffset }: SegmentSwap): string {
  return `${directory}/${name(baseOffset)}-${name(endOffset)}.swap`
}

/** The commit point. Once it resolves, the cleaned segment is durably the valid one, and `finishSwap` must follow. */
export async function commitSwap(disk: Disk, directory: string, swap: SegmentSwap): Promise<void> {
  await disk.rename(cleanedPath(directory, swap.baseOffset, 'log'), swapPath(directory, swap))
  await disk.syncDirectory(directory)
}

/** `replaced` has the base offsets of the replaced segments that still exist. */
export async function finishSwap(
  disk: Disk,
  directory: string,
  swap: SegmentSwap,
  replaced: readonly number[],
): Promise<void> {
  const { baseOffset } = swap
  if (replaced.some((base) => base !== baseOffset)) await noteMerge(disk, directory, swap)
  for (const base of replaced) if (base !== baseOffset) await removeSegmentFiles(disk, directory, base)
  // These files describe the old segment.
  for (const kind of [...INDEXES, 'txnsum', 'txnindex', 'checksums'])
    await disk.remove(segmentPath(directory, baseOffset, kind))
  await disk.syncDirectory(directory)
  for (const kind of INDEXES) {
    const path = cleanedPath(directory, baseOffset, kind)
    if (await disk.exists(path)) await disk.rename(path, segmentPath(directory, baseOffset, kind))
  }
  await disk.rename(swapPath(directory, swap), segmentPath(directory, baseOffset, 'log'))
  await disk.syncDirectory(directory)
}

async function noteMerge(disk: Disk, directory: string, { baseOffset, endOffset }: SegmentSwap): Promise<void> {
  const file = await disk.open(`${directory}/${name(baseOffset)}-${name(endOffset)}.merged`, 'write')
  await file.close()
  await disk.syncDirectory(directory)
}

/** Whether compaction has merged the segment at this base offset into an earlier one. */
export async function wasMerged(disk: Disk, directory: string, baseOffset: number): Promise<boolean> {
  const names = (await disk.exists(directory)) ? await disk.list(directory) : []
  return names.some((each) => {
    const [, from, to] = MERGED.exec(each) ?? []
    return Number(from) < baseOffset && baseOffset < Number(to)
  })
}

/** A checkpoint must be durable that began after the log's last swap. */
export async function forgetMerges(disk: Disk, directory: string): Promise<void> {
  for (const each of await disk.list(directory)) if (MERGED.test(each)) await disk.remove(`${directory}/${each}`)
}

/** Removes a cleaned segment that is incomplete or no longer wanted. */
export async function removeCleaned(disk: Disk, directory: string, baseOffset: number): Promise<void> {
  for (const kind of [...INDEXES, 'log'] as const) await disk.remove(cleanedPath(directory, baseOffset, kind))
}

/**
 * Before recovery opens a log: completes committed swaps and removes other cleaned files. Returns the remaining file
 * names.
 */
export async function recoverSwaps(
  disk: Disk,
  directory: string,
  names: readonly string[],
): Promise<readonly string[]> {
  if (!names.some((each) => /\.(?:cleaned|swap)$/.test(each))) return names
  const bases = names.filter((each) => /^\d{20}\.log$/.test(each)).map((each) => Number(each.slice(0, 20)))
  for (const each of names) {
    const [, baseDigits, endDigits] = /^(\d{20})-(\d{20})\.swap$/.exec(each) ?? []
    if (baseDigits === undefined) continue
    const swap = { baseOffset: Number(baseDigits), endOffset: Number(endDigits) }
    const replaced = bases.filter((base) => base >= swap.baseOffset && base < swap.endOffset)
    await finishSwap(disk, directory, swap, replaced)
  }
  for (const each of await disk.list(directory))
    if (each.endsWith('.cleaned')) await disk.remove(`${directory}/${each}`)
  return disk.list(directory)
}

function name(offset: number): string {
  return String(offset).padStart(20, '0')
}
