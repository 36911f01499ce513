// The context that each view gets, and the polling that keeps a view current.

import { backoffMsAfter } from '../../../base/lib/backoff.ts'
import type { Access } from '../responses.ts'
import { element } from './dom.ts'

export interface ViewContext {
  readonly main: HTMLElement
  readonly values: URLSearchParams
  /** It is aborted when another view replaces this one. */
  readonly signal: AbortSignal
  readonly access: Access
  /** Stores the view's state in the URL, without adding a history entry. */
  remember(values: Readonly<Record<string, string>>): void
  /** Shows an error above the view. Null clears it. */
  showError(error: unknown): void
}

/** Brokers filter lists by the user's ACLs without a sign, so a short or empty list needs this note. */
export function filterNote({ access }: ViewContext, what: string): HTMLElement | null {
  return access.user === null
    ? null
    : element('p', { class: 'quiet' }, `Only the ${what} that ${access.user} may describe are shown.`)
}

/** Draws what is loaded once. A failure is shown above the view. */
export function loadOnce(context: ViewContext, load: () => Promise<void>): void {
  load().catch((error) => context.signal.aborted || context.showError(error))
}

const SECOND_POLL_MS = 1000
const MS_MAX = 60_000

/**
 * Polls while the tab is visible, with backoff after failures. The second poll comes early, because two samples give a
 * rate. Returns a function that polls at once.
 */
export function keepPolling(context: ViewContext, intervalMs: number, poll: () => Promise<void>): () => void {
  const { signal } = context
  let timer = 0
  let polls = 0
  let failures = 0
  const run = async () => {
    clearTimeout(timer)
    if (signal.aborted || document.hidden) return
    try {
      await poll()
      polls++
      failures = 0
      if (!signal.aborted) context.showError(null)
    } catch (error) {
      if (signal.aborted) return
      failures++
      context.showError(error)
    }
    clearTimeout(timer)
    const waitMs = polls === 1 ? Math.min(SECOND_POLL_MS, intervalMs) : intervalMs
    timer = setTimeout(run, backoffMsAfter(failures, waitMs, MS_MAX))
  }
  document.addEventListener('visibilitychange', run, { signal })
  signal.addEventListener('abort', () => clearTimeout(timer))
  run()
  return run
}
