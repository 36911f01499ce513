// Finds the reasons why a promotion could lose records. promote.ts calls it with two surveys of the source that were
// taken a while apart. A survey has the id, the start offsets and the end offsets of each topic there. This file is
// pure. The obstacles that concern groups, configs and schemas come from rehearsal.ts.

import { isSameValue } from '../../../base/lib/same-value.ts'
import { findingLines } from '../admin/health.ts'
import type { MirrorView, ViewedTopic } from '../admin/mirrors.ts'
import type { SourceSurvey, SurveyedTopic } from '../model/mirror.ts'
import { namesOf } from '../service/local.ts'
import { isSameTopic } from '../service/phases.ts'
import { deletedLine } from '../service/promotion.ts'
import type { MirrorOperation } from './operation.ts'
import { FOLLOWING_PHASES } from './switching.ts'

/** Returns a line for the operator for each obstacle. */
export function findRecordObstacles(
  operation: MirrorOperation,
  view: MirrorView,
  firstSurvey: SourceSurvey,
  secondSurvey: SourceSurvey,
): string[] {
  const { source } = operation
  const firstByName = new Map(firstSurvey.topics.map((topic) => [topic.name, topic]))
  const secondByName = new Map(secondSurvey.topics.map((topic) => [topic.name, topic]))

  const topicObstacles = operation
    .selectTopics(view, FOLLOWING_PHASES)
    .flatMap((topic) => obstaclesOfTopic(source, topic, firstByName.get(topic.name), secondByName.get(topic.name)))

  // A promotion of the whole mirror ends the following of new topics. One that has no copy yet would be left behind.
  // With `--topics`, the survey has only the selected mirror topics, so this finds nothing.
  const mirroredNames = new Set(namesOf(operation.selectTopics(view)))
  const unmirroredNames = namesOf(secondSurvey.topics).filter((name) => !mirroredNames.has(name))
  const missingCopies = unmirroredNames.map(
    (name) => `${name} matches, and is not mirrored: see millrace mirror status`,
  )

  const { hiddenCount = 0 } = secondSurvey
  const hidden = `${hiddenCount} topics of ${source} match, and are hidden from the mirror's user: grant it the rights, or name the others with --topics`

  return [...topicObstacles, ...missingCopies, ...(hiddenCount > 0 ? [hidden] : [])]
}

/** `earlier` and `current` are the source's topic in the first and in the second survey. */
function obstaclesOfTopic(
  source: string,
  topic: ViewedTopic,
  earlier: SurveyedTopic | undefined,
  current: SurveyedTopic | undefined,
): string[] {
  const { name, state } = topic
  if (current === undefined || !isSameTopic(state, current.topicId)) return [deletedLine(name, source)]
  if (!isSameValue(current.ends, earlier?.ends)) return [`${name} still gets records in ${source}: stop its producers`]
  if (current.hasOpenTransaction) return [`${name} has an open transaction in ${source}: wait for its end`]

  // A finding is a difference from the source that a leader has reported.
  const findings = findingLines(topic)
  if (state.phase !== 'paused') return findings
  return [...findings, ...partitionsOutsideSourceLog(source, topic, current)]
}

/**
 * A copy can continue only from an offset that the source's log has. A leader that copies reports by itself if that is
 * not so. A paused one does not fetch, and would notice only in the middle of the promotion, so the command checks
 * here.
 */
function partitionsOutsideSourceLog(source: string, topic: ViewedTopic, { starts, ends }: SurveyedTopic): string[] {
  const lines: string[] = []
  for (const [partition, report] of topic.reports.entries()) {
    // An empty log can begin wherever the source's does.
    const copiedEnd = report?.highWatermark ?? 0
    if (copiedEnd <= 0) continue

    if (copiedEnd < starts[partition]! || copiedEnd > ends[partition]!) {
      lines.push(`${topic.name}-${partition} ends at ${copiedEnd}, outside the log in ${source}: resume it first`)
    }
  }
  return lines
}
