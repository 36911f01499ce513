// Reads how many threads this process may have.
import { readFileSync } from 'node:fs'

/** `tasksLeft` is what the cgroups still allow. Returns Infinity if nothing is limited, or the system does not say. */
export function threadLimit(tasksLeft: number, read = (path: string) => readFileSync(path, 'utf8')): number {
  try {
    const status = read('/proc/self/status')
    const ownCount = Number(/^Threads:\s*(\d+)/m.exec(status)![1])
    const ofUser = Number(/^Max processes\s+(\d+)/m.exec(read('/proc/self/limits'))?.[1] ?? Number.POSITIVE_INFINITY)
    // The kernel does not hold root to its limit.
    const isRoot = /^Uid:\s*0\s/m.test(status)
    return Math.min(ownCount + tasksLeft, isRoot ? Number.POSITIVE_INFINITY : ofUser)
  } catch {
    return Number.POSITIVE_INFINITY
  }
}
