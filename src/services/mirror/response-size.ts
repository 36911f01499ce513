// Chooses how many bytes a mirror asks one broker of the source for. Pure.
//
// Nothing of a response is appended before all of it has arrived. A fixed size would either waste a fast link with a
// long round trip, or keep a narrow one without a record for minutes. So the size follows the time that responses take.

/** A link of 100 KB/s carries the first response within the target, and a fast one is at the maximum after five. */
const FIRST_BYTES = 256 << 10
/** This is the default `batch.size` of a producer. A source sends one whole batch in any case. */
const BYTES_MIN = 16 << 10
/** A shard holds one response for each broker of the source in memory. */
const BYTES_MAX = 8 << 20
/** A response should take about this long: ten times a round trip between continents, which then costs little. */
const TARGET_MS = 3000

export class ResponseSize {
  bytes = FIRST_BYTES

  /** A response with `recordBytes` has arrived `elapsedMs` after its request. */
  onResponse(recordBytes: number, elapsedMs: number): void {
    // A response that is far from full says nothing about the link: the source had no more, and may have waited. One
    // partition gets at most half of a response, and ends at a whole batch.
    if (recordBytes < this.bytes / 4) return
    if (elapsedMs < TARGET_MS / 2) this.bytes = Math.min(BYTES_MAX, 2 * this.bytes)
    else if (elapsedMs > TARGET_MS) this.bytes = Math.max(BYTES_MIN, Math.floor((this.bytes * TARGET_MS) / elapsedMs))
  }

  /** A link that breaks every few seconds still carries small responses. */
  onFailure(): void {
    this.bytes = Math.max(BYTES_MIN, Math.floor(this.bytes / 2))
  }
}
