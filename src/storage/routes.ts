// Says where each partition lives. All shards have the same table, since they build it from the same metadata in the same order. So one
// number (the handle) names a partition in messages between shards.
//
// Owner: the shard. Only the owning shard's route has the log.
import { isInternalTopic } from '../controller/topic-names.ts'
import { textHash } from '../lib/text-hash.ts'
import type { PartitionLog } from '../log/partition-log.ts'
import type { PartitionImage, TopicImage } from '../metadata/topics.ts'
import { isUnplaced, LOST } from '../model/directory-ids.ts'
import { type Uuid, uuidToWords } from '../model/uuid.ts'

/** A power of two. */
const NAME_SLOTS = 16384

/** Says where a partition's log is: `offline` in a directory that this node has no more, `elsewhere` on other nodes only. */
export type Placement = 'here' | 'offline' | 'elsewhere'

export interface PartitionRoute {
  readonly handle: number
  readonly topic: TopicRoute
  readonly partition: number
  /** It stays while the partition is here, unless the partition moves: see shard/moving-partition.ts. */
  shard: number
  placement: Placement
  /** Resolves when the partition, which is on its way to another shard, is there. Null for all others. */
  moved: Promise<void> | null
  /** Batches that this shard has sent to the partition's, and that are not answered. */
  appendsAsked: number
  /** On the owning shard, from the first time that somebody asked for it: see `logOf`. */
  log: PartitionLog | null
}

export interface TopicRoute {
  readonly image: TopicImage
  /** The topic id as the journal writes it. */
  readonly idWords: Int32Array
  /** Spreads topics and their partitions over the shards. */
  readonly ordinal: number
  readonly partitions: PartitionRoute[]
  /** The cluster's own: clients may read it, not write to it. */
  readonly isInternal: boolean
}

/**
 * Each shard has one log directory, so that one that fails takes no other's partitions with it: shard n has directory
 * n % `directories`.
 */
export function directoryOfShard(shard: number, directories: number): number {
  return shard % directories
}

/** How many shards have the directory. */
export function shardsOfDirectory(directory: number, shards: number, directories: number): number {
  return Math.ceil((shards - directory) / directories)
}

/** Stand for a directory: the node does not have it any more; the node has no replica. */
const OFFLINE = -1
const ELSEWHERE = -2

/**
 * Finds the node's log directory for its replica of the partition; below zero if there is none. `isAlone`: a replica that no directory
 * was chosen for lies in the first. Another node may have chosen one that the metadata does not tell yet: the replica is not here
 * until it does.
 */
export function directoryOfPartition(
  { replicas, directories }: PartitionImage,
  nodeId: number,
  own: readonly Uuid[],
  isAlone: boolean,
): number {
  const replica = replicas.indexOf(nodeId)
  if (replica < 0) return ELSEWHERE
  const id = directories[replica]
  if (isUnplaced(id)) return isAlone || own.length < 2 ? 0 : ELSEWHERE
  if (id === LOST) return OFFLINE
  return own.length === 0 ? 0 : own.indexOf(id!)
}

export class Routes {
  readonly #shards: number
  readonly #openLog: (route: PartitionRoute) => PartitionLog | null
  readonly #directories: readonly Uuid[]
  readonly #nodeId: number | null
  readonly #isAlone: boolean
  readonly #byName = new Map<string, TopicRoute>()
  readonly #byId = new Map<string, TopicRoute>()
  readonly #byHandle: (PartitionRoute | undefined)[] = []
  /**
   * By a slot for the name: the ordinal of the first topic there, -1 before. So a topic that is made again lives where the one
   * before it did, with the shard that may still have its directory to clear.
   */
  readonly #ordinals = new Int16Array(NAME_SLOTS).fill(-1)
  #slotsTaken = 0
  /**
   * The shards of partitions that have moved or began together, by topic name and partition. A topic that is made again under that name lives there too,
   * for the same reason.
   */
  readonly #homes = new Map<string, number>()
  /** So many more partitions begin on the first shard. */
  #togetherLeft = 0

  /**
   * `openLog` makes the log of a partition that has none yet; null where it does not live. `directories`: the ids of the log
   * directories, in the order of the shards; not needed if there is no choice. `nodeId`: null if every partition is here.
   * `isAlone`: the node has no other controller than its own.
   */
  constructor(
    shards: number,
    openLog: (route: PartitionRoute) => PartitionLog | null = () => null,
    directories: readonly Uuid[] = [],
    nodeId: number | null = null,
    isAlone = true,
  ) {
    this.#shards = shards
    this.#openLog = openLog
    this.#directories = directories
    this.#nodeId = nodeId
    this.#isAlone = isAlone
  }

  /**
   * The first `count` partitions that come here begin on the first shard, until one of them moves. Those of internal topics do not,
   * since they cannot move. Every shard does this before the first topic, in a node with one log directory.
   */
  beginTogether(count: number): void {
    this.#togetherLeft = count
  }

  addTopic(image: TopicImage): void {
    const topic: TopicRoute = {
      image,
      idWords: uuidToWords(image.topicId),
      ordinal: this.#ordinalOf(image.name),
      partitions: [],
      isInternal: isInternalTopic(image.name),
    }
    this.#byName.set(image.name, topic)
    this.#byId.set(image.topicId, topic)
  }

  addPartition(image: TopicImage, partition: number): PartitionRoute {
    const topic = this.#byId.get(image.topicId)!
    const handle = this.#byHandle.length
    const route: PartitionRoute = {
      handle,
      topic,
      partition,
      shard: 0,
      placement: 'elsewhere',
      moved: null,
      appendsAsked: 0,
      log: null,
    }
    this.#place(route, image)
    topic.partitions.push(route)
    this.#byHandle.push(route)
    return route
  }

  /** Metadata has changed the partition, which may have come or gone. Undefined if its topic is no more. */
  changePartition(image: TopicImage, partition: number): PartitionRoute | undefined {
    const route = this.#byId.get(image.topicId)?.partitions[partition]
    if (route !== undefined) this.#place(route, image)
    return route
  }

  /** The routes of a topic that is no more. */
  removeTopic(image: TopicImage): readonly PartitionRoute[] {
    const topic = this.#byId.get(image.topicId)
    if (topic === undefined) return []
    this.#byId.delete(image.topicId)
    if (this.#byName.get(image.name) === topic) this.#byName.delete(image.name)
    for (const route of topic.partitions) this.#byHandle[route.handle] = undefined
    return topic.partitions
  }

  /** The partition lives on another shard from now on. Every shard does this between the same two records of metadata. */
  move(route: PartitionRoute, shard: number): void {
    route.shard = shard
    this.#togetherLeft = 0
    this.#homes.set(homeOf(route), shard)
  }

  topicByName(name: string): TopicRoute | undefined {
    return this.#byName.get(name)
  }

  topicById(topicId: string): TopicRoute | undefined {
    return this.#byId.get(topicId)
  }

  /** Undefined once the partition is deleted. */
  byHandle(handle: number): PartitionRoute | undefined {
    return this.#byHandle[handle]
  }

  /** Null if the partition is deleted, or lives elsewhere. One that was never asked for has no log, and costs none. */
  logOf(route: PartitionRoute | undefined): PartitionLog | null {
    if (route === undefined) return null
    if (route.log !== null) return route.log
    // The caller may have waited, and have the route of a partition that is gone.
    return this.#byHandle[route.handle] === route ? this.#openLog(route) : null
  }

  topics(): IterableIterator<TopicRoute> {
    return this.#byName.values()
  }

  /** Every shard does this at the same record. A log that is here stays with its shard, whatever directory metadata names. */
  #place(route: PartitionRoute, { partitions }: TopicImage): void {
    const image = partitions[route.partition]
    const isHere = image === undefined || this.#nodeId === null
    const directory = isHere ? 0 : directoryOfPartition(image, this.#nodeId, this.#directories, this.#isAlone)
    const { topic, partition, placement } = route
    if (placement !== 'here') {
      if (this.#togetherLeft > 0 && directory >= 0 && !topic.isInternal && !this.#homes.has(homeOf(route))) {
        this.#togetherLeft--
        this.#homes.set(homeOf(route), 0)
      }
      const home = this.#homes.size === 0 ? undefined : this.#homes.get(homeOf(route))
      route.shard = home ?? this.#shardOf(topic.ordinal + partition, Math.max(0, directory))
    }
    if (directory >= 0) route.placement = 'here'
    else route.placement = directory === OFFLINE ? 'offline' : 'elsewhere'
  }

  #ordinalOf(name: string): number {
    const slot = textHash(name) & (NAME_SLOTS - 1)
    if (this.#ordinals[slot]! < 0) this.#ordinals[slot] = this.#slotsTaken++
    return this.#ordinals[slot]!
  }

  #shardOf(spread: number, directory: number): number {
    const directories = Math.max(1, this.#directories.length)
    const count = shardsOfDirectory(directory, this.#shards, directories)
    return directory + directories * (Math.floor(spread / directories) % count)
  }
}

function homeOf({ topic, partition }: PartitionRoute): string {
  return `${topic.image.name} ${partition}`
}
