// Waits until a mirror really works, after `start`, `resume` or `reverse` has stored its change. It runs on the
// command's main thread. The controller accepts a mirror without asking the source, so a missing right or a log that
// differs shows only afterwards. This wait turns such a fault into an error of the command.
//
// The brokers report two things, and both must be in order:
// - The leader of each partition reports whether it has verified that its log continues the source's.
// - One broker, the mirror coordinator, which messages call the first broker, reports its last pass over the source. A
//   pass creates the topics, and copies configs, offsets and ACLs.

import { findingLines, problemLines } from '../admin/health.ts'
import { findingsOf, type MirrorView, type ViewedTopic } from '../admin/mirrors.ts'
import { isCopying, type MirrorLink, type Pass } from '../model/mirror.ts'
import { namesOf } from '../service/local.ts'
import { ELECTION_GRACE_MS, type MirrorOperation } from './operation.ts'
import { refusal } from './refusal.ts'

const FAILURE = 'the mirror is stored, and does not work yet'

/**
 * Resolves to the last view. A named topic that is in a phase without copying, such as `paused`, is not waited for, so
 * the caller must check the phases in that view.
 *
 * It rejects without waiting for `--timeout` in two cases. A partition that has stopped at a difference from the source
 * needs an operator, so that counts at once. Any other error, transient or not, counts once there have been errors for
 * longer than an election takes.
 */
export function waitUntilCopying(operation: MirrorOperation, topicNames: readonly string[]): Promise<MirrorView> {
  let lastHealthyMs = performance.now()

  // The callback returns a line for each thing that is still awaited. An empty list ends the wait.
  return operation.waitFor(FAILURE, ({ view }) => {
    // The link is the mirror's stored options.
    const link = operation.requireLink(view)
    const pass = operation.lastPass(view)
    const topicsByName = new Map(view.topics.map((topic) => [topic.name, topic]))
    const existingTopics = topicNames.flatMap((name) => topicsByName.get(name) ?? [])
    const copyingTopics = existingTopics.filter(({ state }) => isCopying(state))

    const problems = problemsOf(pass, link, copyingTopics)
    if (problems.length === 0) lastHealthyMs = performance.now()
    const stoppedTopics = copyingTopics.filter(hasStoppedPartition)
    if (stoppedTopics.length > 0 || performance.now() - lastHealthyMs > ELECTION_GRACE_MS) {
      throw refusal([FAILURE, ...stoppedTopics.flatMap(findingLines), ...problems])
    }

    const uncreatedNames = topicNames.filter((name) => !topicsByName.has(name))
    const idleNames = namesOf(copyingTopics.filter((topic) => !hasBegunCopying(topic, link)))
    return [
      ...problems,
      ...pendingInPass(pass, link, copyingTopics),
      ...[...uncreatedNames, ...idleNames].map((name) => `${name} has not begun`),
    ]
  })
}

/** A topic whose leaders have not all reported yet is left out. That is normal for a new topic, and no problem. */
function problemsOf(pass: Pass | undefined, link: MirrorLink, topics: readonly ViewedTopic[]): string[] {
  const fullyReported = topics.filter(({ reports }) => !reports.includes(undefined))
  // The options that were just stored may be the remedy for the problems of an earlier pass.
  const passProblems = pass?.linkVersion === link.version ? pass.problems : []
  return [...passProblems, ...problemLines(fullyReported)]
}

function hasStoppedPartition(topic: ViewedTopic): boolean {
  return findingsOf(topic).some(({ isStop }) => isStop)
}

/**
 * Every leader must act on the present version of the topic's state, and must have verified its log. Under a rate limit
 * the verification is not awaited, because a partition may then wait long for its first response from the source.
 */
function hasBegunCopying({ state, reports }: ViewedTopic, link: MirrorLink): boolean {
  const isThrottled = link.bytesPerSecond > 0
  return reports.every((report) => {
    if (report === undefined || report.version !== state.version) return false
    return report.isVerified || isThrottled
  })
}

/** Returns a line for each thing that the coordinator has yet to do. */
function pendingInPass(pass: Pass | undefined, link: MirrorLink, topics: readonly ViewedTopic[]): string[] {
  const names = namesOf(topics)
  // Without a pass, the last line below says all that is pending.
  const comparedNames = new Set(pass?.checkedTopics ?? names)
  const uncomparedNames = names.filter((name) => !comparedNames.has(name))
  const pending = uncomparedNames.map((name) => `${name} has not been compared with its source`)

  // A pass that used an older version of the link says nothing about the options that were just stored.
  if (pass?.linkVersion !== link.version) pending.push('the first broker has not finished a pass over the source')
  return pending
}
