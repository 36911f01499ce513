// `millrace transaction abort`: ends transactions that their producers have left open.
//
// An ongoing transaction is aborted by its coordinator, by fencing the producer. Where no coordinator can end it, this
// command writes the marker to the partition itself (KIP-664). If the coordinator has already decided the outcome, the
// marker carries that outcome.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import { NO_TRANSACTION_TIMEOUT_MS } from '../../../base/model/protocol-values.ts'
import type { TransactionState } from '../../../base/wire/generated/65-describe-transactions.ts'
import type { Cluster } from '../../../client/admin/cluster.ts'
import { mayDescribeAllTransactions, requireAllTopics } from '../../../client/admin/hidden.ts'
import { type OpenTransaction, openTransactionsIn } from '../../../client/admin/open-transactions.ts'
import { RefusedError, throwIfError } from '../../../client/client.ts'
import { nameOf, type TopicPartition } from '../../../client/partitions.ts'
import { initProducer } from '../../../client/producer/identity.ts'
import { retrying } from '../../../client/routing/retries.ts'
import { forEachNamed, type Result } from '../remote.ts'
import { partitionsOf, transactionOf } from './describe.ts'

const COMMITTING = 'PrepareCommit'
const POLL_MS = 50
const END_MS_MAX = 30_000

type Outcome = 'aborted' | 'committed'

export async function abortTransactions(cluster: Cluster, ids: readonly string[]): Promise<Result> {
  const { results, errors } = await forEachNamed(ids, async (transactionalId) => ({
    transactionalId,
    outcome: await abort(cluster, transactionalId),
  }))
  return {
    json: results,
    text: results.map(({ transactionalId, outcome }) => `${outcome} ${transactionalId}`).join('\n'),
    errors,
  }
}

export async function abortPartition(cluster: Cluster, at: TopicPartition, startOffset: number): Promise<Result> {
  const { open, errors } = await openTransactionsIn(cluster, [at])
  if (errors.length > 0) return { json: null, text: '', errors }
  const found = open.find((each) => each.startOffset === startOffset)
  const place = `${nameOf(at)} from offset ${startOffset}`
  if (found === undefined) throw new RefusedError(ErrorCode.InvalidTxnState, `no transaction is open in ${place}`)
  const { owner } = found
  // A hidden id may still be writing, or may have committed in its other partitions.
  if (owner === null && !(await mayDescribeAllTransactions(cluster.client))) {
    const message = 'it is unknown whether the transaction hangs: that needs Describe on all transactional ids'
    throw new RefusedError(ErrorCode.TransactionalIdAuthorizationFailed, message)
  }
  if (owner?.transactionState === 'Ongoing') {
    const message = `its coordinator can abort it in all partitions: abort the transactional id ${JSON.stringify(owner.transactionalId)}`
    throw new RefusedError(ErrorCode.InvalidTxnState, message)
  }
  const outcome = await end(cluster, found)
  return { json: { ...at, startOffset, outcome }, text: `${outcome} ${place}` }
}

async function abort(cluster: Cluster, id: string): Promise<Outcome> {
  const transaction = await transactionOf(cluster, id)
  const { transactionState: state } = transaction
  if (state === 'Ongoing') await fence(cluster, transaction)
  else if (!state.startsWith('Prepare')) throw new RefusedError(ErrorCode.InvalidTxnState, 'it has no open transaction')
  else {
    const { open, errors } = await openTransactionsIn(cluster, partitionsOf(transaction))
    for (const each of open) if (each.owner?.transactionalId === id) await end(cluster, each)
    if (errors.length > 0)
      throw new RefusedError(ErrorCode.InvalidTxnState, `it may still be open: ${errors.join('; ')}`)
    // The transaction's description leaves out the topics that the user may not describe.
    await requireAllTopics(cluster.client, 'ending a transaction in all its partitions')
  }
  return state === COMMITTING ? 'committed' : 'aborted'
}

/** Fences the producer with InitProducerId, and waits until its transaction has been aborted. */
async function fence(cluster: Cluster, { transactionalId, transactionTimeoutMs }: TransactionState): Promise<void> {
  const coordinator = await cluster.transactionCoordinatorOf(transactionalId)
  const mayRetry = (error: unknown) => error instanceof RefusedError && error.code === ErrorCode.ConcurrentTransactions
  await retrying({ timeoutMs: END_MS_MAX, backoffMsMin: POLL_MS, mayRetry }, () =>
    initProducer(
      coordinator,
      transactionalId,
      transactionTimeoutMs,
      transactionTimeoutMs === NO_TRANSACTION_TIMEOUT_MS,
    ),
  )
}

/** Writes the marker to one partition, with the newest producer and coordinator epochs that the partition has seen. */
async function end(cluster: Cluster, { producer, owner, topic, partition }: OpenTransaction): Promise<Outcome> {
  const isCommit = owner?.transactionState === COMMITTING
  const errorCode = await cluster.writeMarker(
    { topic, partition },
    {
      producerId: producer.producerId,
      producerEpoch: producer.producerEpoch,
      transactionResult: isCommit,
      coordinatorEpoch: Math.max(0, producer.coordinatorEpoch),
      transactionVersion: 0,
    },
  )
  throwIfError(errorCode, null)
  return isCommit ? 'committed' : 'aborted'
}
