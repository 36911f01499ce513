// Lists what the brokers report about share groups. Pure.
import type { SurveyedBroker } from './brokers.ts'

const NAMED_MAX = 10

/** These are advice and no problems: one user's queue must not stop a rolling restart. */
export function queueAdvice(brokers: readonly SurveyedBroker[]): string[] {
  const all = brokers.flatMap(({ facts }) => ('unknown' in facts ? [] : (facts.queueNotices ?? [])))
  if (all.length <= NAMED_MAX) return all
  return [
    ...all.slice(0, NAMED_MAX),
    `share groups have at least ${all.length - NAMED_MAX} more notices: see millrace group describe`,
  ]
}
