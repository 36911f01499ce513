// The bounds of every queue, table and budget that are no setting of the operator's, and how they hang together.
//
// Constant. What a client or a peer can make the broker hold is bounded here or by a setting; the relations are checked
// at start, so that no combination of settings starts a broker that wedges later.
import { assert } from '../lib/assert.ts'
import type { Settings } from './settings.ts'

const KIB = 1024
const MIB = 1024 * KIB

/** With up to so many threads, rings have their full length. */
const THREADS_USUAL = 17

export const LIMITS = {
  /** Bytes of an arena block: what a receive fills; a longer frame gets a run of blocks. */
  arenaBlockBytes: MIB,
  /** What decoding one request may make: a decoder charges count × size before it allocates. */
  requestDecodeBytesMax: 32 * MIB,
  /** The same for the first request of a connection, of which nothing is known: a fetch of 50,000 partitions has room. */
  firstRequestDecodeBytesMax: 8 * MIB,
  /** A first request that is longer must be of an API that is served before it gets memory. */
  firstFrameBytesMax: 64 * KIB,
  /** What a request in flight takes at least. */
  requestBytesMin: KIB,
  /** What a shard's arena keeps at most for records that other brokers send it to follow. */
  replicationBytesMax: 32 * MIB,
  /** How long a request that no block can hold waits for memory. */
  longRequestWaitMsMax: 10_000,
  /** While memory is short: how long a client may read nothing of answers that hold some. */
  slowReaderMs: 1000,
  /** Rows of one flush that may be for that. */
  evictionsMax: 256,
  /** How long a fetch waits at most, whatever it asks for: till then it keeps its connection's other requests waiting. */
  fetchWaitMsMax: 60_000,
  /** How long a fetch by newer metadata than ours waits until we have it. */
  newerMetadataWaitMsMax: 500,
  /** How long a batch waits for its log to be led here. Producers pause as long after a refusal. */
  electionWaitMsMax: 100,
  /** How long who asks for the end of a log waits for a sync, be the disk full or slow. */
  commitWaitMsMax: 1000,
  /** What the partitions of a shard's fetch sessions take. */
  fetchSessionBytesMax: 128 * MIB,
  /** Calls that a shard keeps for the next requests. */
  callsKeptMax: 4096,
  /** What such calls keep of the requests that they served, Produce and Fetch each. */
  callBytesKeptMax: 64 * MIB,
  /** Addresses that have connections at a time. */
  addressesMax: 65536,
  /** Rows of the reactor's tables: what one tick can bring and send. */
  reactorEventRowsMax: 65536,
  reactorSendRowsMax: 16384,
  /** Connections of one shard. */
  shardConnectionsMax: 65536,
  /** Slots of the ring between two threads; powers of two. See `ringSlotsWithin`. */
  ringSlots: 4096,
  ringSlotsMin: 256,
  /** The part of a ring that requests under way may take: their answers and cancels fit beside the peer's. */
  ringCreditShare: 4,
  /** Segment files that a shard keeps open, if descriptors allow it. */
  segmentFilesOpenMax: 1024,
  segmentFilesOpenMin: 16,
  /** Sockets of ours, epoll, journals, indexes, Node's own: what is open beside segments and connections. */
  processDescriptors: 128,
  shardDescriptors: 64,
  /** Known topics whose names are recognised without decoding them anew. */
  internedNamesMax: 131072,
  /** Batches in memory that make a partition drain to its segment. */
  drainBytes: MIB,
  /** A log that is being read keeps so many of its newest bytes in memory: as much as a consumer fetches by default. */
  followedBytes: MIB,
  /** A reader counts until so many bytes of its log were written to segments after its last fetch. */
  readerBytes: 64 * MIB,
  /** A shorter write to a segment goes through the page cache, where it joins the next ones. A longer one is written in pieces. */
  uncachedBytesMin: 128 * KIB,
  uncachedPieceBytes: 2 * MIB,
  /** The index files of an active segment may lack the entries of so many of its synced bytes. */
  unindexedBytes: 512 * KIB,
  /** A shard syncs and checkpoints after so much was written straight to segments, or so long: a start walks no more. */
  directCheckpointBytes: 256 * MIB,
  /**
   * The same for topics of `millrace.durability=os`. Their producers wait longer while the disk is busy, so a burst stays in the page cache.
   * After a kill the start syncs what was not: at 400 MB/s that takes five seconds.
   */
  cachedCheckpointBytes: 2048 * MIB,
  directCheckpointMs: 60_000,
  /** So many partitions may move to another shard before the load is measured again. As many begin together on one shard. */
  partitionsMovedMax: 64,
  /** Partitions of groups that metrics show the lag of: two series each. */
  groupLagsMax: 2048,
  /** Partitions that metrics show the offsets of: three series each. */
  partitionOffsetsMax: 1024,
  /** A journal has so many files until it grows, and the batches in memory never span more. So many are kept free for what comes. */
  journalFiles: 4,
  journalFilesFree: 2,
  /** Unless it is set, a journal may grow to so many times its size. */
  journalGrowthMax: 8,
  /** A busy journal grows by so much for each segment that a checkpoint syncs. A start replays up to as much for each. */
  journalBytesASegment: 128 * KIB,
  /** A log with more in memory is drained when a journal file is cleared; one with less may be carried forward. */
  stragglerBytesMax: 64 * KIB,
  /** Carried bytes of one group: what an append waits for beside it. */
  carryGroupBytes: 256 * KIB,
  /** So often a log is carried; then it is drained, so many of them a checkpoint, that nothing is carried for ever. */
  carriesMax: 16,
  agedDrainsMax: 256,
  /** Logs that one checkpoint carries and drains to clear a journal file; what is left is the next one's. */
  checkpointCarriesMax: 8192,
  checkpointDrainsMax: 512,
  /** Segments that are not synced: so many have a checkpoint begin. */
  checkpointSegmentsMax: 1024,
  /** A compressed batch whose records take more, uncompressed, is opened by another thread than the shard's. */
  openedHereBytesMax: 16 * KIB,
  /** What the records of a compressed batch may come to where the broker opens it itself. */
  openedBatchBytesMax: 128 * MIB,
  /** Jobs under way for appends that are opened first, batches of one, and what one brings back before it stops. */
  recodingJobsMax: 2,
  recodingBatchesMax: 256,
  recodedBytesMax: 4 * MIB,
  /** Checks of transactions that no batch waits for: they keep later batches behind one that was refused for now. */
  transactionChecksRestingMax: 10_000,
  /** Threads of a shard that sync segments side by side. */
  segmentSyncThreads: 4,
  /** Rows of a checkpoint are encoded and written in pieces of this. */
  checkpointPieceBytes: 64 * KIB,
  /** What a journal group takes beside its batches at most: header and one entry. */
  journalGroupOverheadBytes: 112,
  /** Writes and syncs under way in one disk queue. */
  diskTicketsMax: 64,
} as const

/** Asserts that the constants fit each other; answers with what is wrong with settings that don't fit them. */
export function assertLimits(settings: Settings): string[] {
  assert((LIMITS.ringSlots & (LIMITS.ringSlots - 1)) === 0, 'ring slots are a power of two')
  assert(LIMITS.ringCreditShare >= 4, 'requests, answers and cancels of both sides fit a ring')
  assert(LIMITS.firstFrameBytesMax < LIMITS.arenaBlockBytes, 'a first frame fits a block')
  assert(LIMITS.journalFilesFree < LIMITS.journalFiles, 'a journal file is written while others are free')
  assert(
    LIMITS.checkpointDrainsMax <= LIMITS.segmentFilesOpenMax / 2,
    'what a checkpoint drains stays open till synced',
  )

  const problems: string[] = []
  const arenaBytes = settings['millrace.arena.bytes']
  const requestBytesMax = settings['socket.request.max.bytes']
  if (arenaBytes % LIMITS.arenaBlockBytes !== 0) {
    problems.push(`millrace.arena.bytes=${arenaBytes} is not a multiple of ${LIMITS.arenaBlockBytes}`)
  }
  if (requestBytesMax > arenaBytes / 2) {
    problems.push(
      `socket.request.max.bytes=${requestBytesMax} is more than half of millrace.arena.bytes=${arenaBytes}: ` +
        'one request could take the memory of all others',
    )
  }
  const journalBytes = settings['millrace.journal.bytes']
  const batchBytesMax = journalBatchBytesMax(journalBytes)
  if (settings['message.max.bytes'] > batchBytesMax) {
    problems.push(
      `message.max.bytes=${settings['message.max.bytes']} is more than the ${batchBytesMax} bytes that a journal of ` +
        `millrace.journal.bytes=${journalBytes} takes at once`,
    )
  }
  if (journalFileBytes(journalBytes) % LIMITS.arenaBlockBytes !== 0) {
    problems.push(`millrace.journal.bytes=${journalBytes} is not a multiple of ${LIMITS.journalFiles} MiB`)
  }
  if (journalFileBytes(journalBytes) > arenaBytes / 4) {
    problems.push(
      `millrace.journal.bytes=${journalBytes} is more than millrace.arena.bytes=${arenaBytes}: a journal file could ` +
        'not be replayed',
    )
  }
  return problems
}

export function journalFileBytes(journalBytes: number): number {
  return journalBytes / LIMITS.journalFiles
}

/** Two groups fit a file. */
export function journalGroupBytesMax(journalBytes: number): number {
  return journalFileBytes(journalBytes) / 2
}

/** The longest batch that goes by way of such a journal. A topic that takes longer ones goes past it: see storage/write/direct-writes.ts. */
export function journalBatchBytesMax(journalBytes: number): number {
  return journalGroupBytesMax(journalBytes) - LIMITS.journalGroupOverheadBytes
}

/** The least journal that takes such a batch. */
export function journalBytesFor(batchBytes: number): number {
  const bytes = 2 * LIMITS.journalFiles * (batchBytes + LIMITS.journalGroupOverheadBytes)
  return roundUp(bytes, LIMITS.journalFiles * LIMITS.arenaBlockBytes)
}

/** The least arena that takes such a request beside others, and a file of such a journal. */
export function arenaBytesFor(requestBytes: number, journalBytes: number): number {
  return roundUp(Math.max(2 * requestBytes, journalBytes), LIMITS.arenaBlockBytes)
}

/** What an arena keeps for records that other brokers send. An answer with half of it leaves room for the next one. */
export function replicationBytes(arenaBytes: number): number {
  return roundUp(Math.min(arenaBytes / 8, LIMITS.replicationBytesMax), LIMITS.arenaBlockBytes)
}

function roundUp(bytes: number, unit: number): number {
  return Math.ceil(bytes / unit) * unit
}

/** With many threads the rings are shorter, since there is one between any two: a thread's rings take 4 MB together. */
export function ringSlotsWithin(threads: number): number {
  let slots = LIMITS.ringSlots
  while (slots > LIMITS.ringSlotsMin && slots * threads > LIMITS.ringSlots * THREADS_USUAL) slots /= 2
  return slots
}

/** Segment files that each shard keeps open: half of the descriptors that are left is for them, the other for connections. */
export function segmentFilesWithin(descriptors: number, shards: number): number {
  const share = Math.floor(descriptorsLeft(descriptors, shards) / 2 / shards)
  return Math.min(Math.max(share, LIMITS.segmentFilesOpenMin), LIMITS.segmentFilesOpenMax)
}

/** With very few descriptors a quarter, since segments are opened when they are needed. */
export function connectionsWithin(descriptors: number, shards: number): number {
  const left = descriptorsLeft(descriptors, shards) - shards * segmentFilesWithin(descriptors, shards)
  return Math.max(left, Math.floor(descriptors / 4))
}

function descriptorsLeft(descriptors: number, shards: number): number {
  return descriptors - LIMITS.processDescriptors - shards * LIMITS.shardDescriptors
}

/** Deltas of a checkpoint may weigh as much as their base, or this, before a new base is written. */
export function checkpointDeltaBytes(journalBytes: number): number {
  return journalBytes / 256
}

/**
 * Room that is kept on the disk of the log directory: the journals of all shards may have to go on to segments, and that
 * takes checkpoints, indexes and directories.
 */
export function diskReserveBytes(journalBytes: number, shards: number): number {
  return (journalBytes * shards * 5) / 4
}

/** What is carried forward into the journal's head so that one of its files can be written again. */
export interface CarryBounds {
  /** For one file: a quarter of it, so that carrying never fills what it frees. */
  bytesMax: number
  /** In one group, and so of one log. */
  groupBytesMax: number
  logBytesMax: number
}

export function carryBounds(journalBytes: number): CarryBounds {
  const bytesMax = journalFileBytes(journalBytes) / 4
  const groupBytesMax = Math.min(LIMITS.carryGroupBytes, bytesMax)
  return { bytesMax, groupBytesMax, logBytesMax: Math.min(LIMITS.stragglerBytesMax, groupBytesMax) }
}

/** When batches go from memory to their segment, and how. */
export interface DrainBounds {
  /** A log with so much in memory is drained. */
  drainBytes: number
  followedBytes: number
  readerBytes: number
  uncachedBytesMin: number
  unindexedBytes: number
}

/** A small journal has all of them smaller. */
export function drainBounds(journalBytes: number): DrainBounds {
  return {
    drainBytes: Math.min(LIMITS.drainBytes, journalBytes / 8),
    followedBytes: Math.min(LIMITS.followedBytes, journalBytes / 8),
    readerBytes: Math.min(LIMITS.readerBytes, journalBytes),
    uncachedBytesMin: Math.min(LIMITS.uncachedBytesMin, journalBytes / 64),
    unindexedBytes: Math.min(LIMITS.unindexedBytes, journalBytes / 64),
  }
}

/** How a durable log is written that bypasses the journal: see storage/write/journal-bypass.ts. */
export interface StreamBounds {
  /** Written and not synced, of one log: then it is synced though nobody waits for it. */
  pausedBytesMax: number
  /** The same: then its writes wait. */
  unsyncedBytesMax: number
  /** Synced, of one log, until the journal is told. */
  untoldBytesMax: number
}

export function streamBounds(journalBytes: number): StreamBounds {
  return {
    pausedBytesMax: journalBytes / 64,
    unsyncedBytesMax: journalBytes,
    untoldBytesMax: journalBytes / 16,
  }
}
