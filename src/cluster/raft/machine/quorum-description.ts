// Describes the metadata quorum, as this node sees it, for DescribeQuorum. Pure.
import type { Clock } from '../../../base/lib/env.ts'
import type { QuorumMachine } from './quorum-machine.ts'
import { isSameReplica, majorityEnd, type ReplicaKey, type Voter } from './replicas.ts'
import type { ReplicaProgress } from './term.ts'

/** An observer that has not fetched for this long is no longer listed. */
const OBSERVER_MS_MAX = 5 * 60 * 1000

export interface DescribedReplica extends ReplicaKey {
  /** The offset is -1 if it is unknown. Only the leader knows it. */
  readonly endOffset: number
  /** The wall-clock times of the last fetch, and of when the replica was last caught up; -1 if unknown. */
  readonly fetchedAtMs: number
  readonly caughtUpAtMs: number
}

export interface QuorumDescription {
  readonly leaderId: number
  /** This is false while `leaderId` is only the last leader that this node knew. */
  readonly isLeaderHeard: boolean
  /** This node is a voter. */
  readonly isVoter: boolean
  readonly epoch: number
  readonly highWatermark: number
  readonly voters: readonly (DescribedReplica & Pick<Voter, 'endpoints'>)[]
  readonly observers: readonly DescribedReplica[]
}

export function describeQuorum(machine: QuorumMachine, self: ReplicaKey, clock: Clock): QuorumDescription {
  const { role, leaderId, isLeaderHeard, epoch, highWatermark, endOffset, voters } = machine
  const nowMs = clock.nowMs()
  const wallMs = clock.wallMs()
  const timeOf = (atMs: number) => (atMs > 0 ? Math.round(wallMs - (nowMs - atMs)) : -1)
  const described = ({ id, directoryId, endOffset, fetchedAtMs, caughtUpAtMs }: ReplicaProgress): DescribedReplica => ({
    id,
    directoryId,
    endOffset,
    fetchedAtMs: timeOf(fetchedAtMs),
    caughtUpAtMs: timeOf(caughtUpAtMs),
  })
  const replicas = machine.replicas()
  const stateOf = (voter: Voter): DescribedReplica => {
    const { id, directoryId } = voter
    const progress = replicas.find((each) => isSameReplica(each, voter))
    if (progress !== undefined) return described(progress)
    const isSelf = role === 'leader' && isSameReplica(voter, self)
    return isSelf
      ? { id, directoryId, endOffset, fetchedAtMs: wallMs, caughtUpAtMs: wallMs }
      : { id, directoryId, endOffset: -1, fetchedAtMs: -1, caughtUpAtMs: -1 }
  }
  const isObserver = (each: ReplicaProgress) => !voters.some((voter) => isSameReplica(voter, each))
  return {
    leaderId,
    isLeaderHeard,
    isVoter: voters.some((voter) => isSameReplica(voter, self)),
    epoch,
    highWatermark,
    voters: voters.map((voter) => ({ ...stateOf(voter), endpoints: voter.endpoints })),
    observers: replicas
      .filter((each) => isObserver(each) && nowMs - each.fetchedAtMs <= OBSERVER_MS_MAX)
      .map((each) => described(each)),
  }
}

/** Returns for how long the leader has not heard of a majority of the voters, itself included. */
export function majoritySilenceMs({ voters }: QuorumDescription, wallMs: number): number {
  return Math.max(0, wallMs - majorityEnd(voters.map(({ fetchedAtMs }) => fetchedAtMs)))
}
