// Lists the CPUs that this process may use, by the system's numbers. In a container they need not begin with 0.
import { readText } from './cgroup.ts'

/**
 * Returns the CPU for a shard. The CPUs are assigned round-robin, one of each physical core first, because two shards
 * on one core share its caches and its execution units.
 */
export function cpuOf(shard: number, read: (path: string) => string | null = readText): number {
  const allowed = cpusIn(/^Cpus_allowed_list:\s*(\S+)/m.exec(read('/proc/self/status') ?? '')?.[1])
  const rankInCore = (cpu: number) => {
    const siblings = cpusIn(read(`/sys/devices/system/cpu/cpu${cpu}/topology/thread_siblings_list`))
    return siblings.filter((sibling) => sibling < cpu && allowed.includes(sibling)).length
  }
  const ranked = allowed.map((cpu) => ({ cpu, rank: rankInCore(cpu) })).sort((a, b) => a.rank - b.rank)
  return ranked[shard % ranked.length]?.cpu ?? shard
}

/** Reads a list such as `0-3,8`. */
function cpusIn(list: string | null | undefined): number[] {
  return (list?.trim().split(',') ?? []).flatMap((range) => {
    const [first, last = first] = range.split('-').map(Number)
    return Array.from({ length: last! - first! + 1 }, (_, i) => first! + i)
  })
}
