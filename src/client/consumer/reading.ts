// A *reading* is the part of a consumer that fetches a set of partitions and runs the program's handler on their
// records. It knows nothing of groups. Its owner chooses the partitions with `add`, `begin` and `remove`, and calls
// `end` at last. That owner is `GroupReading`, or `millrace consume` when it reads without a group.
//
// Everything runs on the thread that has created the reading, which is usually the program's main thread:
// 1. The `Fetcher` adds fetched batches to each partition's `PartitionWork`.
// 2. `#dispatch` lets the partitions take turns. It takes one *task*, which is a list of records, from each, until
//    `concurrency` tasks run.
// 3. `#runTask` calls the handler for the task's records. Its loop runs for every record, and must not allocate or
//    await more than it has to.
// 4. If the handler does anything but return, `HandlerFailures` decides how the task goes on.
//
// assigned-partition.ts defines when a partition is *drained*, *done* or *lost*.
//
// There are three ways to stop. `stop` tells the running handlers and lets them end, `fail` does the same and keeps an
// error for `end` to throw, and `abandon` aborts the handlers and does not wait for them.
//
// Invariant: a handler that is abandoned finishes no record, and its late end changes nothing. That happens when its
// partition is lost, and when its time limit has passed.

import { Alarm } from '../../base/lib/alarm.ts'
import { Queue } from '../../base/lib/queue.ts'
import { realClock } from '../../base/lib/real-env.ts'
import { clearInterval, setInterval } from '../../base/lib/timers.ts'
import { within } from '../../base/lib/within.ts'
import { Cooling } from '../handling/cooling.ts'
import { HandlerCall, type Thrown } from '../handling/handler-call.ts'
import { FIXED_BACKOFF_MS } from '../handling/outcome.ts'
import { timeoutError } from '../handling/time-limit.ts'
import { TimeSlice } from '../handling/time-slice.ts'
import type { SpareSignals } from '../handling/watched-signal.ts'
import { BACKOFF_MS, RETRY_TIMEOUT_MS } from '../routing/retries.ts'
import type { Router } from '../routing/router.ts'
import type { TopicLeaders } from '../routing/topic-leaders.ts'
import { unreadable } from '../unreadable.ts'
import { AssignedPartition } from './assigned-partition.ts'
import { FETCH_SIZES, type FetchBudget, Fetcher, type FetcherOptions, type FetchSizes } from './fetcher.ts'
import { type Attempt, type FailurePolicy, HandlerFailures } from './handler-failures.ts'
import { isAdded, type Origin, PartitionPosition } from './partition-position.ts'
import type { BatchDecoder, DecodedRecord, HandlerOrder, Task } from './partition-work.ts'
import { isTimestamp, type ReadRange } from './positions.ts'

/** The timer is what resumes a partition after a fetch error, so it runs as often as the shortest backoff lasts. */
const TIMER_INTERVAL_MS = BACKOFF_MS

export interface ReadingOptions<Decoded extends DecodedRecord> extends ReadRange {
  readonly router: Router
  readonly budget: FetchBudget
  readonly fetchSizes?: FetchSizes
  /** If this is true, each partition is read up to the end that it has at first. Otherwise new records are awaited. */
  readonly untilEnd: boolean
  /** This says how records form tasks: in order for each `partition`, in order for each `key`, or as one `batch`. */
  readonly order: HandlerOrder
  /** At most this many tasks run at once, over all partitions. */
  readonly concurrency: number
  /** A call of the handler that shows no progress for this long is abandoned, and has failed. */
  readonly handlerTimeoutMs: number
  /**
   * If this is true, `handle` may take several records, and returns or resolves to how many it has finished. Otherwise
   * each call finishes one record.
   */
  readonly isBulk: boolean
  /** If this is true, the bytes of finished records are freed at once. So `handle` must keep no view of them. */
  readonly freesRecords?: boolean
  readonly onUnreadable?: FetcherOptions<Decoded>['onUnreadable']
  /** If this is given, it hears that a partition cannot go on where it was, and the program gets no notice of that. */
  readonly onJump?: ((notice: string) => void) | undefined
  readonly spareSignals?: SpareSignals
  /** Without this, `onError` has to throw. */
  readonly failurePolicy?: FailurePolicy<Decoded>
  decoderOf(partition: AssignedPartition<Decoded>): BatchDecoder<Decoded>
  /**
   * Handles the record at `task.index`, or with `isBulk` the records from there on. It may return a promise. It may set
   * `call.renewedMs`, so that a wait for the schema registry does not count towards the timeout.
   */
  handle(attempt: Attempt<Decoded>): unknown
  /**
   * Hears of each error of the program's code. `offset` is null if the error belongs to no record. Its result is
   * awaited. If this throws or rejects, the reading fails, and otherwise it goes on.
   */
  onError(error: unknown, partition: AssignedPartition<Decoded>, offset: number | null): unknown
}

/** A reading whose errors all end it needs no policy. */
const NO_POLICY: FailurePolicy<DecodedRecord> = {
  attemptsMax: Number.POSITIVE_INFINITY,
  givesUpUndecodable: false,
  backoffMsAfter: () => FIXED_BACKOFF_MS,
  giveUp: async () => undefined,
}

export class Reading<Decoded extends DecodedRecord> {
  readonly options: ReadingOptions<Decoded>
  /** Retriable errors of brokers fail the reading after they have lasted this long. */
  readonly outageMs: number
  /** The key is the partition's name. */
  readonly partitions = new Map<string, AssignedPartition<Decoded>>()
  /** The owner's loop waits on this alarm. It rings when a partition is drained or done, and when the reading stops. */
  readonly alarm = new Alarm()
  readonly #stopController = new AbortController()
  /** This signal is aborted once no further handler will begin. */
  readonly stopped: AbortSignal = this.#stopController.signal
  /** This counts the records that handlers have finished. */
  handledCount = 0
  /** Records were deleted before they were read, or truncated afterwards. */
  hasLoss = false

  readonly failures: HandlerFailures<Decoded>
  readonly #fetcher: Fetcher<Decoded>
  /** This makes handlers yield to the event loop, so that heartbeats and commits get their turn. */
  readonly #timeSlice: TimeSlice
  /** This lowers the concurrency while all handlers fail. */
  readonly #cooling: Cooling
  /** These partitions may have a task to run. Each is in the queue at most once. */
  readonly #dispatchQueue = new Queue<AssignedPartition<Decoded>>()
  readonly #attempts = new Set<Attempt<Decoded>>()
  /** The program has paused these partitions. They are kept by name, because a pause outlasts the assignment. */
  readonly #pausedNames = new Set<string>()
  readonly #timer = setInterval(() => this.#onTimer(), TIMER_INTERVAL_MS)
  /** The start was a time in the future when the reading began. */
  readonly #startsLater: boolean
  /** This has the first fatal error. */
  #failure: Thrown | null = null
  #isPaused = false
  #isDispatching = false
  #isFetchScheduled = false

  constructor(options: ReadingOptions<Decoded>) {
    this.options = options
    this.#startsLater = isTimestamp(options.start) && options.start.timestampMs > realClock.wallMs()
    // A consumer that waits for new records also waits for an offline partition, however long that takes.
    this.outageMs = options.untilEnd ? RETRY_TIMEOUT_MS : Number.POSITIVE_INFINITY
    this.#timeSlice = new TimeSlice(options.router)
    this.#cooling = new Cooling(options.concurrency, () => this.#dispatch())
    this.failures = new HandlerFailures({
      policy: options.failurePolicy ?? NO_POLICY,
      // With the other orders a failed record holds up its whole partition, so its own backoff is all that is needed.
      cooling: options.order === 'key' ? this.#cooling : null,
      report: (error, partition, offset) => this.report(error, partition, offset),
      onHandled: (count) => {
        this.handledCount += count
      },
    })
    this.#fetcher = new Fetcher({
      router: options.router,
      range: options,
      budget: options.budget,
      sizes: options.fetchSizes ?? FETCH_SIZES,
      outageMs: this.outageMs,
      onFetched: (partitions) => this.#onFetched(partitions),
      onFailure: this.fail,
      onUnreadable: options.onUnreadable,
      onOutOfRange: options.onJump,
    })
  }

  /** With `untilEnd`, this is true when every partition is handled up to its end. The owner then stops the reading. */
  get isDone(): boolean {
    return this.options.untilEnd && [...this.partitions.values()].every(({ isDone }) => isDone)
  }

  /** This is true when the reading has stopped for any reason, and no handler has to be waited for. */
  get isOver(): boolean {
    return this.stopped.aborted && [...this.partitions.values()].every(({ isDrained }) => isDrained)
  }

  /** This is the error that has stopped the reading. It is null if there is none, or if the program threw null. */
  get failure(): Error | null {
    return (this.#failure?.error as Error) ?? null
  }

  get runningCount(): number {
    return this.#attempts.size
  }

  /**
   * Counts the offsets that are fetched, and those to fetch in all. Partitions that have not begun are left out. The
   * total is null while the end of one of the others is unknown.
   */
  get progress(): { done: number; total: number | null } {
    let done = 0
    let total = 0
    for (const { position } of this.partitions.values()) {
      if (position === null) continue
      const { progress } = position
      done += progress.done
      total += progress.total
    }
    return { done, total: Number.isFinite(total) ? total : null }
  }

  /** Adds a partition. It is not fetched until `begin` says where it starts. */
  add(leaders: TopicLeaders, partitionIndex: number): AssignedPartition<Decoded> {
    const { order, decoderOf, freesRecords } = this.options
    const partition = new AssignedPartition(leaders, partitionIndex, order, decoderOf, freesRecords)
    partition.isStopping = this.stopped.aborted
    partition.isLeaving = this.stopped.aborted
    partition.isPaused = this.#pausedNames.has(partition.name)
    this.partitions.set(partition.name, partition)
    return partition
  }

  /**
   * Starts to fetch an added partition, unless it is stopping by now. It is called at most once for each. `origin` says
   * where: at the configured start, at the log start, at the target of a seek, or at a committed offset.
   */
  begin(partition: AssignedPartition<Decoded>, origin: Origin): void {
    if (partition.isStopping) return

    const { untilEnd, router, onJump = router.notify } = this.options
    const notify = (message: string, isLoss: boolean) => {
      this.hasLoss ||= isLoss
      onJump(`${partition.name}: ${message}`)
    }
    // A partition that is added may get records before such a start too.
    partition.position = new PartitionPosition(this.#startsLater && isAdded(origin) ? 'from' : origin, untilEnd, notify)
    if (typeof origin === 'object' && 'finished' in origin) partition.work.inherit(origin.finished ?? [])
    this.#fetcher.add(partition, partition.position)
    this.#fetchSoon()
  }

  /** Removes a partition at once, and aborts its running handlers. To let them end, wait until it is drained. */
  remove(partition: AssignedPartition<Decoded>): void {
    this.#lose(partition)
    this.partitions.delete(partition.name)
    this.#fetcher.remove(partition)
  }

  /** While the reading is paused no handler begins. Fetching goes on until each partition holds enough. */
  setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused
    this.#dispatch()
  }

  /** The partition need not be assigned at present. */
  setPartitionPaused(name: string, isPaused: boolean): void {
    if (isPaused) this.#pausedNames.add(name)
    else this.#pausedNames.delete(name)

    const partition = this.partitions.get(name)
    if (partition === undefined) return
    partition.isPaused = isPaused
    this.#reschedule(partition)
    if (!isPaused) this.#fetchSoon()
  }

  /** Begins no further handler of the partition, and tells the running ones why they should end soon. */
  stopPartition(partition: AssignedPartition<Decoded>, why: string, isLeaving: boolean): void {
    partition.isStopping = true
    partition.isLeaving ||= isLeaving
    for (const { call } of this.attemptsOf(partition)) call.stop(why, isLeaving)
    this.alarm.ring()
  }

  /** Returns the partition's tasks that are running. */
  attemptsOf(partition: AssignedPartition<Decoded>): Attempt<Decoded>[] {
    return partition.runningCount === 0 ? [] : [...this.#attempts].filter((each) => each.partition === partition)
  }

  /** Keeps the partition from being released until `work` has ended. */
  async whileRunning<Result>(partition: AssignedPartition<Decoded>, work: () => Promise<Result>): Promise<Result> {
    partition.runningCount++
    try {
      return await work()
    } finally {
      partition.runningCount--
      this.#onProgress(partition)
    }
  }

  /** Begins no further handler, and tells the running ones to end soon. */
  readonly stop = (): void => {
    for (const partition of this.partitions.values()) this.stopPartition(partition, 'the consumer closes', true)
    this.#stopController.abort()
    this.alarm.ring()
  }

  /** Stops, aborts the running handlers with `reason`, and no longer waits for them. */
  abandon(reason: unknown): void {
    for (const partition of this.partitions.values()) this.#lose(partition, reason)
    this.stop()
  }

  /** Stops, and makes `end` throw the error, unless an earlier one has stopped the reading. */
  readonly fail = (error: unknown): void => {
    if (this.#failure === null) this.#failure = { error }
    this.stop()
  }

  /** Frees the timer, the partitions and the connections. Then it throws the error that has stopped the reading. */
  end(): void {
    clearInterval(this.#timer)
    for (const partition of this.partitions.values()) this.remove(partition)
    this.#fetcher.close()
    if (this.#failure !== null) throw this.#failure.error
  }

  /** Applies the handlers' timeout to other code of the program, which `subject` names in the error. */
  async withinTimeout<Result>(subject: string, run: () => Result | Promise<Result>): Promise<Result> {
    const limitMs = this.options.handlerTimeoutMs
    return within(limitMs, run(), { onOverdue: () => Promise.reject(timeoutError(subject, limitMs)) })
  }

  /** Tells the program of an error. Resolves to false if the reading fails for it, or has lost the partition. */
  async report(error: unknown, partition: AssignedPartition<Decoded>, offset: number | null): Promise<boolean> {
    try {
      // The error of a lost partition is not reported, because it is most likely the abort itself.
      if (!partition.isLost) await this.options.onError(error, partition, offset)
      return !partition.isLost
    } catch (fatalError) {
      this.fail(fatalError)
      return false
    }
  }

  /** Aborts the partition's signal, and abandons its running handlers. They keep their places until their limit. */
  #lose(partition: AssignedPartition<Decoded>, reason?: unknown): void {
    partition.lose(reason)
    for (const { call } of this.attemptsOf(partition)) call.abandon(reason)
  }

  #onFetched(partitions: readonly AssignedPartition<Decoded>[]): void {
    // A fetch round has just ended, so the event loop has had its turn.
    this.#timeSlice.begin()
    for (const partition of partitions) this.#enqueue(partition)
    this.#fetchSoon()
    this.#dispatch()
  }

  #enqueue(partition: AssignedPartition<Decoded>): void {
    if (!partition.isQueued) this.#dispatchQueue.push(partition)
    partition.isQueued = true
  }

  /** Starts tasks until the concurrency is used up, or no partition has one. */
  #dispatch(): void {
    // A task with a synchronous handler ends within this loop, and calls `#dispatch` again. Without the guard the stack
    // would grow with each such task.
    if (this.#isDispatching) return
    this.#isDispatching = true

    while (this.#mayStartTask() && this.#dispatchQueue.length > 0) {
      const partition = this.#dispatchQueue.shift()!
      partition.isQueued = false
      const task = this.#takeTask(partition)
      this.#onProgress(partition)
      // A partition without a task leaves the queue. A fetch, the end of a task or a resume puts it back.
      if (task === undefined) continue

      // The partition may have more tasks, for which it waits behind the other partitions.
      this.#enqueue(partition)
      this.#runTask(task, partition).catch(this.fail)
    }

    this.#isDispatching = false
  }

  #mayStartTask(): boolean {
    const usedConcurrency = this.#attempts.size + this.#cooling.emptyPlaceCount
    return usedConcurrency < this.options.concurrency && !this.#isPaused
  }

  /** Returns the partition's next task, if it may run one. A malformed batch fails the reading. */
  #takeTask({ work, name, isStopping, isPaused }: AssignedPartition<Decoded>): Task<Decoded> | undefined {
    if (isStopping || isPaused) return undefined

    try {
      return work.take()
    } catch (error) {
      // `work` keeps the malformed batch, so something is unfinished.
      const { offset } = work.firstUnfinished!
      this.fail(unreadable(name, offset, error))
      return undefined
    }
  }

  #mayCallHandler({ isStopping, isPaused }: AssignedPartition<Decoded>): boolean {
    return !isStopping && !isPaused && !this.#isPaused
  }

  /**
   * Calls the handler until the task is finished, a call is not plain, or the partition is stopped or paused. The loop
   * is one function on purpose, because an async helper would cost a promise for every record.
   */
  async #runTask(task: Task<Decoded>, partition: AssignedPartition<Decoded>): Promise<void> {
    const { handle, isBulk, router, spareSignals = null } = this.options
    const call = new HandlerCall(router.notify, spareSignals)
    const attempt = { task, partition, call }
    let thrown: Thrown | null = null
    this.failures.resume(task, partition)
    this.#attempts.add(attempt)
    partition.runningCount++

    try {
      while (task.index < task.records.length && this.#mayCallHandler(partition)) {
        let nowMs = realClock.nowMs()
        if (nowMs > this.#timeSlice.endMs) {
          await this.#timeSlice.next()
          if (!this.#mayCallHandler(partition)) break
          nowMs = realClock.nowMs()
        }

        call.begin(task.records[task.index]!.offset, nowMs)
        let result = handle(attempt)
        // Only an object is awaited, because it may be a promise. That spares a synchronous handler the microtask.
        if (typeof result === 'object') result = await result
        call.end()
        if (!call.isPlain) break

        const finishedCount = isBulk ? (result as number) : 1
        task.index += finishedCount
        this.handledCount += finishedCount
        task.failureCount = 0
        this.#cooling.failureStreak = 0
      }
    } catch (error) {
      call.end()
      thrown = { error }
    }
    if (this.#attempts.has(attempt)) this.#end(attempt, thrown)
  }

  /** Frees the attempt's place, whether its handler has ended or hangs. */
  #end(attempt: Attempt<Decoded>, thrown: Thrown | null): void {
    const { task, partition, call } = attempt
    const isVoid = partition.isLost || call.isLost
    call.retire()
    // The recovery is not awaited, so that other tasks can run during this one's backoff.
    if (isVoid || (thrown === null && call.isPlain)) this.#finishOrGiveBack(task, partition)
    else this.#recover(attempt, thrown).catch(this.fail)
    partition.runningCount--
    this.#attempts.delete(attempt)
    this.#reschedule(partition)
  }

  /** The task is held back until this ends, and so are the records that have to come after it. */
  async #recover(attempt: Attempt<Decoded>, thrown: Thrown | null): Promise<void> {
    const { task, partition } = attempt
    const retry = await this.whileRunning(partition, async () => {
      const retry = await this.failures.settle(attempt, thrown)
      // The partition's last commit may follow at once, and has to know whether the task is finished.
      if (retry === null) this.#finishOrGiveBack(task, partition)
      return retry
    })
    if (retry !== null) {
      await this.failures.wait(attempt, retry)
      partition.work.giveBack(task)
    }
    this.#reschedule(partition)
  }

  #finishOrGiveBack(task: Task<Decoded>, { work }: AssignedPartition<Decoded>): void {
    if (task.index === task.records.length) work.finish(task)
    else work.giveBack(task)
  }

  /** Gives the partition another turn, after something has happened that may let a task of it run. */
  #reschedule(partition: AssignedPartition<Decoded>): void {
    this.#onProgress(partition)
    this.#enqueue(partition)
    this.#dispatch()
  }

  /** Wakes the fetcher and the owner, if the partition's new state gives them something to do. */
  #onProgress(partition: AssignedPartition<Decoded>): void {
    const hasFreedMemory = this.#fetcher.updateBudget(partition)
    if (hasFreedMemory) this.#fetchSoon()
    if (partition.isDrained || partition.isDone) this.alarm.ring()
  }

  /**
   * Runs the fetcher in a microtask. Running it at once would send a request for the first partition that becomes due,
   * and those that become due in the same pass would have to wait for its response.
   */
  #fetchSoon(): void {
    if (this.#isFetchScheduled) return
    this.#isFetchScheduled = true

    Promise.resolve().then(() => {
      this.#isFetchScheduled = false
      this.#fetcher.run()
    })
  }

  /** One timer checks the timeouts of all handlers, because a timer for each call would cost too much. */
  #onTimer(): void {
    const { handlerTimeoutMs } = this.options
    const nowMs = realClock.nowMs()
    this.#fetcher.checkRequestsInFlight(nowMs)
    this.#fetcher.run()

    for (const attempt of [...this.#attempts].filter(({ call }) => call.isOverdue(nowMs, handlerTimeoutMs))) {
      const { task, partition, call } = attempt
      this.#end(attempt, call.timeOut(partition.name, task.offsetToReport, handlerTimeoutMs))
    }

    // A handler that keeps renewing has not failed. But the group would expel the member, with all of its partitions.
    for (const attempt of [...this.#attempts].filter(({ partition }) => nowMs > partition.revocationEndMs)) {
      attempt.call.abandon(new DOMException(`${attempt.partition.name} is revoked`, 'AbortError'))
      this.#end(attempt, null)
    }
  }
}
