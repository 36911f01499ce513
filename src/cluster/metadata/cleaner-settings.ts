// The cleaner's settings as they are now: the metadata's, or else those of the broker's file. Pure.
import type { Settings } from '../../base/config/settings.ts'
import { type ConfigsImage, RESOURCE_BROKER } from './configs.ts'
import type { ImageView } from './image.ts'
import { dynamicSetting, serverPropertyOf } from './topic-defaults.ts'

const BOUNDS = ['log.cleaner.threads', 'log.cleaner.dedupe.buffer.size', 'log.cleaner.io.max.bytes.per.second']

/** The memory and the rate are those of all threads together. */
export interface CleanerSettings {
  readonly isEnabled: boolean
  readonly threads: number
  /** Nothing bounds the threads, their memory or their rate, so a large node may run more threads. */
  readonly isUnbounded: boolean
  readonly backoffMs: number
  readonly mapBytes: number
  readonly mapLoadFactor: number
  readonly bufferBytes: number
  readonly bytesPerSecond: number
}

export function cleanerSettings(configs: Pick<ConfigsImage, 'of'>, file: Settings): CleanerSettings {
  const threads = dynamicSetting(configs, file, 'log.cleaner.threads')
  const propertyOf = serverPropertyOf(configs, file['node.id'], (name) => file.given[name])
  return {
    isEnabled: file['log.cleaner.enable'] && threads > 0,
    threads,
    isUnbounded: BOUNDS.every((name) => propertyOf(name) === undefined),
    backoffMs: dynamicSetting(configs, file, 'log.cleaner.backoff.ms'),
    mapBytes: dynamicSetting(configs, file, 'log.cleaner.dedupe.buffer.size'),
    mapLoadFactor: dynamicSetting(configs, file, 'log.cleaner.io.buffer.load.factor'),
    bufferBytes: dynamicSetting(configs, file, 'log.cleaner.io.buffer.size'),
    bytesPerSecond: dynamicSetting(configs, file, 'log.cleaner.io.max.bytes.per.second'),
  }
}

/** Calls `apply` now, and after each change of the settings of brokers. */
export function followCleanerSettings(
  image: ImageView,
  file: Settings,
  apply: (settings: CleanerSettings) => void,
): void {
  const update = () => apply(cleanerSettings(image.configs, file))
  image.listen({
    configsChanged: (resourceType) => {
      if (resourceType === RESOURCE_BROKER) update()
    },
  })
  update()
}
