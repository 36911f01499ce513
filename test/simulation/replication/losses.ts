// Tracks the committed records that a partition has lost in ways that Apache Kafka loses them too. All others stay
// promised.
//
// There are two ways. An unclean election makes any replica the leader, where the topic allows it. And a topic without
// fsync loses records that only machines had whose power was cut.
import type { StoredBatch } from './stored-log.ts'

/** The leader of this epoch may lack the committed records from `offset` on. */
interface Loss {
  readonly epoch: number
  readonly offset: number
}

export class Losses {
  readonly #lost = new Map<string, StoredBatch>()
  /** The batches that a machine has lost with its power. */
  readonly #dropped = new Set<string>()
  readonly #losses: Loss[] = []

  /** The committed batches that are lost. */
  get batches(): Iterable<StoredBatch> {
    return this.#lost.values()
  }

  onPowerCut(batches: readonly StoredBatch[]): void {
    for (const batch of batches) this.#dropped.add(keyOf(batch))
  }

  wasDropped(batch: StoredBatch): boolean {
    return this.#dropped.has(keyOf(batch))
  }

  begin(epoch: number, offset: number): void {
    this.#losses.push({ epoch, offset })
  }

  add(batch: StoredBatch): void {
    this.#lost.set(keyOf(batch), batch)
  }

  /** A replica that had the batch leads again and commits it, so it is promised again. */
  remove(batch: StoredBatch): void {
    if (this.#lost.size > 0) this.#lost.delete(keyOf(batch))
  }

  has(batch: StoredBatch): boolean {
    return this.#lost.size > 0 && this.#lost.has(keyOf(batch))
  }

  /**
   * Whether something of what was committed before `end` was lost after the epoch `since`, and until the epoch `now`.
   */
  isBefore(end: number, since: number, now: number): boolean {
    return this.#losses.some(({ epoch, offset }) => offset < end && epoch > since && epoch <= now)
  }
}

function keyOf({ baseOffset, leaderEpoch, content }: StoredBatch): string {
  return `${baseOffset} ${leaderEpoch} ${content}`
}
