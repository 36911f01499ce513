import { expect, test } from 'vitest'
import { findPlacement } from '../../../../src/apps/cli/cluster/placement.ts'
import type { Client } from '../../../../src/client/client.ts'

/**
 * A partition is reassigned from broker 1 to broker 4. That completes after the first ListPartitionReassignments
 * response.
 */
function clientOf(): Pick<Client, 'request'> {
  let isReassigning = true
  const reassignment = { partitionIndex: 0, replicas: [4, 2, 3, 1], addingReplicas: [4], removingReplicas: [1] }
  const request = async ({ name }: { name: string }) => {
    if (name === 'DescribeCluster') return { errorCode: 0, brokers: [] }
    if (name === 'ListPartitionReassignments') {
      const topics = isReassigning ? [{ name: 't', partitions: [reassignment] }] : []
      isReassigning = false
      return { errorCode: 0, topics }
    }
    const partition = { partitionIndex: 0, leaderId: 2, replicaNodes: [4, 2, 3], isrNodes: [2, 3, 4] }
    return { topics: [{ name: 't', isInternal: false, partitions: [partition] }] }
  }
  return { request } as unknown as Client
}

test('a reassignment that completes between two requests leaves no removed or adding replica in the placement', async () => {
  const { partitions } = await findPlacement(clientOf())
  expect(partitions).toMatchObject([{ replicas: [4, 2, 3], adding: [], removing: [] }])
})
