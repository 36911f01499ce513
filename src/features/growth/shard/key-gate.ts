// Decides whether a partition of a grown topic takes the batch of an idempotent producer. Its sequence keeps a
// refused batch in order, so the producer can be steered by errors.
//
// Owner: the shard. It runs for each batch of such a topic, and allocates nothing for one that it takes.
//
// Invariants: a closed child acknowledges nothing, and a parent that is not UNSEALED takes no stray. Both follow from
// the metadata alone, so they hold on every leader, and after a move to another shard.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { OfferedBatch } from '../../../storage/log/log-policy.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { ShownGrowth } from './growth-policy.ts'
import { isOpenChild, isUnsealed, placementOf } from './placement.ts'
import { MISPLACED_KEYS, OLD_PARTITION_COUNT, STILL_GROWING } from './refusals.ts'
import { Senders } from './senders.ts'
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
    if (!isOpenChild(growth, log)) return this.#defer(STILL_GROWING, log, batch)
    const senders = this.#senders.get(log)
    if (senders === undefined) return ErrorCode.None
    const nowMs = this.#nowMs()
    if (senders.isPaused(batch.producerId, nowMs)) return this.#defer(OLD_PARTITION_COUNT, log, batch)
    const overtakes =
      isUnknown(log, batch) && senders.overtakes(batch.producerId, batch.producerEpoch, batch.baseSequence, nowMs)
    return overtakes ? STILL_GROWING : ErrorCode.None
  }

  checkKeys(log: PartitionLog, batch: OfferedBatch, shown: ShownGrowth): number {
    const placement = placementOf(log, batch, shown)
    if (placement === 'unknown') return this.#defer(STILL_GROWING, log, batch)
    const nowMs = this.#nowMs()
    this.#senders.get(log)?.onBatch(batch.producerId, nowMs)
    if (placement === 'right') return ErrorCode.None

    const senders = this.#sendersOf(log)
    const isTaken = placement === 'taken'
    const isNudgedWhole = batch.apiVersion <= WHOLE_NUDGES_VERSION_MAX && this.#wholeNudges.covers(log.identity.topicId)
    const mayNudge =
      !isNudgedWhole && (!isTaken || (senders.mayNudgeEarly && isUnsealed(shown.growth, log.identity.partition)))
    if (isTaken) senders.lastStrayMs = nowMs
    if (mayNudge && senders.takeNudge(batch.producerId, nowMs)) return this.#defer(OLD_PARTITION_COUNT, log, batch)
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

function isUnknown({ producers }: PartitionLog, { producerId }: OfferedBatch): boolean {
  return (producers?.epochOf(producerId) ?? -1) < 0
}
