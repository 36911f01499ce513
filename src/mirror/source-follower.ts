// Copies all but records from one source, in passes: topics, partitions, configs, ACLs and committed offsets. It ends promotions.
//
// Invariant: a promotion goes on to `stopping` only after a pass that began with all records copied, copied the rest without a problem,
// and then found the source's topic unchanged and its groups without members.

import { changeMirrors, type ViewedTopic } from '../client/admin/mirrors.ts'
import { changeOf, isCopying, type MirrorLink, type Pass } from '../model/mirror.ts'
import { copyAcls } from './acls.ts'
import { CopiedCommits } from './commits.ts'
import { copyingTopics, type Local, type Remarks } from './local.ts'
import { hasReachedTargets } from './phases.ts'
import { firstLineOf, type Source, type SourceMetadata } from './source.ts'
import { activeGroupsOf, type SourceGroup, sourceGroups } from './source-groups.ts'
import { createMirrors, updateMirrors } from './topics.ts'

const LINES_MAX = 100

export class SourceFollower {
  readonly #name: string
  readonly #connect: () => Source
  readonly #local: () => Promise<Local>
  readonly #commits = new CopiedCommits()
  #source: Source | null = null

  constructor(name: string, connect: () => Source, local: () => Promise<Local>) {
    this.#name = name
    this.#connect = connect
    this.#local = local
  }

  close(): void {
    this.#source?.router.close()
    this.#source = null
  }

  async pass(): Promise<{ pass: Pass; isPromoting: boolean }> {
    const local = await this.#local()
    const link = local.view.links.find(({ name }) => name === this.#name)!
    const copying = local.view.topics.filter(({ state }) => state.source === link.name && isCopying(state))
    const remarks: Remarks = { problems: [], notices: [] }
    const isPromoting = copying.some(({ state }) => state.phase === 'promoting')
    if (!link.isFollowing && copying.length === 0) this.close()
    else await this.#copy(local, link, isPromoting, remarks).catch((error) => remarks.problems.push(firstLineOf(error)))
    const [problems, notices] = [limited(remarks.problems), limited(remarks.notices)]
    return { pass: { source: link.name, linkVersion: link.version, problems, notices }, isPromoting }
  }

  async #copy(local: Local, link: MirrorLink, isPromoting: boolean, remarks: Remarks): Promise<void> {
    this.#source ??= this.#connect()
    const source = this.#source
    const metadata = await source.metadata(null, link.clusterId)
    const step = <Result>(what: string, work: Promise<Result>) =>
      work.catch((error) => void remarks.problems.push(`${what} are not copied: ${firstLineOf(error)}`))
    // A Deny must hold before its topic has records here.
    const hasAcls =
      !link.hasAcls ||
      (await step(
        'ACLs',
        copyAcls(source, metadata, link, local).then(() => true),
      ))
    const ofOthers: string[] = []
    if (link.isFollowing && hasAcls) await step('new topics', createMirrors(source, metadata, link, local, ofOthers))
    const topics = copyingTopics(local.view, link.name, metadata)
    await step('configs', updateMirrors(source, metadata, topics, local, remarks))
    const groups = await step('committed offsets', this.#copyCommits(source, metadata, link, isPromoting, remarks))
    if (isPromoting) await step('the last records', promote(source, metadata, groups ?? [], topics, local, remarks))
    remarks.problems.push(...ofOthers)
  }

  async #copyCommits(source: Source, metadata: SourceMetadata, link: MirrorLink, isFinal: boolean, remarks: Remarks) {
    const groups = link.groups === '' ? [] : await sourceGroups(source, metadata, link.groups, isFinal, remarks)
    // The source may have taken long, and a topic may be writable by now.
    const { cluster, view } = await this.#local()
    await this.#commits.copy(groups, copyingTopics(view, link.name, metadata), cluster, remarks)
    return groups
  }
}

async function promote(
  source: Source,
  metadata: SourceMetadata,
  groups: readonly SourceGroup[],
  all: readonly ViewedTopic[],
  { cluster }: Local,
  { problems }: Remarks,
): Promise<void> {
  const topics = all.filter(({ state }) => state.phase === 'promoting')
  const surveyed = await source.survey(topics.map(({ name }) => metadata.topics.get(name)!))
  const hasGrown = topics.some(({ state }, i) => `${state.targets}` !== `${surveyed[i]!.ends}`)
  // Topics go together, because an application may move only when all of its topics have.
  const isRefused = hasGrown || activeGroupsOf(groups, topics).length > 0
  if (!isRefused && (problems.length > 0 || !topics.every(hasReachedTargets))) return
  const changes = topics.map((topic) => changeOf(topic, { phase: isRefused ? 'mirroring' : 'stopping' }))
  problems.push(...(await changeMirrors(cluster, { topics: changes })).errors)
}

function limited(lines: readonly string[]): string[] {
  return [...lines.slice(0, LINES_MAX), ...(lines.length > LINES_MAX ? [`and ${lines.length - LINES_MAX} more`] : [])]
}
