// Implements `millrace mirror resume`. commands.ts calls it on the command's main thread. What it does to a topic
// depends on the topic's phase:
// - A topic that is `paused` or `promoting` goes back to `mirroring`, so a resume also calls off a promotion.
// - A topic that another cluster's promotion or an interrupted `mirror reverse` has left `fenced` becomes writable.
//   Beside topics that are mirrored, that takes `--topics`.
// - Every topic forgets its findings. A finding is a difference from the source that a leader has noticed, and most
//   findings stop their partition. The leader then compares again, and stops again if the difference is still there.
//
// With `--discard`, the partitions that have findings are emptied first, and are copied anew (discard.ts). If the
// source has created a topic again, all of its partitions are.
//
// The *link* is the stored settings of the mirror as a whole. A resume also makes it follow the source's new topics
// again, unless `--topics` is given or a fence is lifted.

import type { Result } from '../../../apps/cli/remote.ts'
import { InputError } from '../../../apps/cli/terminal.ts'
import type { ViewedTopic } from '../admin/mirrors.ts'
import { changeOf, type MirrorState, type Phase } from '../model/mirror.ts'
import { namesOf } from '../service/local.ts'
import { type DiscardsByTopic, planDiscards } from './discard.ts'
import type { MirrorOperation } from './operation.ts'
import { requirePhase } from './outcome.ts'
import { rewindGroups } from './rewind-groups.ts'
import { FOLLOWING_PHASES } from './switching.ts'
import { waitUntilCopying } from './wait-until-copying.ts'

const RESUMABLE_PHASES: readonly Phase[] = [...FOLLOWING_PHASES, 'fenced']

export async function resumeMirror(operation: MirrorOperation): Promise<Result> {
  const { source, options } = operation
  const view = await operation.readView()
  const mirrorTopics = operation.selectTopics(view, FOLLOWING_PHASES)
  // The end of a pause must not lift the fences of other topics on the way.
  const liftsFences = options.topics !== undefined || mirrorTopics.length === 0
  const fencedTopics = liftsFences ? operation.selectTopics(view, ['fenced']) : []
  const resumedTopics = [...mirrorTopics, ...fencedTopics]
  // A mirror that has no topic yet can still be resumed, so that it follows new topics again.
  if (resumedTopics.length === 0 && operation.selectTopics(view).length > 0) {
    throw new InputError(`no such topic of ${source} can resume: see millrace mirror status`)
  }

  const discards: DiscardsByTopic = options.discard ? await planDiscards(operation, mirrorTopics) : new Map()
  const lines = [
    ...[...discards.values()].flatMap((discard) => discard.lines),
    ...fencedTopics.map(({ name }) => `${name} is writable again`),
    `resumed ${mirrorTopics.length} topics of ${source}`,
  ]
  const result = {
    json: { source, topics: namesOf(resumedTopics), discarded: [...discards.keys()] },
    text: lines.join('\n'),
  }

  // The groups move first, so that nothing is truncated if one of them still has members.
  if (discards.size > 0) {
    const limits = new Map(Array.from(discards, ([name, { stateChange }]) => [name, stateChange.targets]))
    await operation.withCluster((local) => rewindGroups(local, limits, { isDryRun: options.dryRun === true }))
  }
  if (options.dryRun) return result

  await storeResume(operation, resumedTopics, discards)
  let finalView = await operation.waitToLeavePhases(new Set(discards.keys()), ['truncating'])
  if (mirrorTopics.length > 0) finalView = await waitUntilCopying(operation, namesOf(mirrorTopics))
  requirePhase(finalView, namesOf(mirrorTopics), 'mirroring')
  requirePhase(finalView, namesOf(fencedTopics), 'writable')
  return result
}

async function storeResume(
  operation: MirrorOperation,
  topics: readonly ViewedTopic[],
  discards: DiscardsByTopic,
): Promise<void> {
  const fencedNames = namesOf(topics.filter(({ state }) => state.phase === 'fenced'))
  const mirrorNames = namesOf(topics.filter(({ state }) => state.phase !== 'fenced'))

  // If the controller rejects a change as stale, the callback below runs again with a new view. A resume raises the
  // `attempt` of a topic, which then tells which topics are done.
  // Their phase would not tell, because it may be `mirroring` both before and after.
  const attemptsBefore = new Map(topics.map(({ topicId, state }) => [topicId, state.attempt]))
  const isPending = ({ topicId, state }: ViewedTopic) => attemptsBefore.get(topicId) === state.attempt

  await operation.storeChanges((view) => {
    requirePhase(view, mirrorNames, 'mirroring', [...FOLLOWING_PHASES, 'truncating'])
    requirePhase(view, fencedNames, 'writable', ['fenced'])

    const pendingTopics = operation.selectTopics(view, RESUMABLE_PHASES).filter(isPending)
    const topicChanges = pendingTopics.map((topic) => {
      const discard = discards.get(topic.name)
      return changeOf(topic, { ...resumedStateOf(topic.state), ...discard?.stateChange })
    })
    return { topics: topicChanges }
  })

  // A cluster whose fence is lifted is not meant to follow the source, so the link stays as it is.
  if (fencedNames.length > 0) return

  // The link changes last, so that a resume that loses to a promotion does not make the ended mirror follow again.
  await operation.storeChanges((view) => {
    // This view has the changes above, so a topic that is paused or promoting has been changed again.
    requirePhase(view, mirrorNames, 'mirroring', ['truncating'])
    const isFollowing = true
    return { links: operation.linkChangesToFollow(view, isFollowing) }
  })
}

/** The stored findings are cleared here. Leaders forget their own when they see the new `attempt`. */
function resumedStateOf({ phase, attempt }: MirrorState): Partial<MirrorState> {
  return { phase: phase === 'fenced' ? 'writable' : 'mirroring', attempt: attempt + 1, findings: [] }
}
