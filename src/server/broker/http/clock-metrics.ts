// The metric of a wrong clock. Thread: control.
import { type Family, gauge } from '../../../base/observe/prometheus.ts'
import { currentVerdicts } from '../../../cluster/metadata/health/verdicts.ts'
import type { MetadataImage } from '../../../cluster/metadata/image.ts'

export function clockMetrics(nodeId: number, image: MetadataImage, activeId: number): Family {
  const offsetMs = currentVerdicts(image, activeId).get(nodeId)?.clock?.offsetMs ?? 0
  return gauge(
    'wrong_clock_seconds',
    "How far this node's clock is ahead of the other nodes', or 0 while it is within a minute of theirs.",
    [{ labels: {}, value: offsetMs / 1000 }],
  )
}
