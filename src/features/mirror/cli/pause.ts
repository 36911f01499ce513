// Implements `millrace mirror pause`, which stops the copying of mirror topics and leaves them read-only. It also calls
// off a promotion that is still copying. Without `--topics`, the mirror stops following new topics and ACLs too.
// commands.ts calls it on the command's main thread, and resume.ts undoes it.

import type { Result } from '../../../apps/cli/remote.ts'
import type { ViewedTopic } from '../admin/mirrors.ts'
import { changeOf } from '../model/mirror.ts'
import { namesOf } from '../service/local.ts'
import type { MirrorOperation } from './operation.ts'
import { requirePhase } from './outcome.ts'
import { FOLLOWING_PHASES } from './switching.ts'

export async function pauseMirror(operation: MirrorOperation): Promise<Result> {
  const { source, options } = operation
  const view = await operation.readView()
  const names = namesOf(operation.selectTopics(view, FOLLOWING_PHASES))

  if (!options.dryRun) await pauseTopics(operation, names)
  return { json: { source, topics: names }, text: `paused ${names.length} topics of ${source}` }
}

async function pauseTopics(operation: MirrorOperation, names: readonly string[]): Promise<void> {
  // The link changes first, so that no new mirror topic appears after the existing ones have been paused.
  await operation.storeChanges((view) => ({ links: operation.linkChangesToFollow(view, false) }))
  await operation.storeChanges((view) => {
    const copyingTopics = operation.selectTopics(view, ['mirroring', 'promoting'])
    return { topics: copyingTopics.map((topic) => changeOf(topic, { phase: 'paused' })) }
  })

  const finalView = await operation.waitFor('some leaders still copy', ({ view }) => {
    const pausedTopics = operation.selectTopics(view, ['paused'])
    return namesOf(pausedTopics.filter(hasOutdatedLeader))
  })
  requirePhase(finalView, names, 'paused')
}

/** Tells whether a leader still acts on another version of the state. A partition without a report is not awaited. */
function hasOutdatedLeader({ state, reports }: ViewedTopic): boolean {
  return reports.some((report) => report !== undefined && report.version !== state.version)
}
