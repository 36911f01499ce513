// Notifies listeners of changes in a metadata image. A shard opens and drops its logs by these notices. Pure; owned by
// the image's thread.
//
// Invariant: a batch's notices come in the order of its records, after the last record is applied. So a listener that
// reads the image sees one version: a new topic's configs, for instance, are there already.
import { FOREIGN, type TopicImage } from './topics.ts'

/** A listener implements only the methods that it needs. */
export interface ImageListener {
  topicCreated?(topic: TopicImage): void
  /** The topic is no longer in the image. */
  topicDeleted?(topic: TopicImage): void
  /** The topic is new, or has more partitions. This is called after the last slice of the batch that added them. */
  topicGrown?(topic: TopicImage): void
  /** A shard hears of no foreign partition. When a replica of one arrives, its first notice is `partitionChanged`. */
  partitionAdded?(topic: TopicImage, partition: number): void
  /** The leader, the ISR, the replicas or the directories have changed. */
  partitionChanged?(topic: TopicImage, partition: number): void
  /** This may be called several times for one resource. */
  configsChanged?(resourceType: number, resourceName: string): void
  /** This is called for each changed entry of a `TypedState`, whose `keyOf` reads the name. */
  hiddenConfigChanged?(name: string): void
  /** This is called once for a batch that has changed ACLs. */
  aclsChanged?(): void
  /** This is called once for each batch, after the others. The image has everything up to this offset. */
  batchApplied?(offset: number): void
}

type Notice = (listener: ImageListener) => void
type PartitionListener = (topic: TopicImage, partition: number) => void

/** Notices of one kind about partitions of one topic. A failover has very many, so they share an object. */
interface PartitionNotices {
  readonly listeners: readonly PartitionListener[]
  readonly topic: TopicImage
  readonly partitions: number[]
}

const KINDS = [
  'topicCreated',
  'topicDeleted',
  'topicGrown',
  'partitionAdded',
  'partitionChanged',
  'configsChanged',
  'hiddenConfigChanged',
  'aclsChanged',
] as const

/** Collects a batch's notices and delivers them. A kind that nobody listens to costs nothing. */
export class Notices {
  private readonly listeners: ImageListener[] = []
  /** The kinds of notice that at least one listener implements. */
  private readonly heard = new Set<(typeof KINDS)[number]>()
  /** These methods are looked up once, because a lookup across a dozen classes costs more than most of them do. */
  private readonly onAdded: PartitionListener[] = []
  private readonly onChanged: PartitionListener[] = []
  private pending: (Notice | PartitionNotices)[] = []

  get areHeard(): boolean {
    return this.heard.size > 0
  }

  add(listener: ImageListener): void {
    this.listeners.push(listener)
    for (const kind of KINDS) if (listener[kind] !== undefined) this.heard.add(kind)
    if (listener.partitionAdded !== undefined) this.onAdded.push(listener.partitionAdded.bind(listener))
    if (listener.partitionChanged !== undefined) this.onChanged.push(listener.partitionChanged.bind(listener))
  }

  topicCreated(topic: TopicImage): void {
    if (this.heard.has('topicCreated')) this.pending.push((listener) => listener.topicCreated?.(topic))
  }

  topicDeleted(topic: TopicImage): void {
    if (this.heard.has('topicDeleted')) this.pending.push((listener) => listener.topicDeleted?.(topic))
  }

  topicGrown(topic: TopicImage): void {
    if (this.heard.has('topicGrown')) this.pending.push((listener) => listener.topicGrown?.(topic))
  }

  partitionAdded(topic: TopicImage, partition: number): void {
    this.addPartitionNotice(this.onAdded, topic, partition)
  }

  partitionChanged(topic: TopicImage, partition: number): void {
    this.addPartitionNotice(this.onChanged, topic, partition)
  }

  configsChanged(resourceType: number, resourceName: string): void {
    if (!this.heard.has('configsChanged')) return
    this.pending.push((listener) => listener.configsChanged?.(resourceType, resourceName))
  }

  hiddenConfigChanged(name: string): void {
    if (this.heard.has('hiddenConfigChanged')) this.pending.push((listener) => listener.hiddenConfigChanged?.(name))
  }

  aclsChanged(): void {
    if (this.heard.has('aclsChanged')) this.pending.push((listener) => listener.aclsChanged?.())
  }

  /** Notifies the listeners as if each topic had just been created. */
  deliverAll(topics: Iterable<TopicImage>, offset: number): void {
    for (const topic of topics) for (const listener of this.listeners) deliverTopic(listener, topic)
    this.deliver(offset)
  }

  deliver(offset: number): void {
    const notices = this.pending
    this.pending = []
    for (const notice of notices) {
      if (typeof notice === 'function') for (const listener of this.listeners) notice(listener)
      else deliverPartitions(notice)
    }
    for (const listener of this.listeners) listener.batchApplied?.(offset)
  }

  private addPartitionNotice(listeners: readonly PartitionListener[], topic: TopicImage, partition: number): void {
    if (listeners.length === 0) return
    const last = this.pending.at(-1)
    if (typeof last === 'object' && last.topic === topic && last.listeners === listeners)
      last.partitions.push(partition)
    else this.pending.push({ listeners, topic, partitions: [partition] })
  }
}

function deliverPartitions({ listeners, topic, partitions }: PartitionNotices): void {
  for (const partition of partitions) for (const listener of listeners) listener(topic, partition)
}

function deliverTopic(listener: ImageListener, topic: TopicImage): void {
  listener.topicCreated?.(topic)
  if (listener.partitionAdded === undefined) return
  for (let partition = 0; partition < topic.partitions.length; partition++) {
    if (topic.partitions[partition] !== FOREIGN) listener.partitionAdded(topic, partition)
  }
}
