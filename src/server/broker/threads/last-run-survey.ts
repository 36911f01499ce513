// Has the shards of a log directory survey the files of its last run: see storage/shard-storage/recovery/survey.ts.
//
// Thread: control.

import type { Slot } from '../../../storage/journal/checkpoint.ts'
import { heirsOf, type JournalSurvey, type Survey } from '../../../storage/shard-storage/recovery/survey.ts'

/** Both resolve to null if the directory has failed. */
export interface SurveyingShard {
  surveyCheckpoints(): Promise<readonly Slot[] | null>
  surveyJournals(slots: readonly Slot[]): Promise<readonly JournalSurvey[] | null>
}

/** Resolves to null if each shard must read everything itself: it is the only one, or the directory has failed. */
export async function surveyLastRun(
  shards: readonly number[],
  shardOf: (index: number) => SurveyingShard,
): Promise<Survey | null> {
  const slots = shards.length > 1 ? await shardOf(shards[0]!).surveyCheckpoints() : null
  if (slots === null) return null
  const ownSlots = (shard: number) =>
    slots.filter((_, position) => heirsOf(position, slots.length, shards)[0] === shard)
  const found = await Promise.all(shards.map((shard) => shardOf(shard).surveyJournals(ownSlots(shard))))
  return found.includes(null) ? null : { slots, journals: found.flatMap((journals) => journals!) }
}
