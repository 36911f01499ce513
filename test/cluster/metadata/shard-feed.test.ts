import { expect, test } from 'vitest'
import { OFFSETS_TOPIC } from '../../../src/base/model/ids.ts'
import type { AnyMetadataRecord } from '../../../src/base/wire/metadata-record.ts'
import { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import { ShardFeed } from '../../../src/cluster/metadata/shard-feed.ts'
import { SLICE_RECORDS } from '../../../src/cluster/metadata/slices.ts'
import { packMetadata, unpackMetadata } from '../../../src/cluster/raft/packed-metadata.ts'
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
  readonly feed = new ShardFeed(this.control)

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
