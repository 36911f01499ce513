// Describes the metadata quorum, as this node sees it, for DescribeQuorum. Pure.
import type { Clock } from '../../lib/env.ts'
import type { QuorumMachine } from './quorum-machine.ts'
import { isSameReplica, type ReplicaKey, type Voter } from './replicas.ts'
import type { ReplicaProgress } from './term.ts'

/** An observer that has asked for nothing for so long is gone. */
const OBSERVER_MS_MAX = 5 * 60 * 1000

export interface DescribedReplica extends ReplicaKey {
  /** -1 if it is not known: only the leader knows it. */
  readonly endOffset: number
  /** Time of day of its last fetch, and when it last had everything; -1 if it is not known. */
  readonly fetchedAtMs: number
  readonly caughtUpAtMs: number
}

export interface QuorumDescription {
  readonly leaderId: number
  /** False while `leaderId` is only the last leader that this node knew. */
  readonly isLeaderHeard: boolean
  /** This node has a vote. */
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
    ...{ id, directoryId, endOffset, fetchedAtMs: timeOf(fetchedAtMs), caughtUpAtMs: timeOf(caughtUpAtMs) },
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
