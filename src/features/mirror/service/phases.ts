// Decides how a mirror topic's stored state changes. A command sets the topic's phase, the partition leaders do that
// phase's work and report, and the coordinator then stores the next phase. README.md has the diagram.
//
// `nextChange` makes the transitions that need only the leaders' reports:
//   stopping    The leaders have ended the copy. The topic becomes `writable`, or `aborting` if transactions are open.
//   aborting    The leaders have written abort markers for those transactions. The topic becomes `writable`.
//   truncating  The leaders have dropped the records that the operator has discarded. The topic is `mirroring` again.
// The end of `promoting` also depends on the source, so source-sync.ts decides it, with `hasReachedTargets`.
//
// Pure. The coordinator (coordinator.ts) and the `millrace mirror` commands call it.
//
// Invariant: a phase ends only when every leader has reported on the present version of the state. An older report may
// describe the work of another phase.

import { ZERO_UUID } from '../../../base/model/uuid.ts'
import { findingsOf, type ViewedTopic } from '../admin/mirrors.ts'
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
} from '../model/mirror.ts'

/**
 * Returns the next change of the topic's state, or null if there is none now. It needs nothing from the source, so a
 * failover never waits for a source that is down.
 */
export function nextChange(topic: ViewedTopic): TopicChange | null {
  const { state } = topic
  if (!isReadOnly(state)) return null

  // State that only a leader's memory has is stored first, because the next leader would not know it. A finding is a
  // difference from the source, such as lost records.
  const findings = findingsOf(topic)
  if (findings.length > state.findings.length) return changeOf(topic, { findings })

  const partitionsFromZero = partitionsWithUnstoredZeroStart(topic)
  if (partitionsFromZero.length > 0) {
    return changeOf(topic, { keptStarts: keptStartsWith(state, partitionsFromZero, 0) })
  }

  const reports = settledReports(topic)
  if (reports === null) return null

  const transition = transitionAfterWork(state, reports)
  if (transition === null) return null

  // The controller rejects the change if a partition has another leader by then, whose log may end elsewhere.
  const leaderEpochs = reports.map(({ leaderEpoch }) => leaderEpoch)
  return changeOf(topic, transition, { leaderEpochs })
}

/** Returns the fields that change once all leaders have done the phase's work, or null if the phase goes on. */
function transitionAfterWork(state: MirrorState, reports: readonly PartitionReport[]): Partial<MirrorState> | null {
  const endOffsets = reports.map(({ highWatermark }) => highWatermark)
  const writable = { phase: 'writable', localStarts: endOffsets, targets: [], findings: [] } as const

  switch (state.phase) {
    case 'stopping': {
      // The end of the copy is stored before any abort marker is written. Otherwise a new leader could take a local
      // marker for a copied one.
      const openTransactions = reports.flatMap(({ open }) => open)
      const endOfCopy = { copiedEnds: endOffsets, aborted: openTransactions }
      if (openTransactions.length > 0) return { ...endOfCopy, phase: 'aborting' }
      return { ...endOfCopy, ...writable }
    }

    case 'aborting':
      return writable

    case 'truncating': {
      // A log that was truncated to offset 0 begins anew, wherever the source starts by now. Its stored start offset is
      // forgotten, or a later start of the source would count as a loss.
      const emptiedPartitions = state.targets.flatMap((targetOffset, partition) =>
        targetOffset === 0 ? partition : [],
      )
      return { phase: 'mirroring', targets: [], keptStarts: keptStartsWith(state, emptiedPartitions, -1) }
    }

    default:
      return null
  }
}

/**
 * Returns the empty partitions whose leader has seen the source start at offset 0, if the state does not say so yet.
 * Without that fact, a later leader could not tell a source that always started late from one that has deleted records.
 */
function partitionsWithUnstoredZeroStart({ state, reports }: ViewedTopic): number[] {
  if (state.phase !== 'mirroring' && state.phase !== 'paused') return []

  return reports.flatMap((report, partition) => {
    const isReported = report?.hasSeenZeroStart && report.version === state.version
    const isStored = state.keptStarts[partition] === 0
    return isReported && !isStored ? partition : []
  })
}

/**
 * Returns the leaders' reports by partition, or null unless all of them are settled in the topic's present state. A
 * partition is settled when its leader has done the phase's work, and every replica that could lead has the whole log.
 */
export function settledReports({ state, reports }: ViewedTopic): readonly PartitionReport[] | null {
  const isSettled = (report: PartitionReport | undefined): report is PartitionReport =>
    Boolean(report?.isSettled && report.version === state.version)

  return reports.every(isSettled) ? reports : null
}

/**
 * Returns whether a topic in the phase `promoting` has a complete copy. Each partition must be verified, end at its
 * target, and have no open transaction and no finding. The targets are the source's end offsets when the promotion
 * began.
 */
export function hasReachedTargets(topic: ViewedTopic): boolean {
  const { phase, targets } = topic.state
  if (phase !== 'promoting') return false

  const reports = settledReports(topic)
  if (reports === null || reports.length !== targets.length) return false

  const isComplete = (report: PartitionReport) =>
    report.isVerified && report.highWatermark === targets[report.partition] && report.open.length === 0
  return reports.every(isComplete) && findingsOf(topic).length === 0
}

/** Returns the state with which a new mirror topic begins. */
export function newState(link: MirrorLink, topicName: string, sourceTopicId: string): MirrorState {
  // `--from` does not apply to the schema registry's topic, because new records may use schemas of any age.
  const fromMs = topicName === '_schemas' ? -1 : link.fromMs

  return {
    ...NEVER_MIRRORED,
    version: 1,
    phase: 'mirroring',
    source: link.name,
    sourceClusterId: link.clusterId,
    sourceTopicId,
    generation: FIRST_GENERATION,
    fromMs,
  }
}

/**
 * Returns whether the source's topic with `topicId` may be the one that the mirror began with. A zero id matches any
 * other, because a source before Kafka 2.8 has no topic ids, and gives its topics ids when it is upgraded.
 */
export function isSameTopic({ sourceTopicId }: MirrorState, topicId: string): boolean {
  return sourceTopicId === topicId || sourceTopicId === ZERO_UUID || topicId === ZERO_UUID
}

/**
 * Returns, for each partition of a promoted topic, the first offset at which it may differ from its former source.
 * `mirror reverse` needs that to make the former source a mirror.
 *
 * That offset is the end of the copy, unless a failover has aborted an open transaction. The former source may have
 * committed that one, so the two differ from its first offset on.
 */
export function forkOffsets({ copiedEnds, aborted }: MirrorState, partitionCount: number): number[] {
  const offsets = Array.from({ length: partitionCount }, (_, partition) => copiedEnds[partition] ?? 0)
  for (const { partition, firstOffset } of aborted) offsets[partition] = Math.min(offsets[partition]!, firstOffset)
  return offsets
}
