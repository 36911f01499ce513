// Has one replica of a parent drop the keys that have moved to its children, on its disk and in the tier.
//
// Owner: the shard of the replica. It counts for one partition epoch: see features/growth/controller/key-moves.ts.

import type { KeyDrop } from '../../../../storage/log/key-drop.ts'
import type { PartitionLog } from '../../../../storage/log/partition-log.ts'
import { isReadOnly } from '../../../mirror/model/mirror.ts'
import type { MovedKeys } from '../../model/key-moves.ts'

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
    const isWhole = log.endOffset >= keys.cut || !isReadOnly(log.config.mirror)
    if (this.#drop !== null || !isWhole) return false

    const endOffset = Math.min(keys.cut, log.endOffset)
    if (log.active.baseOffset < endOffset) log.roll()
    this.#drop = { keys, endOffset, isDoneOnDisk: log.segments[0]!.baseOffset >= endOffset, isDoneInTier: false }
    log.keyDrop = this.#drop
    return true
  }

  end(): void {
    if (this.#log.keyDrop === this.#drop) this.#log.keyDrop = null
  }
}
