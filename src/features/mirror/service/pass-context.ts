// Defines what the steps of a pass share. A pass is one round in which the mirror coordinator compares a source cluster
// with the local one, and copies everything except records: topics, configs, ACLs and the offsets of groups.
//
// source-sync.ts makes one context for each pass, on the mirror's thread, and hands it to each step. The functions here
// are pure.

import type { ViewedTopic } from '../admin/mirrors.ts'
import type { MirrorLink } from '../model/mirror.ts'
import type { Local } from './local.ts'
import { isSameTopic } from './phases.ts'
import type { Remarks } from './remarks.ts'
import type { SourceCluster, SourceMetadata } from './source.ts'

export interface PassContext {
  /** The mirror's stored settings: the source's name, the patterns of topics and groups, and the options. */
  readonly link: MirrorLink
  readonly source: SourceCluster
  /** The source's brokers and all of its topics, as of the start of the pass. */
  readonly metadata: SourceMetadata
  /** The local cluster, with a snapshot of its mirrors. */
  readonly local: Local
  /** The steps add their errors and warnings here. */
  readonly remarks: Remarks
  /** This node's `allow.everyone.if.no.acl.found`. */
  readonly allowsIfNoAcl: boolean
  /**
   * A promotion or its rehearsal rests on this pass. So the pass also finds out what the members of the source's groups
   * read, and takes no committed offset that an open transaction may still replace.
   */
  readonly decidesPromotion: boolean
  /** The pass compares and reports as usual, but changes nothing. A rehearsal sets this if a topic is not mirroring. */
  readonly isValidateOnly: boolean
}

/** Returns whether the source still has the topic that this mirror topic copies, and not a new one of the same name. */
export function existsInSource({ name, state }: ViewedTopic, metadata: SourceMetadata): boolean {
  const sourceTopic = metadata.topics.get(name)
  return sourceTopic !== undefined && sourceTopic.partitions.length > 0 && isSameTopic(state, sourceTopic.topicId)
}
