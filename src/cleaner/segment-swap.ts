// How a cleaned segment takes the place of those that it was made of, so that after a crash at any moment the log is the old
// one or the new one.
//
//   <base>.log.cleaned     is written, and synced. A start that finds it removes it.
//   <base>-<end>.swap      its name from the moment on that decides. A start that finds it goes on from here: it stands for
//                          every segment that begins from `base` on and before `end`.
//   <base>.log             its name once the files of those are gone, and that is durable.
import type { Disk } from '../lib/env.ts'
import type { LogIdentity } from '../log/identity.ts'
import { Segment, segmentPath } from '../log/segment/segment.ts'
import { removeSegmentFiles } from '../log/segment/segment-files.ts'

const INDEXES = ['index', 'timeindex'] as const

export interface SegmentSwap {
  readonly baseOffset: number
  /** Where the next segment begins that stays. */
  readonly endOffset: number
}

/** A segment that is to take the place of others, its bytes durable. */
export interface SegmentChange extends SegmentSwap {
  /** Base offsets of those that it is made of. */
  readonly replaced: readonly number[]
  readonly bytes: number
  readonly firstTimestamp: number
  readonly largestTimestamp: number
  readonly largestTimestampOffset: number
}

/** As its log has it. */
export function replacementOf(identity: LogIdentity, change: SegmentChange): Segment {
  const segment = new Segment(identity, change.baseOffset, change.bytes)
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

/** Durable when it resolves: from then on the cleaned segment is the one that counts, and `finishSwap` has to follow. */
export async function decideSwap(disk: Disk, directory: string, swap: SegmentSwap): Promise<void> {
  await disk.rename(cleanedPath(directory, swap.baseOffset, 'log'), swapPath(directory, swap))
  await disk.syncDirectory(directory)
}

/** `replaced`: base offsets of the segments that it stands for, as far as they are there. */
export async function finishSwap(
  disk: Disk,
  directory: string,
  swap: SegmentSwap,
  replaced: readonly number[],
): Promise<void> {
  const { baseOffset } = swap
  for (const base of replaced) if (base !== baseOffset) await removeSegmentFiles(disk, directory, base)
  // Of another log, from now on.
  for (const kind of [...INDEXES, 'txnindex', 'checksums']) await disk.remove(segmentPath(directory, baseOffset, kind))
  await disk.syncDirectory(directory)
  for (const kind of INDEXES) {
    const path = cleanedPath(directory, baseOffset, kind)
    if (await disk.exists(path)) await disk.rename(path, segmentPath(directory, baseOffset, kind))
  }
  await disk.rename(swapPath(directory, swap), segmentPath(directory, baseOffset, 'log'))
  await disk.syncDirectory(directory)
}

/** A cleaned segment that is not wanted, or only begun. */
export async function removeCleaned(disk: Disk, directory: string, baseOffset: number): Promise<void> {
  for (const kind of [...INDEXES, 'log'] as const) await disk.remove(cleanedPath(directory, baseOffset, kind))
}

/** At a start, before the log is opened: finishes what was decided, and drops the rest. Answers with the names that are left. */
export async function settleSwaps(disk: Disk, directory: string, names: readonly string[]): Promise<readonly string[]> {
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
