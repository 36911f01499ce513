// Describes, for views, the partitions whose offsets could not be determined. Pure.
import { nameOf } from '../partitions.ts'
import { causeOf, type FoundOffset } from './cluster.ts'

export const UNKNOWN = 'unknown'
const NAMED_MAX = 5

/** Returns one line for each cause, such as `the offsets of logs-0, logs-1 are unknown: offline, without a leader`. */
export function unknownLines(found: readonly FoundOffset[]): string[] {
  const byCause = new Map<string, Set<string>>()
  for (const each of found) {
    const cause = causeOf(each)
    if (cause !== null) byCause.set(cause, (byCause.get(cause) ?? new Set<string>()).add(nameOf(each)))
  }
  return Array.from(byCause, ([cause, names]) => {
    const more = names.size > NAMED_MAX ? ` and ${names.size - NAMED_MAX} more` : ''
    return `the offsets of ${[...names].slice(0, NAMED_MAX).join(', ')}${more} are ${UNKNOWN}: ${cause}`
  })
}

/** A command that could not reach a broker exits with 1. An offline partition alone is a finding, not a failure. */
export function connectionFailuresOf(found: readonly FoundOffset[]): string[] {
  return [...new Set(found.flatMap(({ connectionFailure }) => connectionFailure ?? []))]
}
