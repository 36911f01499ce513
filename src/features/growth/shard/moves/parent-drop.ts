// Has one replica of a parent drop the keys that have moved to its children, on its disk and in the tier.
//
// Owner: the shard of the replica. It counts for one partition epoch: see features/growth/controller/key-moves.ts.

import type { KeyDrop, MovedKeys } from '../../../../storage/log/key-drop.ts'
import type { PartitionLog } from '../../../../storage/log/partition-log.ts'
import { keyDrops } from '../growth-policy.ts'

export class ParentDrop {
  readonly keys: MovedKeys
  readonly partitionEpoch: number
  readonly #log: PartitionLog
  #drop: KeyDrop | null = null

  constructor(log: PartitionLog, keys: MovedKeys, partitionEpoch: number) {
    this.#log = log
    this.keys = keys
    this.partitionEpoch = partitionEpoch
  }

  isDone(isLeader: boolean): boolean {
    const hasTierWork = isLeader && this.#log.tier !== null && this.#drop?.isDoneInTier !== true
    return this.#drop?.isDoneOnDisk === true && !hasTierWork
  }

  /** Returns true if the cleaner has got new work. The replica must be in the ISR. */
  begin(): boolean {
    const log = this.#log
    const { keys } = this
    // A mirror has yet to get the rest. Any other log that ends before its cut gets no moved key any more.
    const isWhole = log.endOffset >= keys.endOffset || !log.config.isCopy
    if (this.#drop !== null || !isWhole) return false

    const endOffset = Math.min(keys.endOffset, log.endOffset)
    if (log.active.baseOffset < endOffset) log.roll()
    this.#drop = { keys, endOffset, isDoneOnDisk: log.segments[0]!.baseOffset >= endOffset, isDoneInTier: false }
    keyDrops.set(log, this.#drop)
    return true
  }

  end(): void {
    if (keyDrops.get(this.#log) === this.#drop) keyDrops.delete(this.#log)
  }
}
