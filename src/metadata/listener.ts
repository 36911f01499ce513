// Who wants to know what changed in a metadata image: a shard opens and drops its logs from this. Pure; owned by the
// image's thread.
//
// Invariant: a batch's notices come in the order of its records, after the last of them is applied, so that a listener
//            that looks into the image sees one version (a new topic's configs, for instance, are there already).
import type { TopicImage } from './topics.ts'

/** What is not of interest is left out. */
export interface ImageListener {
  topicCreated?(topic: TopicImage): void
  /** The topic is no longer in the image. */
  topicDeleted?(topic: TopicImage): void
  partitionAdded?(topic: TopicImage, partition: number): void
  /** Leader, ISR, replicas or directories. */
  partitionChanged?(topic: TopicImage, partition: number): void
  /** May come several times for one resource. */
  configsChanged?(resourceType: number, resourceName: string): void
  /** Once a batch, after the others: the image has everything up to this offset. */
  batchApplied?(offset: number): void
}

type Notice = (listener: ImageListener) => void

const KINDS = ['topicCreated', 'topicDeleted', 'partitionAdded', 'partitionChanged', 'configsChanged'] as const

/** Collects a batch's notices and delivers them; what nobody listens to, neither. */
export class Notices {
  private readonly listeners: ImageListener[] = []
  /** What any of them listens to. */
  private readonly heard = new Set<(typeof KINDS)[number]>()
  private pending: Notice[] = []

  get areHeard(): boolean {
    return this.heard.size > 0
  }

  add(listener: ImageListener): void {
    this.listeners.push(listener)
    for (const kind of KINDS) if (listener[kind] !== undefined) this.heard.add(kind)
  }

  topicCreated(topic: TopicImage): void {
    if (this.heard.has('topicCreated')) this.pending.push((listener) => listener.topicCreated?.(topic))
  }

  topicDeleted(topic: TopicImage): void {
    if (this.heard.has('topicDeleted')) this.pending.push((listener) => listener.topicDeleted?.(topic))
  }

  partitionAdded(topic: TopicImage, partition: number): void {
    if (this.heard.has('partitionAdded')) this.pending.push((listener) => listener.partitionAdded?.(topic, partition))
  }

  partitionChanged(topic: TopicImage, partition: number): void {
    if (this.heard.has('partitionChanged'))
      this.pending.push((listener) => listener.partitionChanged?.(topic, partition))
  }

  configsChanged(resourceType: number, resourceName: string): void {
    if (!this.heard.has('configsChanged')) return
    this.pending.push((listener) => listener.configsChanged?.(resourceType, resourceName))
  }

  /** As if each of the topics had just been created. */
  deliverAll(topics: Iterable<TopicImage>, offset: number): void {
    for (const topic of topics) for (const listener of this.listeners) deliverTopic(listener, topic)
    this.deliver(offset)
  }

  deliver(offset: number): void {
    const notices = this.pending
    this.pending = []
    for (const notice of notices) for (const listener of this.listeners) notice(listener)
    for (const listener of this.listeners) listener.batchApplied?.(offset)
  }
}

function deliverTopic(listener: ImageListener, topic: TopicImage): void {
  listener.topicCreated?.(topic)
  if (listener.partitionAdded === undefined) return
  for (let partition = 0; partition < topic.partitions.length; partition++) listener.partitionAdded(topic, partition)
}
