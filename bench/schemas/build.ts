// A built checkout with a broker of its own, which serves the registry and the console, and the topics on it.
import { throwIfError } from '../../src/client/client.ts'
import { forEachRecord } from '../../test/kit/batches.ts'
import { type BrokerProcess, millraceCommand, startBroker } from '../../test/kit/broker-process.ts'
import { Client, createTopic, deleteTopic, fetch, produce } from '../../test/kit/client.ts'
import { bearer, send } from '../../test/kit/http.ts'
import { freePort } from '../../test/kit/ports.ts'
import { runToEnd } from '../../test/kit/run.ts'
import { Rest } from '../../test/services/registry/rest.ts'
import { batchNow } from '../compare/everyday.ts'
import { FORMATS, type Format } from './formats.ts'
import { SHAPES, type Shape } from './shapes.ts'
import { linesOf, meanBytes } from './values.ts'

export const PARTITIONS = 6
const TOKEN = 'the-token-of-this-benchmark'
/** A default producer's batches have about this size. */
const BATCH_BYTES = 16_000
const IN_FLIGHT = 12

export interface Case {
  readonly format: Format
  readonly shape: Shape
}

export interface Batch {
  readonly bytes: Uint8Array
  readonly records: number
}

type Values = readonly (string | Uint8Array)[]

export class Build {
  readonly release: string
  readonly broker: BrokerProcess
  readonly bootstrap: string
  readonly registry: string
  readonly #client: Client
  readonly #httpPort: number
  readonly #topics = new Set<string>()
  #topicCount = 0

  static async start(release: string, directory: string): Promise<Build> {
    const httpPort = await freePort()
    const registryAddress = `127.0.0.1:${await freePort()}`
    const settings = {
      'group.initial.rebalance.delay.ms': 0,
      'log.segment.delete.delay.ms': 0,
      'millrace.http.token': TOKEN,
      'millrace.http.listener': `127.0.0.1:${httpPort}`,
      'millrace.schema.registry.listener': registryAddress,
    }
    const broker = await startBroker({ directory, release, settings })
    return new Build(release, broker, await Client.connect(broker.port), httpPort, `http://${registryAddress}`)
  }

  private constructor(release: string, broker: BrokerProcess, client: Client, httpPort: number, registry: string) {
    this.release = release
    this.broker = broker
    this.bootstrap = `127.0.0.1:${broker.port}`
    this.registry = registry
    this.#client = client
    this.#httpPort = httpPort
  }

  async close(): Promise<void> {
    this.#client.close()
    await this.broker.kill()
  }

  command(...words: string[]): string[] {
    const all = [...words, '-b', this.bootstrap, '--registry', this.registry]
    return millraceCommand(all, {}, { release: this.release })
  }

  async askConsole(path: string) {
    const { status, text } = await send(this.#httpPort, `/console/api/${path}`, { headers: bearer(TOKEN) })
    if (status !== 200) throw new Error(`${path}: status ${status} with ${text}`)
    return JSON.parse(text)
  }

  /** With a case, the topic's subject has that schema. */
  async newTopic(of: Case | null, { partitions = PARTITIONS, configs = {} } = {}): Promise<string> {
    const topic = `bench-${this.#topicCount++}`
    if (of !== null) await this.register(`${topic}-value`, of)
    throwIfError((await createTopic(this.#client, topic, partitions, configs)).errorCode)
    this.#topics.add(topic)
    return topic
  }

  /** A schema has the same id in every subject. */
  async register(subject: string, { format, shape }: Case): Promise<{ id: number; schema: string }> {
    const { schemaType, schemaOf } = FORMATS[format]
    const schema = schemaOf(SHAPES[shape])
    const { id, message } = await new Rest(this.registry).register(subject, schema, { schemaType })
    if (id === undefined) throw new Error(`the registry refuses ${format} ${shape}: ${message}`)
    return { id, schema }
  }

  async deleteTopics(topics: Iterable<string> = this.#topics): Promise<void> {
    for (const topic of [...topics]) {
      throwIfError(await deleteTopic(this.#client, topic))
      this.#topics.delete(topic)
    }
  }

  /** Resolves to the case's values as this build's command stores them, with the schema's id. */
  async framed(of: Case): Promise<Buffer[]> {
    const topic = await this.newTopic(of, { partitions: 1 })
    const lines = linesOf(of.format, of.shape)
    await runToEnd(this.command('produce', topic, '--schema'), { input: `${lines.join('\n')}\n` })
    const values: Buffer[] = []
    while (values.length < lines.length) {
      const { errorCode, highWatermark, bytes } = await fetch(this.#client, topic, 0, values.length)
      throwIfError(errorCode)
      if (highWatermark !== lines.length) throw new Error(`${topic} has ${highWatermark} records of ${lines.length}`)
      forEachRecord(bytes, ({ valueOffset: at, valueLength }) => values.push(bytes.subarray(at, at + valueLength)))
    }
    return values
  }

  /** Writes the batches round and round until it has written at least `count` records, and resolves to their number. */
  async write(topic: string, batches: readonly Batch[], count: number): Promise<number> {
    let written = 0
    let next = 0
    const lane = async (_: unknown, i: number) => {
      while (written < count) {
        const { bytes, records } = batches[next++ % batches.length]!
        written += records
        throwIfError((await produce(this.#client, topic, i % PARTITIONS, bytes)).errorCode)
      }
    }
    await Promise.all(Array.from({ length: IN_FLIGHT }, lane))
    return written
  }

  /** `growTo` resolves to the number of records that the topic then has, which is whole batches. */
  async newBacklog(of: Case | null, values: Values) {
    const topic = await this.newTopic(of)
    const batches = batchesOf(values)
    let records = 0
    const growTo = async (count: number) => {
      records += await this.write(topic, batches, count - records)
      return records
    }
    return { topic, growTo }
  }
}

/** The last batch is filled up with the first values. */
export function batchesOf(values: Values, records = Math.max(1, Math.round(BATCH_BYTES / meanBytes(values)))): Batch[] {
  return Array.from({ length: Math.ceil(values.length / records) }, (_, batch) => ({
    bytes: batchNow(Array.from({ length: records }, (_, i) => values[(batch * records + i) % values.length]!)),
    records,
  }))
}
