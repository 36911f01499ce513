// A model of a mirror partition's three replicas. A real log that replays a replica's batches gives its producers and
// transactions.

import { topicSettings } from '../../../../src/base/config/topic-configs.ts'
import { batchIsTransactional, batchRecordCount } from '../../../../src/base/wire/record-batch.ts'
import { type MirrorState, NEVER_MIRRORED } from '../../../../src/features/mirror/model/mirror.ts'
import { MirrorPolicy } from '../../../../src/features/mirror/shard/mirror-policy.ts'
import { Batch } from '../../../../src/storage/log/batch.ts'
import { emptyLogAt } from '../../../../src/storage/log/empty-log.ts'
import { PartitionLog } from '../../../../src/storage/log/partition-log.ts'
import { countProducer } from '../../../../src/storage/log/read/segment-walk.ts'
import { type ModelBatch, viewOf } from './source-log.ts'

const SETTINGS = topicSettings(undefined, () => undefined)

export class Replica {
  batches: readonly ModelBatch[] = []
  logStartOffset = 0
  endOffset = 0
  highWatermark = 0
  /** How far it has fetched from the present leader, or -1. */
  fetchedOffset = -1

  get transactions() {
    return this.recover(NEVER_MIRRORED).transactions
  }

  append(batch: ModelBatch): void {
    this.batches = [...this.batches, batch]
    this.endOffset = batch.next
  }

  restart(offset: number): void {
    Object.assign(this, { batches: [], logStartOffset: offset, endOffset: offset, highWatermark: offset })
  }

  follow(leader: Replica): void {
    Object.assign(this, leader, { fetchedOffset: leader.endOffset })
  }

  recover(mirror: MirrorState): PartitionLog {
    const identity = { topic: 't1', topicId: '', partition: 0, directory: '' }
    const policy = new MirrorPolicy(mirror)
    const log = new PartitionLog(
      identity,
      new Int32Array(4),
      { ...SETTINGS, ...policy.settings },
      emptyLogAt(identity, this.batches[0]?.base ?? this.endOffset),
      { wallMs: 0, chance: () => 0 },
    )
    log.policies = [policy]
    for (const { bytes, base: baseOffset, next: nextOffset } of this.batches) {
      const view = viewOf(bytes)
      log.appendAsIs(
        Object.assign(new Batch(), { baseOffset, nextOffset, length: bytes.length }),
        batchRecordCount(view, 0),
        0,
      )
      if (batchIsTransactional(view, 0)) log.trackTransaction(bytes, view, 0)
      countProducer(log.trackProducers(), view, 0, 0)
    }
    return log
  }
}
