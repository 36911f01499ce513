// Copies everything except records from one source cluster, and decides when a promotion may go ahead. A promotion is
// the planned switch that makes mirror topics writable without losing anything.
//
// The work is done in passes. A pass reads the state of both clusters, and takes these steps in order:
// 0. It sets and lifts the fences that are due in the source (source-fence.ts).
// 1. It copies ACLs (acls.ts), and compares the schema registries (registry-comparer.ts).
// 2. It creates mirrors of new topics, and updates the partitions and configs of the others (topics.ts).
// 3. It reports schemas that this cluster lacks (schemas.ts).
// 4. It copies the configs of share groups (groups/share-configs.ts), and the offsets of all groups (commits.ts).
// 5. If topics are in the phase `promoting`, it lets them go on, leaves them waiting, or calls the promotion off.
// An error in one step becomes a remark (remarks.ts), and the steps that do not depend on it still run.
//
// Thread: the mirror's. The coordinator (coordinator.ts) has one `SourceSync` for each source, and calls `runPass` in a
// loop.
//
// Invariant: a promotion goes on to the phase `stopping` only after a pass that began with all records copied and any
// due fence in force, then copied everything else for its topics, found their groups without members, and last found
// that the source had taken no more records. In any other order, a late record or commit could be left behind.

import pLimit from 'p-limit'
import { isSameValue } from '../../../base/lib/same-value.ts'
import { partitionsOf } from '../../../client/routing/metadata.ts'
import { someOf } from '../../../services/transfer/report.ts'
import { changeMirrors, type ViewedTopic } from '../admin/mirrors.ts'
import { changeOf, isCopying, isReadOnly, type MirrorLink, type Pass, type Rehearsal } from '../model/mirror.ts'
import { copyAcls, findAclGap } from './acls.ts'
import { CopiedCommits } from './commits.ts'
import { firstLineOf } from './error-line.ts'
import { listLocalGroups } from './groups/local-groups.ts'
import { copyShareConfigs } from './groups/share-configs.ts'
import { readSourceGroups } from './groups/source-groups.ts'
import { checkGroupsAreVisible } from './groups/visibility.ts'
import { LastKnownRemarks } from './last-known-remarks.ts'
import { type Local, namesOf } from './local.ts'
import { existsInSource, type PassContext } from './pass-context.ts'
import { hasReachedTargets } from './phases.ts'
import { type GroupFacts, NO_GROUP_FACTS, promotionVerdict, unwritableDeadLetterLines } from './promotion.ts'
import { RegistryComparer, type RegistryDifferences } from './registry-comparer.ts'
import { ALL_TOPICS, Remarks, type RemarkTopics } from './remarks.ts'
import { areSchemasMirrored, checkSchemas } from './schemas.ts'
import type { SourceCluster } from './source.ts'
import { followFences, rehearseFences, topicsWithDueFence, unfollowedLine } from './source-fence.ts'
import { createMirrors, remarkOnDeletedNames, upcomingTopics, updateMirrors } from './topics.ts'

/** A step that has thrown resolves to this. Its error is among the remarks of the pass. */
const STEP_FAILED = Symbol('step failed')

export interface PassOutcome {
  /** The report that `mirror status` shows. */
  readonly pass: Pass
  /** A topic was in the phase `promoting`, so the next pass should come soon. */
  readonly isPromoting: boolean
}

/** The part of a pass's context that is known before the source is contacted. */
type PassStart = Omit<PassContext, 'source' | 'metadata' | 'allowsIfNoAcl'>

export class SourceSync {
  readonly #sourceName: string
  readonly #connect: () => SourceCluster
  readonly #readLocalMirrors: () => Promise<Local>
  readonly #allowsIfNoAcl: boolean
  readonly #commits = new CopiedCommits()
  readonly #registryComparer = new RegistryComparer()
  readonly #lastKnown = new LastKnownRemarks()
  /** Only one pass or rehearsal runs at a time, because each relies on the memory of what the one before has copied. */
  readonly #oneAtATime = pLimit(1)
  #source: SourceCluster | null = null

  constructor(
    sourceName: string,
    connect: () => SourceCluster,
    readLocalMirrors: () => Promise<Local>,
    allowsIfNoAcl: boolean,
  ) {
    this.#sourceName = sourceName
    this.#connect = connect
    this.#readLocalMirrors = readLocalMirrors
    this.#allowsIfNoAcl = allowsIfNoAcl
  }

  /** Closes the connections to the source. The next pass opens new ones, with the settings of that time. */
  disconnect(): void {
    this.#source?.router.close()
    this.#source = null
  }

  /**
   * Runs one pass. Resolves to null if the mirror has been removed. It rejects if the state of the local mirrors cannot
   * be read at the start. Any later error is part of the outcome.
   */
  runPass(): Promise<PassOutcome | null> {
    return this.#oneAtATime(async () => {
      const local = await this.#readLocalMirrors()
      const link = local.view.links.find(({ name }) => name === this.#sourceName)
      if (link === undefined) return null

      const readOnly = local.view.topics.filter(({ state }) => state.source === link.name && isReadOnly(state))
      const copying = readOnly.filter(({ state }) => isCopying(state))
      const promoting = copying.filter(({ state }) => state.phase === 'promoting')
      const isPromoting = promoting.length > 0

      const remarks = new Remarks()
      const fenceNotices = await this.#followFences(link, local, remarks)

      // Otherwise a mirror that is wholly paused or promoted leaves its source alone.
      const needsSource = link.isFollowing || copying.length > 0
      let examinedNames: readonly string[] = []
      if (needsSource) {
        const start = { link, local, remarks, decidesPromotion: isPromoting, isValidateOnly: false }
        examinedNames = await this.#copyAndPromote(start, copying, promoting)
      } else {
        this.disconnect()
      }

      const readOnlyNames = namesOf(readOnly)
      this.#lastKnown.update(remarks, examinedNames, readOnlyNames, link.isFollowing)

      const pass: Pass = {
        source: link.name,
        linkVersion: link.version,
        problems: remarks.lines(['failure', 'problem']),
        notices: [...fenceNotices, ...remarks.lines(['gap', 'notice'])],
        lastKnown: this.#lastKnown.remarks,
        checkedTopics: readOnlyNames.filter((name) => this.#lastKnown.isChecked(name)),
      }
      return { pass, isPromoting }
    })
  }

  /**
   * Runs the pass that would end a promotion of these topics, and resolves to its verdict. It changes no phase.
   *
   * A rehearsal really copies configs, ACLs and offsets. The next pass would copy them anyway, and only this way does
   * it meet the same errors as the promotion. But if one of the topics is paused, or in any other phase than
   * `mirroring`, it only validates.
   */
  rehearse(topicNames: readonly string[]): Promise<Rehearsal> {
    return this.#oneAtATime(async () => {
      const local = await this.#readLocalMirrors()
      const link = local.view.links.find(({ name }) => name === this.#sourceName)
      if (link === undefined) throw new Error(`there is no mirror ${this.#sourceName}`)

      const requested = new Set(topicNames)
      const topics = local.view.topics.filter(({ name, state }) => state.source === link.name && requested.has(name))
      const isValidateOnly = topics.some(({ state }) => state.phase !== 'mirroring')
      const context = await this.#beginPass({
        link,
        local,
        remarks: new Remarks(),
        decidesPromotion: true,
        isValidateOnly,
      })

      const existing = topics.filter((topic) => existsInSource(topic, context.metadata))
      const groupFacts = await this.#runCopySteps(context, existing, [])
      await checkPausedTopicsAreReadable(context, existing)
      const fence = await rehearseFences(existing, context)
      const aclGap = await findAclGap(context, namesOf(existing))
      return { ...promotionVerdict(topics, context, groupFacts), safeguards: { fence, aclGap } }
    })
  }

  /**
   * A fence that is not in force holds its promotion up. Any other trouble only informs, because the source of a
   * failover may be gone for good, and this resolves to the lines about it.
   */
  async #followFences(link: MirrorLink, local: Local, remarks: Remarks): Promise<string[]> {
    const topics = topicsWithDueFence(local.view, link.name)
    if (topics.length === 0) return []
    try {
      const context = await this.#beginPass({ link, local, remarks, decidesPromotion: false, isValidateOnly: false })
      const names = await followFences(topics, context)
      if (names.length > 0) remarks.add('failure', names, `the fence is not yet in force: ${someOf(names)}`)
      return []
    } catch (error) {
      const promoting = topics.filter(({ state }) => state.phase === 'promoting')
      if (promoting.length > 0) remarks.addError(namesOf(promoting), 'the source is not fenced', error)
      return [unfollowedLine(topics, link.name, error)]
    }
  }

  /** Connects to the source if necessary, and reads its metadata. */
  async #beginPass(start: PassStart): Promise<PassContext> {
    this.#source ??= this.#connect()
    const source = this.#source

    const metadata = await source.metadata(null, start.link.clusterId)
    return { ...start, source, metadata, allowsIfNoAcl: this.#allowsIfNoAcl }
  }

  /**
   * Resolves to the names of the topics that the pass has examined, and never rejects. A topic that was paused before
   * its groups were compared is not among them.
   */
  async #copyAndPromote(
    start: PassStart,
    copying: readonly ViewedTopic[],
    promoting: readonly ViewedTopic[],
  ): Promise<readonly string[]> {
    const { link, remarks } = start
    try {
      const context = await this.#beginPass(start)
      const topics = copying.filter((topic) => existsInSource(topic, context.metadata))
      const upcomingNames = link.isFollowing ? upcomingTopics(context) : []

      const groupFacts = await this.#runCopySteps(context, topics, upcomingNames)
      if (link.isFollowing) remarkOnDeletedNames(context)

      // A failover cannot ask the source. So each pass notes the dead-letter topics that would not be writable here
      // even if all of its topics failed over.
      const topicNames = namesOf(topics)
      for (const line of unwritableDeadLetterLines(topicNames, context, groupFacts)) {
        remarks.add('notice', topicNames, line)
      }

      // `promote` refuses this gap by itself, unless the operator has accepted it.
      const aclGap = await awaitStep(findAclGap(context, topicNames), remarks, 'ACLs are not compared')
      if (typeof aclGap === 'string') remarks.add('notice', topicNames, aclGap)

      if (promoting.length > 0) await decidePromotion(promoting, context, groupFacts)
      return groupFacts.examinedTopics
    } catch (error) {
      remarks.add('failure', ALL_TOPICS, firstLineOf(error))
      return []
    }
  }

  /**
   * Runs steps 1 to 4. `topics` are mirror topics that the source still has, and `upcomingNames` are topics of the
   * source that should get a mirror.
   */
  async #runCopySteps(
    context: PassContext,
    topics: readonly ViewedTopic[],
    upcomingNames: readonly string[],
  ): Promise<GroupFacts> {
    const { link, remarks } = context
    const topicNames = namesOf(topics)

    let unprotectedNames: readonly string[] | typeof STEP_FAILED = []
    if (link.hasAcls) {
      unprotectedNames = await awaitStep(copyAcls(context, upcomingNames), remarks, 'ACLs are not copied')
    }

    let differences: RegistryDifferences | null | typeof STEP_FAILED = null
    if (!link.ignoresSchemas && !areSchemasMirrored(context, topicNames)) {
      differences = await awaitStep(this.#registryComparer.compare(context), remarks, 'schemas are not compared')
    }

    // Consumers can read a mirror topic as soon as it exists. So it is created only when the source's Deny ACLs on it
    // are in force here, and its schema ids are known not to stand for other schemas.
    if (unprotectedNames !== STEP_FAILED && differences !== STEP_FAILED) {
      const unprotected = new Set(unprotectedNames)
      const newNames = upcomingNames.filter((name) => !unprotected.has(name))
      await awaitStep(createMirrors(context, newNames, differences), remarks, 'new topics are not copied', newNames)
    }

    const validatingNames = await awaitStep(updateMirrors(context, topics), remarks, 'configs are not copied')
    checkSchemas(
      context,
      differences === STEP_FAILED ? null : differences,
      topicNames,
      validatingNames === STEP_FAILED ? [] : validatingNames,
    )

    const withoutGroups: GroupFacts = { ...NO_GROUP_FACTS, examinedTopics: topicNames }
    if (link.groups === '') return withoutGroups

    const groupFacts = await awaitStep(this.#copyGroups(context, topics), remarks, 'committed offsets are not copied')
    return groupFacts === STEP_FAILED ? withoutGroups : groupFacts
  }

  async #copyGroups(contextAtStart: PassContext, topicsAtStart: readonly ViewedTopic[]): Promise<GroupFacts> {
    await checkGroupsAreVisible(contextAtStart)
    const sourceGroups = await readSourceGroups(contextAtStart, contextAtStart.link.groups)

    // The source may have taken long to respond, and a topic may have been paused or become writable meanwhile. The
    // offsets in such a topic must be left alone, so the local state is read again.
    const local = await this.#readLocalMirrors()
    const context = { ...contextAtStart, local }
    const topicIds = new Set(topicsAtStart.map(({ topicId }) => topicId))
    const topics = local.view.topics.filter(
      ({ topicId, state }) => topicIds.has(topicId) && (context.isValidateOnly || isCopying(state)),
    )
    const topicNames = namesOf(topics)
    const localGroups = await listLocalGroups(local.cluster)

    // The configs go first, so that a share group has them before it has a start offset.
    const { earliestGroupIds, deadLetters } = await copyShareConfigs(context, sourceGroups, localGroups, topicNames)
    await this.#commits.copy(context, { sourceGroups, localGroups, earliestGroupIds }, topics)

    const existingDeadLetterTopics = new Set<string>()
    if (deadLetters.length > 0) {
      const deadLetterTopics = deadLetters.map(({ deadLetterTopic }) => deadLetterTopic)
      const existing = await partitionsOf(local.client, deadLetterTopics)
      for (const name of existing.keys()) existingDeadLetterTopics.add(name)
    }
    return { examinedTopics: topicNames, sourceGroups, deadLetters, existingDeadLetterTopics }
  }
}

/** Resolves to the step's result. If the step rejects, it adds a remark that begins with `failurePrefix` instead. */
async function awaitStep<Result>(
  step: Promise<Result>,
  remarks: Remarks,
  failurePrefix: string,
  affectedTopics: RemarkTopics = ALL_TOPICS,
): Promise<Result | typeof STEP_FAILED> {
  try {
    return await step
  } catch (error) {
    remarks.addError(affectedTopics, failurePrefix, error)
    return STEP_FAILED
  }
}

/**
 * The leaders of a paused topic do not fetch, so they cannot report that the source denies Read. A promotion would have
 * to fetch the rest. The source must have all of `topics`.
 */
async function checkPausedTopicsAreReadable(context: PassContext, topics: readonly ViewedTopic[]): Promise<void> {
  const { source, metadata, remarks } = context
  for (const { name, state } of topics) {
    if (state.phase !== 'paused') continue

    const isReadable = await source.mayRead(metadata.topics.get(name)!)
    if (!isReadable) remarks.add('problem', [name], `${name}: the source denies Read on the topic`)
  }
}

/**
 * Decides about the topics in the phase `promoting`. They go back to `mirroring` if something refuses the promotion or
 * the source has taken more records. They wait for the next pass if records are left to copy or an error may still
 * pass. Otherwise they go on to `stopping`.
 *
 * All topics get the same decision, because an application can move only when all of its topics have.
 */
async function decidePromotion(
  topics: readonly ViewedTopic[],
  context: PassContext,
  groupFacts: GroupFacts,
): Promise<void> {
  const { local, remarks } = context
  const { refusals, failures } = promotionVerdict(topics, context, groupFacts)

  const isCalledOff = refusals.length > 0 || (await haveSourceEndsMoved(topics, context))
  if (!isCalledOff) {
    const isReady = failures.length === 0 && topics.every(hasReachedTargets)
    if (!isReady) return
  }

  // The fences of a promotion that is called off stay due, so that the next pass lifts them.
  const changes = topics.map((topic) =>
    isCalledOff
      ? changeOf(topic, { phase: 'mirroring' })
      : changeOf(topic, { phase: 'stopping' }, { fencesSource: false }),
  )
  const { errors } = await changeMirrors(local.cluster, { topics: changes })
  for (const line of errors) remarks.add('failure', namesOf(topics), line)
}

/**
 * Resolves to whether a topic's end offsets in the source differ from those that the promotion stored when it began.
 * The source has all of `topics`, because a deleted one refuses the promotion before this is asked.
 */
async function haveSourceEndsMoved(topics: readonly ViewedTopic[], { source, metadata }: PassContext) {
  const sourceTopics = topics.map(({ name }) => metadata.topics.get(name)!)
  const surveyed = await source.survey(sourceTopics)
  return topics.some(({ state }, index) => !isSameValue(state.targets, surveyed[index]!.ends))
}
