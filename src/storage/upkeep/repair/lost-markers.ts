// Makes the abort markers anew that a leader's segment has lost, from its index of aborted transactions.
//
// A consumer takes a producer's records for aborted until it meets the marker. Without it, it would drop that
// producer's next transaction too, and a replica that copies the log would show the aborted one.
import type { Crc32c } from '../../../base/lib/crc32c.ts'
import type { Disk } from '../../../base/lib/env.ts'
import type { OffsetRange } from '../../../base/model/damage.ts'
import {
  batchIsTransactional,
  batchMaxTimestamp,
  batchProducerEpoch,
  batchProducerId,
  setBatchBaseOffset,
  setBatchLeaderEpoch,
} from '../../../base/wire/record-batch.ts'
import { RecordBatchBuilder } from '../../../base/wire/record-batch-builder.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { markerBatch } from '../../log/producers/transaction-marker.ts'
import { loadAborted } from '../../log/segment/aborted-index.ts'
import type { Segment } from '../../log/segment/segment.ts'

export class LostMarkers {
  readonly #options: { readonly disk: Disk; readonly crc32c: Crc32c }
  readonly #log: PartitionLog
  readonly #segment: Segment
  /** The index has no epochs. One that is too low fences nobody, so 0 stands in for an unknown one. */
  readonly #producerEpochs = new Map<number, number>()
  #timestampMs = 0

  constructor(options: { readonly disk: Disk; readonly crc32c: Crc32c }, log: PartitionLog, segment: Segment) {
    this.#options = options
    this.#log = log
    this.#segment = segment
  }

  /** Gets the segment's batches in order. */
  onBatch(batch: Uint8Array): void {
    const view = new DataView(batch.buffer, batch.byteOffset, batch.length)
    this.#timestampMs = Math.max(this.#timestampMs, batchMaxTimestamp(view, 0))
    if (batchIsTransactional(view, 0)) this.#producerEpochs.set(batchProducerId(view, 0), batchProducerEpoch(view, 0))
  }

  /** A follower gets none, because it takes the original from its leader sooner or later. */
  async within({ from, to }: OffsetRange): Promise<{ readonly offset: number; readonly batch: Uint8Array }[]> {
    const { disk, crc32c } = this.#options
    const { partition, leaderEpochs } = this.#log
    if (!partition.isLeader) return []
    const aborted = this.#segment.aborted ?? (await loadAborted(disk, this.#segment)) ?? []
    const lost = aborted.filter(({ lastOffset }) => lastOffset >= from && lastOffset < to)
    return lost.map(({ producerId, lastOffset: offset }) => {
      const producerEpoch = this.#producerEpochs.get(producerId) ?? 0
      const marker = { producerId, producerEpoch, isCommit: false, coordinatorEpoch: 0, timestampMs: this.#timestampMs }
      const batch = markerBatch(new RecordBatchBuilder(crc32c), marker)
      const view = new DataView(batch.buffer, batch.byteOffset, batch.length)
      setBatchBaseOffset(view, 0, offset)
      setBatchLeaderEpoch(view, 0, leaderEpochs.at(offset))
      return { offset, batch }
    })
  }
}
