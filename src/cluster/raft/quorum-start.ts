// Builds the quorum's machine at a node's start, from its settings and its disk. Control thread.

import type { ClusterPlace } from './cluster-place.ts'
import { becomesFirstVoter } from './first-controller.ts'
import { LogOutline } from './machine/log-outline.ts'
import { QuorumMachine } from './machine/quorum-machine.ts'
import type { QuorumTimes } from './machine/quorum-node.ts'
import { type Destination, type Endpoint, isSameReplica, type ReplicaKey } from './machine/replicas.ts'
import type { QuorumDriverOptions } from './quorum-options.ts'
import { LogDirectoryError } from './store/log-directory.ts'
import { namesVoters, type RecoveredMetadata } from './store/recovery.ts'

/** These are Kafka's defaults, except for `deadLeaderMs`, which Kafka lacks. */
export const QUORUM_TIMES: QuorumTimes = {
  electionTimeoutMs: 1000,
  fetchTimeoutMs: 2000,
  fetchWaitMsMax: 500,
  requestTimeoutMs: 2000,
  retryMs: 20,
  deadLeaderMs: 150,
}

/** Returns the name of the controllers' listener. */
export function controllerListener(cluster: ClusterPlace | null): string {
  const { endpoints = [], staticVoters, bootstrap = [] } = cluster ?? {}
  const known = [...endpoints, ...(staticVoters ?? []).flatMap((voter) => voter.endpoints), ...bootstrap]
  return known[0]?.name ?? 'CONTROLLER'
}

/** The ids of bootstrap servers count down from here. */
const BOOTSTRAP_ID = -2

export function bootstrapServers(servers: readonly Endpoint[]): Destination[] {
  return servers.map((endpoint, i) => ({ id: BOOTSTRAP_ID - i, endpoints: [endpoint] }))
}

export function machineAt(
  { self, cluster, env, times = QUORUM_TIMES, leavingUntil }: QuorumDriverOptions,
  recovered: RecoveredMetadata,
): QuorumMachine {
  const { log, persisted, snapshot, firstVoters, voterSets } = recovered
  if (cluster === null) requireAlone(recovered, self)
  else requireOneKindOfVoters(recovered, cluster)
  if (cluster?.isVoter === false && cluster.staticVoters?.some(({ id }) => id === self.id)) {
    throw new LogDirectoryError(`controller.quorum.voters names node ${self.id}, but it is not a controller`)
  }
  const local = firstVoters?.find((voter) => isSameReplica(voter, self))
  const isNamed = namesVoters(recovered)
  const becomesFirst = cluster !== null && becomesFirstVoter(recovered, self, cluster)
  const hasDynamicVoters = isNamed || becomesFirst
  // In a dynamic quorum, static voters in the settings still serve as bootstrap servers.
  const known = hasDynamicVoters ? (cluster?.staticVoters ?? []).flatMap(({ endpoints }) => endpoints) : []
  // A lone node has no controller listener. But a record that names it says where it once listened.
  const endpoints = cluster?.endpoints ?? local?.endpoints ?? []
  const isAlone = cluster === null || becomesFirst
  return new QuorumMachine({
    self,
    endpoints,
    joinsByItself: (cluster?.isVoter && cluster.joinsByItself) ?? false,
    hadVote: recovered.hadVote,
    ...(cluster?.isBroker && leavingUntil && { leavingUntil }),
    log: new LogOutline(firstVoters ?? cluster?.staticVoters ?? (isAlone ? [{ ...self, endpoints }] : []), {
      startOffset: log.startOffset,
      endOffset: log.endOffset,
      epochs: log.epochs.pairs(),
      snapshot: snapshot === null ? null : { endOffset: snapshot.offset + 1, epoch: snapshot.epoch },
      voterSets,
      hasDynamicVoters,
      isUnnamed: becomesFirst,
    }),
    persisted,
    bootstrap: bootstrapServers([...(cluster?.bootstrap ?? []), ...known]),
    times,
    chance: () => env.random.uint32() / 2 ** 32,
  })
}

/** A node that leads without the rest of its quorum would start a second history of the same cluster. */
function requireAlone({ log, voterIds }: RecoveredMetadata, { id }: ReplicaKey): void {
  if (voterIds === null || (voterIds.length === 1 && voterIds[0] === id)) return
  throw new LogDirectoryError(
    `${log.directory} belongs to a cluster whose controllers are the nodes ${voterIds.join(', ')}: without the others node ${id} ` +
      'would lose what they know. Name them in controller.quorum.voters or controller.quorum.bootstrap.servers',
  )
}

/**
 * A static and a dynamic majority could elect two leaders. But after an operator has raised kraft.version, all nodes
 * use the voters of the log, and the setting may stay.
 */
function requireOneKindOfVoters({ log, isFormattedWithVoters }: RecoveredMetadata, cluster: ClusterPlace): void {
  if (cluster.staticVoters === null || cluster.isSoleController || !isFormattedWithVoters) return
  throw new LogDirectoryError(
    `${log.directory} names the controllers itself: controller.quorum.voters must not. ` +
      'Name some of them in controller.quorum.bootstrap.servers',
  )
}
