// Defines one line of what `millrace log check` reports.

/**
 * `whole`: intact. `torn`: the next start truncates a last write that a crash may have interrupted, or bytes beyond the
 * end of a cleanly stopped log. `stray`: it belongs to no partition. `moved`: it is, or may be, in another log
 * directory than its journals. `damaged`: fsynced data is corrupt or missing, or an index is wrong.
 */
export type Verdict = 'whole' | 'torn' | 'stray' | 'moved' | 'damaged'

export interface Finding {
  readonly log: string
  readonly verdict: Verdict
  readonly detail: string
}
