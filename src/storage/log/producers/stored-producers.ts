// The producers of a checkpoint row, which are encoded when the row is taken. Pure. Little-endian:
//
//   entry   0  i64  id                    then for each batch   0  i32  base sequence    8  i64  base offset
//           8  i32  epoch                                       4  i32  last sequence   16  i64  largest timestamp
//          12  u32  batches
//          16  i64  time of its last write
//
// If producers have owners, or some are forgotten, two entries with the id -2 come first. In place of its batches the
// first has these, padded to a whole number of batches:
//
//   u32 numbers of the forgotten ranges, u32 owners, each number as an f64, each later entry's owner as a u16
//
// The second is empty. A reader that takes both for a producer replaces the first with the second, which has expired.
import { getInt64Little, setInt64Little, TWO_32 } from '../../../base/lib/int64.ts'
import { CELL_NUMBERS, CELL_WORDS, LAST_WORD } from './id-table.ts'
import { NO_OWNER } from './producer-shares.ts'
import { ProducerState } from './producer-state.ts'
import {
  BASE_OFFSET,
  BASE_SEQUENCE,
  BATCHES_RECOGNISED,
  COUNT_MASK,
  COUNT_SHIFT,
  EPOCH,
  LAST_SEQUENCE,
  LAST_WRITE_MS,
  MAX_TIMESTAMP,
  NEWEST,
  NEXT,
  OWNER_MASK,
  type ProducerTable,
  STATE,
} from './producer-table.ts'

const ENTRY_BYTES = 24
const BATCH_BYTES = 24
/** An entry has as many words as a batch. */
const WORDS = ENTRY_BYTES / 4
const HIGH_WORD_MAX = 0x7fffffff
const EXTRAS_ID = -2
const EXTRAS_ENTRIES = 2
const FORGOTTEN_AT = ENTRY_BYTES + 8
const OWNER_BYTES = 2

export interface StoredProducers {
  readonly entryCount: number
  readonly bytes: Uint8Array
}

/**
 * Encodes the state without the batches from `endOffset` on. A producer that is left with none keeps its epoch, because
 * older epochs stay fenced whatever is lost.
 */
export function storeProducers({ table, forgotten }: ProducerState, endOffset: number): StoredProducers {
  const ownerCount = hasOwners(table) ? table.size : 0
  const ownersAt = FORGOTTEN_AT + forgotten.byteLength
  const hasExtras = ownerCount > 0 || forgotten.length > 0
  const extrasBatchCount = Math.ceil((ownersAt + ownerCount * OWNER_BYTES - ENTRY_BYTES) / BATCH_BYTES)
  const extrasBytes = hasExtras ? EXTRAS_ENTRIES * ENTRY_BYTES + extrasBatchCount * BATCH_BYTES : 0
  const buffer = new ArrayBuffer(extrasBytes + table.usedCellCount * ENTRY_BYTES)
  if (hasExtras) {
    const view = new DataView(buffer)
    encodeExtrasEntry(view, 0, extrasBatchCount)
    view.setUint32(ENTRY_BYTES, forgotten.length, true)
    view.setUint32(ENTRY_BYTES + 4, ownerCount, true)
    new Float64Array(buffer, FORGOTTEN_AT, forgotten.length).set(forgotten)
    encodeExtrasEntry(view, extrasBytes - ENTRY_BYTES, 0)
  }
  const owners = new Uint16Array(buffer, hasExtras ? ownersAt : 0, ownerCount)
  const wordCount = encodeEntries(table, endOffset, new Int32Array(buffer, extrasBytes), owners)
  const bytes = new Uint8Array(buffer, 0, extrasBytes + 4 * wordCount)
  return { entryCount: table.size + (hasExtras ? EXTRAS_ENTRIES : 0), bytes }
}

function hasOwners({ words, cellCount }: ProducerTable): boolean {
  for (let at = 0; at < cellCount * CELL_WORDS; at += CELL_WORDS) {
    if (words[at + LAST_WORD]! < 0 && (words[at + STATE]! & OWNER_MASK) !== NO_OWNER) return true
  }
  return false
}

function encodeExtrasEntry(view: DataView, at: number, batchCount: number): void {
  setInt64Little(view, at, EXTRAS_ID)
  view.setInt32(at + 8, -1, true)
  view.setUint32(at + 12, batchCount, true)
}

/** Returns the number of words written. Ids and timestamps are a client's, and are capped as `setInt64` does it. */
function encodeEntries(table: ProducerTable, endOffset: number, into: Int32Array, owners: Uint16Array): number {
  const { numbers, words, cellCount } = table
  let at = 0
  for (let cell = 0, position = 0; cell < cellCount; cell++) {
    if (words[cell * CELL_WORDS + LAST_WORD]! >= 0) continue
    const state = words[cell * CELL_WORDS + STATE]!
    if (position < owners.length) owners[position++] = state & OWNER_MASK
    let batch = words[cell * CELL_WORDS + NEWEST]!
    let count = (state & COUNT_MASK) >> COUNT_SHIFT
    if (numbers[batch * CELL_NUMBERS + BASE_OFFSET]! >= endOffset) count = table.batchCountBefore(cell, endOffset)
    const id = numbers[cell * CELL_NUMBERS]!
    const lastWriteMs = numbers[cell * CELL_NUMBERS + LAST_WRITE_MS]!
    into[at] = id
    into[at + 1] = Math.min(Math.floor(id / TWO_32), HIGH_WORD_MAX)
    into[at + 2] = words[cell * CELL_WORDS + EPOCH]!
    into[at + 3] = Math.min(count, BATCHES_RECOGNISED)
    into[at + 4] = lastWriteMs
    into[at + 5] = Math.floor(lastWriteMs / TWO_32)
    at += WORDS
    for (; count > 0; count--) {
      batch = words[batch * CELL_WORDS + NEXT]!
      if (count > BATCHES_RECOGNISED) continue
      const baseOffset = numbers[batch * CELL_NUMBERS + BASE_OFFSET]!
      const maxTimestamp = numbers[batch * CELL_NUMBERS + MAX_TIMESTAMP]!
      into[at] = words[batch * CELL_WORDS + BASE_SEQUENCE]!
      into[at + 1] = words[batch * CELL_WORDS + LAST_SEQUENCE]!
      into[at + 2] = baseOffset
      into[at + 3] = Math.floor(baseOffset / TWO_32)
      into[at + 4] = maxTimestamp
      into[at + 5] = Math.min(Math.floor(maxTimestamp / TWO_32), HIGH_WORD_MAX)
      at += WORDS
    }
  }
  return at
}

/** Finds `entryCount` entries from `start` on, without copying them. Returns null if they do not end before `end`. */
export function storedProducersAt(
  view: DataView,
  start: number,
  end: number,
  entryCount: number,
): StoredProducers | null {
  let at = start
  for (let i = 0; i < entryCount; i++) {
    if (at + ENTRY_BYTES > end) return null
    at = entryEndOf(view, at)
  }
  return at > end ? null : { entryCount, bytes: new Uint8Array(view.buffer, view.byteOffset + start, at - start) }
}

function entryEndOf(view: DataView, at: number): number {
  return at + ENTRY_BYTES + view.getUint32(at + 12, true) * BATCH_BYTES
}

export function restoreProducers({ entryCount, bytes }: StoredProducers): ProducerState {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  const state = new ProducerState()
  const { table } = state
  const hasExtras = entryCount > 0 && getInt64Little(view, 0) === EXTRAS_ID && view.getUint32(12, true) > 0
  if (hasExtras) {
    const length = view.getUint32(ENTRY_BYTES, true)
    state.forgotten = Float64Array.from({ length }, (_, i) => view.getFloat64(FORGOTTEN_AT + 8 * i, true))
  }
  const ownerCount = hasExtras ? view.getUint32(ENTRY_BYTES + 4, true) : 0
  const ownersAt = FORGOTTEN_AT + state.forgotten.byteLength
  const start = hasExtras ? entryEndOf(view, 0) + ENTRY_BYTES : 0

  table.reserve(entryCount, (bytes.length - start) / BATCH_BYTES)
  for (let at = start, position = 0; at < bytes.length; at = entryEndOf(view, at), position++) {
    if (getInt64Little(view, at) === EXTRAS_ID) continue
    const producer = decodeProducer(view, at, table)
    if (position < ownerCount) table.setOwner(producer, view.getUint16(ownersAt + position * OWNER_BYTES, true))
  }
  return state
}

function decodeProducer(view: DataView, start: number, table: ProducerTable): number {
  const producer = table.add(getInt64Little(view, start))
  table.beginEpoch(producer, view.getInt32(start + 8, true))
  table.setLastWriteMs(producer, getInt64Little(view, start + 16))
  for (let at = start + ENTRY_BYTES; at < entryEndOf(view, start); at += BATCH_BYTES) {
    const baseOffset = getInt64Little(view, at + 8)
    const maxTimestamp = getInt64Little(view, at + 16)
    table.addBatch(producer, view.getInt32(at, true), view.getInt32(at + 4, true), baseOffset, maxTimestamp, 0)
  }
  return producer
}
