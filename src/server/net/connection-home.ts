// Decides which shard should serve a connection. A request for another shard's partition makes a round trip between
// threads, which costs more than a small request itself. So a connection whose first requests are all for one other
// shard moves there, once.
//
// Pure. A connection with a fetch session stays, because the session lives on the shard that created it. It moves only
// to follow partitions that have moved.
import { NO_SHARD } from '../api/call.ts'

/** A connection moves after this many consecutive requests for one other shard. */
const REQUESTS_MIN = 8
/** A connection that has not moved after this many requests stays on its shard. */
const REQUESTS_MAX = 256
/** A larger request is worth the round trip, because a second core then shares its work. */
const SMALL_REQUEST_BYTES_MAX = 64 << 10

export class ConnectionHome {
  readonly #shardIndex: number
  /** The shard that the last requests were for. */
  #shard = NO_SHARD
  /** The number of consecutive requests for that shard. */
  #elsewhereCount = 0
  /** The number of Produce and Fetch requests, for any shard. */
  #requestCount = 0
  /** The connection stays on this shard. */
  isPinned: boolean
  /** Partitions have moved, and the connection may follow them. */
  isFollowing = false

  constructor(shardIndex: number, isPinned: boolean) {
    this.#shardIndex = shardIndex
    this.isPinned = isPinned
  }

  /**
   * Partitions have moved, so the next requests decide the shard again. A client that leaves a fetch session behind
   * creates a new one, which costs one more request.
   */
  follow(): void {
    this.isPinned = false
    this.isFollowing = true
    this.#elsewhereCount = 0
    this.#requestCount = 0
  }

  /** This shard is overloaded: the connection moves to `shard`, wherever its partitions are. */
  leaveFor(shard: number): void {
    this.follow()
    this.#shard = shard
    this.#elsewhereCount = REQUESTS_MIN
  }

  /** The connection has a fetch session on this shard. */
  pin(): void {
    if (!this.isFollowing) this.isPinned = true
  }

  /** Counts a served request. For `shard`, see `Call.shard`. */
  onServed(shard: number, costBytes: number): void {
    if (this.isPinned || shard === NO_SHARD) return
    const isElsewhere = shard >= 0 && shard !== this.#shardIndex && costBytes <= SMALL_REQUEST_BYTES_MAX
    if (isElsewhere && (this.#elsewhereCount === 0 || shard === this.#shard)) {
      this.#shard = shard
      this.#elsewhereCount++
    } else if (!this.isFollowing) {
      this.isPinned = true
    } else if (this.wanted === NO_SHARD) {
      // The count restarts, because this request may have come before its partition moved.
      this.#elsewhereCount = 0
    }
    if (++this.#requestCount <= REQUESTS_MAX) return
    this.isPinned = true
    this.isFollowing = false
  }

  /** The shard to move to; NO_SHARD while there is none. */
  get wanted(): number {
    return !this.isPinned && this.#elsewhereCount >= REQUESTS_MIN ? this.#shard : NO_SHARD
  }
}
