// `millrace transaction describe`: shows a transaction and each partition that still lacks its marker, with the reason
// if that is fenced.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import { TRANSACTIONS_TOPIC } from '../../../base/model/ids.ts'
import {
  describeTransactionsApi,
  type TransactionState,
} from '../../../base/wire/generated/65-describe-transactions.ts'
import type { Cluster } from '../../../client/admin/cluster.ts'
import { fencingEpochOf, openTransactionsIn } from '../../../client/admin/open-transactions.ts'
import { throwIfError } from '../../../client/client.ts'
import { nameOf, type TopicPartition } from '../../../client/partitions.ts'
import { forEachNamed, type Result } from '../remote.ts'
import { NONE, table } from '../table.ts'

interface Described {
  readonly transactionalId: string
  readonly state: string
  readonly producerId: number
  readonly producerEpoch: number
  readonly timeoutMs: number
  /** It is null if the producer has not begun a transaction since it started. */
  readonly started: string | null
  readonly partitions: readonly (TopicPartition & {
    /** It is null if the transaction has no record in the partition. */
    readonly startOffset: number | null
    /** The partition's newer producer or coordinator epoch, which fences the marker. */
    readonly refusedFor: string | null
  })[]
}

/** Throws a `RefusedError`, also if the id does not exist. */
export async function transactionOf(cluster: Cluster, transactionalId: string): Promise<TransactionState> {
  const coordinator = await cluster.transactionCoordinatorOf(transactionalId)
  const { transactionStates } = await coordinator.request(describeTransactionsApi, {
    transactionalIds: [transactionalId],
  })
  const { errorCode } = transactionStates[0]!
  throwIfError(errorCode, errorCode === ErrorCode.TransactionalIdNotFound ? 'there is no such transactional id' : null)
  return transactionStates[0]!
}

/** Returns the partitions in which the transaction has not ended. */
export function partitionsOf({ topics }: TransactionState): TopicPartition[] {
  return topics.flatMap(({ topic, partitions }) => partitions.map((partition) => ({ topic, partition })))
}

export async function describeTransactionsOf(cluster: Cluster, ids: readonly string[]): Promise<Result> {
  const { results, errors } = await forEachNamed(ids, (id) => describe(cluster, id))
  return {
    json: results,
    text: table(
      [
        'TRANSACTIONAL ID',
        'STATE',
        'PRODUCER ID',
        'EPOCH',
        'STARTED',
        'TOPIC',
        'PARTITION',
        'START OFFSET',
        'MARKER FENCED BY',
      ],
      results.flatMap(({ partitions, ...each }) => {
        const cells = [each.transactionalId, each.state, each.producerId, each.producerEpoch, each.started ?? NONE]
        if (partitions.length === 0) return [[...cells, NONE, NONE, NONE, NONE]]
        return partitions.map(({ topic, partition, startOffset, refusedFor }) => [
          ...[...cells, topic, partition, startOffset ?? NONE, refusedFor ?? NONE],
        ])
      }),
    ),
    errors,
  }
}

async function describe(cluster: Cluster, id: string): Promise<Described> {
  const transaction = await transactionOf(cluster, id)
  const partitions = partitionsOf(transaction)
  const { open } = await openTransactionsIn(cluster, partitions)
  const epochs = await cluster.leaderEpochsOf(TRANSACTIONS_TOPIC)
  return {
    transactionalId: id,
    state: transaction.transactionState,
    producerId: transaction.producerId,
    producerEpoch: transaction.producerEpoch,
    timeoutMs: transaction.transactionTimeoutMs,
    started: transaction.transactionStartTimeMs < 0 ? null : new Date(transaction.transactionStartTimeMs).toISOString(),
    partitions: partitions.map((at) => {
      const here = open.find(
        (each) => nameOf(each) === nameOf(at) && each.producer.producerId === transaction.producerId,
      )
      const refusedFor = here ? fencingEpochOf(here, transaction, epochs) : null
      return { ...at, startOffset: here?.startOffset ?? null, refusedFor }
    }),
  }
}
