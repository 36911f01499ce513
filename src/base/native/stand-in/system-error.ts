// The stand-in's errors, in the shape that the add-on throws.

import { errnoOf } from '../../lib/errno.ts'

export interface SystemError extends Error {
  code: string
  /** Positive. */
  errno: number
  syscall: string
}

export function systemError(syscall: string, code: string): SystemError {
  const errno = errnoOf(code)
  return Object.assign(new Error(`${syscall}: ${code}`), { code, errno, syscall })
}

/** It is positive, because 0 would mean that nothing has failed. Deno's errors of files have only a `code`. */
export function errnoOfFailure({ errno, code = 'EIO' }: Pick<NodeJS.ErrnoException, 'errno' | 'code'>): number {
  return errno ? Math.abs(errno) : errnoOf(code)
}
