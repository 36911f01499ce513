// Defines the bounds of every queue, table and budget that has no setting, and the relations between them.
//
// Whatever a client or another broker can make this one hold is bounded here or by a setting. The relations are checked
// at the start, so that no combination of settings starts a broker that deadlocks later.
import { assert } from '../lib/assert.ts'
import { KIB, MIB } from '../lib/units.ts'

/** With up to this many threads, rings have their full length. */
const THREADS_USUAL = 17

export const LIMITS = {
  /** The size of an arena block, which one receive fills. A longer frame gets several contiguous blocks. */
  arenaBlockBytes: MIB,
  /** The memory that decoding one request may allocate. A decoder charges count × size before it allocates. */
  requestDecodeBytesMax: 32 * MIB,
  /** The same limit for a connection's first request, whose sender is unknown. A fetch of 50,000 partitions fits. */
  firstRequestDecodeBytesMax: 8 * MIB,
  /** A longer first request gets memory only if its API is supported. */
  firstFrameBytesMax: 64 * KIB,
  /** The length of a batch's condition. It leaves room for a bit for each of 30,000 records. */
  conditionBytesMax: 4 * KIB,
  /** The minimum that a request in flight is charged. */
  requestBytesMin: KIB,
  /** The most that a shard's arena reserves for records that it fetches as a follower. */
  replicationBytesMax: 32 * MIB,
  /** The longest wait for memory of a request that is larger than a block. */
  longRequestWaitMsMax: 10_000,
  /** While memory is short, a client that reads nothing of its responses for this long is evicted. */
  slowReaderMs: 1000,
  /** The rows of one flush that evictions may take. */
  evictionsMax: 256,
  /** The longest wait of a fetch, whatever it requests, since it holds up its connection's other responses. */
  fetchWaitMsMax: 60_000,
  /** The longest wait of a fetch for metadata that its client already has. */
  newerMetadataWaitMsMax: 500,
  /**
   * The longest wait of a batch for this broker to become its leader. A producer's backoff after an error is as long.
   */
  electionWaitMsMax: 100,
  /** The longest wait of a ListOffsets for an fsync, when the disk is full or slow. */
  commitWaitMsMax: 1000,
  /** The memory for the partitions of the consumers' fetch sessions on one shard. */
  fetchSessionBytesMax: 128 * MIB,
  /**
   * A follower adds at most this many partitions to its session with one fetch, and its leader reads at most as many.
   * That takes a few milliseconds, whereas all partitions of a failover at once would stall both shards.
   */
  replicaFetchPartitionsMax: 2048,
  /** The number of calls that a shard pools for later requests. */
  callsKeptMax: 4096,
  /** The memory that pooled calls may keep, for Produce and for Fetch each. */
  callBytesKeptMax: 64 * MIB,
  /** The number of client addresses that have connections at one time. */
  addressesMax: 65536,
  /** The rows of the reactor's tables, which bound what one tick receives and sends. */
  reactorEventRowsMax: 65536,
  reactorSendRowsMax: 16384,
  /** The connections of one shard. */
  shardConnectionsMax: 65536,
  /** The slots of the ring between two threads, as powers of two. See `ringSlotsWithin`. */
  ringSlots: 4096,
  ringSlotsMin: 256,
  /**
   * Requests in flight take at most 1/n of a ring, so that their responses and cancels fit beside those of the other
   * side.
   */
  ringCreditShare: 4,
  /** The segment files that a shard keeps open, if there are enough file descriptors. */
  segmentFilesOpenMax: 1024,
  segmentFilesOpenMin: 16,
  /**
   * A leader takes no client's batch that would begin a further segment. Each costs memory, files, and a line in every
   * checkpoint of its log. With the default `segment.bytes`, this many hold 100 TB.
   */
  partitionSegmentsMax: 100_000,
  /** Removed segments whose space is still being freed take at most 1/n as many more. */
  removedFilesShare: 4,
  /**
   * The file descriptors for all but segments and client connections: listeners, epoll, journals, indexes, and Node's.
   */
  processDescriptors: 128,
  shardDescriptors: 64,
  /** The number of topic names that are recognized without decoding them again. */
  internedNamesMax: 131072,
  /** A partition is drained to its segment at a size between these: see storage/shard-storage/write/drain-pace.ts. */
  drainBytesMin: 128 * KIB,
  drainBytes: MIB,
  /**
   * A log that is being read keeps this many of its newest bytes in memory, which is a consumer's default fetch size.
   */
  followedBytes: MIB,
  /** A log has readers for this long after a fetch, which outlasts a deployment or a restart. */
  readerSeconds: 900,
  /**
   * A shorter drain goes through the page cache, where it joins the next ones. A longer one goes to the
   * disk at once, in pieces.
   */
  uncachedBytesMin: 128 * KIB,
  uncachedPieceBytes: 2 * MIB,
  /**
   * A log that is written once with this many bytes has a thread to itself. On a virtual disk, six partitions with
   * batches of 128 KB got a fifth more throughput that way than in rounds.
   */
  largeOnceBytes: 120 * KIB,
  /** Other background writes are fsynced in pieces of this size, since an acknowledgement may wait behind one. */
  backgroundPieceBytes: 512 * KIB,
  /** The index files of an active segment may lack the entries for this many of its fsynced bytes. */
  unindexedBytes: 512 * KIB,
  /**
   * A shard checkpoints after this many bytes were written once, or this long after any went straight to a segment.
   * That bounds the scan at a start.
   */
  onceCheckpointBytes: 256 * MIB,
  /**
   * The same limit for topics with `millrace.durability=os`. It is larger, so that a burst stays in the page cache and
   * does not delay producers. After a kill, the start fsyncs these bytes, which takes five seconds at 400 MB/s.
   */
  directCheckpointBytes: 2048 * MIB,
  segmentCheckpointMs: 60_000,
  /**
   * The producers that one partition remembers. Its checkpoint row, its snapshots and the indexes of its tier list them
   * all, and the shard serves nobody while it encodes those.
   */
  partitionProducersMax: 200_000,
  /** A shard takes at most this many partitions at once. Their producers wait until all have arrived. */
  partitionsMovedMax: 64,
  /** A spread looks at this many of a shard's busiest partitions. */
  partitionsWeighedMax: 4096,
  /** The number of group partitions whose lag the metrics show, with two series each. */
  groupLagsMax: 2048,
  /** The number of pairs of a group and a topic whose summed lag the metrics show, with one series each. */
  groupLagSumsMax: 10_000,
  /** The number of groups whose members the metrics count, with one series each. */
  groupSizesMax: 10_000,
  /** The number of topics that the metrics show, with five series each. */
  topicsShownMax: 1000,
  /** The metrics show the offsets of this many replicas, and the ISRs of as many leaders, with five series each. */
  partitionOffsetsMax: 1024,
  /**
   * A journal has this many files until it grows, and the batches in memory never span more. Some are kept free for new
   * writes.
   */
  journalFiles: 4,
  journalFilesFree: 2,
  /** Unless its size is set, a journal may grow to this many times its size. */
  journalTimesMax: 8,
  /**
   * A busy journal grows by this much for each segment that a checkpoint fsyncs. A start replays up to as much for
   * each.
   */
  journalBytesASegment: 128 * KIB,
  /** When a journal file is cleared, a log with more in memory is drained. One with less may be carried forward. */
  stragglerBytesMax: 64 * KIB,
  /** The carried bytes in one journal write, which bound the delay for the appends beside them. */
  carryWriteBytes: 256 * KIB,
  /**
   * A log is drained after it was carried this often, so that nothing is carried for ever. A checkpoint drains a
   * bounded number of those.
   */
  carriesMax: 16,
  agedDrainsMax: 256,
  /**
   * The logs that one checkpoint carries and drains to clear a journal file. The rest is left to the next checkpoint.
   */
  checkpointCarriesMax: 8192,
  checkpointDrainsMax: 512,
  /** A checkpoint begins when this many segments are not fsynced. */
  checkpointSegmentsMax: 1024,
  /** A compressed batch whose uncompressed records are larger is decompressed off the shard's thread. */
  decompressedInlineBytesMax: 16 * KIB,
  /** The largest uncompressed size of a batch that the broker decompresses. */
  decompressedBatchBytesMax: 128 * MIB,
  /** The bounds of recompression: jobs in flight, batches in a job, and the output after which a job returns. */
  recompressionJobsMax: 2,
  recompressionBatchesMax: 256,
  recompressedBytesMax: 4 * MIB,
  /** The number of idle transaction verifications, which keep later batches behind one that got a retriable error. */
  idleVerificationsMax: 10_000,
  /** The threads of a shard that fsync segments: see storage/shard-storage/write/segment-syncs.ts. */
  segmentSyncThreads: 8,
  /** The rows of a checkpoint are encoded and written in pieces of this size. */
  checkpointPieceBytes: 64 * KIB,
  /** The most that a journal write takes besides its batches: its header and one entry. */
  journalWriteOverheadBytes: 112,
  /** The writes and fsyncs in flight in one disk queue. */
  diskTicketsMax: 64,
} as const

type LimitedSetting =
  'millrace.arena.bytes' | 'millrace.journal.bytes' | 'socket.request.max.bytes' | 'message.max.bytes'

/** Asserts that the constants fit each other. Returns the problems of settings that don't fit them. */
export function assertLimits(settings: Readonly<Record<LimitedSetting, number>>, isJournalSet: boolean): string[] {
  assert((LIMITS.ringSlots & (LIMITS.ringSlots - 1)) === 0, 'ring slots are a power of two')
  assert(LIMITS.ringCreditShare >= 4, 'requests, responses and cancels of both sides fit a ring')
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
  if (isJournalSet && settings['message.max.bytes'] > batchBytesMax) {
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

/** Two journal writes fit into a file. */
export function journalWriteBytesMax(journalBytes: number): number {
  return journalFileBytes(journalBytes) / 2
}

/**
 * Returns the longest batch that such a journal takes inline. A longer one is written once: see
 * storage/shard-storage/write/commits.ts.
 */
export function journalBatchBytesMax(journalBytes: number): number {
  return journalWriteBytesMax(journalBytes) - LIMITS.journalWriteOverheadBytes
}

/** Returns the smallest journal that takes such a batch. */
export function journalBytesFor(batchBytes: number): number {
  const bytes = 2 * LIMITS.journalFiles * (batchBytes + LIMITS.journalWriteOverheadBytes)
  return roundUp(bytes, LIMITS.journalFiles * LIMITS.arenaBlockBytes)
}

/** Returns the smallest arena that holds such a request beside others, and a file of such a journal. */
export function arenaBytesFor(requestBytes: number, journalBytes: number): number {
  return roundUp(Math.max(2 * requestBytes, journalBytes), LIMITS.arenaBlockBytes)
}

/** Returns the arena's reserve for fetched records. A response takes half of it, which leaves room for the next one. */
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

/**
 * Returns how many segment files each shard keeps open. They get half of the spare file descriptors, and connections
 * the other half.
 */
export function segmentFilesWithin(descriptors: number, shards: number): number {
  const share = Math.floor(descriptorsLeft(descriptors, shards) / 2 / shards)
  return Math.min(Math.max(share, LIMITS.segmentFilesOpenMin), LIMITS.segmentFilesOpenMax)
}

/** Connections get at least a quarter of the file descriptors, since segments can be closed and opened on demand. */
export function connectionsWithin(descriptors: number, shards: number): number {
  const left = descriptorsLeft(descriptors, shards) - shards * segmentFilesWithin(descriptors, shards)
  return Math.max(left, Math.floor(descriptors / 4))
}

function descriptorsLeft(descriptors: number, shards: number): number {
  return descriptors - LIMITS.processDescriptors - shards * LIMITS.shardDescriptors
}

/** The deltas of a checkpoint may grow to the size of their base, or to this, before a new base is written. */
export function checkpointDeltaBytes(journalBytes: number): number {
  return journalBytes / 256
}

/**
 * Returns the disk space that is reserved in a log directory. The journals of all shards may have to be drained to
 * segments, which also takes checkpoints, indexes and directories.
 */
export function diskReserveBytes(journalBytes: number, shards: number): number {
  return (journalBytes * shards * 5) / 4
}

/** The bounds on what is carried forward to the journal's head, so that one of its files can be reused. */
export interface CarryBounds {
  /** The limit for one file is a quarter of it, so that carrying never fills what it frees. */
  bytesMax: number
  /** The limit for one journal write, and therefore for one log. */
  writeBytesMax: number
  logBytesMax: number
}

export function carryBounds(journalBytes: number): CarryBounds {
  const bytesMax = journalFileBytes(journalBytes) / 4
  const groupBytesMax = Math.min(LIMITS.carryWriteBytes, bytesMax)
  return { bytesMax, writeBytesMax: groupBytesMax, logBytesMax: Math.min(LIMITS.stragglerBytesMax, groupBytesMax) }
}

/** The bounds that decide when and how batches are drained from memory to their segment. See `LIMITS`. */
export interface DrainBounds {
  drainBytes: number
  followedBytes: number
  uncachedBytesMin: number
  largeOnceBytes: number
  unindexedBytes: number
}

/** A small journal scales all bounds down. */
export function drainBounds(journalBytes: number): DrainBounds {
  return {
    drainBytes: Math.min(LIMITS.drainBytes, journalBytes / 8),
    followedBytes: Math.min(LIMITS.followedBytes, journalBytes / 8),
    uncachedBytesMin: Math.min(LIMITS.uncachedBytesMin, journalBytes / 64),
    largeOnceBytes: Math.min(LIMITS.largeOnceBytes, journalBytes / 64),
    unindexedBytes: Math.min(LIMITS.unindexedBytes, journalBytes / 64),
  }
}
