// Votes, given and asked for. Pure.
//
// A voter that hears no leader asks first whether it would be elected. That changes nothing at the others, so a node that was cut
// off disturbs nobody when it comes back. With promises of a majority it begins an epoch and asks for votes.
import { ErrorCode } from '../../model/error-codes.ts'
import { NO_BROKER } from '../../model/ids.ts'
import type { VoteAnswer, VoteRequest } from './quorum-messages.ts'
import type { QuorumNode } from './quorum-node.ts'
import { isSameReplica, majorityOf } from './replicas.ts'
import type { Role, Standing } from './roles.ts'

export type Outcome = 'elected' | 'lost' | 'open'

export class Elections {
  readonly #node: QuorumNode

  constructor(node: QuorumNode) {
    this.#node = node
  }

  /** Asks for promises in the epoch of now. */
  prospect(): Standing {
    return this.#stand('prospective')
  }

  /** Begins an epoch, and votes for itself in it. */
  candidate(): Standing {
    const node = this.#node
    const { id: votedId, directoryId: votedDirectoryId } = node.self
    node.leaderEndpoints = []
    node.persist({ leaderEpoch: node.epoch + 1, leaderId: NO_BROKER, votedId, votedDirectoryId })
    return this.#stand('candidate')
  }

  /** Asks the voters that have not answered yet. */
  run(role: Standing): Outcome {
    const { self, log, epoch, otherVoters, nowMs } = this.#node
    const majority = majorityOf(log.voters.length)
    if (role.granting.size >= majority) return 'elected'
    // A candidate that was refused waits for the rest of its time, or two of them would stand against each other for ever.
    const isHopeless = role.type === 'prospective' && role.refusing.size > log.voters.length - majority
    if (isHopeless || nowMs >= role.deadlineMs) return 'lost'
    const { lastEpoch, endOffset } = log
    const isPreVote = role.type === 'prospective'
    for (const voter of otherVoters) {
      if (role.granting.has(voter.id) || role.refusing.has(voter.id)) continue
      this.#node.send(voter, { type: 'vote', epoch, candidate: self, voter, lastEpoch, endOffset, isPreVote })
    }
    return 'open'
  }

  onAnswer(role: Role, from: number, { error, isGranted }: VoteAnswer): void {
    if (role.type !== 'prospective' && role.type !== 'candidate') return
    // An old version has no promises. It will be asked for its vote.
    const isPromised = role.type === 'prospective' && error === ErrorCode.UnsupportedVersion
    if (isGranted || isPromised) role.granting.add(from)
    else if (error === ErrorCode.None) role.refusing.add(from)
  }

  /** The request is of this node's epoch. */
  grants(role: Role, { candidate, lastEpoch, endOffset, isPreVote }: VoteRequest): boolean {
    const { log, election } = this.#node
    const hasAll = lastEpoch > log.lastEpoch || (lastEpoch === log.lastEpoch && endOffset >= log.endOffset)
    if (role.type === 'leader') return false
    if (isPreVote) return hasAll && !(role.type === 'follower' && role.hasFetched)
    if (role.type !== 'unattached' && role.type !== 'prospective') return false
    const { votedId: id, votedDirectoryId: directoryId, leaderId } = election
    if (id !== NO_BROKER) return isSameReplica(candidate, { id, directoryId })
    return hasAll && leaderId === NO_BROKER
  }

  #stand(type: Standing['type']): Standing {
    const node = this.#node
    // Answers to what was asked before say nothing of this election.
    node.requests.forget()
    return { type, deadlineMs: node.electionDeadlineMs(), granting: new Set([node.self.id]), refusing: new Set() }
  }
}
