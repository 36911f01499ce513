/**
 * A transport for pino: each log line is a record of a topic.
 *
 * @module millrace/pino
 */

// Since version 6, TypeScript loads Node's types only where something asks for them.
/// <reference types="node" preserve="true" />

// It runs on pino's transport worker, with the whole engine (`shards: 0`), so the program that logs does none of the
// work. A line is stored as it is, without its newline.
//
// Every process writes as an idempotent producer, also the one that has the engine. So lines that meet a full disk, or
// the end of that process, are sent again in their order, and stored once.
import '../../base/lib/require-node.ts'
import { Writable } from 'node:stream'
import { StringDecoder } from 'node:string_decoder'
import { checkOptions, checkWholeNumber, type OptionKind } from '../../base/config/options.ts'
import { realClock } from '../../base/lib/real-env.ts'
import { clearTimeout, setTimeout, TIMER_MS_MAX } from '../../base/lib/timers.ts'
import { isInternalTopic } from '../../base/model/internal-topics.ts'
import { EngineClosedError, InvalidTopicError } from '../../client/log/errors.ts'
import { writeNotice } from '../../client/producer/exit-notice.ts'
import type { ConnectOptions } from '../node-api/connect.ts'
import { namedValues } from '../node-api/opening.ts'
import { checkTopic, type RemoteLog } from '../node-api/remote-log.ts'
import type { ForwardOptions } from './forward.ts'
import { LineQueue } from './line-queue.ts'
import { localLog, newClientId } from './local-log.ts'
import { checkDir, type EngineOptions } from './options.ts'
import { SharedDirectory } from './shared-directory.ts'
import { SharedForwarding } from './shared-forwarding.ts'
import type { Durability } from './topic-log.ts'

/** A batch with one line is at most this much longer than the line. */
const BATCH_OVERHEAD_BYTES = 80
/** A client keeps unacknowledged appends in a quarter of its memory, so 32 MiB of lines can wait for the disk. */
const MEMORY_BYTES = 128 << 20
/** Whatever the topic takes, a record must fit into the client's memory and into the engine's. */
const RECORD_BYTES_MAX = 16 << 20
/** Pino waits ten seconds for a transport to end, and then gives it up without a word. */
const END_MS = 8000
/** This leaves a host time to close its engine within those ten seconds. */
const LINGER_MS_MAX = 6000

/** The `options` of the transport. */
export interface PinoTransportOptions extends Pick<EngineOptions, 'settings' | 'listeners'> {
  /** The data directory. Several processes may log to it at once. */
  readonly dir: string
  /** The topic's name. The topic is created if needed. */
  readonly topic: string
  /** The partition that lines go to; 0 by default. */
  readonly partition?: number
  /** The durability of a new topic; `os` by default. */
  readonly durability?: Durability
  /** The engine's worker threads besides the transport's; none by default. */
  readonly shards?: number
  /** Copies the topic to this cluster, as `Engine.forward` does. */
  readonly forward?: ConnectOptions & ForwardOptions
}

const OPTIONS: Record<keyof PinoTransportOptions, readonly OptionKind[] | null> = {
  dir: null,
  topic: ['string'],
  partition: null,
  durability: ['string'],
  shards: null,
  settings: ['object'],
  listeners: ['string'],
  forward: ['object'],
}

/**
 * Returns the stream of lines that `pino.transport` expects of its target.
 *
 * ```ts
 * import { pino } from 'pino'
 *
 * const transport = pino.transport({ target: 'millrace/pino', options: { dir: './log', topic: 'lines' } })
 * const logger = pino(transport)
 * logger.info('a record of the topic')
 * ```
 *
 * A line that is too long for a record is stored in parts. The stream ends when all its lines are as durable
 * as the topic promises, and the engine is closed.
 */
export default async function pinoTransport(options: PinoTransportOptions): Promise<Writable> {
  // Pino adds options of its own, so unknown ones are allowed.
  checkOptions('the transport', options, OPTIONS, true)
  checkDir(options.dir)
  checkTopic('the transport', options.topic, {}, {})
  if (isInternalTopic(options.topic)) throw new InvalidTopicError(`${options.topic} is an internal topic`)
  checkWholeNumber('partition', options.partition ?? 0, 0, 99_999)
  const stream = new LineStream(options)
  try {
    await stream.open()
    return stream
  } catch (error) {
    await stream.release()
    throw error
  }
}

class LineStream extends Writable {
  readonly #options: PinoTransportOptions
  readonly #directory: SharedDirectory
  readonly #partition: number
  readonly #decoder = new StringDecoder('utf8')
  readonly #log: RemoteLog
  /** It is null until the topic is open. */
  #lines: LineQueue | null = null
  #forwarding: SharedForwarding | null = null
  #creating: Promise<unknown> | null = null
  #overdue: NodeJS.Timeout | undefined
  /** The start of a line whose newline has not come yet. */
  #rest = ''

  constructor(options: PinoTransportOptions) {
    super({ decodeStrings: false })
    const { dir, partition = 0, shards = 0, settings = {}, listeners } = options
    this.#options = options
    this.#partition = partition
    this.#directory = new SharedDirectory({ dir, shards, settings, ...(listeners && { listeners }) }, (error) =>
      this.destroy(error),
    )
    this.#log = localLog(this.#directory.connect, {
      clientId: newClientId('transport'),
      memoryBytes: MEMORY_BYTES,
      sendTimeoutMs: TIMER_MS_MAX,
      onNotice: writeNotice,
      onMissingTopic: () => this.#createAgain(),
    })
  }

  async open(): Promise<void> {
    await this.#directory.host()
    this.#lines = await this.#openTopic()
    if (this.#options.forward === undefined) return
    this.#forwarding = new SharedForwarding(this.#directory, this.#log, this.#options.topic, this.#options.forward)
    await this.#forwarding.open()
  }

  /**
   * Pino calls this for `logger.flush`. The callback comes when all earlier lines are as durable as the topic promises.
   */
  flush(callback: (error?: Error | null) => void): void {
    // The empty chunk waits behind those that the stream has buffered.
    this.write('', (error) => {
      if (error) callback(error)
      else this.#lines!.store().then(() => callback(), callback)
    })
  }

  /** Pino's ten seconds count from this call. `_final` comes later if a chunk still waits for room. */
  override end(...given: unknown[]): this {
    this.#overdue ??= setTimeout(() => this.#lines!.tellUnstored(), END_MS)
    return Reflect.apply(super.end, this, given)
  }

  async release(): Promise<void> {
    clearTimeout(this.#overdue)
    await this.#forwarding?.close()
    // Lines are left only if the stream has failed, and then nothing would ever store them.
    this.#lines?.tellUnstored()
    this.#log.abort(new EngineClosedError('the transport has ended'))
    await this.#directory.close()
  }

  override _write(chunk: Buffer | string, _encoding: BufferEncoding, callback: (error?: Error | null) => void): void {
    const text = typeof chunk === 'string' ? chunk : this.#decoder.write(chunk)
    this.#append(text).then(() => callback(), callback)
  }

  override _final(callback: (error?: Error | null) => void): void {
    this.#end().then(() => callback(), callback)
  }

  override _destroy(reason: Error | null, callback: (error?: Error | null) => void): void {
    this.release().then(
      () => callback(reason),
      (error: Error) => callback(reason ?? error),
    )
  }

  async #end(): Promise<void> {
    const deadlineMs = realClock.nowMs() + LINGER_MS_MAX
    try {
      await this.#append(`${this.#decoder.end()}\n`)
      await this.#lines!.store()
    } finally {
      await Promise.all([this.#forwarding?.close(), this.#directory.linger(deadlineMs)])
    }
  }

  async #openTopic(): Promise<LineQueue> {
    const { topic, durability } = this.#options
    const { opening } = this.#log
    const config = namedValues({ 'millrace.durability': durability ?? 'os' })
    await opening.createIfMissing(topic, { partitions: this.#partition + 1, replicationFactor: 1, config })
    const configs = await opening.topicConfigs(topic)
    const found = configs.get('millrace.durability')
    if (durability !== undefined && durability !== found)
      throw new InvalidTopicError(`the durability of ${topic} is ${found}, not ${durability}`)
    const opened = await this.#log.topic(topic)
    if (opened.partitions <= this.#partition)
      throw new InvalidTopicError(`${topic} has ${opened.partitions} partitions, and no partition ${this.#partition}`)
    const lineBytesMax = Math.min(Number(configs.get('max.message.bytes')), RECORD_BYTES_MAX) - BATCH_OVERHEAD_BYTES
    return new LineQueue(this.#log, opened, this.#partition, lineBytesMax)
  }

  /** The options name the topic with its configs, and the program has no call by which it could create it. */
  #createAgain(): void {
    this.#creating ??= this.#openTopic()
      .catch(() => undefined)
      .finally(() => (this.#creating = null))
  }

  #append(text: string): Promise<void> {
    const lines = (this.#rest + text).split('\n')
    this.#rest = lines.pop()!
    return this.#lines!.add(lines)
  }
}
