// Decides when batches that are written once are committed. commits.ts creates one object for each such write, and
// reports three events to it:
//
// - The intent is durable. That journal entry has the offset at which the batches end.
// - The segments with the batches are fsynced.
// - The reference is durable. That journal entry is written after the segments' fsync, and says that it has succeeded.
//
// The first two happen in either order, and together they commit the batches: recovery would look for the batches
// because of the intent, and would find them intact. The reference commits them by itself. That matters when commits.ts
// leaves the second event out, because a checkpoint may have made recovery skip the intent.
//
// Always waiting for the reference would be simpler. But on a busy disk the reference queues behind the next sync
// round, which was measured to cost a quarter of the throughput.
//
// Pure.

export class OnceWrite {
  readonly #commit: () => void
  #isIntentDurable = false
  #areSegmentsSynced = false
  #isCommitted = false

  /** `commit` is called at most once. */
  constructor(commit: () => void) {
    this.#commit = commit
  }

  onIntentDurable(): void {
    this.#isIntentDurable = true
    if (this.#areSegmentsSynced) this.#commitUnlessDone()
  }

  onSegmentsSynced(): void {
    this.#areSegmentsSynced = true
    if (this.#isIntentDurable) this.#commitUnlessDone()
  }

  onReferenceDurable(): void {
    this.#commitUnlessDone()
  }

  #commitUnlessDone(): void {
    if (this.#isCommitted) return

    this.#isCommitted = true
    this.#commit()
  }
}
