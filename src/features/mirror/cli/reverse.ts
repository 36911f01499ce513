// Implements `millrace mirror reverse`, which turns a mirror around after a promotion or a failover. It runs against
// the former source, which is "this cluster" here. The other cluster has made its copies writable, and is called the
// promoted cluster. It becomes the new source, so `operation.source` is its name. commands.ts calls this file on the
// command's main thread.
//
// This cluster may have records that were never copied. They must go, because the promoted cluster has given their
// offsets to other records. The steps are:
// 1. Find the topics (reverse-topics.ts), and count what they would lose (reverse-plan.ts). A dry run ends there.
// 2. Fence the topics, unless the promoted cluster has done that, and count again.
// 3. Move the offsets of groups back, store the new link, and have the leaders truncate.
// 4. Wait until the topics copy from the promoted cluster.
//
// Invariant: no record is dropped without `--discard`, and none before its loss has been printed. The first count
// cannot ensure that, because producers may still be writing. It only avoids fencing the topics for a command that will
// refuse.

import type { Result } from '../../../apps/cli/remote.ts'
import { someOf } from '../../../services/transfer/report.ts'
import { problemLines } from '../admin/health.ts'
import type { MirrorView } from '../admin/mirrors.ts'
import {
  changeOf,
  type DeletedTopic,
  deletedTopicsOf,
  type MirrorState,
  type Phase,
  type StoredMirrors,
} from '../model/mirror.ts'
import { namesOf } from '../service/local.ts'
import { settledReports } from '../service/phases.ts'
import { lossLine, type PartitionLoss } from './losses.ts'
import type { MirrorOperation } from './operation.ts'
import { requirePhase } from './outcome.ts'
import { FROM_FIRST_RECORD, forwardLinkNames, reversedLink } from './reverse-link.ts'
import { planTruncation, type TruncationPlan } from './reverse-plan.ts'
import { findReversals, type TopicReversal } from './reverse-topics.ts'
import { rewindGroups } from './rewind-groups.ts'
import { requireExpectedSource, requireSourceOnAllBrokers } from './source-checks.ts'
import { waitUntilCopying } from './wait-until-copying.ts'

export async function reverseMirror(operation: MirrorOperation): Promise<Result> {
  const { source, options } = operation
  const view = await operation.readView()
  await requireSourceOnAllBrokers(operation, view)
  const promotedCluster = await operation.querySource('storedAtSource')
  requireExpectedSource(view, source, promotedCluster.clusterId)

  const reversals = await findReversals(operation, view, promotedCluster)
  const names = reversals.map(({ localTopic }) => localTopic.name)
  const mirrorLines = names.map((name) => `${name} mirrors ${source}`)
  const forwardNames = forwardLinkNames(source, view, promotedCluster, names)
  const forwardLinks = promotedCluster.links.filter(({ name }) => forwardNames.includes(name))
  // This call only checks that the links can be combined, before anything is fenced.
  reversedLink(operation, view, promotedCluster, forwardLinks)

  const estimate = await operation.withCluster((local) => planTruncation(local, reversals))
  const warnings = await warningsOf(operation, promotedCluster, forwardNames)
  // This call only checks that the groups have no members, so that such a group is found before anything is fenced.
  await operation.withCluster((local) => rewindGroups(local, estimate.groupLimits, { isDryRun: true }))
  if (estimate.losses.length > 0 && !options.discard) return refusedResult(source, estimate.losses)
  if (options.dryRun) {
    const lines = [...estimate.losses.map(discardingLine), ...mirrorLines]
    return { json: { source, topics: names, losses: estimate.losses }, text: lines.join('\n'), warnings }
  }

  await fenceTopics(operation, reversals)
  const plan = await operation.withCluster((local) => planTruncation(local, reversals))
  if (plan.losses.length > 0 && !options.discard) {
    // A fence that the promoted cluster has set stays.
    const fencedIds = new Set(view.topics.flatMap(({ topicId, state }) => (state.phase === 'fenced' ? topicId : [])))
    const fencedNow = reversals.filter(({ localTopic }) => !fencedIds.has(localTopic.topicId))
    await changePhase(operation, fencedNow, 'fenced', () => ({ phase: 'writable' }))
    return refusedResult(source, plan.losses)
  }

  printLosses(operation, plan.losses)
  await operation.withCluster((local) => rewindGroups(local, plan.groupLimits, { isDryRun: false }))
  await operation.storeChanges((current) => ({
    links: [reversedLink(operation, current, promotedCluster, forwardLinks)],
    forgottenTopics: deletedNamesToMirrorAgain(operation, current),
  }))
  await changePhase(operation, reversals, 'fenced', (reversal) => ({
    ...truncatingState(reversal, plan, promotedCluster),
    source,
  }))

  await operation.waitToLeavePhases(new Set(names), ['fenced', 'truncating'])
  const finalView = await waitUntilCopying(operation, names)
  requirePhase(finalView, names, 'mirroring')
  return { json: { source, topics: names, losses: plan.losses }, text: mirrorLines.join('\n'), warnings }
}

/**
 * Makes the topics refuse producers, and waits until every replica that could lead ends at the high watermark. Before
 * that, records that were already accepted could still become visible after they have been counted.
 */
async function fenceTopics(operation: MirrorOperation, reversals: readonly TopicReversal[]): Promise<void> {
  const { source } = operation
  await changePhase(operation, reversals, 'writable', () => ({ phase: 'fenced', source }))

  const names = reversals.map(({ localTopic }) => localTopic.name)
  const timeoutMessage = `the topics stay fenced: run this again, or undo it with \`millrace mirror resume ${source}\``
  await operation.waitFor(timeoutMessage, ({ view }) => {
    const fencedTopics = view.topics.filter(({ state }) => state.phase === 'fenced')
    const settledNames = new Set(namesOf(fencedTopics.filter((topic) => settledReports(topic) !== null)))
    const unsettledNames = names.filter((name) => !settledNames.has(name))
    if (unsettledNames.length === 0) return []

    return [...problemLines(fencedTopics), ...unsettledNames.map((name) => `the replicas of ${name} are not level`)]
  })
}

/** Changes the state of each topic that is in `expectedPhase`. The others are skipped, so this is safe to repeat. */
function changePhase(
  operation: MirrorOperation,
  reversals: readonly TopicReversal[],
  expectedPhase: Phase,
  stateChangeOf: (reversal: TopicReversal) => Partial<MirrorState>,
): Promise<void> {
  return operation.storeChanges((view) => {
    const storedTopicsById = new Map(view.topics.map((topic) => [topic.topicId, topic]))
    const topics = reversals.flatMap((reversal) => {
      // A topic that was never a mirror has no stored state, and counts as `writable`.
      const topic = storedTopicsById.get(reversal.localTopic.topicId) ?? reversal.localTopic
      return topic.state.phase === expectedPhase ? [changeOf(topic, stateChangeOf(reversal))] : []
    })
    return { topics }
  })
}

/**
 * With this state the leaders truncate the topic. It then begins to mirror its former copy, without another command.
 */
function truncatingState(
  { localTopic, promotedTopic, promotedStarts }: TopicReversal,
  plan: TruncationPlan,
  promotedCluster: StoredMirrors,
): Partial<MirrorState> {
  return {
    phase: 'truncating',
    sourceClusterId: promotedCluster.clusterId,
    sourceTopicId: promotedTopic.topicId,
    // The higher generation marks this topic as the newer copy: see `wasPromotedLast` in reverse-topics.ts.
    generation: promotedTopic.state.generation + 1,
    fromMs: FROM_FIRST_RECORD,
    // The plan was made for the same reversals, so it has each of their topics.
    targets: plan.targets.get(localTopic.name)!,
    // A mirror follows the log start of its source. This keeps it from deleting older records that were never there.
    keptStarts: promotedStarts,
  }
}

/**
 * This cluster remembers the topics that it once promoted and then deleted, and does not mirror those names again. The
 * other cluster is the live one now, so whatever it has under such a name needs a copy after all.
 */
function deletedNamesToMirrorAgain(operation: MirrorOperation, view: MirrorView): DeletedTopic[] {
  const { source } = operation
  const names = [...deletedTopicsOf(view, source)].filter(operation.topicMatcher())
  return names.map((name) => ({ source, name }))
}

/** `forwardNames` name the links by which the promoted cluster mirrored this one. It may have removed them since. */
async function warningsOf(
  operation: MirrorOperation,
  promotedCluster: StoredMirrors,
  forwardNames: readonly string[],
): Promise<string[]> {
  const { source } = operation
  const warnings: string[] = []
  const storedNames = new Set(namesOf(promotedCluster.links))
  if (forwardNames.some((name) => !storedNames.has(name))) {
    warnings.push(
      `${source} has removed its mirror, whose options are gone: give --topics and --acls to \`mirror start\``,
    )
  }

  // A topic that the promoted cluster has deleted is not reversed. Its stale original here would be mirrored back to
  // that cluster after the next swap.
  const deletedNames = [...new Set(forwardNames.flatMap((name) => [...deletedTopicsOf(promotedCluster, name)]))]
  if (deletedNames.length === 0) return warnings

  const staleTopics = await operation.withCluster(({ cluster }) => cluster.partitionsOf(deletedNames))
  if (staleTopics.size === 0) return warnings
  return [...warnings, `these were deleted in ${source}, and stay writable here: ${someOf([...staleTopics.keys()])}`]
}

/**
 * The losses are printed at once, and not with the result, so that the operator has them even if a later step fails.
 * With `--json` they go to stderr, because stdout must have nothing but the JSON.
 */
function printLosses({ options, terminal }: MirrorOperation, losses: readonly PartitionLoss[]): void {
  for (const line of losses.map(discardingLine)) {
    if (options.json) terminal.writeError(line)
    else terminal.writeOut(line)
  }
}

function discardingLine(loss: PartitionLoss): string {
  return `discarding ${lossLine(loss)}`
}

/** The refusal is a result and not a thrown error, so that `--json` still lists the losses. */
function refusedResult(source: string, losses: readonly PartitionLoss[]): Result {
  const recordCount = losses.reduce((sum, { records }) => sum + records, 0)
  return {
    json: { source, topics: [], losses },
    text: losses.map(lossLine).join('\n'),
    errors: [`${source} lacks these ${recordCount} records. Save them with \`millrace consume\`, and add --discard`],
  }
}
