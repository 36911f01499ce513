// What clients, operators and time do to a node, by chance. What they are told goes into the history.
import type { PartitionLog } from '../../../src/log/partition-log.ts'
import { ErrorCode } from '../../../src/model/error-codes.ts'
import { RecordBatchBuilder } from '../../../src/wire/record-batch-builder.ts'
import { crc32c } from '../../raft/crc32c.ts'
import type { SmallNode } from '../small-node.ts'
import { checkCut, Violation } from './check.ts'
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

/** Kinds whose records are synced before anybody reads them. */
const SYNCED: ReadonlySet<Kind> = new Set([
  'durable',
  'synced',
  'cut',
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
/** Of one producer: of more a partition would forget the last batch before, which then nobody sends again. */
const IN_FLIGHT_MAX = 4
/** Of what waits in memory while the journal goes round. */
const SMALL_BYTES_MAX = 20
/** Of a topic that surges: so many values are large, then as many small. */
const SURGE = 100
/** Two of them are a batch that fits no journal here, more often than not. */
const LONG_VALUE_BYTES_MAX = 39_000
/** By then a node has seen that its disk has room. */
const ROOM_MS = 1000
const builder = new RecordBatchBuilder(crc32c)
const text = new TextEncoder()

export class Workload {
  readonly #node: SmallNode
  readonly #history: History
  readonly #random: () => number
  readonly #valueBytesMax: number
  #pending: Promise<void>[] = []
  /** Batches since nothing was pending. */
  readonly #inFlight = new Map<PartitionHistory, number>()
  #hasGivenUp = false

  constructor(node: SmallNode, history: History, random: () => number, valueBytesMax: number) {
    this.#node = node
    this.#history = history
    this.#random = random
    this.#valueBytesMax = valueBytesMax
  }

  /** Does `count` things, several at a time; resolves when all are answered. Rejects with what ended the node. */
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
  }

  async #act(): Promise<void> {
    const { topics } = this.#history
    const topic = topics[this.#random() % topics.length]!
    // The others get little, now and then, and wait in memory while the journal goes round.
    const told = topic.partitions[this.#random() % 3 === 0 ? this.#random() % topic.partitions.length : 0]!
    const dice = this.#random() % 60
    // A reader changes what a drain leaves in memory, and how it writes.
    if (dice > 50) this.#node.logOf(topic.name, told.partition).writes.onRead(dice === 59)
    if (dice > 54 && this.#node.isInGrownFile) await this.#node.pass(SHRINK_MS)
    if (dice >= 15 && dice < 25) await this.#changeShard(topic, told)
    if (dice === 0) await this.#node.pass(CHECKPOINT_MS)
    else if (dice < 3) this.#relieve()
    else if (dice < 5) this.#pending.push(this.#deleteRecords(topic, told))
    else if (dice < 7) await this.#replaceTopic(topic)
    else if (dice < 10 && topic.kind === 'moving') this.#move(topic)
    else if (dice < 10 && topic.kind === 'long') await this.#changeLength(topic)
    else if (dice < 20 && topic.isCutIn(this.#history.runs)) await this.#cut(topic, told)
    else if (!topic.isLedIn(this.#history.runs)) this.#follow(topic, told)
    else await this.#append(topic, told)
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

  /** What a log says is synced is promised; where it begins it begins for good. */
  #observe(): void {
    for (const { name, kind, partitions } of this.#history.topics) {
      for (const told of partitions) {
        const log = this.#node.logOf(name, told.partition)
        const { durableOffset, highWatermark, writtenOffset, endOffset } = log
        const isSynced = SYNCED.has(kind)
        const isInOrder =
          durableOffset <= writtenOffset &&
          writtenOffset <= endOffset &&
          highWatermark <= (isSynced ? durableOffset : writtenOffset)
        if (!isInOrder) {
          const offsets = `synced to ${durableOffset}, written to ${writtenOffset}, and read to ${highWatermark}`
          throw new Violation(`${name}-${told.partition} (${kind}), which ends at ${endOffset}, is ${offsets}`)
        }
        told.synced = Math.max(told.synced, durableOffset)
        told.written = Math.max(told.written, writtenOffset)
        told.start = Math.max(told.start, log.logStartOffset)
      }
    }
  }

  async #append(topic: TopicHistory, told: PartitionHistory): Promise<void> {
    const node = this.#node
    if (this.#inFlight.get(told) === IN_FLIGHT_MAX) await this.#settle()
    this.#inFlight.set(told, (this.#inFlight.get(told) ?? 0) + 1)
    // One way for all batches of a partition: else they would overtake each other.
    const via = told.partition % node.shards.length
    while (!node.hasRoom(via)) {
      this.#relieve()
      await node.tick()
    }
    const values = Array.from({ length: 1 + (this.#random() % 2) }, () => this.#newValue(topic, told))
    const acks = this.#random() % 2 === 0 ? 1 : -1
    const wasPromised = topic.promises(acks)
    const { producerId } = told
    const isBusy = told === topic.partitions[0]
    const isLarge = isBusy && (topic.kind !== 'surging' || this.#history.sent % (2 * SURGE) < SURGE)
    const isLong = topic.kind === 'long' && topic.takesLong && isBusy && this.#random() % 8 === 0
    const padding = this.#random() % (isLong ? LONG_VALUE_BYTES_MAX : isLarge ? this.#valueBytesMax : SMALL_BYTES_MAX)
    const bytes = batchOf(topic, told, values, node.wallMs, padding)
    told.nextSequence += values.length
    // Not awaited here: the answer comes with a later tick.
    this.#pending.push(
      node.append(via, topic.name, told.partition, bytes, acks).then(({ error, baseOffset }) => {
        const hasFailed = error !== ErrorCode.None
        if (!this.#isThere(topic) || (hasFailed && node.failure !== null)) return
        if (hasFailed && node.disk.hasBeenFull) return this.#giveUp(told, producerId, values)
        if (hasFailed) throw new Violation(`${topic.name}-${told.partition}: an append gets error ${error}`)
        // What counts for a topic that has moved meanwhile is the weaker promise.
        const isPromised = wasPromised && topic.promises(acks)
        for (const [i, value] of values.entries()) told.answered.set(baseOffset + i, { value, baseOffset, isPromised })
      }),
    )
  }

  /** Takes some batches of the leader, as many as come. */
  #follow(topic: TopicHistory, told: PartitionHistory): void {
    const node = this.#node
    const random = this.#random
    const log = node.logOf(topic.name, told.partition)
    const { endOffset } = log
    const batches = leaderBatches({
      told,
      endOffset,
      leaderEpoch: this.#leaderEpoch(topic, log),
      isTransactional: topic.isTransactional,
      timestampMs: node.wallMs,
      valueBytesMax: told === topic.partitions[0] ? this.#valueBytesMax : SMALL_BYTES_MAX,
      newValue: () => this.#newValue(topic, told),
      random,
    })
    const error = node.follow(topic.name, told.partition, Buffer.concat(batches.map(({ bytes }) => bytes)))
    if (error === -1) this.#relieve()
    else if (error !== ErrorCode.None && error !== ErrorCode.NotLeaderOrFollower && !log.isClosed) {
      throw new Violation(`${topic.name}-${told.partition}: a leader's batches get error ${error}`)
    }
    for (const { baseOffset, nextOffset, bytes, producerId, producer } of batches) {
      if (nextOffset > log.endOffset) break
      told.followed.set(baseOffset, bytes)
      told.producers.set(producerId, producer)
      if (producerId === told.producerId) told.nextSequence = producer.nextSequence
      told.led = null
    }
    // The leader tells with its next answer how far it is committed.
    if (random() % 2 === 0) return
    told.committed = Math.max(told.committed, endOffset)
    log.partition.onReplicaFetched(OTHER_NODE, endOffset)
  }

  /** Of a batch to come: the leader's own, or one of before that the log does not know to be over. */
  #leaderEpoch(topic: TopicHistory, { partition, lastRecordEpoch }: PartitionLog): number {
    const { leaderEpoch } = partition
    const earlier = leaderEpoch - (this.#random() % 3)
    const isOver = earlier < Math.max(lastRecordEpoch, 1) || topic.isLedIn(earlier)
    return isOver ? leaderEpoch : earlier
  }

  /** The disk was full: what was sent may be there or not, and the client begins anew when there is room. */
  async #giveUp(told: PartitionHistory, producerId: number, values: readonly string[]): Promise<void> {
    for (const value of values) if (isTombstone(value)) told.doubtfulKeys.add(keyOf(value))
    if (told.producerId !== producerId) return
    told.producerId++
    told.nextSequence = 0
    this.#node.disk.bytesFree = Number.POSITIVE_INFINITY
    this.#hasGivenUp = true
  }

  #newValue(topic: TopicHistory, { partition }: PartitionHistory): string {
    return `${topic.number}.${partition}.${this.#history.sent++}`
  }

  async #deleteRecords(topic: TopicHistory, told: PartitionHistory): Promise<void> {
    const { highWatermark, logStartOffset, config } = this.#node.logOf(topic.name, told.partition)
    // A follower hears of it from the leader.
    if (!config.cleanupPolicy.delete || !topic.isLedIn(this.#history.runs)) return
    const isAll = this.#random() % 4 === 0
    const target = isAll ? -1 : logStartOffset + (this.#random() % (highWatermark - logStartOffset + 1))
    // By the time that it is read there may be more.
    told.askedStart = isAll ? Number.POSITIVE_INFINITY : Math.max(told.askedStart, target)
    const via = this.#random() % this.#node.shards.length
    const answer = await this.#node.deleteBefore(via, topic.name, told.partition, target)
    if (this.#node.failure !== null || !this.#isThere(topic)) return
    if (answer.error !== ErrorCode.None) {
      throw new Violation(`${topic.name}-${told.partition}: a deletion gets error ${answer.error}`)
    }
    told.start = Math.max(told.start, answer.logStartOffset)
  }

  /** Deleted, and made again at once under its name. */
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
  async #changeShard({ name }: TopicHistory, { partition, askedStart }: PartitionHistory): Promise<void> {
    const node = this.#node
    if (node.shards.length === 1 || node.disk.fault !== null) return
    // A deletion that a move overtakes is refused, and its client tries again.
    if (askedStart > 0) await this.#settle()
    await node.settle(node.move(name, partition, this.#random() % node.shards.length))
  }

  #move(topic: TopicHistory): void {
    topic.isDurable = !topic.isDurable
    this.#apply([topic.durability()])
  }

  /** Clients try again till the log is past the journal: so long nothing long comes. */
  async #changeLength(topic: TopicHistory): Promise<void> {
    // What was sent has come, written or not.
    await this.#node.tick()
    topic.takesLong = !topic.takesLong
    this.#apply([topic.batchBytesMax()])
    const logs = topic.partitions.map(({ partition }) => this.#node.logOf(topic.name, partition))
    while (topic.takesLong && !logs.every(({ isDirect }) => isDirect)) await this.#node.tick()
  }

  /** Nobody writes meanwhile, but what was written before may be under way. */
  async #cut(topic: TopicHistory, told: PartitionHistory): Promise<void> {
    const node = this.#node
    const isDeleting = told.askedStart > node.logOf(topic.name, told.partition).logStartOffset
    if (this.#random() % 2 === 0 || isDeleting) await this.#settle()
    // All of it has come to its shard then.
    else for (let i = 0; i < node.shards.length; i++) await node.tick()
    const log = node.logOf(topic.name, told.partition)
    const { logStartOffset, endOffset } = log
    if (this.#random() % 8 === 0) return this.#restart(topic, told, this.#random() % (endOffset + 5))
    const asked = this.#cutOffset(told, logStartOffset, endOffset)
    if (asked < endOffset && !told.beginCut(asked, log)) return
    // It goes as a whole. The log may begin within that batch, or with a gap before it: nothing is left then.
    const expected = told.cut ?? endOffset
    const beginsWithGap = log.segments[0]!.baseOffset > logStartOffset
    const isEmptied = expected < logStartOffset || (expected === logStartOffset && beginsWithGap)
    if (isEmptied) told.restart = expected
    // A shard that is asked this writes checkpoints, which meet the cut in the log's files.
    if (this.#random() % 2 === 0) for (const shard of node.shards) shard.mayMovePartitions(-1).catch(() => undefined)
    const end = await node.settle(node.truncate(topic.name, told.partition, asked))
    if (end !== expected) throw new Violation(`${topic.name}-${told.partition} is cut at ${end}, not ${expected}`)
    await this.#settle()
    if (isEmptied) told.beginAt(end)
    told.endAt(end)
    // A cut at its end leaves the log as it is, part of it in memory.
    if (asked < endOffset)
      checkCut(node, node.logOf(topic.name, told.partition), told, `${topic.name}-${told.partition}`)
  }

  /** Most often near the end: behind a large gap there are few batches to be found by chance. */
  #cutOffset({ followed }: PartitionHistory, logStartOffset: number, endOffset: number): number {
    const random = this.#random
    const bases = [...followed.keys()].filter((base) => base >= logStartOffset)
    const base = bases[random() % Math.max(bases.length, 1)]
    if (base !== undefined && random() % 4 > 0) return Math.min(base + (random() % 3), endOffset)
    return logStartOffset + (random() % (endOffset - logStartOffset + 1))
  }

  /** As a replica that has nothing of what its leader has. */
  async #restart(topic: TopicHistory, told: PartitionHistory, offset: number): Promise<void> {
    await this.#settle()
    told.restart = offset
    const end = await this.#node.settle(this.#node.restart(topic.name, told.partition, offset))
    if (end !== offset) throw new Violation(`${topic.name}-${told.partition} begins at ${end}, not ${offset}`)
    told.beginAt(offset)
    checkCut(this.#node, this.#node.logOf(topic.name, told.partition), told, `${topic.name}-${told.partition}`)
  }

  #isThere(topic: TopicHistory): boolean {
    return this.#history.topics.includes(topic)
  }

  /** It is durable before any shard hears of it. */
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
