// ListTransactions (KIP-664): the machine's transactional ids that match the request's filters.
//
// There may be a million ids, and matching a pattern is costly. So a list is built in slices, and other requests run in
// between.

import { type LinearPattern, linearPattern } from '../../../base/lib/linear-pattern.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import type {
  TransactionState as ListedTransaction,
  ListTransactionsRequest,
  ListTransactionsResponse,
} from '../../../base/wire/generated/66-list-transactions.ts'
import type { RequestEvent } from '../contract.ts'
import { Timer } from '../turn.ts'
import type { TransactionTurn } from './contract.ts'
import { STATUS_NAMES, type TransactionState } from './transaction-state.ts'
import type { TransactionalIds } from './transactional-ids.ts'

/** Kafka has these states in memory only, but a filter may name them. */
const UNSEEN_STATUS_NAMES = ['Dead', 'PrepareEpochFence']
const KNOWN_STATUS_NAMES: ReadonlySet<string> = new Set([...STATUS_NAMES, ...UNSEEN_STATUS_NAMES])

/** The budget of one step: about a millisecond, or some tens with a pattern that is designed to be slow. */
const STEP_COST = 1_000_000
/** The budget for one id. Only a large pattern with an id of many thousand characters exceeds it. */
const MATCH_COST_MAX = 8_000_000
const ID_COST = 64
/** A shorter delay would run the next slice in the same step. */
const SLICE_DELAY_MS = 1

type Filter = (id: string, state: TransactionState) => boolean

/** A list in progress. */
interface Listing {
  readonly remaining: Iterator<[string, TransactionState]>
  readonly isListed: Filter
  readonly costOf: (id: string) => number
  readonly found: ListedTransaction[]
  readonly respond: (error: ErrorCode, found: ListedTransaction[]) => void
}

export class Lists {
  readonly #turn: TransactionTurn
  readonly #ids: TransactionalIds
  /** The timers of the lists in progress, by token. */
  readonly #timers = new Map<number, Timer>()

  constructor(turn: TransactionTurn, ids: TransactionalIds) {
    this.#turn = turn
    this.#ids = ids
  }

  onRequest({ token, request }: RequestEvent<ListTransactionsRequest, ListTransactionsResponse>): void {
    const { stateFilters, transactionalIdPattern } = request
    const pattern = transactionalIdPattern ? linearPattern(transactionalIdPattern) : undefined
    const unknownStateFilters = stateFilters.filter((name) => !KNOWN_STATUS_NAMES.has(name))
    const respond = (errorCode: ErrorCode, transactionStates: ListedTransaction[]): void => {
      this.#timers.delete(token)
      this.#turn.respond(token, { errorCode, unknownStateFilters, transactionStates })
    }
    if (pattern === null) {
      respond(ErrorCode.InvalidRegularExpression, [])
      return
    }
    const isListed = this.#filter(request, pattern)
    const costOf = (id: string): number => ID_COST + (pattern === undefined ? 0 : (ID_COST + pattern.size) * id.length)
    const listing = { remaining: this.#ids.all(), isListed, costOf, found: [], respond }
    const timer = new Timer(() => {
      if (!scanSlice(listing)) this.#turn.schedule(timer, SLICE_DELAY_MS)
    })
    this.#timers.set(token, timer)
    timer.fire()
  }

  /** Abandons the list of a closed connection. */
  onGone(token: number): void {
    const timer = this.#timers.get(token)
    if (timer !== undefined) this.#turn.cancel(timer)
    this.#timers.delete(token)
  }

  #filter(request: ListTransactionsRequest, pattern: LinearPattern | undefined): Filter {
    const { durationFilter } = request
    const statuses = new Set(request.stateFilters)
    const producerIds = new Set(request.producerIdFilters)
    return (id, { status, producerId, startMs }) =>
      (statuses.size === 0 || statuses.has(STATUS_NAMES[status]!)) &&
      (producerIds.size === 0 || producerIds.has(producerId)) &&
      // As in Kafka, an id without a transaction has the start time -1, and so matches any duration.
      (durationFilter < 0 || this.#turn.wallMs - startMs > durationFilter) &&
      (pattern === undefined || pattern.matches(id))
  }
}

/** Scans one slice. Returns whether the response has been sent. */
function scanSlice({ remaining, isListed, costOf, found, respond }: Listing): boolean {
  for (let cost = 0; cost < STEP_COST;) {
    const next = remaining.next()
    if (next.done) {
      respond(ErrorCode.None, found)
      return true
    }
    const [id, state] = next.value
    const idCost = costOf(id)
    if (idCost > MATCH_COST_MAX) {
      respond(ErrorCode.InvalidRegularExpression, [])
      return true
    }
    cost += idCost
    if (isListed(id, state)) found.push(listed(id, state))
  }
  return false
}

function listed(transactionalId: string, { producerId, status }: TransactionState): ListedTransaction {
  return { transactionalId, producerId, transactionState: STATUS_NAMES[status]! }
}
