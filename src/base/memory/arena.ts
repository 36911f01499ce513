// A shard's memory for bytes that arrive from sockets and wait for the disk: one SharedArrayBuffer, divided into equal
// blocks.
//
// Thread:     every thread maps every arena, only the owner allocates. Holders are counted per block.
// Holders:    the owner and its reactor count their holds in the plain words of `holders`. Any other thread that was
//             lent a hold releases it, or lends it on, in `lent` with Atomics.
// Invariants: a block is free when holders + lent = 0. An allocation longer than a block is a run of adjacent blocks,
//             held through its first block; its other blocks have no holders of their own.
import { assert } from '../lib/assert.ts'

/** The shared part of an arena, as it is posted to every thread. */
export interface ArenaMemory {
  bytes: SharedArrayBuffer
  /**
   * One word for each block: the holds that other threads have released (-) or added (+), until the owner folds them
   * into `holders`.
   */
  lent: SharedArrayBuffer
  blockBytes: number
}

export function createArenaMemory(bytes: number, blockBytes: number): ArenaMemory {
  assert(bytes % blockBytes === 0, 'an arena is whole blocks')
  return {
    bytes: new SharedArrayBuffer(bytes),
    lent: new SharedArrayBuffer((bytes / blockBytes) * 4),
    blockBytes,
  }
}

/** An arena as any thread sees it: its bytes, and the holds that were lent to this thread. */
export class ArenaView {
  readonly bytes: Uint8Array
  readonly view: DataView
  readonly words: Int32Array
  readonly blockBytes: number
  protected readonly lent: Int32Array

  constructor(memory: ArenaMemory) {
    this.bytes = new Uint8Array(memory.bytes)
    this.view = new DataView(memory.bytes)
    this.words = new Int32Array(memory.bytes)
    this.lent = new Int32Array(memory.lent)
    this.blockBytes = memory.blockBytes
  }

  blockOf(offset: number): number {
    return Math.floor(offset / this.blockBytes)
  }

  /** Adds a hold on a block that this thread already holds, or borrows from a holder. */
  hold(block: number): void {
    Atomics.add(this.lent, block, 1)
  }

  /** Publishes to the owner that one hold on this block has ended. The bytes must not be read afterwards. */
  release(block: number): void {
    Atomics.sub(this.lent, block, 1)
  }
}

/** An arena as its owner sees it. */
export class Arena extends ArenaView {
  readonly holders: Int32Array
  /** The holds that the owner has even while it is idle: those on the blocks that it fills next. */
  standingHolds = 0
  /** The length in blocks of the run that starts at each block. It is meaningful only at the first block of a run. */
  readonly #runBlocks: Int32Array
  readonly #blockCount: number
  /** The first block of the reserve: see `keep`. */
  #keptFrom: number

  constructor(memory: ArenaMemory) {
    super(memory)
    this.#blockCount = memory.bytes.byteLength / memory.blockBytes
    this.#keptFrom = this.#blockCount
    this.holders = new Int32Array(this.#blockCount)
    this.#runBlocks = new Int32Array(this.#blockCount).fill(1)
  }

  override hold(block: number): void {
    this.holders[block]!++
  }

  override release(block: number): void {
    this.holders[block]!--
  }

  /**
   * Returns the offset of a run of at least `bytes` bytes with one hold, or -1 if no such run is free. It takes the
   * lowest run, so that a lightly loaded shard reuses a few warm blocks.
   */
  allocate(bytes: number): number {
    return this.#find(bytes, 0, this.#keptFrom)
  }

  /** Reserves `bytes` at the end of the arena for `allocateKept`. Must be called before anything is allocated there. */
  keep(bytes: number): void {
    this.#keptFrom = this.#blockCount - Math.ceil(bytes / this.blockBytes)
  }

  /** Like `allocate`, but may also use the reserve. */
  allocateKept(bytes: number): number {
    const offset = this.allocate(bytes)
    return offset >= 0 ? offset : this.#find(bytes, this.#keptFrom, this.#blockCount)
  }

  /** Finds a free run in the blocks [from, end). */
  #find(bytes: number, from: number, end: number): number {
    const wanted = Math.max(1, Math.ceil(bytes / this.blockBytes))
    let first = from
    let free = 0
    for (let block = from; block < end;) {
      const blocks = this.#runBlocks[block]!
      if (this.#isHeld(block)) {
        block += blocks
        first = block
        free = 0
        continue
      }
      free += blocks
      block += blocks
      if (free >= wanted) return this.#take(first, wanted, free)
    }
    return -1
  }

  /** The size of all held blocks. This is the pinned memory, which may be more than is used. */
  heldBytes(): number {
    let blocks = 0
    for (let block = 0; block < this.#blockCount; block += this.#runBlocks[block]!)
      if (this.#isHeld(block)) blocks += this.#runBlocks[block]!
    return blocks * this.blockBytes
  }

  /** Returns whether no bytes of the arena are in use, on this thread or on any other. */
  hasOnlyStandingHolds(): boolean {
    let holds = 0
    for (let block = 0; block < this.#blockCount; block++) if (this.#isHeld(block)) holds += this.holders[block]!
    return holds === this.standingHolds
  }

  #isHeld(block: number): boolean {
    if (Atomics.load(this.lent, block) !== 0) this.holders[block]! += Atomics.exchange(this.lent, block, 0)
    assert(this.holders[block]! >= 0, 'a block is not released more often than it was held')
    return this.holders[block]! !== 0
  }

  #take(first: number, wanted: number, free: number): number {
    for (let block = first; block < first + free; block++) this.#runBlocks[block] = 1
    this.#runBlocks[first] = wanted
    this.holders[first] = 1
    return first * this.blockBytes
  }
}
