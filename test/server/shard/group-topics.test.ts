import { expect, test } from 'vitest'
import { allowAll } from '../../../src/cluster/security/authorizer.ts'
import { ImageTopics } from '../../../src/server/shard/coordinators/group-topics.ts'
import { brokerRecord, partitionRecord, topicRecord } from '../../cluster/metadata/records.ts'
import { imageOf } from '../api/harness.ts'

test('the hash of a subscription is the one that Apache Kafka 4.3.1 has stored, and 0 without an existing topic', () => {
  const topicId = '4t1XwX0ZTsO2Mh-96hV2oA'
  const partitions = [0, 1, 2, 3].map((partition) => ({ ...partitionRecord(1, partition), topicId }))
  const topics = new ImageTopics(imageOf({ type: 'TopicRecord', name: 't57w', topicId }, ...partitions), allowAll)
  const hashes = [['missing', 't57w'], ['missing']].map((names) => BigInt(`0x${topics.hashOf(names)}`))
  expect(hashes).toEqual([6731106314378315862n, 0n])
})

test('the hash covers the racks of each partition, as earlier releases have stored it', () => {
  const brokers = ['west', 'east', null].map((rack, index) => brokerRecord(index + 1, { rack }))
  const placements = [[1, 2], [2, 1], [1, 2], [3], [2, 3]]
  const partitions = placements.map((replicas, index) => partitionRecord(1, index, { replicas }))
  const topics = new ImageTopics(imageOf(...brokers, topicRecord('orders', 1), ...partitions), allowAll)
  expect(topics.hashOf(['orders'])).toBe('fa9fe5971e201a74')
})
