// What holds after every start: what was promised is there, in order and without a gap; what the node knows of its logs is what
// a scan of their files finds; and all of it is synced, for it is served from now on.

import type { PartitionLog } from '../../../src/log/partition-log.ts'
import { type AbortedTransaction, readAbortedTransactions } from '../../../src/log/producers/aborted-transactions.ts'
import { SEQUENCE_DUPLICATE, SEQUENCE_OK } from '../../../src/log/producers/producer-state.ts'
import { loadIndexes } from '../../../src/log/segment/index-files.ts'
import type { OffsetIndex } from '../../../src/log/segment/offset-index.ts'
import { Segment } from '../../../src/log/segment/segment.ts'
import type { TimeIndex } from '../../../src/log/segment/time-index.ts'
import { ErrorCode } from '../../../src/model/error-codes.ts'
import type { FakeDisk } from '../../raft/fake-disk.ts'
import type { Inode } from '../../raft/fake-inode.ts'
import type { SmallNode } from '../small-node.ts'
import {
  type Answered,
  type History,
  isTombstone,
  type Kind,
  keyOf,
  type PartitionHistory,
  type TopicHistory,
} from './history.ts'
import { firstOpenOffset, producersIn } from './producers.ts'
import { batchesIn, type ScannedBatch } from './scan.ts'

export class Violation extends Error {
  override name = 'Violation'
}

function must(holds: boolean, what: () => string): void {
  if (!holds) throw new Violation(what())
}

/** What the logs have of compaction at their leaders. */
export interface Found {
  gaps: number
  emptyBatches: number
  /** Kinds of topics that follow and have records. */
  readonly following: Set<Kind>
}

/** From here on the history has what is there: it was served. */
export async function check(node: SmallNode, history: History, isThorough: boolean): Promise<Found> {
  const found: Found = { gaps: 0, emptyBatches: 0, following: new Set() }
  const names = node.disk.names
  checkDirectories(names, history)
  const durable = node.disk.durableNames
  for (const topic of history.topics) {
    for (const told of topic.partitions) {
      const log = node.logOf(topic.name, told.partition)
      const name = `${topic.name}-${told.partition} (${topic.kind})`
      const batches = scanLog(log, names, durable, topic, name)
      const isLed = topic.isLedIn(history.runs)
      const { restart } = told
      if (restart !== null && log.logStartOffset === restart && log.endOffset === restart) told.beginAt(restart)
      checkState(log, batches, isLed, name)
      told.mayForget ||= topic.isFollowing
      checkProducers(log, batches, told.mayForget, name)
      checkTransactions(node.disk, log, batches, name)
      if (topic.isFollowing) {
        checkReplica(told, log, batches[0]?.baseOffset ?? log.endOffset, isLed, name)
        checkFollowed(topic, told, log, batches, history.isPowerCut, found, name)
        if (batches.length > 0) found.following.add(topic.kind)
      }
      checkPromises(topic, told, log, batches, history.isPowerCut, name)
      if (isThorough) await checkIndexFiles(node, log, name)
    }
  }
  history.isPowerCut = false
  return found
}

/** Every batch that a leader sent is there up to the log's end, byte for byte, and else only what this node took while it led. */
function checkFollowed(
  topic: TopicHistory,
  told: PartitionHistory,
  { endOffset, logStartOffset }: PartitionLog,
  batches: readonly ScannedBatch[],
  isPowerCut: boolean,
  found: Found,
  name: string,
): void {
  must(
    isPowerCut || endOffset >= told.written || told.isCutAt(endOffset),
    () => `${name} ends at ${endOffset}, but was written to ${told.written}`,
  )
  const there = new Map<number, Uint8Array>()
  let end = batches[0]?.baseOffset ?? 0
  for (const { baseOffset, lastOffset, leaderEpoch, bytes, values, isControl } of batches) {
    if (baseOffset > end) found.gaps++
    if (values.length === 0 && !isControl) found.emptyBatches++
    end = lastOffset + 1
    there.set(baseOffset, bytes)
    const sent = told.followed.get(baseOffset)
    const isSame = sent === undefined ? topic.isLedIn(leaderEpoch) : Buffer.compare(sent, bytes) === 0
    must(isSame || lastOffset < logStartOffset, () => `${name}: the batch at ${baseOffset} is not what the leader sent`)
  }
  for (const baseOffset of told.followed.keys()) {
    const isDue = baseOffset >= logStartOffset && baseOffset < endOffset
    must(!isDue || there.has(baseOffset), () => `${name}: the leader's batch at ${baseOffset} is missing`)
  }
  told.followed = there
  told.written = endOffset
}

/** After a clean stop: what Apache Kafka would read of us. */
export function checkStopped(disk: FakeDisk, history: History): void {
  const path = 'data/log-start-offset-checkpoint'
  const text = disk.names.has(path) ? new TextDecoder().decode(disk.bytesOf(path)) : ''
  const stored = new Map(text.split('\n').map((line) => [line.slice(0, line.lastIndexOf(' ')), line]))
  for (const { name, partitions } of history.topics) {
    for (const { partition, start } of partitions) {
      const line = stored.get(`${name} ${partition}`)
      const offset = line === undefined ? 0 : Number(line.slice(line.lastIndexOf(' ') + 1))
      must(offset >= start, () => `${path} has ${name}-${partition} begin at ${offset}, not ${start}`)
    }
  }
}

function checkDirectories(names: ReadonlyMap<string, Inode>, history: History): void {
  const expected = new Set(
    history.topics.flatMap(({ name, partitions }) => partitions.map(({ partition }) => `${name}-${partition}`)),
  )
  for (const path of names.keys()) {
    const [, directory, file] = path.split('/')
    must(file === undefined || expected.has(directory!), () => `${path} was left behind`)
  }
}

/** The log's batches by its files, from the first one on. */
function scanLog(
  { segments, logStartOffset, identity }: PartitionLog,
  names: ReadonlyMap<string, Inode>,
  durable: ReadonlyMap<string, Inode>,
  { isCompacted, isFollowing }: TopicHistory,
  name: string,
): ScannedBatch[] {
  const hasGaps = isCompacted || isFollowing
  const known = new Set(segments.map(({ path }) => path))
  must((segments[1]?.baseOffset ?? Number.POSITIVE_INFINITY) > logStartOffset, () => {
    return `${segments[0]!.path} is there, and the log begins at ${logStartOffset}`
  })
  const batches: ScannedBatch[] = []
  let end = segments[0]!.baseOffset
  for (const segment of segments) {
    const { path, baseOffset, drainedBytes, appendedBytes } = segment
    const file = names.get(path)
    const bytes = file?.live ?? new Uint8Array(0)
    must(bytes.length === drainedBytes && drainedBytes === appendedBytes, () => {
      return `${path} has ${bytes.length} bytes, not ${drainedBytes} of ${appendedBytes}`
    })
    // Below the start there may be anything: it is deleted.
    must(baseOffset === end || (baseOffset > end && (hasGaps || baseOffset <= logStartOffset)), () => {
      return `${path} follows on ${end}`
    })
    end = baseOffset
    if (file === undefined || bytes.length === 0) continue
    // A start goes on from a swap that was decided: the name that it had then is as good.
    const isSwap = isCompacted && [...durable].some(([name, each]) => each === file && name.endsWith('.swap'))
    must(file.isSynced && (isSwap || durable.get(path) === file), () => `${path} is served, but not durable`)
    for (const batch of batchesIn(bytes, path)) {
      must(batch.baseOffset === end || (hasGaps && batch.baseOffset > end), () => {
        return `${path}: ${batch.baseOffset} follows on ${end}`
      })
      end = batch.lastOffset + 1
      batches.push(batch)
    }
  }
  for (const path of names.keys()) {
    if (!path.startsWith(`${identity.directory}/`) || !path.endsWith('.log')) continue
    // A segment without records may leave its file behind: the next start takes it for what it is.
    const isEmpty = names.get(path)!.live.length === 0
    must(known.has(path) || isEmpty, () => `${name} does not know of ${path}`)
  }
  return batches
}

export function checkState(log: PartitionLog, batches: readonly ScannedBatch[], isLed: boolean, name: string): void {
  const { endOffset, logStartOffset, active, leaderEpochs } = log
  const last = batches.at(-1)
  const end = Math.max(last === undefined ? log.segments[0]!.baseOffset : last.lastOffset + 1, active.baseOffset)
  must(endOffset === end, () => `${name} ends at ${endOffset}, and its files at ${end}`)
  const { durableOffset, writtenOffset, highWatermark } = log
  must(durableOffset === end && writtenOffset === end && (highWatermark === end || !isLed), () => {
    return `${name}: ${durableOffset}, ${writtenOffset} and ${highWatermark} are not ${end}`
  })
  for (const batch of batches) {
    if (batch.lastOffset < logStartOffset) continue
    const epoch = leaderEpochs.at(Math.max(batch.baseOffset, logStartOffset))
    must(epoch === batch.leaderEpoch, () => `${name}: epoch ${epoch} at ${batch.baseOffset}, not ${batch.leaderEpoch}`)
  }
  const latest = leaderEpochs.latest()
  must(
    latest === log.partition.leaderEpoch || !isLed,
    () => `${name}: epoch ${log.partition.leaderEpoch} has begun, and ${latest} is known`,
  )
  if (active.offsetIndex !== null) checkIndexes(active, active.offsetIndex, active.timeIndex!, batches)
}

/**
 * What a replica knows of its leader: not more than it was told, nor less than when it started the last time. Before the first record,
 * at `firstOffset`, there is nothing to be committed.
 */
function checkReplica(
  told: PartitionHistory,
  log: PartitionLog,
  firstOffset: number,
  isLed: boolean,
  name: string,
): void {
  const { highWatermark, endOffset, leaderEpochs } = log
  must(isLed || highWatermark <= Math.max(told.committed, firstOffset), () => {
    return `${name}: committed up to ${highWatermark}, but the leader said ${told.committed}`
  })
  const least = told.isCutAt(endOffset) ? 0 : Math.min(told.committedAtStart, endOffset)
  must(highWatermark >= least, () => `${name}: committed up to ${highWatermark}, but that was ${least}`)
  if (told.led !== null && told.led[1] === endOffset) {
    const [epoch] = told.led
    must(leaderEpochs.latest() >= epoch, () => `${name}: epoch ${epoch}, which began at ${endOffset}, is not known`)
  }
  told.committed = isLed ? Number.POSITIVE_INFINITY : highWatermark
  told.committedAtStart = highWatermark
  told.led = isLed && endOffset > 0 ? [leaderEpochs.latest(), endOffset] : null
}

/**
 * A retry of the last batch of each producer is known for what it is. `mayForget`: a leader sends more batches at once than are
 * remembered of a producer, and when a crash takes all of these, the one before them is forgotten too. Its epoch is known all the same.
 */
export function checkProducers(
  { logStartOffset, producers }: PartitionLog,
  batches: readonly ScannedBatch[],
  mayForget: boolean,
  name: string,
): void {
  const known = producersIn(batches.filter(({ lastOffset }) => lastOffset >= logStartOffset)).producers
  for (const [producerId, { epoch, last }] of known) {
    if (epoch > 0) {
      const verdict = producers?.check(producerId, epoch - 1, 0, 1) ?? SEQUENCE_OK
      must(
        verdict === ErrorCode.InvalidProducerEpoch,
        () => `${name}: producer ${producerId} may write in epoch ${epoch - 1}`,
      )
    }
    if (last === null) continue
    const { baseSequence, baseOffset, lastOffset } = last
    const verdict = producers?.check(producerId, epoch, baseSequence, lastOffset - baseOffset + 1) ?? SEQUENCE_OK
    const isForgotten = mayForget && (verdict === SEQUENCE_OK || verdict === ErrorCode.InvalidProducerEpoch)
    must(isForgotten || (verdict === SEQUENCE_DUPLICATE && producers?.duplicateOffset === baseOffset), () => {
      return `${name}: the last batch of producer ${producerId}, at ${baseOffset}, is not known`
    })
  }
}

/** Which transactions are open, which were aborted, and where readers of committed records stop. */
export function checkTransactions(
  disk: FakeDisk,
  log: PartitionLog,
  batches: readonly ScannedBatch[],
  name: string,
): void {
  const { logStartOffset, highWatermark, lastStableOffset, segments } = log
  const { producers, ended } = producersIn(batches)
  const first = segments[0]!.baseOffset
  const isWhole = logStartOffset <= first
  const open = firstOpenOffset(producers)
  const most = Math.max(logStartOffset, Math.min(highWatermark, open))
  // What ended beyond the high watermark may count as open or not: how it ends is decided.
  const undecided = ended.filter(({ lastOffset }) => lastOffset >= highWatermark).map(({ firstOffset }) => firstOffset)
  const least = Math.max(logStartOffset, Math.min(most, ...undecided))
  const isRight = lastStableOffset <= most && lastStableOffset >= least
  // Of a transaction that began in what is deleted, batches don't tell everything.
  must(isRight || (!isWhole && lastStableOffset === logStartOffset), () => {
    return `${name}: committed records end at ${lastStableOffset}, not at ${least === most ? most : `${least} to ${most}`}`
  })
  const aborted = segments.flatMap((segment) => {
    const path = segment.indexPath('txnindex')
    if (segment.aborted !== null) return [...segment.aborted]
    const stored = disk.names.has(path) ? readAbortedTransactions(disk.bytesOf(path), segment.baseOffset) : []
    must(stored !== null, () => `${path} is damaged`)
    return stored!
  })
  const expected = ended.filter(({ isCommit }) => !isCommit)
  const isKnown = (one: AbortedTransaction | undefined, other: AbortedTransaction) =>
    one?.producerId === other.producerId &&
    one.lastOffset === other.lastOffset &&
    (!isWhole || (one.firstOffset === other.firstOffset && one.lastStableOffset === other.lastStableOffset))
  must(aborted.length === expected.length || !isWhole, () => {
    return `${name} has ${aborted.length} aborted transactions, not ${expected.length}`
  })
  for (const transaction of expected) {
    const found = aborted.find(({ lastOffset }) => lastOffset === transaction.lastOffset)
    must(isKnown(found, transaction), () => {
      return `${name}: ${JSON.stringify(transaction)} was aborted, and ${JSON.stringify(found)} is known`
    })
  }
}

/** After a cut, while the node goes on: the last batches may be in memory only. Clients go on from there. */
export function checkCut({ disk, arenas }: SmallNode, log: PartitionLog, told: PartitionHistory, name: string): void {
  // Copied, for a file that is not synced may change.
  const inFiles = log.segments.flatMap(({ path }) => {
    return disk.names.has(path) ? batchesIn(disk.bytesOf(path).slice(), path) : []
  })
  const end = inFiles.at(-1)?.lastOffset ?? -1
  must(end < log.endOffset, () => `${name} is cut at ${log.endOffset}, and its files go on to ${end}`)
  const batches = [...inFiles]
  for (let i = 0; i < (log.tail?.count ?? 0); i++) {
    const { baseOffset, arena, offset, length } = log.tail!.at(i)
    if (baseOffset > end) batches.push(...batchesIn(arenas[arena]!.bytes.slice(offset, offset + length), name))
  }
  checkProducers(log, batches, told.mayForget, name)
  checkTransactions(disk, log, batches, name)
  told.goOnAfter(batches)
}

/** Every entry is of a batch. */
function checkIndexes(
  { path, baseOffset }: Segment,
  offsets: OffsetIndex,
  times: TimeIndex,
  batches: readonly ScannedBatch[],
): void {
  const own = new Map<number, ScannedBatch>()
  for (const batch of batches) if (batch.baseOffset >= baseOffset) own.set(batch.lastOffset, batch)
  // A torn entry may point into the batch, as Apache Kafka's do: a search begins there, and misses nothing.
  const holderOf = (offset: number) => batches.find((batch) => batch.baseOffset <= offset && offset <= batch.lastOffset)
  for (let i = 0; i < offsets.count; i++) {
    const offset = baseOffset + offsets.offsetAt(i)
    must(own.get(offset)?.position === offsets.positionAt(i), () => {
      return `${path}: the index has ${offset} at ${offsets.positionAt(i)}, not ${own.get(offset)?.position}`
    })
  }
  const entries = new DataView(times.encode(0).buffer)
  for (let at = 0; at < entries.byteLength; at += 12) {
    const timestamp = Number(entries.getBigInt64(at))
    const offset = baseOffset + entries.getInt32(at + 8)
    must(holderOf(offset)?.maxTimestamp === timestamp, () => `${path}: the time index has ${timestamp} at ${offset}`)
  }
}

/** What a reader of a sealed segment gets. */
async function checkIndexFiles({ disk }: SmallNode, log: PartitionLog, name: string): Promise<void> {
  for (const { baseOffset, drainedBytes, path } of log.segments.slice(0, -1)) {
    if (drainedBytes === 0) continue
    const file = await disk.open(path, 'write')
    const copy = new Segment(log.identity, baseOffset, drainedBytes)
    await loadIndexes(disk, copy, file, log.config.indexIntervalBytes)
    const batches = batchesIn(disk.bytesOf(path), path)
    checkIndexes(copy, copy.offsetIndex!, copy.timeIndex!, batches)
    const largest = Math.max(...batches.map(({ maxTimestamp }) => maxTimestamp))
    must(
      copy.largestTimestamp === largest,
      () => `${name}: the largest time is ${largest}, not ${copy.largestTimestamp}`,
    )
    await file.close()
  }
}

function checkPromises(
  topic: TopicHistory,
  told: PartitionHistory,
  { logStartOffset, endOffset }: PartitionLog,
  batches: readonly ScannedBatch[],
  isPowerCut: boolean,
  name: string,
): void {
  const isRetained = topic.kind === 'retained'
  must(
    logStartOffset >= told.start,
    () => `${name} begins at ${logStartOffset}: what was deleted to ${told.start} is back`,
  )
  // After a start a log begins with its first record, as at Apache Kafka. A leader's first may be far behind its start.
  const known = [...told.followed.keys(), ...told.answered.keys()]
  const isFirst = topic.isFollowing && known.every((offset) => offset >= logStartOffset)
  must(isRetained || isFirst || logStartOffset <= told.askedStart, () => {
    return `${name} begins at ${logStartOffset}: not asked for`
  })
  const isCut = told.isCutAt(endOffset)
  const least = isCut ? 0 : told.synced
  must(endOffset >= least, () => `${name} ends at ${endOffset}, but was synced to ${least}`)
  const found = new Map<number, Answered>()
  for (const batch of batches) {
    for (const [i, value] of batch.values.entries()) {
      must(value.startsWith(`${topic.number}.${told.partition}.`), () => `${name}: ${value} is another's`)
      const offset = batch.offsets[i]!
      if (offset >= logStartOffset) found.set(offset, { value, baseOffset: batch.baseOffset, isPromised: true })
    }
  }
  const values = new Set(Array.from(found.values(), ({ value }) => value))
  must(values.size === found.size, () => `${name}: something is there twice`)
  const isGone = topic.isCompacted ? compactedAway(told, found) : () => false
  for (const [offset, { value, isPromised }] of told.answered) {
    if (offset < logStartOffset || (isCut && offset >= endOffset)) continue
    const isDue = offset < endOffset || isPromised || !isPowerCut
    const there = found.get(offset)?.value
    must(!isDue || there === value || (there === undefined && isGone(offset, value)), () => {
      return `${name}: ${value} is not at ${offset}, but ${there}`
    })
  }
  told.answered = found
  told.doubtfulKeys.clear()
  told.synced = endOffset
  told.start = logStartOffset
  told.askedStart = logStartOffset
  told.cut = null
  told.restart = null
  told.goOnAfter(batches)
}

/** Whether compaction may have taken a record: a later one of its key is there, or a tombstone that has deleted all of it. */
function compactedAway(
  told: PartitionHistory,
  found: ReadonlyMap<number, Answered>,
): (offset: number, value: string) => boolean {
  const last = new Map<string, number>()
  for (const [offset, { value }] of found) last.set(keyOf(value), Math.max(offset, last.get(keyOf(value)) ?? -1))
  const tombstones = new Map<string, number>()
  for (const [offset, { value }] of told.answered) {
    if (isTombstone(value)) tombstones.set(keyOf(value), Math.max(offset, tombstones.get(keyOf(value)) ?? -1))
  }
  return (offset, value) => {
    const key = keyOf(value)
    const lastOffset = last.get(key)
    if (lastOffset !== undefined) return lastOffset > offset
    return (tombstones.get(key) ?? -1) >= offset || told.doubtfulKeys.has(key)
  }
}
