// Defines the report in which a restore collects its lines for the operator. A command creates a report, passes it to
// each step, and prints it at the end. This file is pure.

export interface Report {
  /** These lines say what was done. They go to stdout. */
  readonly done: string[]
  /** These lines say what the operator must know. They go to stderr, and do not change the exit code. */
  readonly warnings: string[]
  /** These lines say what has failed. They go to stderr, and make the command exit with 1. */
  readonly errors: string[]
}

/** The number was chosen to keep a message readable in a cluster with thousands of topics. */
const LISTED_NAMES_MAX = 10

/** Lists the first few names for a message, and counts the rest: "a, b, … j and 5 more". */
export function someOf(names: readonly string[]): string {
  const listed = names.slice(0, LISTED_NAMES_MAX).join(', ')
  const omittedCount = names.length - LISTED_NAMES_MAX
  return omittedCount > 0 ? `${listed} and ${omittedCount} more` : listed
}
