// Decides whether a node whose log names no voters is the first controller of its cluster. Control thread, at start.
//
// Invariant: a node starts a quorum only on evidence from its own disk. Two nodes that each start one under the same
// cluster id have two histories, which cannot be merged. A directory that was formatted without voters is meant to join
// others.
import type { Disk } from '../../base/lib/env.ts'
import { replaceSmallFile } from '../../base/lib/files.ts'
import { join } from '../../base/lib/paths.ts'
import type { ClusterPlace } from './cluster-place.ts'
import { isSameReplica, type ReplicaKey } from './machine/replicas.ts'
import { LogDirectoryError } from './store/log-directory.ts'
import { namesVoters, type RecoveredMetadata, SINGLE_NODE } from './store/recovery.ts'

/** These are the operator's steps for a node whose history differs from the cluster's. */
export const HOW_TO_REJOIN =
  'To join the others, copy its records out, move its log directories away, and format it with --no-initial-controllers ' +
  '(docs/cluster.md, "Nodes that ran apart")'

/** Throws if the node has a history of its own that it must not continue under these settings. */
export function becomesFirstVoter(recovered: RecoveredMetadata, self: ReplicaKey, cluster: ClusterPlace): boolean {
  const hasOwnHistory = wasOnlyVoter(recovered, self)
  if (hasOwnHistory) requireController(recovered, cluster)
  if (namesVoters(recovered)) return false
  if (hasOwnHistory) {
    requireNoOthers(recovered, self, cluster)
    requireAloneByChoice(recovered, cluster)
  }
  const isNew = cluster.isSoleController === true && !recovered.isFormatted && recovered.log.endOffset === 0
  return cluster.staticVoters === null && (hasOwnHistory || isNew)
}

/** Records that a formatted node runs without other controllers because its settings name none. */
export async function markSingleNode(
  disk: Disk,
  recovered: RecoveredMetadata,
  cluster: ClusterPlace | null,
): Promise<void> {
  const isSingle = cluster === null || (cluster.isSoleController === true && cluster.staticVoters !== null)
  if (!isSingle || !recovered.isFormatted || recovered.isMarkedSingle || namesVoters(recovered)) return
  await replaceSmallFile(disk, join(recovered.log.directory, SINGLE_NODE), '')
}

/**
 * The node has voted for itself, and its log names no other voter. Where a snapshot has replaced the records that name
 * the voters, the registrations decide: one of several controllers has those of the others.
 */
function wasOnlyVoter({ persisted, voterIds, snapshot, batches }: RecoveredMetadata, self: ReplicaKey): boolean {
  if (persisted === null) return false
  if (!isSameReplica({ id: persisted.votedId, directoryId: persisted.votedDirectoryId }, self)) return false
  if (voterIds !== null) return voterIds.every((id) => id === self.id)
  const records = [...(snapshot?.outline ?? []), ...batches.flatMap(({ batch }) => batch.records)]
  const registered = records.flatMap((record) => {
    if (record.type === 'RegisterBrokerRecord') return record.brokerId
    return record.type === 'RegisterControllerRecord' ? record.controllerId : []
  })
  return registered.length > 0 && registered.every((id) => id === self.id)
}

/**
 * As a follower of other controllers, the node would truncate its metadata log, and its partitions would become strays.
 */
function requireController({ log }: RecoveredMetadata, { isVoter }: ClusterPlace): void {
  if (isVoter) return
  throw new LogDirectoryError(
    `${log.directory} belongs to a node that was the only controller, so no other controller knows its topics. Nothing was changed. ` +
      `To keep them, add controller to its process.roles. ${HOW_TO_REJOIN}`,
  )
}

/**
 * The other voters have nothing of the log. As a majority they would start a new one, and the cluster would lose its
 * topics.
 */
function requireNoOthers({ log }: RecoveredMetadata, self: ReplicaKey, { staticVoters }: ClusterPlace): void {
  if (staticVoters?.every(({ id }) => id === self.id) ?? true) return
  throw new LogDirectoryError(
    `${log.directory} belongs to a node that was the only controller. Controllers in controller.quorum.voters could begin without its ` +
      'metadata: name them in controller.quorum.bootstrap.servers instead, and they join this one',
  )
}

/**
 * Earlier releases ran a node alone if all its bootstrap servers had the port of its own controller, whatever their
 * hosts were.
 */
function requireAloneByChoice({ log, isFormatted, isMarkedSingle }: RecoveredMetadata, cluster: ClusterPlace): void {
  const { bootstrap, endpoints, staticVoters, isSoleController } = cluster
  if (!isFormatted || isMarkedSingle || isSoleController || staticVoters !== null) return
  if (!bootstrap.every(({ port }) => endpoints.some((local) => local.port === port))) return
  throw new LogDirectoryError(
    `${log.directory} was formatted to join a cluster, but this node has run alone: its topics are its own, and cannot be merged ` +
      'with those of other nodes. Nothing was changed. To start the cluster from this node, run `millrace cluster rescue` ' +
      `here, and on no other node. ${HOW_TO_REJOIN}`,
  )
}
