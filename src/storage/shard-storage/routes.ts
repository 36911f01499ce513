// Maps each partition to its shard and its log. All shards have the same table, because they build it from the same
// metadata in the same order. So one number, the handle, names a partition in messages between shards. A foreign
// partition has no route: see cluster/metadata/foreign-filter.ts.
//
// Owner: the shard. Only the owning shard's route has the log.

import { textHash } from '../../base/lib/text-hash.ts'
import { indexOfDirectory, isUnplaced, LOST } from '../../base/model/directory-ids.ts'
import { isInternalTopic } from '../../base/model/internal-topics.ts'
import { type Uuid, uuidToWords } from '../../base/model/uuid.ts'
import type { PartitionImage, TopicImage } from '../../cluster/metadata/topics.ts'
import type { PartitionLog } from '../log/partition-log.ts'

/** A power of two. */
const NAME_SLOTS = 16384

/**
 * Where a partition's log is: `offline` in a log directory that this broker has lost, `elsewhere` on other brokers
 * only.
 */
export type Placement = 'here' | 'offline' | 'elsewhere'

export interface PartitionRoute {
  readonly handle: number
  readonly topic: TopicRoute
  readonly partition: number
  /**
   * The owning shard. It changes while the partition is here only if the partition moves: see
   * server/shard/moving-partition.ts.
   */
  shard: number
  placement: Placement
  /** Resolves when a moving partition has reached its new shard. Null unless it is moving. */
  moved: Promise<void> | null
  /** The number of batches in flight from this shard to the owning shard. */
  appendsInFlight: number
  /** The log, on the owning shard and from its first use on: see `logOf`. */
  log: PartitionLog | null
}

export interface TopicRoute {
  /** `image.partitions` has the state of each partition with a route. `partitionOf` reads that of any partition. */
  readonly image: TopicImage
  /** The topic id as the journal writes it. */
  readonly idWords: Int32Array
  /** Spreads topics and their partitions over the shards. */
  readonly ordinal: number
  /** A foreign partition leaves a hole, so the length is the number of partitions only in an internal topic. */
  readonly partitions: (PartitionRoute | undefined)[]
  /** Clients may read an internal topic, but not write to it. */
  readonly isInternal: boolean
}

/** Each shard has one log directory, so that a failed directory takes no other directory's partitions with it. */
export function directoryOfShard(shard: number, directories: number): number {
  return shard % directories
}

/** Returns how many shards share the directory. */
export function shardsOfDirectory(directory: number, shards: number, directories: number): number {
  return Math.ceil((shards - directory) / directories)
}

/** These take the place of a directory index when the broker has lost the directory, or has no replica. */
const OFFLINE = -1
const ELSEWHERE = -2

/**
 * Returns the index of the log directory of this broker's replica; below zero if there is none. With `isAlone`, an
 * unassigned replica is in the first directory. A broker in a cluster may have chosen a directory that the metadata
 * does not show yet, so the replica is not here until it does.
 */
export function directoryOfPartition(
  { replicas, directories }: PartitionImage,
  nodeId: number,
  localDirectories: readonly Uuid[],
  isAlone: boolean,
): number {
  const replica = replicas.indexOf(nodeId)
  if (replica < 0) return ELSEWHERE
  const id = directories[replica]
  if (isUnplaced(id)) return isAlone || localDirectories.length < 2 ? 0 : ELSEWHERE
  if (id === LOST) return OFFLINE
  return localDirectories.length === 0 ? 0 : indexOfDirectory(localDirectories, id!)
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
   * For each hash slot of topic names, the ordinal of its first topic, or -1. So a recreated topic lands on the same
   * shards as its predecessor, which may still have its directories to remove.
   */
  readonly #ordinals = new Int16Array(NAME_SLOTS).fill(-1)
  #slotsTaken = 0
  /**
   * The shards of partitions that have moved or began together, by topic name and partition. A recreated topic lands
   * there too, for the same reason.
   */
  readonly #homes = new Map<string, number>()
  /** The number of partitions that will still begin on the first shard. */
  #togetherLeft = 0

  /**
   * `openLog` creates the log of a partition that has none yet, or returns null if it is not on this shard.
   * `directories` has the ids of the log directories in shard order, and is not needed for a single one. `nodeId` is
   * null if every partition is here. `isAlone` means that the broker has no controller but its own.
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
   * The first `count` partitions that come here begin on the first shard, until one of them moves. Those of internal
   * topics do not, since they cannot move. Every shard does this before the first topic, in a node with one log
   * directory.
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
      appendsInFlight: 0,
      log: null,
    }
    this.#place(route, image)
    topic.partitions[partition] = route
    this.#byHandle.push(route)
    return route
  }

  /**
   * Applies a change of metadata, by which the replica may have come or gone. Returns undefined if the topic is
   * deleted.
   */
  changePartition(image: TopicImage, partition: number): PartitionRoute | undefined {
    const topic = this.#byId.get(image.topicId)
    if (topic === undefined) return undefined
    const route = topic.partitions[partition]
    if (route === undefined) return this.addPartition(image, partition)
    this.#place(route, image)
    return route
  }

  /** Removes a deleted topic, and returns its routes. */
  removeTopic(image: TopicImage): readonly PartitionRoute[] {
    const topic = this.#byId.get(image.topicId)
    if (topic === undefined) return []
    this.#byId.delete(image.topicId)
    if (this.#byName.get(image.name) === topic) this.#byName.delete(image.name)
    const routes = routesOf(topic)
    for (const route of routes) this.#byHandle[route.handle] = undefined
    return routes
  }

  /** Assigns the partition to another shard. Every shard does this between the same two metadata records. */
  move(route: PartitionRoute, shard: number): void {
    route.shard = shard
    this.#togetherLeft = 0
    // With several directories a partition moves only to the shard that `shardIn` names, and so does its successor.
    if (this.#directories.length < 2) this.#homes.set(homeOf(route), shard)
  }

  /** Returns the shard that owns the partition while it is in that log directory. */
  shardIn({ topic, partition }: PartitionRoute, directory: number): number {
    return this.#shardOf(topic.ordinal + partition, directory)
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

  /** Returns the log, and opens it on first use. Null if the partition is deleted, or not on this shard. */
  logOf(route: PartitionRoute | undefined): PartitionLog | null {
    if (route === undefined) return null
    if (route.log !== null) return route.log
    // After an await, the caller may hold the route of a deleted partition.
    return this.#byHandle[route.handle] === route ? this.#openLog(route) : null
  }

  topics(): IterableIterator<TopicRoute> {
    return this.#byName.values()
  }

  /**
   * Every shard does this at the same record. A log that is here stays with its shard, whatever directory metadata
   * names.
   */
  #place(route: PartitionRoute, { partitions }: TopicImage): void {
    const image = partitions[route.partition]
    const isHere = image === undefined || this.#nodeId === null
    const directory = isHere ? 0 : directoryOfPartition(image, this.#nodeId, this.#directories, this.#isAlone)
    const { topic, placement } = route
    if (placement !== 'here') {
      if (this.#togetherLeft > 0 && directory >= 0 && !topic.isInternal && !this.#homes.has(homeOf(route))) {
        this.#togetherLeft--
        this.#homes.set(homeOf(route), 0)
      }
      const home = this.#homes.size === 0 ? undefined : this.#homes.get(homeOf(route))
      route.shard = home ?? this.shardIn(route, Math.max(0, directory))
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

/** Returns the routes that the topic has. */
export function routesOf(topic: TopicRoute | undefined): PartitionRoute[] {
  return topic?.partitions.filter((route) => route !== undefined) ?? []
}

function homeOf({ topic, partition }: PartitionRoute): string {
  return `${topic.image.name} ${partition}`
}
