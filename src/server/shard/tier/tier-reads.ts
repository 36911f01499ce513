// Serves evicted offsets from the chunks of the node's cache. A miss returns nothing, and the chunk's arrival wakes the
// log's readers.
//
// Owner: the shard. A lease is one hold on a cached chunk, which keeps the chunk until its reader has had it.

import { type CallTier, type LoadedChunk, placeOf, UNREAD_MS_MAX } from '../../../services/tier/contract.ts'
import { BatchTable } from '../../../services/tier/format/batch-table.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { ABORTED_PER_RESPONSE_MAX } from '../../../storage/log/read/aborted-search.ts'
import type { ShardCore } from '../shard-core.ts'

/**
 * A lease lasts this long after a read within its chunk, and after one up to its end, which a full response may have
 * left out.
 */
const READING_MS = 5000
const READ_MS = 250
const SWEEP_MS = 50
const RETRY_MS = 500
const FAILING_MS_MAX = 30_000
const LOADS_PER_LOG_MAX = 16

export interface Lease extends LoadedChunk {
  readonly table: BatchTable
  readonly from: number
  readonly to: number
  untilMs: number
  /** A response has had its last batch, and ended at this offset. The fetch that follows ends the lease. */
  readTo: number
  /**
   * Its reader goes on in order, so the first read leases the next chunk. Otherwise each chunk would begin with an
   * empty response.
   */
  wantsNext: boolean
  isGone: boolean
}

interface Reading {
  readonly leases: Set<Lease>
  readonly loads: Map<number, Promise<Lease | null>>
  /** A load at one of these offsets goes on in order, so it reads ahead. */
  ends: readonly number[]
  failure: { readonly sinceMs: number; readonly message: string } | null
  usedMs: number
}

export interface TierReadsOptions extends Pick<ShardCore, 'clock' | 'holds' | 'tables' | 'wake' | 'onReadFailure'> {
  call: CallTier
}

export class TierReads {
  readonly #options: TierReadsOptions
  readonly #readings = new Map<PartitionLog, Reading>()
  #nextSweepMs = 0
  #isClosed = false

  constructor(options: TierReadsOptions) {
    this.#options = options
  }

  get problems(): string[] {
    return [...this.#readings].flatMap(([{ identity }, { failure }]) =>
      failure === null ? [] : `reading ${identity.topic}-${identity.partition}: ${failure.message}`,
    )
  }

  /** Returns true if it has written a table with the batches from `offset` on that end at or before `limit`. */
  read(log: PartitionLog, offset: number, limit: number, bytesMax: number, listsAborted: boolean): boolean {
    const { tables } = this.#options
    const lease = this.#find(log, offset)
    if (lease === null) {
      this.#load(log, offset)
      return false
    }
    const { table } = lease
    const first = table.rowAfter('endOffset', offset)
    let end = Math.min(table.rowAfter('endOffset', limit), Math.max(first + 1, table.rowBeyond(first, bytesMax)))
    if (end <= first) return false
    const overlapping = () =>
      listsAborted
        ? lease.aborted.filter(
            (each) => each.lastOffset >= offset && each.firstOffset < table.get(end - 1, 'endOffset'),
          )
        : []
    let aborted = overlapping()
    for (; aborted.length > ABORTED_PER_RESPONSE_MAX && end > first + 1; aborted = overlapping())
      end = (first + end) >> 1
    if (!tables.begin(2, aborted.length)) return false
    this.#add(log, lease, first, end, limit)
    // The response is filled from the next chunk, unless aborted transactions have to be listed.
    const next = end === table.count ? this.#after(log, lease) : undefined
    if (next !== undefined && aborted.length === 0 && !(listsAborted && next.aborted.length > 0)) {
      const from = next.table.rowAfter('endOffset', next.from)
      const to = Math.min(
        next.table.rowAfter('endOffset', limit),
        next.table.rowBeyond(from, bytesMax - tables.byteLength),
      )
      if (to > from && next.table.get(from, 'baseOffset') >= next.from) {
        this.#add(log, next, from, to, limit)
        lease.readTo = next.table.get(to - 1, 'endOffset')
      }
    }
    for (const { producerId, firstOffset } of aborted) tables.addAborted(producerId, firstOffset)
    tables.end()
    return true
  }

  /** Loads have failed for so long that readers are told. */
  hasFailed(log: PartitionLog): boolean {
    const failure = this.#readings.get(log)?.failure ?? null
    return failure !== null && this.#options.clock.nowMs() - failure.sinceMs > FAILING_MS_MAX
  }

  /**
   * A share partition reads by itself, and asks again when the lease is gone. Resolves to null if the chunk cannot be
   * had now.
   */
  async lease(log: PartitionLog, offset: number): Promise<Lease | null> {
    const lease = this.#find(log, offset) ?? (await this.#load(log, offset))
    if (lease !== null) lease.untilMs = this.#options.clock.nowMs() + READ_MS
    else if (this.hasFailed(log)) throw new Error(this.#readings.get(log)!.failure!.message)
    return lease
  }

  copy({ holder }: Lease, position: number, length: number): Promise<Uint8Array> {
    const { holds, call } = this.#options
    holds.hold(holder)
    return call('copy', holder, position, length).finally(() => holds.release(holder))
  }

  beginClose(): void {
    this.#isClosed = true
  }

  nextDeadlineMs(): number {
    return this.#readings.size === 0 ? Number.POSITIVE_INFINITY : this.#nextSweepMs
  }

  run(nowMs: number): void {
    if (nowMs < this.nextDeadlineMs()) return
    this.#nextSweepMs = nowMs + SWEEP_MS
    for (const [log, { leases, loads, usedMs }] of this.#readings) {
      for (const lease of leases) if (log.isClosed || lease.untilMs <= nowMs) this.#release(leases, lease)
      if (leases.size + loads.size === 0 && nowMs - usedMs > UNREAD_MS_MAX) this.#readings.delete(log)
    }
  }

  #find(log: PartitionLog, offset: number): Lease | null {
    const leases = this.#readings.get(log)?.leases
    for (const lease of leases ?? []) {
      if (offset >= lease.from && offset < lease.to) return lease
      if (offset >= lease.to && offset <= lease.readTo) this.#release(leases!, lease)
    }
    return null
  }

  /** Adds the batches from the row `first` up to the row `end` to the open table. */
  #add(log: PartitionLog, lease: Lease, first: number, end: number, limit: number): void {
    const { tables, clock } = this.#options
    const { table, wantsNext } = lease
    const position = table.get(first, 'position')
    tables.addFile(lease.descriptor, lease.holder, position, table.get(end - 1, 'endPosition') - position)
    tables.hasMore = table.get(end - 1, 'endOffset') < limit
    lease.readTo = end === table.count ? lease.to : -1
    lease.untilMs = clock.nowMs() + (end === table.count ? READ_MS : READING_MS)
    lease.wantsNext = false
    if (wantsNext && lease.to < log.localStartOffset && this.#after(log, lease) === undefined)
      this.#load(log, lease.to, true)
  }

  #after(log: PartitionLog, { to }: Lease): Lease | undefined {
    for (const lease of this.#readings.get(log)!.leases) if (lease.from === to) return lease
    return undefined
  }

  #load(log: PartitionLog, offset: number, isAhead = false): Promise<Lease | null> | null {
    if (!this.#readings.has(log))
      this.#readings.set(log, { leases: new Set(), loads: new Map(), ends: [], failure: null, usedMs: 0 })
    const reading = this.#readings.get(log)!
    const { loads } = reading
    if (!loads.has(offset) && loads.size < LOADS_PER_LOG_MAX)
      loads.set(offset, this.#download(log, offset, reading, isAhead))
    return loads.get(offset) ?? null
  }

  async #download(log: PartitionLog, from: number, reading: Reading, isAhead: boolean): Promise<Lease | null> {
    const { call, clock, onReadFailure, wake } = this.#options
    const sinceMs = reading.failure?.sinceMs ?? clock.nowMs()
    try {
      const place = placeOf(log)
      const evicted = { from, to: log.localStartOffset }
      const isInOrder = reading.ends.includes(from)
      const chunk = await (isAhead ? call('nextChunk', place, evicted) : call('chunk', place, evicted, isInOrder))
      if (chunk === null) return null
      const table = new BatchTable(chunk.batches)
      const lease = {
        ...chunk,
        table,
        from,
        to: table.get(table.count - 1, 'endOffset'),
        untilMs: clock.nowMs() + UNREAD_MS_MAX,
        readTo: -1,
        wantsNext: isInOrder,
        isGone: false,
      }
      reading.leases.add(lease)
      reading.ends = [...reading.ends.slice(-LOADS_PER_LOG_MAX), lease.to]
      reading.failure = null
      return lease
    } catch (error) {
      if (isAhead || this.#isClosed || log.isClosed || from < log.logStartOffset) return null
      if (reading.failure === null) onReadFailure(error as Error)
      reading.failure = { sinceMs, message: (error as Error).message }
      await clock.sleep(RETRY_MS)
      return null
    } finally {
      reading.loads.delete(from)
      reading.usedMs = clock.nowMs()
      if (!this.#isClosed) {
        log.waits.wakeReaders()
        wake()
      }
    }
  }

  #release(leases: Set<Lease>, lease: Lease): void {
    leases.delete(lease)
    lease.isGone = true
    this.#options.holds.release(lease.holder)
  }
}
