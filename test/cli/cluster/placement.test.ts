import { expect, test } from 'vitest'
import { findPlacement } from '../../../src/cli/cluster/placement.ts'
import type { Client } from '../../../src/client/client.ts'

/** A partition that moves from broker 1 to broker 4. The move ends when the first list of moves has been answered. */
function clientOf(): Pick<Client, 'request'> {
  let isMoving = true
  const move = { partitionIndex: 0, replicas: [4, 2, 3, 1], addingReplicas: [4], removingReplicas: [1] }
  const request = async ({ name }: { name: string }) => {
    if (name === 'DescribeCluster') return { errorCode: 0, brokers: [] }
    if (name === 'ListPartitionReassignments') {
      const topics = isMoving ? [{ name: 't', partitions: [move] }] : []
      isMoving = false
      return { errorCode: 0, topics }
    }
    const partition = { partitionIndex: 0, leaderId: 2, replicaNodes: [4, 2, 3], isrNodes: [2, 3, 4] }
    return { topics: [{ name: 't', isInternal: false, partitions: [partition] }] }
  }
  return { request } as unknown as Client
}

test('a move that ends while the cluster is looked at leaves no replica too many, and none that is still to come', async () => {
  const { partitions } = await findPlacement(clientOf())
  expect(partitions).toMatchObject([{ replicas: [4, 2, 3], adding: [], removing: [] }])
})
