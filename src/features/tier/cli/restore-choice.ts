// Chooses which folders and which saved state `millrace tier restore` brings back. A folder has the objects of one
// tiered topic, and a state has all that a cluster needs beside its records. restore.ts calls this file before it
// changes anything. It does no I/O, but adds warnings and errors to the report.
//
// A store can have the states of several clusters: the lost one, the new one that has begun to save its own, and others
// that share the store. The cluster id cannot tell them apart, because new disks may be formatted with the old id.
// Topic ids can, since they are never reused. So a state belongs to the cluster that has one of its topic ids, and a
// folder belongs to the state that lists its owner, which is the id of the topic that may write to it.

import { versionCount } from '../../../services/registry/state/restoring.ts'
import { type NamedState, newestOfEachCluster } from '../service/cluster/saved-states.ts'
import type { Folder } from '../service/folders.ts'
import type { OpenedStore } from './opened-store.ts'

export interface RestoreChoice {
  readonly folders: readonly Folder[]
  /** There is none without `--all`, or if the store has no state of the folders' cluster. */
  readonly state: NamedState | undefined
}

interface RestoreCandidates {
  readonly folders: readonly Folder[]
  /** The list has the newest state of each cluster, except for the cluster that is being restored into. */
  readonly foreignStates: readonly NamedState[]
  /** The cluster that is being restored into has these topics. */
  readonly localTopicIds: ReadonlySet<string>
}

export function chooseWhatToRestore(opened: OpenedStore, localTopicIds: ReadonlySet<string>): RestoreChoice {
  const { options, selectedFolders, states } = opened
  const isLocal = ({ topicIds }: NamedState) => topicIds.some((topicId) => localTopicIds.has(topicId))
  const foreignStates = newestOfEachCluster(states).filter((state) => !isLocal(state))

  // `--all` leaves deleted topics out. An operator can still bring one back by naming it.
  const folders = options.all ? selectedFolders.filter(({ deletedAtMs }) => deletedAtMs === null) : selectedFolders
  const candidates = { folders, foreignStates, localTopicIds }

  if (!options.all) return chooseNoState(candidates, opened)
  if (options.state !== undefined) return chooseNamedState(options.state, candidates, opened)
  return chooseOnlyState(candidates, opened)
}

/** `--topic` and `--folder` restore records alone. */
function chooseNoState(candidates: RestoreCandidates, { report }: OpenedStore): RestoreChoice {
  const hadSchemas = relatedStates(candidates).some(({ schemas }) => versionCount(schemas?.records ?? []) > 0)
  if (hadSchemas) {
    report.warnings.push(
      "only --all restores the old cluster's schemas. Without them, records may be read under other schemas that have their ids",
    )
  }
  return { folders: candidates.folders, state: undefined }
}

/**
 * `--state` names a state, which may be an older one. Only the folders that are known to be another cluster's are left
 * out. Taking just the folders that the state lists would miss the topics that were created after it was saved.
 */
function chooseNamedState(stateName: string, candidates: RestoreCandidates, { states }: OpenedStore): RestoreChoice {
  const state = states.find(({ name }) => name === stateName)
  if (state === undefined) throw new Error(`the store has no state ${stateName}: see \`millrace state list\``)

  const otherClusters = candidates.foreignStates.filter((other) => !isSameCluster(state, other))
  const belongsToOtherCluster = (folder: Folder) =>
    otherClusters.some((other) => belongsTo(folder, other, candidates.localTopicIds))
  return { folders: candidates.folders.filter((folder) => !belongsToOtherCluster(folder)), state }
}

/** Without `--state` the command does not guess: it throws if more than one cluster could be meant. */
function chooseOnlyState(candidates: RestoreCandidates, { stateDamages, report }: OpenedStore): RestoreChoice {
  const { folders, localTopicIds } = candidates
  const states = relatedStates(candidates)
  if (states.length > 1) {
    throw new Error(
      `the store has the states of ${states.length} clusters: see \`millrace state list\`, and choose one with --state`,
    )
  }

  const [state] = states
  if (state === undefined && folders.length === 0) {
    throw new Error('the store has no topic to restore: see `millrace tier list`')
  }

  for (const damage of stateDamages) report.errors.push(`${damage}, and may have been the newest state`)
  const hasForeignFolder = folders.some(({ owner }) => !localTopicIds.has(owner))
  if (state === undefined && hasForeignFolder) {
    report.warnings.push(
      "the store has no state of these topics' cluster: schemas, committed offsets, ACLs, quotas and users are not restored",
    )
  }
  return { folders, state }
}

/**
 * Returns the states of the clusters that the folders come from. If there is no folder, any foreign state may be meant,
 * because a cluster without tiered topics also saves its state.
 */
function relatedStates({ folders, foreignStates, localTopicIds }: RestoreCandidates): readonly NamedState[] {
  if (folders.length === 0) return foreignStates
  return foreignStates.filter((state) => folders.some((folder) => belongsTo(folder, state, localTopicIds)))
}

function belongsTo({ owner, manifests }: Folder, state: NamedState, localTopicIds: ReadonlySet<string>): boolean {
  // An interrupted restore has handed some folders over to local topics already. Their former owner counts then, so
  // that the next attempt chooses the same state.
  const formerOwner = localTopicIds.has(owner) ? manifests.get(0)?.formerOwner : undefined
  return state.topicIds.includes(formerOwner || owner)
}

/** `newestOfEachCluster` drops the second of two states that are of the same cluster. */
function isSameCluster(first: NamedState, second: NamedState): boolean {
  return newestOfEachCluster([first, second]).length === 1
}
