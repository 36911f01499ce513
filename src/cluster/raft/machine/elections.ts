// Requests and grants votes. Pure.
//
// A voter that hears no leader first holds a pre-vote (KIP-996). That changes nothing at the other nodes, so a node
// that returns from a network partition disturbs nobody. Once a majority grants the pre-vote, it bumps the epoch and
// requests real votes.
import { assert } from '../../../base/lib/assert.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { NO_BROKER } from '../../../base/model/ids.ts'
import type { VoteRequest, VoteResponse } from './quorum-messages.ts'
import type { QuorumNode } from './quorum-node.ts'
import { isSameReplica, majorityOf } from './replicas.ts'
import type { Candidacy, Role } from './roles.ts'

export type Outcome = 'elected' | 'lost' | 'open'

export class Elections {
  readonly #node: QuorumNode

  constructor(node: QuorumNode) {
    this.#node = node
  }

  /** Starts a pre-vote in the current epoch. */
  prospect(): Candidacy {
    return this.#stand('prospective')
  }

  /** Bumps the epoch, and votes for this node. */
  candidate(): Candidacy {
    const node = this.#node
    const { id: votedId, directoryId: votedDirectoryId } = node.self
    node.leaderEndpoints = []
    node.persist({ leaderEpoch: node.epoch + 1, leaderId: NO_BROKER, votedId, votedDirectoryId })
    return this.#stand('candidate')
  }

  /** Sends Vote to the voters that have not responded yet. */
  run(role: Candidacy): Outcome {
    const { self, log, epoch, otherVoters, nowMs } = this.#node
    const majority = majorityOf(log.voters.length)
    if (role.granting.size >= majority) return 'elected'
    // A rejected candidate waits out its timeout. Otherwise two candidates could split the vote for ever.
    const isHopeless = role.type === 'prospective' && role.rejecting.size > log.voters.length - majority
    if (isHopeless || nowMs >= role.deadlineMs) return 'lost'
    const { lastEpoch, endOffset } = log
    const isPreVote = role.type === 'prospective'
    for (const voter of otherVoters) {
      if (role.granting.has(voter.id) || role.rejecting.has(voter.id)) continue
      this.#node.send(voter, { type: 'vote', epoch, candidate: self, voter, lastEpoch, endOffset, isPreVote })
    }
    return 'open'
  }

  onResponse(role: Role, from: number, { error, isGranted }: VoteResponse): void {
    if (role.type !== 'prospective' && role.type !== 'candidate') return
    // A voter too old for pre-vote counts as granting it, and is then asked for its real vote.
    const isPreVoteUnsupported = role.type === 'prospective' && error === ErrorCode.UnsupportedVersion
    if (isGranted || isPreVoteUnsupported) role.granting.add(from)
    else if (error === ErrorCode.None) role.rejecting.add(from)
  }

  /** Decides a vote. The request has this node's epoch. */
  grants(role: Role, { candidate, lastEpoch, endOffset, isPreVote }: VoteRequest): boolean {
    const { log, election, hasLostLog } = this.#node
    const isUpToDate = lastEpoch > log.lastEpoch || (lastEpoch === log.lastEpoch && endOffset >= log.endOffset)
    if (role.type === 'leader' || hasLostLog) return false
    if (isPreVote) return isUpToDate && !(role.type === 'follower' && role.hasFetched)
    if (role.type !== 'unattached' && role.type !== 'prospective') return false
    const { votedId: id, votedDirectoryId: directoryId, leaderId } = election
    if (id !== NO_BROKER) return isSameReplica(candidate, { id, directoryId })
    return isUpToDate && leaderId === NO_BROKER
  }

  #stand(type: Candidacy['type']): Candidacy {
    const node = this.#node
    assert(!node.hasLostLog, 'a node stands only with a whole log')
    // Responses to earlier requests say nothing about this election.
    node.requests.forget()
    return { type, deadlineMs: node.electionDeadlineMs(), granting: new Set([node.self.id]), rejecting: new Set() }
  }
}
