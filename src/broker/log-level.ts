// Applies the dynamic `millrace.log.level` to a thread's log.
import type { Settings } from '../config/settings.ts'
import type { MetadataImage } from '../metadata/image.ts'
import { dynamicSetting } from '../metadata/topic-defaults.ts'
import type { Log } from '../observe/log.ts'

export function followLogLevel(log: Log, image: MetadataImage, settings: Settings): void {
  let applied = settings['millrace.log.level']
  const batchApplied = () => {
    const level = dynamicSetting(image.configs, settings, 'millrace.log.level')
    if (level !== applied) log.level = applied = level
  }
  image.listen({ batchApplied })
  batchApplied()
}
