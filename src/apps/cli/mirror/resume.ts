// `millrace mirror pause` and `resume`. A resume also calls off a promotion or a fence, and has stopped partitions
// compared again.

import { changeOf, type MirrorState } from '../../../base/model/mirror.ts'
import { findingsOf, type ViewedTopic } from '../../../client/admin/mirrors.ts'
import { namesOf } from '../../../services/mirror/local.ts'
import { isSameTopic } from '../../../services/mirror/phases.ts'
import type { Result } from '../remote.ts'
import { InputError } from '../terminal.ts'
import { rewindGroups } from './losses.ts'
import type { MirrorOperation } from './operation.ts'
import { requireSameSource, untilFlowing } from './start.ts'

export async function pauseMirror(operation: MirrorOperation): Promise<Result> {
  const names = namesOf(operation.chosen(await operation.view(), ['mirroring', 'promoting', 'paused']))
  if (!operation.options.dryRun) {
    await operation.change((now) => ({ links: operation.following(now, false) }))
    await operation.change((now) => ({
      topics: operation.chosen(now, ['mirroring', 'promoting']).map((topic) => changeOf(topic, { phase: 'paused' })),
    }))
    await operation.wait('some leaders still copy', ({ view }) =>
      namesOf(
        operation
          .chosen(view, ['paused'])
          .filter(({ state, reports }) => reports.some((each) => each && each.version !== state.version)),
      ),
    )
  }
  return { json: { source: operation.name, topics: names }, text: `paused ${names.length} topics of ${operation.name}` }
}

export async function resumeMirror(operation: MirrorOperation): Promise<Result> {
  const { name, options } = operation
  const view = await operation.view()
  const topics = operation.chosen(view, ['mirroring', 'promoting', 'paused'])
  const fenced = operation.chosen(view, ['fenced'])
  if (topics.length + fenced.length === 0 && operation.chosen(view).length > 0)
    throw new InputError(`no such topic of ${name} can resume: see millrace mirror status`)
  const discards = options.discard ? await discardsOf(operation, topics) : new Map<string, Discard>()
  const lines = [
    ...[...discards.values()].flatMap((each) => each.lines),
    ...fenced.map((topic) => `${topic.name} is writable again`),
    `resumed ${topics.length} topics of ${name}`,
  ]
  const result = {
    json: { source: name, topics: namesOf([...topics, ...fenced]), discarded: [...discards.keys()] },
    text: lines.join('\n'),
  }
  const limits = new Map(Array.from(discards, ([topic, { state }]) => [topic, state.targets!]))
  if (discards.size > 0) await operation.use((local) => rewindGroups(local, limits, options.dryRun === true))
  if (options.dryRun) return result
  const attempts = new Map([...topics, ...fenced].map(({ topicId, state }) => [topicId, state.attempt]))
  await operation.change((now) => ({
    links: fenced.length > 0 ? [] : operation.following(now, true),
    topics: operation.chosen(now, ['mirroring', 'promoting', 'paused', 'fenced']).flatMap((topic) => {
      const { phase, attempt } = topic.state
      const next = { phase: phase === 'fenced' ? 'writable' : 'mirroring', attempt: attempt + 1, findings: [] } as const
      return attempts.get(topic.topicId) === attempt
        ? changeOf(topic, { ...next, ...discards.get(topic.name)?.state })
        : []
    }),
  }))
  await operation.leave(new Set(discards.keys()), ['truncating'])
  if (topics.length > 0) await untilFlowing(operation, namesOf(topics))
  return result
}

interface Discard {
  readonly state: Partial<MirrorState>
  readonly lines: readonly string[]
}

/**
 * A partition with a finding is emptied and copied anew, and so is every partition of a topic that the source has
 * created again.
 */
async function discardsOf(operation: MirrorOperation, all: readonly ViewedTopic[]): Promise<Map<string, Discard>> {
  const topics = all.filter((topic) => findingsOf(topic).length > 0)
  const survey = await operation.atSource('survey', { names: namesOf(topics) })
  requireSameSource(await operation.view(), operation.name, survey.clusterId)
  return new Map(
    topics.map((topic) => {
      const theirs = survey.topics.find(({ name }) => name === topic.name)
      if (theirs === undefined || theirs.ends.length < topic.partitionCount)
        throw new InputError(
          `${operation.name} lacks partitions of ${topic.name}: delete the topic here, or keep it with failover`,
        )
      const found = new Set(findingsOf(topic).map(({ partition }) => partition))
      const targets = topic.reports.map((_, i) => (found.has(i) || !isSameTopic(topic.state, theirs.topicId) ? 0 : -1))
      const lines = topic.reports.flatMap((each, i) =>
        targets[i] === 0
          ? `discarded ${topic.name}-${i}${each ? `: ${each.highWatermark - each.startOffset} offsets before ${each.highWatermark}` : ''}`
          : [],
      )
      return [topic.name, { state: { phase: 'truncating', targets, sourceTopicId: theirs.topicId }, lines }]
    }),
  )
}
