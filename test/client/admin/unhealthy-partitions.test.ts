import { expect, test } from 'vitest'
import { lackingPartitions, summaryOf } from '../../../src/client/admin/health/unhealthy-partitions.ts'
import type { Client } from '../../../src/client/client.ts'
import type { MetadataResponseTopic } from '../../../src/wire/generated/03-metadata.ts'

function topic(name: string, ...partitions: readonly [leaderId: number, isrNodes: number[]][]): MetadataResponseTopic {
  const described = partitions.map(([leaderId, isrNodes], partitionIndex) => {
    return { partitionIndex, leaderId, isrNodes, replicaNodes: [1, 2, 3] }
  })
  return { name, partitions: described } as unknown as MetadataResponseTopic
}

/** Every topic wants two replicas in sync. */
function clientOf(asked: string[][]): Pick<Client, 'request'> {
  const request = async (_api: unknown, { resources }: { resources: { resourceName: string }[] }) => {
    asked.push(resources.map(({ resourceName }) => resourceName))
    const configs = [{ name: 'min.insync.replicas', value: '2' }]
    return { results: resources.map(({ resourceName }) => ({ resourceName, configs })) }
  }
  return { request } as unknown as Client
}

test('partitions that lack something are shown with the worst first, and those that are well are not', async () => {
  const asked: string[][] = []
  const topics = [
    topic('a', [1, [1, 2]], [1, [1]], [1, [1, 2, 3]]),
    topic('well', [2, [1, 2, 3]]),
    topic('b', [-1, [3]]),
  ]
  const lacking = await lackingPartitions(clientOf(asked), topics)
  expect(lacking.map(({ topic, partition, state, leader }) => [topic, partition, state, leader])).toEqual([
    ['b', 0, 'offline', null],
    ['a', 1, 'under min ISR', 1],
    ['a', 0, 'under-replicated', 1],
  ])
  expect(summaryOf(lacking)).toBe('1 offline, 1 under min ISR, 1 under-replicated')
  expect(asked).toEqual([['a', 'b']])
})

test('a cluster that is well is asked for no settings', async () => {
  const asked: string[][] = []
  expect(summaryOf(await lackingPartitions(clientOf(asked), [topic('well', [2, [1, 2, 3]])]))).toBe('')
  expect(asked).toEqual([])
})
