// Decides what follows when a handler throws. `Reading` calls it on the consumer's thread, and holds the failed task
// back until the decision is carried out. Meanwhile the task takes none of the consumer's concurrency.
//
// The error is reported to the program first. Then one of these follows:
// - **Retry.** The same record is handled again after a backoff. This is the default, and has no limit.
// - **Restart.** If the program stores or commits its offsets itself, the handler may have done so before it threw. A
//   retry could then apply a record twice. So the partition is stopped, and `GroupReading` begins it again at the
//   offset that is really stored or committed.
// - **Give up.** If the program has set a limit on attempts, the record is skipped or becomes a dead letter.
// - **Isolate.** If a call with several records reaches that limit, it is unknown which of them fails. Each then gets a
//   call of its own, so that the good ones are not given up with it.
import { backoffMsAfter } from '../../base/lib/backoff.ts'
import { NO_EPOCH } from '../../base/model/ids.ts'
import type { Cooling } from '../cooling.ts'
import { type EngineError, RegistryUnavailableError, UndecodableError } from '../log/errors.ts'
import { BACKOFF_MS, pause } from '../routing/retries.ts'
import type { AssignedPartition } from './assigned-partition.ts'
import type { DecodedRecord, Task } from './partition-work.ts'

/**
 * The backoff of a record doubles up to this limit. It trades the load on a failing dependency against the delay after
 * that has recovered, and was chosen, not measured.
 */
const RETRY_BACKOFF_MS_MAX = 10_000
/**
 * This wait does not grow. It comes before a restart, and before another attempt at the schema registry, at a dead
 * letter or at loading a stored offset. It keeps those from spinning, and was chosen, not measured.
 */
export const FIXED_BACKOFF_MS = 1000

/** This says when and how a record that keeps failing is given up. */
export interface GivingUp<Decoded> {
  readonly attemptsMax: number
  /** Resolves when the consumer may pass the record. If it rejects, it is called again. */
  giveUp(record: Decoded, error: unknown, attemptCount: number): Promise<void>
}

export interface HandlerFailuresOptions<Decoded extends DecodedRecord> {
  /** This is true if one call of the handler gets several records. */
  readonly isBulk: boolean
  readonly givingUp?: GivingUp<Decoded> | undefined
  /** This lowers the concurrency while all handlers fail. */
  readonly cooling: Cooling
  /** Tells the program of an error. Resolves to false if the consumer ends for it, or has lost the partition. */
  report(error: unknown, partition: AssignedPartition<Decoded>, offset: number): Promise<boolean>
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

  /** Returns `isolateUntilOffset` for a new object of the partition, so that it goes on isolating after a restart. */
  isolateUntilOffsetOf(partition: AssignedPartition<Decoded>): number {
    return this.#stateBeforeRestartOf(partition)?.isolateUntilOffset ?? 0
  }

  /** Resolves when the task may be scheduled again. If its record was given up, `task.index` has moved past it. */
  async handle(task: Task<Decoded>, partition: AssignedPartition<Decoded>, error: unknown): Promise<void> {
    const { cooling, report, givingUp } = this.#options
    // A record that cannot be decoded never reaches the handler, so it is no sign of an outage behind the handler.
    const isUndecodable = error instanceof UndecodableError
    if (!isUndecodable) cooling.onFailure()

    const record = task.records[task.index]
    const mayGoOn = await report(error, partition, task.offsetToReport)
    // There is no record to retry if a batch handler has marked all of them as finished before it threw.
    if (!mayGoOn || record === undefined) return

    // An outage of the schema registry says nothing about the record, so it does not count as an attempt.
    if (error instanceof RegistryUnavailableError) return pause(FIXED_BACKOFF_MS, partition.signal)
    this.#countFailure(task, partition, record.offset)

    // If the outcome of a transaction is unknown, it may have committed the record's offset. Only a restart can tell.
    const mayBeCommitted = partition.isTransactional && (error as EngineError)?.mayBeWritten === true
    // Further attempts cannot help a record that cannot be decoded.
    const isExhausted = givingUp !== undefined && (isUndecodable || task.failureCount >= givingUp.attemptsMax)
    if (isExhausted && !mayBeCommitted) await this.#isolateOrGiveUp(givingUp, task, partition, error)
    else await this.#retryOrRestart(task, partition)
  }

  #stateBeforeRestartOf({ name, topicId }: AssignedPartition<Decoded>): StateBeforeRestart | undefined {
    const state = this.#restartsByName.get(name)
    return state?.topicId === topicId ? state : undefined
  }

  /** Counts this failure, on top of those that the same record had before a restart. */
  #countFailure(task: Task<Decoded>, partition: AssignedPartition<Decoded>, offset: number): void {
    const beforeRestart = this.#stateBeforeRestartOf(partition)
    this.#restartsByName.delete(partition.name)
    if (beforeRestart?.offset === offset) task.failureCount = Math.max(task.failureCount, beforeRestart.failureCount)
    task.failureCount++
  }

  async #retryOrRestart(task: Task<Decoded>, partition: AssignedPartition<Decoded>): Promise<void> {
    const { failureCount, records, index } = task
    const needsRestart = partition.isTransactional || partition.stored !== null
    if (!needsRestart) {
      await pause(backoffMsAfter(failureCount - 1, BACKOFF_MS, RETRY_BACKOFF_MS_MAX), partition.signal)
      return
    }

    await pause(FIXED_BACKOFF_MS, partition.signal)
    const { offset } = records[index]!
    const { name, topicId, isolateUntilOffset } = partition
    this.#restartsByName.set(name, { topicId, offset, failureCount, isolateUntilOffset })
    partition.isStopping = true
  }

  async #isolateOrGiveUp(
    givingUp: GivingUp<Decoded>,
    task: Task<Decoded>,
    partition: AssignedPartition<Decoded>,
    error: unknown,
  ): Promise<void> {
    const { isBulk, report } = this.#options
    const hadSeveralRecords = isBulk && task.end - task.index > 1
    if (hadSeveralRecords) {
      const lastRecord = task.records[task.end - 1]!
      partition.isolateUntilOffset = lastRecord.offset + 1
      // Transactions may have committed some of those records, which must not be handled again.
      if (partition.isTransactional) await this.#retryOrRestart(task, partition)
      return
    }

    const record = task.records[task.index]!
    while (!partition.isStopping) {
      try {
        // Counting as running keeps the partition from being released, or its next owner would write the dead letter
        // again.
        partition.runningCount++
        await givingUp.giveUp(record, error, task.failureCount).finally(() => {
          partition.runningCount--
        })

        task.index++
        task.failureCount = 0
        if (partition.isTransactional) restartAfter(partition, record)
        return
      } catch (giveUpError) {
        const mayGoOn = await report(giveUpError, partition, record.offset)
        if (mayGoOn) await pause(FIXED_BACKOFF_MS, partition.signal)
      }
    }
  }
}

/**
 * No transaction commits the offset of a record that is given up, so the member has to. It may do so only while no
 * handler runs, or its commit could overwrite a transaction's later one. So the partition is stopped for that commit.
 */
function restartAfter<Decoded extends DecodedRecord>(partition: AssignedPartition<Decoded>, record: Decoded): void {
  partition.resumeOverride = { offset: record.offset + 1, epoch: NO_EPOCH }
  partition.isStopping = true
}
