// Keeps a producer's batches in order while their partition is being created (KAFKA-15591). Pure.
//
// A producer sends several batches at once. The first may arrive just before the partition exists, and the second just
// after. An unknown producer may begin at any sequence, so the second would be appended, and the first refused for
// good. Therefore a new log at first takes an unknown producer only from sequence 0 on.
//
// It cannot insist for ever, nor with a fatal error: a producer whose topic was deleted and created again goes on with
// its old sequence, and librdkafka's ends at OUT_OF_ORDER_SEQUENCE_NUMBER. So the refusal is retriable, and soon over.

/**
 * Batches that were sent together arrive within milliseconds, and the first is retried after at most a second, which is
 * the default `retry.backoff.max.ms`. The five retries of kafkajs outlast this time.
 */
const ORDERED_MS = 2000

export class FirstBatches {
  /** When the log saw its first producer, or null. */
  #sinceMs: number | null = null

  /** Starts the time, unless it runs already. */
  onProducer(wallMs: number): void {
    this.#sinceMs ??= wallMs
  }

  /** Returns whether a producer that is unknown to the log may still have an earlier batch on its way. */
  areAwaited(wallMs: number): boolean {
    this.onProducer(wallMs)
    // A clock that is set back must not prolong the time.
    return Math.abs(wallMs - this.#sinceMs!) < ORDERED_MS
  }
}
