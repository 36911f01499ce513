// This module holds what a replica knows about its partition's tier, and the file `millrace.tier` in the partition's
// directory that keeps part of it.
//
// Owner: the shard. Invariant: the file has the log start offset before any segment is evicted. The journal has only
// the local start.
import { checkedJson, parseCheckedJson } from '../../base/lib/checked-json.ts'
import type { Disk } from '../../base/lib/env.ts'
import { readSmallFile, replaceSmallFile } from '../../base/lib/files.ts'
import { ifUnreadable } from '../../base/lib/unreadable.ts'
import type { OffsetRange } from '../../base/model/damage.ts'
import type { ProducerSeed } from './producers/producer-state.ts'
import type { Segment } from './segment/segment.ts'

export const TIER_FILE = 'millrace.tier'
const VERSION = 1
const FILE_BYTES_MAX = 256 << 20

export type EpochStarts = readonly (readonly [epoch: number, startOffset: number])[]

export interface TieredRun {
  readonly baseOffset: number
  readonly endOffset: number
  readonly bytes: number
  readonly largestTimestamp: number
  /** The time of the last write to its segment's file. */
  readonly writtenMs: number
  /** A repair has given up some of its records. */
  readonly isPartial?: true
}

/** Retention treats an evicted run like a segment. */
export type Retained = Pick<Segment, 'baseOffset' | 'appendedBytes' | 'drainedBytes' | 'largestTimestamp' | 'fileDate'>

export interface StoredTier {
  readonly startOffset: number
  /** No evicted record is newer, so retention can go on while the store is down. */
  readonly newestMs: number
  /** A log that is truncated fully to this offset begins with this state. */
  readonly seed: (ProducerSeed & { readonly offset: number; readonly epochs: EpochStarts }) | null
}

export class TierState {
  /** It is null until the tier is used. */
  stored: StoredTier | null
  /** The runs of the last manifest that this replica has read. */
  runs: readonly TieredRun[] = []
  /** That manifest has this log's own records up to here. */
  endOffset = 0
  /** These were the log's holes during a whole round with the store, so it cannot serve their records. */
  unservedHoles: readonly OffsetRange[] | null = null
  /** The last rounds with the store have failed. */
  isFailing = false
  /** The file was lost with the partition's directory. The next round stores it. */
  lacksFile: boolean

  constructor(stored: StoredTier | null, lacksFile = false) {
    this.stored = stored
    this.lacksFile = lacksFile
  }

  /** Each offset counts once, so a run that is partly on disk has a part of its bytes. */
  evicted(from: number, to: number): Retained[] {
    const piece = (baseOffset: number, bytes: number, largestTimestamp: number): Retained => {
      return { baseOffset, appendedBytes: bytes, drainedBytes: bytes, largestTimestamp, fileDate: null }
    }
    const runs = runsWithin(this.runs, from, to)
    if ((runs.at(-1)?.endOffset ?? 0) < to) return [piece(from, 0, this.stored!.newestMs)]
    return runs.map((run) => {
      const share = Math.min(1, (to - run.baseOffset) / (run.endOffset - run.baseOffset))
      return piece(run.baseOffset, Math.floor(run.bytes * share), dateOfRun(run))
    })
  }
}

export function seedAt(stored: StoredTier | null | undefined, offset: number): StoredTier['seed'] {
  return stored?.seed?.offset === offset ? stored.seed : null
}

export function runsWithin<Run extends TieredRun>(runs: readonly Run[], from: number, to: number): Run[] {
  return runs.filter(({ baseOffset, endOffset }) => endOffset > from && baseOffset < to)
}

export function dateOfRun({ largestTimestamp, writtenMs }: TieredRun): number {
  return largestTimestamp >= 0 ? largestTimestamp : writtenMs
}

/** Resolves to null if the file is missing or damaged. */
export async function loadTier(disk: Disk, directory: string): Promise<StoredTier | null> {
  const text = await readSmallFile(disk, `${directory}/${TIER_FILE}`, FILE_BYTES_MAX).catch(ifUnreadable(null))
  const {
    version,
    startOffset = -1,
    newestMs = -1,
    seed = null,
  } = parseCheckedJson<StoredTier & { version: number }>(text) ?? {}
  return version === VERSION && startOffset >= 0 && newestMs >= 0 ? { startOffset, newestMs, seed } : null
}

/**
 * Stands in for a lost file, with values by which nothing is deleted too early. The log start offset comes back from
 * the leader, or from the manifest.
 */
export function unknownTier(wallMs: number): StoredTier {
  return { startOffset: 0, newestMs: wallMs, seed: null }
}

export async function storeTier(disk: Disk, directory: string, stored: StoredTier | null): Promise<void> {
  const path = `${directory}/${TIER_FILE}`
  if (stored !== null) return replaceSmallFile(disk, path, checkedJson({ version: VERSION, ...stored }))
  await disk.remove(path)
  await disk.syncDirectory(directory)
}
