// Converts errnos between numbers, for the add-on and shared memory, and the names that Node's errors have.
import { constants } from 'node:os'
import { getSystemErrorName } from 'node:util'

/** Returns EIO, ENOSPC and so on. */
export function errnoName(errno: number): string {
  return getSystemErrorName(-errno)
}

/** The number of an errno's name. An unknown name counts as EIO. */
export function errnoOf(name: string): number {
  const errnos: Readonly<Record<string, number>> = constants.errno
  return errnos[name] ?? constants.errno.EIO
}
