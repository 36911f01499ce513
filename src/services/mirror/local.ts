// The two clusters as a pass over a source sees them.

import { isCopying, type MirrorLink } from '../../base/model/mirror.ts'
import { Cluster } from '../../client/admin/cluster.ts'
import { type MirrorView, queryMirrors, type ViewedTopic, viewMirrors } from '../../client/admin/mirrors.ts'
import { NodeLink, type NodeRoute } from '../../client/routing/node-link.ts'
import type { Session } from '../backup/session.ts'
import { isSameTopic } from './phases.ts'
import type { Remarks } from './remarks.ts'
import type { Source, SourceMetadata } from './source.ts'

export const LOCAL_TIMEOUT_MS = 10_000

/** The cluster that has the mirror topics. */
export interface Local extends Session {
  readonly view: MirrorView
}

/** The steps of one pass share this context. */
export interface PassContext {
  readonly link: MirrorLink
  readonly source: Source
  readonly metadata: SourceMetadata
  readonly local: Local
  readonly remarks: Remarks
  /** This node's `allow.everyone.if.no.acl.found`. */
  readonly allowsIfNoAcl: boolean
  /** A promotion rests on this pass, so it reads the groups' members, and only offsets that are stable. */
  readonly isFinal: boolean
  /** The pass compares and validates, and changes nothing. */
  readonly isTrial: boolean
}

/** The connections of the mirror's thread to its own cluster. */
export class OwnCluster {
  readonly #route: () => Promise<NodeRoute | null>
  #link: NodeLink | null = null
  #isClosed = false

  constructor(route: () => Promise<NodeRoute | null>) {
    this.#route = route
  }

  async look(): Promise<Local> {
    const route = await this.#route()
    if (route === null || this.#isClosed) throw new Error('this node cannot log in to its own cluster')
    this.#link = this.#link?.renewed(route) ?? new NodeLink(route, { clientId: 'millrace-mirror' })

    const { client, cluster } = await Cluster.through(this.#link, LOCAL_TIMEOUT_MS)
    return { client, cluster, view: await viewMirrors(cluster, await queryMirrors(client, 'stored')) }
  }

  close(): void {
    this.#isClosed = true
    this.#link?.close()
  }
}

/** Returns the topics that copy from the source now, and whose topic there is still the same. */
export function copyingTopics({ topics }: MirrorView, source: string, metadata: SourceMetadata): ViewedTopic[] {
  return topics.filter(
    (topic) => topic.state.source === source && isCopying(topic.state) && isAtSource(topic, metadata),
  )
}

export function isAtSource({ name, state }: ViewedTopic, metadata: SourceMetadata): boolean {
  const theirs = metadata.topics.get(name)
  return theirs !== undefined && theirs.partitions.length > 0 && isSameTopic(state, theirs.topicId)
}

export function namesOf(topics: readonly { readonly name: string }[]): string[] {
  return topics.map(({ name }) => name)
}
