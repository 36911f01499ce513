// Defines a partition's manifest, the ways in which it can change, and how it is compared with a replica's log.
//
// The manifest is the one object that says which of a partition's records are in the store. It takes the place of
// Kafka's `__remote_log_metadata` topic, so the store describes itself, and can be restored without its cluster.
// partition/partition-folder.ts reads and writes it. The property names are part of the stored format.
//
// This file is pure, and is used by shards, the tier thread and commands alike. A change returns a new manifest.
//
// Invariant: the runs follow each other without a gap, and cover the offsets from `startOffset` up to `endOffset`. The
// first run may begin before `startOffset`, because the log start offset can lie in the middle of a run.

import { assert } from '../../../../base/lib/assert.ts'
import type { OffsetRange } from '../../../../base/model/damage.ts'
import type { EpochStarts, TieredRun } from '../../../../storage/log/tier-state.ts'

/** Every error about a log that contradicts its tier ends with these words. */
export const SEE_CONFLICTS = 'see "A log and its tier differ" in docs/tiered-storage.md'

/**
 * A run is a range of a partition's batches that is stored as a unit, in `.log` objects and one `.index` object. Those
 * objects never change. It is like Kafka's remote log segment, but runs do not overlap: replicas roll at different
 * offsets, so a new leader uploads only the part of a segment that the tier lacks. Compaction may merge several runs.
 */
export interface Run extends TieredRun {
  /** The name is `<base offset>-<leader epoch>-<random>`. The names of the run's objects begin with it and a dot. */
  readonly name: string
  /**
   * The result of `fingerprintOf` for the run's last offset, so that a replica can compare its log without a download.
   * It is null if that offset has no fingerprint or the run was shortened, and a comparison there is then skipped. It
   * is absent after some repairs, and the batch is then downloaded, as after some repairs.
   */
  readonly lastFingerprint?: number | null
  /** A repair has given up some of the run's records. */
  readonly isPartial?: true
  /** The offsets of those records. It is absent if they are unknown, as after a repair by an earlier release. */
  readonly lostOffsets?: readonly OffsetRange[]
}

/**
 * A manifest describes its topic, so that a restore can create the topic again. A description may also have members
 * with travelling state: see client/admin/travelling-state.ts.
 */
export interface TopicDescription {
  readonly name: string
  readonly partitions: number
  readonly replicationFactor: number
  /** The configs that are set on the topic itself. */
  readonly configs: Readonly<Record<string, string>>
  /**
   * The configs that the topic takes from the broker's settings, and not from the built-in defaults. Without them, a
   * restore into a cluster with a shorter default retention would delete history. Earlier releases did not store them.
   */
  readonly inherited?: Readonly<Record<string, string>>
}

export interface Manifest {
  /** The id of the only topic whose replicas may use this manifest. Only a restore changes it. */
  readonly owner: string
  /** The epoch of the last leader that has written it. Leaders of earlier epochs are fenced. */
  readonly leaderEpoch: number
  /**
   * Each write increases it. A store may derive the etag from the content, so without the counter an old etag could
   * become valid again, and let a delayed write through.
   */
  readonly counter: number
  readonly topic: TopicDescription
  /** The log start offset, as far as a leader has told the store. */
  readonly startOffset: number
  /** The offset after the last record in the tier. The next upload begins here. */
  readonly endOffset: number
  /** The leader epochs of the records, as in Kafka's leader epoch checkpoint. */
  readonly epochs: EpochStarts
  readonly runs: readonly Run[]
  /** Compaction has kept only the last record of each key before this offset. */
  readonly cleanOffset: number
  /**
   * The producer state in a run's index may be used only if the run ends after this offset. After a truncation that
   * state describes removed records. After a restore the cluster may give out the same producer ids again, and new
   * batches would pass for duplicates.
   */
  readonly producersAfter: number
  /** The wall-clock time at which the topic was deleted, or null while it exists. */
  readonly deletedAtMs: number | null
  /**
   * The names of runs that are not in `runs`, but that partition/sweeper.ts must not remove. They may have records that
   * exist nowhere else.
   */
  readonly kept?: readonly string[]
  /** The owner before the last restore. */
  readonly formerOwner?: string
}

/** The part of a replica's log that is on its own disk. */
export interface LocalRange {
  readonly localStartOffset: number
  readonly endOffset: number
  readonly epochs: EpochStarts
}

export function emptyManifest(owner: string, topic: TopicDescription): Manifest {
  return {
    owner,
    leaderEpoch: 0,
    counter: 0,
    topic,
    startOffset: 0,
    endOffset: 0,
    cleanOffset: 0,
    producersAfter: 0,
    epochs: [],
    runs: [],
    deletedAtMs: null,
  }
}

/**
 * Returns the manifest with its start advanced to `offset`, and without the runs that lie wholly before it. The start
 * never moves back here, so a leader with an older start cannot bring deleted records back.
 */
export function startingAt(manifest: Manifest, offset: number): Manifest {
  if (offset <= manifest.startOffset) return manifest

  const runs = manifest.runs.filter((run) => run.endOffset > offset)
  const indexOfStartEpoch = manifest.epochs.findLastIndex(([, epochStart]) => epochStart <= offset)
  const epochs = runs.length === 0 ? [] : manifest.epochs.slice(Math.max(0, indexOfStartEpoch))
  return { ...manifest, startOffset: offset, endOffset: Math.max(offset, manifest.endOffset), runs, epochs }
}

/**
 * Returns the manifest truncated to `offset`. A run that spans the offset only gets a lower `endOffset`. Its objects
 * still have the later batches, and readers leave those out.
 */
export function endingAt(manifest: Manifest, offset: number): Manifest {
  const runs = manifest.runs
    .filter((run) => run.baseOffset < offset)
    .map((run) => (run.endOffset <= offset ? run : { ...run, endOffset: offset, lastFingerprint: null }))
  const epochs = manifest.epochs.filter(([, epochStart]) => epochStart < offset)

  return {
    ...manifest,
    endOffset: offset,
    runs,
    epochs,
    cleanOffset: Math.min(manifest.cleanOffset, offset),
    producersAfter: offset,
  }
}

/**
 * Returns the manifest with `newRuns` appended, which must begin at its end. `logEpochs` are the leader epochs of the
 * log that they were uploaded from. The manifest takes those that the new runs reach and that it does not have yet.
 */
export function extended(manifest: Manifest, newRuns: readonly Run[], logEpochs: EpochStarts): Manifest {
  const oldEndOffset = manifest.endOffset
  const endOffset = newRuns.at(-1)?.endOffset ?? oldEndOffset
  assertAdjacent([...manifest.runs.slice(-1), ...newRuns])

  const epochsFromOldEnd: EpochStarts = [
    [epochAt(logEpochs, oldEndOffset), oldEndOffset],
    ...logEpochs.filter(([, epochStart]) => epochStart > oldEndOffset),
  ]
  const lastListedEpoch = epochAt(manifest.epochs, oldEndOffset)
  const newEpochs = epochsFromOldEnd.filter(([epoch, epochStart]) => epochStart < endOffset && epoch > lastListedEpoch)

  return { ...manifest, endOffset, runs: [...manifest.runs, ...newRuns], epochs: [...manifest.epochs, ...newEpochs] }
}

/**
 * Returns the manifest with `newRuns` in the place of `oldRuns`, which are adjacent and at least one. Throws if
 * retention or a truncation has removed or shortened one of the old runs since the caller read them.
 */
export function replacing(manifest: Manifest, oldRuns: readonly Run[], newRuns: readonly Run[]): Manifest {
  const firstIndex = manifest.runs.findIndex((run) => run.name === oldRuns[0]!.name)
  const areUnchanged = oldRuns.every((oldRun, index) => isSameRun(oldRun, manifest.runs[firstIndex + index]))
  if (!areUnchanged) throw new Error('the runs have changed while they were rewritten')

  const runs = manifest.runs.toSpliced(firstIndex, oldRuns.length, ...newRuns)
  const newRunsWithNeighbours = runs.slice(Math.max(0, firstIndex - 1), firstIndex + newRuns.length + 1)
  assertAdjacent(newRunsWithNeighbours)
  return { ...manifest, runs }
}

/** Replicas evict what a manifest covers, so a gap between its runs would lose records. */
export function assertAdjacent(runs: readonly Pick<Run, 'baseOffset' | 'endOffset'>[]): void {
  for (let i = 1; i < runs.length; i++) {
    const { endOffset } = runs[i - 1]!
    const { baseOffset } = runs[i]!
    assert(baseOffset === endOffset, 'each run begins where the one before it ends', { baseOffset, endOffset })
  }
}

/** The name alone is not enough, because a truncation shortens a run and keeps its name. */
export function isSameRun(run: Run, other: Run | undefined): boolean {
  return other !== undefined && other.name === run.name && other.endOffset === run.endOffset
}

/** Returns the leader epoch of the record at `offset`, or -1 if the offset lies before the first epoch. */
export function epochAt(epochs: EpochStarts, offset: number): number {
  return epochs.findLast(([, epochStart]) => epochStart <= offset)?.[0] ?? -1
}

/**
 * Compares the leader epochs of the offsets that both the tier and the log have. Returns the offset from which they
 * differ up to the last common one, or null if they agree there or have no offset in common.
 *
 * The first difference would be the wrong answer. Compaction can remove the first records of an epoch, so two copies of
 * the same log may disagree about where it began. But logs that agree on a record agree on all before it, so only a
 * difference that lasts to the end is real.
 */
export function divergenceOf(manifest: Manifest, log: LocalRange): number | null {
  const firstTierEpochStart = manifest.epochs[0]?.[1] ?? 0
  const firstLogEpochStart = log.epochs[0]?.[1] ?? 0
  const commonStart = Math.max(manifest.startOffset, log.localStartOffset, firstTierEpochStart, firstLogEpochStart)
  const commonEnd = Math.min(manifest.endOffset, log.endOffset)
  const differsAt = (offset: number) => epochAt(manifest.epochs, offset) !== epochAt(log.epochs, offset)

  // The comparison can change its result only where an epoch begins on either side.
  const epochStarts = [...manifest.epochs, ...log.epochs].map(([, epochStart]) => epochStart)
  const boundaries = [commonStart, ...epochStarts].filter((offset) => offset >= commonStart && offset < commonEnd)
  if (boundaries.length === 0 || !differsAt(commonEnd - 1)) return null

  const differsToTheEnd = (offset: number) => boundaries.every((boundary) => boundary < offset || differsAt(boundary))
  return Math.min(...boundaries.filter(differsToTheEnd))
}

/** Returns the offset before which the tier has this log's own records, judging by the leader epochs. */
export function confirmedEnd(manifest: Manifest, log: LocalRange): number {
  return divergenceOf(manifest, log) ?? Math.min(manifest.endOffset, log.endOffset)
}
