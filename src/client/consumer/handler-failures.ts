// Decides what follows when a handler throws: another attempt after a backoff, a new start of its partition, or giving
// its record up.

import { backoffMsAfter } from '../../base/lib/backoff.ts'
import { NO_EPOCH } from '../../base/model/ids.ts'
import type { Cooling } from '../cooling.ts'
import { type EngineError, RegistryUnavailableError, UndecodableError } from '../log/errors.ts'
import { BACKOFF_MS, pause } from '../routing/retries.ts'
import type { AssignedPartition } from './assigned-partition.ts'
import type { Item, Task } from './partition-work.ts'

const BACKOFF_MS_MAX = 10_000
export const RESTART_MS = 1000

export interface GivingUp<Each> {
  readonly attemptsMax: number
  /** Resolves when the record may be passed. It is called again after a rejection. */
  giveUp(record: Each, error: unknown, attemptCount: number): Promise<void>
}

export interface HandlerFailuresOptions<Each extends Item> {
  readonly isBulk: boolean
  readonly givingUp?: GivingUp<Each> | undefined
  readonly cooling: Cooling
  /** Tells the program. Resolves to false if nothing is to follow. */
  report(error: unknown, partition: AssignedPartition<Each>, offset: number): Promise<boolean>
}

interface Restart {
  readonly offset: number
  readonly failureCount: number
  readonly aloneUntil: number
}

export class HandlerFailures<Each extends Item> {
  readonly #options: HandlerFailuresOptions<Each>
  /** By partition name, the record for which the partition has last begun again. Its task has not survived that. */
  readonly #restarts = new Map<string, Restart>()

  constructor(options: HandlerFailuresOptions<Each>) {
    this.#options = options
  }

  /** A partition that begins again goes on with the search for its failing record. */
  aloneUntilOf(name: string): number {
    return this.#restarts.get(name)?.aloneUntil ?? 0
  }

  /** Resolves when the task may go on, at the same record or at the next. */
  async handle(task: Task<Each>, partition: AssignedPartition<Each>, error: unknown): Promise<void> {
    const { cooling, report, givingUp } = this.#options
    const isUndecodable = error instanceof UndecodableError
    if (!isUndecodable) cooling.onFailure()
    // A batch handler may have finished all of its records before it threw.
    const record = task.records[task.index]
    if (!(await report(error, partition, (record ?? task.records.at(-1)!).offset)) || record === undefined) return

    // An outage of the registry says nothing about the record.
    if (error instanceof RegistryUnavailableError) return pause(RESTART_MS, partition.signal)
    const restart = this.#restarts.get(partition.name)
    if (restart?.offset === record.offset) task.failureCount = Math.max(task.failureCount, restart.failureCount)
    this.#restarts.delete(partition.name)
    task.failureCount++

    // A transaction in doubt may have committed the record's offset, which only a new start can tell.
    const isInDoubt = partition.isTransactional && (error as EngineError)?.mayBeWritten === true
    const isExhausted = givingUp !== undefined && (isUndecodable || task.failureCount >= givingUp.attemptsMax)
    await (isExhausted && !isInDoubt ? this.#giveUp(task, partition, error) : this.#backOff(task, partition))
  }

  async #backOff(task: Task<Each>, partition: AssignedPartition<Each>): Promise<void> {
    const { failureCount, records, index } = task
    // The handler may have stored its offset before it failed, so such a partition begins again at what is stored.
    const isRestart = partition.isTransactional || partition.stored !== null
    await pause(isRestart ? RESTART_MS : backoffMsAfter(failureCount - 1, BACKOFF_MS, BACKOFF_MS_MAX), partition.signal)
    if (!isRestart) return
    this.#restarts.set(partition.name, {
      offset: records[index]!.offset,
      failureCount,
      aloneUntil: partition.aloneUntil,
    })
    partition.isStopping = true
  }

  async #giveUp(task: Task<Each>, partition: AssignedPartition<Each>, error: unknown): Promise<void> {
    const { isBulk, givingUp, report } = this.#options
    if (isBulk && task.end - task.index > 1) {
      partition.aloneUntil = task.records[task.end - 1]!.offset + 1
      // Transactions may have committed some records of the batch, which must not come again.
      if (partition.isTransactional) await this.#backOff(task, partition)
      return
    }
    const record = task.records[task.index]!
    while (!partition.isStopping) {
      try {
        // The partition is not released meanwhile, or its next owner would write the dead letter again.
        partition.runningCount++
        await givingUp!.giveUp(record, error, task.failureCount).finally(() => partition.runningCount--)
        task.index++
        task.failureCount = 0
        if (partition.isTransactional) resumeAfter(partition, record)
        return
      } catch (failure) {
        if (await report(failure, partition, record.offset)) await pause(RESTART_MS, partition.signal)
      }
    }
  }
}

/** No transaction commits a record that is given up. The member may, but only while no handler runs. */
function resumeAfter<Each extends Item>(partition: AssignedPartition<Each>, { offset }: Each): void {
  partition.resumeMark = { offset: offset + 1, epoch: NO_EPOCH }
  partition.isStopping = true
}
