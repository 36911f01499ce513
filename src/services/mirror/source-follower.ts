// Copies all but records from one source, in passes: topics, partitions, configs, ACLs and the state of groups. It ends
// promotions, and rehearses them.
//
// Invariant: a promotion goes on to `stopping` only after a pass that began with all records copied, copied the rest
// for its topics, and then found them unchanged in the source and their groups without members.

import { Limited } from '../../base/lib/limited.ts'
import { isSameValue } from '../../base/lib/same-value.ts'
import { changeOf, isCopying, isReadOnly, type MirrorLink, type Pass, type Rehearsal } from '../../base/model/mirror.ts'
import { changeMirrors, type ViewedTopic } from '../../client/admin/mirrors.ts'
import { partitionsOf } from '../../client/routing/metadata.ts'
import { copyAcls } from './acls.ts'
import { CopiedCommits } from './commits.ts'
import { localGroups } from './groups/local-groups.ts'
import { copyShareConfigs } from './groups/share-configs.ts'
import { sourceGroups } from './groups/source-groups.ts'
import { checkGroupsAreVisible } from './groups/visibility.ts'
import { copyingTopics, isAtSource, type Local, namesOf, type PassContext } from './local.ts'
import { hasReachedTargets } from './phases.ts'
import { type FollowedGroups, NO_GROUPS, strandedDeadLetters, verdictOn } from './promotion.ts'
import { ALL_TOPICS, LastKnown, Remarks } from './remarks.ts'
import { areSchemasMirrored, checkSchemas, Registries } from './schemas.ts'
import { firstLineOf, type Source } from './source.ts'
import { createMirrors, remarkOnDeletedNames, upcomingTopics, updateMirrors } from './topics.ts'

export class SourceFollower {
  readonly #name: string
  readonly #connect: () => Source
  readonly #look: () => Promise<Local>
  readonly #allowsIfNoAcl: boolean
  readonly #commits = new CopiedCommits()
  readonly #registries = new Registries()
  readonly #lastKnown = new LastKnown()
  /** Passes and rehearsals take turns, because both rely on what was copied before. */
  readonly #turns = new Limited(1)
  #source: Source | null = null

  constructor(name: string, connect: () => Source, look: () => Promise<Local>, allowsIfNoAcl: boolean) {
    this.#name = name
    this.#connect = connect
    this.#look = look
    this.#allowsIfNoAcl = allowsIfNoAcl
  }

  /** Closes the connections to the source. The next pass opens new ones, with the settings of that time. */
  disconnect(): void {
    this.#source?.router.close()
    this.#source = null
  }

  /** Resolves to null if the mirror has been removed. */
  pass(): Promise<{ pass: Pass; isPromoting: boolean } | null> {
    return this.#turns.run(async () => {
      const local = await this.#look()
      const link = local.view.links.find(({ name }) => name === this.#name)
      if (link === undefined) return null

      const readOnly = local.view.topics.filter(({ state }) => state.source === link.name && isReadOnly(state))
      const copying = readOnly.filter(({ state }) => isCopying(state))
      const promoting = copying.filter(({ state }) => state.phase === 'promoting')
      const remarks = new Remarks()
      let examined: readonly string[] = []
      if (!link.isFollowing && copying.length === 0) this.disconnect()
      else examined = await this.#copyAndPromote(local, link, remarks, promoting)
      this.#lastKnown.update(remarks, examined, namesOf(readOnly))

      const pass = {
        source: link.name,
        linkVersion: link.version,
        problems: remarks.lines(['failure', 'problem']),
        notices: remarks.lines(['gap', 'notice']),
        lastKnown: this.#lastKnown.remarks,
        checkedTopics: namesOf(readOnly).filter((name) => this.#lastKnown.isChecked(name)),
      }
      return { pass, isPromoting: promoting.length > 0 }
    })
  }

  /**
   * Runs the pass that would end a promotion of these topics, and resolves to its verdict. It copies what the next pass
   * would copy anyway, so it meets the same errors. If a topic is paused, it changes nothing.
   */
  rehearse(names: readonly string[]): Promise<Rehearsal> {
    return this.#turns.run(async () => {
      const local = await this.#look()
      const link = local.view.links.find(({ name }) => name === this.#name)
      if (link === undefined) throw new Error(`there is no mirror ${this.#name}`)

      const wanted = new Set(names)
      const topics = local.view.topics.filter(({ name, state }) => state.source === link.name && wanted.has(name))
      const isTrial = topics.some(({ state }) => state.phase !== 'mirroring')
      const context = await this.#contextOf(local, link, new Remarks(), true, isTrial)
      const found = topics.filter((topic) => isAtSource(topic, context.metadata))
      const followed = await this.#copy(context, found, [])

      for (const { name } of found.filter(({ state }) => state.phase === 'paused'))
        if (!(await context.source.mayRead(context.metadata.topics.get(name)!)))
          context.remarks.add('problem', [name], `${name}: the source denies Read on the topic`)
      return verdictOn(topics, context, followed)
    })
  }

  async #contextOf(local: Local, link: MirrorLink, remarks: Remarks, isFinal: boolean, isTrial: boolean) {
    this.#source ??= this.#connect()
    const source = this.#source
    const metadata = await source.metadata(null, link.clusterId)
    const allowsIfNoAcl = this.#allowsIfNoAcl
    return { link, source, metadata, local, remarks, allowsIfNoAcl, isFinal, isTrial } satisfies PassContext
  }

  /** Resolves to the topics that went through every step. One that was paused meanwhile is not among them. */
  async #copyAndPromote(local: Local, link: MirrorLink, remarks: Remarks, promoting: readonly ViewedTopic[]) {
    try {
      const context = await this.#contextOf(local, link, remarks, promoting.length > 0, false)
      const topics = copyingTopics(local.view, link.name, context.metadata)
      const followed = await this.#copy(context, topics, link.isFollowing ? upcomingTopics(context) : [])
      if (link.isFollowing) remarkOnDeletedNames(context)

      // A failover of all topics must name a dead-letter topic that has no mirror.
      const names = namesOf(topics)
      for (const line of strandedDeadLetters(names, context, followed)) remarks.add('notice', names, line)
      if (promoting.length > 0) await finishPromotion(promoting, context, followed)
      return followed.topics
    } catch (error) {
      remarks.add('failure', ALL_TOPICS, firstLineOf(error))
      return []
    }
  }

  /** An error of one step becomes a remark, and the other steps go on. */
  async #copy(context: PassContext, topics: readonly ViewedTopic[], upcoming: readonly string[]) {
    const { link, remarks } = context
    const step = <Result>(failure: string, work: Promise<Result>, concerned: readonly string[] | null = ALL_TOPICS) =>
      work.catch((error) => void remarks.addError(concerned, failure, error))

    // A topic is created only when its Denys hold here, and its schema ids are known to mean nothing else.
    const exposed = link.hasAcls ? await step('ACLs are not copied', copyAcls(context, upcoming)) : []
    const needsComparison = !link.ignoresSchemas && !areSchemasMirrored(context, namesOf(topics))
    const differences = needsComparison
      ? await step('schemas are not compared', this.#registries.compare(context))
      : null
    if (exposed !== undefined && differences !== undefined) {
      const allowed = upcoming.filter((name) => !exposed.includes(name))
      await step('new topics are not copied', createMirrors(context, allowed, differences), allowed)
    }

    const validating = await step('configs are not copied', updateMirrors(context, topics))
    checkSchemas(context, differences ?? null, topics, validating ?? [])
    const withoutGroups = { ...NO_GROUPS, topics: namesOf(topics) }
    if (link.groups === '') return withoutGroups
    return (await step('committed offsets are not copied', this.#copyGroups(context, topics))) ?? withoutGroups
  }

  async #copyGroups(earlier: PassContext, examined: readonly ViewedTopic[]): Promise<FollowedGroups> {
    await checkGroupsAreVisible(earlier)
    const atSource = await sourceGroups(earlier, earlier.link.groups)

    // The source may have taken long, and a topic may be writable by now.
    const context = { ...earlier, local: await this.#look() }
    const ids = new Set(examined.map(({ topicId }) => topicId))
    const topics = context.local.view.topics.filter(
      ({ topicId, state }) => ids.has(topicId) && (context.isTrial || isCopying(state)),
    )
    const here = await localGroups(context.local.cluster)

    // The configs go first, so that a share group has them before it has a start offset.
    const { beginEarliest, deadLetters } = await copyShareConfigs(context, atSource, here, namesOf(topics))
    await this.#commits.copy(context, { atSource, here, beginEarliest }, topics)
    const targets = deadLetters.map(({ target }) => target)
    const existing = targets.length === 0 ? [] : (await partitionsOf(context.local.client, targets)).keys()
    return { topics: namesOf(topics), groups: atSource, deadLetters, existingTargets: new Set(existing) }
  }
}

/** The topics go on or back together, because an application may move only when all of its topics have. */
async function finishPromotion(topics: readonly ViewedTopic[], context: PassContext, followed: FollowedGroups) {
  const { source, metadata, local, remarks } = context
  const { refusals, failures } = verdictOn(topics, context, followed)
  let isRefused = refusals.length > 0
  if (!isRefused) {
    const surveyed = await source.survey(topics.map(({ name }) => metadata.topics.get(name)!))
    isRefused = topics.some(({ state }, i) => !isSameValue(state.targets, surveyed[i]!.ends))
  }
  if (!isRefused && (failures.length > 0 || !topics.every(hasReachedTargets))) return

  const changes = topics.map((topic) => changeOf(topic, { phase: isRefused ? 'mirroring' : 'stopping' }))
  const { errors } = await changeMirrors(local.cluster, { topics: changes })
  for (const line of errors) remarks.add('failure', namesOf(topics), line)
}
