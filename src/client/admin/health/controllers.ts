// Queries the active controller for the metadata quorum and for reassignments.
//
// A node counts as alive only if it fetches metadata after the first request. So a node that was stopped a moment ago
// never passes, and no threshold has to be guessed. A live node fetches every half second at least. The wait is
// measured by the controller's clock, so the slowness of this command takes no time from a node.
import { setTimeout as sleep } from 'node:timers/promises'
import { METADATA_PARTITION, METADATA_TOPIC } from '../../../base/model/ids.ts'
import {
  type ListPartitionReassignmentsResponse,
  listPartitionReassignmentsApi,
} from '../../../base/wire/generated/46-list-partition-reassignments.ts'
import type { PartitionData, ReplicaState } from '../../../base/wire/generated/55-describe-quorum.ts'
import { describeQuorum } from '../../apis.ts'
import { type Client, throwIfError } from '../../client.ts'
import { type Unknown, unknownOf } from '../../routing/brokers.ts'
import { balanceIn } from '../balance.ts'
import type { Cluster } from '../cluster.ts'
import type { Balance, Quorum, Replica } from './report.ts'

const POLL_MS = 50
/** Nodes get this share of the timeout to fetch. */
const FETCH_SHARE = 0.75
/** Each new leader begins the wait anew. */
const ELECTIONS_MAX = 3

export interface Controllers {
  readonly quorum: Quorum
  readonly reassignments: ListPartitionReassignmentsResponse['topics']
  readonly balance?: Balance | null
  readonly addressProblems?: readonly string[]
}

/** Waits for a fetch of every voter, and of the observers among `brokerIds`. */
export function surveyControllers(cluster: Cluster, brokerIds: readonly number[]): Promise<Controllers | Unknown> {
  return survey(cluster, brokerIds).catch(unknownOf)
}

/** Returns the nodes that have fetched metadata since the survey began. */
export function heardIdsOf(controllers: Pick<Controllers, 'quorum'> | Unknown): Set<number> {
  const replicas = 'unknown' in controllers ? [] : [...controllers.quorum.voters, ...controllers.quorum.observers]
  return new Set(replicas.filter(({ isHeard }) => isHeard).map(({ node }) => node))
}

async function survey(cluster: Cluster, brokerIds: readonly number[]): Promise<Controllers | Unknown> {
  const { timeoutMs } = cluster
  const isAwaited = (replica: Replica | undefined) => !replica?.isCaughtUp && (replica?.silentMs ?? 0) < timeoutMs
  const isSettled = ({ voters, observers }: Quorum) =>
    !voters.some(isAwaited) &&
    !brokerIds.some((id) => isAwaited([...voters, ...observers].find(({ node }) => node === id)))

  let first = await cluster.callController((broker) => quorumFrom(broker, true))
  const { addressProblems } = first
  const request = { timeoutMs, topics: null, withBalance: true }
  const reassigning = await cluster.callController((broker) => broker.request(listPartitionReassignmentsApi, request))
  throwIfError(reassigning.errorCode, reassigning.errorMessage)

  let last = first
  let electionCount = 0
  // The controller's wall clock may step in either direction, so the pauses count too.
  let pausedMs = 0
  const waitedMs = () => Math.max(pausedMs, leaderTimeMs(last) - leaderTimeMs(first))
  while (!isSettled(quorumOf(last, first)) && waitedMs() < timeoutMs * FETCH_SHARE) {
    await sleep(POLL_MS)
    pausedMs += POLL_MS
    last = await cluster.callController((broker) => quorumFrom(broker))
    if (last.leaderEpoch === first.leaderEpoch) continue
    if (++electionCount === ELECTIONS_MAX) return { unknown: 'the controllers keep electing new leaders' }
    // A new leader has another clock.
    first = last
    pausedMs = 0
  }
  const { topics: reassignments, balances } = reassigning
  return { quorum: quorumOf(last, first), reassignments, balance: balanceIn(balances), addressProblems }
}

export async function quorumFrom(
  broker: Client,
  withAddresses = false,
): Promise<PartitionData & { addressProblems: string[] }> {
  const {
    errorCode,
    errorMessage,
    topics,
    addressProblems = [],
  } = await broker.request(describeQuorum, {
    ...(withAddresses && { withAddresses }),
    topics: [{ topicName: METADATA_TOPIC, partitions: [{ partitionIndex: METADATA_PARTITION }] }],
  })
  throwIfError(errorCode, errorMessage)
  const partition = topics[0]!.partitions[0]!
  throwIfError(partition.errorCode, partition.errorMessage)
  return { ...partition, addressProblems }
}

/** Describes the quorum as of `last`. A node counts as heard if it has fetched since `first`, of the same leader. */
export function quorumOf(last: PartitionData, first: PartitionData): Quorum {
  const { leaderId: leader, leaderEpoch: epoch, currentVoters, observers } = last
  const sinceMs = leaderTimeMs(first)
  const nowMs = leaderTimeMs(last)
  const end = Math.max(...currentVoters.map(({ logEndOffset }) => logEndOffset))
  const replicaOf = ({
    replicaId,
    logEndOffset,
    lastFetchTimestamp,
    lastCaughtUpTimestamp,
  }: ReplicaState): Replica => ({
    node: replicaId,
    behind: Math.max(0, end - Math.max(0, logEndOffset)),
    silentMs: lastFetchTimestamp < 0 ? null : nowMs - lastFetchTimestamp,
    isHeard: lastFetchTimestamp >= sinceMs,
    isCaughtUp: lastCaughtUpTimestamp >= sinceMs,
  })
  return { leader, epoch, voters: currentVoters.map(replicaOf), observers: observers.map(replicaOf) }
}

/** The leader reports its wall clock as its last fetch time, so the clock of this machine does not matter. */
function leaderTimeMs({ currentVoters }: PartitionData): number {
  return Math.max(...currentVoters.map(({ lastFetchTimestamp }) => lastFetchTimestamp))
}
