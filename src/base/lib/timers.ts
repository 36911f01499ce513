// Keeps Node's timers as they were when this module was loaded. A test may install fake timers while a broker or an
// engine runs in its process.
export const { clearImmediate, clearInterval, clearTimeout, setImmediate, setInterval } = globalThis
export const { nextTick } = process
const startTimer = globalThis.setTimeout

/** The time until a deadline is negative once it has passed. Node 26 prints a warning for such a delay. */
export function setTimeout(onDue: (nothing?: undefined) => void, ms: number): NodeJS.Timeout {
  return startTimer(onDue, Math.max(0, ms))
}

/** A timer with a longer delay fires at once. */
export const TIMER_MS_MAX = 2 ** 31 - 1

/** Resolves in the next turn of the event loop, after pending I/O. */
export function nextTurn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve))
}
