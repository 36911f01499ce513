// A hash table of producer ids in one buffer, outside the heap. It is copied with one move of memory, and the garbage
// collector never visits its entries.
//
// Pure. The buffer consists of cells of 32 bytes, each with two numbers and four words. An entry is a cell that is
// found by its first number. A subclass may add further cells for its entries. Freed cells are used again, and
// the owner builds a new table when most are free.
//
// Invariant: the last word of a cell is negative exactly if the cell is an entry.
import { TWO_32 } from '../../../base/lib/int64.ts'
import { KIB } from '../../../base/lib/units.ts'

export const CELL_NUMBERS = 4
export const CELL_WORDS = 8
export const NO_CELL = -1

export const LAST_WORD = CELL_WORDS - 1
/** So few cells are searched one by one, which saves most partitions an index. */
const UNINDEXED_CELLS_MAX = 16
/** A larger copy is in shared memory, which passes from thread to thread without being copied again. */
const CLONED_BYTES_MAX = 64 * KIB
/** A free cell has the next free one in this word. */
const NEXT_FREE = 4

export interface IdTableCopy {
  readonly numbers: Float64Array
  readonly index: Int32Array | null
  readonly size: number
  readonly firstFree: number
  readonly freeCount: number
}

export class IdTable {
  /** These two are views of the same buffer, and are replaced when a cell is added. */
  numbers: Float64Array
  words: Int32Array
  cellCount: number
  /** The number of entries. */
  size: number
  /** It has open addressing, and is at most half full. A slot has its entry's cell + 1, or 0. */
  #index: Int32Array | null
  #firstFree: number
  #freeCount: number

  /** Takes over the memory of a copy, which no other table may get, or begins empty. */
  constructor(copy?: IdTableCopy) {
    this.numbers = copy?.numbers ?? new Float64Array(2 * CELL_NUMBERS)
    this.words = new Int32Array(this.numbers.buffer)
    this.cellCount = (copy?.numbers.length ?? 0) / CELL_NUMBERS
    this.size = copy?.size ?? 0
    this.#index = copy?.index ?? null
    this.#firstFree = copy?.firstFree ?? NO_CELL
    this.#freeCount = copy?.freeCount ?? 0
  }

  copy(): IdTableCopy {
    return {
      numbers: new Float64Array(copyOf(this.words.subarray(0, this.cellCount * CELL_WORDS))),
      index: this.#index && new Int32Array(copyOf(this.#index)),
      size: this.size,
      firstFree: this.#firstFree,
      freeCount: this.#freeCount,
    }
  }

  get usedCellCount(): number {
    return this.cellCount - this.#freeCount
  }

  get isMostlyFree(): boolean {
    return 2 * this.#freeCount > this.cellCount
  }

  isEntry(cell: number): boolean {
    return this.words[cell * CELL_WORDS + LAST_WORD]! < 0
  }

  idOf(entry: number): number {
    return this.numbers[entry * CELL_NUMBERS]!
  }

  /** Returns the id's entry, or NO_CELL. */
  find(id: number): number {
    const { numbers } = this
    const index = this.#index
    if (index === null) {
      for (let cell = 0; cell < this.cellCount; cell++) {
        if (numbers[cell * CELL_NUMBERS] === id && this.isEntry(cell)) return cell
      }
      return NO_CELL
    }
    const mask = index.length - 1
    for (let slot = slotOf(id, mask); ; slot = (slot + 1) & mask) {
      const entry = index[slot]! - 1
      if (entry === NO_CELL || numbers[entry * CELL_NUMBERS] === id) return entry
    }
  }

  /** Adds an entry for an id that has none. Its other fields are 0. */
  add(id: number): number {
    const entry = this.addCell()
    for (let word = 0; word < LAST_WORD; word++) this.words[entry * CELL_WORDS + word] = 0
    this.numbers[entry * CELL_NUMBERS] = id
    this.words[entry * CELL_WORDS + LAST_WORD] = -1
    this.size++
    if (this.#index !== null && 2 * this.size <= this.#index.length) this.#enter(entry)
    else if (this.cellCount > UNINDEXED_CELLS_MAX) this.#reindex(this.size)
    return entry
  }

  remove(entry: number): void {
    if (this.#index !== null) this.#unindex(entry)
    this.freeCell(entry)
    this.size--
  }

  /** Makes room at once for a known number of entries and cells, which saves the steps of growth. */
  reserve(size: number, cellCount: number): void {
    if (cellCount * CELL_NUMBERS > this.numbers.length) this.#resize(cellCount)
    if (cellCount > UNINDEXED_CELLS_MAX) this.#reindex(size)
  }

  protected addCell(): number {
    const free = this.#firstFree
    if (free !== NO_CELL) {
      this.#firstFree = this.words[free * CELL_WORDS + NEXT_FREE]!
      this.#freeCount--
      return free
    }
    const { cellCount } = this
    if (cellCount * CELL_NUMBERS === this.numbers.length) this.#resize(cellCount + Math.max(5, cellCount >> 1))
    return this.cellCount++
  }

  protected freeCell(cell: number): void {
    this.words[cell * CELL_WORDS + NEXT_FREE] = this.#firstFree
    this.words[cell * CELL_WORDS + LAST_WORD] = 0
    this.#firstFree = cell
    this.#freeCount++
  }

  #resize(cellCount: number): void {
    const numbers = new Float64Array(cellCount * CELL_NUMBERS)
    numbers.set(this.numbers)
    this.numbers = numbers
    this.words = new Int32Array(numbers.buffer)
  }

  #reindex(size: number): void {
    this.#index = new Int32Array(2 ** Math.ceil(Math.log2(2 * size + 2)))
    for (let cell = 0; cell < this.cellCount; cell++) if (this.isEntry(cell)) this.#enter(cell)
  }

  #enter(entry: number): void {
    const index = this.#index!
    const mask = index.length - 1
    let slot = slotOf(this.numbers[entry * CELL_NUMBERS]!, mask)
    while (index[slot] !== 0) slot = (slot + 1) & mask
    index[slot] = entry + 1
  }

  /** The entries behind it are entered again, because a search for them would end at the empty slot. */
  #unindex(entry: number): void {
    const index = this.#index!
    const mask = index.length - 1
    let slot = slotOf(this.idOf(entry), mask)
    while (index[slot] !== entry + 1) slot = (slot + 1) & mask
    index[slot] = 0
    for (slot = (slot + 1) & mask; index[slot] !== 0; slot = (slot + 1) & mask) {
      const later = index[slot]! - 1
      index[slot] = 0
      this.#enter(later)
    }
  }
}

function copyOf(words: Int32Array): ArrayBufferLike {
  if (words.byteLength <= CLONED_BYTES_MAX) return words.slice().buffer
  const buffer = new SharedArrayBuffer(words.byteLength)
  new Int32Array(buffer).set(words)
  return buffer
}

/** The upper bits of the product spread consecutive ids evenly. */
function slotOf(id: number, mask: number): number {
  return Math.imul(id ^ Math.imul(id / TWO_32, 0x85ebca6b), 0x9e3779b1) >>> Math.clz32(mask)
}
