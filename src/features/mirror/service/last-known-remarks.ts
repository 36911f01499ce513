// Remembers the remarks (remarks.ts) about each mirror topic from the last pass that could examine it.
//
// A failover happens when the source is gone, and then every pass fails at its first request. With this memory,
// `millrace mirror failover` can still warn of what had not been copied when the source last responded. Remarks of the
// kind `failure` are not remembered, since they describe only the moment.
//
// Pure. Each `SourceSync` (source-sync.ts) owns one, and updates it after every pass. Nothing is stored, so a new
// coordinator begins without remarks. `isChecked` tells that apart from a topic that is known to have none.
//
// Invariant: a remark about a mirror topic is forgotten only when a pass has examined that topic without a `failure`,
// or when the topic no longer mirrors the source. An outage or a pause must not look like a repair. A permanent error
// within a step is a `problem`, and takes the place of the topic's earlier remarks. An error that ends the whole pass
// is always a `failure`.

import type { Remark } from '../model/mirror.ts'
import { ALL_TOPICS, REPORT_LINES_MAX, type Remarks } from './remarks.ts'

const REPORTED_KINDS = ['gap', 'problem', 'notice'] as const

/**
 * A remembered remark lists its topics even if it concerned all, so that it can be forgotten for each one by itself.
 */
interface RememberedRemark extends Remark {
  readonly topics: readonly string[]
}

export class LastKnownRemarks {
  #remembered: RememberedRemark[] = []
  #checkedTopics = new Set<string>()
  #previousMirrorTopics = new Set<string>()

  /** The remarks of each kind are cut off as in a report, because every query of the mirrors' state carries them. */
  get remarks(): Remark[] {
    return REPORTED_KINDS.flatMap((kind): Remark[] => {
      const remarks = this.#remembered.filter((remark) => remark.kind === kind)
      if (remarks.length <= REPORT_LINES_MAX) return remarks

      const summary = { kind, topics: ALL_TOPICS, text: `and ${remarks.length - REPORT_LINES_MAX} more` }
      return [...remarks.slice(0, REPORT_LINES_MAX), summary]
    })
  }

  /** Returns whether some pass has examined this mirror topic without a failure. */
  isChecked(topic: string): boolean {
    return this.#checkedTopics.has(topic)
  }

  /**
   * Takes the remarks of a pass. `examinedTopics` are those that the pass has compared with the source.
   * `mirrorTopics` are this cluster's read-only mirrors of that source, including paused ones. `isFollowing` says that
   * the link follows new topics, without which a pass does not look at the topics that have no mirror.
   */
  update(pass: Remarks, examinedTopics: readonly string[], mirrorTopics: readonly string[], isFollowing = true): void {
    const failures = pass.collected.filter(({ kind }) => kind === 'failure')
    const failedTopics = new Set(failures.flatMap(({ topics }) => (topics === ALL_TOPICS ? examinedTopics : topics)))
    const refreshedTopics = new Set(examinedTopics.filter((name) => !failedTopics.has(name)))
    this.#checkedTopics = new Set(
      mirrorTopics.filter((name) => refreshedTopics.has(name) || this.#checkedTopics.has(name)),
    )

    // A remark can also concern a topic of the source that has no mirror yet. A pass with a failure may not have
    // looked at those, and that of a paused mirror has not. Both keep them, until the mirror has ended.
    const isPaused = !isFollowing && mirrorTopics.length > 0
    const keepsUpcomingTopics = failures.length > 0 || isPaused
    const mirrored = new Set(mirrorTopics)
    const previouslyMirrored = this.#previousMirrorTopics
    this.#previousMirrorTopics = mirrored
    const keepsOldRemarks = (name: string) => {
      if (mirrored.has(name)) return !refreshedTopics.has(name)
      return keepsUpcomingTopics && !previouslyMirrored.has(name)
    }

    const remarkByText = new Map<string, RememberedRemark>()
    for (const remark of this.#remembered) {
      remarkByText.set(remark.text, { ...remark, topics: remark.topics.filter(keepsOldRemarks) })
    }

    for (const remark of pass.collected) {
      if (remark.kind === 'failure') continue
      const earlierTopics = remarkByText.get(remark.text)?.topics ?? []
      const concernedTopics = remark.topics === ALL_TOPICS ? examinedTopics : remark.topics
      const topics = new Set([...earlierTopics, ...concernedTopics])
      remarkByText.set(remark.text, { ...remark, topics: [...topics] })
    }

    this.#remembered = [...remarkByText.values()].filter(({ topics }) => topics.length > 0)
  }
}
