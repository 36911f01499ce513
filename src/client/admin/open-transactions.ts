// Finds the open transactions of partitions, and matches each with its transactional id, which only the coordinators
// know (KIP-664).
import { coordinatorPartition } from '../../base/model/coordinator-partition.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { TRANSACTIONS_TOPIC } from '../../base/model/ids.ts'
import { OPEN_TRANSACTION_STATES } from '../../base/model/protocol-values.ts'
import type { ProducerState } from '../../base/wire/generated/61-describe-producers.ts'
import { describeTransactionsApi, type TransactionState } from '../../base/wire/generated/65-describe-transactions.ts'
import {
  type TransactionState as ListedTransaction,
  listTransactionsApi,
} from '../../base/wire/generated/66-list-transactions.ts'
import { RefusedError, throwIfError } from '../client.ts'
import { nameOf, type TopicPartition } from '../partitions.ts'
import type { Cluster, FoundProducers } from './cluster.ts'
import { errorLines } from './errors.ts'
import { areLeadersSteady } from './steady-leaders.ts'

export interface OpenTransaction extends TopicPartition {
  readonly startOffset: number
  /** The timestamp of the producer's last record in the partition. */
  readonly lastRecordMs: number
  readonly producer: ProducerState
  /** It is null for a hanging transaction, which no coordinator will end. */
  readonly owner: TransactionState | null
}

interface Survey {
  readonly open: readonly OpenTransaction[]
  readonly errors: readonly string[]
}

/**
 * Lists the partitions' open transactions by offset, and the partitions that failed. Throws a `RefusedError` if a
 * coordinator is missing, or if a transaction seems to hang while a leader is changing.
 */
export async function openTransactionsIn(cluster: Cluster, partitions: readonly TopicPartition[]): Promise<Survey> {
  const first = await survey(cluster, partitions)
  if (first.open.every(({ owner }) => owner !== null)) return first

  const topics = [...new Set([TRANSACTIONS_TOPIC, ...first.open.map(({ topic }) => topic)])]
  const before = await cluster.leaderViews(topics)
  const second = await survey(cluster, partitions)
  const suspects = second.open.filter(({ owner }) => owner === null)
  if (suspects.length === 0 || areLeadersSteady(before, await cluster.leaderViews(topics), suspects)) return second
  throw new RefusedError(ErrorCode.CoordinatorNotAvailable, 'a leader or a coordinator is changing: try again')
}

async function survey(cluster: Cluster, partitions: readonly TopicPartition[]): Promise<Survey> {
  const found = await cluster.producers(partitions)
  const unowned = openIn(found)
  const owners = await ownersOf(cluster, new Set(unowned.map(({ producer }) => producer.producerId)))
  const open = unowned.map((each) => ({ ...each, owner: owners.find((owner) => isOwnerOf(each, owner)) ?? null }))
  // A transaction that ended after the partition was queried is unknown to the coordinators too, so suspects are
  // checked again.
  const suspects = open.filter(({ owner }) => owner === null).map(({ topic, partition }) => ({ topic, partition }))
  const again = suspects.length === 0 ? [] : await cluster.producers(suspects)
  const stillOpen = new Set(openIn(again).map(keyOf))
  return {
    open: open.filter((each) => each.owner !== null || stillOpen.has(keyOf(each))),
    errors: [...found, ...again].flatMap((each) =>
      errorLines(nameOf(each), each.errorCode, each.connectionFailure ?? null),
    ),
  }
}

type UnownedTransaction = Omit<OpenTransaction, 'owner'>

function openIn(found: readonly FoundProducers[]): UnownedTransaction[] {
  return found.flatMap(({ topic, partition, producers }) =>
    producers
      .filter(({ currentTxnStartOffset }) => currentTxnStartOffset >= 0)
      .sort((a, b) => a.currentTxnStartOffset - b.currentTxnStartOffset)
      .map((producer) => ({
        topic,
        partition,
        producer,
        startOffset: producer.currentTxnStartOffset,
        lastRecordMs: producer.lastTimestamp,
      })),
  )
}

function keyOf(open: UnownedTransaction): string {
  return `${nameOf(open)} ${open.startOffset}`
}

function isOwnerOf(
  { topic, partition, producer }: UnownedTransaction,
  { producerId, topics }: TransactionState,
): boolean {
  return (
    producerId === producer.producerId &&
    topics.some((each) => each.topic === topic && each.partitions.includes(partition))
  )
}

/**
 * Resolves to the producers' open transactions. Throws a `RefusedError` unless every coordinator responds: a missing
 * one may own any.
 */
async function ownersOf(cluster: Cluster, producerIds: ReadonlySet<number>): Promise<TransactionState[]> {
  if (producerIds.size === 0) return []
  const { listed, gaps } = await listedTransactions(cluster, { states: OPEN_TRANSACTION_STATES, producerIds })
  if (gaps.length > 0) throw new RefusedError(ErrorCode.CoordinatorNotAvailable, gaps.join('; '))
  const described = listed.map(async ({ coordinatorId, transactionalId }) => {
    const { transactionStates } = await cluster.call(coordinatorId, (coordinator) =>
      coordinator.request(describeTransactionsApi, { transactionalIds: [transactionalId] }),
    )
    for (const { errorCode } of transactionStates) throwIfError(errorCode)
    return transactionStates
  })
  return (await Promise.all(described)).flat()
}

type CoordinatedTransaction = ListedTransaction & { readonly coordinatorId: number }

/** Lists the transactions of all coordinators. `gaps` has a line for each reason why transactions may be missing. */
export async function listedTransactions(
  cluster: Cluster,
  filters: { readonly states?: readonly string[]; readonly producerIds?: ReadonlySet<number> } = {},
): Promise<{ listed: CoordinatedTransaction[]; gaps: string[] }> {
  const { states = [], producerIds = new Set() } = filters
  const lists: CoordinatedTransaction[][] = []
  const gaps = await cluster.eachCoordinator(TRANSACTIONS_TOPIC, async (coordinator, coordinatorId) => {
    const { errorCode, transactionStates } = await coordinator.request(listTransactionsApi, {
      stateFilters: [...states],
      producerIdFilters: [...producerIds],
      durationFilter: -1,
      transactionalIdPattern: null,
    })
    throwIfError(errorCode)
    lists.push(transactionStates.map((state) => ({ ...state, coordinatorId })))
  })
  return { listed: lists.flat(), gaps }
}

/**
 * Returns the epoch that fences the transaction's marker in the partition, or null. `epochs` are the leader epochs of
 * the coordinators.
 */
export function fencingEpochOf(
  { producer }: OpenTransaction,
  { transactionalId, transactionState, producerEpoch }: TransactionState,
  epochs: ReadonlyMap<number, number>,
): string | null {
  if (!transactionState.startsWith('Prepare')) return null
  if (producer.producerEpoch > producerEpoch) return `producer epoch ${producer.producerEpoch}`
  // An epoch that is unknown, as to a user who may not describe the topic, shows no fencing.
  const coordinatorEpoch = epochs.get(coordinatorPartition(transactionalId, epochs.size)) ?? Number.POSITIVE_INFINITY
  return producer.coordinatorEpoch > coordinatorEpoch ? `coordinator epoch ${producer.coordinatorEpoch}` : null
}
