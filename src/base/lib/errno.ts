// Converts errnos between numbers, for the add-on and shared memory, and the names that Node's errors have.
//
// The numbers are libuv's, without the sign. On Windows they differ from those of the C library.
import { constants } from 'node:os'
import { getSystemErrorMap, getSystemErrorName } from 'node:util'
import { isWindows } from './platform.ts'

const ERRNOS: Readonly<Record<string, number>> = isWindows
  ? Object.fromEntries([...getSystemErrorMap()].map(([errno, [name]]) => [name, -errno]))
  : constants.errno

/** Returns EIO, ENOSPC and so on. */
export function errnoName(errno: number): string {
  // libuv has no name for some, among them EDQUOT.
  const name = getSystemErrorMap().get(-errno)?.[0] ?? Object.keys(ERRNOS).find((each) => ERRNOS[each] === errno)
  return name ?? getSystemErrorName(-errno)
}

/** The number of an errno's name. An unknown name counts as EIO. */
export function errnoOf(name: string): number {
  return ERRNOS[name] ?? ERRNOS.EIO!
}
