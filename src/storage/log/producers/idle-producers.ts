// Chooses the producers of a partition that expire or are forgotten.
//
// Pure. A producer with an open transaction is never chosen.
import { type ForgottenProducers, RANGE_NUMBERS, setProducer } from './forgotten-producers.ts'
import type { ProducerCaps } from './producer-shares.ts'
import type { ProducerTable } from './producer-table.ts'
import type { Transactions } from './transactions.ts'

/** Returns the cells of the producers that have not written since `beforeMs`. */
export function expiredIn(table: ProducerTable, beforeMs: number, transactions: Transactions | null): number[] {
  const expired: number[] = []
  for (let cell = 0; cell < table.cellCount; cell++) {
    if (table.isEntry(cell) && table.lastWriteMsOf(cell) < beforeMs) expired.push(cell)
  }
  return withoutOpen(table, expired, transactions)
}

/** Returns the cells of the producers that have been idle for longest, until each owner is within its cap. */
export function beyondCaps(table: ProducerTable, caps: ProducerCaps, transactions: Transactions | null): number[] {
  return [...producersByOwner(table)].flatMap(([owner, producers]) => {
    const excess = producers.length - (caps.get(owner) ?? producers.length)
    return excess > 0 ? oldestOf(table, withoutOpen(table, producers, transactions), excess) : []
  })
}

export function producersByOwner(table: ProducerTable): Map<number, number[]> {
  const byOwner = new Map<number, number[]>()
  for (let cell = 0; cell < table.cellCount; cell++) {
    if (table.isEntry(cell)) byOwner.getOrInsertComputed(table.ownerOf(cell), newList).push(cell)
  }
  return byOwner
}

function newList(): number[] {
  return []
}

/** Returns one range for each of these producers. */
export function rangesOf(table: ProducerTable, producers: readonly number[]): ForgottenProducers {
  const ids = new Float64Array(producers.map((producer) => table.idOf(producer))).sort()
  const ranges = new Float64Array(ids.length * RANGE_NUMBERS)
  for (let i = 0; i < ids.length; i++) {
    const producer = table.find(ids[i]!)
    const sequence = baseSequenceMaxOf(table, producer)
    const owner = table.ownerOf(producer)
    setProducer(ranges, i, ids[i]!, table.epochOf(producer), sequence, table.lastWriteMsOf(producer), owner)
  }
  return ranges
}

/** It is not the newest batch's if the sequences have wrapped. */
function baseSequenceMaxOf(table: ProducerTable, producer: number): number {
  let max = -1
  let batch = table.newestOf(producer)
  for (let left = table.batchCountOf(producer); left > 0; left--, batch = table.nextOf(batch)) {
    max = Math.max(max, table.baseSequenceOf(batch))
  }
  return max
}

function oldestOf(table: ProducerTable, producers: number[], count: number): number[] {
  if (count >= producers.length) return producers
  const ranks = new Float64Array(producers.length)
  for (let i = 0; i < producers.length; i++) ranks[i] = rankOf(table, producers[i]!)
  const sorted = ranks.toSorted()
  const rankMax = sorted[count - 1]!
  let tiesLeft = count - sorted.indexOf(rankMax)
  return producers.filter((_, i) => ranks[i]! < rankMax || (ranks[i] === rankMax && tiesLeft-- > 0))
}

/**
 * Offsets order the producers, because a replay gives them all the same time. Those without a batch have nothing to
 * retry, so they come first.
 */
function rankOf(table: ProducerTable, producer: number): number {
  if (table.batchCountOf(producer) > 0) return table.baseOffsetOf(table.newestOf(producer))
  return table.lastWriteMsOf(producer) - Number.MAX_SAFE_INTEGER
}

function withoutOpen(table: ProducerTable, producers: number[], transactions: Transactions | null): number[] {
  if (transactions === null || transactions.openCount === 0) return producers
  return producers.filter((producer) => !transactions.isOpen(table.idOf(producer)))
}
