// The write state of one log: whether a direct write is in flight, where its latest writes began, and when it was last
// read.
//
// Owner: the shard. storage/write/ changes it, and fetches report their reads.
import { RecentWrites } from './recent-writes.ts'

/** V8 still keeps this time as a small integer. */
const LONG_AGO_SECONDS = -(2 ** 29)

export const READ_COUNT_MASK = 2 ** 30 - 1

export class WriteState {
  #isBusy = false
  /** Null until a batch goes straight to a segment. */
  #recentWrites: RecentWrites | null = null
  /** A read only sets the flag, and the next write gives it a time. */
  #wasRead = false
  #readAtSeconds = LONG_AGO_SECONDS
  #wasReadByFollower = false
  #followerReadAtSeconds = LONG_AGO_SECONDS
  /** Counts the consumers' reads. It wraps, so that V8 keeps it as a small integer. */
  readCount = 0

  /** A direct write is in flight or about to start. Batches that are appended meanwhile gather for the next one. */
  get isBusy(): boolean {
    return this.#isBusy
  }

  /** A consumer has asked for records. */
  onRead(): void {
    this.#wasRead = true
    this.readCount = (this.readCount + 1) & READ_COUNT_MASK
  }

  secondsSinceRead(nowSeconds: number): number {
    if (this.#wasRead) this.#readAtSeconds = nowSeconds
    this.#wasRead = false
    return nowSeconds - this.#readAtSeconds
  }

  /** A follower has fetched records, or is expected to. */
  onFollowerRead(): void {
    this.#wasReadByFollower = true
  }

  secondsSinceFollowerRead(nowSeconds: number): number {
    if (this.#wasReadByFollower) this.#followerReadAtSeconds = nowSeconds
    this.#wasReadByFollower = false
    return nowSeconds - this.#followerReadAtSeconds
  }

  begin(): void {
    this.#isBusy = true
  }

  end(): void {
    this.#isBusy = false
  }

  /** Remembers that a write began with the batch at `baseOffset`, at `position` of its segment's file. */
  onWritten(baseOffset: number, position: number): void {
    this.#recentWrites ??= new RecentWrites()
    this.#recentWrites.add(baseOffset, position)
  }

  /** Returns the file position of the batch at `baseOffset`, or -1 if no recent write began with it. */
  positionOf(baseOffset: number): number {
    return this.#recentWrites === null ? -1 : this.#recentWrites.positionOf(baseOffset)
  }

  /** Forgets the recent writes, because their segments were replaced or truncated. */
  forgetPositions(): void {
    this.#recentWrites = null
  }
}
