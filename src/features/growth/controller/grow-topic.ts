// Decides whether a topic may grow with its keys in order, and announces the growth. Pure.
//
// Invariant: the state comes before the new partitions, in the same batch. So no broker sees a child open early.
// The children of a compacted topic stay hidden until they have caught up with their parents: see key-moves.ts.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { ApiError } from '../../../cluster/controller/commands.ts'
import { addedPartitions } from '../../../cluster/controller/create-partitions.ts'
import type { ControllerState } from '../../../cluster/controller/state.ts'
import { whyReadOnly } from '../../../cluster/controller/state.ts'
import { HIDING } from '../../../cluster/metadata/hidden-partitions.ts'
import type { TopicImage } from '../../../cluster/metadata/topics.ts'
import { additionRecord, growthRecords, storedGrowthOf } from '../metadata/growths.ts'
import type { GrowthRequest } from '../model/calls.ts'
import {
  type Growth,
  type GrowthStep,
  isUnfinished,
  type KeyMove,
  lastStepOf,
  SPENT,
  UNSEALED,
} from '../model/growth.ts'
import { MOVES_MAX } from '../model/key-moves.ts'
import type { Decided } from './obstacles.ts'
import { isCompacted, obstacleInConfigs, obstacleInNodes, refused, unknownTopic } from './obstacles.ts'

type Command = GrowthRequest & { readonly wallMs: number }

/** A command that is repeated after a lost response succeeds again, and changes nothing. */
export function growTopic(state: ControllerState, command: Command): Decided {
  const { image } = state
  const { topic: name, from, to, hash, wallMs, awaitsReconnects, validateOnly } = command
  const topic = image.topics.byName(name)
  if (topic === undefined) return { records: [], result: { error: unknownTopic(name) } }
  const before = storedGrowthOf(image, topic.topicId)
  const isRepeated = before !== null && lastStepOf(before).from === from && lastStepOf(before).to === to
  if (isRepeated && before.hash === hash) return { records: [], result: { error: null } }

  const error = validate(state, topic, command)
  if (error !== null) return { records: [], result: { error } }
  const added = addedPartitions(state, name, to)
  if ('code' in added) return { records: [], result: { error: added } }

  const { topicId } = topic
  const movesKeys = command.isCompacted === true || isCompacted(image.configs.ofTopic(name))
  const step: GrowthStep = {
    from,
    to,
    cuts: new Array<number>(from).fill(UNSEALED),
    ...(movesKeys && { moves: new Array<KeyMove>(from).fill({ phase: 'copying' }) }),
  }
  const growth = growthRecords(image, topicId, { hash, steps: [...(before?.steps ?? []), step] })
  const addition = { from, to, atMs: wallMs, ...(awaitsReconnects && { awaitsReconnects }) }
  const records = movesKeys
    ? [HIDING.record({ topicId }, { shownCount: from, awaitsReconnects }), ...growth, ...added]
    : [...growth, additionRecord(image, topicId, addition), ...added]
  return { records: validateOnly ? [] : records, result: { error: null } }
}

function validate(state: ControllerState, topic: TopicImage, { from, to, hash }: Command): ApiError | null {
  const { image } = state
  const { name, topicId, partitions } = topic
  const invalid = (message: string): ApiError => ({ code: ErrorCode.InvalidPartitions, message })
  const before = storedGrowthOf(image, topicId)
  if (before !== null && !isFinished(before)) return refused(`The last growth of ${name} is not finished.`)
  if (partitions.length !== from) return invalid(`The topic ${name} has ${partitions.length} partitions by now.`)
  if (to <= from || to % from !== 0) return invalid(`Keys stay in order only if ${from} partitions are multiplied.`)

  if (before !== null && before.hash !== hash) return refused(`The keys of ${name} are placed by ${before.hash}.`)
  if ((before?.steps.filter(({ moves }) => moves).length ?? 0) >= MOVES_MAX)
    return refused(`A compacted topic grows at most ${MOVES_MAX} times.`)
  const readOnly = whyReadOnly(state, name)
  if (readOnly !== null) return refused(readOnly)

  const leaderless = partitions.findIndex(({ leader }) => leader < 0)
  if (leaderless >= 0) return refused(`${name}-${leaderless} has no leader, so its children could not open.`)
  return obstacleInConfigs(image.configs.ofTopic(name)) ?? obstacleInNodes(image)
}

/** A child can be a parent only when its copy is complete. */
function isFinished(growth: Growth): boolean {
  const { cuts, moves = [] } = lastStepOf(growth)
  const isCopied = ({ phase }: KeyMove, parent: number) =>
    cuts[parent] === SPENT || phase === 'copied' || phase === 'dropping'
  return !isUnfinished(growth) && moves.every(isCopied)
}
