// Finds the transactions that only an operator can end (KIP-664). They block every read_committed consumer of their
// partitions.

import { Operation, ResourceType } from '../../../base/model/acl.ts'
import { TRANSACTIONS_TOPIC } from '../../../base/model/ids.ts'
import type { MetadataResponseTopic } from '../../../base/wire/generated/03-metadata.ts'
import type { Client } from '../../client.ts'
import type { TopicPartition } from '../../partitions.ts'
import { type Unknown, unknownOf } from '../../routing/brokers.ts'
import type { Cluster } from '../cluster.ts'
import { mayDescribeAllTransactions } from '../hidden.ts'
import { fencingEpochOf, openTransactionsIn } from '../open-transactions.ts'
import { deniedAmong } from '../own-rights.ts'

export interface StuckTransaction extends TopicPartition {
  readonly startOffset: number
  /** The id whose marker the partition rejects. It is null for a hanging transaction, which no coordinator knows. */
  readonly transactionalId: string | null
}

/** The user lacks Read on a topic, or Describe on a transactional id. */
export const DENIED = 'denied'

/** Partitions without a leader are left out: they are reported as offline. */
export async function surveyTransactions(
  client: Client,
  cluster: Cluster,
  topics: readonly MetadataResponseTopic[],
): Promise<readonly StuckTransaction[] | Unknown | typeof DENIED> {
  const led = topics.flatMap(({ name, partitions }) =>
    partitions.flatMap(({ partitionIndex: partition, leaderId }) =>
      leaderId < 0 ? [] : { topic: name ?? '', partition },
    ),
  )
  try {
    const unread = await deniedAmong(client, Operation.Read, ResourceType.Topic, [
      ...new Set(led.map(({ topic }) => topic)),
    ])
    const { open, errors } = await openTransactionsIn(
      cluster,
      led.filter(({ topic }) => !unread.has(topic)),
    )
    const isAnyEnding = open.some(({ owner }) => owner?.transactionState.startsWith('Prepare'))
    const epochs = isAnyEnding ? await cluster.leaderEpochsOf(TRANSACTIONS_TOPIC) : new Map()
    const stuck = open
      .filter((each) => each.owner === null || fencingEpochOf(each, each.owner, epochs) !== null)
      .map(({ topic, partition, startOffset, owner }) => ({
        topic,
        partition,
        startOffset,
        transactionalId: owner?.transactionalId ?? null,
      }))
    const isAnyUnowned = stuck.some(({ transactionalId }) => transactionalId === null)
    if (isAnyUnowned && !(await mayDescribeAllTransactions(client))) return DENIED
    if (stuck.length > 0 || errors.length + unread.size === 0) return stuck
    const failure = errors.find((line) => !line.endsWith('TOPIC_AUTHORIZATION_FAILED'))
    return failure === undefined ? DENIED : { unknown: failure }
  } catch (error) {
    return unknownOf(error)
  }
}
