// A shard as the control thread sees it: its thread, and what was asked of it.
//
// Thread: control. A worker that dies is a broker that dies: `onFatal`.

import { MessageChannel, type MessagePort, Worker } from 'node:worker_threads'
import type { ActiveProducer, LogSize, PartitionName } from '../../api/define-api.ts'
import { LIMITS } from '../../config/limits.ts'
import type { Settings } from '../../config/settings.ts'
import { DiskError } from '../../lib/env.ts'
import { threadFlags } from '../../lib/thread-flags.ts'
import { type ThreadTime, threadTimeOf } from '../../lib/thread-time.ts'
import type { Uuid } from '../../model/uuid.ts'
import type { ClosedLogs, ShardData, ShardState, ToControl, ToShard } from '../../net/thread-messages.ts'
import type { PackedMetadata } from '../../raft/packed-metadata.ts'
import type { IsrAnswer, IsrChange } from '../../replication/isr-tracker.ts'
import type { GroupLags } from '../../shard/reports/group-lags.ts'
import type { PartitionLoad } from '../../shard/reports/partition-loads.ts'
import type { AllPartitionOffsets } from '../../shard/reports/partition-offsets.ts'
import type { MovedLog } from '../../storage/log-moves.ts'
import type { RecoveryReport } from '../../storage/recovery/shard-recovery.ts'
import type { UnknownPartition } from '../../storage/unknown-partition.ts'
import { shardWorker } from '../thread-programs.ts'
import type { MovingShard } from './partition-mover.ts'
import type { BalancedShard } from './shard-balancer.ts'

/**
 * Where a shard runs: its own thread or, in the same words, the control thread. Once it has begun, it does not keep the process
 * alive.
 */
export interface ShardThread {
  /** Has the shard begin. Once, before any message. */
  start(data: ShardData): void
  postMessage(message: ToShard): void
  onMessage(listener: (message: ToControl) => void): void
  /** How long it has not slept, ever. */
  busyMs(): number
  /** The thread has ended, by itself or because it was asked to. */
  onEnd(listener: (reason: Error) => void): void
  terminate(): void
}

/** A thread of its own: a broker's shards, as a rule. It loads its program at once, before there is anything to start. */
export function workerThread(shardIndex: number): ShardThread {
  const worker = new Worker(shardWorker, threadFlags)
  const ended = new Promise<Error>((resolve) => {
    worker.on('error', resolve)
    worker.on('exit', (code) => resolve(new Error(`shard ${shardIndex} ended with code ${code}`)))
  })
  return {
    start: (data) => {
      worker.postMessage(data)
      worker.unref()
    },
    postMessage: (message) => worker.postMessage(message),
    onMessage: (listener) => worker.on('message', listener),
    busyMs: () => worker.performance.eventLoopUtilization().active,
    onEnd: (listener) => void ended.then(listener),
    terminate: () => void worker.terminate(),
  }
}

/** The threads of a node with these settings: a controller has none. */
export function startWorkers(settings: Settings): ShardThread[] {
  if (!settings['process.roles'].includes('broker')) return []
  return Array.from({ length: shardCount(settings) }, (_, shardIndex) => workerThread(shardIndex))
}

/** Each log directory has a shard at least. */
export function shardCount(settings: Settings): number {
  return Math.max(settings['millrace.shards'], settings['log.dirs'].length)
}

/** The calling thread: for one shard only, and slower under load, but there at once. */
export function callingThread(run: (data: ShardData, port: MessagePort) => void): ShardThread {
  const { port1, port2 } = new MessageChannel()
  return {
    start: (data) => {
      run(structuredClone(data), port2)
      port2.unref()
    },
    postMessage: (message) => port1.postMessage(message),
    onMessage: (listener) => port1.on('message', listener).unref(),
    busyMs: () => 0,
    onEnd: (listener) => port1.on('close', () => listener(new Error('the shard has ended'))),
    terminate: () => port1.postMessage({ type: 'abandon' }),
  }
}

export interface ShardHandleOptions {
  thread: ShardThread
  onRequest: (
    message: Extract<
      ToControl,
      {
        type:
          | 'request'
          | 'create-topics'
          | 'take-producer-id'
          | 'store-log-starts'
          | 'store-clean-offsets'
          | 'clean-log'
      }
    >,
  ) => Promise<ToShard>
  onApplied: (offset: number) => void
  /** The shard asks the controller for other replicas in sync; it is told by `onIsrAltered`. */
  alterIsr: (changes: readonly IsrChange[], shard: ShardHandle) => void
  /** The shard trusts the wall clock. */
  onTimeTrusted: (wallMs: number) => void
  /** Its log directory has no room for records, or has some again. */
  onDisk: (isFull: boolean) => void
  onDirectoryLost: (error: Error) => void
  onFatal: (error: Error) => void
}

export class ShardHandle implements MovingShard, BalancedShard {
  readonly #thread: ShardThread
  readonly #options: ShardHandleOptions
  readonly #awaited = new Map<string, { promise: Promise<ToControl>; resolve: (message: ToControl) => void }>()
  /** Resolvers of the questions for producers, by their number. */
  readonly #producers = new Map<number, (producers: readonly (readonly ActiveProducer[])[]) => void>()
  #producerQuestions = 0
  readonly #ended: Promise<void>
  /** The thread's number in the kernel; null if nobody knows it. */
  #threadId: number | null = null
  #isClosing = false

  constructor(options: ShardHandleOptions) {
    this.#options = options
    this.#thread = options.thread
    this.#thread.onMessage((message) => this.#onMessage(message))
    this.#ended = new Promise((resolve) => {
      this.#thread.onEnd((reason) => {
        resolve()
        if (!this.#isClosing) options.onFatal(reason)
      })
    })
  }

  async recovered(): Promise<RecoveryReport> {
    const message = await this.#next('recovered')
    return message.report
  }

  /** Resolves when what the journals of its log directory have of these partitions is in directories that are set aside. */
  async recoverStrays(partitions: readonly UnknownPartition[]): Promise<void> {
    this.#post({ type: 'recover-strays', partitions })
    await this.#next('strays-recovered')
  }

  async checkpoint(): Promise<void> {
    this.#post({ type: 'checkpoint' })
    await this.#next('checkpointed')
  }

  async open(): Promise<void> {
    this.#post({ type: 'open' })
    const { threadId } = await this.#next('opened')
    this.#threadId = threadId
  }

  loseDirectory(): void {
    this.#post({ type: 'lose-directory' })
  }

  applyMetadata(batch: PackedMetadata): void {
    this.#post({ type: 'metadata', batch })
  }

  onIsrAltered(answers: readonly IsrAnswer[]): void {
    this.#post({ type: 'isr-altered', answers })
  }

  /** What the shard says of this moment. */
  async state(): Promise<ShardState> {
    const { state } = await this.#ask({ type: 'ask-state' }, 'state')
    return state
  }

  /** How far the groups that it coordinates are behind. */
  async groupLags(): Promise<GroupLags> {
    const { lags } = await this.#ask({ type: 'ask-group-lags', countMax: LIMITS.groupLagsMax }, 'group-lags')
    return lags
  }

  /** How far its partitions are durable, readable and written. */
  async partitionOffsets(): Promise<AllPartitionOffsets> {
    const question = { type: 'ask-partition-offsets', countMax: LIMITS.partitionOffsetsMax } as const
    const { offsets } = await this.#ask(question, 'partition-offsets')
    return offsets
  }

  /** What its logs take. */
  async logSizes(): Promise<readonly LogSize[]> {
    const { sizes } = await this.#ask({ type: 'ask-log-sizes' }, 'log-sizes')
    return sizes
  }

  /** The producers that each partition remembers, in order; none for partitions that live elsewhere. */
  activeProducers(partitions: readonly PartitionName[]): Promise<readonly (readonly ActiveProducer[])[]> {
    const id = ++this.#producerQuestions
    return new Promise((resolve) => {
      this.#producers.set(id, resolve)
      this.#post({ type: 'ask-producers', id, partitions })
    })
  }

  threadTime(): ThreadTime {
    const time = this.#threadId === null ? null : threadTimeOf(this.#threadId)
    return time ?? { ranMs: this.#thread.busyMs(), waitedMs: 0 }
  }

  async partitionLoads(): Promise<readonly PartitionLoad[]> {
    const question = { type: 'ask-partition-loads', countMax: LIMITS.partitionsMovedMax } as const
    const { loads } = await this.#ask(question, 'partition-loads')
    return loads
  }

  /** Whether it can give or take a partition now: its disk has room, and a checkpoint takes no longer than this. */
  async mayMovePartitions(checkpointMsMax: number): Promise<boolean> {
    const { mayMove } = await this.#ask({ type: 'ask-may-move', checkpointMsMax }, 'may-move')
    return mayMove
  }

  shareConnections(): void {
    this.#post({ type: 'share-connections' })
  }

  async holdPartition(topicId: Uuid, partition: number): Promise<boolean> {
    this.#post({ type: 'hold-partition', topicId, partition })
    const { isHeld } = await this.#next('partition-held')
    return isHeld
  }

  async givePartition(shard: number, take: (log: MovedLog) => Promise<void>): Promise<boolean> {
    this.#post({ type: 'give-partition', shard })
    const { log } = await this.#next('partition-given')
    if (log === null) return false
    await take(log)
    this.#post({ type: 'leave-partition' })
    await this.#next('partition-left')
    return true
  }

  async takePartition(log: MovedLog): Promise<void> {
    this.#post({ type: 'take-partition', log })
    await this.#next('partition-taken')
  }

  partitionMoved(shard: number): void {
    this.#post({ type: 'partition-moved', shard })
  }

  /** For the stand-in, whose sockets live on the shard. Resolves to the bound port. */
  async listen(listener: number, address: string, port: number, backlog: number): Promise<number> {
    this.#post({ type: 'listen', listener, address, port, backlog })
    const failed = this.#next('listen-failed').then(({ message }) => Promise.reject(new Error(message)))
    const message = await Promise.race([this.#next('listening'), failed])
    return message.port
  }

  /** Before any shard closes. Resolves when this one needs the others no more. */
  async settle(): Promise<void> {
    this.#post({ type: 'settle' })
    await Promise.race([this.#next('settled'), this.#ended])
  }

  /** Resolves when the shard has taken what was acknowledged to where it stays; the thread then only waits for `end`. */
  async close(): Promise<ClosedLogs> {
    this.#isClosing = true
    this.#post({ type: 'close' })
    return (await Promise.race([this.#next('closed'), this.#ended])) ?? { ends: [], logsLeft: 0 }
  }

  /** Once every shard is closed. Resolves when the thread has ended. */
  async end(): Promise<void> {
    this.#post({ type: 'end' })
    await this.#ended
  }

  async terminate(): Promise<void> {
    this.#isClosing = true
    this.#thread.terminate()
    await this.#ended
  }

  #post(message: ToShard): void {
    this.#thread.postMessage(message)
  }

  /** Several who ask at a time get the same answer. */
  #ask<Type extends ToControl['type']>(question: ToShard, answer: Type): Promise<Extract<ToControl, { type: Type }>> {
    if (!this.#awaited.has(answer)) this.#post(question)
    return this.#next(answer)
  }

  #next<Type extends ToControl['type']>(type: Type): Promise<Extract<ToControl, { type: Type }>> {
    let awaited = this.#awaited.get(type)
    if (awaited === undefined) {
      let resolve = (_message: ToControl): void => undefined
      const promise = new Promise<ToControl>((resolvePromise) => {
        resolve = resolvePromise
      })
      awaited = { promise, resolve }
      this.#awaited.set(type, awaited)
    }
    return awaited.promise as Promise<Extract<ToControl, { type: Type }>>
  }

  #onMessage(message: ToControl): void {
    switch (message.type) {
      case 'request':
      case 'create-topics':
      case 'take-producer-id':
      case 'store-log-starts':
      case 'store-clean-offsets':
      case 'clean-log':
        this.#options.onRequest(message).then((answer) => this.#post(answer), this.#options.onFatal)
        return
      case 'producers':
        this.#producers.get(message.id)!(message.producers)
        this.#producers.delete(message.id)
        return
      case 'applied':
        this.#options.onApplied(message.offset)
        return
      case 'alter-isr':
        this.#options.alterIsr(message.changes, this)
        return
      case 'time-trusted':
        this.#options.onTimeTrusted(message.wallMs)
        return
      case 'disk':
        this.#options.onDisk(message.isFull)
        return
      case 'directory-lost':
        this.#options.onDirectoryLost(message.error)
        return
      case 'fatal':
        this.#options.onFatal(asSent(message))
        return
      default:
        this.#awaited.get(message.type)?.resolve(message)
        this.#awaited.delete(message.type)
    }
  }
}

function asSent({ error, disk }: Extract<ToControl, { type: 'fatal' }>): Error {
  return disk === null ? error : new DiskError(disk.operation, disk.path, disk.code, error)
}
