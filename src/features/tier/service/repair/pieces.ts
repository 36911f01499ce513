// Plans what a repaired manifest is made of. The store may have several runs (stored ranges of batches) for the same
// offsets, or none: the manifest lists some, and other leaders and compactions have left others. This module chooses
// one for each offset. survey.ts collects the candidates, and rebuild.ts carries the plan out. It is pure.
//
// Invariant: the chosen pieces follow each other without a gap or an overlap, as a manifest's runs must.
import type { EpochStarts } from '../../../../storage/log/tier-state.ts'
import { assertAdjacent, epochAt, type Manifest, type Run } from '../format/manifest.ts'
import type { Span } from '../partition/tier-writer.ts'
import type { Loss, RunScan } from './run-scan.ts'

/**
 * A piece is a range of offsets together with the run that is to supply its records. Each chosen piece becomes one run
 * of the repaired manifest. There are four kinds:
 *
 *   `listed` only     an intact run of the manifest
 *   both              a run of the manifest that has failed its check, and was scanned for what is left
 *   `scan` only       a run that the manifest does not list, intact or not
 *   neither           a gap, for which the store has no run
 */
export interface Piece extends Span {
  /** The run's entry in the old manifest. */
  readonly listed?: Run
  readonly scan?: RunScan | undefined
}

/** Whether the piece's run can go into the repaired manifest without being rewritten. A gap is not intact. */
export function isIntact({ listed, scan }: Piece): boolean {
  if (scan !== undefined) return scan.damage === null
  return listed !== undefined
}

/** Returns the ranges within the piece whose records are lost. */
export function lossesOf({ baseOffset, endOffset, listed, scan }: Piece): Loss[] {
  if (scan === undefined) {
    const isGap = listed === undefined
    return isGap ? [{ baseOffset, endOffset, cause: 'no object has them' }] : []
  }

  const clippedLosses = scan.losses.map((loss) => ({
    baseOffset: Math.max(loss.baseOffset, baseOffset),
    endOffset: Math.min(loss.endOffset, endOffset),
    cause: loss.cause,
  }))
  return clippedLosses.filter((loss) => loss.baseOffset < loss.endOffset)
}

/**
 * Returns the pieces of the repaired manifest, and its leader epochs. Each candidate is a whole run, and none is a gap.
 *
 * It walks up from the manifest's start. At each offset it takes the best run that has the offset, and stays with that
 * run until it ends or a better one begins. The partition is known to have reached `requiredEnd`, so up to there it
 * also accepts gaps and losses. Beyond that it goes on only while nothing is missing, because a hole there may just be
 * an upload that never finished.
 */
export function choosePieces(
  manifest: Manifest,
  candidates: readonly Piece[],
  requiredEnd: number,
): { pieces: Piece[]; epochs: EpochStarts } {
  const pieces: Piece[] = []
  const epochs = [...manifest.epochs]

  // `upcoming` has the candidates that begin after `offset`, with the nearest last. `covering` has those that contain
  // it.
  const upcoming = candidates.toSorted((left, right) => right.baseOffset - left.baseOffset)
  let covering: Piece[] = []
  let offset = manifest.startOffset

  while (true) {
    const currentEpoch = epochAt(epochs, offset)
    while (upcoming.length > 0 && upcoming.at(-1)!.baseOffset <= offset) covering.push(upcoming.pop()!)
    covering = covering.filter((candidate) => candidate.endOffset > offset && canContinue(candidate, currentEpoch))
    covering.sort(comparePreference)
    const best: Piece | undefined = covering[0]

    // An intact run is reused as it is. Readers can leave out the end of a run but not its beginning, so it is taken
    // from its own base offset. A damaged run is rewritten anyway, and can begin anywhere.
    const baseOffset = best !== undefined && isIntact(best) ? best.baseOffset : offset
    const endOffset = endOfPiece(best, upcoming, currentEpoch, requiredEnd)
    const piece: Piece = { ...best, baseOffset, endOffset }
    if (offset >= requiredEnd && (best === undefined || lossesOf(piece).length > 0)) return { pieces, epochs }

    truncatePieces(pieces, baseOffset)
    pieces.push(piece)
    assertAdjacent(pieces.slice(-2))

    for (const [epoch, epochStart] of best?.scan?.epochs ?? []) {
      const lastEpoch = epochs.at(-1)?.[0] ?? -1
      const isNewEpochOfPiece = epochStart < endOffset && epoch > lastEpoch
      if (!isNewEpochOfPiece) continue

      // The first epoch is extended back to the log start, so that every offset has an epoch.
      const startOffset = epochs.length === 0 ? manifest.startOffset : Math.max(epochStart, offset)
      epochs.push([epoch, startOffset])
    }
    offset = endOffset
  }
}

/**
 * Whether the candidate can continue a log that has reached `currentEpoch`. A leader cannot have uploaded the records
 * of a later epoch than its own. So an unlisted run of an earlier leader belongs to a log that was truncated or lost.
 */
function canContinue({ listed, scan }: Piece, currentEpoch: number): boolean {
  // A candidate is never a gap, so an unlisted one has a scan.
  return listed !== undefined || scan!.leaderEpoch >= currentEpoch
}

/**
 * Returns the offset at which the piece from `best` ends: at the end of that run, or earlier where a better one begins.
 * Without `best` the piece is a gap, which ends at the next usable run, or at `requiredEnd`.
 */
function endOfPiece(
  best: Piece | undefined,
  upcoming: readonly Piece[],
  currentEpoch: number,
  requiredEnd: number,
): number {
  const latestEnd = best?.endOffset ?? requiredEnd
  const isBetter = (candidate: Piece) =>
    canContinue(candidate, currentEpoch) && (best === undefined || comparePreference(candidate, best) < 0)

  // The search goes from the nearest candidate on, and stops at the first that begins too late to matter.
  const successor = upcoming.findLast((candidate) => candidate.baseOffset >= latestEnd || isBetter(candidate))
  return Math.min(latestEnd, successor?.baseOffset ?? latestEnd)
}

/** Drops or shortens the last pieces, so that they end at `endOffset`. */
function truncatePieces(pieces: Piece[], endOffset: number): void {
  while (pieces.length > 0 && pieces.at(-1)!.baseOffset >= endOffset) pieces.pop()

  const lastPiece = pieces.pop()
  if (lastPiece !== undefined) pieces.push({ ...lastPiece, endOffset })
}

/**
 * Orders candidates with the best first. An intact run comes before a damaged one, because it loses no records. Next, a
 * listed run comes before an unlisted one, because a leader has committed it. Last, the later leader's run wins,
 * because its log is the one that survived.
 */
function comparePreference(left: Piece, right: Piece): number {
  if (isIntact(left) !== isIntact(right)) return isIntact(left) ? -1 : 1

  const isLeftListed = left.listed !== undefined
  const isRightListed = right.listed !== undefined
  if (isLeftListed !== isRightListed) return isLeftListed ? -1 : 1

  return (right.scan?.leaderEpoch ?? 0) - (left.scan?.leaderEpoch ?? 0)
}
