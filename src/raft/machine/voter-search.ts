// Searches the bootstrap servers for a voter that does not respond at its address in the log. Pure.
//
// Only a leader can write a voter's new address into the log, so without this no leader would be elected after a
// majority has moved. Invariant: only Vote and BeginQuorumEpoch are redirected. They name the voter by id and
// directory, and any other node rejects them.
import { ErrorCode } from '../../model/error-codes.ts'
import { ZERO_UUID } from '../../model/uuid.ts'
import type { QuorumRequest, QuorumResponse } from './quorum-messages.ts'
import { type Endpoint, isSameEndpoint, isSameReplica, type Peer, type ReplicaKey, type Voter } from './replicas.ts'

export class VoterSearch {
  readonly #self: ReplicaKey
  readonly #endpoints: readonly Endpoint[]
  readonly #bootstrap: readonly Peer[]
  /** For each voter that is being searched for, the bootstrap server that is tried now. */
  readonly #tried = new Map<number, Peer>()

  /** `endpoints` are where this node listens now. */
  constructor(self: ReplicaKey, endpoints: readonly Endpoint[], bootstrap: readonly Peer[]) {
    this.#self = self
    this.#endpoints = endpoints
    this.#bootstrap = bootstrap.filter((server) => !sharesEndpoint(server, endpoints))
  }

  /** Returns where a request for `peer` is sent. */
  targetOf(peer: Peer, request: QuorumRequest): Peer {
    return namesItsVoter(request) ? (this.#tried.get(peer.id) ?? peer) : peer
  }

  /** The response is null if none came. After the last bootstrap server, the address in the log is tried again. */
  onAnswer(
    peer: Peer,
    target: Peer,
    request: QuorumRequest,
    answer: QuorumResponse | null,
    voters: readonly Voter[],
  ): void {
    const isFound = answer !== null && answer.error !== ErrorCode.InvalidVoterKey
    if (isFound || !namesItsVoter(request) || target.id !== this.targetOf(peer, request).id) return
    const candidates = this.#candidates(voters)
    const next = candidates[candidates.indexOf(target) + 1]
    if (next === undefined) this.#tried.delete(peer.id)
    else this.#tried.set(peer.id, next)
  }

  /** An address that the log gives another voter is taken to be still that voter's, unless this node itself has moved. */
  #candidates(voters: readonly Voter[]): readonly Peer[] {
    const hasMoved = voters.some((voter) => isSameReplica(voter, this.#self) && !sharesEndpoint(voter, this.#endpoints))
    return this.#bootstrap.filter(
      ({ endpoints }) => hasMoved || !voters.some((voter) => sharesEndpoint(voter, endpoints)),
    )
  }
}

function namesItsVoter(request: QuorumRequest): boolean {
  if (request.type !== 'vote' && request.type !== 'begin-epoch') return false
  return request.voter !== null && request.voter.directoryId !== ZERO_UUID
}

function sharesEndpoint(peer: Peer, endpoints: readonly Endpoint[]): boolean {
  return peer.endpoints.some((one) => endpoints.some((other) => isSameEndpoint(one, other)))
}
