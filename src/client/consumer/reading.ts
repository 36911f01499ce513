// Runs the handlers of a set of partitions: the driver of their `PartitionWork`. A group, or the caller, chooses the
// set.
import { Alarm } from '../../base/lib/alarm.ts'
import { Queue } from '../../base/lib/queue.ts'
import { realClock } from '../../base/lib/real-env.ts'
import { clearInterval, clearTimeout, setInterval, setTimeout } from '../../base/lib/timers.ts'
import { Cooling } from '../cooling.ts'
import { HandlerTimeoutError } from '../log/errors.ts'
import { BACKOFF_MS, pause, RETRY_TIMEOUT_MS } from '../routing/retries.ts'
import type { Router } from '../routing/router.ts'
import type { TopicLeaders } from '../routing/topic-leaders.ts'
import { TimeSlice } from '../time-slice.ts'
import { unreadable } from '../unreadable.ts'
import { AssignedPartition } from './assigned-partition.ts'
import { type FetchBudget, Fetcher } from './fetcher.ts'
import { type GivingUp, HandlerFailures, RESTART_MS } from './handler-failures.ts'
import { type Origin, PartitionPosition } from './partition-position.ts'
import type { Decode, Item, Order, Task } from './partition-work.ts'
import type { Range } from './positions.ts'

export interface ReadingOptions<Each extends Item> extends Range {
  readonly router: Router
  readonly budget: FetchBudget
  readonly untilEnd: boolean
  readonly order: Order
  readonly concurrency: number
  readonly handlerTimeoutMs: number
  /** `handle` takes all of a task's records, and resolves to how many it has finished. */
  readonly isBulk: boolean
  decoderOf(partition: AssignedPartition<Each>): Decode<Each>
  /**
   * Each call of `handle` gets a signal of its own, which costs more than a short handler. Otherwise it gets its
   * partition's.
   */
  readonly hasOwnSignals?: boolean
  /** Without it, a record that fails is retried for ever. */
  readonly givingUp?: GivingUp<Each> | undefined
  /** Handles the task's record at its `index`. */
  handle(task: Task<Each>, partition: AssignedPartition<Each>, signal: AbortSignal): unknown
  /** The handler is retried, unless this throws. */
  onError(error: unknown, partition: AssignedPartition<Each>, offset: number | null): void
}

export class Reading<Each extends Item> {
  readonly options: ReadingOptions<Each>
  readonly outageMs: number
  /** By name. */
  readonly partitions = new Map<string, AssignedPartition<Each>>()
  /** It rings when a partition is drained or done, and when the reading stops. */
  readonly alarm = new Alarm()
  readonly #stopping = new AbortController()
  readonly stopped: AbortSignal = this.#stopping.signal
  readonly #fetcher: Fetcher<Each>
  readonly #runnable = new Queue<AssignedPartition<Each>>()
  readonly #running = new Map<Task<Each>, AssignedPartition<Each>>()
  /** The number of records whose handlers have returned. */
  handledCount = 0
  readonly #slice: TimeSlice
  readonly #cooling: Cooling
  readonly #failures: HandlerFailures<Each>
  /** The names of the partitions that the program has paused. A pause outlasts the assignment. */
  readonly #pausedNames = new Set<string>()
  readonly #timer = setInterval(() => this.#tick(), BACKOFF_MS)
  #failure: { readonly error: unknown } | null = null
  #isPaused = false
  #isDispatching = false
  #isFetchDue = false

  constructor(options: ReadingOptions<Each>) {
    this.options = options
    this.#slice = new TimeSlice(options.router)
    this.#cooling = new Cooling(options.concurrency, () => this.#dispatch())
    this.#failures = new HandlerFailures({ ...options, cooling: this.#cooling, report: this.#report })
    // A reader that follows a topic waits for an offline partition as long as it takes.
    this.outageMs = options.untilEnd ? RETRY_TIMEOUT_MS : Number.POSITIVE_INFINITY
    const onFetched = (partitions: readonly AssignedPartition<Each>[]) => {
      this.#slice.begin()
      for (const partition of partitions) this.#offer(partition)
      this.#fetchSoon()
      this.#dispatch()
    }
    this.#fetcher = new Fetcher({
      ...options,
      range: options,
      outageMs: this.outageMs,
      onFetched,
      onFailure: this.fail,
    })
  }

  get isDone(): boolean {
    return this.options.untilEnd && [...this.partitions.values()].every(({ isDone }) => isDone)
  }

  /** It has stopped, and no handler is awaited. */
  get isOver(): boolean {
    return this.stopped.aborted && [...this.partitions.values()].every(({ isDrained }) => isDrained)
  }

  /** The error that has stopped the reading, or null. */
  get failure(): Error | null {
    return (this.#failure?.error as Error) ?? null
  }

  get runningCount(): number {
    return this.#running.size
  }

  /** The total is null while the end of a partition is unknown. */
  get progress(): { done: number; total: number | null } {
    const all = [...this.partitions.values()].flatMap(({ position }) => position?.progress ?? [])
    const total = all.reduce((sum, { total }) => sum + total, 0)
    return { done: all.reduce((sum, { done }) => sum + done, 0), total: Number.isFinite(total) ? total : null }
  }

  add(leaders: TopicLeaders, index: number): AssignedPartition<Each> {
    const partition = new AssignedPartition(leaders, index, this.options.order, this.options.decoderOf)
    partition.isStopping = this.stopped.aborted
    partition.isPaused = this.#pausedNames.has(partition.name)
    partition.aloneUntil = this.#failures.aloneUntilOf(partition.name)
    this.partitions.set(partition.name, partition)
    return partition
  }

  begin(partition: AssignedPartition<Each>, origin: Origin): void {
    if (partition.isStopping) return
    const { untilEnd, router } = this.options
    partition.position = new PartitionPosition(origin, untilEnd, (text) => router.notify(`${partition.name}: ${text}`))
    this.#fetcher.add(partition)
    this.#fetchSoon()
  }

  remove(partition: AssignedPartition<Each>): void {
    this.#lose(partition)
    this.partitions.delete(partition.name)
    this.#fetcher.remove(partition)
  }

  setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused
    this.#dispatch()
  }

  setPartitionPaused(name: string, isPaused: boolean): void {
    if (isPaused) this.#pausedNames.add(name)
    else this.#pausedNames.delete(name)
    const partition = this.partitions.get(name)
    if (partition === undefined) return
    partition.isPaused = isPaused
    this.#advance(partition)
  }

  /** Begins no further handler. */
  readonly stop = (): void => {
    for (const partition of this.partitions.values()) partition.isStopping = true
    this.#stopping.abort()
    this.alarm.ring()
  }

  /** Also aborts the running handlers, and no longer waits for them. */
  abandon(reason: unknown): void {
    for (const partition of this.partitions.values()) this.#lose(partition, reason)
    this.stop()
  }

  readonly fail = (error: unknown): void => {
    this.#failure ??= { error }
    this.stop()
  }

  /** Releases everything, and throws the error that has stopped the reading. */
  end(): void {
    clearInterval(this.#timer)
    for (const partition of this.partitions.values()) this.remove(partition)
    this.#fetcher.close()
    if (this.#failure !== null) throw this.#failure.error
  }

  /** Reports a failure of the program's code, and resolves when it may be repeated. */
  async backOff(error: unknown, partition: AssignedPartition<Each>): Promise<void> {
    await this.#report(error, partition, null)
    await pause(RESTART_MS, partition.signal)
  }

  /** Gives other code of the program as long as a handler. */
  withinTimeout<Result>(what: string, running: Result | Promise<Result>): Promise<Result> {
    const timer = setTimeout(() => this.#timeOut(what), this.options.handlerTimeoutMs).unref()
    return Promise.resolve(running).finally(() => clearTimeout(timer))
  }

  /** Resolves to false if the reading ends for the error, or has lost the partition. */
  readonly #report = async (error: unknown, partition: AssignedPartition<Each>, offset: number | null) => {
    try {
      if (!partition.isLost) await this.options.onError(error, partition, offset)
      return !partition.isLost
    } catch (fatal) {
      this.fail(fatal)
      return false
    }
  }

  #lose(partition: AssignedPartition<Each>, reason?: unknown): void {
    partition.lose(reason)
    if (partition.runningCount === 0) return
    for (const [task, owner] of this.#running) if (owner === partition) task.aborting?.abort(reason)
  }

  #offer(partition: AssignedPartition<Each>): void {
    if (!partition.isQueued) this.#runnable.push(partition)
    partition.isQueued = true
  }

  #dispatch(): void {
    if (this.#isDispatching) return
    this.#isDispatching = true
    const { concurrency } = this.options
    while (this.#running.size + this.#cooling.count < concurrency && !this.#isPaused && this.#runnable.length > 0) {
      const partition = this.#runnable.shift()!
      partition.isQueued = false
      const task = partition.isStopping || partition.isPaused ? undefined : this.#take(partition)
      this.#onProgress(partition)
      if (task === undefined) continue
      this.#offer(partition)
      this.#run(task, partition).catch(this.fail)
    }
    this.#isDispatching = false
  }

  #take({ work, name }: AssignedPartition<Each>): Task<Each> | undefined {
    try {
      return work.take()
    } catch (error) {
      return void this.fail(unreadable(name, work.mark!.offset, error))
    }
  }

  #mayRun({ isStopping, isPaused }: AssignedPartition<Each>): boolean {
    return !isStopping && !isPaused && !this.#isPaused
  }

  async #run(task: Task<Each>, partition: AssignedPartition<Each>): Promise<void> {
    const { handle, isBulk, hasOwnSignals } = this.options
    this.#running.set(task, partition)
    partition.runningCount++
    try {
      while (task.index < task.records.length && this.#mayRun(partition)) {
        task.beganMs = realClock.nowMs()
        if (task.beganMs > this.#slice.endMs) {
          // The wait for its turn is not the handler's time.
          task.beganMs = Number.POSITIVE_INFINITY
          await this.#slice.next()
          if (!this.#mayRun(partition)) break
          task.beganMs = realClock.nowMs()
        }
        if (hasOwnSignals) task.aborting = new AbortController()
        let result = handle(task, partition, task.aborting?.signal ?? partition.signal)
        if (typeof result === 'object') result = await result
        task.aborting = null
        // A handler may return early when it is aborted.
        if (partition.isLost) break
        const count = isBulk ? (result as number) : 1
        task.index += count
        this.handledCount += count
        task.failureCount = 0
        this.#cooling.streak = 0
      }
      this.#settle(task, partition)
    } catch (error) {
      task.aborting = null
      this.#recover(task, partition, error).catch(this.fail)
    }
    partition.runningCount--
    this.#running.delete(task)
    this.#advance(partition)
  }

  async #recover(task: Task<Each>, partition: AssignedPartition<Each>, error: unknown): Promise<void> {
    await this.#failures.handle(task, partition, error)
    this.#settle(task, partition)
    this.#advance(partition)
  }

  #settle(task: Task<Each>, { work }: AssignedPartition<Each>): void {
    if (task.index === task.records.length) work.finish(task)
    else work.giveBack(task)
  }

  #advance(partition: AssignedPartition<Each>): void {
    this.#onProgress(partition)
    this.#offer(partition)
    this.#dispatch()
  }

  #onProgress(partition: AssignedPartition<Each>): void {
    if (this.#fetcher.charge(partition)) this.#fetchSoon()
    if (partition.isDrained || partition.isDone) this.alarm.ring()
  }

  #fetchSoon(): void {
    if (this.#isFetchDue) return
    this.#isFetchDue = true
    void Promise.resolve().then(() => {
      this.#isFetchDue = false
      this.#fetcher.run()
    })
  }

  #tick(): void {
    const { handlerTimeoutMs } = this.options
    const nowMs = realClock.nowMs()
    this.#fetcher.watch(nowMs)
    this.#fetcher.run()
    for (const [{ beganMs, records, index }, { name }] of this.#running) {
      if (nowMs - beganMs > handlerTimeoutMs)
        this.#timeOut(`${name}: the handler of offset ${(records[index] ?? records.at(-1)!).offset}`)
    }
  }

  #timeOut(what: string): void {
    const error = new HandlerTimeoutError(`${what} has run for over ${this.options.handlerTimeoutMs} ms`)
    this.fail(error)
    this.abandon(error)
  }
}
