// The interface through which the scripts drive a Kafka client of any language.

import type { Environment } from '../../../test/kit/run.ts'
import { runToEnd } from '../../../test/kit/run.ts'
import { CODECS } from '../../../test/verify/lib/records.ts'
import { librdkafkaSettings, type Security } from './security.ts'

export const CLIENT_KEYS = [
  ...['apache-kafka', 'kcat', 'kafkajs', 'platformatic', 'confluent-javascript'],
  ...['python-kafka', 'confluent-python', 'aiokafka', 'franz-go', 'sarama', 'kafka-go'],
]

/** With `consumer` the coordinator assigns (KIP-848), and the broker's settings give the session timeout. */
export const ALL_STRATEGIES = ['eager', 'consumer', 'cooperative']

/** The events are listed in protocol.mjs. */
export interface ClientEvent {
  readonly event: string
  readonly partitions?: readonly number[]
  readonly message?: string
}

export interface Program {
  readonly command: readonly string[]
  readonly env?: Environment | undefined
  /**
   * Turns a line of output into a record or an event, for a program that does not speak the protocol of protocol.mjs.
   */
  readonly translate?: (line: Buffer, stream: 'stdout' | 'stderr') => Buffer | ClientEvent | null
}

export interface Installation extends Program {
  readonly version: string
  readonly runtime: string
}

export interface TopicParameters {
  readonly bootstrap: string
  readonly topic: string
  readonly partitions?: number
  readonly security?: Security
  /** Only `feed` reads it. */
  readonly idempotent?: boolean
}

export interface ProduceParameters extends TopicParameters {
  readonly partitions: number
  readonly codec: string
  /** Each line becomes a record. */
  readonly file: string
}

export interface ConsumeParameters extends TopicParameters {
  /** Without a group the consumer assigns all partitions to itself. */
  readonly group: string | null
  readonly strategy: string
  readonly commit: string
  readonly sessionMs: number
  readonly hasKeys?: boolean
}

export interface TransformParameters extends TopicParameters {
  readonly output: string
  readonly group: string
  readonly transactionalId: string
  readonly sessionMs: number
  /** One transaction in this many is aborted and retried. */
  readonly abortEach: number
  /** The limit of records in one transaction. */
  readonly recordsMax: number
}

export interface ClientDriver {
  readonly name: string
  readonly codecs: readonly string[]
  readonly isIdempotent: boolean
  readonly strategies: readonly string[]
  readonly commits: readonly string[]
  /** The program can only consume in a group. */
  readonly groupOnly?: boolean
  /** The number of processes that `transform` supports in one group. */
  readonly transformers?: number
  /** A transformer may exit when its coordinator moves, and must be restarted. */
  readonly givesUp?: boolean
  /** The client cannot get a signed token for OAUTHBEARER. */
  readonly lacksOauth?: boolean
  /** Installs the client unless it is cached. */
  installed(): Installation
  produce(installation: Installation, parameters: ProduceParameters): Promise<void>
  consume(installation: Installation, parameters: ConsumeParameters): Program
  /** The program produces the lines of its stdin, each a key, a space and a value. Not every client supports this. */
  feed(installation: Installation, parameters: TopicParameters): Program
  /**
   * The program consumes numbers and produces their squares to the same partitions of `output`, keyed by the number, in
   * transactions that also commit the offsets. It runs until SIGTERM, and exits with an error if its producer fails.
   * After SIGHUP it kills itself in its next transaction, between TxnOffsetCommit and EndTxn. Only clients with
   * `transformers` support this.
   */
  transform?(installation: Installation, parameters: TransformParameters): Program
}

export interface InstalledClient extends ClientDriver {
  readonly key: string
  readonly installation: Installation
}

export async function installClient(key: string): Promise<InstalledClient> {
  if (!CLIENT_KEYS.includes(key)) throw new Error(`unknown client ${key}: choose from ${CLIENT_KEYS.join(', ')}`)
  const driver: ClientDriver = (await import(`../${key}/client.ts`)).default
  return { ...driver, key, installation: driver.installed() }
}

const invoke =
  (verb: string) =>
  ({ command, env }: Installation, parameters: TopicParameters): Program => ({
    command: [...command, verb, JSON.stringify({ ...parameters, librdkafka: librdkafkaSettings(parameters.security) })],
    env,
  })

/** The usual capabilities, and the methods of a client whose program runs as `PROGRAM VERB JSON`. */
export const PROGRAM_DEFAULTS = {
  codecs: CODECS,
  isIdempotent: true,
  strategies: ['eager', 'cooperative'],
  commits: ['auto', 'manual'],
  async produce(installation: Installation, parameters: ProduceParameters): Promise<void> {
    const { command, env = {} } = invoke('produce')(installation, parameters)
    await runToEnd(command, { env })
  },
  consume: invoke('consume'),
  feed: invoke('feed'),
  transform: invoke('transform'),
}
