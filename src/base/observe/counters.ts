// The counters of all threads, in shared memory, so that any thread can read them without a call. Each thread has one
// row of doubles, and the control thread's row is last.
//
// Each row has one writer. Readers see each number whole (an aligned 8-byte store), but a row is not a consistent
// snapshot.
import { REBALANCE_CAUSES } from '../model/rebalance-causes.ts'

/** They are in the order of their numbers in the protocol. */
export const ACKNOWLEDGE_TYPES = ['gap', 'accept', 'release', 'reject', 'renew'] as const

export const COUNTER_NAMES = [
  'ticks',
  /** The connections that have closed on this shard or left it, less those that came from other shards. */
  'connectionsEnded',
  /** A gauge: the connections that are open now. */
  'openConnections',
  /** The connections that this shard has passed to other shards. */
  'connectionsMoved',
  /** The requests in a version before the oldest that is served. */
  'tooOldRequests',
  'frames',
  /** These two count the bytes of all sockets, those to other brokers included. */
  'receivedBytes',
  'sentBytes',
  /** These two count the frames of requests and responses, except for the fetches of other brokers. */
  'clientReceivedBytes',
  'clientSentBytes',
  /** These three count the record batches in responses: to consumers, to other brokers, and from leaders. */
  'consumedBytes',
  'replicationSentBytes',
  'replicationReceivedBytes',
  'appendedBatches',
  'appendedRecords',
  'appendedBytes',
  'misplacedBatches',
  'relayedBatches',
  /** A gauge: the producers that the shard's partitions remember. */
  'producers',
  /** The producers that were forgotten at a limit, and the batches that were refused as possible retries of theirs. */
  'forgottenProducers',
  'forgottenProducerBatches',
  'fetchedMemoryBytes',
  'fetchedFileBytes',
  /** The traffic of throttled replicas. */
  'throttledSentBytes',
  'throttledReceivedBytes',
  /** The bytes that added replicas have copied, beyond what was produced meanwhile. */
  'backlogBytes',
  /** The changes of the ISRs of the partitions that this shard leads. */
  'isrShrinks',
  'isrExpansions',
  /** The records that followers have truncated, and that may have been acknowledged. */
  'droppedRecords',
  'sendfileBytes',
  /** The responses that waited for a disk read, and the bytes read for lagging consumers. */
  'coldReads',
  'coldReadBytes',
  /**
   * The bytes of partial frames copied to where the whole frame fits, and those of responses that the socket did not
   * take at once.
   */
  'movedInputBytes',
  'copiedOutputBytes',
  'peerProduces',
  'peerFetches',
  /**
   * The bytes appended here for connections of other shards, and the part of them that stayed in the receiving shard's
   * arena.
   */
  'peerAppendedBytes',
  'peerBorrowedBytes',
  'journalGroups',
  'journalBytes',
  /** A gauge: the total size of the journal's files. */
  'journalSizeBytes',
  'drainedBytes',
  /** The bytes written to segments bypassing the page cache. */
  'uncachedBytes',
  /**
   * The bytes written straight to segments, without a copy in the journal, and how often a durable log was written
   * once.
   */
  'directBytes',
  'streamSyncs',
  'carriedBatches',
  'carriedBytes',
  'checkpoints',
  'checkpointBases',
  'checkpointBytes',
  /** The segments that retention deleted, and their bytes. */
  'retentionSegments',
  'retentionBytes',
  /** The bytes deleted or compacted away before the groups of a retention hold had read them. */
  'unreadBytes',
  /** The bytes of sealed segments that the scrubber verified, and the corrupt and the repaired segments. */
  'scrubbedBytes',
  'damagedSegments',
  'repairedSegments',
  /** The compaction passes, and the bytes that they read and wrote. */
  'cleanedLogs',
  'cleanerReadBytes',
  'cleanerWrittenBytes',
  /**
   * The bytes of the requests that shards passed to the control thread, which sees nothing else of what clients send.
   */
  'controlRequestBytes',
  'tlsHandshakes',
  'tlsHandshakeFailures',
  /** The SASL logins, re-authentications included. */
  'logins',
  'loginFailures',
  /** The operations that the authorizer has denied. One request may have several. */
  'deniedRequests',
  /** The pauses that quotas have imposed, and their total length. */
  'throttledRequests',
  'throttledMs',
  /** A gauge: the fetch sessions of consumers, each of which takes one of the node's slots. */
  'fetchSessions',
  /** A gauge: the share sessions that are open now. */
  'shareSessions',
  /** A gauge: see server/shard/changes/fill.ts. */
  'fill',
  /** Gauges: the memory of the shard's coordinators. */
  'groupBytes',
  'transactionBytes',
  'shareStateBytes',
  /** The partitions that the shard has given to other shards. */
  'partitionsMoved',
  /** These count the records of share groups. */
  'shareAcquiredRecords',
  'shareRedeliveries',
  'shareLockTimeouts',
  'shareDeadLetters',
  'shareLostRecords',
  ...ACKNOWLEDGE_TYPES.map((type) => `shareAcknowledgements:${type}` as const),
  /** The completed rebalances of groups, by their first cause. */
  ...REBALANCE_CAUSES.map((cause) => `rebalances:${cause}` as const),
] as const

export type CounterName = (typeof COUNTER_NAMES)[number]
export type CounterSnapshot = Record<CounterName, number>

/**
 * The index of each counter in a row. Hot code adds by index, because a lookup by name costs more than the addition.
 */
export const COUNTER = Object.fromEntries(COUNTER_NAMES.map((name, i) => [name, i])) as Readonly<
  Record<CounterName, number>
>

export function createCountersMemory(threads: number): SharedArrayBuffer {
  return new SharedArrayBuffer(threads * COUNTER_NAMES.length * 8)
}

export class Counters {
  readonly #row: Float64Array
  /** The row as an earlier shard of the same number has left it. Null if there was none, which saves a sum a tick. */
  readonly #before: Float64Array | null

  constructor(memory: SharedArrayBuffer, thread: number) {
    this.#row = new Float64Array(memory, thread * COUNTER_NAMES.length * 8, COUNTER_NAMES.length)
    this.#before = this.#row.some((value) => value !== 0) ? this.#row.slice() : null
  }

  add(counter: number, amount: number): void {
    this.#row[counter]! += amount
  }

  set(counter: number, value: number): void {
    this.#row[counter] = value
  }

  /** Sets a counter that its thread keeps elsewhere, from 0 on. */
  setTotal(counter: number, total: number): void {
    this.#row[counter] = this.#before === null ? total : this.#before[counter]! + total
  }

  get(counter: number): number {
    return this.#row[counter]!
  }

  snapshot(): CounterSnapshot {
    return Object.fromEntries(COUNTER_NAMES.map((name, i) => [name, this.#row[i]!])) as CounterSnapshot
  }
}

/** Sums a counter over all threads. */
export class TotalCounters {
  readonly #cells: Float64Array

  constructor(memory: SharedArrayBuffer) {
    this.#cells = new Float64Array(memory)
  }

  get(counter: number): number {
    let total = 0
    for (let at = counter; at < this.#cells.length; at += COUNTER_NAMES.length) total += this.#cells[at]!
    return total
  }
}
