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
import {
  BATCH_BASE_SEQUENCE,
  BATCH_FLAGS,
  BATCH_HAS_HASHED_KEY,
  BATCH_KEY_FIRST,
  BATCH_KEY_STRIDE,
  BATCH_PRODUCER_EPOCH,
  KEY_HASH_MASK,
  KEY_HASH_SHIFT,
} from '../../../base/native/contract.ts'
import { WHOLE_NUDGES_VERSION_MAX } from '../../../server/api/00-produce.ts'
import { MISPLACED_KEYS, OLD_PARTITION_COUNT, STILL_GROWING } from '../../../server/api/record-errors.ts'
import type { Append } from '../../../server/shard/produce/append.ts'
import type { GrowthGate } from '../../../server/shard/produce/appends.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { isClosed, lastStepOf, UNSEALED } from '../model/growth.ts'
import { awaitsCopy } from '../model/key-moves.ts'
import { type Sender, Senders } from './senders.ts'
import type { WholeNudges } from './whole-nudges.ts'

export class KeyGate implements GrowthGate {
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

  admit(append: Append, producerId: number, rows: Int32Array, at: number): number {
    const log = append.log!
    const { partition } = log.identity
    if (isClosed(log.config.growth!, partition) || awaitsCopy(log.config.growth!, partition, log.endOffset))
      return this.#defer(STILL_GROWING, log, producerId, rows, at)

    const senders = this.#senders.get(log)
    if (senders === undefined) return ErrorCode.None
    const nowMs = this.#nowMs()
    if (senders.isPaused(senderOf(append, producerId), nowMs))
      return this.#defer(OLD_PARTITION_COUNT, log, producerId, rows, at)
    const overtakes =
      isUnknown(log, producerId) &&
      senders.overtakes(producerId, rows[at + BATCH_PRODUCER_EPOCH]!, rows[at + BATCH_BASE_SEQUENCE]!, nowMs)
    return overtakes ? STILL_GROWING : ErrorCode.None
  }

  checkKeys(append: Append, producerId: number, rows: Int32Array, at: number): number {
    const log = append.log!
    const { growth, keyHashId, acceptsStrays } = log.config
    if (keyHashId === NO_HASH_ID) return ErrorCode.None
    const { partition } = log.identity
    const { from, to, cuts } = lastStepOf(growth!)
    const isUnsealed = partition < from && cuts[partition] === UNSEALED
    // Before its first growth a topic took any key in any partition.
    const takesAnyKey = acceptsStrays || (isUnsealed && growth!.steps.length === 1)

    // Another thread may have validated the batch before the topic had this hash.
    if ((rows[at + BATCH_FLAGS]! & KEY_HASH_MASK) >> KEY_HASH_SHIFT !== keyHashId)
      return takesAnyKey ? ErrorCode.None : this.#defer(STILL_GROWING, log, producerId, rows, at)
    const nowMs = this.#nowMs()
    const sender = senderOf(append, producerId)
    this.#senders.get(log)?.onBatch(sender, nowMs)
    if (belongsIn(partition, to, rows, at)) return ErrorCode.None

    const senders = this.#sendersOf(log)
    const isTaken = takesAnyKey || (isUnsealed && belongsIn(partition, from, rows, at))
    const isNudgedWhole =
      append.apiVersion <= WHOLE_NUDGES_VERSION_MAX && this.#wholeNudges.covers(log.identity.topicId)
    const mayNudge = !isNudgedWhole && (!isTaken || (isUnsealed && senders.mayNudgeEarly))
    if (isTaken) senders.lastStrayMs = nowMs
    if (mayNudge && senders.takeNudge(sender, nowMs)) return this.#defer(OLD_PARTITION_COUNT, log, producerId, rows, at)
    return isTaken ? ErrorCode.None : MISPLACED_KEYS
  }

  /** Refuses a batch that its producer will retry. */
  #defer(error: number, log: PartitionLog, producerId: number, rows: Int32Array, at: number): number {
    if (isUnknown(log, producerId)) {
      const epoch = rows[at + BATCH_PRODUCER_EPOCH]!
      this.#sendersOf(log).onFirstBatchRefused(producerId, epoch, rows[at + BATCH_BASE_SEQUENCE]!, this.#nowMs())
    }
    return error
  }

  #sendersOf(log: PartitionLog): Senders {
    if (!this.#senders.has(log)) this.#senders.set(log, new Senders())
    return this.#senders.get(log)!
  }
}

/** Returns whether every key of the batch belongs in the partition, of a topic with that many. */
function belongsIn(partition: number, partitionCount: number, rows: Int32Array, at: number): boolean {
  if ((rows[at + BATCH_FLAGS]! & BATCH_HAS_HASHED_KEY) === 0) return true
  return (
    (rows[at + BATCH_KEY_FIRST]! >>> 0) % partitionCount === partition &&
    (rows[at + BATCH_KEY_STRIDE]! >>> 0) % partitionCount === 0
  )
}

function senderOf({ connectionId }: Append, producerId: number): Sender {
  return producerId >= 0 ? producerId : -1 - connectionId
}

function isUnknown({ producers }: PartitionLog, producerId: number): boolean {
  return producerId >= 0 && (producers?.epochOf(producerId) ?? -1) < 0
}
