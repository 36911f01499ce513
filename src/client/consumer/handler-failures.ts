// Carries out what follows when a handler has not simply returned: it has thrown, hung, released or rejected a record,
// or was told to stop. `handling/outcome.ts` decides that. `Reading` calls this on the consumer's thread, and holds the
// task back until it is done. Meanwhile the task takes none of the consumer's concurrency.
//
// An error is reported to the program first. Then the task passes the records that are finished or rejected. For the
// record after those, one of these follows:
// - **Retry.** It is handled again after a backoff, or after the delay of its release. By default that has no limit.
// - **Restart.** If the program stores or commits its offsets itself, the handler may have done so before it threw. A
//   retry could then apply a record twice. So the partition is stopped, and `GroupReading` begins it again at the
//   offset that is really stored or committed.
// - **Give up.** If the program has set a limit on attempts, the record is rejected: it is skipped, or becomes a dead
//   letter.
// - **Isolate.** If a call with several records reaches that limit, it is unknown which of them fails. Each then gets a
//   call of its own, so that the good ones are not given up with it.
//
// Invariant: a task passes a rejected record only after its dead letter is stored.

import { NO_EPOCH } from '../../base/model/ids.ts'
import type { Cooling } from '../handling/cooling.ts'
import type { HandlerCall, Rejection, Thrown } from '../handling/handler-call.ts'
import { type Ending, FIXED_BACKOFF_MS, hintsAtOutage, outcomeOf, waitMsOf } from '../handling/outcome.ts'
import type { EngineError } from '../log/errors.ts'
import { pause } from '../routing/retries.ts'
import type { AssignedPartition } from './assigned-partition.ts'
import type { DecodedRecord, Task } from './partition-work.ts'

/** This says when a record that has failed is tried again, and how it is given up. */
export interface FailurePolicy<Decoded> {
  /** It is infinite if only a handler's `reject` gives a record up. */
  readonly attemptsMax: number
  /** A record that cannot be decoded is given up at once, because further attempts cannot help it. */
  readonly givesUpUndecodable: boolean
  backoffMsAfter(attemptCount: number, error: unknown): number
  /** Resolves when the consumer may pass the record. If it rejects, it is called again. */
  giveUp(record: Decoded, error: unknown, attemptCount: number, isRejected: boolean): Promise<void>
}

/** A task with the call that handles it. */
export interface Attempt<Decoded extends DecodedRecord> {
  readonly task: Task<Decoded>
  readonly partition: AssignedPartition<Decoded>
  readonly call: HandlerCall
}

export interface HandlerFailuresOptions<Decoded extends DecodedRecord> {
  readonly policy: FailurePolicy<Decoded>
  /**
   * This lowers the concurrency while all handlers fail. It is null where a failure frees no place for a new record.
   */
  readonly cooling: Cooling | null
  /** Tells the program of an error. Resolves to false if the consumer ends for it, or has lost the partition. */
  report(error: unknown, partition: AssignedPartition<Decoded>, offset: number): Promise<boolean>
  onHandled(count: number): void
}

/** A restart replaces the partition's object and its tasks. This state has to survive, or no limit would be reached. */
interface StateBeforeRestart {
  /** A topic that is created again must not inherit the state. */
  readonly topicId: string
  /** This is the offset of the record that has failed. */
  readonly offset: number
  readonly failureCount: number
  readonly isolateUntilOffset: number
}

export class HandlerFailures<Decoded extends DecodedRecord> {
  readonly #options: HandlerFailuresOptions<Decoded>
  readonly #restartsByName = new Map<string, StateBeforeRestart>()

  constructor(options: HandlerFailuresOptions<Decoded>) {
    this.#options = options
  }

  /** Lets the first task after a restart go on counting and isolating. */
  resume(task: Task<Decoded>, partition: AssignedPartition<Decoded>): void {
    const state = this.#restartsByName.get(partition.name)
    if (state === undefined) return
    this.#restartsByName.delete(partition.name)
    if (state.topicId !== partition.topicId) return

    partition.isolateUntilOffset = state.isolateUntilOffset
    if (state.offset === task.offsetToReport) task.failureCount = state.failureCount
  }

  /** Passes the records up to `lastOffset` that have succeeded or are given up, but no released one. */
  pass({ task, partition, call }: Attempt<Decoded>, lastOffset: number): void {
    const endOffset = Math.min(lastOffset + 1, call.released?.offset ?? Number.POSITIVE_INFINITY)
    for (; task.index < task.records.length && !partition.isLost; task.index++) {
      const { offset } = task.records[task.index]!
      const rejection = call.rejected?.get(offset)
      if (offset >= endOffset || rejection?.isGivenUp === false) return
      if (rejection === undefined) this.#options.onHandled(1)
      task.failureCount = 0
    }
  }

  /** Makes one attempt to give up the rejected records up to `lastOffset`. Their letters are sent together. */
  async giveUpRejected({ task, call }: Attempt<Decoded>, lastOffset: number, isRejected = true): Promise<void> {
    const giveUp = async (record: Decoded, rejection: Rejection) => {
      await this.#options.policy.giveUp(record, rejection.cause, task.failureCount + 1, isRejected)
      rejection.isGivenUp = true
    }
    const givingUp = task.records.slice(task.index).flatMap((record) => {
      const rejection = call.rejected?.get(record.offset)
      return record.offset <= lastOffset && rejection?.isGivenUp === false ? [giveUp(record, rejection)] : []
    })
    for (const result of await Promise.allSettled(givingUp)) if (result.status === 'rejected') throw result.reason
  }

  /**
   * Carries out what the call has left, and resolves to the wait before the task's next turn. The caller counts this as
   * running, or the partition's next owner would repeat the records and their dead letters.
   */
  async settle(attempt: Attempt<Decoded>, thrown: Thrown | null): Promise<Retry | null> {
    const { task, partition, call } = attempt
    const { policy, report, cooling } = this.#options
    const error = thrown?.error
    if (thrown !== null && call.isFailure(thrown) && !(await report(error, partition, task.offsetToReport))) return null
    const doneOffset = thrown === null && !call.isInterrupted ? call.lastOffset : lastDecidedOf(attempt)
    if (!(await this.#passAll(attempt, doneOffset, true))) return null
    const record = task.records[task.index]
    if (record === undefined || !call.has(record.offset)) return null

    // If the outcome of a transaction is unknown, it may have committed the record's offset. Only a restart can tell.
    const mayGiveUp = !partition.isTransactional || (error as EngineError)?.mayBeWritten !== true
    const ending: Ending = {
      ...call.endingOf(record.offset, thrown),
      isLastAttempt: mayGiveUp && task.failureCount + 1 >= policy.attemptsMax,
      givesUpUndecodable: policy.givesUpUndecodable,
    }
    const outcome = outcomeOf(ending)
    const isDead = outcome.fate === 'dead'
    if (isDead && record.offset === call.lastOffset) {
      call.exhaust(record.offset, error)
      await this.#passAll(attempt, record.offset, false)
      return null
    }
    // The partition's next owner begins at once.
    if (ending.interruption !== 'none' && partition.isStopping) return null

    if (outcome.usesAttempt) task.failureCount++
    if (isDead) partition.isolateUntilOffset = call.lastOffset + 1
    if (hintsAtOutage(ending, outcome)) cooling?.onFailure()
    const namedMs = isDead ? null : (call.released?.delayMs ?? null)
    const waitMs = waitMsOf(outcome, namedMs, () => policy.backoffMsAfter(task.failureCount, error))
    const needsRestart = partition.isTransactional || partition.stored !== null
    return { waitMs: needsRestart ? Math.max(waitMs, FIXED_BACKOFF_MS) : waitMs, needsRestart }
  }

  /** Resolves when the task may be scheduled again. The partition may be released meanwhile. */
  async wait({ task, partition }: Attempt<Decoded>, { waitMs, needsRestart }: Retry): Promise<void> {
    await pause(waitMs, partition.signal)
    if (!needsRestart) return

    const { name, topicId, isolateUntilOffset } = partition
    const { offsetToReport: offset, failureCount } = task
    this.#restartsByName.set(name, { topicId, offset, failureCount, isolateUntilOffset })
    partition.isStopping = true
  }

  /** Resolves to false if the partition has stopped before the dead letters could be written. */
  async #passAll(attempt: Attempt<Decoded>, doneOffset: number, isRejected: boolean): Promise<boolean> {
    const { task, partition, call } = attempt
    const lastOffset = Math.min(doneOffset, (call.released?.offset ?? Number.POSITIVE_INFINITY) - 1)
    const indexBefore = task.index
    let isWritten = false
    do {
      try {
        if (call.rejected !== null && !partition.isLost) await this.giveUpRejected(attempt, lastOffset, isRejected)
        isWritten = true
      } catch (error) {
        const mayGoOn = await this.#options.report(error, partition, task.offsetToReport)
        if (mayGoOn && !partition.isStopping) await pause(FIXED_BACKOFF_MS, partition.signal)
      }
    } while (!isWritten && !partition.isStopping)
    this.pass(attempt, lastOffset)

    const passed = task.records.slice(indexBefore, task.index)
    const isUncommitted = ({ offset }: Decoded) => offset >= partition.transactionOffset && call.rejected?.has(offset)
    if (partition.isTransactional && passed.some(isUncommitted)) restartAfter(partition, passed.at(-1)!)
    return isWritten && !partition.isLost
  }
}

export interface Retry {
  readonly waitMs: number
  readonly needsRestart: boolean
}

/** Returns the last offset up to which the handler has finished or rejected every record. */
function lastDecidedOf<Decoded extends DecodedRecord>({ task, call }: Attempt<Decoded>): number {
  let decidedOffset = call.finishedOffset
  for (let index = task.index; index < task.records.length; index++) {
    const { offset } = task.records[index]!
    if (offset > decidedOffset && !call.rejected?.has(offset)) break
    decidedOffset = Math.max(decidedOffset, offset)
  }
  return decidedOffset
}

/**
 * No transaction commits the offset of a record that is given up, so the member has to. It may do so only while no
 * handler runs, or its commit could overwrite a transaction's later one. So the partition is stopped for that commit.
 */
function restartAfter<Decoded extends DecodedRecord>(partition: AssignedPartition<Decoded>, record: Decoded): void {
  const epoch = partition.position?.lastEpoch ?? NO_EPOCH
  partition.resumeOverride = { offset: Math.max(record.offset + 1, partition.transactionOffset), epoch }
  partition.isStopping = true
}
