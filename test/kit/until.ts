// Polls for something that other threads or processes bring about.
import { setTimeout as sleep } from 'node:timers/promises'

const POLL_MS = 20
const PAUSE_MS_MAX = 500
const TIMEOUT_MS = 20_000

/** Resolves when the condition holds. An error of the condition rejects at once. */
export async function until(
  condition: () => boolean | Promise<boolean>,
  timeoutMs = TIMEOUT_MS,
  description = `${condition}`,
): Promise<void> {
  const deadlineMs = performance.now() + timeoutMs
  for (let startedMs = performance.now(); !(await condition()); startedMs = performance.now()) {
    if (performance.now() > deadlineMs) throw new Error(`timed out after ${timeoutMs} ms waiting for: ${description}`)
    await pauseAfter(startedMs)
  }
}

/** Repeats an attempt until it succeeds, and resolves to its result. At the timeout it rejects with the last error. */
export async function retry<Result>(attempt: () => Promise<Result>, timeoutMs = TIMEOUT_MS): Promise<Result> {
  const deadlineMs = performance.now() + timeoutMs
  for (;;) {
    const startedMs = performance.now()
    try {
      return await attempt()
    } catch (error) {
      if (performance.now() > deadlineMs) throw error
      await pauseAfter(startedMs)
    }
  }
}

/** An attempt may start a whole program. Without a pause to match, it would take a core from what it waits for. */
function pauseAfter(startedMs: number): Promise<void> {
  return sleep(Math.min(PAUSE_MS_MAX, Math.max(POLL_MS, 2 * (performance.now() - startedMs))))
}
