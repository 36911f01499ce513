// `millrace mirror remove`: forgets a mirror whose topics are all promoted or deleted. It deletes no topic.

import { isReadOnly } from '../../../base/model/mirror.ts'
import type { MirrorView } from '../../../client/admin/mirrors.ts'
import { someOf } from '../../../services/backup/state.ts'
import { namesOf } from '../../../services/mirror/local.ts'
import type { Result } from '../remote.ts'
import { InputError } from '../terminal.ts'
import type { MirrorOperation } from './operation.ts'

export async function removeMirror(operation: MirrorOperation): Promise<Result> {
  const { name, options } = operation
  const view = await operation.view()
  operation.linkIn(view)
  requireNoMirrorTopics(operation, view)

  const result = { json: { source: name }, text: `removed the mirror ${name}` }
  if (options.dryRun) return result

  const linksIn = ({ links }: MirrorView) => links.filter((link) => link.name === name)
  await operation.change((now) => {
    requireNoMirrorTopics(operation, now)
    return { removedLinks: linksIn(now).map(({ version }) => ({ name, version })) }
  })
  await operation.wait('the mirror is removed, and a broker still shows it', ({ view }) => namesOf(linksIn(view)))
  return result
}

function requireNoMirrorTopics(operation: MirrorOperation, view: MirrorView): void {
  const names = namesOf(operation.chosen(view).filter(({ state }) => isReadOnly(state)))
  if (names.length > 0)
    throw new InputError(
      `these still mirror ${operation.name}: ${someOf(names)}. Keep them with promote or failover, or pause the mirror and delete them`,
    )
}
