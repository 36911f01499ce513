// Decides what becomes of a mirror topic's growth when its source's partitions or cuts change. Pure.

import type { MetadataRecord } from '../../../base/wire/generated/metadata-records.ts'
import type { ApiError } from '../../../cluster/controller/commands.ts'
import type { ArrivingTopic } from '../../../cluster/controller/state.ts'
import type { MetadataImage } from '../../../cluster/metadata/image.ts'
import { additionRecord, forgettingRecords, growthOf, growthRecords } from '../metadata/growths.ts'
import type { Growth } from '../model/growth.ts'
import { type GrowthStep, isWellFormed, SPENT } from '../model/growth.ts'
import { inherited } from '../model/key-moves.ts'
import { obstacleInNodes, refused } from './obstacles.ts'

export function mirroredGrowthRecords(
  image: MetadataImage,
  { topicId, partitionCount, oldCount, wallMs, states }: ArrivingTopic,
): MetadataRecord[] | ApiError {
  const { growth }: { readonly growth?: Growth } = states
  const before = growthOf(image, topicId)
  const isExtended = oldCount !== null && partitionCount > oldCount
  if (growth === undefined) {
    return before !== null && isExtended ? refused('The topic has grown, and gets partitions only with a growth.') : []
  }
  if (growth.steps.length === 0) return before === null ? [] : forgettingRecords(image, topicId, before.hash)
  if (!isWellFormed(growth, partitionCount)) return refused("The source's growth does not fit its partitions.")

  const obstacle = obstacleInNodes(image)
  if (obstacle !== null) return refused(`The topic has grown in the source. ${obstacle.message}`)
  const steps = growth.steps.map((step, i) => withOwnMoves(step, before?.steps[i]))
  const records = growthRecords(image, topicId, { ...growth, steps })
  if (isExtended) records.push(additionRecord(image, topicId, { from: oldCount, to: partitionCount, atMs: wallMs }))
  return records
}

/** A mirror's parents may have keys that the source has dropped long ago, so the mirror moves them by itself. */
function withOwnMoves(step: GrowthStep, own: GrowthStep | undefined): GrowthStep {
  const { from, to, cuts, moves } = step
  if (moves === undefined) return step
  if (own?.from === from && own.to === to) return own
  return inherited({
    ...step,
    cuts: cuts.map((cut, parent) => (cut === SPENT ? (moves[parent]!.formerCut ?? cut) : cut)),
  })
}
