import { getPriority, setPriority } from 'node:os'
import { isLinux } from './platform.ts'

/**
 * Lets the calling thread give way to the shards on a machine without a spare core. Only on Linux does a nice value
 * belong to one thread.
 */
export function lowerThreadPriority(): void {
  if (!isLinux) return
  try {
    setPriority(Math.min(19, getPriority() + 10))
  } catch {
    // A system call filter may refuse this, and the thread does its work at any priority.
  }
}
