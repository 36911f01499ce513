// The producers and transactions that a log's batches imply, computed without any of the node's code.
import type { AbortedTransaction } from '../../../src/storage/log/producers/aborted-transactions.ts'
import type { ScannedBatch } from './scan.ts'

/** A producer's state after some batches. */
export interface ScannedProducer {
  readonly epoch: number
  /** The sequence of its next batch. */
  readonly nextSequence: number
  /** Its last batch with records in this epoch; null if there is none. */
  readonly last: ScannedBatch | null
  /** Where its open transaction begins; -1 if none is open. */
  readonly firstOffset: number
}

export interface ScannedTransaction extends AbortedTransaction {
  readonly isCommit: boolean
}

export interface ScannedProducers {
  readonly producers: ReadonlyMap<number, ScannedProducer>
  /** The completed transactions, in the order of their markers. */
  readonly ended: readonly ScannedTransaction[]
}

export function producersIn(batches: readonly ScannedBatch[]): ScannedProducers {
  const producers = new Map<number, ScannedProducer>()
  const ended: ScannedTransaction[] = []
  for (const batch of batches) {
    const { producerId, producerEpoch: epoch, baseOffset } = batch
    if (producerId < 0) continue
    const known = producers.get(producerId)
    const isSameEpoch = known?.epoch === epoch
    const firstOffset = known?.firstOffset ?? -1
    if (batch.isControl) {
      const nextSequence = isSameEpoch ? known.nextSequence : 0
      const isEnd = batch.ends !== null
      const last = isSameEpoch ? known.last : null
      producers.set(producerId, { epoch, nextSequence, last, firstOffset: isEnd ? -1 : firstOffset })
      if (!isEnd || firstOffset < 0) continue
      const lastStableOffset = Math.min(firstOpenOffset(producers), baseOffset + 1)
      const isCommit = batch.ends === 'commit'
      ended.push({ producerId, firstOffset, lastOffset: baseOffset, lastStableOffset, isCommit })
    } else {
      const begins = batch.isTransactional && firstOffset < 0
      const nextSequence = batch.baseSequence + batch.lastOffset - baseOffset + 1
      producers.set(producerId, { epoch, nextSequence, last: batch, firstOffset: begins ? baseOffset : firstOffset })
    }
  }
  return { producers, ended }
}

/** Infinity if no transaction is open. */
export function firstOpenOffset(producers: ReadonlyMap<number, ScannedProducer>): number {
  let first = Number.POSITIVE_INFINITY
  for (const { firstOffset } of producers.values()) if (firstOffset >= 0) first = Math.min(first, firstOffset)
  return first
}
