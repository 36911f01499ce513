// Decides when batches that are written once are committed: when both their intent and their segments are durable, or
// else when their reference is.
//
// Pure. Waiting for the reference would be simpler. But on a busy disk it queues behind the next round, which was
// measured to cost a quarter of the throughput.

export class OnceWrite {
  readonly #commit: () => void
  #isIntentDurable = false
  #areSegmentsSynced = false
  #isCommitted = false

  /** `commit` is called once. */
  constructor(commit: () => void) {
    this.#commit = commit
  }

  onIntentDurable(): void {
    this.#isIntentDurable = true
    if (this.#areSegmentsSynced) this.#commitOnce()
  }

  onSegmentsSynced(): void {
    this.#areSegmentsSynced = true
    if (this.#isIntentDurable) this.#commitOnce()
  }

  onReferenceDurable(): void {
    this.#commitOnce()
  }

  #commitOnce(): void {
    if (this.#isCommitted) return
    this.#isCommitted = true
    this.#commit()
  }
}
