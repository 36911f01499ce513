// Keeps the log level of a node. The later of two changes applies: one of `millrace.log.level` in the metadata, or one
// through Kafka's broker loggers, which is not stored.
//
// Owner: the control thread. Services log through it, and shards are told of each change. A log replaces the methods of
// disabled levels with empty ones, so no line has to look the level up.
import type { Settings } from '../../base/config/settings.ts'
import type { Log, LogLevel } from '../../base/observe/log.ts'
import type { MetadataImage } from '../../cluster/metadata/image.ts'
import { storedTopicDefault } from '../../cluster/metadata/topic-defaults.ts'

export class NodeLogLevel {
  readonly #log: Log
  readonly #settings: Settings
  readonly #listeners: ((level: LogLevel) => void)[] = []
  #current: LogLevel

  constructor(log: Log, settings: Settings) {
    this.#log = log
    this.#settings = settings
    this.#current = settings['millrace.log.level']
  }

  get current(): LogLevel {
    return this.#current
  }

  set(level: LogLevel): void {
    if (level === this.#current) return
    this.#current = level
    this.#log.level = level
    for (const listener of this.#listeners) listener(level)
  }

  /** Calls the listener at once, and after each change. */
  watch(listener: (level: LogLevel) => void): void {
    this.#listeners.push(listener)
    listener(this.#current)
  }

  follow(image: MetadataImage): void {
    const { 'node.id': nodeId, 'millrace.log.level': inFile } = this.#settings
    let applied: string | undefined
    const batchApplied = () => {
      const stored = storedTopicDefault(image.configs, nodeId, 'millrace.log.level')?.value
      if (stored === applied) return
      applied = stored
      this.set((stored as LogLevel | undefined) ?? inFile)
    }
    image.listen({ batchApplied })
    batchApplied()
  }
}
