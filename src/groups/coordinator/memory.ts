// Accounts for the memory that coordinators take on a shard. Accounts nest: the shard's, then a machine's, then a
// group's.
//
// Owner: the shard. Loaded state is always accepted, and nothing is evicted. New state is rejected when memory is
// short. A part is reserved so that existing state can still grow: a member that rejoins with a longer subscription, or
// an assignment.

/** The share of the limit that only existing state may grow into. */
const RESERVED_PART = 1 / 8

/** The overhead of a string or a typed array, including the objects that hold it. */
export const VALUE_BYTES = 256

export class CoordinatorMemory {
  readonly #bytesMax: number
  readonly #parent: CoordinatorMemory | null
  #heldBytes = 0

  constructor(bytesMax: number, parent: CoordinatorMemory | null = null) {
    this.#bytesMax = bytesMax
    this.#parent = parent
  }

  /** Returns a child account, whose bytes also count in this one. */
  part(): CoordinatorMemory {
    return new CoordinatorMemory(this.#bytesMax, this)
  }

  get heldBytes(): number {
    return this.#heldBytes
  }

  /** Returns whether new state of that size fits. */
  hasRoomFor(bytes: number): boolean {
    return this.#fits(bytes, this.#bytesMax * (1 - RESERVED_PART))
  }

  /** Returns whether existing state may grow by that much. */
  hasRoomToGrow(bytes: number): boolean {
    return this.#fits(bytes, this.#bytesMax)
  }

  #fits(bytes: number, bytesMax: number): boolean {
    if (bytes <= 0) return true
    return this.#parent === null ? this.#heldBytes + bytes <= bytesMax : this.#parent.#fits(bytes, bytesMax)
  }

  /** A negative number releases memory. */
  add(bytes: number): void {
    this.#heldBytes += bytes
    this.#parent?.add(bytes)
  }

  /** Releases everything in this account. */
  end(): void {
    this.add(-this.#heldBytes)
  }
}

/** A string may take two bytes per character. */
export function textBytes(text: string | null): number {
  return text === null ? 0 : 2 * text.length
}
