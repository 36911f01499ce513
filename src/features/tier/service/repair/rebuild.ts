// Carries out the repair that survey.ts has planned for one partition. The plan is a list of pieces, each a range of
// offsets that becomes one run (a stored range of batches) of the new manifest. An intact run is reused. For a damaged
// run or a gap, a new run is written with whatever batches survive.
//
// `millrace tier repair` and `restore` do that in the partition's own folder. `restore --as` writes the result to
// another folder instead, and leaves the original alone.
//
// Invariants:
// - No object is removed or overwritten, except for the manifest. A damaged run stays in the store, and is protected
//   from later sweeps, so a repair never destroys what an operator might still recover.
// - The manifest is written last, and conditionally. So a repair that fails, or races with a leader, changes nothing
//   that readers see.

import { forEachLimited } from '../../../../base/lib/limited.ts'
import { realClock } from '../../../../base/lib/real-env.ts'
import { withRange } from '../../../../base/model/damage.ts'
import {
  batchBaseOffset,
  batchIsControl,
  batchIsTransactional,
  batchLastOffset,
  batchProducerId,
} from '../../../../base/wire/record-batch.ts'
import { emptyBatchAt } from '../../../../base/wire/record-batch-builder.ts'
import { Damaged } from '../format/documents.ts'
import { epochAt, type Manifest, type Run } from '../format/manifest.ts'
import { isAborted } from '../format/run-index.ts'
import { isPage, type ObjectGroup, type PartitionFolder } from '../partition/partition-folder.ts'
import { RunWriter, UNPACED } from '../partition/run-writer.ts'
import type { Span } from '../partition/tier-writer.ts'
import { isIntact, lossesOf, type Piece } from './pieces.ts'
import type { RunScan } from './run-scan.ts'
import type { Survey } from './survey.ts'
import { type ScannedPartition, survivingBatches } from './surviving-batches.ts'

/** More hide more of the store's latency, but each has an object in memory. This was chosen, not measured. */
const RUNS_AT_ONCE = 4
/** A manifest lists no more ranges of lost offsets for a run, so that it stays small. */
const LOST_RANGES_MAX = 100

/** Repairs the partition in its own folder. */
export async function repairPartition(survey: Survey): Promise<void> {
  const { folder } = survey.partition
  const manifest = await writeRuns(survey, folder, async (intactRun) => intactRun)
  await folder.writeManifest(survey.revision, keepingUnlisted(manifest, survey.groups))
}

/** Writes a repaired copy of the partition to `target`, in the same store. `overrides` go into the copy's manifest. */
export async function copyPartition(
  survey: Survey,
  target: PartitionFolder,
  overrides: Partial<Manifest>,
): Promise<void> {
  const groupsByName = new Map(survey.groups.map((group) => [group.name, group]))
  const manifest = await writeRuns(survey, target, (run) => copyRun(run, groupsByName.get(run.name), target))

  // Unlisted runs are not copied, so the copy has none to keep.
  const previous = await target.readManifest()
  await target.writeManifest(previous, { ...manifest, kept: [], ...overrides })
}

/** Returns the manifest with `kept` set to all runs among `groups` that it does not list, so no sweep removes them. */
export function keepingUnlisted(manifest: Manifest, groups: readonly ObjectGroup[]): Manifest {
  const listedNames = new Set(manifest.runs.map((run) => run.name))
  const unlistedRuns = groups.filter((group) => !listedNames.has(group.name) && !isPage(group))
  return { ...manifest, kept: unlistedRuns.map((group) => group.name) }
}

/**
 * Returns the manifest that the repair will write, without writing anything. For a run that has yet to be rewritten,
 * the name, the size and the times are those of the damaged one.
 */
export function planned({ manifest, pieces, groups, needsRepair }: Survey): Manifest {
  // The manifest may be stale or a substitute. The names of the objects then show which leaders it has to fence.
  const leaderEpoch = groups.reduce((latest, group) => Math.max(latest, group.leaderEpoch), manifest.leaderEpoch)
  if (!needsRepair) return { ...manifest, leaderEpoch }

  const lastPiece = pieces.at(-1)
  const endOffset = lastPiece?.endOffset ?? manifest.endOffset

  // A replica takes its producer state from the last run. A rewritten run has none, and an unlisted one may have that
  // of another cluster, so only an intact listed run can be trusted.
  const hasTrustedProducers = lastPiece?.listed !== undefined && isIntact(lastPiece)
  const producersAfter = hasTrustedProducers ? manifest.producersAfter : endOffset

  // The chosen runs may be from before a compaction, so everything counts as dirty again.
  return { ...manifest, leaderEpoch, endOffset, producersAfter, cleanOffset: 0, runs: pieces.map(manifestEntryOf) }
}

function manifestEntryOf({ listed, scan, baseOffset, endOffset }: Piece): Run {
  if (listed !== undefined) {
    return listed.endOffset === endOffset ? listed : { ...listed, endOffset, lastFingerprint: null }
  }

  // A gap is dated as old as can be, so that it does not hold up retention.
  if (scan === undefined) return { name: '', baseOffset, endOffset, bytes: 0, largestTimestamp: -1, writtenMs: 0 }

  const chunks = scan.index?.chunks ?? []
  return {
    name: scan.name,
    baseOffset,
    endOffset,
    bytes: chunks.reduce((sum, chunk) => sum + chunk.length, 0),
    largestTimestamp: Math.max(-1, ...chunks.map((chunk) => chunk.largestTimestamp)),
    // A run of unknown age counts as new, so that retention does not delete it early.
    writtenMs: scan.index?.writtenMs ?? Math.floor(realClock.wallMs()),
  }
}

/**
 * Provides a run in `target` for each piece, and resolves to the manifest that lists them, which is not written yet.
 * `reuseRun` makes an intact run available in `target`.
 */
async function writeRuns(
  survey: Survey,
  target: PartitionFolder,
  reuseRun: (intactRun: Run) => Promise<Run>,
): Promise<Manifest> {
  const manifest = planned(survey)
  const runs: Run[] = []
  await forEachLimited(survey.pieces.entries(), RUNS_AT_ONCE, async ([index, piece]) => {
    if (isIntact(piece)) runs[index] = await reuseRun(manifestEntryOf(piece))
    else runs[index] = await salvage(piece, manifest, survey.partition, target)
  })
  return { ...manifest, runs }
}

/**
 * Copies the objects of an intact run. The copy gets a new name, because the chunk cache and the damage marks rely on
 * names that are unique across partitions. A leader may be using the original, and may remove it at any time.
 */
async function copyRun(run: Run, group: ObjectGroup | undefined, target: PartitionFolder): Promise<Run> {
  const removedError = () => new Error(`${run.name} has been removed during the copy`)
  if (group === undefined) throw removedError()

  const name = target.newName(run.baseOffset, group.leaderEpoch)
  for (const key of group.keys) {
    // Any other key is a temporary file of a directory store.
    const extension = /\.(\d+\.log|index)$/.exec(key)?.[1]
    if (extension === undefined) continue

    const stored = await target.store.get(key)
    if (stored === null) throw removedError()
    await target.store.put(target.keyOf(name, extension), stored.bytes)
  }
  return { ...run, name }
}

/** Writes a new run for a piece that is damaged, or that is a gap. */
async function salvage(
  piece: Piece,
  { leaderEpoch, epochs }: Manifest,
  partition: ScannedPartition,
  target: PartitionFolder,
): Promise<Run> {
  const { baseOffset, endOffset, scan } = piece
  const { crc32c } = partition

  // A gap gets only one empty batch. How much survives of a damaged run is not known in bytes.
  const expectedBytes = scan === undefined ? 0 : Number.POSITIVE_INFINITY
  const name = target.newName(baseOffset, leaderEpoch)
  const writer = new RunWriter(target, name, { crc32c, pace: UNPACED }, expectedBytes)
  if (scan !== undefined) await copySurvivingBatches(scan, piece, partition, writer)

  // A consumer whose position lies in the lost offsets needs a batch that moves it to the run's end.
  if (writer.endOffset < endOffset) {
    const lastOffset = endOffset - 1
    const epoch = Math.max(0, epochAt(epochs, lastOffset))
    await writer.add(emptyBatchAt(lastOffset, epoch, crc32c))
  }

  const { writtenMs } = manifestEntryOf(piece)
  const run = await writer.finish({ baseOffset, endOffset, writtenMs }, { aborted: [], producers: [] })
  return { ...run, ...incompletenessOf(piece) }
}

function incompletenessOf(piece: Piece): Pick<Run, 'isPartial' | 'lostOffsets'> {
  const { isPartial, lostOffsets: earlier } = piece.listed ?? {}
  const losses = lossesOf(piece).map(({ baseOffset: from, endOffset: to }) => ({ from, to }))
  if (!isPartial && losses.length === 0) return {}

  const lostOffsets = losses.reduce(withRange, earlier ?? [])
  const areKnown = (!isPartial || earlier !== undefined) && lostOffsets.length <= LOST_RANGES_MAX
  return { isPartial: true, ...(areKnown && { lostOffsets }) }
}

/**
 * Adds the scanned run's intact batches within `span` to `writer`. Aborted records are left out instead of being listed
 * in the new index, because their markers may be lost, and a consumer needs the marker to see where an abort ends.
 */
async function copySurvivingBatches(
  scan: RunScan,
  span: Span,
  partition: ScannedPartition,
  writer: RunWriter,
): Promise<void> {
  const hidden = { aborted: scan.hiddenTransactions }
  let intactBatchCount = 0

  for await (const batchOrDamage of survivingBatches(scan, scan.index, partition)) {
    if (batchOrDamage instanceof Damaged) continue
    intactBatchCount++

    const { batch, view } = batchOrDamage
    const lastOffset = batchLastOffset(view, 0)
    const isInSpan = lastOffset >= span.baseOffset && lastOffset < span.endOffset
    const hasTransactionalRecords = batchIsTransactional(view, 0) && !batchIsControl(view, 0)
    const isHidden = hasTransactionalRecords && isAborted(hidden, batchProducerId(view, 0), batchBaseOffset(view, 0))
    if (isInSpan && !isHidden) await writer.add(batch)
  }

  // The operator has agreed only to the losses that the survey found.
  if (intactBatchCount !== scan.intactBatchCount) throw new Error(`${scan.name} has changed since it was verified`)
}
