// What each thread has done, in shared memory, so that any thread can read it without asking: one row of doubles a
// thread, the control thread's last.
//
// One writer a row. Readers see each number whole (an aligned 8-byte store), but not all as of one moment.

export const COUNTER_NAMES = [
  'ticks',
  /** Those that the acceptor gave to this shard and that are here no more, less those that came from other shards. */
  'connectionsEnded',
  /** How many there are now. */
  'openConnections',
  /** To other shards: see net/moves.ts. */
  'connectionsMoved',
  'frames',
  'receivedBytes',
  'sentBytes',
  'appendedBatches',
  'appendedRecords',
  'appendedBytes',
  'fetchedMemoryBytes',
  'fetchedFileBytes',
  /** Of replicas that replication is held back for. */
  'throttledSentBytes',
  'throttledReceivedBytes',
  'sendfileBytes',
  /** Answers that had to wait for a disk, and what was read for consumers that are behind. */
  'coldReads',
  'coldReadBytes',
  /** Copied before they were a whole frame, to where its rest has room; and answers that the socket did not take at once. */
  'movedInputBytes',
  'copiedOutputBytes',
  'peerProduces',
  'peerFetches',
  /** Appended here for other shards' connections; and of these, what lies where that shard received it. */
  'peerAppendedBytes',
  'peerBorrowedBytes',
  'journalGroups',
  'journalBytes',
  /** How long the journal's files are now, together. */
  'journalSizeBytes',
  'drainedBytes',
  /** Written to segments past the page cache. */
  'uncachedBytes',
  /** Written straight to segments; and syncs of those whose topics are durable. */
  'directBytes',
  'streamSyncs',
  'carriedBatches',
  'carriedBytes',
  'checkpoints',
  'checkpointBases',
  'checkpointBytes',
  /** Segments that retention deleted, and their bytes. */
  'retentionSegments',
  'retentionBytes',
  /** Deleted, or compacted away, before the groups had read it that it was kept for. */
  'unreadBytes',
  /** Of sealed segments, read again to see whether they are as they were written; and segments that were not. */
  'scrubbedBytes',
  'damagedSegments',
  'repairedSegments',
  /** Passes of compaction, and what they read and wrote. */
  'cleanedLogs',
  'cleanerReadBytes',
  'cleanerWrittenBytes',
  /** Requests that shards handed on to this thread: all that the control thread is given of what clients send. */
  'controlRequestBytes',
] as const

export type CounterName = (typeof COUNTER_NAMES)[number]
export type CounterSnapshot = Record<CounterName, number>

/** A counter's place in its row: what hot code adds by, since a look-up by name costs more than the addition. */
export const COUNTER = Object.fromEntries(COUNTER_NAMES.map((name, i) => [name, i])) as Readonly<
  Record<CounterName, number>
>

export function createCountersMemory(threads: number): SharedArrayBuffer {
  return new SharedArrayBuffer(threads * COUNTER_NAMES.length * 8)
}

export class Counters {
  readonly #row: Float64Array

  constructor(memory: SharedArrayBuffer, thread: number) {
    this.#row = new Float64Array(memory, thread * COUNTER_NAMES.length * 8, COUNTER_NAMES.length)
  }

  add(counter: number, amount: number): void {
    this.#row[counter]! += amount
  }

  set(counter: number, value: number): void {
    this.#row[counter] = value
  }

  get(counter: number): number {
    return this.#row[counter]!
  }

  snapshot(): CounterSnapshot {
    return Object.fromEntries(COUNTER_NAMES.map((name, i) => [name, this.#row[i]!])) as CounterSnapshot
  }
}

/** What all threads have counted together. */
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
