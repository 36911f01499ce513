// The quorum's machine as a node starts with it: from its settings, and from what its disk has. Control thread.
import type { Env } from '../lib/env.ts'
import { LogDirectoryError } from './log-directory.ts'
import { LogOutline } from './log-outline.ts'
import { QuorumMachine } from './quorum-machine.ts'
import type { QuorumTimes } from './quorum-node.ts'
import type { RecoveredMetadata } from './recovery.ts'
import { type Endpoint, isSameReplica, type ReplicaKey, type Voter } from './replicas.ts'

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
  const comesFromAlone = cluster?.isVoter === true && !isNamed && wasAlone(recovered, self)
  if (comesFromAlone) requireNoOthers(recovered, self, cluster)
  const becomesFirst = comesFromAlone && cluster.staticVoters === null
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
    bootstrap: [...(cluster?.bootstrap ?? []), ...known].map((endpoint, i) => ({
      id: BOOTSTRAP_ID - i,
      endpoints: [endpoint],
    })),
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
 * The node was a quorum of its own until now. So it has all the metadata there is, and is the first controller of its cluster. It has voted
 * for itself, and its log has the registration of its broker and of no other node. One of several controllers may have voted for itself,
 * too, but its log names the others as voters, or has their registrations.
 */
function wasAlone({ persisted, voterIds, snapshot, batches }: RecoveredMetadata, self: ReplicaKey): boolean {
  if (persisted === null) return false
  const voted = { id: persisted.votedId, directoryId: persisted.votedDirectoryId }
  if (!isSameReplica(voted, self) || voterIds?.some((id) => id !== self.id)) return false
  const registered = [...(snapshot?.outline ?? []), ...batches.flatMap(({ batch }) => batch.records)].flatMap(
    (record) => {
      if (record.type === 'RegisterBrokerRecord') return record.brokerId
      return record.type === 'RegisterControllerRecord' ? record.controllerId : []
    },
  )
  return registered.length > 0 && registered.every((id) => id === self.id)
}

/** The others have nothing of the log, and as a majority they would begin another one: the cluster would lose its topics. */
function requireNoOthers({ log }: RecoveredMetadata, self: ReplicaKey, { staticVoters }: ClusterPlace): void {
  if (staticVoters?.every(({ id }) => id === self.id) ?? true) return
  throw new LogDirectoryError(
    `${log.directory} is of a node that was the only controller. Controllers in controller.quorum.voters could begin without its ` +
      'metadata: name them in controller.quorum.bootstrap.servers instead, and they join this one',
  )
}

/** The log, or a snapshot, says who votes. The settings have no say then. */
export function namesVoters({ firstVoters, voterSets }: RecoveredMetadata): boolean {
  return firstVoters !== null || voterSets.length > 0
}

/**
 * Two majorities, one of each kind, would elect two leaders. But where an operator has raised kraft.version, all nodes have the voters of
 * the log, and those of the settings may stay there.
 */
function requireOneKindOfVoters({ log, isFormattedWithVoters }: RecoveredMetadata, cluster: ClusterPlace): void {
  if (cluster.staticVoters === null || !isFormattedWithVoters) return
  throw new LogDirectoryError(
    `${log.directory} names the controllers itself: controller.quorum.voters must not. ` +
      'Name some of them in controller.quorum.bootstrap.servers',
  )
}
