// Lists the CPUs that this process may use, by the system's numbers. In a container they need not begin with 0.
import { readFileSync } from 'node:fs'

/** Returns the CPU for a shard. The CPUs are assigned round-robin. */
export function cpuOf(shard: number, status = readFileSync('/proc/self/status', 'utf8')): number {
  const ranges = /^Cpus_allowed_list:\s*(\S+)/m.exec(status)?.[1]?.split(',') ?? []
  const cpus = ranges.flatMap((range) => {
    const [first, last = first] = range.split('-').map(Number)
    return Array.from({ length: last! - first! + 1 }, (_, i) => first! + i)
  })
  return cpus[shard % cpus.length] ?? shard
}
