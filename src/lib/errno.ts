// Errors of the system: as numbers for the add-on and for shared memory, and as the names that Node's own errors have.
import { constants } from 'node:os'
import { getSystemErrorName } from 'node:util'

/** EIO, ENOSPC … */
export function errnoName(errno: number): string {
  return getSystemErrorName(-errno)
}

/** The number of an errno's name. An unknown name counts as EIO. */
export function errnoOf(name: string): number {
  const errnos: Readonly<Record<string, number>> = constants.errno
  return errnos[name] ?? constants.errno.EIO
}
