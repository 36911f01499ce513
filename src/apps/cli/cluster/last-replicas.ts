// Gives up the records that only a dead node has, for `millrace cluster remove --accept-loss`.
//
// An offline partition is reassigned like any other, and then gets a leader by an unclean election. That elects a
// replica which lacks some records, or else a new and empty one.
//
// Invariant: nothing is given up while a registered broker may still return with a replica of the partition.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import { electLeadersApi } from '../../../base/wire/generated/43-elect-leaders.ts'
import { errorLines } from '../../../client/admin/errors.ts'
import { type Client, throwIfError } from '../../../client/client.ts'
import { byTopic, nameOf } from '../../../client/partitions.ts'
import { brokerOf, type FoundPartition, hasReplicaOn, type Placement } from './placement.ts'

const TIMEOUT_MS = 30_000
const UNCLEAN = 1

export function offlineOn({ partitions }: Placement, node: number): FoundPartition[] {
  return partitions.filter((each) => each.leader === null && hasReplicaOn(each, node))
}

/** Returns the node's offline partitions that have nobody left to wait for. */
export function abandonedOn(placement: Placement, node: number): FoundPartition[] {
  if (brokerOf(placement, node) !== undefined) return []
  const mayReturn = (id: number) => brokerOf(placement, id)?.isServing === false
  return offlineOn(placement, node).filter(({ replicas, removing }) => ![...replicas, ...removing].some(mayReturn))
}

/** Holds an election in each abandoned partition that has a replica on a serving broker. Resolves to their names. */
export async function electWithLoss(client: Client, placement: Placement, node: number) {
  const isServing = (id: number) => brokerOf(placement, id)?.isServing
  const ready = abandonedOn(placement, node).filter(({ replicas }) => replicas.some(isServing))
  const elected: string[] = []
  const errors: string[] = []
  if (ready.length === 0) return { elected, errors }

  const request = { electionType: UNCLEAN, topicPartitions: byTopic(ready), timeoutMs: TIMEOUT_MS }
  const { errorCode, replicaElectionResults } = await client.request(electLeadersApi, request)
  throwIfError(errorCode)
  for (const { topic, partitionResult } of replicaElectionResults) {
    for (const { partitionId: partition, errorCode, errorMessage } of partitionResult) {
      const name = nameOf({ topic, partition })
      if (errorCode === ErrorCode.None) elected.push(name)
      else if (errorCode !== ErrorCode.ElectionNotNeeded) errors.push(...errorLines(name, errorCode, errorMessage))
    }
  }
  return { elected, errors }
}
