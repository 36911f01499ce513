// Keeps the partitions that a node has nothing to do with from its shards. Their states go to the foreign table, once
// for the node, and their records go no further. Pure; owned by the control thread.
//
// Invariants: the shards hold every partition of an internal topic, and every partition that has had a replica on this
// node since its start. So no state in the table names this node, and a reader that finds this node in a state finds a
// route too.

import { isInternalTopic } from '../../../base/model/internal-topics.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import { isAboutPartition } from '../../../base/wire/alike-records.ts'
import type { AnyMetadataRecord } from '../../../base/wire/metadata-record.ts'
import type { ImageCopy } from '../image.ts'
import { partitionRecordOf } from '../image-records.ts'
import { FOREIGN, type TopicImage, type TopicsImage } from '../topics.ts'
import type { ForeignTopics } from './foreign-states.ts'
import { ForeignTable } from './foreign-table.ts'

export interface Filtered {
  /** This is the given array if the shards get all of it. */
  readonly records: readonly AnyMetadataRecord[]
  readonly foreign: ForeignTopics | null
}

export class ForeignFilter {
  readonly #topics: TopicsImage
  readonly #nodeId: number
  /** The number of each topic's partitions as of the last filtered record. */
  readonly #counts = new Map<Uuid, number>()
  /** Null until the first foreign partition. */
  #table: ForeignTable | null = null

  /** `topics` are those of the control thread. */
  constructor(topics: TopicsImage, nodeId: number) {
    this.#topics = topics
    this.#nodeId = nodeId
  }

  /** The shared memory that is in use. */
  get tableBytes(): number {
    return this.#table?.usedBytes ?? 0
  }

  /** Returns the topics that the shards begin with. */
  begin(): Required<Pick<ImageCopy, 'topics' | 'foreign'>> {
    const topics = Array.from(this.#topics.all(), (topic) => {
      this.#counts.set(topic.topicId, topic.partitions.length)
      const partitions = topic.partitions.map((state, partition) => {
        if (this.#isHeld(topic, partition)) return state
        this.#put(topic, partition)
        return FOREIGN
      })
      return { name: topic.name, topicId: topic.topicId, partitions }
    })
    return { topics, foreign: this.#table?.describe(topics) ?? null }
  }

  /** `records` lead up to `offset`. They have no transaction markers, and are the last that the topics have applied. */
  filter(records: readonly AnyMetadataRecord[], offset: number): Filtered {
    const passed: AnyMetadataRecord[] = []
    const grown = new Set<TopicImage>()
    const changed = new Map<TopicImage, Set<number>>()
    for (const record of records) {
      if (!isAboutPartition(record)) {
        if (record.type === 'RemoveTopicRecord') this.#remove(record.topicId)
        if (record.type === 'ClearElrRecord') this.#findCleared(record.topicName, changed)
        passed.push(record)
        continue
      }

      const { topicId, partitionId } = record
      const topic = this.#topics.byId(topicId)
      // A later record of this batch has deleted the topic.
      if (topic?.partitions[partitionId] === undefined) continue

      const isNew = record.type === 'PartitionRecord' && partitionId >= (this.#counts.get(topicId) ?? 0)
      if (isNew) this.#counts.set(topicId, partitionId + 1)
      if (isNew && !this.#isHeld(topic, partitionId)) {
        this.#put(topic, partitionId)
        grown.add(topic)
      } else if (this.#table?.has(topicId, partitionId)) addTo(changed, topic, partitionId)
      else passed.push(record)
    }

    const isUnchanged = passed.length === records.length && changed.size === 0
    for (const [topic, partitions] of changed)
      for (const partition of partitions) this.#change(topic, partition, passed)
    this.#table?.endBatch(offset)
    return { records: isUnchanged ? records : passed, foreign: grown.size === 0 ? null : this.#table!.describe(grown) }
  }

  /** Every shard has applied the metadata up to and including `offset`. */
  onApplied(offset: number): void {
    this.#table?.reclaim(offset)
  }

  /** The topics have only the state after the whole batch, so a replica that arrives is passed on after its records. */
  #change(topic: TopicImage, partition: number, passed: AnyMetadataRecord[]): void {
    const table = this.#table!
    if (!table.has(topic.topicId, partition)) return
    if (this.#isHeld(topic, partition)) {
      table.release(topic.topicId, partition)
      passed.push(partitionRecordOf(topic, partition))
    } else table.put(topic, partition)
  }

  /** An empty name stands for all topics. */
  #findCleared(name: string, changed: Map<TopicImage, Set<number>>): void {
    if (this.#table === null) return
    for (const topic of name === '' ? this.#topics.all() : [this.#topics.byName(name)]) {
      if (topic === undefined) continue
      for (const partition of topic.partitions.keys()) {
        if (this.#table.isBehind(topic, partition)) addTo(changed, topic, partition)
      }
    }
  }

  #isHeld({ name, partitions }: TopicImage, partition: number): boolean {
    const { replicas, leader, isr } = partitions[partition]!
    const nodeId = this.#nodeId
    return replicas.includes(nodeId) || leader === nodeId || isr.includes(nodeId) || isInternalTopic(name)
  }

  #put(topic: TopicImage, partition: number): void {
    this.#table ??= new ForeignTable()
    this.#table.put(topic, partition)
  }

  #remove(topicId: Uuid): void {
    this.#counts.delete(topicId)
    this.#table?.removeTopic(topicId)
  }
}

function addTo(changed: Map<TopicImage, Set<number>>, topic: TopicImage, partition: number): void {
  const partitions = changed.get(topic)
  if (partitions === undefined) changed.set(topic, new Set([partition]))
  else partitions.add(partition)
}
