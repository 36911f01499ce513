// Shows the topics of the metadata image to group machines, and hashes them as Apache Kafka does (KIP-1101).
//
// Owner: the shard. With another hash, every move of a coordinator between Kafka and millrace would cost each group a
// rebalance.

import { xxh3 } from '../../../base/compression/xxh3.ts'
import { Operation, ResourceType } from '../../../base/model/acl.ts'
import type { Caller } from '../../../base/model/caller.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import type { ImageView } from '../../../cluster/metadata/image.ts'
import { partitionOf, type TopicView } from '../../../cluster/metadata/topics.ts'
import type { Authorizer } from '../../../cluster/security/authorizer.ts'
import { EMPTY_HASH, type GroupTopics, type TopicShape } from '../../../groups/coordinator/groups/contract.ts'

export class ImageTopics implements GroupTopics {
  readonly #image: ImageView
  readonly #authorizer: Authorizer
  /** The hashes of topics, for one version of the image. */
  readonly #hashes = new Map<TopicView, Buffer>()
  #version = -1

  constructor(image: ImageView, authorizer: Authorizer) {
    this.#image = image
    this.#authorizer = authorizer.silent ?? authorizer
  }

  readonly idOf = (name: string): Uuid | undefined => this.#image.topics.shownByName(name)?.topicId

  nameOf(id: Uuid): string | undefined {
    return this.#image.topics.byId(id)?.name
  }

  shapeOf(name: string): TopicShape | undefined {
    const topic = this.#image.topics.shownByName(name)
    return topic && { id: topic.topicId, partitionCount: this.#image.topics.partitionCountOf(topic) }
  }

  *names(): Iterable<string> {
    const { topics } = this.#image
    for (const topic of topics.all()) if (topics.isShown(topic)) yield topic.name
  }

  mayDescribe(caller: Caller, name: string): boolean {
    return this.#authorizer.allows(caller, Operation.Describe, ResourceType.Topic, name)
  }

  hashOf(names: Iterable<string>): string {
    if (this.#version !== this.#image.version) this.#hashes.clear()
    this.#version = this.#image.version
    const topics = [...names].sort().flatMap((name) => this.#image.topics.shownByName(name) ?? [])
    for (const topic of topics) if (!this.#hashes.has(topic)) this.#hashes.set(topic, hash(this.#partsOf(topic)))
    return topics.length === 0
      ? EMPTY_HASH
      : hash(topics.map((topic) => this.#hashes.get(topic)!))
          .reverse()
          .toString('hex')
  }

  /** Numbers are little-endian, the halves of the id too. A string is its UTF-16 units, and then its length. */
  #partsOf(topic: TopicView): Buffer[] {
    const { topicId, name } = topic
    const partitionCount = this.#image.topics.partitionCountOf(topic)
    const parts = [Buffer.of(0), Buffer.from(topicId, 'base64url').swap64(), ...text(name), int(partitionCount)]
    // Many partitions have the same replicas, and encoding their racks again would cost more than the hash.
    const racksByReplicas = new Map<string, Buffer>()
    for (let index = 0; index < partitionCount; index++) {
      const { replicas } = partitionOf(topic, index)!
      const key = replicas.join()
      if (!racksByReplicas.has(key)) racksByReplicas.set(key, this.#racksOf(replicas))
      parts.push(int(index), racksByReplicas.get(key)!)
    }
    return parts
  }

  #racksOf(replicas: readonly number[]): Buffer {
    const racks = replicas.flatMap((id) => this.#image.brokers.get(id)?.rack ?? []).sort()
    return Buffer.concat(racks.flatMap((rack) => [int(rack.length), ...text(rack)]))
  }
}

function text(value: string): Buffer[] {
  return [Buffer.from(value, 'utf16le'), int(value.length)]
}

function int(value: number): Buffer {
  const bytes = Buffer.allocUnsafe(4)
  bytes.writeInt32LE(value)
  return bytes
}

function hash(parts: readonly Buffer[]): Buffer {
  const bytes = Buffer.allocUnsafe(8)
  bytes.writeBigUInt64LE(xxh3(Buffer.concat(parts)))
  return bytes
}
