// Reads from Linux how long a thread of this process has run on a core, and waited for one.
import { readFileSync, readlinkSync } from 'node:fs'

/** Returns the calling thread's id in the kernel, or null if it is unknown. */
export function kernelThreadId(): number | null {
  try {
    return Number(readlinkSync('/proc/thread-self').split('/').at(-1))
  } catch {
    return null
  }
}

/** Both times count from the thread's start. */
export interface ThreadTime {
  readonly ranMs: number
  /** The time in which the thread was runnable while others had the cores. */
  readonly waitedMs: number
}

/** Returns null if the thread has ended, or the kernel does not say. */
export function threadTimeOf(threadId: number): ThreadTime | null {
  try {
    const [ran, waited] = readFileSync(`/proc/self/task/${threadId}/schedstat`, 'latin1').split(' ')
    return { ranMs: Number(ran) / 1e6, waitedMs: Number(waited) / 1e6 }
  } catch {
    return null
  }
}
