// The log behind a NestJS transport or client: one that the program has passed, or a connection of its own.
import { type ConnectOptions, connect } from '../connect.ts'
import type { Log } from '../log.ts'

/** A class of Nest that takes options. */
export type NestClass = abstract new (options: never) => object

/** The module `@nestjs/microservices`, as far as it is used. */
export interface NestMicroservices {
  /** Its Kafka transport. */
  readonly ServerKafka: NestClass
  /** Its Kafka client. */
  readonly ClientKafka: NestClass
}

/** The options of Nest's Kafka transport that shape messages. They are passed on to it. */
export interface NestMessageOptions {
  /** The options of Nest's parser. */
  readonly parser?:
    | {
        /** Values stay bytes. Without this, only those do that are no text. */
        readonly keepBinary?: boolean
        /** This is passed on to Nest. */
        readonly maxMessageSize?: number
      }
    | undefined
  /** Turns a result or an event into a message. */
  readonly serializer?: object | undefined
  /** Turns a message into a packet. */
  readonly deserializer?: object | undefined
}

/** @internal */
export function checkModule(call: string, nest: NestMicroservices): void {
  if (typeof nest?.ServerKafka !== 'function')
    throw new TypeError(`${call} takes the module @nestjs/microservices first`)
}

/** @internal */
export class NestLog {
  readonly #source: Log | ConnectOptions
  #own: Promise<Log> | null = null

  constructor(source: Log | ConnectOptions) {
    if (typeof source !== 'object' || source === null)
      throw new TypeError('a log, or the options of connect, is missing')
    this.#source = source
  }

  /** After a failure the next call tries again. `onStatus` hears of the health of a connection of its own. */
  async open(onStatus: (status: 'connected' | 'disconnected') => void = () => undefined): Promise<Log> {
    const source = this.#source
    if ('consume' in source) return source
    this.#own ??= connect(source).then((log) =>
      log.on('connected', () => onStatus('connected')).on('disconnected', () => onStatus('disconnected')),
    )
    return this.#own.catch((error) => {
      this.#own = null
      throw error
    })
  }

  /** It never closes a log that it was given. */
  async close(): Promise<void> {
    const own = this.#own
    this.#own = null
    await (await own?.catch(() => null))?.close()
  }
}
