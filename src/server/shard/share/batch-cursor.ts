// Finds a log's batches for one share partition, without waiting: in the tail, or in the runs that have been read from
// its files. What it lacks it reads in the background, and then calls back.
//
// Owner: the shard. The cursor describes the batch that `seek` has found, until the next await.

import type { ArenaView } from '../../../base/memory/arena.ts'
import type { SliceTables } from '../../../base/memory/slices.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { batchAttributes, batchProducerId, CONTROL, TRANSACTIONAL } from '../../../base/wire/record-batch.ts'
import type { AppendedBatch } from '../../../storage/log/appended-batch.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { AbortedSearch } from '../../../storage/log/read/aborted-search.ts'
import type { StableRead } from '../../../storage/log/read/commit-limit.ts'
import type { FileRuns, Run, RunHeader } from './file-runs.ts'

/** Each `seek` may look at all of a partition's runs. */
const RUNS_MAX = 128

export interface BatchCursorOptions {
  arenas: readonly ArenaView[]
  runs: FileRuns
  aborted: AbortedSearch
  /** Logs a failed read, and returns its error for the client. */
  errorOf: (failure: Error, log: PartitionLog, offset: number) => number
}

export class BatchCursor {
  readonly #options: BatchCursorOptions
  readonly #log: PartitionLog
  readonly #onRead: (hasProgress: boolean) => void
  readonly #runs = new Set<Run>()
  /** The aborted transactions from an offset on. Those below the last stable offset never change. */
  #stable: (StableRead & { readonly from: number }) | null = null
  #isReading = false
  /** The end of the run that was read last, which may be forgotten already. */
  #readEnd = -1
  #error: number = ErrorCode.None
  #isClosed = false
  #inMemory: AppendedBatch<unknown> | null = null
  #run: Run | undefined
  #header: RunHeader | undefined
  /** The last `seek` has failed, and a read is in flight. */
  isWaiting = false
  firstOffset = 0
  lastOffset = 0
  /** It is 0 for offsets that compaction has removed. */
  length = 0

  constructor(log: PartitionLog, options: BatchCursorOptions, onRead: (hasProgress: boolean) => void) {
    this.#log = log
    this.#options = options
    this.#onRead = onRead
  }

  get isInFile(): boolean {
    return this.#inMemory === null
  }

  get hasGaps(): boolean {
    return this.#log.hasGaps
  }

  /** Returns the error of a failed read once. */
  takeError(): number {
    const error = this.#error
    this.#error = ErrorCode.None
    return error
  }

  /** Finds the first batch that ends at or after `offset`, which is committed. Returns false if that needs a read. */
  seek(offset: number, needsBytes: boolean, needsAborted: boolean): boolean {
    const { tail } = this.#log
    const index = tail === null ? -1 : tail.indexOf(offset)
    this.#inMemory = index < 0 ? null : tail!.at(index)
    this.isWaiting =
      (needsAborted && offset >= this.#log.localStartOffset && !this.#findAborted(offset)) ||
      (this.#inMemory === null && !this.#seekFile(offset, needsBytes))
    if (this.#inMemory !== null) {
      this.firstOffset = this.#inMemory.baseOffset
      this.lastOffset = this.#inMemory.nextOffset - 1
      this.length = this.#inMemory.length
    }
    return !this.isWaiting
  }

  /** `seek` must have had `needsAborted`. A marker is not aborted. */
  isAborted(): boolean {
    const evicted = this.#inMemory === null ? this.#run!.aborted : undefined
    const found = evicted ?? (this.#log.transactions === null ? [] : this.#stable!.found)
    if (found.length === 0) return false
    const batch = this.#inMemory
    const view = batch && this.#options.arenas[batch.arena]!.view
    const attributes = view === null ? this.#header!.attributes : batchAttributes(view, batch!.offset)
    if ((attributes & (TRANSACTIONAL | CONTROL)) !== TRANSACTIONAL) return false
    const id = view === null ? this.#header!.producerId : batchProducerId(view, batch!.offset)
    return found.some(
      ({ producerId, firstOffset, lastOffset }) =>
        producerId === id && firstOffset <= this.lastOffset && lastOffset >= this.firstOffset,
    )
  }

  /** `seek` must have had `needsBytes`. */
  bytes(): Uint8Array {
    const batch = this.#inMemory
    if (batch === null) return bytesIn(this.#run!, this.#header!)
    return this.#options.arenas[batch.arena]!.bytes.subarray(batch.offset, batch.offset + batch.length)
  }

  addTo(tables: SliceTables): void {
    const batch = this.#inMemory
    if (batch !== null) tables.addMemory(batch.arena, batch.offset, batch.length, batch.block)
    else this.#options.runs.send(this.#run!, this.#header!, tables)
  }

  /** Estimates the bytes from `offset` up to `limit`, and stops counting at `bytesMax`. */
  bytesFrom(offset: number, limit: number, bytesMax: number): number {
    const log = this.#log
    const { tail } = log
    if (offset < log.localStartOffset) return bytesMax
    let bytes = 0
    if (offset < log.drainedOffset) {
      const segment = log.segmentOf(offset)
      if (segment !== log.active) return bytesMax
      bytes = segment.drainedBytes - (segment.offsetIndex?.floorPosition(offset - segment.baseOffset) ?? 0)
    }
    for (let i = Math.max(0, tail?.indexOf(offset) ?? 0); tail !== null && i < tail.count && bytes < bytesMax; i++) {
      if (tail.at(i).nextOffset <= limit) bytes += tail.at(i).length
    }
    return bytes
  }

  /**
   * Resolves to a copy of the first batch that ends at or after `offset`, or to null if the log has none. Rejects if it
   * cannot be read now.
   */
  async copyOf(offset: number): Promise<Uint8Array | null> {
    const log = this.#log
    for (let from = Math.max(offset, log.logStartOffset); from < log.endOffset;) {
      if (this.#isClosed || log.isClosed) throw new Error('the share partition is closed')
      if (from >= log.drainedOffset) {
        const { arena, offset, length } = log.tail!.at(log.tail!.indexOf(from))
        return this.#options.arenas[arena]!.bytes.slice(offset, offset + length)
      }
      const run = this.#runOf(from, true) ?? (await this.#readRun(from, true))
      if (run === null) throw new Error('too many segment files are in use')
      if (run.headers.length > 0) return bytesIn(run, headerOf(run, from)!).slice()
      from = Math.max(run.to, from + 1)
    }
    return null
  }

  close(): void {
    this.#isClosed = true
    this.forgetBefore(Number.POSITIVE_INFINITY)
  }

  forgetBefore(offset: number): void {
    for (const run of this.#runs) if (run.to <= offset) this.#options.runs.forget(run)
    if (this.#run !== undefined && !this.#runs.has(this.#run)) this.#run = undefined
  }

  #seekFile(offset: number, needsBytes: boolean): boolean {
    const { runs } = this.#options
    const run = this.#runOf(offset, needsBytes)
    if (run === undefined || !runs.maySend(run, offset < this.#log.localStartOffset)) {
      if (run !== undefined) runs.forget(run)
      this.#read(offset, () => this.#readRun(offset, needsBytes))
      return false
    }
    const header = headerOf(run, offset)
    this.#run = run
    this.#header = header
    this.firstOffset = header?.baseOffset ?? offset
    this.lastOffset = header?.lastOffset ?? run.to - 1
    this.length = header?.length ?? 0
    if (!run.isFollowed && !this.#isReading) {
      run.isFollowed = true
      const isWanted = run.to < this.#log.drainedOffset && this.#runOf(run.to, needsBytes) === undefined
      if (isWanted) this.#read(run.to, () => this.#readRun(run.to, needsBytes))
    }
    return true
  }

  #runOf(offset: number, needsBytes: boolean): Run | undefined {
    for (const run of this.#runs) {
      const hasEnough = !needsBytes || run.bytes !== null || run.headers.length === 0
      if (offset >= run.from && offset < run.to && hasEnough && !run.segment.isGone) return run
    }
    return undefined
  }

  async #readRun(offset: number, withBytes: boolean): Promise<Run | null> {
    const { runs } = this.#options
    // Delayed records come due anywhere in the log. Only the first read, and a reader that goes on where a run has
    // ended, get a long one.
    const isLone = withBytes && ![...this.#runs].some(({ from, to }) => offset >= to && offset < 2 * to - from)
    const goesOn = this.#readEnd === offset || this.#readEnd === -1
    const run = await runs.read(this.#log, offset, withBytes, isLone && !goesOn)
    this.#readEnd = run?.to ?? -1
    if (run === null || this.#isClosed) return run
    if (this.#runs.size >= RUNS_MAX) runs.forget(this.#runs.values().next().value!)
    runs.keep(run, this.#runs)
    return run
  }

  #findAborted(offset: number): boolean {
    const { aborted } = this.#options
    const stable = this.#stable
    if (this.#log.transactions === null || (stable !== null && offset >= stable.from && offset < stable.limit))
      return true
    const keep = ({ limit, found }: StableRead) => {
      this.#stable = { from: offset, limit, found }
      return this.#stable
    }
    const isFound = aborted.run(this.#log, offset)
    if (isFound) keep(aborted)
    else this.#read(offset, () => aborted.load(this.#log, offset).then(keep))
    return isFound
  }

  /** One read is in flight. A failure counts only if a `seek` waits for it, since a read ahead may never be needed. */
  #read(offset: number, read: () => Promise<object | null>): void {
    if (this.#isReading) return
    this.#isReading = true
    read()
      .catch((failure: Error) => {
        if (this.isWaiting && !this.#isClosed) this.#error = this.#options.errorOf(failure, this.#log, offset)
        return null
      })
      .then((result) => {
        this.#isReading = false
        this.isWaiting = false
        this.#onRead(result !== null)
      })
  }
}

/** Returns the run's first batch that ends at or after `offset`. */
function headerOf({ headers }: Run, offset: number): RunHeader | undefined {
  let low = 0
  let high = headers.length - 1
  while (low < high) {
    const middle = (low + high) >>> 1
    if (headers[middle]!.lastOffset >= offset) high = middle
    else low = middle + 1
  }
  return headers[low]
}

function bytesIn({ headers, bytes }: Run, { position, length }: RunHeader): Uint8Array {
  const at = position - headers[0]!.position
  return bytes!.subarray(at, at + length)
}
