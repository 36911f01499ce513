// Carries out the plan of a survey: in the partition's own folder, or as a copy in another.
//
// Invariant: it removes and replaces no object but the manifest. What is left of a damaged run goes into a new one, and
// the old one is kept.
import { forEachLimited } from '../../../base/lib/limited.ts'
import { realClock } from '../../../base/lib/real-env.ts'
import {
  batchBaseOffset,
  batchIsControl,
  batchIsTransactional,
  batchLastOffset,
  batchProducerId,
} from '../../../base/wire/record-batch.ts'
import { emptyBatchAt } from '../../../base/wire/record-batch-builder.ts'
import { Damaged } from '../format/documents.ts'
import { epochAt, type Manifest, type Run } from '../format/manifest.ts'
import { isAborted } from '../format/run-index.ts'
import type { ManifestObject, Named } from '../partition/manifest-object.ts'
import { RunWriter, UNPACED } from '../partition/run-writer.ts'
import { isIntact, lossesOf, type Piece } from './pieces.ts'
import { batchesLeft } from './run-scan.ts'
import type { Survey } from './survey.ts'

const AT_ONCE = 4

export async function repairPartition(survey: Survey): Promise<void> {
  const { source, before, objects } = survey
  const manifest = await rebuilt(survey, source.object, async (run) => run)
  await source.object.write(before, keepingAll(manifest, objects))
}

/** `changes` go into the copy's manifest. */
export async function copyPartition(survey: Survey, target: ManifestObject, changes: Partial<Manifest>): Promise<void> {
  const objects = new Map(survey.objects.map((each) => [each.name, each]))
  const manifest = await rebuilt(survey, target, async (run) => {
    const removed = (): never => {
      throw new Error(`${run.name} has been removed during the copy`)
    }
    const { keys, leaderEpoch } = objects.get(run.name) ?? removed()
    const name = target.newName(run.baseOffset, leaderEpoch)
    for (const key of keys) {
      const [, extension] = /\.(\d+\.log|index)$/.exec(key) ?? []
      if (extension === undefined) continue
      const { bytes } = (await target.store.get(key)) ?? removed()
      await target.store.put(target.keyOf(name, extension), bytes)
    }
    return { ...run, name }
  })
  await target.write(await target.read(), { ...manifest, kept: [], ...changes })
}

/** Returns the manifest with every run kept that it does not list. */
export function keepingAll(manifest: Manifest, objects: readonly Named[]): Manifest {
  const listed = new Set(manifest.runs.map(({ name }) => name))
  return {
    ...manifest,
    kept: objects.flatMap(({ name, keys }) => (listed.has(name) || keys[0]!.endsWith('.page') ? [] : name)),
  }
}

/**
 * Returns the manifest that the repair will write. A run that it has yet to write has the size and the dates of the
 * damaged one.
 */
export function planned({ manifest, pieces, objects, needsRepair }: Survey): Manifest {
  const leaderEpoch = objects.reduce((last, each) => Math.max(last, each.leaderEpoch), manifest.leaderEpoch)
  if (!needsRepair) return { ...manifest, leaderEpoch }
  const last = pieces.at(-1)
  const endOffset = last?.endOffset ?? manifest.endOffset
  // Only a listed run is known to have the producers of this cluster.
  const producersAfter = last?.listed !== undefined && isIntact(last) ? manifest.producersAfter : endOffset
  return { ...manifest, leaderEpoch, endOffset, producersAfter, cleanOffset: 0, runs: pieces.map(runOf) }
}

function runOf({ listed, scan, baseOffset, endOffset }: Piece): Run {
  if (listed !== undefined)
    return listed.endOffset === endOffset ? listed : { ...listed, endOffset, lastFingerprint: null }
  const chunks = scan?.index?.chunks ?? []
  return {
    name: scan?.name ?? '',
    baseOffset,
    endOffset,
    bytes: chunks.reduce((sum, { length }) => sum + length, 0),
    largestTimestamp: Math.max(-1, ...chunks.map((each) => each.largestTimestamp)),
    // A gap must not hold up retention.
    writtenMs: scan === undefined ? 0 : (scan.index?.writtenMs ?? Math.floor(realClock.wallMs())),
  }
}

async function rebuilt(survey: Survey, target: ManifestObject, take: (intact: Run) => Promise<Run>): Promise<Manifest> {
  const manifest = planned(survey)
  const runs = [] as Run[]
  await forEachLimited(survey.pieces.entries(), AT_ONCE, async ([i, piece]) => {
    runs[i] = await (isIntact(piece) ? take(runOf(piece)) : salvage(piece, manifest, survey, target))
  })
  return { ...manifest, runs }
}

/** The new run has no aborted records, because their markers may be lost. */
async function salvage(
  piece: Piece,
  { leaderEpoch, epochs }: Manifest,
  { source }: Survey,
  target: ManifestObject,
): Promise<Run> {
  const { baseOffset, endOffset, scan, listed } = piece
  const { crc32c } = source
  const writer = new RunWriter(
    target,
    target.newName(baseOffset, leaderEpoch),
    { crc32c, pace: UNPACED },
    scan === undefined ? 0 : Number.POSITIVE_INFINITY,
  )
  let batches = 0
  for await (const item of scan === undefined ? [] : batchesLeft(scan, scan.index, source)) {
    if (item instanceof Damaged) continue
    batches++
    const { batch, view } = item
    const last = batchLastOffset(item.view, 0)
    const isHidden =
      batchIsTransactional(view, 0) &&
      !batchIsControl(view, 0) &&
      isAborted({ aborted: scan!.hidden }, batchProducerId(view, 0), batchBaseOffset(view, 0))
    if (!isHidden && last >= baseOffset && last < endOffset) await writer.add(batch)
  }
  if (scan !== undefined && batches !== scan.batches) throw new Error(`${scan.name} has changed since it was verified`)
  // A reader in a gap needs a batch that takes it on.
  if (writer.endOffset < endOffset)
    await writer.add(emptyBatchAt(endOffset - 1, Math.max(0, epochAt(epochs, endOffset - 1)), crc32c))
  const run = await writer.finish(
    { baseOffset, endOffset, writtenMs: runOf(piece).writtenMs },
    { aborted: [], producers: [] },
  )
  return lossesOf(piece).length > 0 || listed?.isPartial ? { ...run, isPartial: true } : run
}
