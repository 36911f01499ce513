// The time limit of a program's code. Code that hangs cannot be ended, so nobody waits for it, and its end is ignored.
import { HandlerTimeoutError } from '../log/errors.ts'

export function timeoutError(subject: string, limitMs: number): Error {
  return new HandlerTimeoutError(`${subject} has run for over ${limitMs} ms`)
}
