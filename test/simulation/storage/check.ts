// The invariants after every start. Every acknowledged record is there, in order and without a gap. The node's state of
// its logs matches a scan of their files. All of it is fsynced, because it is served from now on.

import { SEQUENCE_DUPLICATE } from '../../../src/base/model/append-results.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import type { PartitionLog } from '../../../src/storage/log/partition-log.ts'
import {
  type AbortedTransaction,
  readAbortedTransactions,
} from '../../../src/storage/log/producers/aborted-transactions.ts'
import { SEQUENCE_OK } from '../../../src/storage/log/producers/producer-state.ts'
import { loadIndexes } from '../../../src/storage/log/segment/index-files.ts'
import type { OffsetIndex } from '../../../src/storage/log/segment/offset-index.ts'
import { Segment } from '../../../src/storage/log/segment/segment.ts'
import type { TimeIndex } from '../../../src/storage/log/segment/time-index.ts'
import type { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import type { Inode } from '../../cluster/raft/fake-inode.ts'
import type { SmallNode } from '../small-node.ts'
import {
  type Acknowledged,
  type History,
  isTombstone,
  type Kind,
  keyOf,
  type PartitionHistory,
  ROOTS,
  type TopicHistory,
} from './history.ts'
import { firstOpenOffset, producersIn } from './producers.ts'
import { batchesIn, type ScannedBatch } from './scan.ts'

const COLON = 0x3a

export class Violation extends Error {
  override name = 'Violation'
}

function must(holds: boolean, what: () => string): void {
  if (!holds) throw new Violation(what())
}

/** The traces of their leaders' compaction that the logs have. */
export interface Found {
  gaps: number
  emptyBatches: number
  damagedLogs: number
  /** The kinds of followed topics that have records. */
  readonly following: Set<Kind>
}

/** Checks the node, and updates the history to what was found, since that is served from now on. */
export async function check(node: SmallNode, history: History, isThorough: boolean, isRotten = false): Promise<Found> {
  const found: Found = { gaps: 0, emptyBatches: 0, damagedLogs: 0, following: new Set() }
  const names = node.disk.names
  checkDirectories(names, history)
  const durable = node.disk.durableNames
  for (const topic of history.topics) {
    for (const promised of topic.partitions) {
      const log = node.logOf(topic.name, promised.partition)
      const name = `${topic.name}-${promised.partition} (${topic.kind})`
      // An only replica cannot learn of a truncation that a lost journal write had: see docs/bad-disk.md.
      if (isRotten && log.damage === null && topic.isTruncatedIn(0) && !topic.isFollowing) continue
      if (log.damage !== null) {
        checkDamaged(node, topic, promised, log, history.isPowerCut, name)
        found.damagedLogs++
        continue
      }
      // A lost journal write may have had a deletion, which retention then repeats.
      if (isRotten) promised.start = Math.min(promised.start, log.logStartOffset)
      const batches = scanLog(log, names, durable, topic, name)
      const isLed = topic.isLedIn(history.runs)
      const { fullTruncation } = promised
      if (fullTruncation !== null && log.logStartOffset === fullTruncation && log.endOffset === fullTruncation)
        promised.beginAt(fullTruncation)
      checkState(log, batches, isLed, name)
      promised.mayForget ||= topic.isFollowing
      checkProducers(log, batches, promised.mayForget, name)
      checkTransactions(node.disk, log, batches, name)
      if (topic.isFollowing) {
        checkReplica(promised, log, batches[0]?.baseOffset ?? log.endOffset, isLed, name)
        checkFollowed(topic, promised, log, batches, history.isPowerCut, found, name)
        if (batches.length > 0) found.following.add(topic.kind)
      }
      checkPromises(topic, promised, log, batches, history.isPowerCut, name)
      if (isThorough) await checkIndexFiles(node, log, name)
    }
  }
  history.isPowerCut = false
  return found
}

/** Each record that is due is there, or the log knows that it may lack it. An only replica uses no offset again. */
function checkDamaged(
  { disk }: SmallNode,
  topic: TopicHistory,
  promised: PartitionHistory,
  log: PartitionLog,
  isPowerCut: boolean,
  name: string,
): void {
  const { segments, logStartOffset, endOffset } = log
  const damage = log.damage!
  // The leader replaces whatever a follower has from there on.
  const knownEnd = topic.isFollowing && damage.refetchOffset >= 0 ? damage.refetchOffset : Number.POSITIVE_INFINITY
  const intact = segments.filter(({ baseOffset, drainedBytes }) => drainedBytes > 0 && !damage.segments.has(baseOffset))
  const batches = intact.flatMap(({ path }) => batchesIn(disk.bytesOf(path), path))
  const valueAt = new Map(batches.flatMap(({ offsets, values }) => offsets.map((offset, i) => [offset, values[i]])))
  // The simulation truncates only replicas too, which nothing else does, and such a truncation may be among what is
  // lost.
  if (promised.fullTruncation !== null || (topic.isTruncatedIn(0) && !topic.isFollowing)) return
  for (const [offset, { value, isPromised }] of promised.acknowledged) {
    const isDue =
      (isPromised || !isPowerCut) &&
      offset >= logStartOffset &&
      offset < Math.min(knownEnd, promised.truncation ?? knownEnd)
    if (!isDue || log.readableFrom(offset) > offset || (offset >= endOffset && damage.requiredEnd > offset)) continue
    must(offset < endOffset, () => `${name} ends at ${endOffset}, and would use offset ${offset} again`)
    const there = valueAt.get(offset)
    must(
      there === value || (there === undefined && topic.isCompacted),
      () => `${name}: ${value} is not at ${offset}, but ${there}`,
    )
  }
}

/**
 * Every batch that a leader sent is there up to the log end, byte for byte. Any other batch was appended while this
 * node led.
 */
function checkFollowed(
  topic: TopicHistory,
  promised: PartitionHistory,
  { endOffset, logStartOffset }: PartitionLog,
  batches: readonly ScannedBatch[],
  isPowerCut: boolean,
  found: Found,
  name: string,
): void {
  must(
    isPowerCut || endOffset >= promised.written || promised.isTruncatedAt(endOffset),
    () => `${name} ends at ${endOffset}, but was written to ${promised.written}`,
  )
  const there = new Map<number, Uint8Array>()
  let end = batches[0]?.baseOffset ?? 0
  for (const { baseOffset, lastOffset, leaderEpoch, bytes, values, isControl } of batches) {
    if (baseOffset > end) found.gaps++
    if (values.length === 0 && !isControl) found.emptyBatches++
    end = lastOffset + 1
    there.set(baseOffset, bytes)
    const sent = promised.followed.get(baseOffset)
    const isSame = sent === undefined ? topic.isLedIn(leaderEpoch) : Buffer.compare(sent, bytes) === 0
    must(isSame || lastOffset < logStartOffset, () => `${name}: the batch at ${baseOffset} is not what the leader sent`)
  }
  for (const baseOffset of promised.followed.keys()) {
    const isDue = baseOffset >= logStartOffset && baseOffset < endOffset
    must(!isDue || there.has(baseOffset), () => `${name}: the leader's batch at ${baseOffset} is missing`)
  }
  promised.followed = there
  promised.written = endOffset
}

/** Checks what Apache Kafka would read after a clean shutdown. */
export function checkStopped(disk: FakeDisk, history: History): void {
  const files = ROOTS.map((root) => {
    const path = `${root.path}/log-start-offset-checkpoint`
    const text = disk.hasFile(path) ? new TextDecoder().decode(disk.bytesOf(path)) : ''
    return { path, stored: new Map(text.split('\n').map((line) => [line.slice(0, line.lastIndexOf(' ')), line])) }
  })
  for (const { name, partitions } of history.topics) {
    for (const { partition, start, directory } of partitions) {
      const { path, stored } = files[directory ?? 0]!
      const line = stored.get(`${name} ${partition}`)
      const offset = line === undefined ? 0 : Number(line.slice(line.lastIndexOf(' ') + 1))
      must(offset >= start, () => `${path} has ${name}-${partition} begin at ${offset}, not ${start}`)
    }
  }
}

function checkDirectories(names: ReadonlyMap<string, Inode>, history: History): void {
  const expected = new Set(
    history.topics.flatMap(({ name, partitions }) =>
      partitions.map(({ partition, directory }) => `${ROOTS[directory ?? 0]!.path}/${name}-${partition}`),
    ),
  )
  for (const path of names.keys()) {
    const [root, directory, file] = path.split('/')
    // A crash may leave a directory before it names its topic, and the topic's successor may be in the other one.
    const isNameless = history.hasTwoDisks && file === 'partition.metadata' && !names.get(path)!.live.includes(COLON)
    const isExpected = file === undefined ? !directory!.includes('relocations') : expected.has(`${root}/${directory}`)
    must(isExpected || isNameless, () => `${path} was left behind`)
  }
}

/** Reads all of the log's batches from its files. */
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
    // Gaps below the log start do not matter.
    must(baseOffset === end || (baseOffset > end && (hasGaps || baseOffset <= logStartOffset)), () => {
      return `${path} follows on ${end}`
    })
    end = baseOffset
    if (file === undefined || bytes.length === 0) continue
    // Recovery completes a committed swap, so a durable `.swap` name is enough.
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
    // An empty segment may leave its file behind, which the next recovery handles.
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
 * A follower's high watermark is at most what its leader sent, and at least what it was at the last start. Before the
 * first record, at `firstOffset`, there is nothing to commit.
 */
function checkReplica(
  promised: PartitionHistory,
  log: PartitionLog,
  firstOffset: number,
  isLed: boolean,
  name: string,
): void {
  const { highWatermark, endOffset, leaderEpochs } = log
  must(isLed || highWatermark <= Math.max(promised.committed, firstOffset), () => {
    return `${name}: committed up to ${highWatermark}, but the leader said ${promised.committed}`
  })
  const least = promised.isTruncatedAt(endOffset) ? 0 : Math.min(promised.committedAtStart, endOffset)
  must(highWatermark >= least, () => `${name}: committed up to ${highWatermark}, but that was ${least}`)
  if (promised.led !== null && promised.led[1] === endOffset) {
    const [epoch] = promised.led
    must(leaderEpochs.latest() >= epoch, () => `${name}: epoch ${epoch}, which began at ${endOffset}, is not known`)
  }
  promised.committed = isLed ? Number.POSITIVE_INFINITY : highWatermark
  promised.committedAtStart = highWatermark
  promised.led = isLed && endOffset > 0 ? [leaderEpochs.latest(), endOffset] : null
}

/**
 * A retry of each producer's last batch is detected as a duplicate. `mayForget` allows for a leader that sends more
 * batches at once than are remembered per producer: if a crash loses all of those, the one before them is forgotten
 * too. The epoch must still be known.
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

/** Checks the open and aborted transactions, and the last stable offset. */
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
  // A transaction that ended beyond the high watermark may count as open or not, since its outcome is decided.
  const undecided = ended.filter(({ lastOffset }) => lastOffset >= highWatermark).map(({ firstOffset }) => firstOffset)
  const least = Math.max(logStartOffset, Math.min(most, ...undecided))
  const isRight = lastStableOffset <= most && lastStableOffset >= least
  // The batches do not tell everything about a transaction that began before the log start offset.
  must(isRight || (logStartOffset > 0 && lastStableOffset === logStartOffset), () => {
    return `${name}: committed records end at ${lastStableOffset}, not at ${least === most ? most : `${least} to ${most}`}`
  })
  const aborted = segments.flatMap((segment) => {
    const path = segment.indexPath('txnindex')
    if (segment.aborted !== null) return [...segment.aborted]
    const stored = disk.hasFile(path) ? readAbortedTransactions(disk.bytesOf(path), segment.baseOffset) : []
    must(stored !== null, () => `${path} is corrupt`)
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

/**
 * Checks a running node after a truncation, when the last batches may be in memory only. Clients continue from there.
 */
export function checkTruncation(
  { disk, arenas }: SmallNode,
  log: PartitionLog,
  promised: PartitionHistory,
  name: string,
): void {
  // The bytes are copied, because a file that is not fsynced may change.
  const inFiles = log.segments.flatMap(({ path }) => {
    return disk.hasFile(path) ? batchesIn(disk.bytesOf(path).slice(), path) : []
  })
  const end = inFiles.at(-1)?.lastOffset ?? -1
  must(end < log.endOffset, () => `${name} is truncated to ${log.endOffset}, and its files go on to ${end}`)
  const batches = [...inFiles]
  for (let i = 0; i < (log.tail?.count ?? 0); i++) {
    const { baseOffset, arena, offset, length } = log.tail!.at(i)
    if (baseOffset > end) batches.push(...batchesIn(arenas[arena]!.bytes.slice(offset, offset + length), name))
  }
  checkProducers(log, batches, promised.mayForget, name)
  checkTransactions(disk, log, batches, name)
  promised.continueAfter(batches)
}

/** Every index entry points at a batch. */
function checkIndexes(
  { path, baseOffset }: Segment,
  offsets: OffsetIndex,
  times: TimeIndex,
  batches: readonly ScannedBatch[],
): void {
  const inSegment = new Map<number, ScannedBatch>()
  for (const batch of batches) if (batch.baseOffset >= baseOffset) inSegment.set(batch.lastOffset, batch)
  // A torn entry may point into the batch, as Apache Kafka's do: a search begins there, and misses nothing.
  const holderOf = (offset: number) => batches.find((batch) => batch.baseOffset <= offset && offset <= batch.lastOffset)
  for (let i = 0; i < offsets.count; i++) {
    const offset = baseOffset + offsets.offsetAt(i)
    must(inSegment.get(offset)?.position === offsets.positionAt(i), () => {
      return `${path}: the index has ${offset} at ${offsets.positionAt(i)}, not ${inSegment.get(offset)?.position}`
    })
  }
  const entries = new DataView(times.encode(0).buffer)
  for (let at = 0; at < entries.byteLength; at += 12) {
    const timestamp = Number(entries.getBigInt64(at))
    const offset = baseOffset + entries.getInt32(at + 8)
    must(holderOf(offset)?.maxTimestamp === timestamp, () => `${path}: the time index has ${timestamp} at ${offset}`)
  }
}

/** Checks the indexes that a reader of a sealed segment gets. */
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
  promised: PartitionHistory,
  { logStartOffset, endOffset }: PartitionLog,
  batches: readonly ScannedBatch[],
  isPowerCut: boolean,
  name: string,
): void {
  const isRetained = topic.kind === 'retained'
  must(
    logStartOffset >= promised.start,
    () => `${name} begins at ${logStartOffset}: what was deleted to ${promised.start} is back`,
  )
  // After recovery a log starts at its first record, as in Apache Kafka. A leader's first record may be far after its
  // start offset.
  const known = [...promised.followed.keys(), ...promised.acknowledged.keys()]
  const isFirst = topic.isFollowing && known.every((offset) => offset >= logStartOffset)
  must(isRetained || isFirst || logStartOffset <= promised.requestedStart, () => {
    return `${name} begins at ${logStartOffset}: no request asked for that`
  })
  const isTruncated = promised.isTruncatedAt(endOffset)
  const least = isTruncated ? 0 : promised.synced
  must(endOffset >= least, () => `${name} ends at ${endOffset}, but was synced to ${least}`)
  const found = new Map<number, Acknowledged>()
  for (const batch of batches) {
    for (const [i, value] of batch.values.entries()) {
      must(value.startsWith(`${topic.number}.${promised.partition}.`), () => `${name}: ${value} is another's`)
      const offset = batch.offsets[i]!
      if (offset >= logStartOffset) found.set(offset, { value, baseOffset: batch.baseOffset, isPromised: true })
    }
  }
  const values = new Set(Array.from(found.values(), ({ value }) => value))
  must(values.size === found.size, () => `${name}: something is there twice`)
  const isGone = topic.isCompacted ? compactedAway(promised, found) : () => false
  for (const [offset, { value, isPromised }] of promised.acknowledged) {
    if (offset < logStartOffset || (isTruncated && offset >= endOffset)) continue
    const isDue = offset < endOffset || isPromised || !isPowerCut
    const there = found.get(offset)?.value
    must(!isDue || there === value || (there === undefined && isGone(offset, value)), () => {
      return `${name}: ${value} is not at ${offset}, but ${there}`
    })
  }
  promised.acknowledged = found
  promised.doubtfulKeys.clear()
  promised.synced = endOffset
  promised.start = logStartOffset
  promised.requestedStart = logStartOffset
  promised.truncation = null
  promised.fullTruncation = null
  promised.continueAfter(batches)
}

/**
 * Whether compaction may have removed a record: a later one with its key exists, or a tombstone has deleted the key.
 */
function compactedAway(
  promised: PartitionHistory,
  found: ReadonlyMap<number, Acknowledged>,
): (offset: number, value: string) => boolean {
  const last = new Map<string, number>()
  for (const [offset, { value }] of found) last.set(keyOf(value), Math.max(offset, last.get(keyOf(value)) ?? -1))
  const tombstones = new Map<string, number>()
  for (const [offset, { value }] of promised.acknowledged) {
    if (isTombstone(value)) tombstones.set(keyOf(value), Math.max(offset, tombstones.get(keyOf(value)) ?? -1))
  }
  return (offset, value) => {
    const key = keyOf(value)
    const lastOffset = last.get(key)
    if (lastOffset !== undefined) return lastOffset > offset
    return (tombstones.get(key) ?? -1) >= offset || promised.doubtfulKeys.has(key)
  }
}
