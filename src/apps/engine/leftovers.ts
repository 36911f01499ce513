// Ends what the program's earlier runs have left behind: their members of groups, their deliveries of jobs, and their
// open transactions. All have died with their engine, so no session and no timeout need run out.
//
// Owner: the calling thread, in the background of `Engine.open`.
// Invariant: it touches nothing of this run, and nothing of a client that can outlive the engine.
import { ErrorCode } from '../../base/model/error-codes.ts'
import { describeTransactionsApi } from '../../base/wire/generated/65-describe-transactions.ts'
import { writeShareGroupStateApi } from '../../base/wire/generated/85-write-share-group-state.ts'
import { listGroups } from '../../client/apis.ts'
import { type Client, hasCode, RefusedError, throwIfError } from '../../client/client.ts'
import { initProducer } from '../../client/producer/identity.ts'
import { isTransient, type Notify, pause, retrying } from '../../client/routing/retries.ts'
import { DeliveryState, UNCHANGED, UNKNOWN } from '../../groups/share/contract.ts'
import { type Connect, dialEngine, endsWithEngine, removeMembers } from './local-log.ts'
import type { InterruptedJob, RunningJobs } from './running-jobs.ts'
import type { TransactionalIds } from './transactional-ids.ts'

/**
 * The program's groups and transactions wait at most this long, because a coordinator with a damaged log never loads,
 * and must not hold up the others. It was chosen, not measured.
 */
const PATIENCE_MS = 5000
/** By then the default sessions of 45 s have ended by themselves. */
const RETRY_MS_MAX = 60_000
/** A small coordinator loads, and a marker is written, in a few milliseconds. */
const BACKOFF_MS_MIN = 5

export interface LeftoversOptions {
  readonly connect: Connect
  /** The id of this run's client. */
  readonly clientId: string
  /** It is false if the directory has never had a group. */
  readonly hasGroups: boolean
  readonly transactionalIds: TransactionalIds
  readonly runningJobs: RunningJobs | undefined
  readonly notify: Notify
}

export class Leftovers {
  /** Resolves when the leftovers are gone, or when they are not worth waiting for any longer. */
  readonly cleared: Promise<void>
  readonly #options: LeftoversOptions
  readonly #ending = new AbortController()
  readonly #ended: Promise<void>

  constructor(options: LeftoversOptions) {
    this.#options = options
    this.cleared = pause(PATIENCE_MS, this.#ending.signal)
    this.#ended = this.#clear().finally(() => this.#ending.abort())
  }

  /** Resolves when nothing is written to the directory any more. The next run does what is left. */
  close(): Promise<void> {
    this.#ending.abort()
    return this.#ended
  }

  async #clear(): Promise<void> {
    const { hasGroups, transactionalIds, runningJobs } = this.#options
    await Promise.all([
      hasGroups && this.#persist('members', (engine) => this.#removeMembers(engine)),
      runningJobs?.hasInterrupted &&
        this.#persist('deliveries', (engine) => this.#countDeliveries(engine, runningJobs)),
      transactionalIds.abandoned.length > 0 && this.#persist('transactions', (engine) => this.#abort(engine)),
    ])
  }

  async #persist(what: string, attempt: (engine: Client) => Promise<void>): Promise<void> {
    const { connect, clientId, notify } = this.#options
    const { signal } = this.#ending
    const mayRetry = (error: unknown) => isTransient(error) && !signal.aborted
    try {
      const engine = await dialEngine(connect, clientId, signal)
      await retrying({ timeoutMs: RETRY_MS_MAX, backoffMsMin: BACKOFF_MS_MIN, mayRetry }, () => attempt(engine))
    } catch (error) {
      if (signal.aborted) return
      const advice = 'If the disk is damaged, see engine.acceptLoss'
      notify(`the ${what} of earlier runs end only by their timeouts: ${(error as Error).message}. ${advice}`)
    }
  }

  async #removeMembers(engine: Client): Promise<void> {
    const { errorCode, groups } = await engine.request(listGroups, { statesFilter: [], typesFilter: [] })
    throwIfError(errorCode)
    const groupIds = groups.filter(({ groupState }) => groupState !== 'Empty').map(({ groupId }) => groupId)
    const isDead = (clientId: string) => endsWithEngine(clientId) && clientId !== this.#options.clientId
    if (groupIds.length > 0) await removeMembers(engine, groupIds, isDead)
  }

  async #countDeliveries(engine: Client, runningJobs: RunningJobs): Promise<void> {
    const { errorCode, groups } = await engine.request(listGroups, { statesFilter: [], typesFilter: ['share'] })
    throwIfError(errorCode)
    for (const { groupId } of groups) {
      for (const job of runningJobs.interruptedOf(groupId)) await storeDelivery(engine, groupId, job)
    }
    runningJobs.forgetInterrupted()
  }

  /** Rejects with a retriable error until every partition has its marker, so that reads find the whole log stable. */
  async #abort(engine: Client): Promise<void> {
    const { transactionalIds } = this.#options
    const request = { transactionalIds: transactionalIds.abandoned }
    const { transactionStates } = await engine.request(describeTransactionsApi, request)
    let isEnding = false
    for (const { transactionalId, transactionState, errorCode, producerId, producerEpoch } of transactionStates) {
      if (errorCode === ErrorCode.TransactionalIdNotFound) continue
      throwIfError(errorCode)
      // The program may have taken the id meanwhile, which aborts the earlier transaction too.
      if (!transactionalIds.abandoned.includes(transactionalId)) continue
      isEnding ||= transactionState === 'Ongoing' || transactionState.startsWith('Prepare')
      if (transactionState !== 'Ongoing') continue
      // The coordinator begins the abort and refuses the request, so the timeout of 1 ms never applies.
      await initProducer(engine, transactionalId, 1, false, { producerId, producerEpoch }).catch((error) => {
        if (!hasCode(error, ErrorCode.ConcurrentTransactions, ErrorCode.ProducerFenced)) throw error
      })
    }
    if (isEnding) throw new RefusedError(ErrorCode.ConcurrentTransactions, 'their markers are not written yet')
    await transactionalIds.forgetEarlier()
  }
}

/** A stored state with a higher count, or a settled one, overrides this. So it may be stored any number of times. */
async function storeDelivery(engine: Client, groupId: string, job: InterruptedJob): Promise<void> {
  const { topicId, partition, offset, deliveryCount } = job
  const range = {
    firstOffset: offset,
    lastOffset: offset,
    deliveryState: DeliveryState.Available,
    deliveryCount,
    retryAtMs: 0,
  }
  const unfenced = { stateEpoch: -1, leaderEpoch: -1, createdMs: -1 }
  const row = { partition, ...unfenced, startOffset: UNCHANGED, deliveryCompleteCount: UNKNOWN, stateBatches: [range] }
  const { results } = await engine.request(writeShareGroupStateApi, {
    groupId,
    topics: [{ topicId, partitions: [row] }],
  })
  const { errorCode, errorMessage } = results[0]!.partitions[0]!
  // The topic, or the group's state of it, may have been deleted.
  const isGone = errorCode === ErrorCode.UnknownTopicOrPartition || errorCode === ErrorCode.InvalidRequest
  if (!isGone) throwIfError(errorCode, errorMessage)
}
