// Plans `millrace mirror resume --discard`. A mirror never truncates by itself: a leader that notices a difference from
// the source only reports it, as a finding. With `--discard` the operator decides that the source is right, and those
// partitions are emptied and copied anew.
//
// resume.ts calls this file on the command's main thread, and stores the plan. Nothing is changed here. The leaders
// truncate their logs once they see the phase `truncating`.

import { InputError } from '../../../apps/cli/terminal.ts'
import { findingsOf, type ViewedTopic } from '../admin/mirrors.ts'
import type { PartitionReport, SurveyedTopic } from '../model/mirror.ts'
import { namesOf } from '../service/local.ts'
import { isSameTopic } from '../service/phases.ts'
import type { MirrorOperation } from './operation.ts'
import { requireExpectedSource } from './source-checks.ts'

/** A target is the offset at which the log of a partition is to end. */
const TARGET_EMPTY = 0
const TARGET_UNCHANGED = -1

export interface TopicDiscard {
  /** These properties replace those of the topic's stored state. */
  readonly stateChange: {
    readonly phase: 'truncating'
    /** The list has a target for each partition. */
    readonly targets: readonly number[]
    /** The topic mirrors this one from now on. The id is a new one if the source has created the topic again. */
    readonly sourceTopicId: string
  }
  /** The command prints these lines, one for each partition that is emptied. */
  readonly lines: readonly string[]
}

export type DiscardsByTopic = ReadonlyMap<string, TopicDiscard>

/** Resolves to a plan for each of the topics that has findings. Throws if the source could not refill one of them. */
export async function planDiscards(
  operation: MirrorOperation,
  topics: readonly ViewedTopic[],
): Promise<DiscardsByTopic> {
  const { source } = operation
  const differingTopics = topics.filter((topic) => findingsOf(topic).length > 0)
  const survey = await operation.querySource('survey', { names: namesOf(differingTopics) })
  requireExpectedSource(await operation.readView(), source, survey.clusterId)

  const discards = new Map<string, TopicDiscard>()
  for (const topic of differingTopics) {
    const sourceTopic = survey.topics.find(({ name }) => name === topic.name)
    if (sourceTopic === undefined || sourceTopic.ends.length < topic.partitionCount) {
      throw new InputError(
        `${source} lacks partitions of ${topic.name}: delete the topic here, or keep it with failover`,
      )
    }
    discards.set(topic.name, planDiscard(topic, sourceTopic))
  }
  return discards
}

/** If the source has created the topic again, every partition is emptied, also one that has no finding yet. */
function planDiscard(topic: ViewedTopic, sourceTopic: SurveyedTopic): TopicDiscard {
  const partitionsWithFindings = new Set(findingsOf(topic).map(({ partition }) => partition))
  const isRecreated = !isSameTopic(topic.state, sourceTopic.topicId)

  const targets: number[] = []
  const lines: string[] = []
  for (const [partition, report] of topic.reports.entries()) {
    const isDiscarded = isRecreated || partitionsWithFindings.has(partition)
    targets.push(isDiscarded ? TARGET_EMPTY : TARGET_UNCHANGED)
    if (isDiscarded) lines.push(discardLine(topic.name, partition, report))
  }

  return { stateChange: { phase: 'truncating', targets, sourceTopicId: sourceTopic.topicId }, lines }
}

/** The size is known only if the partition's leader has reported. */
function discardLine(topicName: string, partition: number, report: PartitionReport | undefined): string {
  const line = `discarded ${topicName}-${partition}`
  if (report === undefined) return line

  const { startOffset, highWatermark } = report
  return `${line}: ${highWatermark - startOffset} offsets before ${highWatermark}`
}
