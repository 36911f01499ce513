// Decides what an operator may change in a topic that has grown, and takes over the state of a restored one. Pure.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { KeyHash } from '../../../base/model/key-hashes.ts'
import type { MetadataRecord } from '../../../base/wire/generated/metadata-records.ts'
import type { ApiError } from '../../../cluster/controller/commands.ts'
import { Room } from '../../../cluster/controller/limits/room.ts'
import type { ControllerState } from '../../../cluster/controller/state.ts'
import { whyReadOnly } from '../../../cluster/controller/state.ts'
import type { MetadataImage } from '../../../cluster/metadata/image.ts'
import type { TopicImage } from '../../../cluster/metadata/topics.ts'
import { forgettingRecords, growthRecords, releasedGroups, releaseRecord, storedGrowthOf } from '../metadata/growths.ts'
import { type Growth, isWellFormed, lastStepOf } from '../model/growth.ts'
import { inherited, willMoveKeys } from '../model/key-moves.ts'
import type { Decided } from './obstacles.ts'
import { obstacleInNodes, refused, unknownTopic } from './obstacles.ts'

/** These keep the metadata of one topic below a megabyte or two. */
const RELEASED_GROUPS_MAX = 1000
const GROUP_ID_CHARACTERS_MAX = 1000

export type GrowthChange =
  | { readonly type: 'hash'; readonly hash: KeyHash }
  | { readonly type: 'release' | 'hold'; readonly group: string }
  | { readonly type: 'forget' }
  | { readonly type: 'restore'; readonly growth: Growth }

export function alterGrowth(
  state: ControllerState,
  { topic: name, change }: { readonly topic: string; readonly change: GrowthChange },
): Decided {
  const topic = state.image.topics.byName(name)
  const decided = topic === undefined ? unknownTopic(name) : decide(state, topic, change)
  const error = 'code' in decided ? decided : new Room(state).take(decided)
  return { records: 'code' in decided || error !== null ? [] : decided, result: { error } }
}

function decide(state: ControllerState, topic: TopicImage, change: GrowthChange): MetadataRecord[] | ApiError {
  const { image } = state
  const { name, topicId } = topic
  if (change.type === 'restore') return restore(image, topic, change.growth)
  const growth = storedGrowthOf(image, topicId)
  if (growth === null) return { code: ErrorCode.InvalidRequest, message: `The topic ${name} has no growth.` }
  if (change.type === 'hash' || change.type === 'forget') {
    if (whyReadOnly(state, name) !== null)
      return refused(`The topic ${name} is a mirror, and its growth follows the source.`)
    if (willMoveKeys(growth))
      return refused(`The keys of ${name} are still moving to their new partitions: see \`millrace topic describe\`.`)
  }

  switch (change.type) {
    case 'hash':
      // A mirror or a restore may repeat a move. With another hash it would drop keys that no child has a copy of.
      if (change.hash !== growth.hash && growth.steps.some(({ moves }) => moves !== undefined))
        return refused(`The records of ${name} were moved by ${growth.hash}, so another hash would split its keys.`)
      return growthRecords(image, topicId, { ...growth, hash: change.hash })
    case 'forget':
      return forgettingRecords(image, topicId, growth.hash)
    case 'hold':
      return validateGroup(change.group) ?? [releaseRecord(topicId, change.group, 0)]
    case 'release': {
      const others = releasedGroups(image, topicId).filter(({ group }) => group !== change.group)
      if (others.length >= RELEASED_GROUPS_MAX) return refused(`${others.length} groups are released already.`)
      return validateGroup(change.group) ?? [releaseRecord(topicId, change.group, lastStepOf(growth).to)]
    }
  }
}

function validateGroup(group: string): ApiError | null {
  if (group.length > 0 && group.length <= GROUP_ID_CHARACTERS_MAX) return null
  return {
    code: ErrorCode.InvalidGroupId,
    message: `The group id must have 1 to ${GROUP_ID_CHARACTERS_MAX} characters.`,
  }
}

/** A topic that has the state already keeps its own, which may be further along. */
function restore(image: MetadataImage, topic: TopicImage, growth: Growth): MetadataRecord[] | ApiError {
  const { name, topicId, partitions } = topic
  if (!isWellFormed(growth, partitions.length)) {
    return { code: ErrorCode.InvalidRequest, message: `The growth does not fit the partitions of ${name}.` }
  }
  if (storedGrowthOf(image, topicId) !== null) return []
  return obstacleInNodes(image) ?? growthRecords(image, topicId, { ...growth, steps: growth.steps.map(inherited) })
}
