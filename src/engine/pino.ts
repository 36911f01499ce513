// A transport for pino: each log line is a record of a topic.
//
// It runs on pino's transport worker, with the whole engine (`shards: 0`), so the program that logs does none of the
// work. A line is stored as it is, without its newline.
import { Writable } from 'node:stream'
import { StringDecoder } from 'node:string_decoder'
import { InvalidTopicError, RecordTooLargeError } from '../client/log/errors.ts'
import { checkOptions, type OptionKind } from '../config/options.ts'
import { TIMER_MS_MAX } from '../lib/timers.ts'
import type { ConnectOptions } from '../node-api/connect.ts'
import type { Consumer } from '../node-api/consumer.ts'
import type { Log } from '../node-api/log.ts'
import { namedValues } from '../node-api/opening.ts'
import { type RemoteLog, warn } from '../node-api/remote-log.ts'
import type { Topic } from '../node-api/topic.ts'
import type { Engine } from './engine.ts'
import { type ForwardOptions, forward } from './forward.ts'
import { localLog } from './local-log.ts'
import { checkDir, type EngineOptions } from './options.ts'
import { SharedDirectory } from './shared-directory.ts'
import type { Durability } from './topic-log.ts'

/** This much of a line is kept if it is too long for a record. */
const SHOWN_CHARACTERS = 1000
/** A batch with one line is at most this much longer than the line. */
const BATCH_OVERHEAD_BYTES = 80
const GUEST_MEMORY_BYTES = 64 << 20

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
 * A line that is too long for a record is replaced by a short notice. The stream ends when all its lines are as durable as the
 * topic promises, and the engine is closed.
 */
export default async function pinoTransport(options: PinoTransportOptions): Promise<Writable> {
  // Pino adds options of its own, so unknown ones are allowed.
  checkOptions('the transport', options, OPTIONS, true)
  checkDir(options.dir)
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
  #log!: Log
  #topic!: Topic
  /** The client of a process that has found the directory open. */
  #guest: RemoteLog | null = null
  #forwarding: Consumer | null = null
  #lineBytesMax = Number.POSITIVE_INFINITY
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
  }

  async open(): Promise<void> {
    const engine = await this.#directory.host()
    this.#topic = await (engine === null ? this.#openAsGuest() : this.#openAsHost(engine))
    this.#log = engine ?? this.#guest!
    if (this.#options.forward === undefined) return
    const { to, group, ...remote } = this.#options.forward
    this.#forwarding = forward(this.#log, this.#topic.name, remote, { to, group }, warn)
    // The lines are still stored here, and the next run tries again.
    this.#forwarding.closed.catch((error) => warn(`forwarding ${this.#topic.name} has ended: ${error.message}`))
  }

  async release(): Promise<void> {
    await this.#forwarding?.close().catch(() => undefined)
    try {
      await this.#guest?.close()
    } finally {
      await this.#directory.close()
    }
  }

  override _write(chunk: Buffer | string, _encoding: BufferEncoding, callback: (error?: Error | null) => void): void {
    const text = typeof chunk === 'string' ? chunk : this.#decoder.write(chunk)
    this.#append(text).then(() => callback(), callback)
  }

  override _final(callback: (error?: Error | null) => void): void {
    this.#append(`${this.#decoder.end()}\n`)
      .then(() => this.#topic.flush())
      .then(() => callback(), callback)
  }

  override _destroy(reason: Error | null, callback: (error?: Error | null) => void): void {
    this.release().then(
      () => callback(reason),
      (error: Error) => callback(reason ?? error),
    )
  }

  #openAsHost(engine: Engine): Promise<Topic> {
    const { topic, durability } = this.#options
    const made = { partitions: this.#partition + 1, durability: durability ?? 'os' }
    return engine.topic(topic, engine.topics().includes(topic) ? { ...(durability && { durability }) } : made)
  }

  async #openAsGuest(): Promise<Topic> {
    const { topic, durability } = this.#options
    this.#guest = localLog(this.#directory.connect, { memoryBytes: GUEST_MEMORY_BYTES, sendTimeoutMs: TIMER_MS_MAX })
    const { opening } = this.#guest
    const config = namedValues({ 'millrace.durability': durability ?? 'os' })
    await opening.createIfMissing(topic, { partitions: this.#partition + 1, config })
    const configs = await opening.topicConfigs(topic)
    const found = configs.get('millrace.durability')
    if (durability !== undefined && durability !== found)
      throw new InvalidTopicError(`the durability of ${topic} is ${found}, not ${durability}`)
    this.#lineBytesMax = Number(configs.get('max.message.bytes')) - BATCH_OVERHEAD_BYTES
    return this.#guest.topic(topic)
  }

  async #append(text: string): Promise<void> {
    const lines = (this.#rest + text).split('\n')
    this.#rest = lines.pop()!
    for (const line of lines) while (line !== '' && !this.#appendLine(line)) await this.#log.ready()
  }

  #appendLine(value: string): boolean {
    try {
      if (value.length * 3 <= this.#lineBytesMax || Buffer.byteLength(value) <= this.#lineBytesMax)
        return this.#topic.append(this.#partition, { value })
    } catch (error) {
      // An error of the stream would end the program that logs.
      if (!(error instanceof RecordTooLargeError)) throw error
    }
    const msg = `a line of ${value.length} characters is longer than the topic takes`
    return this.#topic.append(this.#partition, {
      value: JSON.stringify({ msg, begins: value.slice(0, SHOWN_CHARACTERS) }),
    })
  }
}
