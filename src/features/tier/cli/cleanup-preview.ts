// Predicts what retention and compaction would delete from the folder of a restored topic. A restore pauses both, and
// restore-folder.ts and resume.ts show this prediction so that the operator can fix the topic's configs first.
//
// It works from the manifests and the clock alone, and does no I/O. A manifest lists the runs of a partition, oldest
// first. A run is a range of batches that was uploaded together, and retention deletes whole runs, as Kafka's deletes
// whole segments. Records that are only on the brokers' disks are not counted.

import { topicSettings } from '../../../base/config/topic-configs.ts'
import { realClock } from '../../../base/lib/real-env.ts'
import { dateOfRun } from '../../../storage/log/tier-state.ts'
import { TIER_PAUSED } from '../config/topic-tiering.ts'
import type { Configs } from '../service/backup/state.ts'
import type { Folder } from '../service/folders.ts'
import type { Manifest } from '../service/format/manifest.ts'
import { bytesOf } from '../shard/plans.ts'

/** A limit that is switched off is infinite here, not -1. */
interface RetentionLimits {
  readonly retentionMs: number
  readonly retentionBytes: number
}

/**
 * Returns a line for each partition from which retention would delete records now, and one more if the topic is
 * compacted. `configs` must include the values that the topic inherits from the brokers.
 */
export function previewCleanup({ topic, manifests }: Folder, configs: Configs): string[] {
  const configsAfterResume = new Map(Object.entries({ ...configs, [TIER_PAUSED]: 'false' }))
  const noBrokerSettings = () => undefined
  const settings = topicSettings(configsAfterResume, noBrokerSettings)

  const lines: string[] = []
  if (settings.cleanupPolicy.delete) {
    for (const [partition, manifest] of manifests) {
      const expiredRuns = expiredRunsOf(manifest, settings)
      const lastExpired = expiredRuns.at(-1)
      if (lastExpired === undefined) continue

      const offsets = `offsets ${manifest.startOffset} to ${lastExpired.endOffset - 1}`
      const size = `${bytesOf(expiredRuns)} of ${bytesOf(manifest.runs)} bytes`
      lines.push(`retention would delete ${offsets} of ${topic.name}-${partition}: ${size}`)
    }
  }

  if (settings.cleanupPolicy.compact) {
    lines.push(`compaction would keep only the last record of each key of ${topic.name}`)
  }
  return lines
}

/**
 * A run expires if it is too old, or if the later runs still reach `retention.bytes` without it. Retention deletes only
 * from the start of a log, so it stops at the first run that has not expired.
 */
function expiredRunsOf({ runs }: Manifest, { retentionMs, retentionBytes }: RetentionLimits): Manifest['runs'] {
  let excessBytes = bytesOf(runs) - retentionBytes
  for (const [index, run] of runs.entries()) {
    excessBytes -= run.bytes
    const isKeptBySize = excessBytes < 0
    const isKeptByAge = realClock.wallMs() - dateOfRun(run) <= retentionMs
    if (isKeptBySize && isKeptByAge) return runs.slice(0, index)
  }
  return runs
}
