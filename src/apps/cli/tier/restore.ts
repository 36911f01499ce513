// `millrace tier restore`: chooses the folders and the state, and makes sure that no running cluster loses them.

import { topicsOf } from '../../../client/admin/topics.ts'
import { restoreState } from '../../../services/backup/restore-state.ts'
import { Sealer } from '../../../services/backup/sealed-keys.ts'
import type { Session } from '../../../services/backup/session.ts'
import { versionCount } from '../../../services/registry/state/restoring.ts'
import { type NamedState, newestOfEach } from '../../../services/tier/cluster/saved-states.ts'
import type { Folder } from '../../../services/tier/folders.ts'
import { probeConditions } from '../../../services/tier/stores/probe.ts'
import type { Result } from '../remote.ts'
import { InputError } from '../terminal.ts'
import { requireSameStore, requireUnused } from './guards.ts'
import { type OpenedStore, requireChoice, type TierOptions, withStore } from './opened-store.ts'
import { restoreFolder } from './restore-folder.ts'

const IN_A_DRILL =
  'For a drill, restore a copy of the store, or one topic with --as. To fence that cluster, add --force'

export function restore(options: TierOptions, session: Session): Promise<Result> {
  requireChoice(options, 'restore')
  if (!options.all && (options.state ?? options.skip) !== undefined)
    throw new InputError('--state and --skip go with --all')
  return withStore(options, async (opened) => {
    const { found, report, store, url, settings } = opened
    const restoring = {
      ...session,
      report,
      isDryRun: options.dryRun ?? false,
      replicationFactor: options.replicationFactor,
    }
    await requireSameStore(opened, session.cluster)
    const own = new Set<string>((await topicsOf(session.client, null)).map(({ topicId }) => topicId))
    const { chosen, state } = choose(opened, own)
    const taken = options.force || options.as !== undefined ? [] : chosen.filter(({ owner }) => !own.has(owner))
    await requireUnused(taken, opened, IN_A_DRILL)
    if (!options.dryRun) await probeConditions(store, url)

    const json: object[] = []
    const restoreRecords = async () => {
      // A topic may have been deleted since the state was saved.
      const deleted = found.filter(({ deletedAtMs, owner }) => deletedAtMs !== null && state?.topicIds.includes(owner))
      const outcomes = new Map([...deleted, ...chosen].map(({ topic }) => [topic.name, false]))
      for (const folder of chosen) {
        try {
          if (chosen.some((other) => other !== folder && other.topic.name === folder.topic.name))
            throw new Error('another folder has a topic of this name: choose one with --folder')
          json.push(await restoreFolder(folder, taken.includes(folder), opened, restoring))
          outcomes.set(folder.topic.name, true)
        } catch (error) {
          report.errors.push(`${folder.name}: ${(error as Error).message}`)
        }
      }
      return outcomes
    }
    if (state === undefined) await restoreRecords()
    else {
      report.done.push(
        `the state is that of the cluster ${state.clusterId} at ${new Date(state.savedAtMs).toISOString()}`,
      )
      await restoreState(
        state,
        { skip: options.skip ?? [], sealer: Sealer.of(settings['millrace.state.secret']), restoreRecords },
        restoring,
      )
    }
    if (json.length > 0)
      report.done.push('retention and compaction of restored topics are paused until `millrace tier resume`')
    return json
  })
}

/** `own` has the topic ids of the cluster that is restored into. */
function choose(
  { options, found, states, damages, report }: OpenedStore,
  own: ReadonlySet<string>,
): { chosen: Folder[]; state?: NamedState | undefined } {
  // An interrupted restore has handed some folders over already.
  const owns = ({ topicIds }: NamedState, { owner, manifests }: Folder) =>
    topicIds.includes((own.has(owner) && manifests.get(0)?.formerOwner) || owner)
  const foreign = newestOfEach(states).filter(({ topicIds }) => !topicIds.some((id) => own.has(id)))
  const chosen = found.filter(({ deletedAtMs }) => !options.all || deletedAtMs === null)
  const related = foreign.filter((state) => chosen.length === 0 || chosen.some((folder) => owns(state, folder)))
  if (!options.all) {
    if (related.some(({ schemas }) => versionCount(schemas?.records ?? []) > 0))
      report.warnings.push(
        "only --all restores the old cluster's schemas. Without them, records may be read under other schemas that have their ids",
      )
    return { chosen }
  }
  if (options.state !== undefined) {
    const state = states.find(({ name }) => name === options.state)
    if (state === undefined) throw new Error(`the store has no state ${options.state}: see \`millrace state list\``)
    const others = foreign.filter((other) => newestOfEach([state, other]).length === 2)
    return { state, chosen: chosen.filter((folder) => !others.some((other) => owns(other, folder))) }
  }
  if (related.length > 1)
    throw new Error(
      `the store has the states of ${related.length} clusters: see \`millrace state list\`, and choose one with --state`,
    )
  if (related.length + chosen.length === 0)
    throw new Error('the store has no topic to restore: see `millrace tier list`')
  report.errors.push(...damages.map((damage) => `${damage}, and may have been the newest state`))
  if (related.length === 0 && chosen.some(({ owner }) => !own.has(owner)))
    report.warnings.push(
      "the store has no state of these topics' cluster: schemas, committed offsets, ACLs, quotas and users are not restored",
    )
  return { chosen, state: related[0] }
}
