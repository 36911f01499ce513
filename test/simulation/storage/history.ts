// What clients were told about a node's partitions, and so what must survive whatever happens to the node. It is copied
// at every sampled crash.

import type { MetadataRecord, PartitionRecord } from '../../../src/base/wire/generated/metadata-records.ts'
import type { PartitionLog } from '../../../src/storage/log/partition-log.ts'
import { configRecord, partitionRecord, topicRecord, uuid } from '../../cluster/metadata/records.ts'
import { producersIn } from './producers.ts'
import type { ScannedBatch } from './scan.ts'

const COMPACTED = { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0', 'delete.retention.ms': '50' }
/** A batch size that no journal here accepts, and one that each does. */
const LONG_BATCH_BYTES_MAX = 80_000
const SHORT_BATCH_BYTES_MAX = 8000
/** The number of keys in a compacted topic. */
const KEYS = 7
const TOMBSTONE_EVERY = 4
const RUNS_A_LEADERSHIP = 3
/** The position of this field in a batch. */
const LAST_OFFSET_DELTA = 23
/** The other replica of followed topics. */
export const OTHER_NODE = 2

/** The log directories. Most histories use only the first. */
export const ROOTS = ['data', 'second'].map((path, number) => ({ path, id: uuid(0x7000 + number) }))

/** The kinds of topics, each with the configs that set it apart. */
export const KINDS = {
  durable: {},
  /** Has Apache Kafka's durability. */
  os: { 'millrace.durability': 'os' },
  synced: { 'millrace.durability': 'os', 'flush.messages': '1' },
  timed: { 'millrace.durability': 'os', 'flush.ms': '3' },
  compacted: COMPACTED,
  compactedOs: { ...COMPACTED, 'millrace.durability': 'os' },
  /** Switches between durable and os. */
  moving: {},
  /** Loses its oldest segments. */
  retained: { 'retention.bytes': '12000' },
  /** Is truncated, as a follower is. */
  truncated: {},
  truncatedOs: { 'millrace.durability': 'os' },
  /** Gets large batches for a while, then small ones, so it alternates between once and inline. */
  surging: {},
  /** Accepts batches that are too large for the journal, but not all the time. */
  long: { 'segment.bytes': '160000' },
  /** Follows a leader that compacts; here nothing is compacted, so that every byte can be compared. */
  following: { 'cleanup.policy': 'compact', 'min.compaction.lag.ms': '1000000000000' },
  /** Its leader was compacted once, and no longer is. */
  followingOs: { 'millrace.durability': 'os' },
  /** Its leader's records come in transactions, too. */
  followingTransactional: {},
  followingTransactionalOs: { 'millrace.durability': 'os' },
} as const satisfies Record<string, Record<string, string>>
export type Kind = keyof typeof KINDS
export const KIND_NAMES = Object.keys(KINDS) as Kind[]

/** The key of a record in a compacted topic, which its value determines. */
export function keyOf(value: string): string {
  return `key${numberOf(value) % KEYS}`
}

export function isTombstone(value: string): boolean {
  return Math.floor(numberOf(value) / KEYS) % TOMBSTONE_EVERY === 0
}

function numberOf(value: string): number {
  return Number(value.slice(value.lastIndexOf('.') + 1))
}

export interface Acknowledged {
  readonly value: string
  /** The base offset of its batch. */
  readonly baseOffset: number
  /** Whether it must survive a power cut too. */
  readonly isPromised: boolean
}

/** A producer as the leader of a partition knows it. */
export interface LeaderProducer {
  readonly epoch: number
  readonly nextSequence: number
  /** It has a transaction open. */
  readonly isOpen: boolean
}

export class PartitionHistory {
  readonly partition: number
  /** The index of its log directory in the metadata; null on a node with one. */
  directory: number | null = null
  /** The acknowledged records, by offset. */
  acknowledged = new Map<number, Acknowledged>()
  /** Known to be fsynced up to here. */
  synced = 0
  /** The log start offset is at least `start` and at most `requestedStart`. */
  start = 0
  requestedStart = 0
  /** The batch boundary to which a truncation is in flight; null if none is. */
  truncation: number | null = null
  /** The end of the last batch before that boundary. */
  truncationFrom = 0
  /** The start offset of a full truncation in flight; null if none is. */
  fullTruncation: number | null = null
  producerId: number
  nextSequence = 0
  /** The leader's batches that the log has accepted, by base offset. */
  followed = new Map<number, Uint8Array>()
  /** The producers of all followed batches, by id. */
  producers = new Map<number, LeaderProducer>()
  /** Known to survive the process up to here. */
  written = 0
  /** The high watermark that its leader has sent, and what it was when the node started. */
  committed = 0
  committedAtStart = 0
  /** Set after a crash: see `checkProducers`. */
  mayForget = false
  /** The last epoch that this node led in, and its start offset; null after a later batch or a truncation. */
  led: readonly [epoch: number, startOffset: number] | null = null
  /** The keys of tombstones that may or may not have been appended, so that their records may be gone. */
  doubtfulKeys = new Set<string>()

  constructor(partition: number, producerId: number) {
    this.partition = partition
    this.producerId = producerId
  }

  /** Records that the log is empty and starts at `offset`. */
  beginAt(offset: number): void {
    this.acknowledged.clear()
    this.followed.clear()
    this.producers.clear()
    this.written = offset
    this.committed = offset
    this.committedAtStart = offset
    this.led = null
    this.mayForget = false
    this.synced = offset
    this.start = offset
    this.requestedStart = offset
    this.fullTruncation = null
  }

  /**
   * Records a truncation to `offset` that is about to begin. Returns false if the batch at that offset is unknown: it
   * is not acknowledged yet, or failed on a full disk.
   */
  beginTruncation(offset: number, log: PartitionLog): boolean {
    if (this.followed.size === 0) {
      this.truncation = this.acknowledged.get(offset)?.baseOffset ?? null
      this.truncationFrom = this.truncation ?? 0
      return this.truncation !== null
    }
    this.truncationFrom = 0
    for (const [baseOffset, bytes] of this.followed) {
      const nextOffset = baseOffset + new DataView(bytes.buffer, bytes.byteOffset).getInt32(LAST_OFFSET_DELTA) + 1
      if (nextOffset <= offset) this.truncationFrom = Math.max(this.truncationFrom, nextOffset)
    }
    this.truncation = Math.max(this.truncationFrom, log.segments[0]!.baseOffset)
    // The log may start in the gap, or within the truncated batch.
    if (this.truncation < log.logStartOffset)
      this.truncation = Math.max(this.truncation, log.segmentOf(offset).baseOffset)
    // The log begins with a gap, and every batch after it is truncated.
    else if (this.truncationFrom <= log.logStartOffset && log.segments[0]!.baseOffset > log.logStartOffset) {
      this.truncation = log.logStartOffset
    }
    return true
  }

  /** Whether the truncation in flight may make the log end there: anywhere in the gap before the truncated batches. */
  isTruncatedAt(endOffset: number): boolean {
    return this.truncation !== null && endOffset >= this.truncationFrom && endOffset <= this.truncation
  }

  /** Records that the log was truncated to `offset`. */
  endAt(offset: number): void {
    for (const each of this.acknowledged.keys()) if (each >= offset) this.acknowledged.delete(each)
    for (const each of this.followed.keys()) if (each >= offset) this.followed.delete(each)
    this.synced = Math.min(this.synced, offset)
    this.written = Math.min(this.written, offset)
    this.committed = Math.min(this.committed, offset)
    this.committedAtStart = Math.min(this.committedAtStart, offset)
    this.led = null
    this.truncation = null
  }

  /** Lets the producer continue after its last surviving batch. If there is none, a new producer writes. */
  continueAfter(batches: readonly ScannedBatch[]): void {
    const { producers } = producersIn(batches)
    this.producers.clear()
    for (const [id, { epoch, nextSequence, firstOffset }] of producers) {
      this.producers.set(id, { epoch, nextSequence, isOpen: firstOffset >= 0 })
    }
    const current = producers.get(this.producerId)
    if (current === undefined) this.producerId++
    this.nextSequence = current?.nextSequence ?? 0
  }

  copy(): PartitionHistory {
    const copy = new PartitionHistory(this.partition, this.producerId)
    return Object.assign(copy, this, {
      acknowledged: new Map(this.acknowledged),
      followed: new Map(this.followed),
      producers: new Map(this.producers),
      doubtfulKeys: new Set(this.doubtfulKeys),
    })
  }
}

export class TopicHistory {
  readonly name: string
  readonly kind: Kind
  /** A recreated topic gets a new number. */
  readonly number: number
  readonly configs: Readonly<Record<string, string>>
  /** For the kind `moving`. */
  isDurable = true
  /** For the kind `long`. */
  takesLong = true
  partitions: PartitionHistory[]

  constructor(
    name: string,
    kind: Kind,
    number: number,
    partitionCount: number,
    configs: Readonly<Record<string, string>>,
  ) {
    this.name = name
    this.kind = kind
    this.number = number
    this.configs = configs
    this.partitions = Array.from(
      { length: partitionCount },
      (_, partition) => new PartitionHistory(partition, number * 1000 + partition * 100),
    )
  }

  get id(): string {
    return uuid(this.idNumber)
  }

  /** Ids that differ in a single bit would be taken for one id, with damage. */
  get idNumber(): number {
    return this.number * 0x01010101
  }

  /** A leader's log is never truncated, except in the kinds that exist for it. */
  isTruncatedIn(run: number): boolean {
    return this.kind === 'truncated' || this.kind === 'truncatedOs' || !this.isLedIn(run)
  }

  get isCompacted(): boolean {
    return 'cleanup.policy' in KINDS[this.kind] && !this.isFollowing
  }

  get isFollowing(): boolean {
    return this.kind.startsWith('following')
  }

  get isTransactional(): boolean {
    return this.kind.startsWith('followingTransactional')
  }

  /** This node leads a followed topic in some runs. */
  isLedIn(run: number): boolean {
    return !this.isFollowing || run % RUNS_A_LEADERSHIP === 0
  }

  /** Whether an acknowledgement means that the batch survives a power cut. */
  promises(acks: number): boolean {
    if (this.kind === 'synced') return true
    const isDurable = this.kind === 'moving' ? this.isDurable : !('millrace.durability' in KINDS[this.kind])
    return isDurable && acks === -1
  }

  records(leaderEpoch: number): MetadataRecord[] {
    const configs = Object.entries({ ...this.configs, ...KINDS[this.kind] })
    return [
      topicRecord(this.name, this.idNumber),
      ...configs.map(([key, value]) => configRecord(this.name, key, value)),
      ...(this.kind === 'moving' ? [this.durability()] : []),
      ...(this.kind === 'long' ? [this.batchBytesMax()] : []),
      ...this.partitions.map(({ partition, directory }) => {
        const replicas = replicasOf(this, leaderEpoch)
        const directories =
          directory === null ? {} : { directories: (replicas.replicas ?? [1]).map(() => ROOTS[directory]!.id) }
        return partitionRecord(this.idNumber, partition, { leaderEpoch, ...replicas, ...directories })
      }),
    ]
  }

  durability(): MetadataRecord {
    return configRecord(this.name, 'millrace.durability', this.isDurable ? 'durable' : 'os')
  }

  batchBytesMax(): MetadataRecord {
    return configRecord(
      this.name,
      'max.message.bytes',
      `${this.takesLong ? LONG_BATCH_BYTES_MAX : SHORT_BATCH_BYTES_MAX}`,
    )
  }

  copy(): TopicHistory {
    const copy: TopicHistory = Object.create(TopicHistory.prototype)
    return Object.assign(copy, this, { partitions: this.partitions.map((partition) => partition.copy()) })
  }
}

function replicasOf(topic: TopicHistory, run: number): Partial<PartitionRecord> {
  if (!topic.isFollowing) return {}
  const replicas = [1, OTHER_NODE]
  return topic.isLedIn(run) ? { replicas, isr: [1] } : { replicas, isr: replicas, leader: OTHER_NODE }
}

export class History {
  topics: TopicHistory[] = []
  /** The number of topics that were ever created. */
  topicCount = 0
  /** The number of values sent. Each is sent once. */
  sent = 0
  /** Starts of the node. */
  runs = 0
  metadataOffset = 10
  hasTwoDisks = false
  /** Whether the power was cut since the last check. Then only what was promised to survive that must be there. */
  isPowerCut = false

  /** Returns the epoch that the node writes into its journals and checkpoints in this run. */
  epochOnDisk(): number {
    return this.runs
  }

  /** The number of the run that begins now. */
  beginRun(): number {
    const before = this.runs++
    for (const topic of this.topics) {
      // While it leads, the node sets the high watermark itself. The topic may have been recreated in the run that
      // ended.
      if (!topic.isLedIn(before) && !topic.isLedIn(this.runs)) continue
      for (const promised of topic.partitions) promised.committed = Number.POSITIVE_INFINITY
    }
    return this.runs
  }

  add(name: string, kind: Kind, partitionCount: number, configs: Readonly<Record<string, string>>): TopicHistory {
    const topic = new TopicHistory(name, kind, ++this.topicCount, partitionCount, configs)
    if (this.hasTwoDisks) for (const each of topic.partitions) each.directory = (topic.number + each.partition) % 2
    this.topics.push(topic)
    return topic
  }

  copy(): History {
    return Object.assign(new History(), this, { topics: this.topics.map((topic) => topic.copy()) })
  }
}
