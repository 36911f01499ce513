// Finds the aborted transactions that a reader of committed records must be told of. There may be more than fit one answer: then
// the reader gets records up to where the answer names them all.
//
// Owner: the shard. One search serves for all; its results are good until the next one.
import type { Disk } from '../../lib/env.ts'
import type { PartitionLog } from '../partition-log.ts'
import { type AbortedTransaction, NONE_ABORTED } from '../producers/aborted-transactions.ts'
import { loadAborted } from '../segment/aborted-index.ts'
import type { LoadedIndexes } from '../segment/loaded-indexes.ts'
import type { Segment } from '../segment/segment.ts'
import type { StableRead } from './commit-limit.ts'

/** Aborted transactions that one answer names, unless more of them were open at once. */
export const ABORTED_IN_ANSWER_MAX = 1024

type AbortedBySegment = ReadonlyMap<Segment, readonly AbortedTransaction[]>

export class AbortedSearch implements StableRead {
  readonly #disk: Disk
  readonly #indexes: LoadedIndexes
  found: readonly AbortedTransaction[] = NONE_ABORTED
  limit = 0
  /** Its transactions have to be loaded first; null if the search is done. */
  #missing: Segment | null = null

  constructor(disk: Disk, indexes: LoadedIndexes) {
    this.#disk = disk
    this.#indexes = indexes
  }

  /** Looks from `offset` on, up to the last stable offset. False if that takes `load`. */
  run(log: PartitionLog, offset: number, loaded?: AbortedBySegment): boolean {
    this.found = NONE_ABORTED
    this.limit = log.lastStableOffset
    this.#missing = null
    if (log.transactions === null || offset >= this.limit) return true
    const { segments } = log
    for (let i = segments.indexOf(log.segmentOf(offset)); i < segments.length; i++) {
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

  /** As `run`, with what is only on disk. The result stays good. */
  async load(log: PartitionLog, offset: number): Promise<StableRead> {
    const loaded = new Map<Segment, readonly AbortedTransaction[]>()
    while (!this.run(log, offset, loaded)) {
      const segment = this.#missing!
      const aborted = await loadAborted(this.#disk, segment)
      if (aborted === null && !segment.isGone) {
        throw new Error(`${segment.indexPath('txnindex')} is damaged: the next start makes it again`)
      }
      loaded.set(segment, aborted ?? NONE_ABORTED)
      if (aborted === null || segment.aborted !== null) continue
      segment.aborted = aborted
      this.#indexes.add(segment)
    }
    return { limit: this.limit, found: this.found }
  }

  /** True when no later marker can be of a transaction that begins before the limit. */
  #add(aborted: readonly AbortedTransaction[], offset: number): boolean {
    for (const transaction of aborted) {
      const { firstOffset, lastOffset, lastStableOffset } = transaction
      if (lastOffset >= offset && firstOffset < this.limit) this.#take(transaction, offset)
      if (lastStableOffset >= this.limit) return true
    }
    return false
  }

  #take(transaction: AbortedTransaction, offset: number): void {
    const isFull = this.found.length >= ABORTED_IN_ANSWER_MAX && transaction.firstOffset > offset
    if (isFull) this.limit = transaction.firstOffset
    else if (this.found === NONE_ABORTED) this.found = [transaction]
    else (this.found as AbortedTransaction[]).push(transaction)
  }
}
