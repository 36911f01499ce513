// Limits the wait for work that cannot be called off. The work goes on, and its later result or failure is dropped.
import type { Clock } from './env.ts'
import { clearTimeout, setTimeout } from './timers.ts'

export interface WithinOptions<Late> {
  /** It is called only if the limit is reached, and gives the outcome. By default that is undefined. */
  readonly onOverdue?: () => Late | Promise<Late>
  /** Code that runs in simulations passes its clock. Without one, a timer of Node is used, and ends with the wait. */
  readonly clock?: Pick<Clock, 'sleep'>
  /** The timer of Node keeps the process alive, for a caller that must get an outcome. */
  readonly keepsAlive?: boolean
}

const OVERDUE = Symbol('overdue')

/** Settles as `work` does, or after `limitMs` as `onOverdue` does. */
export async function within<Result, Late = undefined>(
  limitMs: number,
  work: Result | Promise<Result>,
  { onOverdue, clock, keepsAlive = false }: WithinOptions<Late>,
): Promise<Result | Late> {
  const { promise, resolve, reject } = Promise.withResolvers<Result | typeof OVERDUE>()
  const onDue = () => resolve(OVERDUE)
  const timer = clock === undefined ? setTimeout(onDue, limitMs) : undefined
  if (!keepsAlive) timer?.unref()
  Promise.resolve(work).then(resolve, reject)
  clock?.sleep(limitMs).then(onDue, reject)
  try {
    const outcome = await promise
    return outcome === OVERDUE ? (onOverdue?.() as Late | Promise<Late>) : outcome
  } finally {
    clearTimeout(timer)
  }
}
