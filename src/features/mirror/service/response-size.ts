// Chooses the `max_bytes` of the Fetch requests that a shard sends to one broker of a mirror's source. Pure.
// source-fetcher.ts keeps one `ResponseSize` for each of those brokers, and tells it how each fetch went.
//
// A shard has one fetch in flight to a broker, and appends nothing before the whole response has arrived. So no fixed
// size suits every network. A small one wastes a fast network with a long round trip, and a large one leaves a mirror
// on a slow network without a new record for minutes. Instead, the size doubles while responses arrive quickly, and
// shrinks in proportion when one takes longer than `TARGET_MS`.
//
// The numbers below were chosen by the reasoning beside them, and not measured.

/** A network of 100 KB/s carries the first response within the target. Five doublings reach the maximum. */
const FIRST_BYTES = 256 << 10
/** This is a producer's default `batch.size`. Less would gain little, because a broker always sends one whole batch. */
const BYTES_MIN = 16 << 10
/** This bounds memory: each shard holds one response for each broker of the source. */
const BYTES_MAX = 8 << 20
/**
 * A response should take about this long. It is ten times a round trip between continents, so the network is idle for
 * only a small part of the time.
 */
const TARGET_MS = 3000

export class ResponseSize {
  /** The size to ask for in the next request. */
  bytes = FIRST_BYTES

  /** Adapts the size to a response that had `recordBytes` of records, and arrived `elapsedMs` after its request. */
  onResponse(recordBytes: number, elapsedMs: number): void {
    // A response that is far from full says nothing about the network: the source had no more records, and may have
    // waited for some. The threshold is only a quarter because one partition may be limited to half of a response, and
    // its whole batches may fill less than that.
    const isFarFromFull = recordBytes < this.bytes / 4
    if (isFarFromFull) return

    // The size doubles only if a response of twice the size would still meet the target.
    if (elapsedMs < TARGET_MS / 2) {
      this.bytes = Math.min(BYTES_MAX, 2 * this.bytes)
    } else if (elapsedMs > TARGET_MS) {
      const bytesWithinTarget = Math.floor((this.bytes * TARGET_MS) / elapsedMs)
      this.bytes = Math.max(BYTES_MIN, bytesWithinTarget)
    }
  }

  /** Halves the size after a failed fetch, because a connection that breaks often may still carry small responses. */
  onFailure(): void {
    this.bytes = Math.max(BYTES_MIN, Math.floor(this.bytes / 2))
  }
}
