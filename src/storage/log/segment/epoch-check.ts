// Finds the batches of a segment whose leader epoch contradicts the epoch cache. No CRC covers that field. Pure.
//
// Several in a row that agree with each other are believed, because the cache of a log from Apache Kafka may lack
// epochs.
import type { LeaderEpochs } from '../../../cluster/replication/leader-epochs.ts'

export class EpochCheck {
  readonly #epochs: LeaderEpochs
  readonly #wrong = new Set<number>()
  /** The epoch of the last batch if that has contradicted the cache, and else null. */
  #doubtedEpoch: number | null = null
  #lastPosition = -1

  constructor(epochs: LeaderEpochs) {
    this.#epochs = epochs
  }

  onBatch(position: number, baseOffset: number, epoch: number): void {
    const isDoubted = contradictsEpochs(this.#epochs, baseOffset, epoch)
    if (isDoubted && epoch === this.#doubtedEpoch) this.#wrong.delete(this.#lastPosition)
    else if (isDoubted) this.#wrong.add(position)
    this.#doubtedEpoch = isDoubted ? epoch : null
    this.#lastPosition = position
  }

  /** Returns the positions of the batches with a wrong epoch. */
  end(): ReadonlySet<number> {
    return this.#wrong
  }
}

export function contradictsEpochs(epochs: LeaderEpochs, baseOffset: number, epoch: number): boolean {
  const expected = epochs.at(baseOffset)
  return expected >= 0 && epoch !== expected
}
