// `millrace mirror start`: stores what to take from a source, and waits until its records flow.

import { groupBy } from '../../../base/lib/group-by.ts'
import {
  changeOf,
  deletedTopicsOf,
  isCopying,
  isReadOnly,
  type MirrorLink,
  NEVER_MIRRORED,
  NEW_LINK,
  type PartitionReport,
  type Pass,
  type Phase,
  type SurveyedTopic,
} from '../../../base/model/mirror.ts'
import { LATEST } from '../../../base/model/offset-marks.ts'
import { findingLines, problemLines } from '../../../client/admin/health/mirrors.ts'
import {
  EARLIER_CONTROLLER,
  findingsOf,
  type MirrorView,
  queryMirrors,
  type ViewedTopic,
} from '../../../client/admin/mirrors.ts'
import { topicsOf } from '../../../client/admin/topics.ts'
import { someOf } from '../../../services/backup/state.ts'
import { type Local, namesOf } from '../../../services/mirror/local.ts'
import { newState } from '../../../services/mirror/phases.ts'
import { matcherOf } from '../../../services/mirror/source.ts'
import { deletedNamesLine } from '../../../services/mirror/topics.ts'
import type { Result } from '../remote.ts'
import { shownText } from '../table.ts'
import { InputError } from '../terminal.ts'
import { type MirrorOperation, type MirrorOptions, PATIENCE_MS, refusal, servesQuery } from './operation.ts'

const SCHEMAS_TOPIC = '_schemas'

export interface StartOptions extends MirrorOptions {
  readonly groups?: string
  readonly acls?: boolean
  readonly schemas?: boolean
  readonly ignoreSchemas?: boolean
  readonly again?: boolean
  readonly from?: number
  readonly bytesPerSecond?: number
  readonly replicationFactor?: number
  readonly skipDeleted?: boolean
}

export async function startMirror(operation: MirrorOperation<StartOptions>): Promise<Result> {
  const { name, options } = operation
  const view = await operation.view()
  await operation.requireSourceEverywhere(view)
  const wanted = linkFrom(view, operation)
  if (wanted.topics === '') throw new InputError("a new mirror needs --topics, such as --topics '.*' for all")

  const deleted = [...deletedTopicsOf(view, name)].filter(matcherOf(wanted.topics))
  const revived = options.again || (await isAfterTrial(operation, view, deleted)) ? deleted : []
  const { clusterId, topics } = await operation.atSource('survey', { topics: wanted.topics, names: revived })
  requireSameSource(view, name, clusterId)

  const phases = new Map(
    view.topics.flatMap((each) => (each.state.source === name ? [[each.name, each.state.phase]] : [])),
  )
  const added = topics.filter((topic) => !phases.has(topic.name))
  const empty = await operation.use((local) => emptyTopics(local, added))
  if (!wanted.ignoresSchemas) await requireSameSchemas(operation, namesOf(added))

  const resumed = namesOf(topicsToResume(view, name))
  for (const topic of resumed) phases.delete(topic)
  const byPhase = groupBy(namesOf(topics).sort(), (topic) => phases.get(topic) ?? 'mirroring')
  const mirrored = namesOf(topics)
    .filter((topic) => phases.get(topic) !== 'writable')
    .sort()
  const flowing = byPhase.get('mirroring') ?? []
  const result = {
    json: { source: name, clusterId, topics: mirrored },
    text: [
      ...listed('resumed, after a pause', resumed),
      `mirroring ${flowing.length} topics of ${name}${flowing.length > 0 ? `: ${someOf(flowing)}` : ''}`,
    ].join('\n'),
    warnings: [
      ...(topics.length === 0 ? [`no topic that ${name} shows matches '${wanted.topics}' yet`] : []),
      ...[...byPhase].flatMap(([phase, names]) => phaseWarning(phase, names)),
      ...listed('these were promoted and deleted here, and are mirrored again', revived),
      ...(deleted.length > revived.length ? [deletedNamesLine(deleted)] : []),
    ],
  }
  if (options.dryRun) return result

  // The topics come first, so that a command that is repeated after a failure still finds the mirror paused.
  await operation.change((now) => ({
    forgottenTopics: revived.map((topic) => ({ source: name, name: topic })),
    topics: topicsToResume(now, name).map((topic) => changeOf(topic, { phase: 'mirroring' })),
  }))
  await operation.change((now) => {
    const link = { ...linkFrom(now, operation), clusterId }
    const left = empty.filter(({ topicId }) => !now.topics.some((each) => each.topicId === topicId))
    return {
      links: [link],
      topics: left.map((topic) => changeOf(topic, newState(link, topic.name, topic.sourceTopicId))),
    }
  })
  const { notices } = await untilFlowing(operation, mirrored)
  if (options.ignoreSchemas && !operation.linkIn(await operation.view()).ignoresSchemas)
    throw refusal(['the mirror runs without --ignore-schemas', EARLIER_CONTROLLER])
  const single = await operation.use((local) => singleCopies(local, mirrored))
  return { ...result, warnings: [...new Set([...result.warnings, ...notices.map(shownText), ...single])] }
}

function phaseWarning(phase: Phase, names: readonly string[]): string[] {
  if (phase === 'mirroring') return []
  if (phase === 'writable') return listed('these were promoted, and stay writable', names)
  return listed(phase === 'paused' ? 'these stay paused until `mirror resume`' : `these are ${phase}`, names)
}

function listed(text: string, names: readonly string[]): string[] {
  return names.length > 0 ? [`${text}: ${someOf(names)}`] : []
}

/**
 * An operator who has deleted every topic of a mirror, and names them again with `--topics`, begins a new migration.
 */
async function isAfterTrial(
  operation: MirrorOperation,
  view: MirrorView,
  deleted: readonly string[],
): Promise<boolean> {
  if (deleted.length === 0 || operation.options.topics === undefined) return false
  if (view.topics.some(({ state }) => state.source === operation.name)) return false
  return (await operation.use(({ cluster }) => cluster.partitionsOf(deleted))).size === 0
}

/** A start ends a pause of the whole mirror. A topic that was paused by itself, with `--topics`, stays so. */
function topicsToResume({ links, topics }: MirrorView, source: string): ViewedTopic[] {
  const isPaused = links.some(({ name, isFollowing }) => name === source && !isFollowing)
  return isPaused ? topics.filter(({ state }) => state.source === source && state.phase === 'paused') : []
}

/** Options that are left out keep their values. */
function linkFrom({ links }: MirrorView, { name, options }: MirrorOperation<StartOptions>): MirrorLink {
  const { ignoresSchemas, ...old } = links.find((link) => link.name === name) ?? NEW_LINK
  const [, storedTopics, hadSchemas] = /^(.*?)(\|_schemas)?$/s.exec(old.topics)!
  return {
    ...old,
    name,
    version: old.version + 1,
    topics: `${options.topics ?? storedTopics}${(options.schemas ?? hadSchemas) ? '|_schemas' : ''}`,
    groups: options.groups ?? old.groups,
    hasAcls: options.acls ?? old.hasAcls,
    fromMs: options.from ?? old.fromMs,
    bytesPerSecond: (options.bytesPerSecond ?? old.bytesPerSecond) || -1,
    replicationFactor: options.replicationFactor ?? old.replicationFactor,
    skipsDeleted: options.skipDeleted ?? old.skipsDeleted,
    isFollowing: true,
    ...((options.ignoreSchemas ?? ignoresSchemas) && { ignoresSchemas: true }),
  }
}

/** Throws if records of these topics would be decoded under other schemas here. */
async function requireSameSchemas(operation: MirrorOperation, names: readonly string[]): Promise<void> {
  // A mirror of the registry replaces only an empty one.
  if (names.length === 0 || names.includes(SCHEMAS_TOPIC)) return
  const conflicts = await operation.use(async ({ client }) =>
    servesQuery(await queryMirrors(client, 'broker'), 'schemaConflicts')
      ? queryMirrors(client, 'schemaConflicts', { source: operation.name, names })
      : [],
  )
  if (conflicts.length > 0) throw refusal(['nothing was changed', ...conflicts])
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

/**
 * A topic that never had a record becomes the mirror, as the registry's own `_schemas` must. Throws for any other that
 * exists here.
 */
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
    const pass = operation.passIn(view)
    const byName = new Map(view.topics.map((topic) => [topic.name, topic]))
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
    // A coordinator of an earlier release does not tell.
    const checked = new Set(pass?.checkedTopics ?? names)
    return [
      ...problems,
      ...namesOf(topics).flatMap((name) => (checked.has(name) ? [] : `${name} has not been compared with its source`)),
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
