// Builds the quorum's machine at a node's start, from its settings and its disk. Control thread.

import type { ClusterPlace } from './cluster-place.ts'
import { becomesFirstVoter } from './first-controller.ts'
import { LogOutline } from './machine/log-outline.ts'
import { QuorumMachine } from './machine/quorum-machine.ts'
import type { QuorumTimes } from './machine/quorum-node.ts'
import { type Destination, type Endpoint, isSameReplica, type ReplicaKey } from './machine/replicas.ts'
import type { QuorumDriverOptions } from './quorum-options.ts'
import { readFormatSnapshot } from './store/bootstrap-checkpoint.ts'
import { LogDirectoryError } from './store/log-directory.ts'
import { hasLostLog, markLostLog } from './store/lost-log.ts'
import { metadataDirectory } from './store/metadata-log.ts'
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

/** This is what an operator reads while a controller waits for the log that it has lost. */
export const LOST_LOG =
  'this controller has lost its metadata log, and does not vote until it has fetched it from a leader. Start the other ' +
  'controllers. If no majority of them has a log, run `millrace cluster rescue` on the one that has the latest ' +
  '(docs/cluster.md, "The quorum is lost")'

/**
 * Resolves to whether the node has to catch up before it votes. It comes before recovery, which would begin a new log.
 * Rejects, without a change on disk, if the node knows no other controller to fetch the log from.
 */
export async function noteLostLog(options: QuorumDriverOptions): Promise<boolean> {
  const { env, logDirectory, crc32c, self, cluster, hasRunBefore = false } = options
  const directory = metadataDirectory(logDirectory)
  if (!(await hasLostLog(env.disk, directory, hasRunBefore))) return false
  const { voters } = await readFormatSnapshot(env.disk, logDirectory, crc32c)
  if (cluster === null || cluster.isSoleController || voters?.every(({ id }) => id === self.id)) {
    throw new LogDirectoryError(
      `node ${self.id} has run before, but ${directory} lacks its metadata log, and the node knows no other controller. ` +
        'Nothing was changed. Put that directory back, from its disk or from a backup. If other controllers have the log, ' +
        'remove the directory and name them in controller.quorum.bootstrap.servers. To begin a new cluster, move all ' +
        'log directories away',
    )
  }
  await markLostLog(env.disk, directory)
  return true
}

export function machineAt(
  { self, cluster, env, times = QUORUM_TIMES, leavingUntil }: QuorumDriverOptions,
  recovered: RecoveredMetadata,
  isLogLost: boolean,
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
    hasLostLog: isLogLost,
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
