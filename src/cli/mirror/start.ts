// `millrace mirror start`: stores what to take from a source, and waits until its records flow.

import { someOf } from '../../backup/state.ts'
import { findingLines, problemLines } from '../../client/admin/health/mirrors.ts'
import { findingsOf, type MirrorView } from '../../client/admin/mirrors.ts'
import { topicsOf } from '../../client/admin/topics.ts'
import type { Local } from '../../mirror/local.ts'
import { newState } from '../../mirror/phases.ts'
import {
  changeOf,
  isCopying,
  isReadOnly,
  type MirrorLink,
  NEVER_MIRRORED,
  NEW_LINK,
  type PartitionReport,
  type Pass,
  type SurveyedTopic,
} from '../../model/mirror.ts'
import { LATEST } from '../../model/offset-marks.ts'
import type { Result } from '../remote.ts'
import { shownText } from '../table.ts'
import { InputError } from '../terminal.ts'
import { type MirrorOperation, type MirrorOptions, namesOf, refusal } from './operation.ts'

/** An error that lasts this long is no election. */
const PATIENCE_MS = 5000

export interface StartOptions extends MirrorOptions {
  readonly groups?: string
  readonly acls?: boolean
  readonly schemas?: boolean
  readonly from?: number
  readonly bytesPerSecond?: number
  readonly replicationFactor?: number
  readonly skipDeleted?: boolean
}

export async function startMirror(operation: MirrorOperation<StartOptions>): Promise<Result> {
  const [{ name, options }, view] = [operation, await operation.view()]
  await operation.requireSourceEverywhere(view)
  const { topics: pattern } = linkFrom(view, operation)
  if (pattern === '') throw new InputError("a new mirror needs --topics, such as --topics '.*' for all")
  const { clusterId, topics } = await operation.atSource('survey', { topics: pattern })
  requireSameSource(view, name, clusterId)
  const own = new Map(view.topics.flatMap((topic) => (topic.state.source === name ? [[topic.name, topic.state]] : [])))
  const promoted = namesOf(topics).filter((topic) => own.get(topic)?.phase === 'writable')
  const empty = await operation.use((local) =>
    emptyTopics(
      local,
      topics.filter((topic) => !own.has(topic.name)),
    ),
  )
  const mirrored = topics.filter((topic) => !promoted.includes(topic.name))
  const result = {
    json: { source: name, clusterId, topics: namesOf(mirrored).sort() },
    text: `mirroring ${mirrored.length} topics of ${name}${mirrored.length > 0 ? `: ${someOf(namesOf(mirrored).sort())}` : ''}`,
    warnings: [
      ...(topics.length === 0 ? [`no topic that ${name} shows matches '${pattern}' yet`] : []),
      ...(promoted.length > 0 ? [`these were promoted, and stay writable: ${someOf(promoted)}`] : []),
    ],
  }
  if (options.dryRun) return result
  await operation.change((now) => {
    const link = { ...linkFrom(now, operation), clusterId }
    const left = empty.filter(({ topicId }) => !now.topics.some((each) => each.topicId === topicId))
    return {
      links: [link],
      topics: left.map((topic) => changeOf(topic, newState(link, topic.name, topic.sourceTopicId))),
    }
  })
  const { notices } = await untilFlowing(operation, namesOf(mirrored))
  return {
    ...result,
    warnings: [
      ...result.warnings,
      ...notices.map(shownText),
      ...(await operation.use((local) => singleCopies(local, namesOf(mirrored)))),
    ],
  }
}

/** Options that are left out keep their values. */
function linkFrom({ links }: MirrorView, { name, options }: MirrorOperation<StartOptions>): MirrorLink {
  const old = links.find((link) => link.name === name) ?? NEW_LINK
  const [, stored, hadSchemas] = /^(.*?)(\|_schemas)?$/s.exec(old.topics)!
  const { topics = stored, groups = old.groups, acls = old.hasAcls, from = old.fromMs, schemas = hadSchemas } = options
  const {
    bytesPerSecond = old.bytesPerSecond,
    replicationFactor = old.replicationFactor,
    skipDeleted = old.skipsDeleted,
  } = options
  return {
    ...{
      ...old,
      name,
      version: old.version + 1,
      topics: `${topics}${schemas ? '|_schemas' : ''}`,
      groups,
      hasAcls: acls,
      fromMs: from,
    },
    ...{ bytesPerSecond: bytesPerSecond || -1, replicationFactor, skipsDeleted: skipDeleted, isFollowing: true },
  }
}

export function requireSameSource({ clusterId: own, topics }: MirrorView, name: string, clusterId: string): void {
  if (clusterId === own) throw new InputError(`${name} is this cluster, or has the same cluster id ${own}`)
  const other = topics.find(
    ({ state }) =>
      state.source === name && isReadOnly(state) && state.phase !== 'fenced' && state.sourceClusterId !== clusterId,
  )
  if (other !== undefined)
    throw new InputError(
      `${name} is the cluster ${clusterId} now, but ${other.name} mirrors ${other.state.sourceClusterId}`,
    )
}

/** A topic that never had a record becomes the mirror, as the registry's own `_schemas` must. Throws for any other that exists here. */
async function emptyTopics({ client, cluster, view }: Local, wanted: readonly SurveyedTopic[]) {
  const theirs = new Map(wanted.map((topic) => [topic.name, topic]))
  const here = (await topicsOf(client, namesOf(wanted))).filter(({ partitions }) => partitions.length > 0)
  const ends = await cluster.offsets(
    here.flatMap(({ name, partitions }) => partitions.map((_, partition) => ({ topic: name!, partition }))),
    LATEST,
  )
  const used = new Set([...ends.flatMap(({ topic, offset }) => (offset === 0 ? [] : topic)), ...namesOf(view.topics)])
  const taken = here.filter(
    ({ name, partitions }) => used.has(name!) || partitions.length > theirs.get(name!)!.ends.length,
  )
  if (taken.length > 0)
    throw new InputError(
      `these topics exist here, with records or with more partitions: ${someOf(taken.map(({ name }) => name!))}. Delete them, narrow --topics, or see \`millrace mirror reverse\``,
    )
  return here.map(({ name, topicId }) => {
    return {
      name: name!,
      topicId,
      partitionCount: theirs.get(name!)!.ends.length,
      state: NEVER_MIRRORED,
      sourceTopicId: theirs.get(name!)!.topicId,
    }
  })
}

/** Resolves when the topics are being copied, and a pass over the source had no problem. */
export async function untilFlowing(operation: MirrorOperation, names: readonly string[]): Promise<Pass> {
  let cleanMs = performance.now()
  const failure = 'the mirror is stored, and does not work yet'
  const view = await operation.wait(failure, ({ view }) => {
    const [pass, byName] = [operation.passIn(view), new Map(view.topics.map((topic) => [topic.name, topic]))]
    const topics = names.flatMap((name) => byName.get(name) ?? []).filter(({ state }) => isCopying(state))
    const problems = [
      ...(pass?.problems ?? []),
      ...problemLines(topics.filter(({ reports }) => !reports.includes(undefined))),
    ]
    const stopped = topics.filter((topic) => findingsOf(topic).some(({ isStop }) => isStop))
    if (problems.length === 0) cleanMs = performance.now()
    if (stopped.length > 0 || performance.now() - cleanMs > PATIENCE_MS)
      throw refusal([failure, ...stopped.flatMap(findingLines), ...problems])
    // Under a low rate, a partition waits long for its first response.
    const hasBegun = (each?: PartitionReport) =>
      each?.isVerified || (operation.linkIn(view).bytesPerSecond > 0 && each !== undefined)
    const waiting = topics.filter(
      ({ state, reports }) => !reports.every((each) => each?.version === state.version && hasBegun(each)),
    )
    return [
      ...problems,
      ...(pass?.linkVersion === operation.linkIn(view).version
        ? []
        : ['the first broker has not finished a pass over the source']),
      ...[...names.filter((name) => !byName.has(name)), ...namesOf(waiting)].map((name) => `${name} has not begun`),
    ]
  })
  return operation.passIn(view)!
}

async function singleCopies({ client, cluster }: Local, names: readonly string[]): Promise<string[]> {
  const single = (await topicsOf(client, names)).flatMap(({ name, partitions }) =>
    partitions[0]?.replicaNodes.length === 1 ? name! : [],
  )
  return single.length > 0 && cluster.brokerIds.length > 1
    ? [`these have one replica here: ${someOf(single)}. See --replication-factor`]
    : []
}
