// The committed offsets of one group: what is durable, which is what is answered; what is being written; and what belongs to transactions
// that are open.
//
// Invariants: `memory` counts what is there. What is durable changes only when an append settles, in the order of the
//             log. `latest` is what the log will say when all appends have settled; a decision to delete goes by it.
//             Offsets of open transactions are in the order of the log.

import { type Uuid, ZERO_UUID } from '../../model/uuid.ts'
import { type CoordinatorMemory, textBytes, VALUE_BYTES } from '../memory.ts'

export interface CommittedOffset {
  readonly offset: number
  readonly leaderEpoch: number
  readonly metadata: string
  readonly commitTimestampMs: number
  /** Asked for by the client (OffsetCommit 2 to 4); -1: by the broker's retention. */
  readonly expireTimestampMs: number
  /** The topic it belongs to: one created later under the same name does not inherit it. */
  readonly topicId: Uuid
}

/** What a topic and a position in it take beside their texts. */
const TOPIC_BYTES = 512
const ENTRY_BYTES = 128
/** What an offset of an open transaction takes beside its value. */
const PENDING_BYTES = 512

/** What is known of one partition's offset. */
export interface Position {
  readonly topic: string
  readonly partition: number
  readonly durable: CommittedOffset | null
  readonly latest: CommittedOffset | null
  /** Writes on their way to the log. */
  readonly unsettled: number
  /** By producer id, what its open transaction has committed. Null in it: something was committed since, which stays. */
  readonly pending: ReadonlyMap<number, CommittedOffset | null> | null
}

interface Entry extends Position {
  durable: CommittedOffset | null
  latest: CommittedOffset | null
  unsettled: number
  /** Those of them that belong to a transaction. */
  unsettledPending: number
  pending: Map<number, CommittedOffset | null> | null
}

export interface OffsetWrite {
  readonly topic: string
  readonly partition: number
  /** Null: deleted. */
  readonly value: CommittedOffset | null
}

export class GroupOffsets {
  readonly #topics = new Map<string, Map<number, Entry>>()
  /** What each open transaction has written, by producer id. Null while there was none. */
  #transactions: Map<number, Set<Entry>> | null = null
  readonly #memory: CoordinatorMemory

  constructor(memory: CoordinatorMemory) {
    this.#memory = memory
  }

  get isEmpty(): boolean {
    return this.#topics.size === 0
  }

  durable(topic: string, partition: number): CommittedOffset | null {
    return this.#topics.get(topic)?.get(partition)?.durable ?? null
  }

  /** Whether a transaction has committed an offset that counts when the transaction does. */
  isPending(topic: string, partition: number): boolean {
    return (this.#topics.get(topic)?.get(partition)?.pending ?? null) !== null
  }

  /** Whether there will be anything when all is settled. */
  has(topic: string, partition: number): boolean {
    const entry = this.#topics.get(topic)?.get(partition)
    return entry !== undefined && (entry.latest !== null || entry.pending !== null || entry.unsettledPending > 0)
  }

  /** By how much memory grows when it is durable. */
  growthOf({ topic, partition, value }: OffsetWrite): number {
    const partitions = this.#topics.get(topic)
    const entry = partitions?.get(partition)
    if (entry) return valueBytes(value) - valueBytes(entry.latest)
    return (partitions ? 0 : topicBytes(topic)) + ENTRY_BYTES + valueBytes(value)
  }

  /** The same for an offset of a transaction, until that ends. */
  pendingGrowthOf({ topic, partition, value }: OffsetWrite): number {
    const partitions = this.#topics.get(topic)
    const entryBytes = partitions?.has(partition) ? 0 : ENTRY_BYTES
    return (partitions ? 0 : topicBytes(topic)) + entryBytes + PENDING_BYTES + valueBytes(value)
  }

  /** It is on its way to the log; `settle` follows. */
  begin({ topic, partition, value }: OffsetWrite): void {
    const entry = this.#entry(topic, partition)
    this.#set(entry, entry.durable, value)
    entry.unsettled++
  }

  settle({ topic, partition, value }: OffsetWrite, error: number): void {
    const entry = this.#entry(topic, partition)
    entry.unsettled--
    if (error === 0) this.#overtake(entry, value)
    const durable = error === 0 ? value : entry.durable
    this.#set(entry, durable, entry.unsettled === entry.unsettledPending ? durable : entry.latest)
    this.#dropIfNothing(entry)
  }

  /** It is on its way to the log as a part of a transaction; `settlePending` follows. */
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
    this.#dropIfNothing(entry)
  }

  /** The producer's transaction has ended, for all that it has committed in this group. */
  endTransaction(producerId: number, isCommit: boolean): void {
    for (const entry of this.#transactions?.get(producerId) ?? []) {
      const value = entry.pending!.get(producerId)!
      if (isCommit && value !== null) {
        this.#overtakeBefore(entry, producerId)
        this.#set(entry, value, entry.unsettled === entry.unsettledPending ? value : entry.latest)
      }
      this.#removePending(entry, producerId)
      this.#dropIfNothing(entry)
    }
  }

  /** Out of the log, at start. */
  load({ topic, partition, value }: OffsetWrite): void {
    const entry = this.#entry(topic, partition)
    this.#overtake(entry, value)
    this.#set(entry, value, value)
    this.#dropIfNothing(entry)
  }

  /** The same for what a transaction has written. */
  loadPending({ topic, partition, value }: OffsetWrite, producerId: number): void {
    this.#addPending(this.#entry(topic, partition), producerId, value)
  }

  /** All is loaded. Offsets of before there were topic ids are taken to be of the topic that there is now. */
  identify(idOf: (topic: string) => Uuid | undefined): void {
    for (const [topic, partitions] of this.#topics) {
      const topicId = idOf(topic)
      if (topicId === undefined) continue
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

  forEach(visit: (position: Position) => void): void {
    for (const partitions of this.#topics.values()) for (const entry of partitions.values()) visit(entry)
  }

  forEachDurable(topic: string, visit: (partition: number, value: CommittedOffset) => void): void {
    for (const [partition, { durable }] of this.#topics.get(topic) ?? []) if (durable) visit(partition, durable)
  }

  #entry(topic: string, partition: number): Entry {
    let partitions = this.#topics.get(topic)
    if (!partitions) {
      partitions = new Map()
      this.#topics.set(topic, partitions)
      this.#memory.add(topicBytes(topic))
    }
    let entry = partitions.get(partition)
    if (!entry) {
      entry = { topic, partition, durable: null, latest: null, unsettled: 0, unsettledPending: 0, pending: null }
      partitions.set(partition, entry)
      this.#memory.add(ENTRY_BYTES)
    }
    return entry
  }

  #set(entry: Entry, durable: CommittedOffset | null, latest: CommittedOffset | null): void {
    const before = valuesBytes(entry)
    entry.durable = durable
    entry.latest = latest
    this.#memory.add(valuesBytes(entry) - before)
  }

  #addPending(entry: Entry, producerId: number, value: CommittedOffset | null): void {
    this.#removePending(entry, producerId)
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

  /** A value was written outside of transactions: what they have written before does not replace it. A deletion takes it along. */
  #overtake(entry: Entry, value: CommittedOffset | null): void {
    for (const producerId of [...(entry.pending?.keys() ?? [])]) {
      if (value === null) this.#removePending(entry, producerId)
      else this.#forgetPending(entry, producerId)
    }
  }

  #overtakeBefore(entry: Entry, producerId: number): void {
    for (const earlier of entry.pending!.keys()) {
      if (earlier === producerId) return
      this.#forgetPending(entry, earlier)
    }
  }

  #forgetPending({ pending }: Entry, producerId: number): void {
    this.#memory.add(-valueBytes(pending!.get(producerId)!))
    pending!.set(producerId, null)
  }

  #dropIfNothing({ topic, partition, durable, unsettled, pending }: Entry): void {
    if (unsettled > 0 || durable !== null || pending !== null) return
    const partitions = this.#topics.get(topic)!
    partitions.delete(partition)
    this.#memory.add(-ENTRY_BYTES)
    if (partitions.size > 0) return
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

function valuesBytes({ durable, latest }: Entry): number {
  return valueBytes(durable) + (latest === durable ? 0 : valueBytes(latest))
}
