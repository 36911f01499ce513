// Decides whether a partition of a grown topic takes a client's batch.
//
// A record with acks=0 does not come here. It has no order to keep, and its producer would never learn of a refusal.
//
// Owner: the shard. It runs for each batch of such a topic, and allocates nothing for one that it takes.
//
// Invariants: a closed child acknowledges nothing, and a parent that is not UNSEALED takes no stray. Both follow from
// the metadata alone, so they hold on every leader, and after a move to another shard.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import { NO_HASH_ID } from '../../../base/model/key-hashes.ts'
import type { OfferedBatch } from '../../../storage/log/log-policy.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { isClosed, lastStepOf, UNSEALED } from '../model/growth.ts'
import { awaitsCopy } from '../model/key-moves.ts'
import type { ShownGrowth } from './growth-policy.ts'
import { MISPLACED_KEYS, OLD_PARTITION_COUNT, STILL_GROWING } from './refusals.ts'
import { type Sender, Senders } from './senders.ts'
import type { WholeNudges } from './whole-nudges.ts'
import { WHOLE_NUDGES_VERSION_MAX } from './whole-nudges.ts'

export class KeyGate {
  readonly #nowMs: () => number
  readonly #wholeNudges: WholeNudges
  readonly #senders = new WeakMap<PartitionLog, Senders>()

  constructor(nowMs: () => number, wholeNudges: WholeNudges) {
    this.#wholeNudges = wholeNudges
    this.#nowMs = nowMs
  }

  renewSenders(log: PartitionLog): Senders {
    const senders = this.#sendersOf(log)
    senders.renew()
    return senders
  }

  admit(log: PartitionLog, batch: OfferedBatch, { growth }: ShownGrowth): number {
    if (batch.acks === 0) return ErrorCode.None
    const { partition } = log.identity
    if (isClosed(growth, partition) || awaitsCopy(growth, partition, log.endOffset))
      return this.#defer(STILL_GROWING, log, batch)
    const senders = this.#senders.get(log)
    if (senders === undefined) return ErrorCode.None
    const nowMs = this.#nowMs()
    if (senders.isPaused(senderOf(batch), nowMs)) return this.#defer(OLD_PARTITION_COUNT, log, batch)
    const overtakes =
      isUnknown(log, batch) && senders.overtakes(batch.producerId, batch.producerEpoch, batch.baseSequence, nowMs)
    return overtakes ? STILL_GROWING : ErrorCode.None
  }

  checkKeys(log: PartitionLog, batch: OfferedBatch, { growth, acceptsStrays }: ShownGrowth): number {
    const { keyHashId } = log.config
    if (keyHashId === NO_HASH_ID || batch.acks === 0) return ErrorCode.None
    const { partition } = log.identity
    const { from, to, cuts } = lastStepOf(growth)
    const isUnsealed = partition < from && cuts[partition] === UNSEALED
    // Before its first growth a topic took any key in any partition.
    const takesAnyKey = acceptsStrays || (isUnsealed && growth.steps.length === 1)
    // Another thread may have validated the batch before the topic had this hash.
    if (batch.keyHashId !== keyHashId) return takesAnyKey ? ErrorCode.None : this.#defer(STILL_GROWING, log, batch)

    const nowMs = this.#nowMs()
    const sender = senderOf(batch)
    this.#senders.get(log)?.onBatch(sender, nowMs)
    if (batch.hasKeysOnlyOf(partition, to)) return ErrorCode.None

    const senders = this.#sendersOf(log)
    const isTaken = takesAnyKey || (isUnsealed && batch.hasKeysOnlyOf(partition, from))
    const isNudgedWhole = batch.apiVersion <= WHOLE_NUDGES_VERSION_MAX && this.#wholeNudges.covers(log.identity.topicId)
    const mayNudge = !isNudgedWhole && (!isTaken || (isUnsealed && senders.mayNudgeEarly))
    if (isTaken) senders.lastStrayMs = nowMs
    if (mayNudge && senders.takeNudge(sender, nowMs)) return this.#defer(OLD_PARTITION_COUNT, log, batch)
    return isTaken ? ErrorCode.None : MISPLACED_KEYS
  }

  /** Refuses a batch that its producer will retry. */
  #defer(error: number, log: PartitionLog, batch: OfferedBatch): number {
    const { producerId, producerEpoch, baseSequence } = batch
    if (isUnknown(log, batch))
      this.#sendersOf(log).onFirstBatchRefused(producerId, producerEpoch, baseSequence, this.#nowMs())
    return error
  }

  #sendersOf(log: PartitionLog): Senders {
    if (!this.#senders.has(log)) this.#senders.set(log, new Senders())
    return this.#senders.get(log)!
  }
}

function senderOf({ connectionId, producerId }: OfferedBatch): Sender {
  return producerId >= 0 ? producerId : -1 - connectionId
}

function isUnknown({ producers }: PartitionLog, { producerId }: OfferedBatch): boolean {
  return producerId >= 0 && (producers?.epochOf(producerId) ?? -1) < 0
}
