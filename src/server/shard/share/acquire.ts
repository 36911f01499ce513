// Acquires records of one share partition, and fills a slice table with their batches. A batch from which nothing is
// acquired is left out.
//
// Owner: the shard.

import type { Pieces } from '../../../base/memory/pieces.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { COUNTER } from '../../../base/observe/counters.ts'
import type { Acquisition } from '../../../groups/share/acquisition.ts'
import { trafficOf } from '../../../storage/shard-storage/routes.ts'
import { type AcquiredPart, failedPart, type Room } from '../../api/share/contract.ts'
import type { ShareGroupConfigs } from '../coordinators/group-settings.ts'
import type { ShardCore } from '../shard-core.ts'
import type { BatchCursor } from './batch-cursor.ts'
import { isCompacted, offsetsIn } from './batch-records.ts'
import { PlainBatches } from './plain-batches.ts'
import { recordFactsOf } from './record-facts.ts'
import { thinnedBatch } from './thinned-batch.ts'

const ROWS_MAX = 1024
/** A tick opens this many bytes of batches at most. A batch that is only passed over counts as a few. */
const TICK_BYTES = 1 << 20
const PASSED_BYTES = 256
/** A batch is thinned if no more than this share of it is acquired. A small one is not opened for that alone. */
const THINNED_SHARE = 1 / 2
const SMALL_BYTES = 2048
/** Walking over a batch's records costs about this share of reading its bytes. */
const WALKED_SHARE = 1 / 16

export interface AcquirerOptions
  extends Pick<
    ShardCore,
    'shardIndex' | 'clock' | 'time' | 'random' | 'keySeed' | 'arena' | 'crc32c' | 'tables' | 'counters' | 'routes'
  > {
  /** The memory for thinned batches. */
  pieces: Pieces
}

/** The acquirer uses this part of a share partition. */
export interface AcquireSource {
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
  readonly #plain = new PlainBatches((bytes) => {
    this.#leftBytes -= bytes
  })
  /** A producer that knew it could choose keys that crowd one place of the hash table. */
  #keySeed: number | null = null

  constructor(options: AcquirerOptions) {
    this.#options = options
  }

  beginTick(): void {
    this.#leftBytes = TICK_BYTES
  }

  /** Returns null if nothing was acquired. */
  acquire(acquisition: Acquisition, source: AcquireSource, room: Room): AcquiredPart | null {
    const { tables, shardIndex } = this.#options
    const { handle, cursor, settings, limit } = source
    const opens = settings.isOrderedByKey || settings.delayMsMax > 0 || cursor.hasGaps
    const rowsMax = Math.min(ROWS_MAX, room.rowsMax)
    if (!tables.begin(rowsMax)) return null
    for (let offset = acquisition.next(); offset >= 0 && offset < limit; offset = acquisition.next()) {
      if (tables.count >= rowsMax || this.#leftBytes <= 0) break
      if (!cursor.seek(offset, opens, settings.isReadCommitted)) break
      if (cursor.length === 0 || (settings.isReadCommitted && cursor.isAborted())) {
        acquisition.loseTo(Math.min(cursor.length === 0 ? cursor.lastOffset + 1 : cursor.firstOffset, limit))
        acquisition.skipTo(Math.min(cursor.lastOffset + 1, limit))
        this.#leftBytes -= PASSED_BYTES
        continue
      }
      if (cursor.lastOffset >= limit) {
        acquisition.loseTo(Math.min(cursor.firstOffset, limit))
        break
      }
      if (tables.byteLength + cursor.length > room.bytesMax && (tables.count > 0 || !room.isEmpty)) break
      const thinCount = (cursor.lastOffset + 1 - cursor.firstOffset) * THINNED_SHARE
      const mayThin =
        opens || (cursor.length > SMALL_BYTES && thinCount >= 1 && acquisition.expectedCount(cursor) <= thinCount)
      if (mayThin && !opens && !cursor.seek(offset, true, settings.isReadCommitted)) break
      const needsFacts = acquisition.needsFacts(cursor)
      if (needsFacts) this.#leftBytes -= cursor.length
      const facts = needsFacts ? this.#factsOf(source) : null
      const count = acquisition.take(cursor, facts, cursor.hasGaps ? this.#keptOf(source) : null)
      const isThin = mayThin && count <= thinCount
      if (count === 0) this.#leftBytes -= PASSED_BYTES
      else if (!isThin || !this.#addThinned(source, acquisition)) this.#addWhole(cursor)
    }
    tables.end()
    if (acquisition.count === 0) {
      const error = cursor.takeError()
      return error === ErrorCode.None ? null : failedPart(handle, error)
    }
    const { acquired, count: recordCount } = acquisition
    const { offset: tableOffset, count: rows, byteLength } = tables
    this.#count(handle, byteLength)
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

  #count(handle: number, bytes: number): void {
    const { counters, routes } = this.#options
    const route = routes.byHandle(handle)
    counters.add(COUNTER.consumedBytes, bytes)
    if (route !== undefined) trafficOf(route.topic).outBytes += bytes
  }

  /** The wall clock is read first, so that a pause between the two readings makes a record late and never early. */
  #factsOf({ handle, cursor, settings }: AcquireSource) {
    const { clock, time, random, keySeed } = this.#options
    const batch = this.#plain.of(handle, cursor.bytes())
    this.#keySeed ??= Atomics.compareExchange(keySeed, 0, 0, random.uint32() || 1) || Atomics.load(keySeed, 0)
    const wallMs = time.agreedMs()
    return recordFactsOf(batch, settings, clock.nowMs(), wallMs, this.#keySeed, time.skipped)
  }

  #keptOf({ handle, cursor }: AcquireSource): Set<number> | null {
    if (!isCompacted(cursor.bytes())) return null
    this.#leftBytes -= cursor.length
    return offsetsIn(this.#plain.of(handle, cursor.bytes()))
  }

  #addWhole(cursor: BatchCursor): void {
    const { tables, counters } = this.#options
    cursor.addTo(tables)
    counters.add(cursor.isInFile ? COUNTER.fetchedFileBytes : COUNTER.fetchedMemoryBytes, cursor.length)
  }

  /** Returns false if memory is short, or if the copy would be no smaller. */
  #addThinned({ handle, cursor }: AcquireSource, { acquired }: Acquisition): boolean {
    const { tables, pieces, arena, shardIndex, crc32c, counters } = this.#options
    const plain = this.#plain.of(handle, cursor.bytes())
    const thinned = thinnedBatch(plain, acquired, crc32c)
    this.#leftBytes -= plain.length * WALKED_SHARE + thinned.length
    const offset = thinned !== plain && thinned.length < cursor.length ? pieces.put(thinned) : -1
    if (offset < 0) return false
    tables.addMemory(shardIndex, offset, thinned.length, arena.blockOf(offset))
    arena.release(arena.blockOf(offset))
    counters.add(COUNTER.fetchedMemoryBytes, thinned.length)
    return true
  }
}
