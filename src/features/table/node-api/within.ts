// Limits the wait for work that cannot be called off.
import { clearTimeout, setTimeout } from '../../../base/lib/timers.ts'

/** Resolves to null after `ms`. The work goes on, and its later failure is dropped. */
export function withinMs<Result>(work: Promise<Result>, ms: number): Promise<Result | null> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => resolve(null), ms)
    work.then(resolve, reject).finally(() => clearTimeout(timer))
  })
}
