// Finds the aborted transactions that a read_committed fetch must list. If there are more than fit one response, the
// fetch ends where the list is still complete.
//
// Owner: the shard. One object serves all fetches; its results are valid until the next search.
import type { Disk } from '../../../base/lib/env.ts'
import type { PartitionLog } from '../partition-log.ts'
import { type AbortedTransaction, NONE_ABORTED } from '../producers/aborted-transactions.ts'
import { loadAborted } from '../segment/aborted-index.ts'
import type { LoadedIndexes } from '../segment/loaded-indexes.ts'
import type { Segment } from '../segment/segment.ts'
import { indexAt } from '../segment/segment-list.ts'
import type { StableRead } from './commit-limit.ts'

/** The most aborted transactions that one response lists, unless more were open at once. */
export const ABORTED_PER_RESPONSE_MAX = 1024

type AbortedBySegment = ReadonlyMap<Segment, readonly AbortedTransaction[]>

/** Replaces a sealed segment's index that is missing or corrupt. Rejects if the batches cannot tell. */
export type RebuildAborted = (log: PartitionLog, segment: Segment) => Promise<readonly AbortedTransaction[]>

export class AbortedSearch implements StableRead {
  readonly #disk: Disk
  readonly #indexes: LoadedIndexes
  readonly #rebuild: RebuildAborted
  found: readonly AbortedTransaction[] = NONE_ABORTED
  limit = 0
  /** The segment whose transaction index must be loaded first; null if the search is done. */
  #missing: Segment | null = null

  constructor(disk: Disk, indexes: LoadedIndexes, rebuild: RebuildAborted) {
    this.#rebuild = rebuild
    this.#disk = disk
    this.#indexes = indexes
  }

  /** Searches from `offset` up to the last stable offset. Returns false if it needs `load`. */
  run(log: PartitionLog, offset: number, loaded?: AbortedBySegment): boolean {
    this.found = NONE_ABORTED
    this.limit = log.lastStableOffset
    this.#missing = null
    if (log.transactions === null || offset >= this.limit) return true
    const { segments } = log
    for (let i = indexAt(segments, offset); i < segments.length; i++) {
      const segment = segments[i]!
      const aborted = segment.aborted ?? loaded?.get(segment)
      if (aborted === undefined) {
        this.#missing = segment
        return false
      }
      if (this.#add(aborted, offset)) return true
    }
    return true
  }

  /** As `run`, but loads the indexes that are only on disk. The result stays valid. */
  async load(log: PartitionLog, offset: number): Promise<StableRead> {
    const loaded = new Map<Segment, readonly AbortedTransaction[]>()
    while (!this.run(log, offset, loaded)) {
      const segment = this.#missing!
      const aborted =
        (await loadAborted(this.#disk, segment)) ?? (segment.isGone ? null : await this.#rebuild(log, segment))
      loaded.set(segment, aborted ?? NONE_ABORTED)
      if (aborted === null || segment.aborted !== null) continue
      segment.aborted = aborted
      this.#indexes.add(segment)
    }
    return { limit: this.limit, found: this.found }
  }

  /** Returns true when no later marker can belong to a transaction that begins before the limit. */
  #add(aborted: readonly AbortedTransaction[], offset: number): boolean {
    for (const transaction of aborted) {
      const { firstOffset, lastOffset, lastStableOffset } = transaction
      if (lastOffset >= offset && firstOffset < this.limit) this.#take(transaction, offset)
      if (lastStableOffset >= this.limit) return true
    }
    return false
  }

  #take(transaction: AbortedTransaction, offset: number): void {
    const isFull = this.found.length >= ABORTED_PER_RESPONSE_MAX && transaction.firstOffset > offset
    if (isFull) this.limit = transaction.firstOffset
    else if (this.found === NONE_ABORTED) this.found = [transaction]
    else (this.found as AbortedTransaction[]).push(transaction)
  }
}
