// The time limit of a program's code. Code that hangs cannot be ended, so nobody waits for it, and its end is ignored.
import { clearTimeout, setTimeout } from '../../base/lib/timers.ts'
import { HandlerTimeoutError } from '../log/errors.ts'

export function timeoutError(subject: string, limitMs: number): Error {
  return new HandlerTimeoutError(`${subject} has run for over ${limitMs} ms`)
}

/** Settles as `running` does, or after the limit as `onOverdue` does. */
export function withinTime<Result>(
  limitMs: number,
  running: Result | Promise<Result>,
  onOverdue: () => Result | Promise<Result>,
): Promise<Result> {
  let timer: NodeJS.Timeout | undefined
  return new Promise<Result>((resolve, reject) => {
    timer = setTimeout(() => resolve(onOverdue()), limitMs).unref()
    Promise.resolve(running).then(resolve, reject)
  }).finally(() => clearTimeout(timer))
}
