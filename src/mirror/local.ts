// The destination cluster as a pass over a source sees it, and what the steps of a pass have to say.
import type { Session } from '../backup/session.ts'
import type { MirrorView, ViewedTopic } from '../client/admin/mirrors.ts'
import { isCopying } from '../model/mirror.ts'
import { isSameTopic } from './phases.ts'
import type { SourceMetadata } from './source.ts'

export interface Local extends Session {
  readonly view: MirrorView
}

export interface Remarks {
  /** A promotion waits while there is one. */
  readonly problems: string[]
  readonly notices: string[]
}

/** Returns the topics that copy from the source now, and whose topic there is still the same. */
export function copyingTopics({ topics }: MirrorView, source: string, metadata: SourceMetadata): ViewedTopic[] {
  return topics.filter(({ name, state }) => {
    const theirs = metadata.topics.get(name)
    return (
      state.source === source && isCopying(state) && theirs?.partitions.length && isSameTopic(state, theirs.topicId)
    )
  })
}
