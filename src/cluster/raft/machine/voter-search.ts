// Searches the bootstrap servers for a voter that does not respond at its address in the log. Pure.
//
// Only a leader can write a voter's new address into the log, so without this no leader would be elected after a
// majority has moved. Invariant: only Vote and BeginQuorumEpoch are redirected. They name the voter by id and
// directory, and any other node rejects them.
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { ZERO_UUID } from '../../../base/model/uuid.ts'
import type { QuorumRequest, QuorumResponse } from './quorum-messages.ts'
import {
  type Destination,
  type Endpoint,
  isSameEndpoint,
  isSameReplica,
  type ReplicaKey,
  type Voter,
} from './replicas.ts'

export class VoterSearch {
  readonly #self: ReplicaKey
  readonly #endpoints: readonly Endpoint[]
  readonly #bootstrap: readonly Destination[]
  /** For each voter that is being searched for, the bootstrap server that is tried now. */
  readonly #tried = new Map<number, Destination>()

  /** `endpoints` are where this node listens now. */
  constructor(self: ReplicaKey, endpoints: readonly Endpoint[], bootstrap: readonly Destination[]) {
    this.#self = self
    this.#endpoints = endpoints
    this.#bootstrap = bootstrap.filter((server) => !sharesEndpoint(server, endpoints))
  }

  /** Returns where a request for `peer` is sent. */
  targetOf(destination: Destination, request: QuorumRequest): Destination {
    return namesItsVoter(request) ? (this.#tried.get(destination.id) ?? destination) : destination
  }

  /** The response is null if none came. After the last bootstrap server, the address in the log is tried again. */
  onResponse(
    destination: Destination,
    target: Destination,
    request: QuorumRequest,
    response: QuorumResponse | null,
    voters: readonly Voter[],
  ): void {
    const isFound = response !== null && response.error !== ErrorCode.InvalidVoterKey
    if (isFound || !namesItsVoter(request) || target.id !== this.targetOf(destination, request).id) return
    const candidates = this.#candidates(voters)
    const next = candidates[candidates.indexOf(target) + 1]
    if (next === undefined) this.#tried.delete(destination.id)
    else this.#tried.set(destination.id, next)
  }

  /**
   * An address that the log gives another voter is taken to be still that voter's, unless this node itself has moved.
   */
  #candidates(voters: readonly Voter[]): readonly Destination[] {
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

function sharesEndpoint(destination: Destination, endpoints: readonly Endpoint[]): boolean {
  return destination.endpoints.some((one) => endpoints.some((other) => isSameEndpoint(one, other)))
}
