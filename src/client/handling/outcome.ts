// Decides what the end of a handler means, for a record, a batch and a job alike. Pure.

/** `undecodable` and `outage` are errors of their own classes. The second is a failure of something else. */
export const ENDS = ['returned', 'threw', 'timed out', 'undecodable', 'outage'] as const
/** The handler has said this before any of its signals aborted. `postpone` is a release that uses no attempt. */
export const WORDS = ['none', 'release', 'postpone', 'reject'] as const
/** After a `stop` the handler may have ended because it was told to. After a `loss` its result no longer counts. */
export const INTERRUPTIONS = ['none', 'stop', 'loss'] as const

export interface Ending {
  readonly end: (typeof ENDS)[number]
  readonly word: (typeof WORDS)[number]
  readonly interruption: (typeof INTERRUPTIONS)[number]
  readonly isLastAttempt: boolean
  readonly givesUpUndecodable: boolean
}

export interface Outcome {
  readonly fate: 'done' | 'again' | 'dead'
  readonly usesAttempt: boolean
  /** This is the wait before the next attempt, unless the handler has named one. */
  readonly wait: 'none' | 'fixed' | 'backoff'
}

/**
 * This wait does not grow. It comes before whatever is repeated without a count: an attempt that is not used up, a
 * restart, a dead letter, a hook or the load of a stored offset. It keeps those from spinning, and was chosen, not
 * measured.
 */
export const FIXED_BACKOFF_MS = 1000

const DONE: Outcome = { fate: 'done', usesAttempt: true, wait: 'none' }
const DEAD: Outcome = { fate: 'dead', usesAttempt: true, wait: 'none' }
const FAILED: Outcome = { fate: 'again', usesAttempt: true, wait: 'backoff' }
const PUT_OFF: Outcome = { fate: 'again', usesAttempt: false, wait: 'fixed' }
const UNTRIED: Outcome = { fate: 'again', usesAttempt: false, wait: 'none' }

/** The first row that matches decides. */
const TABLE: readonly (readonly [Partial<Ending>, Outcome])[] = [
  [{ interruption: 'loss' }, UNTRIED],
  // What a handler has said wins over what it has thrown afterwards.
  [{ word: 'reject' }, DEAD],
  [{ word: 'postpone' }, PUT_OFF],
  [{ word: 'release', isLastAttempt: true }, DEAD],
  [{ word: 'release' }, FAILED],
  // No stop makes a handler hang.
  [{ end: 'timed out', isLastAttempt: true }, DEAD],
  [{ end: 'timed out' }, FAILED],
  [{ interruption: 'stop' }, UNTRIED],
  [{ end: 'returned' }, DONE],
  [{ end: 'outage' }, PUT_OFF],
  [{ end: 'undecodable', givesUpUndecodable: true }, DEAD],
  [{ isLastAttempt: true }, DEAD],
  [{}, FAILED],
]

export function outcomeOf(ending: Ending): Outcome {
  const matches = (row: Partial<Ending>) =>
    Object.entries(row).every(([name, value]) => ending[name as keyof Ending] === value)
  return TABLE.find(([row]) => matches(row))![1]
}

/** `backoffMs` is called only if it decides, because it may be the program's function. */
export function waitMsOf({ wait }: Outcome, namedMs: number | null, backoffMs: () => number): number {
  if (namedMs !== null) return namedMs
  if (wait === 'backoff') return backoffMs()
  return wait === 'fixed' ? FIXED_BACKOFF_MS : 0
}

/** Many such ends in a row are a sign that something behind the handlers is down. */
export function hintsAtOutage({ end }: Ending, { fate, wait }: Outcome): boolean {
  return fate === 'again' && wait !== 'none' && end !== 'returned' && end !== 'undecodable'
}
