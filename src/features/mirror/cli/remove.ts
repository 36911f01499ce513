// Implements `millrace mirror remove`, which deletes the link of a finished mirror. The link is the mirror's set of
// options in the metadata log. No topic, group or ACL is deleted. commands.ts calls this file on the command's main
// thread.
//
// Invariant: a link is removed only when none of its topics is read-only. Such a topic would be left without a mirror
// that copies it or can make it writable.

import type { Result } from '../../../apps/cli/remote.ts'
import { InputError } from '../../../apps/cli/terminal.ts'
import { someOf } from '../../../services/transfer/report.ts'
import type { MirrorView } from '../admin/mirrors.ts'
import { isReadOnly } from '../model/mirror.ts'
import { namesOf } from '../service/local.ts'
import { topicsWithDueFence } from '../service/source-fence.ts'
import type { MirrorOperation } from './operation.ts'

export async function removeMirror(operation: MirrorOperation): Promise<Result> {
  const { source, options } = operation
  const view = await operation.readView()
  operation.requireLink(view)
  requireNoReadOnlyTopics(operation, view)

  if (!options.dryRun) await removeLink(operation)
  const unfencedNames = namesOf(topicsWithDueFence(view, source))
  const warnings = unfencedNames.length > 0 ? [`these will not be fenced in ${source}: ${someOf(unfencedNames)}`] : []
  return { json: { source }, text: `removed the mirror ${source}`, warnings }
}

async function removeLink(operation: MirrorOperation): Promise<void> {
  await operation.storeChanges((view) => {
    // The mirror may have created a topic since the first check. The controller checks this too, which closes the race.
    requireNoReadOnlyTopics(operation, view)

    const link = operation.findLink(view)
    return { removedLinks: link === undefined ? [] : [{ name: link.name, version: link.version }] }
  })

  // This waits only for the broker that the command is connected to. The text is the message for a timeout.
  await operation.waitFor('the mirror is removed, and a broker still shows it', ({ view }) => {
    const link = operation.findLink(view)
    return link === undefined ? [] : [link.name]
  })
}

function requireNoReadOnlyTopics(operation: MirrorOperation, view: MirrorView): void {
  const readOnlyTopics = operation.selectTopics(view).filter(({ state }) => isReadOnly(state))
  if (readOnlyTopics.length === 0) return
  if (readOnlyTopics.every(({ state }) => state.phase === 'fenced')) {
    throw new InputError(
      `these are fenced: ${someOf(namesOf(readOnlyTopics))}. Delete them, or lift the fence with resume`,
    )
  }

  throw new InputError(
    `these still mirror ${operation.source}: ${someOf(namesOf(readOnlyTopics))}. Keep them with promote or failover, or pause the mirror and delete them`,
  )
}
