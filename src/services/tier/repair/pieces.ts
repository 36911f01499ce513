// Chooses the runs that a repaired manifest is made of, from the listed ones and those that only the store has. Pure.
import type { EpochStarts } from '../../../storage/log/tier-state.ts'
import { epochAt, type Manifest, type Run } from '../format/manifest.ts'
import type { Span } from '../partition/tier-writer.ts'
import type { Loss, Scan } from './run-scan.ts'

/** A listed run has a scan only if it is damaged. A piece with neither is a gap. */
export interface Piece extends Span {
  readonly listed?: Run
  readonly scan?: Scan | undefined
}

export function isIntact({ listed, scan }: Piece): boolean {
  return scan === undefined ? listed !== undefined : scan.damage === null
}

export function lossesOf({ baseOffset, endOffset, listed, scan }: Piece): Loss[] {
  if (scan === undefined)
    return listed === undefined ? [{ from: baseOffset, to: endOffset, cause: 'no object has them' }] : []
  return scan.losses
    .map(({ from, to, cause }) => ({ from: Math.max(from, baseOffset), to: Math.min(to, endOffset), cause }))
    .filter(({ from, to }) => from < to)
}

/**
 * Returns adjacent pieces from the manifest's start up to `requiredEnd`, and beyond it for as long as nothing is
 * missing.
 */
export function choosePieces(
  manifest: Manifest,
  candidates: readonly Piece[],
  requiredEnd: number,
): { pieces: Piece[]; epochs: EpochStarts } {
  const ahead = candidates.toSorted((a, b) => b.baseOffset - a.baseOffset)
  const pieces = [] as Piece[]
  const epochs = [...manifest.epochs]
  let covering: Piece[] = []
  for (let at = manifest.startOffset; ; at = pieces.at(-1)!.endOffset) {
    while (ahead.length > 0 && ahead.at(-1)!.baseOffset <= at) covering.push(ahead.pop()!)
    // A leader cannot have uploaded the records of a later epoch, so such a run is of a log that was truncated or lost.
    const fits = ({ listed, scan }: Piece) => listed !== undefined || scan!.leaderEpoch >= epochAt(epochs, at)
    covering = covering.filter((each) => each.endOffset > at && fits(each)).sort(byPreference)
    const [best] = covering
    const end = best?.endOffset ?? requiredEnd
    const next = ahead.findLast(
      (each) => each.baseOffset >= end || (fits(each) && (best === undefined || byPreference(each, best) < 0)),
    )
    // A reader can leave out the end of a run, but not its beginning.
    const baseOffset = best !== undefined && isIntact(best) ? best.baseOffset : at
    const piece = { ...best, baseOffset, endOffset: Math.min(end, next?.baseOffset ?? end) }
    if (at >= requiredEnd && (best === undefined || lossesOf(piece).length > 0)) return { pieces, epochs }
    while (pieces.length > 0 && pieces.at(-1)!.baseOffset >= baseOffset) pieces.pop()
    if (pieces.length > 0) pieces.push({ ...pieces.pop()!, endOffset: baseOffset })
    pieces.push(piece)
    for (const [epoch, start] of best?.scan?.epochs ?? [])
      if (start < piece.endOffset && epoch > (epochs.at(-1)?.[0] ?? -1))
        epochs.push([epoch, epochs.length === 0 ? manifest.startOffset : Math.max(start, at)])
  }
}

/** An intact run comes first, then a listed one, and then that of the later leader. */
function byPreference(a: Piece, b: Piece): number {
  const rankOf = (each: Piece) => (isIntact(each) ? 0 : 2) + (each.listed === undefined ? 1 : 0)
  return rankOf(a) - rankOf(b) || (b.scan?.leaderEpoch ?? 0) - (a.scan?.leaderEpoch ?? 0)
}
