// A transport for pino: each log line is a record of a topic.
//
// It runs on pino's transport worker, with the whole engine (`shards: 0`), so the program that logs does none of the
// work. A line is stored as it is, without its newline.
import { Writable } from 'node:stream'
import { StringDecoder } from 'node:string_decoder'
import { checkOptions, type OptionKind } from '../../base/config/options.ts'
import { realClock } from '../../base/lib/real-env.ts'
import { clearTimeout, setTimeout, TIMER_MS_MAX } from '../../base/lib/timers.ts'
import { type EngineError, InvalidTopicError, RecordTooLargeError, unstoredInWords } from '../../client/log/errors.ts'
import { writeNotice } from '../../client/producer/exit-notice.ts'
import type { ConnectOptions } from '../node-api/connect.ts'
import type { Log } from '../node-api/log.ts'
import { namedValues } from '../node-api/opening.ts'
import type { RemoteLog } from '../node-api/remote-log.ts'
import type { Topic } from '../node-api/topic.ts'
import type { Engine } from './engine.ts'
import type { ForwardOptions } from './forward.ts'
import { localLog, newClientId } from './local-log.ts'
import { checkDir, type EngineOptions } from './options.ts'
import { SharedDirectory } from './shared-directory.ts'
import { SharedForwarding } from './shared-forwarding.ts'
import type { Durability } from './topic-log.ts'

/** This much of a line is kept if it is too long for a record. */
const SHOWN_CHARACTERS = 1000
/** A batch with one line is at most this much longer than the line. */
const BATCH_OVERHEAD_BYTES = 80
const GUEST_MEMORY_BYTES = 64 << 20
/** Pino waits ten seconds for a transport to end, and then gives it up without a word. */
const END_MS = 8000
/** This leaves a host time to close its engine within those ten seconds. */
const LINGER_MS_MAX = 6000
/** While lines come, the stream looks this often whether any have failed, as on a full disk. */
const CHECK_MS = 10_000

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
 * A line that is too long for a record is replaced by a short notice. The stream ends when all its lines are as durable
 * as the topic promises, and the engine is closed.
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
  #forwarding: SharedForwarding | null = null
  /** The first failure that the program has only had a notice of. Its next flush gets it. */
  #failure: Error | null = null
  #checkMs = 0
  /** The lines of the present chunk that wait for room. */
  #waitingCount = 0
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
    this.#forwarding = new SharedForwarding(this.#directory, this.#log, this.#topic.name, this.#options.forward)
    await this.#forwarding.open()
  }

  /**
   * Pino calls this for `logger.flush`. The callback comes when all earlier lines are as durable as the topic promises.
   */
  flush(callback: (error?: Error | null) => void): void {
    // The empty chunk waits behind those that the stream has buffered.
    this.write('', (error) => {
      if (error) callback(error)
      else this.#store().then(() => callback(), callback)
    })
  }

  async release(): Promise<void> {
    await this.#forwarding?.close()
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
    const overdue = setTimeout(() => {
      const count = this.#topic.pendingCount + this.#waitingCount
      writeNotice(`${this.#topic.name}: the transport is ending, and at least ${unstoredInWords(count)}`)
    }, END_MS)
    try {
      await this.#append(`${this.#decoder.end()}\n`)
      await this.#store()
    } finally {
      clearTimeout(overdue)
      await Promise.all([this.#forwarding?.close(), this.#directory.linger(deadlineMs)])
    }
  }

  /** Rejects if a line has failed since the last call. */
  async #store(): Promise<void> {
    await this.#check()
    const failure = this.#failure
    this.#failure = null
    if (failure !== null) throw failure
  }

  /** A process that exits gets no error event any more, so each failure is written to standard error too. */
  async #check(): Promise<void> {
    this.#checkMs = realClock.nowMs() + CHECK_MS
    await this.#topic.flush().catch((error: EngineError) => {
      this.#failure ??= error
      writeNotice(`lines are lost: ${error.message}`)
    })
  }

  #openAsHost(engine: Engine): Promise<Topic> {
    const { topic, durability } = this.#options
    const made = { partitions: this.#partition + 1, durability: durability ?? 'os' }
    return engine.topic(topic, engine.topics().includes(topic) ? { ...(durability && { durability }) } : made)
  }

  async #openAsGuest(): Promise<Topic> {
    const { topic, durability } = this.#options
    this.#guest = localLog(this.#directory.connect, {
      clientId: newClientId('transport'),
      memoryBytes: GUEST_MEMORY_BYTES,
      sendTimeoutMs: TIMER_MS_MAX,
    })
    const { opening } = this.#guest
    const config = namedValues({ 'millrace.durability': durability ?? 'os' })
    await opening.createIfMissing(topic, { partitions: this.#partition + 1, config })
    const configs = await opening.topicConfigs(topic)
    const found = configs.get('millrace.durability')
    if (durability !== undefined && durability !== found)
      throw new InvalidTopicError(`the durability of ${topic} is ${found}, not ${durability}`)
    this.#lineBytesMax = Number(configs.get('max.message.bytes')) - BATCH_OVERHEAD_BYTES
    const opened = await this.#guest.topic(topic)
    if (opened.partitions > this.#partition) return opened
    throw new InvalidTopicError(`${topic} has ${opened.partitions} partitions, and no partition ${this.#partition}`)
  }

  async #append(text: string): Promise<void> {
    const lines = (this.#rest + text).split('\n')
    this.#rest = lines.pop()!
    this.#waitingCount = lines.length
    for (const line of lines) {
      while (line !== '' && !this.#appendLine(line)) await this.#log.ready()
      this.#waitingCount--
    }
    if (realClock.nowMs() >= this.#checkMs) void this.#check()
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
