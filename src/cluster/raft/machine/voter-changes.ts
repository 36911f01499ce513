// Adds, removes and updates voters, one change at a time (KIP-853). Pure.
//
// That needs a dynamic quorum. Until an operator upgrades, the settings name the voters, without their directory ids
// and versions. So each static voter sends those to each new leader.
//
// Two consecutive voter sets differ in one voter, so each majority of one overlaps each majority of the other. That
// holds only if a change is committed before the next begins, and if this leader has first committed a record of its
// own epoch.
//
// A new voter set applies before it is committed. Without a live majority it would stop the quorum, which could not
// even undo the change. So a removal waits until a majority of the remaining voters has fetched since its request. An
// earlier fetch would prove nothing of a voter that has just died.
import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { ChangeVotersRequest } from './quorum-messages.ts'
import type { QuorumNode } from './quorum-node.ts'
import {
  DYNAMIC_VOTERS,
  isSameReplica,
  majorityOf,
  STATIC_VOTERS,
  supportsKraftVersion,
  type Voter,
} from './replicas.ts'
import type { Term } from './term.ts'

interface VoterError {
  readonly error: ErrorCode
  readonly message: string
}

interface Undecided {
  readonly ticket: number
  readonly request: ChangeVotersRequest
  readonly receivedMs: number
  readonly deadlineMs: number
}

/** A removal waits for this fraction of the fetch timeout, so that its refusal comes before a requester gives up. */
const ROLL_CALL_FETCH_TIMEOUTS = 0.5
/** The upgrade writes two records: kraft.version, and the voters. */
export const FIRST_VOTERS_RECORDS = 2
/** A new voter must have been caught up within this time, or the next commit would wait for it. */
const CAUGHT_UP_MS_MAX = 60 * 60 * 1000

export class VoterChanges {
  readonly #node: QuorumNode
  /** This request gets its response when the voter set at `offset` is committed. */
  #pending: { readonly ticket: number; readonly offset: number } | null = null
  /** Only removals stay here beyond their step. They hold up no other change, so one cannot starve another. */
  #undecided: Undecided[] = []
  /** The static voters, by id, as they have described themselves in this term. */
  readonly #introduced = new Map<number, Voter>()

  constructor(node: QuorumNode) {
    this.#node = node
  }

  get nextDeadlineMs(): number {
    return this.#undecided[0]?.deadlineMs ?? Number.POSITIVE_INFINITY
  }

  onRequest(ticket: number, request: ChangeVotersRequest): void {
    if (request.change === 'update' && !this.#node.log.hasDynamicVoters) {
      this.#introduce(ticket, request.voter)
      return
    }
    const { nowMs, options } = this.#node
    const deadlineMs = nowMs + options.times.fetchTimeoutMs * ROLL_CALL_FETCH_TIMEOUTS
    this.#undecided.push({ ticket, request, receivedMs: nowMs, deadlineMs })
  }

  /** Appends or refuses each requested change that need not wait any longer. */
  decide(term: Term): void {
    if (this.#undecided.length > 0) this.#undecided = this.#undecided.filter((each) => !this.#tryToDecide(term, each))
  }

  /** Upgrades to a dynamic quorum, unless it is one already. The upgrade cannot be undone. */
  onNameVoters(term: Term, ticket: number, isTrial: boolean): void {
    const { log, self, options, committedTo } = this.#node
    if (log.hasDynamicVoters) {
      this.#respond(ticket, ErrorCode.None, null)
      return
    }
    const voters = log.voters.flatMap(({ id }) =>
      id === self.id ? { ...self, endpoints: options.endpoints } : (this.#introduced.get(id) ?? []),
    )
    const isSupported = voters.every((voter) => supportsKraftVersion(voter, DYNAMIC_VOTERS))
    if (voters.length < log.voters.length || !isSupported || !term.proves(committedTo)) {
      const message = `Invalid upgrade of kraft.version to ${DYNAMIC_VOTERS} because not all of the voters support it`
      this.#respond(ticket, ErrorCode.InvalidUpdateVersion, message)
    } else if (isTrial) this.#respond(ticket, ErrorCode.None, null)
    else this.#pending = { ticket, offset: this.#append(voters, true) }
  }

  onCommitted(): void {
    if (this.#pending === null || this.#pending.offset >= this.#node.committedTo) return
    this.#respond(this.#pending.ticket, ErrorCode.None, null)
    this.#pending = null
  }

  /** The pending change may or may not be committed later. The requester must describe the quorum to find out. */
  onTermEnded(): void {
    this.#introduced.clear()
    for (const { ticket } of this.#undecided.splice(0)) {
      this.#respond(ticket, ErrorCode.NotLeaderOrFollower, 'The leader resigned before it began the change.')
    }
    if (this.#pending === null) return
    this.#respond(
      this.#pending.ticket,
      ErrorCode.NotLeaderOrFollower,
      'The leader resigned before the change was committed.',
    )
    this.#pending = null
  }

  #tryToDecide(term: Term, { ticket, request, receivedMs, deadlineMs }: Undecided): boolean {
    const voters = this.#validateState(term) ?? this.#changed(term, request)
    if ('error' in voters) {
      this.#respond(ticket, voters.error, voters.message)
      return true
    }

    const silent = request.change === 'remove' ? term.silentSince(voters, receivedMs) : []
    if (voters.length - silent.length < majorityOf(voters.length)) {
      if (this.#node.nowMs < deadlineMs) return false
      this.#respond(ticket, ErrorCode.RequestTimedOut, noLiveMajority(request.voter, silent))
      return true
    }

    const offset = this.#append(voters, false)
    if (request.respondsAtOnce) this.#respond(ticket, ErrorCode.None, null)
    else this.#pending = { ticket, offset }
    return true
  }

  /** Returns the offset of the new voter set. */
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
      this.#respond(ticket, ErrorCode.VoterNotFound, `Node ${voter.id} is not a voter.`)
    } else if (!supportsKraftVersion(voter, STATIC_VOTERS)) {
      this.#respond(ticket, ErrorCode.InvalidRequest, unsupported(voter, STATIC_VOTERS))
    } else {
      this.#introduced.set(voter.id, voter)
      this.#respond(ticket, ErrorCode.None, null)
    }
  }

  #validateState(term: Term): VoterError | null {
    const { log, committedTo } = this.#node
    const later = (message: string) => ({ error: ErrorCode.RequestTimedOut, message })
    if (!term.proves(committedTo)) return later('The leader has not committed a record of its own yet.')
    if (log.votersOffset >= committedTo) return later('The last change of the voters is not committed yet.')
    if (log.hasDynamicVoters) return null
    const message = 'The quorum is static: the feature kraft.version is 0.'
    return { error: ErrorCode.UnsupportedVersion, message }
  }

  #changed(term: Term, { change, voter }: ChangeVotersRequest): readonly Voter[] | VoterError {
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
      const message = `Node ${voter.id} with directory ${voter.directoryId} is not a voter.`
      return { error: ErrorCode.VoterNotFound, message }
    }
    if (change === 'update') return voters.map((each) => (isSameReplica(each, voter) ? voter : each))
    if (others.length > 0) return others
    return { error: ErrorCode.VoterNotFound, message: `Node ${voter.id} is the only voter, and cannot be removed.` }
  }

  #respond(ticket: number, error: ErrorCode, message: string | null): void {
    this.#node.reply(ticket, { type: 'change-voters', ...this.#node.responseBase(error), message })
  }
}

function noLiveMajority({ id }: Voter, silent: readonly Voter[]): string {
  const silentIds = silent.map((voter) => voter.id).join(', ')
  return `Without node ${id} the voters would have no live majority. First start or remove the silent ones: ${silentIds}.`
}

function unsupported({ id, kraftVersions }: Voter, level: number): string {
  const range = `${kraftVersions?.min}-${kraftVersions?.max}`
  return `Node ${id} supports kraft.version ${range}, and the quorum has ${level}.`
}
