// Decides a mirror topic's next state from the reports of its leaders, and from its source. Pure.

import {
  changeOf,
  FIRST_GENERATION,
  isReadOnly,
  keptStartsWith,
  type MirrorLink,
  type MirrorState,
  NEVER_MIRRORED,
  type PartitionReport,
  type TopicChange,
} from '../../base/model/mirror.ts'
import { ZERO_UUID } from '../../base/model/uuid.ts'
import { findingsOf, type ViewedTopic } from '../../client/admin/mirrors.ts'

/** Returns the change that needs no source, or null. So a failover never waits for one. */
export function nextChange(topic: ViewedTopic): TopicChange | null {
  const { state } = topic
  if (!isReadOnly(state)) return null
  const findings = findingsOf(topic)
  if (findings.length > state.findings.length) return changeOf(topic, { findings })
  const begun = partitionsBegunAtZero(topic)
  if (begun.length > 0) return changeOf(topic, { keptStarts: keptStartsWith(state, begun, 0) })
  const reports = settledReports(topic)
  if (reports === null) return null
  const next = (fields: Partial<MirrorState>) =>
    changeOf(topic, fields, { leaderEpochs: reports.map(({ leaderEpoch }) => leaderEpoch) })
  const ends = reports.map(({ highWatermark }) => highWatermark)
  const aborted = reports.flatMap(({ open }) => open)
  const writable = { phase: 'writable', localStarts: ends, targets: [], findings: [] } as const
  switch (state.phase) {
    case 'stopping':
      return next({ copiedEnds: ends, aborted, ...(aborted.length > 0 ? { phase: 'aborting' } : writable) })
    case 'aborting':
      return next(writable)
    case 'truncating': {
      // A log that was emptied begins anew, wherever the source starts by now.
      const emptied = state.targets.flatMap((target, partition) => (target === 0 ? partition : []))
      return next({ phase: 'mirroring', targets: [], keptStarts: keptStartsWith(state, emptied, -1) })
    }
    default:
      return null
  }
}

/** Returns the empty partitions of which only the leader's memory knows that their source started at offset 0. */
function partitionsBegunAtZero({ state, reports }: ViewedTopic): number[] {
  if (state.phase !== 'mirroring' && state.phase !== 'paused') return []
  return reports.flatMap((report, partition) => {
    const isNews = report?.hasSeenZeroStart && report.version === state.version && state.keptStarts[partition] !== 0
    return isNews ? partition : []
  })
}

/** Returns null unless every leader has settled in the topic's present state. */
export function settledReports({ state, reports }: ViewedTopic): readonly PartitionReport[] | null {
  return reports.every((each) => each?.isSettled && each.version === state.version)
    ? (reports as PartitionReport[])
    : null
}

/** Whether a topic that is being promoted has all that its source had when the promotion began. */
export function hasReachedTargets(topic: ViewedTopic): boolean {
  const { phase, targets } = topic.state
  const reports = settledReports(topic)
  const isThere = (each: PartitionReport) =>
    each.isVerified && each.highWatermark === targets[each.partition] && each.open.length === 0
  return (
    phase === 'promoting' &&
    reports?.length === targets.length &&
    reports.every(isThere) &&
    findingsOf(topic).length === 0
  )
}

/** A registry needs all of its schemas, however old. */
export function newState({ name, clusterId, fromMs }: MirrorLink, topic: string, sourceTopicId: string): MirrorState {
  return {
    ...NEVER_MIRRORED,
    version: 1,
    phase: 'mirroring',
    source: name,
    sourceClusterId: clusterId,
    sourceTopicId,
    generation: FIRST_GENERATION,
    fromMs: topic === '_schemas' ? -1 : fromMs,
  }
}

/** A source that is upgraded gives ids to topics that had none. */
export function isSameTopic({ sourceTopicId }: MirrorState, topicId: string): boolean {
  return sourceTopicId === topicId || sourceTopicId === ZERO_UUID || topicId === ZERO_UUID
}

/**
 * Returns the first offset of each partition whose meaning may differ between a promoted topic and its former source.
 */
export function forkOffsets({ copiedEnds, aborted }: MirrorState, partitionCount: number): number[] {
  const offsets = Array.from({ length: partitionCount }, (_, partition) => copiedEnds[partition] ?? 0)
  for (const { partition, firstOffset } of aborted) offsets[partition] = Math.min(offsets[partition]!, firstOffset)
  return offsets
}
