// Collects the remarks of one pass over a mirror's source (source-sync.ts). A remark is a line for the operator, with
// the topics that it concerns. Its kind says what it does to a promotion of those topics:
// - A `failure` is an error that may pass by itself. The promotion waits.
// - A `problem` is an error that needs an operator. The promotion is refused.
// - A `gap` is a protection of the source that cannot be copied, such as a group's offsets. The promotion is refused.
// - A `notice` only informs.
// Remarks name their topics so that trouble with one application's topics does not keep another one from moving.
//
// Pure. Each step of the pass adds remarks. promotion.ts, last-known-remarks.ts and the report of the pass read them.

import { RefusedError } from '../../../client/client.ts'
import { isTransient } from '../../../client/routing/retries.ts'
import type { Remark } from '../model/mirror.ts'
import { firstLineOf } from './error-line.ts'

/**
 * A list in a report is cut off after this many lines, so that a source with many faults cannot flood the log. The
 * number was chosen as more than an operator will read.
 */
export const REPORT_LINES_MAX = 100

/** The names of the topics that a remark concerns, or `ALL_TOPICS`. */
export type RemarkTopics = Remark['topics']

export const ALL_TOPICS = null

export class Remarks {
  /** The remarks in the order in which they were added. */
  readonly collected: Remark[] = []

  add(kind: Remark['kind'], topics: RemarkTopics, text: string): void {
    this.collected.push({ kind, topics, text })
  }

  /**
   * Adds an error, with `prefix` before its message. It is a `problem` only if it is a `RefusedError` with a code that
   * is not retriable. Any other error may be gone in the next pass, and is a `failure`.
   */
  addError(topics: RemarkTopics, prefix: string, error: unknown): void {
    const isPermanent = error instanceof RefusedError && !isTransient(error)
    const message = firstLineOf(error)
    const text = prefix === '' ? message : `${prefix}: ${message}`
    this.add(isPermanent ? 'problem' : 'failure', topics, text)
  }

  /**
   * Returns the distinct texts of the remarks of these kinds. With `topicNames`, it leaves out the remarks that concern
   * only other topics.
   */
  lines(kinds: readonly Remark['kind'][], topicNames?: readonly string[]): string[] {
    const requested = new Set(topicNames)
    const isRelevant = (topics: RemarkTopics) =>
      topicNames === undefined || topics === ALL_TOPICS || topics.some((name) => requested.has(name))

    const matching = this.collected.filter(({ kind, topics }) => kinds.includes(kind) && isRelevant(topics))
    const lines = [...new Set(matching.map(({ text }) => text))]
    if (lines.length <= REPORT_LINES_MAX) return lines

    return [...lines.slice(0, REPORT_LINES_MAX), `and ${lines.length - REPORT_LINES_MAX} more`]
  }
}
