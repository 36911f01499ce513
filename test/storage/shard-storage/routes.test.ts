import { expect, test } from 'vitest'
import { LOST, UNASSIGNED } from '../../../src/base/model/directory-ids.ts'
import { ZERO_UUID } from '../../../src/base/model/uuid.ts'
import type { TopicImage } from '../../../src/cluster/metadata/topics.ts'
import { Routes } from '../../../src/storage/shard-storage/routes.ts'
import { partitionChange, partitionRecord, topicRecord, uuid } from '../../cluster/metadata/records.ts'
import { imageOf } from '../../server/api/harness.ts'

const SHARDS = 4

function topic(name: string, id: number): TopicImage {
  return { name, topicId: uuid(id), partitions: [] }
}

function shardsOf(routes: Routes, image: TopicImage): number[] {
  routes.addTopic(image)
  return [0, 1, 2].map((partition) => routes.addPartition(image, partition).shard)
}

test('a recreated topic gets the same shards as before', () => {
  const routes = new Routes(SHARDS)
  const images = Array.from({ length: 50 }, (_, i) => topic(`topic-${i}`, i))
  const first = images.map((image) => shardsOf(routes, image))
  for (const image of images) routes.removeTopic(image)
  const again = images.toReversed().map(({ name }, i) => shardsOf(routes, topic(name, 100 + i)))
  expect(again.toReversed()).toEqual(first)
})

test('the first partitions start on one shard, but not those of internal topics, and none after a move', () => {
  const routes = new Routes(SHARDS)
  routes.beginTogether(7)
  expect(shardsOf(routes, topic('__consumer_offsets', 1))).toEqual([0, 1, 2])
  const first = topic('first', 2)
  expect([shardsOf(routes, first), shardsOf(routes, topic('second', 3))].flat()).toEqual([0, 0, 0, 0, 0, 0])
  routes.move(routes.topicByName('second')!.partitions[0]!, 3)
  expect(shardsOf(routes, topic('third', 4))).toEqual([3, 0, 1])
  routes.removeTopic(first)
  expect(shardsOf(routes, topic('first', 5))).toEqual([0, 0, 0])
})

test('partitions beyond those that start on one shard are spread', () => {
  const routes = new Routes(SHARDS)
  routes.beginTogether(1)
  expect(shardsOf(routes, topic('wide', 1))).toEqual([0, 1, 2])
  expect(shardsOf(routes, topic('next', 2))).toEqual([1, 2, 3])
})

test('a few topics are spread evenly, many nearly so', () => {
  const routes = new Routes(SHARDS)
  const few = ['orders', 'payments', 'users', 'events'].map((name, i) => shardsOf(routes, topic(name, i))[0])
  expect(new Set(few).size).toBe(SHARDS)
  const counts = new Array(SHARDS).fill(0)
  for (let i = 0; i < 20_000; i++) counts[shardsOf(routes, topic(`topic-${i}`, 10 + i))[0]!]++
  expect(Math.min(...counts)).toBeGreaterThan(4500)
})

const FIRST = uuid(101)
const SECOND = uuid(102)
const THEIRS = uuid(200)

test.each([
  ['a local directory, for the second replica', [2, 1], [THEIRS, SECOND], 'here', 1],
  ['a directory that it no longer has', [2, 1], [SECOND, uuid(103)], 'offline', 0],
  ['one that was lost', [1], [LOST], 'offline', 0],
  ['no directory yet', [1], [UNASSIGNED], 'here', 0],
  ['none, as in old metadata', [2, 1], [ZERO_UUID, ZERO_UUID], 'here', 0],
  ['none at all, as in still older metadata', [1], [], 'here', 0],
  ['other brokers only', [2, 3], [FIRST, SECOND], 'elsewhere', 0],
] as const)(
  'metadata names %s: node 1 places its replica accordingly',
  (_, replicas, directories, placement, directory) => {
    const record = partitionRecord(1, 0, { replicas: [...replicas], directories: [...directories] })
    const image = imageOf(topicRecord('t', 1), record).topics.byName('t')!
    const routes = new Routes(SHARDS, () => null, [FIRST, SECOND], 1)
    routes.addTopic(image)
    const route = routes.addPartition(image, 0)
    expect([route.placement, route.shard % 2]).toEqual([placement, directory])
  },
)

test('in a cluster a replica without a directory is here when the metadata names one, unless there is only one', () => {
  const record = partitionRecord(1, 0, { replicas: [1], directories: [UNASSIGNED] })
  const image = imageOf(topicRecord('t', 1), record)
  const topic = image.topics.byName('t')!
  const [one, two] = [[FIRST], [FIRST, SECOND]].map((directories) => {
    const routes = new Routes(SHARDS, () => null, directories, 1, false)
    routes.addTopic(topic)
    return { routes, route: routes.addPartition(topic, 0) }
  })
  expect([one!.route.placement, two!.route.placement]).toEqual(['here', 'elsewhere'])
  image.apply({ offset: image.offset + 1, epoch: 1, records: [partitionChange(1, 0, { directories: [SECOND] })] })
  two!.routes.changePartition(topic, 0)
  expect([two!.route.placement, two!.route.shard % 2]).toEqual(['here', 1])
})

test('a partition that comes to this node gets a shard of its directory, and stays with it', () => {
  const image = imageOf(topicRecord('t', 1), partitionRecord(1, 0, { replicas: [2], directories: [THEIRS] }))
  const topic = image.topics.byName('t')!
  const routes = new Routes(SHARDS, () => null, [FIRST, SECOND], 1)
  routes.addTopic(topic)
  const route = routes.addPartition(topic, 0)
  const change = (replicas: number[], directories: string[]) => {
    image.apply({ offset: image.offset + 1, epoch: 1, records: [partitionChange(1, 0, { replicas, directories })] })
    routes.changePartition(topic, 0)
    return [route.placement, route.shard % 2]
  }
  expect(route.placement).toBe('elsewhere')
  expect(change([2, 1], [THEIRS, SECOND])).toEqual(['here', 1])
  expect(change([2, 1], [THEIRS, FIRST])).toEqual(['here', 1])
  expect(change([2], [THEIRS])).toEqual(['elsewhere', 1])
  expect(routes.byHandle(route.handle)).toBe(route)
})
