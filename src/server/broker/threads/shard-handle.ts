// A shard as the control thread sees it: the thread that it runs on, and the calls to it.
//
// Thread: control. If the thread of a shard that is needed ends before it is told to, the broker fails: `onFatal`.

import { MessageChannel, type MessagePort, Worker } from 'node:worker_threads'
import { LIMITS } from '../../../base/config/limits.ts'
import type { Settings } from '../../../base/config/settings.ts'
import { threadProgram } from '../../../base/lib/package-folder.ts'
import type { Calls } from '../../../base/lib/thread-calls.ts'
import { proxy, ThreadCalls, type ThreadPort } from '../../../base/lib/thread-calls.ts'
import { threadFlags } from '../../../base/lib/thread-flags.ts'
import { threadTimeOf } from '../../../base/lib/thread-time.ts'
import type { ShardTime, Traffic } from '../../../base/model/private-calls.ts'
import { COUNTER, Counters } from '../../../base/observe/counters.ts'
import type { ChangingShard } from '../../shard/changes/changing-shard.ts'
import type { RelocatingShard } from '../../shard/relocation/relocating-shard.ts'
import type { ClosedLogs } from '../../shard/reports/closed-logs.ts'
import { helperThreadsOf, type SharedMemory } from '../../shard/shared-memory.ts'
import type { BalancedShard } from '../scaling/shard-balancer.ts'
import { featureCalls } from './feature-calls.ts'
import type { ControlApi, ShardApi, ShardData } from './thread-apis.ts'

/**
 * The thread that runs a shard: a worker, or the control thread itself. Once started, it does not keep the process
 * alive.
 */
export interface ShardThread {
  readonly port: ThreadPort
  /** Starts the shard. Called once, after the port has its listener and before any call. */
  start(data: ShardData): void
  /** The total time for which the thread has not been idle. */
  busyMs(): number
  /** Calls `listener` when the thread has ended, for whatever reason. */
  onEnd(listener: (reason: Error) => void): void
  /** Null for the control thread, which cannot be terminated. */
  readonly terminate: (() => void) | null
}

/**
 * A worker, which is the usual place for a shard. It loads its program at once, while the control thread prepares the
 * start.
 */
export function workerThread(shardIndex: number): ShardThread {
  const worker = new Worker(threadProgram('server/broker/shard-worker'), threadFlags())
  const ended = new Promise<Error>((resolve) => {
    worker.on('error', resolve)
    worker.on('exit', (code) => resolve(new Error(`shard ${shardIndex} ended with code ${code}`)))
  })
  return {
    port: worker,
    start: (data) => {
      worker.postMessage(data)
      worker.unref()
    },
    busyMs: () => worker.performance.eventLoopUtilization().active,
    onEnd: (listener) => void ended.then(listener),
    terminate: () => void worker.terminate(),
  }
}

/** Starts the workers of the shards that every start has. A node that is only a controller needs none. */
export function startWorkers(settings: Settings): ShardThread[] {
  if (!settings['process.roles'].includes('broker')) return []
  return Array.from({ length: settings['log.dirs'].length }, (_, shardIndex) => workerThread(shardIndex))
}

/** Each log directory needs at least one shard. */
export function shardsMaxOf(settings: Settings): number {
  return Math.max(settings['millrace.shards'], settings['log.dirs'].length)
}

/** The calling thread. It runs only one shard and is slower under load, but it needs no time to start. */
export function callingThread(run: (data: ShardData, port: MessagePort) => void): ShardThread {
  const { port1, port2 } = new MessageChannel()
  return {
    port: port1,
    start: (data) => {
      port1.unref()
      try {
        run(structuredClone(data), port2)
      } catch (error) {
        // A shard that did not start cannot close the port, and `terminate` waits for that.
        port2.close()
        throw error
      }
      port2.unref()
    },
    busyMs: () => 0,
    onEnd: (listener) => port1.on('close', () => listener(new Error('the shard has ended'))),
    terminate: null,
  }
}

export interface ShardHandleOptions {
  readonly index: number
  readonly shared: SharedMemory
  /** Without this, a failure of the shard concerns nobody else until `need` is called. */
  readonly isNeeded: boolean
}

/** Where the failures of a shard go. */
interface Failures {
  isNeeded: boolean
  /** Resolves with the first failure while the shard is not needed. */
  readonly spared: Promise<Error>
  readonly control: ControlApi
}

/**
 * Most methods of `ShardApi` are used through `call`, `notify` and `shared`. The methods here are those that keep
 * state.
 */
export class ShardHandle extends ThreadCalls<ShardApi, ControlApi> implements BalancedShard {
  readonly index: number
  readonly changes = proxy<ChangingShard>((step, args) => this.call.change(step as keyof ChangingShard, args))
  readonly relocation = proxy<RelocatingShard>((step, args) => this.call.relocate(step as keyof RelocatingShard, args))
  readonly shareConnections = this.notify.shareConnections
  readonly #thread: ShardThread
  readonly #failures: Failures
  readonly #ended: Promise<Error>
  readonly #counters: Counters
  readonly #helperThreads: readonly (readonly [name: string, id: Int32Array])[]
  /** The kernel's id of the thread, or null while it is unknown. */
  #threadId: number | null = null
  #isEnding = false

  constructor(thread: ShardThread, control: ControlApi, { index, shared, isNeeded }: ShardHandleOptions) {
    const failures = failuresOf(control, isNeeded)
    const onError = (error: Error) => failures.control.onFatal(error, null)
    super(thread.port, failures.control, { rejecting: ['cleanLog', 'callFeature'], onError })
    this.index = index
    this.#thread = thread
    this.#failures = failures
    this.#counters = new Counters(shared.counters, index)
    this.#helperThreads = Object.entries(helperThreadsOf(shared, index))
    for (const [, word] of this.#helperThreads) word.fill(0)
    this.#ended = new Promise((resolve) => {
      thread.onEnd((reason) => {
        resolve(reason)
        if (!this.#isEnding) onError(reason)
      })
    })
  }

  /** Rejects if the shard, which is not needed, fails before the work ends. */
  unlessFailed<Result>(work: Promise<Result>): Promise<Result> {
    return Promise.race([work, this.#failures.spared.then((error) => Promise.reject(error))])
  }

  /** From now on a failure of the shard is one of the broker, or of its log directory. So is an earlier one. */
  need(): void {
    const { spared, control } = this.#failures
    this.#failures.isNeeded = true
    void spared.then((error) => control.onFatal(error, null))
  }

  async open(): Promise<void> {
    this.#threadId = await this.call.open()
  }

  /** Returns the methods that a feature serves on this shard. */
  feature<Api>(name: string): Calls<Api> {
    return featureCalls(this, name)
  }

  threadTimes(): Map<number, ShardTime> {
    const own = this.#threadId === null ? null : threadTimeOf(this.#threadId)
    const shard = this.index
    const times = new Map([[0, { shard, thread: 'shard', ...(own ?? { ranMs: this.#thread.busyMs(), waitedMs: 0 }) }]])
    for (const [thread, word] of this.#helperThreads) {
      const threadId = Atomics.load(word, 0)
      const time = threadId === 0 ? null : threadTimeOf(threadId)
      if (time !== null) times.set(threadId, { shard, thread, ...time })
    }
    return times
  }

  fill(): number {
    const counters = this.#counters
    return Math.max(counters.get(COUNTER.fill), counters.get(COUNTER.openConnections) / LIMITS.shardConnectionsMax)
  }

  /** Resolves when this shard no longer needs the others, or its thread has ended. */
  async settle(): Promise<void> {
    await Promise.race([this.call.settle(), this.#ended])
  }

  /** Rejects if the thread ends first, because the shutdown must not be recorded as clean then. So does `close`. */
  beginClose(): Promise<number> {
    return this.#unlessEnded(this.call.beginClose())
  }

  /** Resolves when all acknowledged records are durable. The thread then only waits for `end`. */
  close(drainsMax: number): Promise<ClosedLogs> {
    return this.#unlessEnded(this.call.close(drainsMax))
  }

  /** Resolves when the thread has ended. Every shard must be closed first. */
  async end(): Promise<void> {
    this.#isEnding = true
    this.notify.end()
    await this.#ended
  }

  /** Ends a shard that nothing uses, and has it remove its checkpoints. Resolves to its last traffic. */
  async retire(): Promise<readonly Traffic[]> {
    if (!this.#failures.isNeeded) return this.abandon().then(() => [])
    const traffic = await this.call.takeTraffic()
    await this.call.retire()
    await this.end()
    return traffic
  }

  /** Like `terminate`, but the thread first closes its files, and lets its fsyncs end. */
  async abandon(): Promise<void> {
    this.#isEnding = true
    this.notify.abandon()
    await this.#ended
  }

  async terminate(): Promise<void> {
    this.#isEnding = true
    const terminate = this.#thread.terminate ?? this.notify.abandon
    terminate()
    await this.#ended
  }

  #unlessEnded<Result>(work: Promise<Result>): Promise<Result> {
    return Promise.race([work, this.#ended.then((reason) => Promise.reject(reason))])
  }
}

function failuresOf(control: ControlApi, isNeeded: boolean): Failures {
  let spare = (_error: Error): void => undefined
  const failures: Failures = {
    isNeeded,
    spared: new Promise((resolve) => {
      spare = resolve
    }),
    control: {
      ...control,
      onFatal: (error, disk) => (failures.isNeeded ? control.onFatal(error, disk) : spare(error)),
      onDirectoryLost: (error) => (failures.isNeeded ? control.onDirectoryLost(error) : spare(error)),
    },
  }
  return failures
}
