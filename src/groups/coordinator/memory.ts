// Accounts for the memory that coordinators take. Accounts nest: the shard's, then a machine's, then a group's. The
// limit holds for all shards of the node together, so it does not depend on where the coordinators are.
//
// Owner: the shard. Loaded state is always accepted, and nothing is evicted. New state is rejected when memory is
// short. A part is reserved so that existing state can still grow: a member that rejoins with a longer subscription, or
// an assignment. Beyond those bounds each user may take a little more, so that one who has filled the memory does not
// lock the others out. That needs no owner for the state, which the log does not have.

/** New state may fill this share of the limit, and existing state may grow into the second. */
const NEW_STATE_PART = 7 / 8
const GROWTH_PART = 15 / 16
/** By default this is 2 MiB for groups. Eight users can take all of theirs. */
const ALLOWANCE_PART = 1 / 128
/** Below this share, the shortage is over and all users get their allowances back. */
const RELIEF_PART = 3 / 4

/** The overhead of a string or a typed array, including the objects that hold it. */
export const VALUE_BYTES = 256

/** The bytes that the coordinators of one kind take on all shards. */
export interface NodeBytes {
  add(bytes: number): void
  total(): number
}

export class CoordinatorMemory {
  readonly #bytesMax: number
  /** A shard's account has the node's as its parent, or null if it has the limit to itself. */
  readonly #parent: CoordinatorMemory | NodeBytes | null
  readonly #shard: CoordinatorMemory
  #heldBytes = 0
  /** Only the shard's account has a user and allowances. */
  #user: string | null = null
  #takenByUser: Map<string, number> | null = null
  #hasRefused = false
  /** The shard's account calls it for the first user whom a shortage refuses. */
  onShortage: (user: string) => void = ignore

  constructor(bytesMax: number, parent: CoordinatorMemory | NodeBytes | null = null) {
    this.#bytesMax = bytesMax
    this.#parent = parent
    this.#shard = parent instanceof CoordinatorMemory ? parent.#shard : this
  }

  /** Returns a child account, whose bytes also count in this one. */
  part(): CoordinatorMemory {
    return new CoordinatorMemory(this.#bytesMax, this)
  }

  get heldBytes(): number {
    return this.#heldBytes
  }

  /** Returns the bytes that count against the limit. */
  total(): number {
    return this.#parent?.total() ?? this.#heldBytes
  }

  /** Names the principal whose request the present step serves, or null. */
  actFor(user: string | null): void {
    this.#shard.#user = user
  }

  /**
   * Returns whether new state of that size fits. The account would then grow by `totalBytes`, which also counts what
   * the caller was granted before and has yet to add, and leaves out what it has added already.
   */
  hasRoomFor(bytes: number, totalBytes = bytes): boolean {
    return this.#shard.#fits(bytes, totalBytes, NEW_STATE_PART)
  }

  /** Returns whether existing state may grow by that much. */
  hasRoomToGrow(bytes: number, totalBytes = bytes): boolean {
    return this.#shard.#fits(bytes, totalBytes, GROWTH_PART)
  }

  #fits(bytes: number, totalBytes: number, part: number): boolean {
    if (bytes <= 0) return true
    const heldBytes = this.total()
    const neededBytes = heldBytes + totalBytes
    if (neededBytes <= this.#bytesMax * RELIEF_PART) {
      this.#takenByUser = null
      this.#hasRefused = false
    }
    if (neededBytes <= this.#bytesMax * part) return true
    const user = this.#user
    if (user === null) return false

    const takenBytes = (this.#takenByUser?.get(user) ?? 0) + bytes
    if (neededBytes > this.#bytesMax || takenBytes > this.#bytesMax * ALLOWANCE_PART) {
      if (!this.#hasRefused && heldBytes > this.#bytesMax * RELIEF_PART) {
        this.#hasRefused = true
        this.onShortage(user)
      }
      return false
    }
    this.#takenByUser ??= new Map()
    this.#takenByUser.set(user, takenBytes)
    return true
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

function ignore(): void {}
