// Writes a tombstone for each expired row, so that every Kafka client sees it go and compaction frees it.
//
// Every table that may write does this. A tombstone expects its row's offset, so only one is stored, and none after a
// later record of the key.
import { realClock } from '../../../base/lib/real-env.ts'
import { KeyConflictError } from './errors.ts'
import type { Loader } from './loader.ts'
import type { TableReader } from './table-reader.ts'
import type { Writer } from './writer.ts'

/** This fills a batch. */
const AT_ONCE = 2048
/** A table without the right to write fails every time, and each failure is a line in the audit log. */
const PAUSE_MS_MIN = 1000
const PAUSE_MS_MAX = 600_000

export class Tombstones {
  readonly #loader: Loader
  readonly #writer: Writer
  readonly #notify: (message: string) => void
  #isWriting = false
  #pauseMs = 0
  #pausedUntilMs = 0

  constructor(loader: Loader, writer: Writer, notify: (message: string) => void) {
    this.#loader = loader
    this.#writer = writer
    this.#notify = notify
  }

  writeIfDue(): void {
    const reader = this.#loader.current
    if (reader === null || this.#isWriting || realClock.nowMs() < this.#pausedUntilMs) return
    const puts = this.#putsFor(reader)
    if (puts.length === 0) return
    this.#isWriting = true
    void Promise.allSettled(puts).then((results) => {
      const errors = results.flatMap((each) => (each.status === 'rejected' ? [each.reason as Error] : []))
      this.#isWriting = false
      this.#pauseAfter(errors.find((error) => !(error instanceof KeyConflictError)))
      if (errors.length === 0) this.writeIfDue()
    })
  }

  #putsFor({ rows, partitions }: TableReader): Promise<unknown>[] {
    const puts: Promise<unknown>[] = []
    for (const { key, partition, offset } of rows.expired) {
      if (Number.isFinite(partitions[partition]!.committed.heldFrom(key))) continue
      const wish = { key, id: null, value: null, lastOffset: offset, isExpiry: true }
      if (puts.push(this.#writer.put(wish)) === AT_ONCE) break
    }
    return puts
  }

  #pauseAfter(error: Error | undefined): void {
    if (error !== undefined && this.#pauseMs === 0 && this.#loader.current !== null)
      this.#notify(`expired keys keep their records until a table can write their tombstones: ${error.message}`)
    this.#pauseMs = error === undefined ? 0 : Math.min(PAUSE_MS_MAX, Math.max(PAUSE_MS_MIN, 2 * this.#pauseMs))
    this.#pausedUntilMs = realClock.nowMs() + this.#pauseMs
  }
}
