import { expect, test } from 'vitest'
import { OFFSETS_TOPIC } from '../../../src/base/model/ids.ts'
import type { AnyMetadataRecord } from '../../../src/base/wire/metadata-record.ts'
import { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import { ShardFeed } from '../../../src/cluster/metadata/shard-feed.ts'
import { SLICE_RECORDS } from '../../../src/cluster/metadata/slices.ts'
import { FOREIGN, isSamePartition, partitionOf } from '../../../src/cluster/metadata/topics.ts'
import { packMetadata, unpackMetadata } from '../../../src/cluster/raft/packed-metadata.ts'
import { Random } from '../../kit/random.ts'
import { configRecord, partitionChange, partitionRecord, topicRecord, uuid } from './records.ts'

const LONG = 2 * SLICE_RECORDS + 10
const BEGIN = { type: 'BeginTransactionRecord', name: null } as const
const END = { type: 'EndTransactionRecord' } as const
const ABORT = { type: 'AbortTransactionRecord', reason: null } as const

const partitions = (id: number, from: number, to: number) =>
  Array.from({ length: to - from }, (_, i) => partitionRecord(id, from + i))

/** The images of a control thread and of one of its shards. */
class Node {
  readonly control = new MetadataImage()
  readonly shard = new MetadataImage()
  readonly feed = new ShardFeed(this.control, 1)

  constructor(...records: AnyMetadataRecord[]) {
    this.control.apply({ offset: 0, epoch: 1, records })
    this.shard.begin(structuredClone(this.feed.begin()))
  }

  /** Returns what `look` sees on the shard after each slice. */
  commit<Seen>(records: AnyMetadataRecord[], look?: () => Seen): (Seen | undefined)[] {
    const batch = { offset: this.control.offset + 1, epoch: 1, records }
    this.control.apply(batch)
    return this.feed.slicesOf(batch).map((slice) => {
      this.shard.apply(unpackMetadata(structuredClone(packMetadata(slice))))
      return look?.()
    })
  }

  /** Returns the partitions of each topic as the shard reads them, and as the control thread has them. */
  both() {
    const all = (image: MetadataImage) =>
      Array.from(image.topics.all(), (topic) =>
        Array.from({ length: image.topics.partitionCountOf(topic) }, (_, i) => partitionOf(topic, i)),
      )
    return [all(this.shard), all(this.control)] as const
  }

  /** Returns the partitions whose states the shard holds itself. */
  held(name = 'a'): number[] {
    return this.shard.topics.byName(name)!.partitions.flatMap((state, i) => (state === FOREIGN ? [] : [i]))
  }

  readonly shownCount = (name = 'a') => {
    const topic = this.shard.topics.shownByName(name)
    return topic === undefined ? null : this.shard.topics.partitionCountOf(topic)
  }
}

test('a failover arrives in slices, and the offset advances with the last', () => {
  const node = new Node(topicRecord('a', 1), ...partitions(1, 0, LONG))
  let changed = 0
  node.shard.listen({ partitionChanged: () => changed++ })
  const failover = Array.from({ length: LONG }, (_, i) => partitionChange(1, i, { leader: 2 }))
  expect(node.commit(failover, () => [changed, node.shard.offset])).toEqual([
    [SLICE_RECORDS, 0],
    [2 * SLICE_RECORDS, 0],
    [LONG, 1],
  ])
})

test('a new topic, and a new number of partitions, are shown and announced with the last slice', () => {
  const node = new Node()
  let grown = 0
  node.shard.listen({ topicGrown: () => grown++ })
  const look = () => `${node.shownCount()} ${grown}`
  expect(node.commit([topicRecord('a', 1), ...partitions(1, 0, LONG)], look)).toEqual(['null 0', 'null 0', `${LONG} 1`])
  expect(node.commit(partitions(1, LONG, 2 * LONG), look)).toEqual([`${LONG} 1`, `${LONG} 1`, `${2 * LONG} 2`])
})

test("a new topic's configs are there before its first partition, wherever the batch has them", () => {
  const node = new Node()
  const seen = new Set<string | undefined>()
  node.shard.listen({ partitionAdded: ({ name }) => seen.add(node.shard.configs.ofTopic(name)?.get('retention.ms')) })
  node.commit([topicRecord('a', 1), ...partitions(1, 0, LONG), configRecord('a', 'retention.ms', '5')])
  expect([...seen]).toEqual(['5'])
})

test('a topic may be created, deleted and created again within one long batch', () => {
  const node = new Node()
  const removal = { type: 'RemoveTopicRecord', topicId: uuid(1) } as const
  node.commit([topicRecord('a', 1), ...partitions(1, 0, LONG), removal, topicRecord('a', 2), ...partitions(2, 0, 3)])
  expect([node.shownCount(), node.shard.topics.partitionCount]).toEqual([3, 3])
})

test('an internal topic is never cut', () => {
  const node = new Node()
  const records = [topicRecord(OFFSETS_TOPIC, 2), ...partitions(2, 0, LONG), topicRecord('a', 1), partitionRecord(1, 0)]
  expect(node.commit(records, () => node.shownCount(OFFSETS_TOPIC))).toEqual([LONG, LONG])
})

test('a transaction reaches the shard after its end, also if it began before the shard, and never after an abort', () => {
  const node = new Node(BEGIN, topicRecord('a', 1))
  const total = () => node.shard.topics.partitionCount
  expect(node.commit(partitions(1, 0, LONG), total)).toEqual([0])
  expect(node.commit([END], node.shownCount)).toEqual([null, null, LONG])
  expect(node.commit([BEGIN, ...partitions(1, LONG, 2 * LONG)], total)).toEqual([LONG])
  expect(node.commit([ABORT, partitionRecord(1, LONG)], total)).toEqual([LONG + 1])
})

const on = (...replicas: number[]) => ({
  replicas,
  isr: replicas,
  leader: replicas[0]!,
  directories: replicas.map((id) => uuid(2000 + id)),
})

test('a shard holds the partitions of its node and of internal topics, and reads the others', () => {
  const node = new Node(topicRecord('a', 1), partitionRecord(1, 0, on(2, 3)), partitionRecord(1, 1, on(2, 1)))
  const heard: string[] = []
  node.shard.listen({
    topicGrown: ({ name }) => heard.push(`${name} grew`),
    partitionAdded: ({ name }, partition) => heard.push(`added ${name}-${partition}`),
    partitionChanged: ({ name }, partition) => heard.push(`changed ${name}-${partition}`),
  })
  node.commit([partitionRecord(1, 2, on(3)), partitionRecord(1, 3, on(1)), partitionRecord(1, 4, on(2))])
  node.commit([partitionChange(1, 0, { leader: 3 }), partitionChange(1, 1, { leader: 1 })])
  node.commit([partitionRecord(1, 5, on(3))])
  node.commit([topicRecord(OFFSETS_TOPIC, 2), partitionRecord(2, 0, on(3))])
  expect(heard).toEqual([
    'added a-3',
    'a grew',
    'changed a-1',
    'a grew',
    `added ${OFFSETS_TOPIC}-0`,
    `${OFFSETS_TOPIC} grew`,
  ])
  expect([node.held(), node.held(OFFSETS_TOPIC)]).toEqual([[1, 3], [0]])
  const [ofShard, ofControl] = node.both()
  expect(ofShard).toEqual(ofControl)
})

test('a shard that lags reads the last foreign state of an arriving replica, and then gets its whole state', () => {
  const node = new Node(topicRecord('a', 1), partitionRecord(1, 0, on(2)))
  const topic = node.shard.topics.byName('a')
  const batch = {
    offset: 1,
    epoch: 1,
    records: [partitionChange(1, 0, on(2, 1)), partitionChange(1, 0, { leader: 1 })],
  }
  node.control.apply(batch)
  const [slice] = node.feed.slicesOf(batch)
  expect(partitionOf(topic, 0)).toMatchObject({ leader: 2, replicas: [2] })
  node.shard.apply(slice!)
  expect(partitionOf(topic, 0)).toMatchObject({ leader: 1, leaderEpoch: 2, partitionEpoch: 2, replicas: [2, 1] })
  node.commit([partitionChange(1, 0, on(3))])
  expect([node.held(), partitionOf(topic, 0)!.leader]).toEqual([[0], 3])
})

test('shared memory is reused only when the shards have applied its replacement, and then does not grow', () => {
  const foreign = (id: number) => Array.from({ length: 100 }, (_, i) => partitionRecord(id, i, on(1 + id)))
  const node = new Node(topicRecord('a', 1), ...foreign(1))
  const deleted = node.shard.topics.byName('a')
  const recreate = (id: number) => [
    { type: 'RemoveTopicRecord', topicId: uuid(id - 1) } as const,
    topicRecord('a', id),
    ...foreign(id).map((record) => ({ ...record, directories: [uuid(7)] })),
  ]
  const batch = { offset: 1, epoch: 1, records: recreate(2) }
  node.control.apply(batch)
  const [slice] = node.feed.slicesOf(batch)
  expect(partitionOf(deleted, 99)!.leader).toBe(2)
  node.shard.apply(slice!)
  expect(partitionOf(deleted, 99)).toBeUndefined()

  const { foreignBytes } = node.feed
  for (let id = 3; id < 10; id++) {
    node.feed.onApplied(node.shard.offset)
    node.commit(recreate(id))
  }
  expect(node.feed.foreignBytes).toBe(foreignBytes)
})

test('after any history a shard reads what the control thread has', () => {
  const random = new Random(1)
  const anywhere = () => on(...new Set(Array.from({ length: 1 + random.below(3) }, () => 1 + random.below(9))))
  const node = new Node()
  const counts = new Map<number, number>()
  let lastId = 0
  const command = (): AnyMetadataRecord[] => {
    const kind = random.below(20)
    const id = [...counts.keys()][random.below(counts.size || 1)]
    if (id === undefined || (kind === 0 && counts.size < 3)) {
      counts.set(++lastId, 0)
      return [topicRecord(`t${lastId}`, lastId)]
    }
    const count = counts.get(id)!
    if (kind === 1 || count > LONG) {
      counts.delete(id)
      return [{ type: 'RemoveTopicRecord', topicId: uuid(id) }]
    }
    if (kind === 2) return [{ type: 'ClearElrRecord', topicName: random.below(2) === 0 ? '' : `t${id}` }]
    if (kind < 6 || count === 0) {
      const added = 1 + random.below(kind === 3 ? LONG : 5)
      counts.set(id, count + added)
      return Array.from({ length: added }, (_, i) => partitionRecord(id, count + i, anywhere()))
    }
    const partition = random.below(Math.min(count, 8))
    if (kind < 9) return [partitionRecord(id, partition, anywhere())]
    return [
      partitionChange(id, partition, kind < 14 ? anywhere() : { eligibleLeaderReplicas: [2], addingReplicas: [3] }),
    ]
  }
  for (let round = 0; round < 100; round++) {
    node.commit(Array.from({ length: 1 + random.below(6) }, command).flat())
    node.feed.onApplied(node.shard.offset)
    const [ofShard, ofControl] = node.both()
    const isSame = (each: (typeof ofShard)[0], topic: number) =>
      each.every((state, i) => isSamePartition(state!, ofControl[topic]![i]!))
    expect(ofShard.map(({ length }) => length)).toEqual(ofControl.map(({ length }) => length))
    expect(ofShard.every(isSame)).toBe(true)
  }
})

test('a shard knows which brokers receive a copy, of foreign partitions too', () => {
  const node = new Node(topicRecord('a', 1), partitionRecord(1, 0, { ...on(2, 3), addingReplicas: [3] }))
  const targets = () => [2, 3, 4].filter((id) => node.shard.receivesCopy(id))
  expect([node.held(), targets()]).toEqual([[], [3]])

  node.commit([partitionRecord(1, 1, on(2)), partitionChange(1, 1, { replicas: [2, 4], addingReplicas: [4] })])
  expect(targets()).toEqual([3, 4])
  node.commit([partitionChange(1, 1, { isr: [2] })])
  expect(targets()).toEqual([3, 4])
  node.commit([partitionChange(1, 0, { addingReplicas: [] })])
  expect(targets()).toEqual([4])
  node.commit([{ type: 'RemoveTopicRecord', topicId: uuid(1) }])
  expect(targets()).toEqual([])
})
