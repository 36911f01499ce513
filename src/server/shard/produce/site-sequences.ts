// Checks the sequence of a batch where producers of several sites may meet.
//
// Owner: the shard. Two things differ from the ordinary check:
//
// - A producer that outlives a failover retries the batches that the old site did not acknowledge. The log may have a
//   copy of them, and must not append them again.
// - An id outside the site ranges (base/model/producer-ids.ts) may belong to two live producers, one of each site. No
//   error makes Java's producer ask for another id, and it raises its epoch only once for a batch. So when a second
//   producer shows itself, by another batch with known sequences or by an older epoch, the id's sequences are no longer
//   enforced. A retry of these two may then be doubled or out of order, as without idempotence, but it is never lost.
//
// Invariant: a batch with such an id is acknowledged as a duplicate only if the log has this very batch.

import type { Crc32c } from '../../../base/lib/crc32c.ts'
import type { ArenaView } from '../../../base/memory/arena.ts'
import { PRODUCER_FORGOTTEN, SEQUENCE_DUPLICATE } from '../../../base/model/append-results.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { isInSiteRange, isRetiredProducerId } from '../../../base/model/producer-ids.ts'
import {
  BATCH_CRC_FROM,
  batchAttributes,
  batchBaseSequence,
  batchBytes,
  batchCrc,
  batchIsTransactional,
  batchProducerEpoch,
  batchProducerId,
  batchRecordCount,
  LOG_APPEND_TIME,
  setBatchAttributes,
  setBatchMaxTimestamp,
} from '../../../base/wire/record-batch.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { formerProducersOf } from '../../../storage/log/policy-answers.ts'
import { type ProducerBatch, SEQUENCE_OK } from '../../../storage/log/producers/producer-state.ts'
import type { Append } from './append.ts'

/** These verdicts come from comparing a batch with earlier ones of its id, so the log knows that id. */
const CONFLICTS = [SEQUENCE_DUPLICATE, ErrorCode.OutOfOrderSequenceNumber, ErrorCode.InvalidProducerEpoch]

/**
 * A producer that outlives a failover writes to all its topics on the second site, copied or not. So in a cluster
 * that has jumped to a site range, an id from before the jump may have come from another site in any topic.
 */
export function mayComeFromOtherSite(log: PartitionLog, producerId: number, nextProducerId: number): boolean {
  return producerId >= 0 && (log.config.hasForeignProducers || isRetiredProducerId(producerId, nextProducerId))
}

/** Returns what `PartitionLog.checkSequence` returns. The batch of `append` is in `arena`, and has been validated. */
export function checkSiteSequence(append: Append, arena: ArenaView, crc32c: Crc32c): number {
  const log = append.log!
  const { view } = arena
  const producerId = batchProducerId(view, append.offset)
  const epoch = batchProducerEpoch(view, append.offset)
  const baseSequence = batchBaseSequence(view, append.offset)
  const recordCount = batchRecordCount(view, append.offset)
  const isTransactional = batchIsTransactional(view, append.offset)
  const mayBeShared = !isInSiteRange(producerId)

  // A transaction does not outlive a failover, so its batches are never retries of copied ones.
  const former = isTransactional ? null : formerProducersOf(log)
  const copied = former?.findBatch(producerId, epoch, baseSequence, recordCount)
  // With a shared id, a new producer's first batches match copied ones as a rule, so only a checksum tells them apart.
  if (copied && (!mayBeShared || isSameBatch(copied, append, arena, crc32c))) {
    log.trackProducers().noteDuplicate(copied)
    return SEQUENCE_DUPLICATE
  }
  const mayBeCopied = !mayBeShared && (log.producers?.epochOf(producerId) ?? -1) < 0
  if (mayBeCopied && former?.check(producerId, epoch, baseSequence, recordCount) === PRODUCER_FORGOTTEN) {
    return PRODUCER_FORGOTTEN
  }

  const verdict = log.checkSequence(producerId, epoch, baseSequence, recordCount, isTransactional, append.producerOwner)
  if (!mayBeShared || !CONFLICTS.includes(verdict)) return verdict

  const producers = log.producers!
  if (verdict === SEQUENCE_DUPLICATE) {
    const original = producers.findBatch(producerId, epoch, baseSequence, recordCount)!
    if (isSameBatch(original, append, arena, crc32c)) return verdict
  }

  // The epochs of a transactional producer fence its predecessors, and must stay in force.
  if (isTransactional || log.transactions?.producer(producerId) !== undefined) {
    return verdict === SEQUENCE_DUPLICATE ? ErrorCode.UnknownProducerId : verdict
  }

  // A gap shows no second producer, because the batch before it may have been refused. Sequence 0 follows no batch.
  const isGap = verdict === ErrorCode.OutOfOrderSequenceNumber && baseSequence > 0
  if (!isGap) producers.markShared(producerId)
  return producers.isShared(producerId) ? SEQUENCE_OK : verdict
}

/** When it cannot be told, the answer is no: that may double the batch, whereas a wrong yes would lose it. */
function isSameBatch(stored: ProducerBatch, append: Append, { bytes, view }: ArenaView, crc32c: Crc32c): boolean {
  const { logAppendTime } = append.log!.config
  const { offset } = append
  if (stored.crc === (batchCrc(view, offset) | 0)) return true

  // The leader may have stamped the stored batch with a time, so a copy of this one gets the same stamp.
  const copy = bytes.slice(offset, offset + batchBytes(view, offset))
  const copyView = new DataView(copy.buffer)
  const attributes = batchAttributes(view, offset)
  setBatchAttributes(copyView, 0, logAppendTime ? attributes | LOG_APPEND_TIME : attributes & ~LOG_APPEND_TIME)
  setBatchMaxTimestamp(copyView, 0, stored.maxTimestamp)
  return stored.crc === (crc32c(copy, BATCH_CRC_FROM, copy.length - BATCH_CRC_FROM, 0) | 0)
}
