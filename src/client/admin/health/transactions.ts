// Finds the transactions that only an operator can end (KIP-664). They block every read_committed consumer of their partitions.
import { TRANSACTIONS_TOPIC } from '../../../model/ids.ts'
import type { MetadataResponseTopic } from '../../../wire/generated/03-metadata.ts'
import { type Unknown, unknownOf } from '../brokers.ts'
import type { Cluster } from '../cluster.ts'
import { fencingEpochOf, openTransactionsIn } from '../open-transactions.ts'
import type { TopicPartition } from '../partitions.ts'

export interface StuckTransaction extends TopicPartition {
  readonly startOffset: number
  /** The id whose marker the partition rejects. It is null for a hanging transaction, which no coordinator knows. */
  readonly transactionalId: string | null
}

/** Partitions without a leader are left out: they are reported as offline. */
export async function surveyTransactions(
  cluster: Cluster,
  topics: readonly MetadataResponseTopic[],
): Promise<readonly StuckTransaction[] | Unknown> {
  const led = topics.flatMap(({ name, partitions }) =>
    partitions.flatMap(({ partitionIndex: partition, leaderId }) =>
      leaderId < 0 ? [] : { topic: name ?? '', partition },
    ),
  )
  try {
    const { open, errors } = await openTransactionsIn(cluster, led)
    const epochs = open.length === 0 ? new Map() : await cluster.leaderEpochsOf(TRANSACTIONS_TOPIC)
    const stuck = open
      .filter((each) => each.owner === null || fencingEpochOf(each, each.owner, epochs) !== null)
      .map(({ topic, partition, startOffset, owner }) => ({
        ...{ topic, partition, startOffset },
        transactionalId: owner?.transactionalId ?? null,
      }))
    return stuck.length === 0 && errors.length > 0 ? { unknown: errors[0]! } : stuck
  } catch (error) {
    return unknownOf(error)
  }
}
