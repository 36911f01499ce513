// A partition's manifest, and the rules that relate it to a replica's log. Pure.
//
// Invariant: the runs follow each other without a gap, and cover the offsets from `startOffset` up to `endOffset`.

import {
  batchAttributes,
  batchBaseOffset,
  batchCrc,
  batchLastOffset,
  batchRecordCount,
  DELETE_HORIZON,
} from '../../../base/wire/record-batch.ts'
import type { EpochStarts, TieredRun } from '../../../storage/log/tier-state.ts'

export const SEE_CONFLICTS = 'see "A log and its tier differ" in docs/tiered-storage.md'

/**
 * A run is what a leader has uploaded of one segment, or what compaction has left of several. Its objects never change.
 */
export interface Run extends TieredRun {
  /** `<base offset>-<leader epoch>-<random>`. The names of its objects begin with it and a dot. */
  readonly name: string
  /** See `fingerprintOf`. It spares replicas the download of the last chunk. */
  readonly lastFingerprint?: number | null
  /** A repair has given up some of its records. */
  readonly isPartial?: true
}

/** A restore creates the topic from this. */
export interface TopicDescription {
  readonly name: string
  readonly partitions: number
  readonly replicationFactor: number
  readonly configs: Readonly<Record<string, string>>
  /**
   * The values that it takes from the broker's settings, and not from the built-in defaults. Earlier releases did not
   * store them.
   */
  readonly inherited?: Readonly<Record<string, string>>
}

export interface Manifest {
  /** The id of the only topic whose replicas may use it. */
  readonly owner: string
  readonly leaderEpoch: number
  /** Each write counts, so that no etag returns. */
  readonly counter: number
  readonly topic: TopicDescription
  readonly startOffset: number
  readonly endOffset: number
  readonly epochs: EpochStarts
  readonly runs: readonly Run[]
  /** Compaction has kept only the last record of each key before this offset. */
  readonly cleanOffset: number
  /** The producers of a run that ends here or earlier are void. */
  readonly producersAfter: number
  readonly deletedAtMs: number | null
  /** No sweep removes the unlisted runs with these names: they may have records that no listed run has. */
  readonly kept?: readonly string[]
  /** The owner before the last restore. */
  readonly formerOwner?: string
}

/** A replica's log on its disk. */
export interface LocalRange {
  readonly localStartOffset: number
  readonly endOffset: number
  readonly epochs: EpochStarts
}

export function emptyManifest(owner: string, topic: TopicDescription): Manifest {
  const offsets = { startOffset: 0, endOffset: 0, cleanOffset: 0, producersAfter: 0 }
  return { owner, leaderEpoch: 0, counter: 0, topic, ...offsets, epochs: [], runs: [], deletedAtMs: null }
}

/** The later of two starts counts. */
export function startingAt(manifest: Manifest, offset: number): Manifest {
  if (offset <= manifest.startOffset) return manifest
  const runs = manifest.runs.filter(({ endOffset }) => endOffset > offset)
  const first = Math.max(
    0,
    manifest.epochs.findLastIndex(([, start]) => start <= offset),
  )
  const epochs = runs.length === 0 ? [] : manifest.epochs.slice(first)
  return { ...manifest, startOffset: offset, endOffset: Math.max(offset, manifest.endOffset), runs, epochs }
}

/** The last run may keep batches beyond its new end, which readers leave out. */
export function endingAt(manifest: Manifest, offset: number): Manifest {
  const runs = manifest.runs
    .filter(({ baseOffset }) => baseOffset < offset)
    .map((run) => (run.endOffset <= offset ? run : { ...run, endOffset: offset, lastFingerprint: null }))
  const epochs = manifest.epochs.filter(([, start]) => start < offset)
  return {
    ...manifest,
    endOffset: offset,
    runs,
    epochs,
    cleanOffset: Math.min(manifest.cleanOffset, offset),
    producersAfter: offset,
  }
}

/** `epochs` are those of the log that the runs come from. */
export function extended(manifest: Manifest, runs: readonly Run[], epochs: EpochStarts): Manifest {
  const from = manifest.endOffset
  const endOffset = runs.at(-1)?.endOffset ?? manifest.endOffset
  const added: EpochStarts = [[epochAt(epochs, from), from], ...epochs.filter(([, start]) => start > from)]
  const later = added.filter(([epoch, start]) => start < endOffset && epoch > epochAt(manifest.epochs, from))
  return { ...manifest, endOffset, runs: [...manifest.runs, ...runs], epochs: [...manifest.epochs, ...later] }
}

/** Puts `runs` in the place of the adjacent runs `old`. */
export function replacing(manifest: Manifest, old: readonly Run[], runs: readonly Run[]): Manifest {
  const at = manifest.runs.findIndex(({ name }) => name === old[0]!.name)
  if (
    old.some(
      ({ name, endOffset }, i) =>
        manifest.runs[at + i]?.name !== name || manifest.runs[at + i]!.endOffset !== endOffset,
    )
  )
    throw new Error('the runs have changed while they were rewritten')
  return { ...manifest, runs: manifest.runs.toSpliced(at, old.length, ...runs) }
}

/**
 * Returns the batch's CRC, which is the same on all replicas. Returns null if the batch lacks the offset, or if
 * compaction has changed it.
 */
export function fingerprintOf(header: DataView, offset: number): number | null {
  const first = batchBaseOffset(header, 0)
  const last = batchLastOffset(header, 0)
  const isUnchanged =
    batchRecordCount(header, 0) === last - first + 1 && (batchAttributes(header, 0) & DELETE_HORIZON) === 0
  return isUnchanged && first <= offset && offset <= last ? batchCrc(header, 0) : null
}

export function epochAt(epochs: EpochStarts, offset: number): number {
  return epochs.findLast(([, start]) => start <= offset)?.[0] ?? -1
}

/** Returns the first offset that both have, but with different leader epochs; null if there is none. */
export function divergenceOf(manifest: Manifest, log: LocalRange): number | null {
  const from = Math.max(
    manifest.startOffset,
    log.localStartOffset,
    manifest.epochs[0]?.[1] ?? 0,
    log.epochs[0]?.[1] ?? 0,
  )
  const to = Math.min(manifest.endOffset, log.endOffset)
  const differs = (offset: number) => epochAt(manifest.epochs, offset) !== epochAt(log.epochs, offset)
  const starts = [from, ...[...manifest.epochs, ...log.epochs].map(([, start]) => start)].filter(
    (start) => start >= from && start < to,
  )
  // Logs that agree on a record agree on all before it, although compaction may have hidden where an epoch began.
  if (starts.length === 0 || !differs(to - 1)) return null
  return Math.min(...starts.filter((start) => starts.every((later) => later < start || differs(later))))
}

/** Returns the offset before which the tier has the log's own records. */
export function confirmedEnd(manifest: Manifest, log: LocalRange): number {
  return divergenceOf(manifest, log) ?? Math.min(manifest.endOffset, log.endOffset)
}

/** Returns the index of the first item that ends after the offset, or their number. */
export function indexAfter(count: number, endOf: (index: number) => number, offset: number): number {
  let low = 0
  let high = count
  while (low < high) {
    const middle = (low + high) >>> 1
    if (endOf(middle) > offset) high = middle
    else low = middle + 1
  }
  return low
}
