// Keeps Node's timers as they were when this module was loaded. A test may install fake timers while a broker or an
// engine runs in its process.
export const { clearImmediate, clearInterval, clearTimeout, setImmediate, setInterval, setTimeout } = globalThis
export const { nextTick } = process

/** A timer with a longer delay fires at once. */
export const TIMER_MS_MAX = 2 ** 31 - 1

/** Resolves in the next turn of the event loop, after pending I/O. */
export function nextTurn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve))
}
