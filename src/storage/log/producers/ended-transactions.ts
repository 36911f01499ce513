// A partition keeps each producer's last transaction marker in this table, to fence older producers and coordinators.
//
//   numbers  id, timestamp of the marker      words  epoch, coordinator epoch, unused, -1
//
// Pure.
import { CELL_NUMBERS, CELL_WORDS, IdTable, NO_CELL } from './id-table.ts'

const TIMESTAMP_MS = 1
const EPOCH = 4
const COORDINATOR_EPOCH = 5

export class EndedTransactions extends IdTable {
  set(producerId: number, epoch: number, coordinatorEpoch: number, timestampMs: number): void {
    const known = this.find(producerId)
    const entry = known === NO_CELL ? this.add(producerId) : known
    this.numbers[entry * CELL_NUMBERS + TIMESTAMP_MS] = timestampMs
    this.words[entry * CELL_WORDS + EPOCH] = epoch
    this.words[entry * CELL_WORDS + COORDINATOR_EPOCH] = coordinatorEpoch
  }

  epochOf(entry: number): number {
    return this.words[entry * CELL_WORDS + EPOCH]!
  }

  coordinatorEpochOf(entry: number): number {
    return this.words[entry * CELL_WORDS + COORDINATOR_EPOCH]!
  }

  timestampMsOf(entry: number): number {
    return this.numbers[entry * CELL_NUMBERS + TIMESTAMP_MS]!
  }

  /** Removes the other entries. Returns this table, or a smaller one in its place. */
  keep(isKept: (entry: number) => boolean): EndedTransactions {
    for (let cell = 0; cell < this.cellCount; cell++) if (this.isEntry(cell) && !isKept(cell)) this.remove(cell)
    if (!this.isMostlyFree) return this
    const kept = new EndedTransactions()
    kept.reserve(this.size, this.size)
    for (let cell = 0; cell < this.cellCount; cell++) {
      if (!this.isEntry(cell)) continue
      kept.set(this.idOf(cell), this.epochOf(cell), this.coordinatorEpochOf(cell), this.timestampMsOf(cell))
    }
    return kept
  }
}
