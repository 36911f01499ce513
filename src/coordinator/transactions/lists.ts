// ListTransactions: the ids of this machine that pass some filters.
//
// There may be a million, and a pattern costs more than a look. So a list is made in pieces, and other requests come in between.

import { type LinearPattern, linearPattern } from '../../lib/linear-pattern.ts'
import { ErrorCode } from '../../model/error-codes.ts'
import type {
  TransactionState as ListedTransaction,
  ListTransactionsRequest,
  ListTransactionsResponse,
} from '../../wire/generated/66-list-transactions.ts'
import type { RequestEvent } from '../contract.ts'
import { Timer } from '../turn.ts'
import type { TransactionTurn } from './contract.ts'
import { STATUS_NAMES, type TransactionState } from './transaction-state.ts'
import type { TransactionalIds } from './transactional-ids.ts'

/** What Kafka has in memory only; a filter may name them. */
const UNSEEN_STATUS_NAMES = ['Dead', 'PrepareEpochFence']
const KNOWN_STATUS_NAMES: ReadonlySet<string> = new Set([...STATUS_NAMES, ...UNSEEN_STATUS_NAMES])

/** A step's share of the work: a millisecond, or some tens with a pattern that is made to be slow. */
const STEP_COST = 1_000_000
/** For one id. Only a large pattern and an id of many thousand characters come to more. */
const MATCH_COST_MAX = 8_000_000
const ID_COST = 64
/** Less would be the same step. */
const PAUSE_MS = 1

type Filter = (id: string, state: TransactionState) => boolean

/** A list that is being made. */
interface Listing {
  readonly rest: Iterator<[string, TransactionState]>
  readonly isListed: Filter
  readonly costOf: (id: string) => number
  readonly found: ListedTransaction[]
  readonly answer: (error: ErrorCode, found: ListedTransaction[]) => void
}

export class Lists {
  readonly #turn: TransactionTurn
  readonly #ids: TransactionalIds
  /** Those that go on, by token. */
  readonly #timers = new Map<number, Timer>()

  constructor(turn: TransactionTurn, ids: TransactionalIds) {
    this.#turn = turn
    this.#ids = ids
  }

  onRequest({ token, request }: RequestEvent<ListTransactionsRequest, ListTransactionsResponse>): void {
    const { stateFilters, transactionalIdPattern } = request
    const pattern = transactionalIdPattern ? linearPattern(transactionalIdPattern) : undefined
    const unknownStateFilters = stateFilters.filter((name) => !KNOWN_STATUS_NAMES.has(name))
    const answer = (errorCode: ErrorCode, transactionStates: ListedTransaction[]): void => {
      this.#timers.delete(token)
      this.#turn.respond(token, { throttleTimeMs: 0, errorCode, unknownStateFilters, transactionStates })
    }
    if (pattern === null) {
      answer(ErrorCode.InvalidRegularExpression, [])
      return
    }
    const isListed = this.#filter(request, pattern)
    const costOf = (id: string): number => ID_COST + (pattern === undefined ? 0 : (ID_COST + pattern.size) * id.length)
    const listing = { rest: this.#ids.all(), isListed, costOf, found: [], answer }
    const timer = new Timer(() => {
      if (!goOn(listing)) this.#turn.schedule(timer, PAUSE_MS)
    })
    this.#timers.set(token, timer)
    timer.fire()
  }

  /** Nobody waits for that list any more. */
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
      // Kafka counts from -1 where no transaction has begun: those are listed whatever the duration is.
      (durationFilter < 0 || this.#turn.wallMs - startMs > durationFilter) &&
      (pattern === undefined || pattern.matches(id))
  }
}

/** One step. Returns whether the list is answered. */
function goOn({ rest, isListed, costOf, found, answer }: Listing): boolean {
  for (let cost = 0; cost < STEP_COST; ) {
    const next = rest.next()
    if (next.done) {
      answer(ErrorCode.None, found)
      return true
    }
    const [id, state] = next.value
    const idCost = costOf(id)
    if (idCost > MATCH_COST_MAX) {
      answer(ErrorCode.InvalidRegularExpression, [])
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
