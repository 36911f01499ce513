// A slice table says, in shared memory, where the bytes of a response lie. Each row points into an arena or a file, and
// has a hold that keeps those bytes in place. The shard that owns the partition writes the table, and the shard that
// owns the connection reads it. So a response crosses threads without a copy and without an object.
//
// Ownership: the holder of (table arena, table offset, row count) holds every row and the table itself, until it calls
// `releaseSlices` on any thread.
import { fromWords, highWord, lowWord } from '../lib/int64.ts'
import type { Arena, ArenaView } from './arena.ts'
import type { DescriptorHolds } from './descriptor-holds.ts'

/** `[MEMORY, arena, offset, length, block, 0]` or `[FILE, descriptor, positionLow, positionHigh, length, holder]`. */
export const SLICE_ROW_WORDS = 6
/**
 * A count and the aborted transactions may follow the rows: `[producerLow, producerHigh, firstOffsetLow,
 * firstOffsetHigh]`.
 */
export const ABORTED_ROW_WORDS = 4
export const SLICE_MEMORY = 1
export const SLICE_FILE = 2
const ROW_BYTES = SLICE_ROW_WORDS * 4
const ABORTED_ROW_BYTES = ABORTED_ROW_WORDS * 4

export function sliceLength(words: Int32Array, row: number): number {
  return words[row] === SLICE_MEMORY ? words[row + 3]! : words[row + 4]!
}

/** Reads the aborted transactions that follow a table of `count` rows. The table must have some. */
export function forEachAborted(
  { words }: ArenaView,
  tableOffset: number,
  count: number,
  onAborted: (producerId: number, firstOffset: number) => void,
): void {
  const start = (tableOffset >> 2) + count * SLICE_ROW_WORDS
  for (let i = 0, row = start + 1; i < words[start]!; i++, row += ABORTED_ROW_WORDS) {
    onAborted(fromWords(words[row]!, words[row + 1]!), fromWords(words[row + 2]!, words[row + 3]!))
  }
}

/** Releases the hold of every row, and then that of the table. */
export function releaseSlices(
  arenas: readonly ArenaView[],
  descriptors: DescriptorHolds,
  tableArena: number,
  tableOffset: number,
  count: number,
): void {
  const table = arenas[tableArena]!
  const words = table.words
  for (let i = 0, row = tableOffset >> 2; i < count; i++, row += SLICE_ROW_WORDS) {
    if (words[row] === SLICE_MEMORY) arenas[words[row + 1]!]!.release(words[row + 4]!)
    else descriptors.release(words[row + 5]!)
  }
  table.release(table.blockOf(tableOffset))
}

/** Writes tables back to back into blocks of the local arena. One table is open at a time: `begin`, its rows, `end`. */
export class SliceTables {
  readonly #arenas: readonly ArenaView[]
  readonly #descriptors: DescriptorHolds
  readonly #arena: Arena
  #block = -1
  #position = 0
  #end = 0
  #start = 0
  /** These members describe the open table, or else the last one. */
  offset = 0
  count = 0
  hasAborted = false
  byteLength = 0
  /** The log has more readable records after those of the table. */
  hasMore = false

  constructor(arena: Arena, arenas: readonly ArenaView[], descriptors: DescriptorHolds) {
    this.#arena = arena
    this.#arenas = arenas
    this.#descriptors = descriptors
  }

  /**
   * Opens a table of up to `rowsMax` rows and `abortedMax` transactions. Returns false if the arena has no block for it
   * now.
   */
  begin(rowsMax: number, abortedMax = 0): boolean {
    const bytes = rowsMax * ROW_BYTES + (abortedMax > 0 ? 4 + abortedMax * ABORTED_ROW_BYTES : 0)
    if (this.#position + bytes > this.#end && !this.#takeBlock(bytes)) return false
    this.#start = this.#position
    this.offset = this.#start
    this.count = 0
    this.hasAborted = false
    this.byteLength = 0
    this.hasMore = false
    return true
  }

  /** Adds bytes that this thread holds or borrows. Adjacent ranges in one block are merged into one row. */
  addMemory(arena: number, offset: number, length: number, block: number): void {
    const words = this.#arena.words
    const last = (this.#position >> 2) - SLICE_ROW_WORDS
    this.byteLength += length
    if (
      this.count > 0 &&
      words[last] === SLICE_MEMORY &&
      words[last + 1] === arena &&
      words[last + 4] === block &&
      words[last + 2]! + words[last + 3]! === offset
    ) {
      words[last + 3]! += length
      return
    }
    this.#arenas[arena]!.hold(block)
    const row = this.#nextRow()
    words[row] = SLICE_MEMORY
    words[row + 1] = arena
    words[row + 2] = offset
    words[row + 3] = length
    words[row + 4] = block
    words[row + 5] = 0
  }

  /** Adjacent ranges of one file are merged into one row. */
  addFile(descriptor: number, holder: number, position: number, length: number): void {
    const words = this.#arena.words
    const last = (this.#position >> 2) - SLICE_ROW_WORDS
    this.byteLength += length
    const isSameFile = this.count > 0 && words[last] === SLICE_FILE && words[last + 5] === holder
    if (isSameFile && fromWords(words[last + 2]!, words[last + 3]!) + words[last + 4]! === position) {
      words[last + 4]! += length
      return
    }
    this.#descriptors.hold(holder)
    const row = this.#nextRow()
    words[row] = SLICE_FILE
    words[row + 1] = descriptor
    words[row + 2] = lowWord(position)
    words[row + 3] = highWord(position)
    words[row + 4] = length
    words[row + 5] = holder
  }

  /** Adds an aborted transaction. No row may be added afterwards. */
  addAborted(producerId: number, firstOffset: number): void {
    const words = this.#arena.words
    const start = (this.offset >> 2) + this.count * SLICE_ROW_WORDS
    if (!this.hasAborted) {
      this.hasAborted = true
      this.#position += 4
      words[start] = 0
    }
    const row = this.#position >> 2
    this.#position += ABORTED_ROW_BYTES
    words[start]!++
    words[row] = lowWord(producerId)
    words[row + 1] = highWord(producerId)
    words[row + 2] = lowWord(firstOffset)
    words[row + 3] = highWord(firstOffset)
  }

  /** Closes the table: `offset`, `count` and `byteLength` say where it is. It is held until `releaseSlices`. */
  end(): void {
    if (this.count > 0) this.#arena.hold(this.#block)
  }

  #nextRow(): number {
    const row = this.#position >> 2
    this.#position += ROW_BYTES
    this.count++
    return row
  }

  #takeBlock(bytes: number): boolean {
    const offset = this.#arena.allocate(Math.max(bytes, this.#arena.blockBytes))
    if (offset < 0) return false
    if (this.#block >= 0) this.#arena.release(this.#block)
    else this.#arena.standingHolds++
    this.#block = this.#arena.blockOf(offset)
    this.#position = offset
    this.#end = offset + this.#arena.blockBytes
    return true
  }
}
