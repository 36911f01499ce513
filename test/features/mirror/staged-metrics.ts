// The metrics of a mock mirror, for the alerts and the manual.

import { mirrorMetrics } from '../../../src/features/mirror/control/metrics.ts'
import type { PartitionReport } from '../../../src/features/mirror/model/mirror.ts'
import { NEVER_MIRRORED } from '../../../src/features/mirror/model/mirror.ts'

export const healthy = () => stagedMirror()
export const failing = () =>
  stagedMirror(
    { lagMs: null, problem: 'down', findings: [{ partition: 0, isStop: true, text: '' }] },
    ['denied'],
    ['a hidden group'],
  )

/** The metrics of one mirror partition, which has caught up unless the arguments say otherwise. */
function stagedMirror(report: Partial<PartitionReport> = {}, problems: string[] = [], gaps: string[] = []) {
  const lastKnown = gaps.map((text) => ({ kind: 'gap' as const, topics: null, text }))
  const caughtUp = { topicId: 'id', partition: 0, lagRecords: 0, lagMs: 400, findings: [], problem: null }
  return mirrorMetrics({
    sources: ['east'],
    topics: [{ name: 'orders', topicId: 'id', partitionCount: 1, state: { ...NEVER_MIRRORED, source: 'east' } }],
    partitions: [{ ...caughtUp, ...report } as PartitionReport],
    passes: [{ source: 'east', linkVersion: 1, problems, notices: [], lastKnown, checkedTopics: [] }],
    fetchedBytes: new Map([['east', 0]]),
  })
}
