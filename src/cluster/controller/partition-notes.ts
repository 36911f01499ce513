// Stores that a leader has given up or deleted records of a partition. Pure.
import { ACCEPTED_LOSS } from '../metadata/accepted-losses.ts'
import { MISSED_DELETION } from '../metadata/missed-deletions.ts'
import type { CommandOf } from './commands.ts'
import type { ControllerState, Outcome } from './state.ts'

/** The time only rises, so that a reader notices each loss whatever the brokers' clocks say. */
export function noteLoss(
  { image }: ControllerState,
  { topic, partition, wallMs }: CommandOf<'note-loss'>,
): Outcome<null> {
  const found = image.topics.byName(topic)
  if (found?.partitions[partition] === undefined) return { records: [], result: null }
  const key = { topicId: found.topicId, partition }
  const acceptedMs = Math.max(Math.floor(wallMs), (ACCEPTED_LOSS.get(image, key) ?? 0) + 1)
  return { records: [ACCEPTED_LOSS.record(key, Math.min(acceptedMs, Number.MAX_SAFE_INTEGER))], result: null }
}

/** The calls of two leaders, or of one, may overtake each other. */
export function noteDeletion(
  { image }: ControllerState,
  { topicId, partition, leaderEpoch, offset }: CommandOf<'note-deletion'>,
): Outcome<null> {
  const key = { topicId, partition }
  const [storedEpoch = -1, storedOffset = -1] = MISSED_DELETION.get(image, key) ?? []
  const isLater = leaderEpoch > storedEpoch || (leaderEpoch === storedEpoch && offset > storedOffset)
  const exists = image.topics.byId(topicId)?.partitions[partition] !== undefined
  return { records: exists && isLater ? [MISSED_DELETION.record(key, [leaderEpoch, offset])] : [], result: null }
}
