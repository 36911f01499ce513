import { expect, test } from 'vitest'
import type { MetadataResponseTopic } from '../../../src/base/wire/generated/03-metadata.ts'
import {
  summaryOf,
  unhealthyPartitions,
  unhealthyTopics,
} from '../../../src/client/admin/health/unhealthy-partitions.ts'
import type { Client } from '../../../src/client/client.ts'

function topic(name: string, ...partitions: readonly [leaderId: number, isrNodes: number[]][]): MetadataResponseTopic {
  const described = partitions.map(([leaderId, isrNodes], partitionIndex) => {
    return { partitionIndex, leaderId, isrNodes, replicaNodes: [1, 2, 3] }
  })
  return { name, isInternal: name.startsWith('__'), partitions: described } as unknown as MetadataResponseTopic
}

/** Every topic has min.insync.replicas=2. */
function clientOf(requested: string[][]): Client {
  const request = async (_api: unknown, { resources }: { resources: { resourceName: string }[] }) => {
    requested.push(resources.map(({ resourceName }) => resourceName))
    const configs = [{ name: 'min.insync.replicas', value: '2' }]
    return { results: resources.map(({ resourceName }) => ({ resourceName, configs })) }
  }
  return { request, isMillrace: false } as unknown as Client
}

test('unhealthy partitions are listed with the worst first, and healthy ones are left out', async () => {
  const requested: string[][] = []
  const topics = [
    topic('a', [1, [1, 2]], [1, [1]], [1, [1, 2, 3]]),
    topic('well', [2, [1, 2, 3]]),
    topic('b', [-1, [3]]),
  ]
  const unhealthy = await unhealthyPartitions(clientOf(requested), topics)
  expect(unhealthy.map(({ topic, partition, state, leader }) => [topic, partition, state, leader])).toEqual([
    ['b', 0, 'offline', null],
    ['a', 1, 'under min ISR', 1],
    ['a', 0, 'under-replicated', 1],
  ])
  expect(summaryOf(unhealthy)).toBe('1 offline, 1 under min ISR, 1 under-replicated')
  expect(requested).toEqual([['a', 'b']])
})

test('a healthy cluster gets no DescribeConfigs request', async () => {
  const requested: string[][] = []
  expect(summaryOf(await unhealthyPartitions(clientOf(requested), [topic('well', [2, [1, 2, 3]])]))).toBe('')
  expect(requested).toEqual([])
})

test("each topic is shown once, the user's worst first, and the internal ones however many those are", async () => {
  const many = Array.from({ length: 30 }, (_, i) => topic(`topic-${i}`, [1, [1, 2]]))
  const topics = [topic('__consumer_offsets', [-1, []], [-1, []]), ...many, topic('orders', [1, [1, 2]], [1, [1]])]
  const { lackingTopics, lackingTopicCount } = unhealthyTopics(await unhealthyPartitions(clientOf([]), topics), topics)
  expect([lackingTopicCount, lackingTopics.length, lackingTopics[0], lackingTopics.at(-1)]).toMatchObject([
    32,
    21,
    { topic: 'orders', partition: 1, summary: '1 under min ISR, 1 under-replicated' },
    { topic: '__consumer_offsets', summary: '2 offline' },
  ])
})
