// `millrace mirror reverse`: makes the former source follow the site that was promoted.
//
// The topics are fenced first, so that the count of what they lose is final when it is printed. Only then are they
// truncated.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import {
  changeOf,
  type DeletedTopic,
  deletedTopicsOf,
  isReadOnly,
  type MirrorLink,
  type MirrorState,
  type MirrorTopic,
  NEVER_MIRRORED,
  NEW_LINK,
  type Phase,
  type StoredMirrors,
} from '../../../base/model/mirror.ts'
import { EARLIEST, LATEST } from '../../../base/model/offset-marks.ts'
import { configsOf } from '../../../client/admin/configs.ts'
import { problemLines } from '../../../client/admin/health/mirrors.ts'
import type { MirrorView } from '../../../client/admin/mirrors.ts'
import { topicsOf } from '../../../client/admin/topics.ts'
import { throwIfError } from '../../../client/client.ts'
import { someOf } from '../../../services/backup/state.ts'
import { type Local, namesOf } from '../../../services/mirror/local.ts'
import { forkOffsets, settledReports } from '../../../services/mirror/phases.ts'
import { matcherOf } from '../../../services/mirror/source.ts'
import type { Result } from '../remote.ts'
import { InputError } from '../terminal.ts'
import { type Loss, lossLine, lossOf, rewindGroups } from './losses.ts'
import type { MirrorOperation } from './operation.ts'
import { requireSameSource, untilFlowing } from './start.ts'

interface Reversal {
  readonly topic: MirrorTopic
  readonly theirs: MirrorTopic
  /** The log starts at the promoted site. */
  readonly starts: readonly number[]
}

export async function reverseMirror(operation: MirrorOperation): Promise<Result> {
  const { name, options, terminal } = operation
  const view = await operation.view()
  await operation.requireSourceEverywhere(view)
  const other = await operation.atSource('storedAtSource')
  requireSameSource(view, name, other.clusterId)
  const reversals = await reversalsOf(operation, view, other)
  const names = reversals.map(({ topic }) => topic.name)
  const first = await operation.use((local) => plan(local, reversals))
  const warnings = await warningsOf(operation, other, reversals[0]!.theirs.state.source)
  const resultOf = ({ losses }: typeof first) => ({
    json: { source: name, topics: names, losses },
    text: names.map((topic) => `${topic} mirrors ${name}`).join('\n'),
    warnings,
  })
  const lossLines = ({ losses }: typeof first) => losses.map((loss) => `discarding ${lossLine(loss)}`)
  const refused = ({ losses }: typeof first) => ({
    json: { source: name, topics: [], losses },
    text: losses.map(lossLine).join('\n'),
    errors: [
      `${name} lacks these ${losses.reduce((sum, each) => sum + each.records, 0)} records. Save them with \`millrace consume\`, and add --discard`,
    ],
  })
  await operation.use((local) => rewindGroups(local, first.limits, true))
  if (first.losses.length > 0 && !options.discard) return refused(first)
  if (options.dryRun) return { ...resultOf(first), text: [...lossLines(first), resultOf(first).text].join('\n') }

  const move = (from: Phase, to: (each: Reversal) => Partial<MirrorState>) =>
    operation.change((now) => {
      const stored = new Map(now.topics.map((topic) => [topic.topicId, topic]))
      const changes = reversals.map((each) => [stored.get(each.topic.topicId) ?? each.topic, each] as const)
      return {
        topics: changes.flatMap(([topic, each]) => (topic.state.phase === from ? changeOf(topic, to(each)) : [])),
      }
    })
  await move('writable', () => ({ phase: 'fenced', source: name }))
  await operation.wait(
    `the topics stay fenced: run this again, or undo it with \`millrace mirror resume ${name}\``,
    ({ view }) => {
      const fenced = view.topics.filter(({ state }) => state.phase === 'fenced')
      const level = new Set(namesOf(fenced.filter(settledReports)))
      const left = names.filter((topic) => !level.has(topic)).map((topic) => `the replicas of ${topic} are not level`)
      return left.length === 0 ? [] : [...problemLines(fenced), ...left]
    },
  )
  const final = await operation.use((local) => plan(local, reversals))
  if (final.losses.length > 0 && !options.discard)
    return move('fenced', () => ({ phase: 'writable' })).then(() => refused(final))
  for (const line of lossLines(final)) terminal[options.json ? 'writeError' : 'writeOut'](line)
  await operation.use((local) => rewindGroups(local, final.limits, false))
  await operation.change((now) => ({
    links: [reversedLink(operation, now, other, reversals[0]!.theirs)],
    forgottenTopics: namesToFollowAgain(operation, now),
  }))
  await move('fenced', ({ topic, theirs, starts }) => ({
    phase: 'truncating',
    sourceClusterId: other.clusterId,
    sourceTopicId: theirs.topicId,
    generation: theirs.state.generation + 1,
    fromMs: -1,
    targets: final.targets.get(topic.name)!,
    keptStarts: starts,
  }))
  await operation.leave(new Set(names), ['fenced', 'truncating'])
  await untilFlowing(operation, names)
  return resultOf(final)
}

/** `ownName` is the name of this cluster at the other site. */
async function warningsOf(operation: MirrorOperation, other: StoredMirrors, ownName: string): Promise<string[]> {
  const { name } = operation
  if (!other.links.some((link) => link.name === ownName))
    return [`${name} has removed its mirror, whose options are gone: give --topics and --acls to \`mirror start\``]

  const deleted = [...deletedTopicsOf(other, ownName)]
  if (deleted.length === 0) return []
  const stale = [...(await operation.use(({ cluster }) => cluster.partitionsOf(deleted))).keys()]
  return stale.length > 0 ? [`these were deleted in ${name}, and stay writable here: ${someOf(stale)}`] : []
}

/**
 * The other site is the live one now, so whatever it has under the name of a topic that was deleted here needs a
 * mirror.
 */
function namesToFollowAgain({ name: source, options }: MirrorOperation, view: MirrorView): DeletedTopic[] {
  const names = [...deletedTopicsOf(view, source)].filter(matcherOf(options.topics ?? '.*'))
  return names.map((name) => ({ source, name }))
}

async function reversalsOf(operation: MirrorOperation, view: MirrorView, other: StoredMirrors): Promise<Reversal[]> {
  const matches = matcherOf(operation.options.topics ?? '.*')
  const stored = new Map(view.topics.map((topic) => [topic.name, topic.state]))
  const promoted = other.topics.filter(({ name, state }) => {
    const own = stored.get(name) ?? NEVER_MIRRORED
    const isLater = own.sourceClusterId !== other.clusterId || own.generation < state.generation
    return (
      matches(name) &&
      state.sourceClusterId === view.clusterId &&
      state.phase === 'writable' &&
      isLater &&
      ['writable', 'fenced'].includes(own.phase)
    )
  })
  const names = namesOf(promoted)
  const here = (await operation.use(({ client }) => topicsOf(client, names))).filter(
    ({ errorCode }) => errorCode !== ErrorCode.UnknownTopicOrPartition,
  )
  if (here.length === 0)
    throw new InputError(`${operation.name} has promoted no such topic of this cluster since the last reversal`)
  const survey = await operation.atSource('survey', { names })
  return here.map(({ name, topicId, partitions, errorCode }) => {
    throwIfError(errorCode, name)
    const theirs = promoted.find((each) => each.name === name)!
    const found = survey.topics.find((each) => each.name === name)
    if (theirs.state.sourceTopicId !== topicId)
      throw new InputError(`${name} was created again here since it was mirrored: delete it, or narrow --topics`)
    if (found === undefined) throw new InputError(`${operation.name} denies Describe on ${name}`)
    if (partitions.length > found.ends.length)
      throw new InputError(`${name} has ${partitions.length} partitions here: add those in ${operation.name} first`)
    return {
      topic: { name: name!, topicId, partitionCount: partitions.length, state: NEVER_MIRRORED },
      theirs,
      starts: found.starts,
    }
  })
}

/** Resolves to what is lost, where the logs are to end, and the offsets beyond which commits are void. */
async function plan({ client, cluster }: Local, reversals: readonly Reversal[]) {
  const losses = [] as Loss[]
  const targets = new Map<string, number[]>()
  const limits = new Map<string, number[]>()
  for (const {
    topic: { name: topic, partitionCount },
    theirs,
    starts: theirStarts,
  } of reversals) {
    const forks = forkOffsets(theirs.state, partitionCount)
    const partitions = forks.map((_, partition) => ({ topic, partition }))
    const starts = await cluster.offsets(partitions, EARLIEST)
    const ends = await cluster.offsets(partitions, LATEST)
    const [policy] = await configsOf(client, [{ topic }], ['cleanup.policy'])
    for (const { errorCode } of [...starts, ...ends, policy!]) throwIfError(errorCode, `${topic} cannot be read`)
    for (const [i, where] of partitions.entries()) {
      const loss = await lossOf(cluster, where, Math.max(forks[i]!, starts[i]!.offset), ends[i]!.offset, theirs.state)
      if (loss !== null) losses.push(loss)
    }
    const copied = (i: number) => theirs.state.copiedEnds[i] ?? 0
    const isCompacted = policy!.configs[0]!.value!.includes('compact')
    // Compaction or retention may have removed records in favour of those that go now, so such a partition is copied
    // anew.
    const isAnew = (i: number) => (isCompacted && ends[i]!.offset > copied(i)) || starts[i]!.offset > forks[i]!
    targets.set(
      topic,
      forks.map((fork, i) => (isAnew(i) ? Math.min(fork, theirStarts[i]!) : fork)),
    )
    limits.set(
      topic,
      forks.map((_, i) => copied(i)),
    )
  }
  return { losses, targets, limits }
}

/**
 * It takes what the other site took. While that still mirrors topics of this cluster, new ones could go round in a
 * circle.
 */
function reversedLink(
  { name, options }: MirrorOperation,
  view: MirrorView,
  other: StoredMirrors,
  sample: MirrorTopic,
): MirrorLink {
  const own = view.links.find((link) => link.name === name) ?? NEW_LINK
  const reversed = { ...own, name, version: own.version + 1, clusterId: other.clusterId, fromMs: -1, isFollowing: true }
  const theirs = other.links.find((link) => link.name === sample.state.source)
  // The other site has removed its mirror, and with it the options.
  if (theirs === undefined) return { ...reversed, topics: options.topics ?? own.topics }

  const isWhole =
    !theirs.isFollowing && !other.topics.some(({ state }) => state.source === theirs.name && isReadOnly(state))
  return {
    ...reversed,
    topics: isWhole ? (options.topics ?? theirs.topics) : own.topics,
    groups: theirs.groups,
    ...(isWhole && { hasAcls: theirs.hasAcls, acls: theirs.acls }),
    ...(theirs.ignoresSchemas && { ignoresSchemas: true }),
  }
}
