// The committed offsets of one group: the durable ones, which fetches return, those being written, and those pending in
// open transactions.
//
// Invariants: `memory` accounts for every entry. `durable` changes only when an append settles, in log order. `latest`
//             is what the log will hold once all appends have settled, and deletions are decided by it. Pending offsets
//             are kept in log order. The index has each topic id that an offset has, and may have earlier ones.

import { addTo, removeFrom } from '../../../base/lib/sets-by-key.ts'
import { type Uuid, ZERO_UUID } from '../../../base/model/uuid.ts'
import { type CoordinatorMemory, textBytes, VALUE_BYTES } from '../memory.ts'
import { CommitPace, PACE_BYTES } from './commit-pace.ts'

export interface CommittedOffset {
  readonly offset: number
  readonly leaderEpoch: number
  readonly metadata: string
  readonly commitTimestampMs: number
  /** The expiry that the client requested (OffsetCommit v2 to v4), or -1 for `offsets.retention.minutes`. */
  readonly expireTimestampMs: number
  /**
   * Another client than millrace's has committed it, so it expires as in Kafka. If a stored offset does not say,
   * this is false.
   */
  readonly isOfKafkaClient: boolean
  /** A topic that is later created under the same name does not inherit the offset. */
  readonly topicId: Uuid
}

/** The memory overhead of a topic and of an entry, without their strings. */
const TOPIC_BYTES = 512
const ENTRY_BYTES = 128
/** The memory overhead of a pending offset, without its value. */
const PENDING_BYTES = 512

/** The state of one partition's committed offset. */
export interface OffsetState {
  readonly topic: string
  readonly partition: number
  readonly durable: CommittedOffset | null
  readonly latest: CommittedOffset | null
  /** The number of writes in flight. */
  readonly unsettled: number
  /** The offsets of open transactions, by producer id. A null value has been superseded by a later commit. */
  readonly pending: ReadonlyMap<number, CommittedOffset | null> | null
}

interface Entry extends OffsetState {
  durable: CommittedOffset | null
  latest: CommittedOffset | null
  unsettled: number
  /** The number of writes in flight that belong to a transaction. */
  unsettledPending: number
  /** It is null until the offset has changed. */
  pace: CommitPace | null
  pending: Map<number, CommittedOffset | null> | null
}

export interface OffsetWrite {
  readonly topic: string
  readonly partition: number
  /** Null deletes the offset. */
  readonly value: CommittedOffset | null
}

/** The offsets of one group under one topic name. */
export interface TopicOffsets {
  readonly groupId: string
  readonly partitions: ReadonlyMap<number, OffsetState>
}

/** The offsets of all groups of a machine, by topic id. So a deleted topic costs only the groups that have read it. */
export type OffsetsIndex = Map<Uuid, Set<TopicOffsets>>

interface TopicEntries extends TopicOffsets {
  readonly partitions: Map<number, Entry>
  /** The index has it under these. There are several after a topic was created again under its name. */
  topicIds: readonly Uuid[]
}

export class GroupOffsets {
  readonly #topics = new Map<string, TopicEntries>()
  /** The entries that each open transaction has written, by producer id. Null until the first transaction. */
  #transactions: Map<number, Set<Entry>> | null = null
  readonly #groupId: string
  readonly #memory: CoordinatorMemory
  readonly #index: OffsetsIndex

  constructor(groupId: string, memory: CoordinatorMemory, index: OffsetsIndex) {
    this.#groupId = groupId
    this.#index = index
    this.#memory = memory
  }

  get isEmpty(): boolean {
    return this.#topics.size === 0
  }

  durable(topic: string, partition: number): CommittedOffset | null {
    return this.#topics.get(topic)?.partitions.get(partition)?.durable ?? null
  }

  /** Returns how fast the durable offset has advanced lately. */
  recordsPerSecond(topic: string, partition: number, wallMs: number): number {
    const entry = this.#topics.get(topic)?.partitions.get(partition)
    return entry?.pace?.recordsPerSecond(entry.durable!, wallMs) ?? 0
  }

  /** Returns whether an open transaction has committed an offset for the partition. */
  isPending(topic: string, partition: number): boolean {
    return (this.#topics.get(topic)?.partitions.get(partition)?.pending ?? null) !== null
  }

  /** Returns whether the partition will have an offset, committed or pending, once all appends have settled. */
  has(topic: string, partition: number): boolean {
    const entry = this.#topics.get(topic)?.partitions.get(partition)
    return entry !== undefined && (entry.latest !== null || entry.pending !== null || entry.unsettledPending > 0)
  }

  /** Returns whether no write of the partition's offset is in flight. */
  isSettled(topic: string, partition: number): boolean {
    return (this.#topics.get(topic)?.partitions.get(partition)?.unsettled ?? 0) === 0
  }

  /** Returns the memory that the write adds once it is durable. */
  addedBytesOf({ topic, partition, value }: OffsetWrite): number {
    const partitions = this.#topics.get(topic)?.partitions
    const entry = partitions?.get(partition)
    if (entry) return valueBytes(value) - valueBytes(entry.latest)
    return (partitions ? 0 : topicBytes(topic)) + ENTRY_BYTES + valueBytes(value)
  }

  /** Returns the memory that a transactional write adds until its transaction ends. */
  pendingAddedBytesOf({ topic, partition, value }: OffsetWrite): number {
    const partitions = this.#topics.get(topic)?.partitions
    const entryBytes = partitions?.has(partition) ? 0 : ENTRY_BYTES
    return (partitions ? 0 : topicBytes(topic)) + entryBytes + PENDING_BYTES + valueBytes(value)
  }

  /** Records that a write is in flight. `settle` follows. */
  begin({ topic, partition, value }: OffsetWrite): void {
    const entry = this.#entry(topic, partition)
    this.#addToIndex(topic, value)
    this.#set(entry, entry.durable, value)
    entry.unsettled++
  }

  settle({ topic, partition, value }: OffsetWrite, error: number): void {
    const entry = this.#entry(topic, partition)
    entry.unsettled--
    if (error === 0) this.#supersede(entry, value)
    const durable = error === 0 ? value : entry.durable
    this.#set(entry, durable, entry.unsettled === entry.unsettledPending ? durable : entry.latest)
    this.#dropIfEmpty(entry)
  }

  /** Records that a transactional write is in flight. `settlePending` follows. */
  beginPending({ topic, partition }: OffsetWrite): void {
    const entry = this.#entry(topic, partition)
    entry.unsettled++
    entry.unsettledPending++
  }

  settlePending(write: OffsetWrite, producerId: number, error: number): void {
    const entry = this.#entry(write.topic, write.partition)
    entry.unsettled--
    entry.unsettledPending--
    if (error === 0) this.#addPending(entry, producerId, write.value)
    this.#dropIfEmpty(entry)
  }

  /** Commits or discards the producer's pending offsets in this group. */
  endTransaction(producerId: number, isCommit: boolean): void {
    for (const entry of this.#transactions?.get(producerId) ?? []) {
      const value = entry.pending!.get(producerId)!
      if (isCommit && value !== null) {
        this.#supersedeBefore(entry, producerId)
        this.#set(entry, value, entry.unsettled === entry.unsettledPending ? value : entry.latest)
      }
      this.#removePending(entry, producerId)
      this.#dropIfEmpty(entry)
    }
  }

  /** Replays a write. */
  load({ topic, partition, value }: OffsetWrite): void {
    const entry = this.#entry(topic, partition)
    this.#supersede(entry, value)
    this.#addToIndex(topic, value)
    this.#set(entry, value, value)
    this.#dropIfEmpty(entry)
  }

  /** Replays a transactional write. */
  loadPending({ topic, partition, value }: OffsetWrite, producerId: number): void {
    this.#addPending(this.#entry(topic, partition), producerId, value)
  }

  /**
   * Runs after the load. An offset that was stored without a topic id is assumed to belong to the topic that has its
   * name now.
   */
  assignTopicIds(idOf: (topic: string) => Uuid | undefined): void {
    for (const [topic, { partitions }] of this.#topics) {
      const topicId = idOf(topic)
      if (topicId === undefined) continue
      this.#addToIndex(topic, { topicId })
      for (const entry of partitions.values()) {
        if (entry.durable?.topicId === ZERO_UUID) entry.durable = entry.latest = { ...entry.durable, topicId }
        for (const [producerId, value] of entry.pending ?? []) {
          if (value?.topicId === ZERO_UUID) entry.pending!.set(producerId, { ...value, topicId })
        }
      }
    }
  }

  topics(): IterableIterator<string> {
    return this.#topics.keys()
  }

  forEach(visit: (state: OffsetState) => void): void {
    for (const { partitions } of this.#topics.values()) for (const entry of partitions.values()) visit(entry)
  }

  *durableOf(topic: string): Generator<[partition: number, value: CommittedOffset]> {
    for (const [partition, { durable }] of this.#topics.get(topic)?.partitions ?? [])
      if (durable) yield [partition, durable]
  }

  #entry(topic: string, partition: number): Entry {
    let partitions = this.#topics.get(topic)?.partitions
    if (!partitions) {
      partitions = new Map()
      this.#topics.set(topic, { groupId: this.#groupId, partitions, topicIds: [] })
      this.#memory.add(topicBytes(topic))
    }
    let entry = partitions.get(partition)
    if (!entry) {
      entry = {
        topic,
        partition,
        durable: null,
        latest: null,
        unsettled: 0,
        unsettledPending: 0,
        pending: null,
        pace: null,
      }
      partitions.set(partition, entry)
      this.#memory.add(ENTRY_BYTES)
    }
    return entry
  }

  #addToIndex(topic: string, value: Pick<CommittedOffset, 'topicId'> | null): void {
    const entries = this.#topics.get(topic)!
    if (value === null || entries.topicIds.includes(value.topicId)) return
    entries.topicIds = entries.topicIds.concat(value.topicId)
    addTo(this.#index, value.topicId, entries)
  }

  #set(entry: Entry, durable: CommittedOffset | null, latest: CommittedOffset | null): void {
    const before = valuesBytes(entry)
    if (durable === null) entry.pace = null
    else if (
      entry.durable !== null &&
      durable !== entry.durable &&
      (entry.pace !== null || durable.offset !== entry.durable.offset)
    ) {
      entry.pace ??= new CommitPace()
      entry.pace.add(entry.durable, durable)
    }
    entry.durable = durable
    entry.latest = latest
    this.#memory.add(valuesBytes(entry) - before)
  }

  #addPending(entry: Entry, producerId: number, value: CommittedOffset | null): void {
    this.#removePending(entry, producerId)
    this.#addToIndex(entry.topic, value)
    entry.pending ??= new Map()
    entry.pending.set(producerId, value)
    this.#transactions ??= new Map()
    const written = this.#transactions.get(producerId)
    if (written === undefined) this.#transactions.set(producerId, new Set([entry]))
    else written.add(entry)
    this.#memory.add(PENDING_BYTES + valueBytes(value))
  }

  #removePending(entry: Entry, producerId: number): void {
    const value = entry.pending?.get(producerId)
    if (value === undefined) return
    entry.pending!.delete(producerId)
    if (entry.pending!.size === 0) entry.pending = null
    const written = this.#transactions!.get(producerId)!
    written.delete(entry)
    if (written.size === 0) this.#transactions!.delete(producerId)
    this.#memory.add(-PENDING_BYTES - valueBytes(value))
  }

  /** A write outside any transaction supersedes the pending offsets before it. A deletion removes them. */
  #supersede(entry: Entry, value: CommittedOffset | null): void {
    for (const producerId of [...(entry.pending?.keys() ?? [])]) {
      if (value === null) this.#removePending(entry, producerId)
      else this.#forgetPending(entry, producerId)
    }
  }

  #supersedeBefore(entry: Entry, producerId: number): void {
    for (const earlier of entry.pending!.keys()) {
      if (earlier === producerId) return
      this.#forgetPending(entry, earlier)
    }
  }

  #forgetPending({ pending }: Entry, producerId: number): void {
    this.#memory.add(-valueBytes(pending!.get(producerId)!))
    pending!.set(producerId, null)
  }

  #dropIfEmpty({ topic, partition, durable, unsettled, pending }: Entry): void {
    if (unsettled > 0 || durable !== null || pending !== null) return
    const entries = this.#topics.get(topic)!
    entries.partitions.delete(partition)
    this.#memory.add(-ENTRY_BYTES)
    if (entries.partitions.size > 0) return
    for (const topicId of entries.topicIds) removeFrom(this.#index, topicId, entries)
    this.#topics.delete(topic)
    this.#memory.add(-topicBytes(topic))
  }
}

function topicBytes(topic: string): number {
  return TOPIC_BYTES + textBytes(topic)
}

function valueBytes(value: CommittedOffset | null): number {
  return value === null ? 0 : VALUE_BYTES + textBytes(value.metadata)
}

function valuesBytes({ durable, latest, pace }: Entry): number {
  return (pace === null ? 0 : PACE_BYTES) + valueBytes(durable) + (latest === durable ? 0 : valueBytes(latest))
}
