// Voters that come, go, or move: one change at a time (KIP-853). Pure.
//
// That needs voters which the log names. Until an operator asks for it the settings name them, and have neither their directories nor
// their versions: each voter tells them to each new leader.
//
// Two voter sets that follow each other differ in one voter, so each majority of the one has a node of each majority of the other.
// That holds only if a change is committed before the next begins, and if this leader has committed a record of its own first.
import { ErrorCode } from '../../model/error-codes.ts'
import type { ChangeVotersRequest } from './quorum-messages.ts'
import type { QuorumNode } from './quorum-node.ts'
import { DYNAMIC_VOTERS, isSameReplica, STATIC_VOTERS, supportsKraftVersion, type Voter } from './replicas.ts'
import type { Term } from './term.ts'

interface Refusal {
  readonly error: ErrorCode
  readonly message: string
}

/** The feature kraft.version, and the voters. */
export const FIRST_VOTERS_RECORDS = 2
/** A voter must have had all of the log within so long, or the next commit would wait for it. */
const CAUGHT_UP_MS_MAX = 60 * 60 * 1000

export class VoterChanges {
  readonly #node: QuorumNode
  /** The request that is answered when the set at `offset` is committed. */
  #pending: { readonly ticket: number; readonly offset: number } | null = null
  /** Voters of the settings, by id, as they have introduced themselves in this term. */
  readonly #introduced = new Map<number, Voter>()

  constructor(node: QuorumNode) {
    this.#node = node
  }

  onRequest(term: Term, ticket: number, request: ChangeVotersRequest): void {
    if (request.change === 'update' && !this.#node.log.hasDynamicVoters) {
      this.#introduce(ticket, request.voter)
      return
    }
    const voters = this.#refusal(term) ?? this.#changed(term, request)
    if ('error' in voters) {
      this.#answer(ticket, voters.error, voters.message)
      return
    }
    const offset = this.#append(voters, false)
    if (request.isAnsweredAtOnce) this.#answer(ticket, ErrorCode.None, null)
    else this.#pending = { ticket, offset }
  }

  /** The log names the voters from now on, if it does not yet. There is no way back. */
  onNameVoters(term: Term, ticket: number, isTrial: boolean): void {
    const { log, self, options, committedTo } = this.#node
    if (log.hasDynamicVoters) {
      this.#answer(ticket, ErrorCode.None, null)
      return
    }
    const voters = log.voters.flatMap(({ id }) =>
      id === self.id ? { ...self, endpoints: options.endpoints } : (this.#introduced.get(id) ?? []),
    )
    const isSupported = voters.every((voter) => supportsKraftVersion(voter, DYNAMIC_VOTERS))
    if (voters.length < log.voters.length || !isSupported || !term.proves(committedTo)) {
      const message = `Invalid upgrade of kraft.version to ${DYNAMIC_VOTERS} because not all of the voters support it`
      this.#answer(ticket, ErrorCode.InvalidUpdateVersion, message)
    } else if (isTrial) this.#answer(ticket, ErrorCode.None, null)
    else this.#pending = { ticket, offset: this.#append(voters, true) }
  }

  onCommitted(): void {
    if (this.#pending === null || this.#pending.offset >= this.#node.committedTo) return
    this.#answer(this.#pending.ticket, ErrorCode.None, null)
    this.#pending = null
  }

  /** The change may be carried out or not: whoever asked looks at the quorum. */
  onTermEnded(): void {
    this.#introduced.clear()
    if (this.#pending === null) return
    this.#answer(
      this.#pending.ticket,
      ErrorCode.NotLeaderOrFollower,
      'The leader resigned before the change was committed.',
    )
    this.#pending = null
  }

  /** Returns where the set stands. */
  #append(voters: readonly Voter[], isFirst: boolean): number {
    const { log, epoch, effects } = this.#node
    const { endOffset: baseOffset } = log
    const endOffset = baseOffset + (isFirst ? FIRST_VOTERS_RECORDS : 1)
    effects.push({ type: 'append-voters', epoch, baseOffset, endOffset, voters, isFirst })
    log.append({ epoch, baseOffset, endOffset, voters, content: null })
    return baseOffset
  }

  #introduce(ticket: number, voter: Voter): void {
    if (!this.#node.log.voters.some(({ id }) => id === voter.id)) {
      this.#answer(ticket, ErrorCode.VoterNotFound, `Node ${voter.id} is no voter.`)
    } else if (!supportsKraftVersion(voter, STATIC_VOTERS)) {
      this.#answer(ticket, ErrorCode.InvalidRequest, unsupported(voter, STATIC_VOTERS))
    } else {
      this.#introduced.set(voter.id, voter)
      this.#answer(ticket, ErrorCode.None, null)
    }
  }

  #refusal(term: Term): Refusal | null {
    const { log, committedTo } = this.#node
    const later = (message: string) => ({ error: ErrorCode.RequestTimedOut, message })
    if (!term.proves(committedTo)) return later('The leader has not committed a record of its own yet.')
    if (log.votersOffset >= committedTo) return later('The last change of the voters is not committed yet.')
    if (log.hasDynamicVoters) return null
    const message = 'The voters are those of the settings: the feature kraft.version is 0.'
    return { error: ErrorCode.UnsupportedVersion, message }
  }

  #changed(term: Term, { change, voter }: ChangeVotersRequest): readonly Voter[] | Refusal {
    const { log, nowMs } = this.#node
    const { voters } = log
    const others = voters.filter((each) => !isSameReplica(each, voter))
    if (change !== 'remove' && !supportsKraftVersion(voter, DYNAMIC_VOTERS)) {
      return { error: ErrorCode.InvalidRequest, message: unsupported(voter, DYNAMIC_VOTERS) }
    }
    if (change === 'add') {
      if (voters.some(({ id }) => id === voter.id)) {
        return { error: ErrorCode.DuplicateVoter, message: `Node ${voter.id} is a voter already.` }
      }
      if (!term.wasCaughtUp(voter, nowMs - CAUGHT_UP_MS_MAX)) {
        return { error: ErrorCode.RequestTimedOut, message: `Node ${voter.id} does not have all of the log yet.` }
      }
      return [...voters, voter]
    }
    if (others.length === voters.length) {
      const message = `Node ${voter.id} with directory ${voter.directoryId} is no voter.`
      return { error: ErrorCode.VoterNotFound, message }
    }
    if (change === 'update') return voters.map((each) => (isSameReplica(each, voter) ? voter : each))
    if (others.length > 0) return others
    return { error: ErrorCode.VoterNotFound, message: `Node ${voter.id} is the only voter, and stays.` }
  }

  #answer(ticket: number, error: ErrorCode, message: string | null): void {
    this.#node.reply(ticket, { type: 'change-voters', ...this.#node.standing(error), message })
  }
}

function unsupported({ id, kraftVersions }: Voter, level: number): string {
  const range = `${kraftVersions?.min}-${kraftVersions?.max}`
  return `Node ${id} supports kraft.version ${range}, and the quorum has ${level}.`
}
