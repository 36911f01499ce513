// The metric of this broker's broken links. Thread: control.
import type { FailingLink } from '../../../base/model/health/links.ts'
import { type Family, gauge } from '../../../base/observe/prometheus.ts'

export function linkMetrics(nodeId: number, links: readonly FailingLink[]): Family {
  return gauge(
    'link_broken_seconds',
    'How long this broker has failed to reach a broker or controller. A working link has no sample.',
    links.map(({ to, role, error, failingMs }) => ({
      labels: { from: nodeId, to, role, error },
      value: failingMs / 1000,
    })),
  )
}
