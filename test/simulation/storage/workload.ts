// The random actions of clients, operators and time on a node. The responses go into the history.

import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { RecordBatchBuilder } from '../../../src/base/wire/record-batch-builder.ts'
import type { PartitionLog } from '../../../src/storage/log/partition-log.ts'
import { crc32c } from '../../cluster/raft/crc32c.ts'
import type { SmallNode } from '../small-node.ts'
import { checkTruncation, Violation } from './check.ts'
import {
  type History,
  isTombstone,
  KIND_NAMES,
  type Kind,
  keyOf,
  OTHER_NODE,
  type PartitionHistory,
  type TopicHistory,
} from './history.ts'
import { leaderBatches } from './leader.ts'
import type { TwoDisks } from './two-disks.ts'

/** Kinds whose records are fsynced before anybody reads them. */
const SYNCED: ReadonlySet<Kind> = new Set([
  'durable',
  'synced',
  'truncated',
  'surging',
  'long',
  'following',
  'followingTransactional',
])
/** By then a checkpoint is due. */
export const CHECKPOINT_MS = 60_000
/** By then a journal that has grown shrinks. */
const SHRINK_MS = 120_000
const PENDING_MAX = 6
/**
 * The limit for one producer. With more, a partition would forget the last batch before them, which no client retries.
 */
const IN_FLIGHT_MAX = 4
/** The value size of logs that stay in memory while the journal wraps around. */
const SMALL_BYTES_MAX = 20
/** In a surging topic this many values are large, then as many small. */
const SURGE = 100
/** Two such values usually make a batch that fits no journal here. */
const LONG_VALUE_BYTES_MAX = 39_000
/** By then a node has seen that its disk has room. */
const ROOM_MS = 1000
const builder = new RecordBatchBuilder(crc32c)
const text = new TextEncoder()

export class Workload {
  /** It is set by `beginAndEndShard`, from the first step of each change until each topic has had a record. */
  isChangingShards = false
  readonly #node: SmallNode
  readonly #history: History
  readonly #random: () => number
  readonly #valueBytesMax: number
  readonly #hasBursts: boolean
  readonly #disks: TwoDisks | null
  #pending: Promise<void>[] = []
  /** The number of batches sent since nothing was pending. */
  readonly #inFlight = new Map<PartitionHistory, number>()
  #hasGivenUp = false

  constructor(
    node: SmallNode,
    history: History,
    random: () => number,
    valueBytesMax: number,
    hasBursts = false,
    disks: TwoDisks | null = null,
  ) {
    this.#disks = disks
    this.#hasBursts = hasBursts
    this.#node = node
    this.#history = history
    this.#random = random
    this.#valueBytesMax = valueBytesMax
  }

  /**
   * Does `count` actions, several at a time, and resolves when all are complete. Rejects with the error that ended the
   * node.
   */
  async run(count: number): Promise<void> {
    for (let i = 0; i < count; i++) {
      await this.#act()
      // Awaited later, or never if the node ends first.
      for (const each of this.#pending) each.catch(() => undefined)
      if (this.#random() % 3 !== 0) await this.#node.tick()
      this.#observe()
      if (this.#pending.length > PENDING_MAX) await this.#settle()
    }
    await this.#settle()
    if (this.#disks?.running) await this.#node.settle(this.#disks.running)
  }

  /** A shard begins, takes partitions and gives them back, and ends. Records are in flight at each change. */
  async beginAndEndShard(): Promise<void> {
    const node = this.#node
    const spread = async () => {
      const to = node.shards.length - 1
      for (const { name, partitions } of this.#history.topics) {
        const leaving = partitions.filter(({ partition }) => partition === 0 || this.#random() % 4 === 0)
        await node.moveAll(
          name,
          leaving.map(({ partition }) => [partition, to]),
        )
      }
    }
    for (const change of [() => node.beginShard(), spread, () => node.endShard()]) {
      await this.#burst()
      // After these ticks every append has reached its shard, and few are fsynced.
      for (let i = 0; i < node.shards.length; i++) await node.tick()
      this.isChangingShards = true
      await node.settle<unknown>(change())
      for (const topic of this.#history.topics) await this.#send(topic, topic.partitions[0]!, true)
      await this.#settle()
      this.#observe()
      this.isChangingShards = false
      await this.#burst()
      await this.#settle()
      this.#observe()
    }
    // This shard has no partition to give away, so no move drains the batches that it has received for the others.
    await node.settle(node.beginShard())
    await this.#burst()
    await this.#settle()
    await node.settle(node.endShard())
    // Whatever is still in memory goes to the segments, and the journals forget it.
    this.#relieve()
    await node.pass(CHECKPOINT_MS)
  }

  async #act(): Promise<void> {
    const { topics } = this.#history
    const topic = topics[this.#random() % topics.length]!
    // The other partitions get a little now and then, which stays in memory while the journal wraps around.
    const promised = topic.partitions[this.#random() % 3 === 0 ? this.#random() % topic.partitions.length : 0]!
    const dice = this.#random() % 60
    // A reader changes what a drain leaves in memory, and how it writes.
    if (dice > 57) this.#node.logOf(topic.name, promised.partition).writes.onRead()
    if (dice > 54 && this.#node.isInGrownFile) await this.#node.pass(SHRINK_MS)
    if (this.#disks !== null && dice >= 15 && dice < 35) this.#disks.begin(topic, promised, this.#random)
    else if (this.#disks === null && dice >= 15 && dice < 25) await this.#changeShard(topic, promised)
    if (dice === 0) await this.#node.pass(CHECKPOINT_MS)
    else if (dice < 3) this.#relieve()
    else if (dice < 5) this.#pending.push(this.#deleteRecords(topic, promised))
    else if (dice < 7) await this.#alone(() => this.#replaceTopic(topic))
    else if (dice < 10 && topic.kind === 'moving') await this.#alone(() => this.#move(topic))
    else if (dice < 10 && topic.kind === 'long') await this.#alone(() => this.#changeLength(topic))
    else if (dice < 20 && topic.isTruncatedIn(this.#history.runs))
      await this.#alone(() => this.#truncate(topic, promised))
    else if (dice >= 40 && this.#hasBursts) await this.#burst()
    else await this.#send(topic, promised)
  }

  /**
   * Every partition gets records in one tick, with acks=all, so that the logs that are written once share their rounds.
   */
  async #burst(): Promise<void> {
    await this.#settle()
    for (const topic of this.#history.topics)
      for (const promised of topic.partitions) await this.#send(topic, promised, true)
  }

  async #send(topic: TopicHistory, promised: PartitionHistory, awaitsAll = false): Promise<void> {
    if (topic.isLedIn(this.#history.runs)) await this.#append(topic, promised, awaitsAll)
    else if (this.#disks?.isSwitching !== true) this.#follow(topic, promised)
  }

  #alone(action: () => Promise<void> | void): Promise<void> | void {
    return this.#disks === null ? action() : this.#disks.betweenSwitches(action)
  }

  async #settle(): Promise<void> {
    await this.#node.settle(Promise.all(this.#pending.splice(0)))
    this.#inFlight.clear()
    if (this.#hasGivenUp) await this.#node.pass(ROOM_MS)
    this.#hasGivenUp = false
  }

  #relieve(): void {
    for (const shard of this.#node.shards) shard.relieve()
  }

  /** Records the logs' durable offsets and start offsets, which must never go back. */
  #observe(): void {
    for (const { name, kind, partitions } of this.#history.topics) {
      for (const promised of partitions) {
        const log = this.#node.logOf(name, promised.partition)
        const { durableOffset, highWatermark, writtenOffset, endOffset } = log
        const isSynced = SYNCED.has(kind)
        const isInOrder =
          durableOffset <= writtenOffset &&
          writtenOffset <= endOffset &&
          highWatermark <= (isSynced ? durableOffset : writtenOffset)
        if (!isInOrder) {
          const offsets = `synced to ${durableOffset}, written to ${writtenOffset}, and read to ${highWatermark}`
          throw new Violation(`${name}-${promised.partition} (${kind}), which ends at ${endOffset}, is ${offsets}`)
        }
        promised.synced = Math.max(promised.synced, durableOffset)
        promised.written = Math.max(promised.written, writtenOffset)
        promised.start = Math.max(promised.start, log.logStartOffset)
      }
    }
  }

  async #append(topic: TopicHistory, promised: PartitionHistory, awaitsAll: boolean): Promise<void> {
    const node = this.#node
    if (this.#inFlight.get(promised) === IN_FLIGHT_MAX) await this.#settle()
    this.#inFlight.set(promised, (this.#inFlight.get(promised) ?? 0) + 1)
    // All batches of a partition go through one shard, or they would overtake each other.
    const via = promised.partition % node.shards.length
    while (!node.hasRoom(via)) {
      this.#relieve()
      await node.tick()
    }
    const values = Array.from({ length: 1 + (this.#random() % 2) }, () => this.#newValue(topic, promised))
    const acks = this.#random() % 2 === 0 && !awaitsAll ? 1 : -1
    const wasPromised = topic.promises(acks)
    const { producerId } = promised
    const isBusy = promised === topic.partitions[0]
    const isLarge = isBusy && (topic.kind !== 'surging' || this.#history.sent % (2 * SURGE) < SURGE)
    const isLong = topic.kind === 'long' && topic.takesLong && isBusy && this.#random() % 8 === 0
    const padding = this.#random() % (isLong ? LONG_VALUE_BYTES_MAX : isLarge ? this.#valueBytesMax : SMALL_BYTES_MAX)
    const bytes = batchOf(topic, promised, values, node.wallMs, padding)
    promised.nextSequence += values.length
    // Not awaited here: the response comes in a later tick.
    this.#pending.push(
      node.append(via, topic.name, promised.partition, bytes, acks).then(({ error, baseOffset }) => {
        const hasFailed = error !== ErrorCode.None
        if (!this.#isThere(topic) || (hasFailed && node.failure !== null)) return
        if (hasFailed && node.disk.hasBeenFull) return this.#giveUp(promised, producerId, values)
        if (hasFailed) throw new Violation(`${topic.name}-${promised.partition}: an append gets error ${error}`)
        // If the topic's durability has changed meanwhile, the weaker promise counts.
        const isPromised = wasPromised && topic.promises(acks)
        for (const [i, value] of values.entries())
          promised.acknowledged.set(baseOffset + i, { value, baseOffset, isPromised })
      }),
    )
  }

  /** Appends some batches from the leader. */
  #follow(topic: TopicHistory, promised: PartitionHistory): void {
    const node = this.#node
    const random = this.#random
    const log = node.logOf(topic.name, promised.partition)
    const { endOffset } = log
    const batches = leaderBatches({
      promised,
      endOffset,
      leaderEpoch: this.#leaderEpoch(topic, log),
      isTransactional: topic.isTransactional,
      timestampMs: node.wallMs,
      valueBytesMax: promised === topic.partitions[0] ? this.#valueBytesMax : SMALL_BYTES_MAX,
      newValue: () => this.#newValue(topic, promised),
      random,
    })
    const error = node.follow(topic.name, promised.partition, Buffer.concat(batches.map(({ bytes }) => bytes)))
    if (error === -1) this.#relieve()
    else if (error !== ErrorCode.None && error !== ErrorCode.NotLeaderOrFollower && !log.isClosed) {
      throw new Violation(`${topic.name}-${promised.partition}: a leader's batches get error ${error}`)
    }
    for (const { baseOffset, nextOffset, bytes, producerId, producer } of batches) {
      if (nextOffset > log.endOffset) break
      promised.followed.set(baseOffset, bytes)
      promised.producers.set(producerId, producer)
      if (producerId === promised.producerId) promised.nextSequence = producer.nextSequence
      promised.led = null
    }
    // The leader's next fetch response has its high watermark.
    if (random() % 2 === 0) return
    promised.committed = Math.max(promised.committed, endOffset)
    log.partition.onReplicaFetched(OTHER_NODE, endOffset)
  }

  /** The epoch of the next batch: the current one, or an earlier one that the log does not know to be over. */
  #leaderEpoch(topic: TopicHistory, { partition, lastRecordEpoch }: PartitionLog): number {
    const { leaderEpoch } = partition
    const earlier = leaderEpoch - (this.#random() % 3)
    const isOver = earlier < Math.max(lastRecordEpoch, 1) || topic.isLedIn(earlier)
    return isOver ? leaderEpoch : earlier
  }

  /**
   * The disk was full, so the batch may or may not be there. The client starts over with a new producer id when there
   * is room.
   */
  async #giveUp(promised: PartitionHistory, producerId: number, values: readonly string[]): Promise<void> {
    for (const value of values) if (isTombstone(value)) promised.doubtfulKeys.add(keyOf(value))
    if (promised.producerId !== producerId) return
    promised.producerId++
    promised.nextSequence = 0
    this.#node.disk.bytesFree = Number.POSITIVE_INFINITY
    this.#hasGivenUp = true
  }

  #newValue(topic: TopicHistory, { partition }: PartitionHistory): string {
    return `${topic.number}.${partition}.${this.#history.sent++}`
  }

  async #deleteRecords(topic: TopicHistory, promised: PartitionHistory): Promise<void> {
    const { highWatermark, logStartOffset, config } = this.#node.logOf(topic.name, promised.partition)
    // A follower learns of deletions from its leader.
    if (!config.cleanupPolicy.delete || !topic.isLedIn(this.#history.runs)) return
    const isAll = this.#random() % 4 === 0
    const target = isAll ? -1 : logStartOffset + (this.#random() % (highWatermark - logStartOffset + 1))
    // The high watermark may have advanced by the time that the shard reads it.
    promised.requestedStart = isAll ? Number.POSITIVE_INFINITY : Math.max(promised.requestedStart, target)
    const via = this.#random() % this.#node.shards.length
    const response = await this.#node.deleteBefore(via, topic.name, promised.partition, target)
    if (this.#node.failure !== null || !this.#isThere(topic)) return
    // A deletion that a relocation overtakes is rejected, and its client retries.
    if (response.error === ErrorCode.NotLeaderOrFollower && this.#disks !== null) return
    if (response.error !== ErrorCode.None) {
      throw new Violation(`${topic.name}-${promised.partition}: a deletion gets error ${response.error}`)
    }
    promised.start = Math.max(promised.start, response.logStartOffset)
  }

  /** Deletes the topic, and recreates it at once under the same name. */
  async #replaceTopic(topic: TopicHistory): Promise<void> {
    const history = this.#history
    const { name, configs, id, partitions } = topic
    history.topics = history.topics.filter((each) => each !== topic)
    const next = history.add(name, KIND_NAMES[this.#random() % KIND_NAMES.length]!, partitions.length, configs)
    this.#apply([{ type: 'RemoveTopicRecord', topicId: id }])
    if (this.#random() % 2 === 0) await this.#node.tick()
    this.#apply(next.records(history.runs))
  }

  /** The partition goes to another shard, if it can. No metadata comes meanwhile. */
  async #changeShard({ name }: TopicHistory, { partition, requestedStart }: PartitionHistory): Promise<void> {
    const node = this.#node
    if (node.disk.fault !== null) return
    // A deletion that a move overtakes is rejected, and its client retries.
    if (requestedStart > 0) await this.#settle()
    if (this.#random() % 8 === 0) await this.#changeShards()
    else await node.settle(node.move(name, partition, this.#random() % node.shards.length))
  }

  /** A shard begins or ends, or the shards forget the paths that partitions have left. */
  async #changeShards(): Promise<void> {
    const node = this.#node
    const dice = this.#random() % 3
    // An end moves every partition of the shard.
    await this.#settle()
    await node.settle<unknown>(
      dice === 0 ? node.beginShard() : dice === 1 ? node.endShard() : node.scaler.freeVacated(),
    )
  }

  #move(topic: TopicHistory): void {
    topic.isDurable = !topic.isDurable
    this.#apply([topic.durability()])
  }

  async #changeLength(topic: TopicHistory): Promise<void> {
    // After a tick everything that was sent has arrived, written or not.
    await this.#node.tick()
    topic.takesLong = !topic.takesLong
    this.#apply([topic.batchBytesMax()])
  }

  /** Nothing is appended meanwhile, but earlier appends may be in flight. */
  async #truncate(topic: TopicHistory, promised: PartitionHistory): Promise<void> {
    const node = this.#node
    const isDeleting = promised.requestedStart > node.logOf(topic.name, promised.partition).logStartOffset
    if (this.#random() % 2 === 0 || isDeleting) await this.#settle()
    // After these ticks every append has reached its shard.
    else for (let i = 0; i < node.shards.length; i++) await node.tick()
    const log = node.logOf(topic.name, promised.partition)
    const { logStartOffset, endOffset } = log
    if (this.#random() % 8 === 0) return this.#truncateFully(topic, promised, this.#random() % (endOffset + 5))
    const target = this.#truncationOffset(promised, logStartOffset, endOffset)
    if (target < endOffset && !promised.beginTruncation(target, log)) return
    // The batch is removed as a whole. If the log starts within it, or with a gap before it, nothing is left.
    const expected = promised.truncation ?? endOffset
    const beginsWithGap = log.segments[0]!.baseOffset > logStartOffset
    const isEmptied = expected < logStartOffset || (expected === logStartOffset && beginsWithGap)
    if (isEmptied) promised.fullTruncation = expected
    // This call makes a shard write checkpoints, which race with the truncation in the log's files.
    if (this.#random() % 2 === 0)
      for (const shard of node.shards) shard.changes.prepareMoves([], -1).catch(() => undefined)
    const end = await node.settle(node.truncate(topic.name, promised.partition, target))
    if (end !== expected)
      throw new Violation(`${topic.name}-${promised.partition} is truncated to ${end}, not ${expected}`)
    await this.#settle()
    if (isEmptied) promised.beginAt(end)
    promised.endAt(end)
    // A truncation to the log end leaves the log as it is, part of it in memory.
    if (target < endOffset)
      checkTruncation(node, node.logOf(topic.name, promised.partition), promised, `${topic.name}-${promised.partition}`)
  }

  /** Usually picks an offset near a batch, because after a large gap a random offset would rarely hit one. */
  #truncationOffset({ followed }: PartitionHistory, logStartOffset: number, endOffset: number): number {
    const random = this.#random
    const bases = [...followed.keys()].filter((base) => base >= logStartOffset)
    const base = bases[random() % Math.max(bases.length, 1)]
    if (base !== undefined && random() % 4 > 0) return Math.min(base + (random() % 3), endOffset)
    return logStartOffset + (random() % (endOffset - logStartOffset + 1))
  }

  /** Truncates fully, like a replica that has nothing in common with its leader. */
  async #truncateFully(topic: TopicHistory, promised: PartitionHistory, offset: number): Promise<void> {
    await this.#settle()
    promised.fullTruncation = offset
    const end = await this.#node.settle(this.#node.truncateFully(topic.name, promised.partition, offset))
    if (end !== offset) throw new Violation(`${topic.name}-${promised.partition} begins at ${end}, not ${offset}`)
    promised.beginAt(offset)
    checkTruncation(
      this.#node,
      this.#node.logOf(topic.name, promised.partition),
      promised,
      `${topic.name}-${promised.partition}`,
    )
  }

  #isThere(topic: TopicHistory): boolean {
    return this.#history.topics.includes(topic)
  }

  /** Metadata is durable before any shard applies it. */
  #apply(records: ReturnType<TopicHistory['records']>): void {
    this.#history.metadataOffset++
    const batch = { offset: this.#history.metadataOffset, epoch: 1, records }
    for (const shard of this.#node.shards) shard.applyMetadata(batch)
  }
}

function batchOf(
  { isCompacted }: TopicHistory,
  { producerId, nextSequence }: PartitionHistory,
  values: readonly string[],
  timestampMs: number,
  padding: number,
): Uint8Array {
  builder.begin({ producerId, producerEpoch: 0, baseSequence: nextSequence })
  for (const each of values) {
    const key = text.encode(isCompacted ? keyOf(each) : each)
    const value = text.encode(`${each}:${'v'.repeat(padding)}`)
    if (isCompacted && isTombstone(each)) {
      builder.add({ timestampMs, key, value: null, headers: [{ key: 'is', value: text.encode(`${each}:`) }] })
    } else builder.add({ timestampMs, key, value })
  }
  return builder.finish()
}

/** Some topics of different kinds, `first` among them. A batch fits a segment. */
export function addTopics(history: History, random: () => number, first: Kind, valueBytesMax: number): void {
  const count = 2 + (random() % 2)
  for (let i = 0; i < count; i++) {
    const kind = i === 0 ? first : KIND_NAMES[random() % KIND_NAMES.length]!
    const segmentBytes = (2 * valueBytesMax + 500) * [1, 2, 10][random() % 3]!
    const indexBytes = [0, 500, 4096][random() % 3]!
    const partitions = random() % 8 === 0 ? 16 : 1 + (random() % 5)
    history.add(`t${i}`, kind, partitions, {
      'segment.bytes': `${segmentBytes}`,
      'index.interval.bytes': `${indexBytes}`,
    })
  }
}
