// The options of an engine and of its topics, and the broker settings that follow from them.
import { resolve } from 'node:path'
import { LIMITS } from '../../base/config/limits.ts'
import { checkOptions, checkWholeNumber, type OptionKind } from '../../base/config/options.ts'
import { loadSettings, requireLoneNode, type Settings } from '../../base/config/settings.ts'
import { memorySettings, withEmbeddedDefaults } from '../../server/broker/embedded-settings.ts'
import { type ConnectOptions, listIn } from '../node-api/connect.ts'
import { harmless, TOPIC_OPTIONS, warn } from '../node-api/remote-log.ts'
import type { LogTopicOptions } from '../node-api/topic-options.ts'
import type { Durability } from './topic-log.ts'

const MEMORY_BYTES = 64 << 20
const MEMORY_BYTES_MIN = 8 << 20
const BATCH_BYTES = 64 << 10
const BATCH_BYTES_MIN = 1 << 10
const SHARDS_MAX = 1024
/** An arena and its header must stay below 2^31 bytes. */
const MEMORY_BYTES_LIMIT = 2_146_435_072

const ENGINE_OPTIONS: Record<keyof EngineOptions, readonly OptionKind[] | null> = {
  dir: null,
  memory: ['boolean'],
  listeners: ['string'],
  registry: null,
  onNotice: ['function'],
  shards: null,
  memoryBytes: null,
  batchBytes: null,
  lingerMs: null,
  settings: ['object'],
}
/** @internal */
export const ENGINE_TOPIC_OPTIONS = { ...TOPIC_OPTIONS, replicas: null, durability: ['string'] } as const

/** The options of `Engine.open`. It needs `dir` or `memory`. */
export interface EngineOptions extends Pick<ConnectOptions, 'registry' | 'onNotice'> {
  /**
   * The data directory, which is created if needed. It has the layout of a broker's `log.dirs`, so either may open what
   * the other closed. Besides the records it has a preallocated journal of 64 MiB for each shard
   * (`millrace.journal.bytes`).
   */
  readonly dir?: string
  /** Keeps all data in memory, and removes it on `close`. */
  readonly memory?: boolean
  /**
   * Also serves Kafka clients, as the setting of this name does: `PLAINTEXT://127.0.0.1:9092`. Port 0 picks a free one.
   */
  readonly listeners?: string
  /**
   * The number of worker threads that share the partitions; 1 by default, and 0 in memory. With 0 everything runs on
   * the caller's thread, for tests and small tools. The number may change from one opening to the next.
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
   * The longest time that a batch waits for more records. With 0, the default, it waits for the end of this turn of the
   * event loop.
   */
  readonly lingerMs?: number
  /** Broker settings by Kafka's names, as in server.properties. `millrace.log.level` is `error` by default. */
  readonly settings?: Readonly<Record<string, string | number | boolean>>
}

/** The options that a new topic is created with, or that an existing topic must match. */
export interface TopicOptions extends LogTopicOptions {
  /** The durability; `durable` for a new topic by default. An existing topic must have the same. */
  readonly durability?: Durability
}

/** @internal */
export type EngineSetup = ReturnType<typeof setupOf>

/** @internal Validates the options, and adds their defaults. */
export function setupOf(options: EngineOptions) {
  checkOptions('Engine.open', options, ENGINE_OPTIONS)
  const { memory = false, shards = memory ? 0 : 1, memoryBytes = MEMORY_BYTES, batchBytes = BATCH_BYTES } = options
  const { lingerMs = 0, registry = [], onNotice = warn } = options
  if (!memory) checkDir(options.dir)
  else if (options.dir !== undefined) throw new TypeError('Engine.open takes dir or memory, not both')
  checkWholeNumber('shards', shards, 0, SHARDS_MAX)
  checkWholeNumber('memoryBytes', memoryBytes, MEMORY_BYTES_MIN, MEMORY_BYTES_LIMIT)
  checkWholeNumber('batchBytes', batchBytes, BATCH_BYTES_MIN, LIMITS.arenaBlockBytes)
  checkWholeNumber('lingerMs', lingerMs, 0, 2 ** 31 - 1)
  return {
    memory,
    shards,
    batchBytes,
    lingerMs,
    onNotice: harmless(onNotice),
    registry: listIn('registry', registry),
    arenaBytes: memoryBytes - (memoryBytes % LIMITS.arenaBlockBytes),
    hasListeners: options.listeners !== undefined,
  }
}

/** @internal */
export function checkDir(dir: unknown): void {
  if (typeof dir !== 'string' || dir === '') throw new TypeError('dir is the path of a directory')
}

/** @internal */
export function settingsOf(
  { settings: given = {}, listeners }: EngineOptions,
  { memory, shards }: EngineSetup,
  dir: string,
): Settings {
  const all = {
    'millrace.log.level': 'error',
    ...(memory && memorySettings(dir, given)),
    ...given,
    ...(listeners !== undefined && { listeners }),
    'millrace.shards': Math.max(1, shards),
  }
  const overrides = Object.entries(all).map(([name, value]) => `${name}=${value}`)
  const { settings } = loadSettings({ overrides, isSingleNode: true })
  requireLoneNode(settings, 'Engine.open')
  // The path does not go through the settings' parser, since it may contain a comma.
  return withEmbeddedDefaults({ ...settings, 'log.dirs': [resolve(dir)] }, memory)
}
