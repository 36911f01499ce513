// Acquires records of one share partition, and fills a slice table with their batches. A batch from which nothing is acquired is left out.
//
// Owner: the shard.
import { type AcquiredPart, failedPart, type Room } from '../../api/share/contract.ts'
import type { Crc32c } from '../../lib/crc32c.ts'
import type { Clock } from '../../lib/env.ts'
import type { Arena } from '../../memory/arena.ts'
import type { Pieces } from '../../memory/pieces.ts'
import type { SliceTables } from '../../memory/slices.ts'
import { ErrorCode } from '../../model/error-codes.ts'
import { COUNTER, type Counters } from '../../observe/counters.ts'
import type { Acquisition } from '../../share/acquisition.ts'
import type { ShareGroupConfigs } from '../coordinators/group-settings.ts'
import type { BatchCursor } from './batch-cursor.ts'
import { recordFactsOf } from './record-facts.ts'
import { thinnedBatch } from './thinned-batch.ts'

const ROWS_MAX = 1024
/** A tick opens this many bytes of batches at most. A batch that is only passed over counts as a few. */
const TICK_BYTES = 1 << 20
const PASSED_BYTES = 256
/** An opened batch is thinned if less than this share of it is acquired. */
const THINNED_SHARE = 1 / 4

export interface AcquirerOptions {
  shardIndex: number
  arena: Arena
  tables: SliceTables
  /** The memory for thinned batches. */
  pieces: Pieces
  crc32c: Crc32c
  clock: Clock
  counters: Counters
}

/** The acquirer uses this part of a share partition. */
export interface Source {
  readonly handle: number
  readonly cursor: BatchCursor
  readonly settings: ShareGroupConfigs
  /** Nothing from this offset on is acquired. */
  readonly limit: number
}

export class Acquirer {
  readonly #options: AcquirerOptions
  /** The rest of this tick's budget. */
  #leftBytes = TICK_BYTES

  constructor(options: AcquirerOptions) {
    this.#options = options
  }

  beginTick(): void {
    this.#leftBytes = TICK_BYTES
  }

  /** Returns null if nothing was acquired. */
  acquire(acquisition: Acquisition, source: Source, room: Room): AcquiredPart | null {
    const { tables, shardIndex } = this.#options
    const { handle, cursor, settings, limit } = source
    const opens = settings.isOrderedByKey || settings.delayMsMax > 0
    const rowsMax = Math.min(ROWS_MAX, room.rowsMax)
    if (!tables.begin(rowsMax)) return null
    for (let offset = acquisition.next(); offset >= 0 && offset < limit; offset = acquisition.next()) {
      if (tables.count >= rowsMax || this.#leftBytes <= 0) break
      if (!cursor.seek(offset, opens, settings.isReadCommitted)) break
      if (cursor.length === 0 || (settings.isReadCommitted && cursor.isAborted())) {
        acquisition.skipTo(Math.min(cursor.lastOffset + 1, limit))
        this.#leftBytes -= PASSED_BYTES
        continue
      }
      if (cursor.lastOffset >= limit) {
        acquisition.skipTo(Math.min(cursor.firstOffset, limit))
        break
      }
      if (tables.byteLength + cursor.length > room.bytesMax && (tables.count > 0 || !room.isEmpty)) break
      const needsFacts = acquisition.needsFacts(cursor)
      if (needsFacts) this.#leftBytes -= cursor.length
      const facts = needsFacts ? this.#factsOf(cursor, settings) : null
      const count = acquisition.take(cursor, facts)
      const isThin = opens && count < (cursor.lastOffset + 1 - cursor.firstOffset) * THINNED_SHARE
      if (count === 0) this.#leftBytes -= PASSED_BYTES
      else if (!isThin || !this.#addThinned(cursor, acquisition)) this.#addWhole(cursor)
    }
    tables.end()
    if (acquisition.count === 0) {
      const error = cursor.takeError()
      return error === ErrorCode.None ? null : failedPart(handle, error)
    }
    const { acquired, count: recordCount } = acquisition
    const { offset: tableOffset, count: rows, byteLength } = tables
    return {
      handle,
      error: ErrorCode.None,
      acquired,
      recordCount,
      tableArena: shardIndex,
      tableOffset,
      rows,
      byteLength,
    }
  }

  /** The wall clock is read first, so that a pause between the two readings makes a record late and never early. */
  #factsOf(cursor: BatchCursor, settings: ShareGroupConfigs) {
    const { clock } = this.#options
    const wallMs = clock.wallMs()
    return recordFactsOf(cursor.bytes(), settings, clock.nowMs(), wallMs)
  }

  #addWhole(cursor: BatchCursor): void {
    const { tables, counters } = this.#options
    cursor.addTo(tables)
    counters.add(cursor.isInFile ? COUNTER.fetchedFileBytes : COUNTER.fetchedMemoryBytes, cursor.length)
  }

  /** Returns false if memory is short, or if the copy would be no smaller. */
  #addThinned(cursor: BatchCursor, { acquired }: Acquisition): boolean {
    const { tables, pieces, arena, shardIndex, crc32c, counters } = this.#options
    this.#leftBytes -= cursor.length
    const thinned = thinnedBatch(cursor.bytes(), acquired, crc32c)
    const offset = thinned.length < cursor.length ? pieces.put(thinned) : -1
    if (offset < 0) return false
    tables.addMemory(shardIndex, offset, thinned.length, arena.blockOf(offset))
    arena.release(arena.blockOf(offset))
    counters.add(COUNTER.fetchedMemoryBytes, thinned.length)
    return true
  }
}
