// One partition's log as a simulated disk has it. A crash takes what was not written, and a power cut also what was not
// fsynced.

import type { ArenaView } from '../../../src/base/memory/arena.ts'
import {
  BATCH_HEADER_BYTES,
  batchBaseOffset,
  batchCrc,
  batchLastOffset,
  batchLeaderEpoch,
} from '../../../src/base/wire/record-batch.ts'
import { LeaderEpochs } from '../../../src/cluster/replication/leader-epochs.ts'
import { ProducerState } from '../../../src/storage/log/producers/producer-state.ts'
import { countProducer } from '../../../src/storage/log/read/segment-walk.ts'

/** A batch, which never changes. Its header names its content by the CRC. */
export class StoredBatch {
  readonly bytes: Uint8Array
  readonly baseOffset: number
  readonly nextOffset: number
  readonly leaderEpoch: number
  readonly content: number

  /** Copies the batch that lies there. */
  constructor({ bytes, view }: ArenaView, at: number) {
    this.bytes = bytes.slice(at, at + BATCH_HEADER_BYTES)
    this.baseOffset = batchBaseOffset(view, at)
    this.nextOffset = batchLastOffset(view, at) + 1
    this.leaderEpoch = batchLeaderEpoch(view, at)
    this.content = batchCrc(view, at)
  }

  isSame({ baseOffset, leaderEpoch, content }: StoredBatch): boolean {
    return baseOffset === this.baseOffset && leaderEpoch === this.leaderEpoch && content === this.content
  }
}

export class StoredLog {
  readonly batches: StoredBatch[] = []
  /** The deleted batches, whose producers are still known, as in a checkpoint. */
  readonly #deleted: StoredBatch[] = []
  /** The number of batches that survive a crash of the process, and a power cut. */
  writtenCount = 0
  syncedCount = 0
  startOffset = 0
  /** The last leader epoch that began here, whether or not it has a record: its start is in the journal. */
  lastEpoch: readonly [epoch: number, startOffset: number] | null = null
  /** The high watermark in the last checkpoint. */
  highWatermark = 0

  get endOffset(): number {
    return this.batches.at(-1)?.nextOffset ?? this.startOffset
  }

  get syncedEnd(): number {
    return this.batches[this.syncedCount - 1]?.nextOffset ?? this.startOffset
  }

  /** The index of the batch that holds `offset`, or of the next; the number of batches if there is none. */
  indexOf(offset: number): number {
    let index = this.batches.length
    while (index > 0 && this.batches[index - 1]!.nextOffset > offset) index--
    return index
  }

  /** Removes the batches from the one that holds `offset` on, for good. */
  truncateTo(offset: number): void {
    const count = this.indexOf(offset)
    this.batches.length = count
    this.writtenCount = Math.min(this.writtenCount, count)
    this.syncedCount = Math.min(this.syncedCount, count)
    this.highWatermark = Math.min(this.highWatermark, this.endOffset)
    if (this.lastEpoch !== null && this.lastEpoch[1] >= offset) this.lastEpoch = null
  }

  /** Empties the log, which begins at `offset` then. */
  restartAt(offset: number): void {
    this.truncateTo(0)
    this.#deleted.length = 0
    this.startOffset = offset
    this.highWatermark = offset
    this.lastEpoch = null
  }

  /** Deletes the batches that end before `offset`. */
  advanceStart(offset: number): void {
    const gone = this.indexOf(offset)
    this.#deleted.push(...this.batches.splice(0, gone))
    this.writtenCount -= gone
    this.syncedCount -= gone
    this.startOffset = offset
  }

  /** Returns the lost batches. `keeps` says how many of the batches at risk survive. */
  crash(isPowerCut: boolean, keeps: (count: number) => number): readonly StoredBatch[] {
    const certain = isPowerCut ? this.syncedCount : this.writtenCount
    const lost = this.batches.splice(certain + keeps(this.batches.length - certain))
    // Recovery fsyncs what it finds before it is used.
    this.writtenCount = this.batches.length
    this.syncedCount = this.batches.length
    return lost
  }

  leaderEpochs(): LeaderEpochs {
    const epochs = new LeaderEpochs()
    for (const { leaderEpoch, baseOffset } of this.batches) epochs.assign(leaderEpoch, baseOffset)
    const { lastEpoch, endOffset } = this
    if (lastEpoch !== null && lastEpoch[1] === endOffset && lastEpoch[0] > epochs.latest()) epochs.assign(...lastEpoch)
    return epochs
  }

  producersAt(offset: number): ProducerState | null {
    const producers = new ProducerState()
    for (const { bytes, nextOffset } of [...this.#deleted, ...this.batches]) {
      if (nextOffset <= offset) countProducer(producers, new DataView(bytes.buffer), 0, 0)
    }
    return producers.size === 0 ? null : producers
  }
}
