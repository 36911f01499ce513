// A transport for pino: each log line is a record of a topic.
//
// It runs on pino's transport worker, with the whole engine (`shards: 0`), so the program that logs does none of the
// work. A line is stored as it is, without its newline.
import { Writable } from 'node:stream'
import { StringDecoder } from 'node:string_decoder'
import { checkOptions, type OptionKind } from '../config/options.ts'
import { Engine, type EngineOptions } from './engine.ts'
import { RecordTooLargeError } from './errors.ts'
import type { Durability, TopicLog } from './topic-log.ts'

/** This much of a line is kept if it is too long for a record. */
const SHOWN_CHARACTERS = 1000

/** The `options` of the transport. */
export interface PinoTransportOptions extends Pick<EngineOptions, 'dir' | 'settings'> {
  /** The topic's name. The topic is created if needed. */
  readonly topic: string
  /** The partition that lines go to; 0 by default. */
  readonly partition?: number
  /** The durability of a new topic; `os` by default. */
  readonly durability?: Durability
  /** The engine's worker threads besides the transport's; none by default. */
  readonly shards?: number
}

const OPTIONS: Record<keyof PinoTransportOptions, readonly OptionKind[] | null> = {
  dir: null,
  topic: ['string'],
  partition: null,
  durability: ['string'],
  shards: null,
  settings: ['object'],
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
  const { dir, topic, partition = 0, durability, shards = 0, settings = {} } = options
  const engine = await Engine.open({ dir, shards, settings })
  try {
    const isThere = engine.topics().includes(topic)
    const made = { partitions: partition + 1, durability: durability ?? 'os' }
    const log = await engine.topic(topic, isThere ? { ...(durability && { durability }) } : made)
    return new LineStream(engine, log, partition)
  } catch (error) {
    await engine.close()
    throw error
  }
}

class LineStream extends Writable {
  readonly #engine: Engine
  readonly #log: TopicLog
  readonly #partition: number
  readonly #decoder = new StringDecoder('utf8')
  /** The start of a line whose newline has not come yet. */
  #rest = ''

  constructor(engine: Engine, log: TopicLog, partition: number) {
    super({ decodeStrings: false })
    this.#engine = engine
    this.#log = log
    this.#partition = partition
    engine.once('error', (error) => this.destroy(error))
  }

  override _write(chunk: Buffer | string, _encoding: BufferEncoding, callback: (error?: Error | null) => void): void {
    const text = typeof chunk === 'string' ? chunk : this.#decoder.write(chunk)
    this.#append(text).then(() => callback(), callback)
  }

  override _final(callback: (error?: Error | null) => void): void {
    const last = this.#rest + this.#decoder.end()
    const ended = last === '' ? this.#log.flush() : this.#append('\n').then(() => this.#log.flush())
    ended.then(() => callback(), callback)
  }

  override _destroy(reason: Error | null, callback: (error?: Error | null) => void): void {
    this.#engine.close().then(
      () => callback(reason),
      (error: Error) => callback(reason ?? error),
    )
  }

  async #append(text: string): Promise<void> {
    const lines = (this.#rest + text).split('\n')
    this.#rest = lines.pop()!
    for (const value of lines) {
      if (value === '') continue
      try {
        await this.#appendLine(value)
      } catch (error) {
        // An error of the stream would end the program that logs.
        if (!(error instanceof RecordTooLargeError)) throw error
        const msg = `a line of ${value.length} characters is longer than the topic takes`
        await this.#appendLine(JSON.stringify({ msg, begins: value.slice(0, SHOWN_CHARACTERS) }))
      }
    }
  }

  async #appendLine(value: string): Promise<void> {
    while (!this.#log.append(this.#partition, { value })) await this.#engine.ready()
  }
}
