// Decides what follows when a handler throws: another attempt after a backoff, a new start of its partition, or giving its record up.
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

export class HandlerFailures<Each extends Item> {
  readonly #options: HandlerFailuresOptions<Each>
  /** By partition name, the record for which the partition has last begun again. Its task has not survived that. */
  readonly #restarts = new Map<string, { readonly offset: number; readonly failureCount: number }>()

  constructor(options: HandlerFailuresOptions<Each>) {
    this.#options = options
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
    await pause(
      isRestart ? RESTART_MS : Math.min(BACKOFF_MS * 2 ** (failureCount - 1), BACKOFF_MS_MAX),
      partition.signal,
    )
    if (!isRestart) return
    this.#restarts.set(partition.name, { offset: records[index]!.offset, failureCount })
    partition.isStopping = true
  }

  async #giveUp(task: Task<Each>, partition: AssignedPartition<Each>, error: unknown): Promise<void> {
    const { isBulk, givingUp, report } = this.#options
    if (isBulk && task.end - task.index > 1) {
      task.aloneUntil = task.end
      return
    }
    const record = task.records[task.index]!
    while (!partition.isStopping) {
      try {
        await givingUp!.giveUp(record, error, task.failureCount)
        task.index++
        task.failureCount = 0
        return
      } catch (failure) {
        if (await report(failure, partition, record.offset)) await pause(RESTART_MS, partition.signal)
      }
    }
  }
}
