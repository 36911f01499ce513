// `millrace mirror promote` and `failover`: make mirror topics writable, with their source and without it.

import { someOf } from '../../backup/state.ts'
import { figuresOf, findingLines } from '../../client/admin/health/mirrors.ts'
import type { MirrorView, ViewedTopic } from '../../client/admin/mirrors.ts'
import { unknownOf } from '../../client/routing/brokers.ts'
import { pause } from '../../client/routing/retries.ts'
import { isSameTopic } from '../../mirror/phases.ts'
import { changeOf, type Phase, type SourceSurvey } from '../../model/mirror.ts'
import type { Result } from '../remote.ts'
import { shownText } from '../table.ts'
import { InputError } from '../terminal.ts'
import { type MirrorOperation, namesOf, refusal } from './operation.ts'
import { requireSameSource } from './start.ts'
import { lagText } from './status.ts'

/** A source must not grow for this long before a promotion begins. */
const QUIET_MS = 2000
const BEFORE_STOP: readonly Phase[] = ['mirroring', 'paused', 'promoting']
const STOPPING: readonly Phase[] = ['stopping', 'aborting']

export async function promoteMirror(operation: MirrorOperation): Promise<Result> {
  const [{ name, options }, view] = [operation, await operation.view()]
  const [link, chosen] = [operation.linkIn(view), readOnlyTopics(operation, view)]
  const names = namesOf(chosen)
  const query = { names, topics: options.topics === undefined ? link.topics : '' }
  const before = await operation.atSource('survey', query)
  await pause(QUIET_MS)
  const survey = await operation.atSource('survey', { ...query, groups: link.groups })
  requireSameSource(view, name, survey.clusterId)
  const obstacles = obstaclesOf(operation, await operation.view(), before, survey)
  if (obstacles.length > 0) throw refusal(['nothing was promoted', ...obstacles])
  const result = {
    json: { source: name, topics: names },
    text: names.map((topic) => `${topic} is writable`).join('\n'),
    warnings: operation.passIn(view)?.notices.map(shownText) ?? [],
  }
  if (options.dryRun) return result
  const ends = new Map(survey.topics.map((topic) => [topic.name, topic.ends]))
  await operation.change((now) => ({
    links: operation.following(now, false),
    topics: operation
      .chosen(now, ['mirroring', 'paused'])
      .map((topic) => changeOf(topic, { phase: 'promoting', targets: ends.get(topic.name) ?? [] })),
  }))
  const after = await operation.leave(new Set(names), ['promoting', ...STOPPING])
  const refused = namesOf(operation.chosen(after, BEFORE_STOP))
  if (refused.length === 0) return { ...result, ...(await lateRecords(operation, after, names, result.warnings)) }
  await operation.change((now) => ({ links: operation.following(now, link.isFollowing) }))
  throw refusal([
    `these go on mirroring, because ${name} got records or group members during the promotion: ${someOf(refused)}`,
  ])
}

function obstaclesOf(
  operation: MirrorOperation,
  view: MirrorView,
  before: SourceSurvey,
  survey: SourceSurvey,
): string[] {
  const { name: source } = operation
  const byName = ({ topics }: SourceSurvey) => new Map(topics.map((topic) => [topic.name, topic]))
  const [earlier, later, known] = [byName(before), byName(survey), new Set(namesOf(operation.chosen(view)))]
  const ofTopics = operation.chosen(view, BEFORE_STOP).flatMap((topic) => {
    const [{ name, state }, theirs] = [topic, later.get(topic.name)]
    if (theirs === undefined || !isSameTopic(state, theirs.topicId))
      return `${name} was deleted in ${source}: delete it here too, or use failover`
    if (`${theirs.ends}` !== `${earlier.get(name)?.ends}`) return `${name} still grows in ${source}: stop its producers`
    return theirs.hasOpenTransaction
      ? `${name} has an open transaction in ${source}: wait for its end`
      : findingLines(topic)
  })
  return [
    ...ofTopics,
    ...namesOf(survey.topics).flatMap((name) =>
      known.has(name) ? [] : `${name} matches, and is not mirrored: see millrace mirror status`,
    ),
    ...survey.activeGroups.map((group) => `the group ${group} has members in ${source}: stop them`),
  ]
}

/** Nothing here can fence the source's producers, so the command looks once more. */
async function lateRecords(
  operation: MirrorOperation,
  view: MirrorView,
  names: readonly string[],
  warnings: readonly string[],
) {
  const survey = await operation.atSource('survey', { names }).catch(unknownOf)
  if ('unknown' in survey)
    return { warnings: [...warnings, `it is unknown whether the source has grown since: ${survey.unknown}`] }
  const copied = new Map(view.topics.map(({ name, state }) => [name, state.copiedEnds]))
  const errors = survey.topics.flatMap(({ name, ends }) =>
    ends.flatMap((end, partition) => {
      const from = copied.get(name)?.[partition] ?? 0
      return end > from
        ? `${name}-${partition}: a producer still writes to ${operation.name}, and offsets ${from} to ${end - 1} are only there`
        : []
    }),
  )
  return { errors }
}

export async function failOver(operation: MirrorOperation): Promise<Result> {
  const [{ name, options }, view] = [operation, await operation.view()]
  const before = new Map(readOnlyTopics(operation, view).map((topic) => [topic.name, topic]))
  let after = view
  if (!options.dryRun) {
    // No topic is created after this.
    await operation.change((now) => ({ links: operation.following(now, false) }))
    await operation.change((now) => {
      const topics = operation.chosen(now, BEFORE_STOP)
      for (const topic of topics) if (!before.has(topic.name)) before.set(topic.name, topic)
      return { topics: topics.map((topic) => changeOf(topic, { phase: 'stopping' })) }
    })
    after = await operation.leave(new Set(before.keys()), [...BEFORE_STOP, ...STOPPING])
  }
  const topics = after.topics
    .filter((topic) => before.has(topic.name))
    .map(({ name: topic, state, reports }) => {
      const { lagRecords, lagSeconds } = figuresOf([before.get(topic)!])
      return {
        topic,
        lagRecords,
        lagSeconds,
        aborted: options.dryRun ? reports.flatMap((each) => each?.open ?? []) : state.aborted,
      }
    })
  const lines = topics.flatMap(({ topic, aborted, ...lag }) => [
    `${topic} is writable; its last known lag: ${lagText(lag)}`,
    ...aborted.map(
      ({ partition, producerId, firstOffset }) =>
        `${topic}-${partition}: aborted the transaction of producer ${producerId}, from offset ${firstOffset} on`,
    ),
  ])
  return {
    json: { source: name, topics },
    text: lines.join('\n'),
    warnings: [...before.values()].flatMap(findingLines),
  }
}

function readOnlyTopics(operation: MirrorOperation, view: MirrorView): ViewedTopic[] {
  const [reversing, topics] = [
    operation.chosen(view, ['fenced', 'truncating']),
    operation.chosen(view, [...BEFORE_STOP, ...STOPPING]),
  ]
  if (reversing.length > 0)
    throw refusal(
      reversing.map(({ name, state }) => `${name} is ${state.phase}: see "Topic states" in docs/mirroring.md`),
    )
  if (topics.length === 0) throw new InputError(`no such topic mirrors ${operation.name}: all are writable`)
  return topics
}
