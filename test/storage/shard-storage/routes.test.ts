import { expect, test } from 'vitest'
import { LOST, UNASSIGNED } from '../../../src/base/model/directory-ids.ts'
import { ZERO_UUID } from '../../../src/base/model/uuid.ts'
import type { TopicImage } from '../../../src/cluster/metadata/topics.ts'
import { firstShards } from '../../../src/storage/shard-storage/placement.ts'
import { type PartitionRoute, Routes } from '../../../src/storage/shard-storage/routes.ts'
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

test('a recreated topic gets the same shards as before, until their removals have ended', () => {
  const routes = new Routes(SHARDS)
  const images = Array.from({ length: 50 }, (_, i) => topic(`topic-${i}`, i))
  const first = images.map((image) => shardsOf(routes, image))
  routes.move(routes.topicByName('topic-0')!.partitions[0]!, 3)
  first[0]![0] = 3
  for (const image of images) routes.removeTopic(image)
  routes.placement.ageVacated()
  const again = images.toReversed().map(({ name }, i) => topic(name, 100 + i))
  expect(again.map((image) => shardsOf(routes, image)).toReversed()).toEqual(first)

  // The paths that were left later stay for one more round.
  for (const image of again) routes.removeTopic(image)
  routes.placement.forgetAged()
  expect(shardsOf(routes, topic('topic-0', 200))).toEqual([3, 1, 2])
  routes.placement.ageVacated()
  routes.placement.forgetAged()
  expect(shardsOf(routes, topic('topic-2', 201))).not.toEqual(first[2])
})

test('new partitions go only to the shards that stay', () => {
  const routes = new Routes(SHARDS)
  routes.setShards(firstShards(1))
  expect(shardsOf(routes, topic('first', 1))).toEqual([0, 0, 0])
  routes.setShards({ running: [0, 1, 2], staying: [0, 1], lasting: [0] })
  expect(shardsOf(routes, topic('second', 2))).toEqual([1, 0, 1])
})

test('a table that begins with a copy has the same handles and shards, and chooses alike from then on', () => {
  const routes = new Routes(SHARDS)
  const images = ['a', 'b', 'c'].map((name, i) => topic(name, i))
  for (const image of images) shardsOf(routes, image)
  routes.move(routes.topicByName('c')!.partitions[1]!, 0)
  routes.removeTopic(images.shift()!)

  const copied = new Routes(SHARDS)
  const shards = firstShards(SHARDS)
  copied.begin({ shards, copy: structuredClone(routes.copy()) }, () => {
    for (const image of images) shardsOf(copied, image)
  })
  routes.setShards(shards)
  for (const each of [routes, copied]) for (const image of [topic('a', 10), topic('d', 11)]) shardsOf(each, image)
  expect(copied.copy()).toEqual(routes.copy())
})

test('any topics of a cluster are spread evenly: each by itself, all together, and the first replicas', () => {
  const spreadOf = (routes: readonly PartitionRoute[], shards: number) => {
    const counts = Array.from({ length: shards }, (_, shard) => routes.filter((route) => route.shard === shard).length)
    return Math.max(...counts) - Math.min(...counts)
  }
  for (const shards of [2, 3, 4, 6, 7, 15]) {
    for (const brokers of [1, 3, 4, 6]) {
      for (const partitions of [1, 2, 3, 6, 12, 31]) {
        const routes = new Routes(shards, () => null, [], 0)
        const topics = Array.from({ length: 12 }, (_, id) => {
          // The controller rotates the replicas through the brokers.
          const replicasOf = (partition: number) =>
            [0, 1, 2].slice(0, brokers).map((i) => (id + partition + i) % brokers)
          const records = Array.from({ length: partitions }, (_, i) =>
            partitionRecord(id + 1, i, { replicas: replicasOf(i) }),
          )
          const image = imageOf(topicRecord('t', id + 1), ...records).topics.byName('t')!
          routes.addTopic(image)
          return records.map((_, i) => routes.addPartition(image, i)).filter(({ placement }) => placement === 'here')
        })
        const what = `${shards} shards, ${brokers} brokers, ${partitions} partitions`
        for (const each of [...topics, topics.flat()]) {
          expect(
            spreadOf(
              each.filter(({ isPreferred }) => isPreferred),
              shards,
            ),
            what,
          ).toBeLessThanOrEqual(1)
          expect(spreadOf(each, shards), what).toBeLessThanOrEqual(2)
        }
      }
    }
  }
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
