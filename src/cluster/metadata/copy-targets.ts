// Knows which brokers are receiving a copy for a reassignment, anywhere in the cluster. A shard cannot find that out
// itself, because it gets no records of foreign partitions. Pure; owned by the control thread.

import type { Uuid } from '../../base/model/uuid.ts'
import { isAboutPartition } from '../../base/wire/alike-records.ts'
import type { AnyMetadataRecord } from '../../base/wire/metadata-record.ts'
import type { TopicImage } from './topics.ts'

export class CopyTargets {
  /** The adding replicas of each partition that has any, by topic id. */
  readonly #adding = new Map<Uuid, Map<number, readonly number[]>>()
  #hasChanged = false

  /** Returns the ids of the brokers that receive a copy of a partition of these topics. */
  begin(topics: Iterable<TopicImage>): number[] {
    for (const { topicId, partitions } of topics) {
      for (let partition = 0; partition < partitions.length; partition++) {
        const { addingReplicas } = partitions[partition]!
        if (addingReplicas.length > 0) this.#set(topicId, partition, addingReplicas)
      }
    }
    return this.#collect()
  }

  /** Returns the ids of the brokers after these records, or null if the records change no reassignment. */
  apply(records: readonly AnyMetadataRecord[]): number[] | null {
    for (const record of records) {
      if (record.type === 'RemoveTopicRecord' && this.#adding.delete(record.topicId)) this.#hasChanged = true
      if (isAboutPartition(record) && record.addingReplicas !== null) {
        this.#set(record.topicId, record.partitionId, record.addingReplicas)
      }
    }
    return this.#hasChanged ? this.#collect() : null
  }

  #set(topicId: Uuid, partition: number, addingReplicas: readonly number[]): void {
    const partitions = this.#adding.get(topicId)
    if (addingReplicas.length > 0) {
      this.#adding.set(topicId, (partitions ?? new Map()).set(partition, addingReplicas))
      this.#hasChanged = true
    } else if (partitions?.delete(partition)) {
      if (partitions.size === 0) this.#adding.delete(topicId)
      this.#hasChanged = true
    }
  }

  #collect(): number[] {
    this.#hasChanged = false
    const brokerIds = new Set<number>()
    for (const partitions of this.#adding.values()) {
      for (const addingReplicas of partitions.values()) for (const id of addingReplicas) brokerIds.add(id)
    }
    return [...brokerIds]
  }
}
