// Stores the states that the leaders of parents report: UNSEALED, then SEALED, then the cut, and at last SPENT. Pure.
//
// Invariant: a parent is sealed in the metadata before its cut is taken. So whichever broker leads it later has stopped
// taking strays before it leads.

import type { MetadataRecord } from '../../../base/wire/generated/metadata-records.ts'
import { noChange } from '../../../cluster/controller/partition-change.ts'
import type { ControllerState } from '../../../cluster/controller/state.ts'
import type { MetadataImage } from '../../../cluster/metadata/image.ts'
import { cutRecord, growthOf } from '../metadata/growths.ts'
import { type CutReport, SEALED, SPENT, UNSEALED } from '../model/growth.ts'
import type { Decided } from './obstacles.ts'

/** A report that is out of date is dropped. Its leader repeats a report until the metadata shows it. */
export function reportCuts(
  { image }: ControllerState,
  { reports }: { readonly reports: readonly CutReport[] },
): Decided {
  return { records: reports.flatMap((report) => recordsOf(image, report)), result: { error: null } }
}

function recordsOf(image: MetadataImage, { topicId, from, parent, leaderEpoch, cut }: CutReport): MetadataRecord[] {
  const step = growthOf(image, topicId)?.steps.find((each) => each.from === from)
  const stored = step?.cuts[parent]
  const partition = image.topics.byId(topicId)?.partitions[parent]
  if (stored === undefined || partition?.leaderEpoch !== leaderEpoch || !isNext(stored, cut)) return []
  // The cut of a compacted topic is spent by its move, because groups need it to begin behind the copy.
  if (stored > 0 && step!.moves !== undefined) return []

  const record = cutRecord(topicId, from, parent, cut)
  // A new leader epoch makes the parent's consumers refresh their metadata, so the leaders of classic groups learn of
  // the children. franz-go would otherwise take five minutes.
  return stored === SEALED ? [record, { ...noChange(topicId, parent), leader: partition.leader }] : [record]
}

function isNext(stored: number, cut: number): boolean {
  if (stored === UNSEALED) return cut === SEALED
  return stored === SEALED ? cut >= 0 : stored !== SPENT && cut === SPENT
}
