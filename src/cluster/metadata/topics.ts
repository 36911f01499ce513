// Holds the topics and partitions of the metadata image, by name and by id. image.ts says who may change it and when.
//
// Invariants: a topic's partitions are numbered 0..n-1 without a hole; a name and an id lead to the same object.
//
// A shard's image lacks the states of foreign partitions (foreign-filter.ts). So code that may run on a shard sees a
// `TopicView`, and reads a partition through `partitionOf`.

import { assert } from '../../base/lib/assert.ts'
import { NO_BROKER } from '../../base/model/ids.ts'
import { isInternalTopic } from '../../base/model/internal-topics.ts'
import { LEADER_UNCHANGED, RECOVERY_STATE_UNCHANGED } from '../../base/model/protocol-values.ts'
import type { Uuid } from '../../base/model/uuid.ts'
import type { AboutPartition } from '../../base/wire/alike-records.ts'
import type { PartitionChangeRecord, PartitionRecord, TopicRecord } from '../../base/wire/generated/metadata-records.ts'
import { MetadataError } from './metadata-error.ts'

/** A partition's state is immutable, so partitions in the same state share one object. */
export interface PartitionImage {
  readonly leader: number
  readonly leaderEpoch: number
  readonly partitionEpoch: number
  /** This is 1 while a leader recovers from an unclean election, and otherwise 0 (KIP-704). */
  readonly leaderRecoveryState: number
  readonly replicas: readonly number[]
  readonly isr: readonly number[]
  readonly addingReplicas: readonly number[]
  readonly removingReplicas: readonly number[]
  /** The log directory of each replica, in the order of `replicas`. */
  readonly directories: readonly Uuid[]
  readonly eligibleLeaderReplicas: readonly number[]
  readonly lastKnownElr: readonly number[]
}

export interface TopicView {
  readonly name: string
  readonly topicId: Uuid
}

export interface TopicImage extends TopicView {
  /** On a shard, a partition without a route has FOREIGN here. Listeners are told only of the others. */
  readonly partitions: readonly PartitionImage[]
}

interface MutableTopicImage extends TopicImage {
  readonly partitions: PartitionImage[]
  /** Where the states of the foreign partitions are; undefined without any, and once the topic is deleted. */
  foreign: ForeignSlots | undefined
}

/** Where a topic's slots are in shared memory (foreign-states.ts). */
export interface ForeignTopic {
  readonly topicId: Uuid
  readonly partitionCount: number
  readonly slotsAt: number
}

export interface StateReader {
  read(slotAt: number): PartitionImage
}

interface ForeignSlots {
  readonly states: StateReader
  readonly at: number
  readonly count: number
}

/** The topics as any thread may read them. */
export interface TopicsView
  extends Pick<TopicsImage, 'count' | 'partitionCount' | 'partitionCountOf' | 'isShown' | 'internalPartitions'> {
  byName(name: string): TopicView | undefined
  shownByName(name: string): TopicView | undefined
  byId(topicId: Uuid): TopicView | undefined
  all(): IterableIterator<TopicView>
}

const NONE: readonly never[] = Object.freeze([])

/** Takes the place of a foreign partition's state. Whoever reads it by mistake finds that this node has no replica. */
export const FOREIGN: PartitionImage = {
  leader: NO_BROKER,
  leaderEpoch: -1,
  partitionEpoch: -1,
  leaderRecoveryState: 0,
  replicas: NONE,
  isr: NONE,
  addingReplicas: NONE,
  removingReplicas: NONE,
  directories: NONE,
  eligibleLeaderReplicas: NONE,
  lastKnownElr: NONE,
}

/**
 * Returns the state of any partition of the cluster, or undefined if there is no such partition. `topic` must be an
 * image's. The state of a foreign partition is a new object each time, and may be newer than the image.
 */
export function partitionOf(topic: TopicView | undefined, partition: number): PartitionImage | undefined {
  if (topic === undefined) return undefined
  const state = (topic as MutableTopicImage).partitions[partition]
  if (state !== FOREIGN) return state
  const { foreign } = topic as MutableTopicImage
  return foreign !== undefined && partition < foreign.count ? foreign.states.read(foreign.at + partition) : undefined
}

const NEW = -1
/** This must be a power of two. */
const STATE_SLOTS = 4096
/**
 * Replicas are placed round-robin, so the first partitions of a copied topic have most of its states. A state that is
 * missed only takes its memory twice.
 */
const SAMPLED_PARTITIONS = 32

export class TopicsImage {
  private readonly names = new Map<string, MutableTopicImage>()
  private readonly ids = new Map<Uuid, MutableTopicImage>()
  /** The latest state of each hash slot. A partition that reaches the same state shares the object. */
  private readonly recentStates: PartitionImage[] = []
  /** The last change of each state, and its result. Partitions in one state mostly change alike. */
  private readonly lastChanges = new WeakMap<PartitionImage, [PartitionChangeRecord, PartitionImage]>()
  /** The state that the last change was applied to. */
  private lastChanged: PartitionImage | null = null
  /** The topics that have grown since `showGrown`, each with its number of partitions before that, or NEW. */
  private readonly countsBefore = new Map<TopicView, number>()
  /** The topics with hidden partitions, each with the number that clients are told. */
  private readonly shownCounts = new Map<Uuid, number>()
  private partitionTotal = 0
  /** This is a shard's image, which gets no record of a foreign partition. */
  isFiltered = false

  get count(): number {
    return this.names.size
  }

  get partitionCount(): number {
    return this.partitionTotal
  }

  byName(name: string): TopicImage | undefined {
    return this.names.get(name)
  }

  byId(topicId: Uuid): TopicImage | undefined {
    return this.ids.get(topicId)
  }

  /** Returns the topics in the order of their creation. */
  all(): IterableIterator<TopicImage> {
    return this.names.values()
  }

  /**
   * Returns the number of partitions that clients are told. A producer hashes its keys by it, so it never counts a part
   * of the partitions that one batch adds in several slices, nor hidden ones.
   */
  partitionCountOf(topic: TopicView | undefined): number {
    if (topic === undefined) return 0
    const shownCount = this.shownCounts.size === 0 ? undefined : this.shownCounts.get(topic.topicId)
    // A snapshot may have the config before the partitions.
    if (shownCount !== undefined) return Math.min(shownCount, (topic as TopicImage).partitions.length)
    const before = this.countsBefore.size === 0 ? undefined : this.countsBefore.get(topic)
    return before === undefined || isInternalTopic(topic.name)
      ? (topic as TopicImage).partitions.length
      : Math.max(0, before)
  }

  /** Says whether clients are told of the topic: it is not deleted, and no slice of its creation is still to come. */
  isShown(topic: TopicView): boolean {
    if (this.ids.get(topic.topicId) !== topic) return false
    return this.countsBefore.get(topic) !== NEW || isInternalTopic(topic.name)
  }

  /** Like `byName`, for a response that lists the topic's partitions. */
  shownByName(name: string): TopicImage | undefined {
    const topic = this.names.get(name)
    return topic !== undefined && this.isShown(topic) ? topic : undefined
  }

  /** Every thread holds all partitions of an internal topic. There are none before it is created. */
  internalPartitions(name: string): readonly PartitionImage[] {
    assert(isInternalTopic(name), 'the partitions of other topics may be foreign')
    return this.names.get(name)?.partitions ?? NONE
  }

  /** Hides the topic's partitions from `count` on. With null they are shown, at the end of the batch. */
  setShownCount(topicId: Uuid, count: number | null): void {
    const topic = this.ids.get(topicId)
    const before = this.shownCounts.get(topicId)
    if (count !== null) this.shownCounts.set(topicId, count)
    else if (this.shownCounts.delete(topicId) && topic !== undefined) this.countsBefore.set(topic, before!)
  }

  /** Ends a batch. Returns the topics that it has created, or given more partitions. */
  showGrown(): TopicImage[] {
    if (this.countsBefore.size === 0) return []
    const grown = [...this.countsBefore.keys()] as TopicImage[]
    this.countsBefore.clear()
    return grown
  }

  add(record: TopicRecord): TopicImage {
    if (this.names.has(record.name) || this.ids.has(record.topicId)) {
      throw new MetadataError(`topic ${record.name} (${record.topicId}) is created although its name or id is taken`)
    }
    const topic: MutableTopicImage = { name: record.name, topicId: record.topicId, partitions: [], foreign: undefined }
    this.names.set(topic.name, topic)
    this.ids.set(topic.topicId, topic)
    this.countsBefore.set(topic, NEW)
    return topic
  }

  /** Copies a topic from another image. */
  addCopy({ name, topicId, partitions }: TopicImage): TopicImage {
    // FOREIGN has become another object on its way from the control thread. No other state is without replicas.
    const own = this.isFiltered
      ? partitions.map((each) => (each.replicas.length === 0 ? FOREIGN : each))
      : [...partitions]
    const topic: MutableTopicImage = { name, topicId, partitions: own, foreign: undefined }
    this.names.set(name, topic)
    this.ids.set(topicId, topic)
    this.partitionTotal += partitions.length
    for (const state of new Set(partitions.slice(0, SAMPLED_PARTITIONS))) this.shared(state)
    return topic
  }

  /** Adds the partitions that these topics lack, as foreign ones. */
  addForeign(topics: readonly ForeignTopic[], states: StateReader): void {
    for (const { topicId, partitionCount, slotsAt } of topics) {
      const topic = this.known(topicId)
      topic.foreign = { states, at: slotsAt, count: partitionCount }
      this.grow(topic, partitionCount)
    }
  }

  remove(topicId: Uuid): TopicImage {
    const topic = this.known(topicId)
    // The control thread will reuse that memory, whoever still has the topic.
    topic.foreign = undefined
    this.names.delete(topic.name)
    this.ids.delete(topicId)
    this.countsBefore.delete(topic)
    this.partitionTotal -= topic.partitions.length
    return topic
  }

  /** Adds a partition, or replaces the whole state of an existing one. */
  putPartition(record: PartitionRecord): TopicImage {
    const topic = this.known(record.topicId)
    if (!(record.partitionId >= 0 && (this.isFiltered || record.partitionId <= topic.partitions.length))) {
      throw new MetadataError(
        `partition ${topic.name}-${record.partitionId} leaves a hole after ${topic.partitions.length} partitions`,
      )
    }
    this.grow(topic, record.partitionId + 1)
    topic.partitions[record.partitionId] = this.shared(partitionState(record))
    return topic
  }

  /**
   * Applies the fields that the record sets. Every change bumps the partition epoch, and an election bumps the leader
   * epoch.
   */
  changePartition(record: PartitionChangeRecord): TopicImage {
    const topic = this.known(record.topicId)
    const partition = topic.partitions[record.partitionId]
    if (partition === undefined || partition === FOREIGN) {
      throw new MetadataError(`partition ${topic.name}-${record.partitionId} is changed but does not exist`)
    }
    const last = this.lastChanges.get(partition)
    const after =
      last !== undefined && isSameChange(last[0], record) ? last[1] : this.shared(changed(partition, record))
    if (after !== last?.[1]) this.lastChanges.set(partition, [record, after])
    this.lastChanged = partition
    topic.partitions[record.partitionId] = after
    return topic
  }

  /**
   * Gives the partitions after that of `record`, up to before `end`, the state that `record` has just produced. Returns
   * the first partition that is left, since a change has the same result only for partitions that were in the same
   * state.
   */
  repeat(record: AboutPartition, end: number): number {
    const { partitions } = this.known(record.topicId)
    const after = partitions[record.partitionId]!
    let next = record.partitionId + 1
    if (record.type === 'PartitionRecord') {
      this.partitionTotal += Math.max(0, end - partitions.length)
      while (next < end) partitions[next++] = after
    } else while (next < end && partitions[next] === this.lastChanged) partitions[next++] = after
    return next
  }

  /** Clears the ELR of one topic, or of all for the empty name. Yields the partitions that had one. */
  *clearEligibleReplicas(name: string): Generator<[TopicImage, number]> {
    const topic = this.names.get(name)
    if (name !== '' && topic === undefined) throw new MetadataError(`no topic has the name ${name}`)
    for (const each of topic === undefined ? this.names.values() : [topic]) {
      for (const [number, partition] of each.partitions.entries()) {
        if (partition.eligibleLeaderReplicas.length + partition.lastKnownElr.length === 0) continue
        const partitionEpoch = partition.partitionEpoch + 1
        const cleared = { ...partition, partitionEpoch, eligibleLeaderReplicas: NONE, lastKnownElr: NONE }
        each.partitions[number] = this.shared(cleared)
        yield [each, number]
      }
    }
  }

  private grow(topic: MutableTopicImage, count: number): void {
    const { partitions } = topic
    if (count <= partitions.length) return
    if (!this.countsBefore.has(topic)) this.countsBefore.set(topic, partitions.length)
    this.partitionTotal += count - partitions.length
    while (partitions.length < count) partitions.push(FOREIGN)
  }

  private shared(state: PartitionImage): PartitionImage {
    const slot = hashOf(state) & (STATE_SLOTS - 1)
    const recent = this.recentStates[slot]
    if (recent !== undefined && isSamePartition(recent, state)) return recent
    this.recentStates[slot] = state
    return state
  }

  private known(topicId: Uuid): MutableTopicImage {
    const topic = this.ids.get(topicId)
    if (topic === undefined) throw new MetadataError(`no topic has the id ${topicId}`)
    return topic
  }
}

export function partitionState(record: PartitionRecord): PartitionImage {
  return {
    leader: record.leader,
    leaderEpoch: record.leaderEpoch,
    partitionEpoch: record.partitionEpoch,
    leaderRecoveryState: record.leaderRecoveryState,
    replicas: record.replicas,
    isr: record.isr,
    addingReplicas: record.addingReplicas.length === 0 ? NONE : record.addingReplicas,
    removingReplicas: record.removingReplicas.length === 0 ? NONE : record.removingReplicas,
    directories: record.directories,
    eligibleLeaderReplicas: record.eligibleLeaderReplicas ?? NONE,
    lastKnownElr: record.lastKnownElr ?? NONE,
  }
}

function changed(partition: PartitionImage, record: PartitionChangeRecord): PartitionImage {
  const isElected = record.leader !== LEADER_UNCHANGED
  const isRecoveryKept = record.leaderRecoveryState === RECOVERY_STATE_UNCHANGED
  return {
    leader: isElected ? record.leader : partition.leader,
    leaderEpoch: partition.leaderEpoch + (isElected ? 1 : 0),
    partitionEpoch: partition.partitionEpoch + 1,
    leaderRecoveryState: isRecoveryKept ? partition.leaderRecoveryState : record.leaderRecoveryState,
    replicas: record.replicas ?? partition.replicas,
    isr: record.isr ?? partition.isr,
    addingReplicas: record.addingReplicas ?? partition.addingReplicas,
    removingReplicas: record.removingReplicas ?? partition.removingReplicas,
    directories: record.directories ?? partition.directories,
    eligibleLeaderReplicas: record.eligibleLeaderReplicas ?? partition.eligibleLeaderReplicas,
    lastKnownElr: record.lastKnownElr ?? partition.lastKnownElr,
  }
}

/** Says whether two records make the same change to their partitions. */
export function isSameChange(one: PartitionChangeRecord, other: PartitionChangeRecord): boolean {
  return (
    one.leader === other.leader &&
    one.leaderRecoveryState === other.leaderRecoveryState &&
    isSameList(one.isr, other.isr) &&
    isSameList(one.replicas, other.replicas) &&
    isSameList(one.addingReplicas, other.addingReplicas) &&
    isSameList(one.removingReplicas, other.removingReplicas) &&
    isSameList(one.directories, other.directories) &&
    isSameList(one.eligibleLeaderReplicas, other.eligibleLeaderReplicas) &&
    isSameList(one.lastKnownElr, other.lastKnownElr)
  )
}

function hashOf({ leader, leaderEpoch, partitionEpoch, replicas, isr, directories }: PartitionImage): number {
  let hash = leader + 31 * leaderEpoch + 997 * partitionEpoch
  for (const id of replicas) hash = (Math.imul(hash, 31) + id) | 0
  for (const id of isr) hash = (Math.imul(hash, 31) + id) | 0
  for (const id of directories) hash = (Math.imul(hash, 31) + id.charCodeAt(0) + 64 * id.charCodeAt(1)) | 0
  hash = Math.imul(hash ^ (hash >>> 15), 0x85ebca6b)
  return hash ^ (hash >>> 13)
}

export function isSamePartition(
  one: PartitionImage | PartitionRecord,
  other: PartitionImage | PartitionRecord,
): boolean {
  if (one === other) return true
  return (
    one.leader === other.leader &&
    one.leaderEpoch === other.leaderEpoch &&
    one.partitionEpoch === other.partitionEpoch &&
    one.leaderRecoveryState === other.leaderRecoveryState &&
    isSameList(one.replicas, other.replicas) &&
    isSameList(one.isr, other.isr) &&
    isSameList(one.addingReplicas, other.addingReplicas) &&
    isSameList(one.removingReplicas, other.removingReplicas) &&
    isSameList(one.directories, other.directories) &&
    isSameList(one.eligibleLeaderReplicas, other.eligibleLeaderReplicas) &&
    isSameList(one.lastKnownElr, other.lastKnownElr)
  )
}

export function isSameList<Item>(one: readonly Item[] | null, other: readonly Item[] | null): boolean {
  if (one === other) return true
  if (one === null || other === null || one.length !== other.length) return false
  for (let i = 0; i < one.length; i++) if (one[i] !== other[i]) return false
  return true
}

export function isReassigned({ addingReplicas, removingReplicas }: PartitionImage): boolean {
  return addingReplicas.length + removingReplicas.length > 0
}
