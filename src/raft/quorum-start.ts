// The quorum's machine as a node starts with it: from its settings, and from what its disk has. Control thread.
import type { Env } from '../lib/env.ts'
import { becomesFirstVoter } from './first-controller.ts'
import { LogOutline } from './machine/log-outline.ts'
import { QuorumMachine } from './machine/quorum-machine.ts'
import type { QuorumTimes } from './machine/quorum-node.ts'
import { type Endpoint, isSameReplica, type Peer, type ReplicaKey, type Voter } from './machine/replicas.ts'
import { LogDirectoryError } from './store/log-directory.ts'
import { namesVoters, type RecoveredMetadata } from './store/recovery.ts'

/** A node's place in a cluster. */
export interface ClusterPlace {
  /** Those of `controller.quorum.voters`; null if records name the voters. */
  readonly staticVoters: readonly Voter[] | null
  /** Whom to ask for the leader: `controller.quorum.bootstrap.servers`. */
  readonly bootstrap: readonly Endpoint[]
  /** Where this node's own controller listens; none if it has none. */
  readonly endpoints: readonly Endpoint[]
  /** The node has the role of a controller. */
  readonly isVoter: boolean
  /** Its settings name no other controller. */
  readonly isSoleController?: boolean
  /** As a controller it asks for a vote by itself: `controller.quorum.auto.join.enable`. */
  readonly joinsByItself?: boolean
}

/** Kafka's defaults. */
export const QUORUM_TIMES: QuorumTimes = {
  electionTimeoutMs: 1000,
  fetchTimeoutMs: 2000,
  fetchWaitMsMax: 500,
  requestTimeoutMs: 2000,
  retryMs: 20,
  deadLeaderMs: 150,
}

/** The name of the listener that controllers speak on. */
export function controllerListener(cluster: ClusterPlace | null): string {
  const { endpoints = [], staticVoters, bootstrap = [] } = cluster ?? {}
  const known = [...endpoints, ...(staticVoters ?? []).flatMap((voter) => voter.endpoints), ...bootstrap]
  return known[0]?.name ?? 'CONTROLLER'
}

/** Ids of addresses whose nodes are not known yet count down from here. */
const BOOTSTRAP_ID = -2

export function bootstrapPeers(servers: readonly Endpoint[]): Peer[] {
  return servers.map((endpoint, i) => ({ id: BOOTSTRAP_ID - i, endpoints: [endpoint] }))
}

export function machineAt(
  self: ReplicaKey,
  cluster: ClusterPlace | null,
  recovered: RecoveredMetadata,
  times: QuorumTimes,
  env: Env,
): QuorumMachine {
  const { log, persisted, snapshot, firstVoters, voterSets } = recovered
  if (cluster === null) requireAlone(recovered, self)
  else requireOneKindOfVoters(recovered, cluster)
  if (cluster?.isVoter === false && cluster.staticVoters?.some(({ id }) => id === self.id)) {
    throw new LogDirectoryError(`controller.quorum.voters names node ${self.id}, but it is no controller`)
  }
  const own = firstVoters?.find((voter) => isSameReplica(voter, self))
  const isNamed = namesVoters(recovered)
  const becomesFirst = cluster !== null && becomesFirstVoter(recovered, self, cluster)
  const hasDynamicVoters = isNamed || becomesFirst
  // When the log names the voters, the settings may still know somebody who knows the leader.
  const known = hasDynamicVoters ? (cluster?.staticVoters ?? []).flatMap(({ endpoints }) => endpoints) : []
  // A node that is alone listens for nobody. But records that name it say where it listened.
  const endpoints = cluster?.endpoints ?? own?.endpoints ?? []
  const isAlone = cluster === null || becomesFirst
  return new QuorumMachine({
    self,
    endpoints,
    joinsByItself: (cluster?.isVoter && cluster.joinsByItself) ?? false,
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
    bootstrap: bootstrapPeers([...(cluster?.bootstrap ?? []), ...known]),
    times,
    chance: () => env.random.uint32() / 2 ** 32,
  })
}

/** A node that leads without the others of its quorum would begin another history of the same cluster. */
function requireAlone({ log, voterIds }: RecoveredMetadata, { id }: ReplicaKey): void {
  if (voterIds === null || (voterIds.length === 1 && voterIds[0] === id)) return
  throw new LogDirectoryError(
    `${log.directory} is of a cluster whose controllers are the nodes ${voterIds.join(', ')}: without the others node ${id} ` +
      'would lose what they know. Name them in controller.quorum.voters or controller.quorum.bootstrap.servers',
  )
}

/**
 * Two majorities, one of each kind, would elect two leaders. But where an operator has raised kraft.version, all nodes have the voters of
 * the log, and those of the settings may stay there.
 */
function requireOneKindOfVoters({ log, isFormattedWithVoters }: RecoveredMetadata, cluster: ClusterPlace): void {
  if (cluster.staticVoters === null || cluster.isSoleController || !isFormattedWithVoters) return
  throw new LogDirectoryError(
    `${log.directory} names the controllers itself: controller.quorum.voters must not. ` +
      'Name some of them in controller.quorum.bootstrap.servers',
  )
}
