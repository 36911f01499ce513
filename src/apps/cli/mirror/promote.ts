// `millrace mirror promote`: copies the rest, and makes mirror topics writable. A dry run ends after the same checks
// that the real run begins with.

import { isSameValue } from '../../../base/lib/same-value.ts'
import { changeOf, type Phase, type Rehearsal, type SourceSurvey } from '../../../base/model/mirror.ts'
import { findingLines } from '../../../client/admin/health/mirrors.ts'
import { type MirrorView, queryMirrors, type ViewedTopic } from '../../../client/admin/mirrors.ts'
import { RefusedError } from '../../../client/client.ts'
import { unknownOf } from '../../../client/routing/brokers.ts'
import { pause } from '../../../client/routing/retries.ts'
import { REQUEST_MS } from '../../../client/routing/router.ts'
import { someOf } from '../../../services/backup/state.ts'
import { type Local, namesOf } from '../../../services/mirror/local.ts'
import { isSameTopic } from '../../../services/mirror/phases.ts'
import { activeLine, deletedLine } from '../../../services/mirror/promotion.ts'
import type { Result } from '../remote.ts'
import { shownText } from '../table.ts'
import { InputError } from '../terminal.ts'
import { type MirrorOperation, PATIENCE_MS, producerIdWarnings, refusal, servesQuery } from './operation.ts'
import { requireSameSource } from './start.ts'

/** A source must not grow for this long before a promotion begins. */
const QUIET_MS = 2000
/** A rehearsal is a whole pass over the source, so a few in a second are enough. */
const REHEARSAL_PAUSE_MS = 250

export const BEFORE_STOP: readonly Phase[] = ['mirroring', 'paused', 'promoting']
export const STOPPING: readonly Phase[] = ['stopping', 'aborting']

export async function promoteMirror(operation: MirrorOperation): Promise<Result> {
  const { name, options } = operation
  const view = await operation.view()
  const link = operation.linkIn(view)
  const names = namesOf(readOnlyTopics(operation, view))

  const query = { names, topics: options.topics === undefined ? link.topics : '' }
  const before = await operation.atSource('survey', query)
  await pause(QUIET_MS)
  requireSameSource(view, name, before.clusterId)
  const { refusals, failures, notices } = await rehearse(operation)
  const survey = await operation.atSource('survey', query)
  requireSameSource(view, name, survey.clusterId)
  const ofRecords = obstaclesInRecords(operation, await operation.view(), before, survey)
  const obstacles = new Set([...ofRecords, ...refusals, ...failures])
  if (obstacles.size > 0) throw refusal(['nothing was promoted', ...obstacles])

  const result = {
    json: { source: name, topics: names },
    text: names.map((topic) => `${topic} is writable`).join('\n'),
    warnings: [...notices.map(shownText), ...producerIdWarnings(view)],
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
  const reasons = (await rehearse(operation)).refusals
  const cause = reasons.length > 0 ? 'has changed' : 'got records or group members'
  throw refusal([
    `these go on mirroring, because ${name} ${cause} during the promotion: ${someOf(refused)}`,
    ...reasons,
  ])
}

/** Has the coordinator try the end of the promotion. A failure counts only if it outlasts an election. */
async function rehearse(operation: MirrorOperation): Promise<Rehearsal> {
  for (const untilMs = performance.now() + PATIENCE_MS; ; await pause(REHEARSAL_PAUSE_MS)) {
    const rehearsal = await operation.use((local) => rehearseOnce(operation, local))
    const isDecided = rehearsal.refusals.length > 0 || rehearsal.failures.length === 0
    if (isDecided || performance.now() > untilMs) return rehearsal
  }
}

async function rehearseOnce(operation: MirrorOperation, local: Local): Promise<Rehearsal> {
  const { cluster, view } = local
  const { name: source } = operation
  const names = namesOf(operation.chosen(view, BEFORE_STOP))
  if (names.length === 0) return { refusals: [], failures: [], notices: [] }

  const coordinator = Math.min(...cluster.brokerIds)
  const facts = view.brokers.get(coordinator)!
  if ('unknown' in facts) return { refusals: [], failures: [`broker ${coordinator}: ${facts.unknown}`], notices: [] }
  if (!servesQuery(facts, 'rehearsal')) return earlierVerdict(operation, local, names, coordinator)

  try {
    return await cluster.call(coordinator, (broker) => queryMirrors(broker, 'rehearsal', { source, names }), {
      timeoutMs: REQUEST_MS,
    })
  } catch (error) {
    if (!(error instanceof RefusedError)) throw error
    return { refusals: [], failures: [error.message], notices: [] }
  }
}

/** A coordinator of an earlier release cannot rehearse. It tells only of members, and of share groups that it skips. */
async function earlierVerdict(operation: MirrorOperation, { client, view }: Local, names: string[], broker: number) {
  const { name: source } = operation
  const { activeGroups } = await queryMirrors(client, 'survey', {
    source,
    names,
    groups: operation.linkIn(view).groups,
  })
  const notices = operation.passIn(view)?.notices ?? []
  const skipped = notices.filter((line) => line.startsWith('the state of share groups is not copied'))
  const cause = `broker ${broker} coordinates the mirror, and runs an earlier release`
  return {
    refusals: [
      ...activeGroups.map((group) => activeLine(group, source)),
      ...skipped.map((line) => `${line}. Upgrade first: ${cause}`),
    ],
    failures: [],
    notices: [`retention holds do not follow, and schemas are not checked: ${cause}`, ...notices],
  } satisfies Rehearsal
}

/** Compares two surveys of the source with each other, and with the mirror's logs. */
function obstaclesInRecords(operation: MirrorOperation, view: MirrorView, before: SourceSurvey, survey: SourceSurvey) {
  const { name: source } = operation
  const earlier = new Map(before.topics.map((topic) => [topic.name, topic]))
  const later = new Map(survey.topics.map((topic) => [topic.name, topic]))

  const ofTopics = operation.chosen(view, BEFORE_STOP).flatMap((topic) => {
    const { name, state, reports } = topic
    const theirs = later.get(name)
    if (theirs === undefined || !isSameTopic(state, theirs.topicId)) return deletedLine(name, source)
    if (!isSameValue(theirs.ends, earlier.get(name)?.ends))
      return `${name} still grows in ${source}: stop its producers`
    if (theirs.hasOpenTransaction) return `${name} has an open transaction in ${source}: wait for its end`
    if (state.phase !== 'paused') return findingLines(topic)

    // A paused partition would find these differences only during the promotion.
    const unreachable = reports.flatMap((report, partition) => {
      const end = report?.highWatermark ?? 0
      const isOutside = end > 0 && (end < theirs.starts[partition]! || end > theirs.ends[partition]!)
      return isOutside ? `${name}-${partition} ends at ${end}, outside the log in ${source}: resume it first` : []
    })
    return [...findingLines(topic), ...unreachable]
  })

  const known = new Set(namesOf(operation.chosen(view)))
  const unmirrored = namesOf(survey.topics).filter((name) => !known.has(name))
  return [...ofTopics, ...unmirrored.map((name) => `${name} matches, and is not mirrored: see millrace mirror status`)]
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

/** Returns the chosen topics that a promotion or a failover makes writable. Throws if there are none. */
export function readOnlyTopics(operation: MirrorOperation, view: MirrorView): ViewedTopic[] {
  const reversing = operation.chosen(view, ['fenced', 'truncating'])
  if (reversing.length > 0)
    throw refusal(
      reversing.map(({ name, state }) => `${name} is ${state.phase}: see "Topic states" in docs/mirroring.md`),
    )

  const topics = operation.chosen(view, [...BEFORE_STOP, ...STOPPING])
  if (topics.length === 0) throw new InputError(`no such topic mirrors ${operation.name}: all are writable`)
  return topics
}
