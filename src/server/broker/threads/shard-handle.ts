// A shard as the control thread sees it: the thread that it runs on, and the calls to it.
//
// Thread: control. If a shard's thread ends before it is told to, the broker fails: `onFatal`.

import { MessageChannel, type MessagePort, Worker } from 'node:worker_threads'
import type { Settings } from '../../../base/config/settings.ts'
import { threadProgram } from '../../../base/lib/package-folder.ts'
import type { Calls } from '../../../base/lib/thread-calls.ts'
import { ThreadCalls, type ThreadPort } from '../../../base/lib/thread-calls.ts'
import { threadFlags } from '../../../base/lib/thread-flags.ts'
import { type ThreadTime, threadTimeOf } from '../../../base/lib/thread-time.ts'
import type { MovedLog } from '../../../storage/shard-storage/log-moves.ts'
import type { RelocatingShard } from '../../shard/relocation/relocating-shard.ts'
import type { ClosedLogs } from '../../shard/reports/closed-logs.ts'
import { featureCalls } from './feature-calls.ts'
import type { MovingShard } from './partition-mover.ts'
import type { BalancedShard } from './shard-balancer.ts'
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

/** Starts the workers that a node with these settings needs. A node that is only a controller needs none. */
export function startWorkers(settings: Settings): ShardThread[] {
  if (!settings['process.roles'].includes('broker')) return []
  return Array.from({ length: shardCount(settings) }, (_, shardIndex) => workerThread(shardIndex))
}

/** Each log directory needs at least one shard. */
export function shardCount(settings: Settings): number {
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

/**
 * Most methods of `ShardApi` are used through `call`, `notify` and `shared`. The methods here are those that keep
 * state.
 */
export class ShardHandle extends ThreadCalls<ShardApi, ControlApi> implements MovingShard, BalancedShard {
  readonly #thread: ShardThread
  readonly #ended: Promise<Error>
  /** The kernel's id of the thread, or null while it is unknown. */
  #threadId: number | null = null
  #isEnding = false
  /** Passes the log that this shard gives away to its new owner. Set by `givePartition`. */
  #take: ((log: MovedLog) => Promise<void>) | null = null

  constructor(thread: ShardThread, control: Omit<ControlApi, 'handOver'>) {
    const onError = (error: Error) => control.onFatal(error, null)
    super(
      thread.port,
      { ...control, handOver: (log) => this.#take!(log) },
      { rejecting: ['cleanLog', 'callFeature'], onError },
    )
    this.#thread = thread
    this.#ended = new Promise((resolve) => {
      thread.onEnd((reason) => {
        resolve(reason)
        if (!this.#isEnding) onError(reason)
      })
    })
  }

  async open(): Promise<void> {
    this.#threadId = await this.call.open()
  }

  /** Returns the methods that a feature serves on this shard. */
  feature<Api>(name: string): Calls<Api> {
    return featureCalls(this, name)
  }

  threadTime(): ThreadTime {
    const time = this.#threadId === null ? null : threadTimeOf(this.#threadId)
    return time ?? { ranMs: this.#thread.busyMs(), waitedMs: 0 }
  }

  readonly partitionLoads = this.shared.partitionLoads
  readonly shareConnections = this.notify.shareConnections
  readonly holdPartition = this.call.holdPartition
  readonly takePartition = this.call.takePartition
  readonly partitionMoved = this.notify.partitionMoved

  readonly relocation = new Proxy({} as RelocatingShard, {
    get:
      (_, step: keyof RelocatingShard) =>
      (...args: unknown[]) =>
        this.call.relocate(step, args),
  })

  givePartition(to: number, take: (log: MovedLog) => Promise<void>): Promise<boolean> {
    this.#take = take
    return this.call.givePartition(to)
  }

  /** Resolves when this shard no longer needs the others, or its thread has ended. */
  async settle(): Promise<void> {
    await Promise.race([this.call.settle(), this.#ended])
  }

  /**
   * Resolves when all acknowledged records are durable. The thread then only waits for `end`. Rejects if the thread
   * ends first, because the shutdown must not be recorded as clean then.
   */
  close(): Promise<ClosedLogs> {
    return Promise.race([this.call.close(), this.#ended.then((reason) => Promise.reject(reason))])
  }

  /** Resolves when the thread has ended. Every shard must be closed first. */
  async end(): Promise<void> {
    this.#isEnding = true
    this.notify.end()
    await this.#ended
  }

  async terminate(): Promise<void> {
    this.#isEnding = true
    const terminate = this.#thread.terminate ?? this.notify.abandon
    terminate()
    await this.#ended
  }
}
