// Asks the coordinator about the first batch of each transaction, before a partition appends it.
//
// Owner: the shard of the partition. While the coordinator is asked, the producer's transactional batches of that partition wait here in
// the order in which they came, and their memory is held. Nobody else is held up.
//
// A check is a token, too. It ends with the first batch that is appended, and with the transaction's marker. Without that, an answer that
// comes late would let a batch of an ended transaction into the next one.
import { LIMITS } from '../../config/limits.ts'
import { Deadlines, type Timed } from '../../lib/deadlines.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { lastEpochOf } from '../../log/producers/transaction-marker.ts'
import type { ArenaView } from '../../memory/arena.ts'
import { ErrorCode } from '../../model/error-codes.ts'
import { batchProducerEpoch, NO_SEQUENCE } from '../../wire/record-batch.ts'
import type { Append } from './append.ts'
import type { VerificationRequests } from './verification-requests.ts'

/** From this version of Produce on, a partition is added to the transaction by its first batch. Before, clients add it. */
const ADDS_FROM = 12
const ABORTABLE_FROM = 11
/**
 * The last transaction often still ends when the next one begins. To try again here is cheaper than to have the client do it. Mostly two
 * syncs are missing, so the first pause is short. Each is twice as long as the one before, up to a limit.
 */
const PAUSE_MS_MIN = 2
const PAUSE_MS_MAX = 20
const RETRIES_MS_MAX = 100

export interface TransactionVerificationsOptions {
  arenas: readonly ArenaView[]
  questions: Pick<VerificationRequests, 'addPartition'>
  refuse: (append: Append, error: number) => void
  wake: () => void
}

/** Whose records are to be written into a transaction. */
export interface CheckedProducer {
  readonly transactionalId: string
  readonly producerId: number
  readonly producerEpoch: number
  /** Has the partition added to the transaction. Else it must be there already. */
  readonly addsPartition: boolean
}

export interface CheckAnswer {
  /** What the records are appended with; null if the transaction is open in the partition. */
  readonly check: TransactionVerification | null
  readonly error: ErrorCode
}

/** `admit` returns an error code or this: the batch waits here. */
export const CHECKING = -200

export class TransactionVerification implements Timed {
  readonly log: PartitionLog
  readonly producerId: number
  readonly producerEpoch: number
  /** Later versions have an epoch for each transaction, and markers have the next one. */
  readonly addsPartition: boolean
  readonly leaderEpoch: number
  /** The lowest sequence of the batches that were checked. Later batches are not appended before that one. */
  lowestSequence: number
  isAllowed = false
  readonly line: Append[] = []
  retryUntilMs = 0
  pauseMs = 0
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

  /** Whether its answer is good for another batch, too. */
  isFor(producerEpoch: number, addsPartition: boolean): boolean {
    const isSameProducer = producerEpoch === this.producerEpoch && addsPartition === this.addsPartition
    return isSameProducer && this.leaderEpoch === this.log.partition.leaderEpoch
  }
}

export class TransactionVerifications {
  readonly #options: TransactionVerificationsOptions
  readonly #checks = new Map<PartitionLog, Map<number, TransactionVerification>>()
  /** Checks that no batch waits for, the one that rests longest first. */
  readonly #resting = new Set<TransactionVerification>()
  readonly #retries = new Deadlines<TransactionVerification>()
  #answers: { check: TransactionVerification; error: ErrorCode }[] = []
  /** Checks that batches wait for. */
  #waiting = 0
  /** The time of this tick. */
  nowMs = 0

  constructor(options: TransactionVerificationsOptions) {
    this.#options = options
  }

  /** No batch waits. */
  get isIdle(): boolean {
    return this.#waiting === 0
  }

  /**
   * ErrorCode.None if the transactional batch may go on: `refusal` judges it when it is appended. CHECKING if it waits here. Else the
   * error that refuses it.
   */
  admit(append: Append, producerId: number, producerEpoch: number, baseSequence: number): number {
    if (append.isAdmitted) return ErrorCode.None
    if (append.transactionalId === null) return ErrorCode.TransactionalIdAuthorizationFailed
    const log = append.log!
    if (producerEpoch < lastEpochOf(log, producerId)) return ErrorCode.InvalidProducerEpoch
    if (!isOpen(log, producerId, producerEpoch)) return this.#check(append, producerId, producerEpoch, baseSequence)
    append.isAdmitted = true
    return ErrorCode.None
  }

  #check(append: Append, producerId: number, producerEpoch: number, baseSequence: number): number {
    const log = append.log!
    const addsPartition = append.apiVersion >= ADDS_FROM
    let check = this.#find(log, producerId)
    const isWaiting = check !== undefined && check.line.length > 0
    const isSame = check?.isFor(producerEpoch, addsPartition) === true
    if (check === undefined || !(isWaiting || isSame)) {
      if (check?.isAllowed && producerEpoch < check.producerEpoch) return ErrorCode.InvalidProducerEpoch
      check = new TransactionVerification(log, producerId, producerEpoch, addsPartition, baseSequence)
      this.#put(check)
    } else if (isSame) check.lowestSequence = Math.min(check.lowestSequence, baseSequence)
    if (check.isAllowed) {
      append.check = check
      append.isAdmitted = true
      return ErrorCode.None
    }
    check.line.push(append)
    if (!isWaiting) this.#begin(check)
    return CHECKING
  }

  /** Why an admitted batch, which is about to be appended and no duplicate, belongs to no transaction, or is not the first of it. */
  refusal({ log, check }: Append, producerId: number, producerEpoch: number, baseSequence: number): ErrorCode {
    if (isOpen(log!, producerId, producerEpoch)) return ErrorCode.None
    if (check === null || this.#find(log!, producerId) !== check) return ErrorCode.InvalidTxnState
    // Another leader may have written a marker meanwhile. The producer tries again.
    if (check.leaderEpoch !== log!.partition.leaderEpoch) return ErrorCode.NotLeaderOrFollower
    // An earlier batch was refused for now, and comes again.
    if (baseSequence > check.lowestSequence) return ErrorCode.OutOfOrderSequenceNumber
    const isUnknown = lastEpochOf(log!, producerId) < 0
    return check.addsPartition && isUnknown && baseSequence > 0 ? ErrorCode.OutOfOrderSequenceNumber : ErrorCode.None
  }

  /** Asks for records that this broker writes itself: see `OwnTransaction`. */
  async check(log: PartitionLog, producer: CheckedProducer): Promise<CheckAnswer> {
    const { transactionalId, producerId, producerEpoch, addsPartition } = producer
    if (producerEpoch < lastEpochOf(log, producerId)) return { check: null, error: ErrorCode.InvalidProducerEpoch }
    if (isOpen(log, producerId, producerEpoch)) return { check: null, error: ErrorCode.None }
    let check = this.#find(log, producerId)
    if (!check?.isFor(producerEpoch, addsPartition)) {
      check = new TransactionVerification(log, producerId, producerEpoch, addsPartition, NO_SEQUENCE)
      this.#put(check)
    }
    const error = check.isAllowed ? ErrorCode.None : await this.#question(check, transactionalId)
    check.isAllowed ||= error === ErrorCode.None
    if (this.#find(log, producerId) === check) this.#rest(check)
    return { check, error }
  }

  /** A batch of the producer's transaction was appended: from now on the log knows of it. */
  onAppended(log: PartitionLog, producerId: number, producerEpoch: number): void {
    const check = this.#find(log, producerId)
    if (check?.producerEpoch === producerEpoch) this.#drop(check)
  }

  /** A marker has ended the producer's transaction. */
  onMarker(log: PartitionLog, producerId: number, producerEpoch: number): void {
    const check = this.#find(log, producerId)
    if (check === undefined) return
    // With an epoch for each transaction, the next one begins with the epoch of the marker, and may be waiting for it.
    const endedEpoch = check.addsPartition ? producerEpoch - 1 : producerEpoch
    if (check.producerEpoch <= endedEpoch) this.#drop(check)
  }

  /**
   * Once a tick. Refuses batches, and returns those that go on, in order: they come before all others. An answer says nothing about
   * batches of another epoch, which are then checked themselves.
   */
  run(): readonly Append[] {
    for (let due = this.#retries.popDue(this.nowMs); due !== undefined; due = this.#retries.popDue(this.nowMs)) {
      this.#ask(due)
    }
    if (this.#answers.length === 0) return NOTHING
    const answers = this.#answers
    this.#answers = []
    return answers.flatMap(({ check, error }) => this.#settle(check, error))
  }

  /** When `run` must be called at the latest: Infinity for never. */
  nextDeadlineMs(): number {
    return this.#retries.nextMs()
  }

  #find(log: PartitionLog, producerId: number): TransactionVerification | undefined {
    return this.#checks.size === 0 ? undefined : this.#checks.get(log)?.get(producerId)
  }

  #put(check: TransactionVerification): void {
    const { log, producerId } = check
    const known = this.#find(log, producerId)
    if (known !== undefined) this.#drop(known)
    const ofLog = this.#checks.get(log)
    if (ofLog === undefined) this.#checks.set(log, new Map([[producerId, check]]))
    else ofLog.set(producerId, check)
  }

  #drop(check: TransactionVerification): void {
    const ofLog = this.#checks.get(check.log)
    this.#resting.delete(check)
    if (ofLog?.get(check.producerId) !== check) return
    ofLog.delete(check.producerId)
    if (ofLog.size === 0) this.#checks.delete(check.log)
  }

  #begin(check: TransactionVerification): void {
    this.#resting.delete(check)
    this.#waiting++
    check.retryUntilMs = this.nowMs + RETRIES_MS_MAX
    check.pauseMs = PAUSE_MS_MIN
    this.#ask(check)
  }

  #ask(check: TransactionVerification): void {
    this.#question(check, check.line[0]!.transactionalId!).then((error) => {
      this.#answers.push({ check, error })
      this.#options.wake()
    })
  }

  #question({ log, producerId, producerEpoch, addsPartition }: TransactionVerification, transactionalId: string) {
    const { topic, partition } = log.identity
    const isVerifyOnly = !addsPartition
    const question = { transactionalId, producerId, producerEpoch, topic, partition, isVerifyOnly }
    return this.#options.questions.addPartition(question)
  }

  #settle(check: TransactionVerification, error: ErrorCode): Append[] {
    if (error === ErrorCode.ConcurrentTransactions && check.addsPartition && this.nowMs < check.retryUntilMs) {
      check.deadlineMs = this.nowMs + check.pauseMs
      check.pauseMs = Math.min(2 * check.pauseMs, PAUSE_MS_MAX)
      this.#retries.add(check)
      return []
    }
    this.#waiting--
    check.isAllowed = error === ErrorCode.None
    if (this.#find(check.log, check.producerId) === check) this.#rest(check)
    const admitted: Append[] = []
    for (const append of check.line.splice(0)) {
      const { view } = this.#options.arenas[append.arena]!
      append.isAdmitted = batchProducerEpoch(view, append.offset) === check.producerEpoch
      append.check = append.isAdmitted ? check : null
      if (append.isAdmitted && error !== ErrorCode.None) {
        this.#options.refuse(append, producerError(error, append.apiVersion))
      } else admitted.push(append)
    }
    return admitted
  }

  #rest(check: TransactionVerification): void {
    this.#resting.add(check)
    const [oldest] = this.#resting
    if (this.#resting.size > LIMITS.transactionChecksRestingMax) this.#drop(oldest!)
  }
}

const NOTHING: readonly Append[] = []

/** A newer epoch is of a later transaction: the open one may have ended elsewhere. */
function isOpen(log: PartitionLog, producerId: number, producerEpoch: number): boolean {
  return log.transactions?.isOpen(producerId) === true && lastEpochOf(log, producerId) === producerEpoch
}

/** The coordinator's error as a producer understands it that knows TRANSACTION_ABORTABLE, or does not. */
export function errorForProducer(error: ErrorCode, knowsAbortable: boolean): ErrorCode {
  if (error === ErrorCode.ProducerFenced) return ErrorCode.InvalidProducerEpoch
  if (error === ErrorCode.ClusterAuthorizationFailed) return ErrorCode.InvalidTxnState
  return error === ErrorCode.TransactionAbortable && !knowsAbortable ? ErrorCode.InvalidTxnState : error
}

/** The same for a version of Produce. */
function producerError(error: ErrorCode, apiVersion: number): ErrorCode {
  switch (error) {
    case ErrorCode.ConcurrentTransactions:
      return apiVersion >= ADDS_FROM ? error : ErrorCode.NotEnoughReplicas
    // Producers try again after this one, and ask for no metadata.
    case ErrorCode.NetworkException:
    case ErrorCode.CoordinatorLoadInProgress:
    case ErrorCode.CoordinatorNotAvailable:
    case ErrorCode.NotCoordinator:
      return ErrorCode.NotEnoughReplicas
    default:
      return errorForProducer(error, apiVersion >= ABORTABLE_FROM)
  }
}
