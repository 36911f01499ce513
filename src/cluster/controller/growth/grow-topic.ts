// Decides whether a topic may grow with its keys in order, and announces the growth. Pure.
//
// Invariant: the state comes before the new partitions, in the same batch. So no broker sees a child open early.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import { FLUSHING, isUnfinished, lastStepOf } from '../../../base/model/growth.ts'
import { isReadOnly, readOnlyMessage } from '../../../base/model/mirror.ts'
import { additionRecord, growthOf, growthRecords } from '../../metadata/growths.ts'
import { mirrorStateOf } from '../../metadata/mirrors.ts'
import type { TopicImage } from '../../metadata/topics.ts'
import type { ApiError, CommandOf, ResultOf } from '../commands.ts'
import { addedPartitions } from '../create-partitions.ts'
import type { ControllerState, Outcome } from '../state.ts'
import { obstacleInConfigs, obstacleInNodes, refused, unknownTopic } from './obstacles.ts'

type Command = CommandOf<'grow-topic'>

/** A command that is repeated after a lost response succeeds again, and changes nothing. */
export function growTopic(state: ControllerState, command: Command): Outcome<ResultOf<'grow-topic'>> {
  const { image } = state
  const { topic: name, from, to, hash, wallMs, awaitsReconnects, validateOnly } = command
  const topic = image.topics.byName(name)
  if (topic === undefined) return { records: [], result: { error: unknownTopic(name) } }
  const before = growthOf(image, topic.topicId)
  const isRepeated = before !== null && lastStepOf(before).from === from && lastStepOf(before).to === to
  if (isRepeated && before.hash === hash) return { records: [], result: { error: null } }

  const error = validate(state, topic, command)
  if (error !== null) return { records: [], result: { error } }
  const added = addedPartitions(state, name, to)
  if ('code' in added) return { records: [], result: { error: added } }

  const steps = [...(before?.steps ?? []), { from, to, cuts: new Array<number>(from).fill(FLUSHING) }]
  const records = [
    ...growthRecords(image, topic.topicId, { hash, steps }),
    additionRecord(image, topic.topicId, { from, to, atMs: wallMs, ...(awaitsReconnects && { awaitsReconnects }) }),
    ...added,
  ]
  return { records: validateOnly ? [] : records, result: { error: null } }
}

function validate({ image }: ControllerState, topic: TopicImage, { from, to, hash }: Command): ApiError | null {
  const { name, topicId, partitions } = topic
  const invalid = (message: string): ApiError => ({ code: ErrorCode.InvalidPartitions, message })
  if (partitions.length !== from) return invalid(`The topic ${name} has ${partitions.length} partitions by now.`)
  if (to <= from || to % from !== 0) return invalid(`Keys stay in order only if ${from} partitions are multiplied.`)

  const before = growthOf(image, topicId)
  if (before !== null && isUnfinished(before)) return refused(`The last growth of ${name} is not finished.`)
  if (before !== null && before.hash !== hash) return refused(`The keys of ${name} are placed by ${before.hash}.`)
  const mirror = mirrorStateOf(image, name)
  if (isReadOnly(mirror)) return refused(readOnlyMessage(name, mirror))

  const leaderless = partitions.findIndex(({ leader }) => leader < 0)
  if (leaderless >= 0) return refused(`${name}-${leaderless} has no leader, so its children could not open.`)
  return obstacleInConfigs(image.configs.ofTopic(name)) ?? obstacleInNodes(image)
}
