// Verifies the first batch of each transaction with the coordinator before the partition appends it (KIP-890).
//
// Owner: the shard of the partition. While the request is in flight, the producer's transactional batches for that
// partition wait here in order, and their memory is held. Other producers are not delayed.
//
// A verification is also a guard, like Kafka's VerificationGuard. It ends with the first appended batch, or with the
// transaction's marker. Otherwise a late response could let a batch of an ended transaction into the next one.

import { LIMITS } from '../../../base/config/limits.ts'
import { nextBackoffMs } from '../../../base/lib/backoff.ts'
import { Deadlines, type Timed } from '../../../base/lib/deadlines.ts'
import type { ArenaView } from '../../../base/memory/arena.ts'
import { POSTPONED } from '../../../base/model/append-results.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { batchProducerEpoch, NO_SEQUENCE } from '../../../base/wire/record-batch.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { lastEpochOf } from '../../../storage/log/producers/transaction-marker.ts'
import type { Append } from './append.ts'
import type { VerificationRequests } from './verification-requests.ts'

/**
 * From this version of Produce on, the first batch adds the partition to the transaction. Older clients add it
 * themselves.
 */
const ADDS_FROM = 12
const ABORTABLE_FROM = 11
/**
 * The previous transaction is often still ending when the next one begins, and a retry here is cheaper than one by the
 * client. Usually only two fsyncs remain, so the first backoff is short. It doubles up to the limit.
 */
const BACKOFF_MS_MIN = 2
const BACKOFF_MS_MAX = 20
/** Kafka gives up after a tenth of this, but its markers wait for no fsync. franz-go pauses five seconds after that. */
const RETRIES_MS_MAX = 1000

export interface TransactionVerificationsOptions {
  arenas: readonly ArenaView[]
  requests: Pick<VerificationRequests, 'addPartition'>
  reject: (append: Append, error: number) => void
  wake: () => void
}

/** The producer whose records are to be written to a transaction. */
export interface VerifiedProducer {
  readonly transactionalId: string
  readonly producerId: number
  readonly producerEpoch: number
  /** Whether the partition is added to the transaction. Otherwise it must be in it already. */
  readonly addsPartition: boolean
}

export interface VerificationResult {
  /** The verification to append the records with. Null if the transaction is open in the partition. */
  readonly verification: TransactionVerification | null
  readonly error: ErrorCode
}

export class TransactionVerification implements Timed {
  readonly log: PartitionLog
  readonly producerId: number
  readonly producerEpoch: number
  /** Whether the producer uses transaction version 2, where each marker carries the next epoch. */
  readonly addsPartition: boolean
  readonly leaderEpoch: number
  /** The lowest sequence among the verified batches. No later batch is appended before that one. */
  lowestSequence: number
  isAllowed = false
  readonly queue: Append[] = []
  retryUntilMs = 0
  backoffMs = 0
  deadlineMs = 0
  heapIndex = -1

  constructor(
    log: PartitionLog,
    producerId: number,
    producerEpoch: number,
    addsPartition: boolean,
    baseSequence: number,
  ) {
    this.log = log
    this.producerId = producerId
    this.producerEpoch = producerEpoch
    this.addsPartition = addsPartition
    this.leaderEpoch = log.partition.leaderEpoch
    this.lowestSequence = baseSequence
  }

  /** Returns whether the result also applies to a batch with these properties. */
  isFor(producerEpoch: number, addsPartition: boolean): boolean {
    const isSameProducer = producerEpoch === this.producerEpoch && addsPartition === this.addsPartition
    return isSameProducer && this.leaderEpoch === this.log.partition.leaderEpoch
  }
}

export class TransactionVerifications {
  readonly #options: TransactionVerificationsOptions
  readonly #verifications = new Map<PartitionLog, Map<number, TransactionVerification>>()
  /** The verifications that no batch waits for, least recently used first. */
  readonly #idle = new Set<TransactionVerification>()
  readonly #retries = new Deadlines<TransactionVerification>()
  #results: { verification: TransactionVerification; error: ErrorCode }[] = []
  /** The number of verifications that batches wait for. */
  #waiting = 0
  /** The time of the current tick. */
  nowMs = 0

  constructor(options: TransactionVerificationsOptions) {
    this.#options = options
  }

  /** Whether no batch waits. */
  get isIdle(): boolean {
    return this.#waiting === 0
  }

  /**
   * Returns None if the transactional batch may proceed to `validate`, POSTPONED if it waits here, or else the error
   * that rejects it.
   */
  admit(append: Append, producerId: number, producerEpoch: number, baseSequence: number): number {
    if (append.isAdmitted) return ErrorCode.None
    if (append.transactionalId === null) return ErrorCode.TransactionalIdAuthorizationFailed
    const log = append.log!
    if (producerEpoch < lastEpochOf(log, producerId)) return ErrorCode.InvalidProducerEpoch
    if (!isOpen(log, producerId, producerEpoch)) return this.#enqueue(append, producerId, producerEpoch, baseSequence)
    append.isAdmitted = true
    return ErrorCode.None
  }

  #enqueue(append: Append, producerId: number, producerEpoch: number, baseSequence: number): number {
    const log = append.log!
    const addsPartition = append.apiVersion >= ADDS_FROM
    let verification = this.#find(log, producerId)
    const isWaiting = verification !== undefined && verification.queue.length > 0
    const isSame = verification?.isFor(producerEpoch, addsPartition) === true
    if (verification === undefined || !(isWaiting || isSame)) {
      if (verification?.isAllowed && producerEpoch < verification.producerEpoch) return ErrorCode.InvalidProducerEpoch
      verification = new TransactionVerification(log, producerId, producerEpoch, addsPartition, baseSequence)
      this.#put(verification)
    } else if (isSame) verification.lowestSequence = Math.min(verification.lowestSequence, baseSequence)
    if (verification.isAllowed) {
      append.verification = verification
      append.isAdmitted = true
      return ErrorCode.None
    }
    verification.queue.push(append)
    if (!isWaiting) this.#begin(verification)
    return POSTPONED
  }

  /**
   * Validates an admitted batch just before its append: it must belong to an open transaction, or be the first of a
   * verified one. Duplicates do not get here.
   */
  validate({ log, verification }: Append, producerId: number, producerEpoch: number, baseSequence: number): ErrorCode {
    if (isOpen(log!, producerId, producerEpoch)) return ErrorCode.None
    if (verification === null || this.#find(log!, producerId) !== verification) return ErrorCode.InvalidTxnState
    // Another leader may have written a marker meanwhile. The producer retries.
    if (verification.leaderEpoch !== log!.partition.leaderEpoch) return ErrorCode.NotLeaderOrFollower
    // An earlier batch got a retriable error, and will be sent again.
    if (baseSequence > verification.lowestSequence) return ErrorCode.OutOfOrderSequenceNumber
    const isUnknown = lastEpochOf(log!, producerId) < 0
    return verification.addsPartition && isUnknown && baseSequence > 0
      ? ErrorCode.OutOfOrderSequenceNumber
      : ErrorCode.None
  }

  /** Verifies a transaction for records that this broker writes itself: see `InternalTransaction`. */
  async verify(log: PartitionLog, producer: VerifiedProducer): Promise<VerificationResult> {
    const { transactionalId, producerId, producerEpoch, addsPartition } = producer
    if (producerEpoch < lastEpochOf(log, producerId))
      return { verification: null, error: ErrorCode.InvalidProducerEpoch }
    if (isOpen(log, producerId, producerEpoch)) return { verification: null, error: ErrorCode.None }
    let verification = this.#find(log, producerId)
    if (!verification?.isFor(producerEpoch, addsPartition)) {
      verification = new TransactionVerification(log, producerId, producerEpoch, addsPartition, NO_SEQUENCE)
      this.#put(verification)
    }
    const error = verification.isAllowed ? ErrorCode.None : await this.#request(verification, transactionalId)
    verification.isAllowed ||= error === ErrorCode.None
    if (this.#find(log, producerId) === verification) this.#markIdle(verification)
    return { verification, error }
  }

  /** A batch of the producer's transaction has been appended, so the log now tracks the transaction. */
  onAppended(log: PartitionLog, producerId: number, producerEpoch: number): void {
    const verification = this.#find(log, producerId)
    if (verification?.producerEpoch === producerEpoch) this.#drop(verification)
  }

  /** A marker has ended the producer's transaction. */
  onMarker(log: PartitionLog, producerId: number, producerEpoch: number): void {
    const verification = this.#find(log, producerId)
    if (verification === undefined) return
    // In transaction version 2 the next transaction has the marker's epoch, and its verification may already be
    // waiting.
    const endedEpoch = verification.addsPartition ? producerEpoch - 1 : producerEpoch
    if (verification.producerEpoch <= endedEpoch) this.#drop(verification)
  }

  /**
   * Rejects the batches whose verification has failed, and returns the others in order, to be appended first. A result
   * does not apply to batches of another epoch, which are verified separately. Runs once a tick.
   */
  run(): readonly Append[] {
    for (let due = this.#retries.popDue(this.nowMs); due !== undefined; due = this.#retries.popDue(this.nowMs)) {
      this.#send(due)
    }
    if (this.#results.length === 0) return NOTHING
    const results = this.#results
    this.#results = []
    return results.flatMap(({ verification, error }) => this.#settle(verification, error))
  }

  /** Returns when `run` is due at the latest, or Infinity. */
  nextDeadlineMs(): number {
    return this.#retries.nextMs()
  }

  #find(log: PartitionLog, producerId: number): TransactionVerification | undefined {
    return this.#verifications.size === 0 ? undefined : this.#verifications.get(log)?.get(producerId)
  }

  #put(verification: TransactionVerification): void {
    const { log, producerId } = verification
    const known = this.#find(log, producerId)
    if (known !== undefined) this.#drop(known)
    const ofLog = this.#verifications.get(log)
    if (ofLog === undefined) this.#verifications.set(log, new Map([[producerId, verification]]))
    else ofLog.set(producerId, verification)
  }

  #drop(verification: TransactionVerification): void {
    const ofLog = this.#verifications.get(verification.log)
    this.#idle.delete(verification)
    if (ofLog?.get(verification.producerId) !== verification) return
    ofLog.delete(verification.producerId)
    if (ofLog.size === 0) this.#verifications.delete(verification.log)
  }

  #begin(verification: TransactionVerification): void {
    this.#idle.delete(verification)
    this.#waiting++
    verification.retryUntilMs = this.nowMs + RETRIES_MS_MAX
    verification.backoffMs = BACKOFF_MS_MIN
    this.#send(verification)
  }

  #send(verification: TransactionVerification): void {
    this.#request(verification, verification.queue[0]!.transactionalId!).then((error) => {
      this.#results.push({ verification, error })
      this.#options.wake()
    })
  }

  #request({ log, producerId, producerEpoch, addsPartition }: TransactionVerification, transactionalId: string) {
    const { topic, partition } = log.identity
    const isVerifyOnly = !addsPartition
    const request = { transactionalId, producerId, producerEpoch, topic, partition, isVerifyOnly }
    return this.#options.requests.addPartition(request)
  }

  #settle(verification: TransactionVerification, error: ErrorCode): Append[] {
    if (
      error === ErrorCode.ConcurrentTransactions &&
      verification.addsPartition &&
      this.nowMs < verification.retryUntilMs
    ) {
      verification.deadlineMs = this.nowMs + verification.backoffMs
      verification.backoffMs = nextBackoffMs(verification.backoffMs, BACKOFF_MS_MAX)
      this.#retries.add(verification)
      return []
    }
    this.#waiting--
    verification.isAllowed = error === ErrorCode.None
    if (this.#find(verification.log, verification.producerId) === verification) this.#markIdle(verification)
    const admitted: Append[] = []
    for (const append of verification.queue.splice(0)) {
      const { view } = this.#options.arenas[append.arena]!
      append.isAdmitted = batchProducerEpoch(view, append.offset) === verification.producerEpoch
      append.verification = append.isAdmitted ? verification : null
      if (append.isAdmitted && error !== ErrorCode.None) {
        this.#options.reject(append, producerError(error, append.apiVersion))
      } else admitted.push(append)
    }
    return admitted
  }

  #markIdle(verification: TransactionVerification): void {
    this.#idle.add(verification)
    const [oldest] = this.#idle
    if (this.#idle.size > LIMITS.idleVerificationsMax) this.#drop(oldest!)
  }
}

const NOTHING: readonly Append[] = []

/** A newer epoch belongs to a later transaction: the open one may have ended elsewhere. */
function isOpen(log: PartitionLog, producerId: number, producerEpoch: number): boolean {
  return log.transactions?.isOpen(producerId) === true && lastEpochOf(log, producerId) === producerEpoch
}

/** Maps the coordinator's error to one that the producer understands. */
export function errorForProducer(error: ErrorCode, knowsAbortable: boolean): ErrorCode {
  if (error === ErrorCode.ProducerFenced) return ErrorCode.InvalidProducerEpoch
  if (error === ErrorCode.ClusterAuthorizationFailed) return ErrorCode.InvalidTxnState
  return error === ErrorCode.TransactionAbortable && !knowsAbortable ? ErrorCode.InvalidTxnState : error
}

/** Maps the coordinator's error for a version of Produce. */
function producerError(error: ErrorCode, apiVersion: number): ErrorCode {
  switch (error) {
    case ErrorCode.ConcurrentTransactions:
      return apiVersion >= ADDS_FROM ? error : ErrorCode.NotEnoughReplicas
    // Producers retry after NOT_ENOUGH_REPLICAS without refreshing their metadata.
    case ErrorCode.NetworkException:
    case ErrorCode.CoordinatorLoadInProgress:
    case ErrorCode.CoordinatorNotAvailable:
    case ErrorCode.NotCoordinator:
      return ErrorCode.NotEnoughReplicas
    default:
      return errorForProducer(error, apiVersion >= ABORTABLE_FROM)
  }
}
