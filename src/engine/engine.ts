// The engine is the log without sockets, embedded in another program.
//
// The caller's thread is the control thread, and exchanges messages with the shards (caller-channels.ts). Shards are
// worker threads, as a broker's are, unless everything runs on the caller's thread. The engine never ends its host
// process.

import { EventEmitter } from 'node:events'
import { resolve } from 'node:path'
import { type EngineBroker, startForEngine } from '../broker/broker.ts'
import { withDefaultTier } from '../broker/embedded-settings.ts'
import { LIMITS } from '../config/limits.ts'
import { checkOptions, type OptionKind } from '../config/options.ts'
import { loadSettings, requireLoneNode, type Settings } from '../config/settings.ts'
import { effectiveTopicConfig, topicConfigs, topicSettings } from '../config/topic-configs.ts'
import { isInternalTopic } from '../controller/topic-names.ts'
import { asyncDispose } from '../lib/async-dispose.ts'
import { DirectoryInUseError as LockedError } from '../lib/directory-lock.ts'
import { requireLinux } from '../lib/platform.ts'
import { realEnv } from '../lib/real-env.ts'
import { setImmediate } from '../lib/timers.ts'
import { type ImageCopy, type MetadataBatch, MetadataImage } from '../metadata/image.ts'
import { ErrorCode } from '../model/error-codes.ts'
import { randomUuid } from '../model/uuid.ts'
import type { Native } from '../native/contract.ts'
import { loadNative } from '../native/load.ts'
import { createLog } from '../observe/log.ts'
import { Routes, type TopicRoute } from '../storage/routes.ts'
import { Appends } from './appends.ts'
import { CallerChannels } from './caller-channels.ts'
import {
  DirectoryInUseError,
  EngineClosedError,
  type EngineError,
  InvalidTopicError,
  LogDirectoryError,
  TopicNotFoundError,
} from './errors.ts'
import { Reads } from './reads.ts'
import { type Durability, type LogContext, TopicLog } from './topic-log.ts'
import { checkWholeNumber } from './whole-number.ts'

const MEMORY_BYTES = 64 << 20
const MEMORY_BYTES_MIN = 8 << 20
const BATCH_BYTES = 64 << 10
const BATCH_BYTES_MIN = 1 << 10
const SHARDS_MAX = 1024
const PARTITIONS_MAX = 100_000
/** An arena and its header must stay below 2^31 bytes. */
const MEMORY_BYTES_LIMIT = 2_146_435_072

const ENGINE_OPTIONS: Record<keyof EngineOptions, readonly OptionKind[] | null> = {
  dir: null,
  shards: null,
  memoryBytes: null,
  batchBytes: null,
  lingerMs: null,
  settings: ['object'],
}
const TOPIC_OPTIONS: Record<keyof TopicOptions, readonly OptionKind[] | null> = {
  partitions: null,
  durability: ['string'],
  config: ['object'],
}

/** The options of `Engine.open`. Only `dir` is required. */
export interface EngineOptions {
  /**
   * The data directory, which is created if needed. It has the layout of a broker's `log.dirs`, so either may open what
   * the other closed. Besides the records it has a preallocated journal of 64 MiB for each shard
   * (`millrace.journal.bytes`).
   */
  readonly dir: string
  /**
   * The number of worker threads that share the partitions; 1 by default. With 0 everything runs on the caller's
   * thread, for tests and small tools. The number may change from one opening to the next.
   */
  readonly shards?: number
  /**
   * The memory for records that are appended but not yet written; 64 MiB by default. When it is used up, `append`
   * returns false.
   */
  readonly memoryBytes?: number
  /** The size at which a partition's batch is sent; 64 KiB by default. */
  readonly batchBytes?: number
  /**
   * The longest time that a batch waits for more records; 1 by default. With 0 it waits for the end of this turn of the
   * event loop.
   */
  readonly lingerMs?: number
  /** Broker settings by Kafka's names, as in server.properties. `millrace.log.level` is `error` by default. */
  readonly settings?: Readonly<Record<string, string | number | boolean>>
}

/** The options that a new topic is created with, or that an existing topic must match. */
export interface TopicOptions {
  /** The number of partitions; 1 for a new topic by default. An existing topic must have as many. */
  readonly partitions?: number
  /** The durability; `durable` for a new topic by default. An existing topic must have the same. */
  readonly durability?: Durability
  /** Other configs of a new topic, by Kafka's names: `retention.ms`, `cleanup.policy` … */
  readonly config?: Readonly<Record<string, string | number | boolean>>
}

/** The events of an engine, with their arguments. */
export interface EngineEvents {
  /** The directory has failed. The `LogDirectoryError` is emitted once, and only if there is a listener. */
  error: [EngineError]
}

/**
 * A log engine in this process.
 *
 * ```ts
 * import { Engine } from 'millrace'
 *
 * const engine = await Engine.open({ dir: './events' })
 * const log = await engine.topic('events', { partitions: 4, durability: 'os' })
 * while (!log.append(0, { value: 'hello' })) await engine.ready()
 * await log.flush()
 * for await (const batch of log.read(0)) for (const record of batch) console.log(`${record.value}`)
 * await engine.close()
 * ```
 *
 * It emits one `error` event, a `LogDirectoryError`, when its directory fails (if someone listens; the host is never ended);
 * every call rejects with it from then on, and what was pending does. It keeps the process alive until it is closed.
 */
export class Engine extends EventEmitter<EngineEvents> {
  readonly #settings: Settings
  readonly #env = realEnv()
  readonly #native: Native
  readonly #image = new MetadataImage()
  readonly #logs = new WeakMap<TopicRoute, TopicLog>()
  #routes = new Routes(1)
  #memoryBytes = 0
  #broker!: EngineBroker
  #caller!: CallerChannels
  #context!: LogContext
  #failure: EngineError | null = null
  #hasFailed = false
  #closed: Promise<void> | null = null

  private constructor(settings: Settings, native: Native) {
    super()
    this.#settings = settings
    this.#native = native
  }

  /**
   * Opens the directory, and recovers it after a crash. Rejects with a `DirectoryInUseError` if it is open already, a
   * `LogDirectoryError` if it can't be opened, or a `SettingsError` that names every invalid setting.
   */
  static async open(options: EngineOptions): Promise<Engine> {
    checkOptions('Engine.open', options, ENGINE_OPTIONS)
    requireLinux('The engine')
    const { shards = 1, memoryBytes = MEMORY_BYTES, batchBytes = BATCH_BYTES, lingerMs = 1 } = options
    if (typeof options.dir !== 'string' || options.dir === '') throw new TypeError('dir is the path of a directory')
    checkWholeNumber('shards', shards, 0, SHARDS_MAX)
    checkWholeNumber('memoryBytes', memoryBytes, MEMORY_BYTES_MIN, MEMORY_BYTES_LIMIT)
    checkWholeNumber('batchBytes', batchBytes, BATCH_BYTES_MIN, LIMITS.arenaBlockBytes)
    checkWholeNumber('lingerMs', lingerMs, 0, 2 ** 31 - 1)
    const { settings } = loadSettings({ overrides: overrides(options, shards), isSingleNode: true })
    requireLoneNode(settings, 'Engine.open')
    const native = loadNative()
    // The path does not go through the settings' parser, since it may contain a comma.
    const engine = new Engine(withDefaultTier({ ...settings, 'log.dirs': [resolve(options.dir)] }, false), native)
    await engine.#start(memoryBytes - (memoryBytes % LIMITS.arenaBlockBytes), batchBytes, lingerMs, shards)
    return engine
  }

  /**
   * Returns the topic of this name, and creates it if needed. Rejects with an `InvalidTopicError` if it can't be
   * created, or if it exists with other partitions or another durability than the options name.
   */
  async topic(name: string, options: TopicOptions = {}): Promise<TopicLog> {
    this.#check()
    if (typeof name !== 'string') throw new TypeError('the name of a topic is a string')
    checkOptions('engine.topic', options, TOPIC_OPTIONS)
    if (options.partitions !== undefined) checkWholeNumber('partitions', options.partitions, 1, PARTITIONS_MAX)
    if (isInternalTopic(name)) throw new InvalidTopicError(`${name} is an internal topic`)
    if (this.#routes.topicByName(name) === undefined) await this.#create(name, options)
    const route = this.#routes.topicByName(name)
    if (route === undefined) throw new TopicNotFoundError(`${name} was deleted`)
    const { partitions = route.partitions.length, durability } = options
    if (partitions !== route.partitions.length) {
      throw new InvalidTopicError(`${name} has ${route.partitions.length} partitions, not ${partitions}`)
    }
    const log = this.#logOf(route)
    if (durability !== undefined && durability !== log.durability) {
      throw new InvalidTopicError(`the durability of ${name} is ${log.durability}, not ${durability}`)
    }
    return log
  }

  /** Returns the names of all topics but the internal ones. */
  topics(): string[] {
    return [...this.#routes.topics()].filter(({ isInternal }) => !isInternal).map(({ image }) => image.name)
  }

  /** Deletes the topic and its records. Rejects with a `TopicNotFoundError` if there is none. */
  async deleteTopic(name: string): Promise<void> {
    this.#check()
    const [deleted] = await this.#submit('delete-topics', { topics: [{ name, topicId: null }] })
    const error = deleted?.error ?? null
    if (error?.code === ErrorCode.UnknownTopicOrPartition) throw new TopicNotFoundError(`there is no topic ${name}`)
    if (error !== null) throw new InvalidTopicError(error.message)
  }

  /** Resolves when there is room for records again, after `append` has returned false. */
  ready(): Promise<void> {
    if (this.#failure !== null) return Promise.reject(this.#failure)
    return this.#context.appends.room()
  }

  /**
   * Writes and fsyncs all appended records, and then releases the directory. Calls in the meantime reject with an
   * `EngineClosedError`. It is safe to call this twice, and after a failure. Rejects with a `LogDirectoryError` if the
   * directory fails meanwhile; the next opening then recovers all acknowledged records.
   */
  close(): Promise<void> {
    this.#closed ??= this.#close()
    return this.#closed
  }

  /** Closes the engine at the end of a block with `await using engine = await Engine.open(…)`. */
  [asyncDispose](): Promise<void> {
    return this.close()
  }

  async #start(arenaBytes: number, batchBytes: number, lingerMs: number, shards: number): Promise<void> {
    this.#memoryBytes = arenaBytes
    const log = createLog({ level: this.#settings['millrace.log.level'], thread: 'main' })
    // The stand-in has no doorbell between threads.
    const where = shards === 0 || this.#native.kind === 'stand-in' ? 'here' : 'workers'
    this.#routes = new Routes(where === 'here' ? 1 : shards)
    this.#image.listen({
      topicCreated: (topic) => this.#routes.addTopic(topic),
      partitionAdded: (topic, partition) => void this.#routes.addPartition(topic, partition),
      topicDeleted: (topic) => void this.#routes.removeTopic(topic),
    })
    const onImage = (copy: ImageCopy) => this.#image.begin(copy)
    const onMetadata = (batch: MetadataBatch) => this.#image.apply(batch)
    try {
      this.#broker = await startForEngine(this.#settings, log, where, { arenaBytes, onImage, onMetadata })
    } catch (error) {
      throw asOpenError(error as Error)
    }
    const metadataVersion = () => this.#image.version
    this.#caller = new CallerChannels({
      native: this.#native,
      shared: this.#broker.shared,
      metadataVersion,
      onTick: () => appends.onTick(),
      onFailure: (error) => this.#fail(error),
    })
    const appends = new Appends({
      caller: this.#caller,
      crc32c: this.#native.crc32c,
      batchBytes,
      lingerMs,
      metadataVersion,
      wallMs: this.#env.clock.wallMs,
    })
    const check = () => this.#check()
    this.#context = { appends, reads: new Reads(this.#caller), crc32c: this.#native.crc32c, check }
    this.#broker.failed.then((error) => this.#fail(error))
  }

  /** Each topic has one `TopicLog`, because its open batches keep the order of its records. */
  #logOf(route: TopicRoute): TopicLog {
    const known = this.#logs.get(route)
    if (known !== undefined) return known
    const { given } = this.#settings
    const configs = this.#image.configs.ofTopic(route.image.name)
    const server = (property: string) => given[property]
    const { maxMessageBytes } = topicSettings(configs, server)
    const { value: durability } = effectiveTopicConfig(topicConfigs.get('millrace.durability')!, configs, server)
    // A batch needs contiguous memory, which a fragmented arena must still have.
    const batchBytesMax = Math.min(maxMessageBytes, this.#memoryBytes / 2)
    const log = new TopicLog(this.#context, route, durability === 'os' ? 'os' : 'durable', batchBytesMax)
    this.#logs.set(route, log)
    return log
  }

  async #create(name: string, { partitions = 1, durability = 'durable', config = {} }: TopicOptions): Promise<void> {
    const configs = Object.entries({ ...config, 'millrace.durability': durability })
    const topic = {
      name,
      topicId: randomUuid((count) => this.#env.random.bytes(count)),
      partitionCount: partitions,
      replicationFactor: 1,
      assignments: [],
      configs: configs.map(([key, value]) => ({ name: key, value: `${value}` })),
    }
    const [created] = await this.#submit('create-topics', { topics: [topic], validateOnly: false })
    const error = created?.error ?? null
    if (error !== null && error.code !== ErrorCode.TopicAlreadyExists) throw new InvalidTopicError(error.message)
  }

  #submit: EngineBroker['submit'] = async (type, command) => {
    try {
      return await this.#broker.submit(type, command)
    } catch (error) {
      throw this.#failure ?? asDirectoryError(error as Error)
    }
  }

  async #close(): Promise<void> {
    const { appends, reads } = this.#context
    const closing = new EngineClosedError()
    this.#failure ??= closing
    // The shards respond to all requests in flight. Only readers that wait for new records are rejected.
    if (!this.#hasFailed) await Promise.race([appends.settle(closing), this.#broker.failed])
    await reads.settle(closing)
    appends.fail(closing)
    this.#caller.fail(closing)
    try {
      if (this.#hasFailed) await this.#broker.abandon()
      else await this.#broker.shutDown()
    } catch (error) {
      throw asDirectoryError(error as Error)
    } finally {
      this.#caller.close()
    }
  }

  #check(): void {
    if (this.#failure !== null) throw this.#failure
  }

  #fail(error: Error): void {
    if (this.#hasFailed) return
    this.#hasFailed = true
    const failure = asDirectoryError(error)
    this.#failure ??= failure
    this.#context.appends.fail(failure)
    this.#caller.fail(failure)
    // The event is emitted outside the tick. Without a listener, an `error` event would end the host process.
    setImmediate(() => {
      if (this.listenerCount('error') > 0) this.emit('error', failure)
    })
  }
}

function overrides({ settings = {} }: EngineOptions, shards: number): string[] {
  const all = { 'millrace.log.level': 'error', ...settings, 'millrace.shards': Math.max(1, shards) }
  return Object.entries(all).map(([name, value]) => `${name}=${value}`)
}

function asOpenError(error: Error): EngineError {
  if (error instanceof LockedError) return new DirectoryInUseError(error.message, { cause: error })
  return asDirectoryError(error)
}

function asDirectoryError(error: Error): LogDirectoryError {
  return new LogDirectoryError(error.message, { cause: error })
}
