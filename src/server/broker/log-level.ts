// Applies the dynamic `millrace.log.level` to a thread's log.
import type { Settings } from '../../base/config/settings.ts'
import type { Log } from '../../base/observe/log.ts'
import type { MetadataImage } from '../../cluster/metadata/image.ts'
import { dynamicSetting } from '../../cluster/metadata/topic-defaults.ts'

export function followLogLevel(log: Log, image: MetadataImage, settings: Settings): void {
  let applied = settings['millrace.log.level']
  const batchApplied = () => {
    const level = dynamicSetting(image.configs, settings, 'millrace.log.level')
    if (level !== applied) log.level = applied = level
  }
  image.listen({ batchApplied })
  batchApplied()
}
