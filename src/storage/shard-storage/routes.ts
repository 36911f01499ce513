// Maps each partition to its shard and its log. All shards have the same table, because they change it by the same
// events in the same order, and a shard that begins later gets a copy. So one number, the handle, names a partition in
// messages between shards. A foreign partition has no route: see cluster/metadata/foreign/foreign-filter.ts.
//
// Owner: the shard. Only the owning shard's route has the log.

import { indexOfDirectory, isUnplaced, LOST } from '../../base/model/directory-ids.ts'
import { isInternalTopic } from '../../base/model/internal-topics.ts'
import { type Uuid, uuidToWords } from '../../base/model/uuid.ts'
import type { PartitionImage, TopicImage } from '../../cluster/metadata/topics.ts'
import type { PartitionLog } from '../log/partition-log.ts'
import { TopicTraffic } from '../log/topic-traffic.ts'
import { directoryOfShard, type NewPartition, Placement, type PlacementCopy, type ShardSet } from './placement.ts'

/**
 * Where a partition's log is: `offline` in a log directory that this broker has lost, `elsewhere` on other brokers
 * only.
 */
export type ReplicaPlace = 'here' | 'offline' | 'elsewhere'

export interface PartitionRoute {
  readonly handle: number
  readonly topic: TopicRoute
  readonly partition: number
  /**
   * The owning shard. It changes while the partition is here only if the partition moves: see
   * server/shard/moving-partitions.ts.
   */
  shard: number
  placement: ReplicaPlace
  /** This node is the partition's first replica: see placement.ts. */
  isPreferred: boolean
  /** Resolves when a moving partition has reached its new shard. Null unless it is moving. */
  moved: Promise<void> | null
  /** The batches in flight from this shard to the owning one, and its requests to the partition's coordinator. */
  callsInFlight: number
  /** The log, on the owning shard and from its first use on: see `logOf`. */
  log: PartitionLog | null
}

export interface TopicRoute {
  /** `image.partitions` has the state of each partition with a route. `partitionOf` reads that of any partition. */
  readonly image: TopicImage
  /** The topic id as the journal writes it. */
  readonly idWords: Int32Array
  /** A foreign partition leaves a hole, so the length is the number of partitions only in an internal topic. */
  readonly partitions: (PartitionRoute | undefined)[]
  /** Clients may read an internal topic, but not write to it. */
  readonly isInternal: boolean
  /** It is null until this shard uses the topic: see `trafficOf`. */
  traffic: TopicTraffic | null
}

/** The table as plain data. The arrays of a topic are indexed by partition. */
export interface RoutesCopy {
  readonly handleCount: number
  readonly topics: ReadonlyMap<Uuid, { readonly handles: Int32Array; readonly shards: Int32Array }>
  readonly placement: PlacementCopy
}

/** The shards among which some partitions of one log directory must be placed, by topic id and partition. */
export type Candidates = ReadonlyMap<Uuid, ReadonlyMap<number, readonly number[]>>

/** How a thread places the partitions of its first image. A start has `candidates`, and a later shard has `copy`. */
export interface RoutesStart {
  readonly shards: ShardSet
  /** There is one for each log directory. */
  readonly candidates?: readonly Candidates[]
  readonly copy?: RoutesCopy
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
  /** A partition has left a path that stays with its shard, until `Placement.forgetAged`. */
  onVacated: () => void = () => undefined
  readonly placement: Placement
  readonly directoryCount: number
  readonly #openLog: (route: PartitionRoute) => PartitionLog | null
  readonly #directories: readonly Uuid[]
  readonly #nodeId: number | null
  readonly #isAlone: boolean
  readonly #byName = new Map<string, TopicRoute>()
  readonly #byId = new Map<string, TopicRoute>()
  #byHandle: (PartitionRoute | undefined)[] = []
  /** It is null except during `begin`. */
  #start: RoutesStart | null = null

  /**
   * All `shardsMax` shards run, unless `begin` says otherwise. `openLog` creates the log of a partition that has none
   * yet, or returns null if it is not on this shard. `directories` has the ids of the log directories in shard order,
   * and is not needed for a single one. `nodeId` is null if every partition is here. `isAlone` means that the broker
   * has no controller but its own.
   */
  constructor(
    shardsMax: number,
    openLog: (route: PartitionRoute) => PartitionLog | null = () => null,
    directories: readonly Uuid[] = [],
    nodeId: number | null = null,
    isAlone = true,
  ) {
    this.directoryCount = Math.max(1, directories.length)
    this.placement = new Placement(shardsMax, this.directoryCount)
    this.#openLog = openLog
    this.#directories = directories
    this.#nodeId = nodeId
    this.#isAlone = isAlone
  }

  get shards(): ShardSet {
    return this.placement.shards
  }

  /** Fills the empty table. `addAll` adds every topic and partition of the first image. */
  begin(start: RoutesStart, addAll: () => void): void {
    const { shards, copy } = start
    this.placement.setShards(shards)
    if (copy !== undefined) {
      this.placement.begin(copy.placement)
      this.#byHandle = Array.from({ length: copy.handleCount }, () => undefined)
    }
    this.#start = start
    addAll()
    this.#start = null
  }

  /** The copy must be posted at once. No partition may be moving. */
  copy(): RoutesCopy {
    const topics = Array.from(this.#byId.values(), ({ image, partitions }) => {
      const handles = Int32Array.from(partitions, (route) => route?.handle ?? -1)
      const shards = Int32Array.from(partitions, (route) => route?.shard ?? -1)
      return [image.topicId, { handles, shards }] as const
    })
    return { handleCount: this.#byHandle.length, topics: new Map(topics), placement: this.placement.copy() }
  }

  /** Every thread does this between the same two metadata records. A shard that ends has no partition that is here. */
  setShards(shards: ShardSet): void {
    const ended = new Set(this.shards.running.filter((shard) => !shards.running.includes(shard)))
    this.placement.setShards(shards)
    if (ended.size === 0) return
    for (const route of this.#byHandle) {
      // Its shard only refuses requests, and the first one of that directory does so as well.
      if (route !== undefined && ended.has(route.shard)) route.shard = this.#directoryOf(route.shard)
    }
  }

  addTopic(image: TopicImage): void {
    const topic: TopicRoute = {
      image,
      idWords: uuidToWords(image.topicId),
      partitions: [],
      isInternal: isInternalTopic(image.name),
      traffic: null,
    }
    this.#byName.set(image.name, topic)
    this.#byId.set(image.topicId, topic)
  }

  addPartition(image: TopicImage, partition: number): PartitionRoute {
    const topic = this.#byId.get(image.topicId)!
    const copied = this.#start?.copy?.topics.get(image.topicId)
    const route: PartitionRoute = {
      handle: copied?.handles[partition] ?? this.#byHandle.length,
      topic,
      partition,
      shard: copied?.shards[partition] ?? 0,
      placement: 'elsewhere',
      isPreferred: false,
      moved: null,
      callsInFlight: 0,
      log: null,
    }
    this.#place(route, image)
    topic.partitions[partition] = route
    this.#byHandle[route.handle] = route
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
    for (const route of routes) {
      this.#byHandle[route.handle] = undefined
      this.#count(route, -1)
      if (route.placement === 'here') this.vacate(route, route.shard)
    }
    return routes
  }

  /** Assigns the partition to another shard. Every shard does this between the same two metadata records. */
  move(route: PartitionRoute, shard: number): void {
    this.#count(route, -1)
    route.shard = shard
    this.#count(route, 1)
  }

  /** That shard removes the partition's files. Every shard notes this between the same two metadata records. */
  vacate(route: PartitionRoute, shard: number): void {
    if (this.placement.vacate(asNew(route), shard)) this.onVacated()
  }

  /** Returns the shard that should own the partition in that log directory. */
  shardIn(route: PartitionRoute, directory: number): number {
    const isThere = this.#directoryOf(route.shard) === directory
    return isThere ? route.shard : this.placement.suggest(asNew(route), directory)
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
  #place(route: PartitionRoute, { topicId, partitions }: TopicImage): void {
    const image = partitions[route.partition]
    const isHere = image === undefined || this.#nodeId === null
    const directory = isHere ? 0 : directoryOfPartition(image, this.#nodeId, this.#directories, this.#isAlone)
    const wasHere = route.placement === 'here'
    this.#count(route, -1)
    route.isPreferred = isHere || image.replicas[0] === this.#nodeId
    if (directory < 0) {
      route.placement = directory === OFFLINE ? 'offline' : 'elsewhere'
      if (wasHere) this.vacate(route, route.shard)
      return
    }
    if (!wasHere && this.#start?.copy === undefined) {
      const candidates = this.#start?.candidates?.[directory]?.get(topicId)?.get(route.partition)
      route.shard = this.placement.choose(asNew(route), directory, candidates)
    }
    route.placement = 'here'
    this.#count(route, 1)
  }

  #count({ shard, placement, isPreferred }: PartitionRoute, count: 1 | -1): void {
    if (placement === 'here') this.placement.count(shard, isPreferred, count)
  }

  #directoryOf(shard: number): number {
    return directoryOfShard(shard, this.directoryCount)
  }
}

/** Returns the routes that the topic has. */
export function routesOf(topic: TopicRoute | undefined): PartitionRoute[] {
  return topic?.partitions.filter((route) => route !== undefined) ?? []
}

export function trafficOf(topic: TopicRoute): TopicTraffic {
  topic.traffic ??= new TopicTraffic()
  return topic.traffic
}

function asNew({ topic, partition, isPreferred }: PartitionRoute): NewPartition {
  return { topic: topic.image, partition, isPreferred }
}
