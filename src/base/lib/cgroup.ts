// Reads the cgroup limits of this process, by which containers and services are confined.
//
// A cgroup may use only what all cgroups above it allow, so the smallest limit on the way up counts. Version 1 has a
// hierarchy for each controller, and version 2 has one for all. A machine may have both.
import { readFileSync } from 'node:fs'

export interface CgroupLimits {
  /** The CPU quota in cores, perhaps a fraction; Infinity for no limit. */
  readonly cpus: number
  readonly memoryBytes: number
  /** How many more threads and processes may start. */
  readonly tasksLeft: number
}

/** A mounted cgroup hierarchy, as far as this process can see it. */
interface Mount {
  readonly point: string
  /** The cgroup at the root of the mount. */
  readonly root: string
  readonly isUnified: boolean
  /** The mount options, which name the controllers in version 1. */
  readonly options: readonly string[]
}

/** `read` returns the text of a file, or null if it can't be read. */
export function cgroupLimits(read: (path: string) => string | null = readText): CgroupLimits {
  const mounts = (read('/proc/self/mountinfo') ?? '').split('\n').flatMap(cgroupMount)
  const groups = (read('/proc/self/cgroup') ?? '').split('\n').flatMap((line) => {
    const [, controllers, path] = /^\d+:([^:]*):(.+)$/.exec(line) ?? []
    const [controller] = controllers?.split(',') ?? []
    const mount = mounts.find(({ isUnified, options }) =>
      isUnified ? controller === '' : options.includes(controller!),
    )
    return path === undefined || mount === undefined ? [] : withParents(mount, path)
  })
  const numbers = (file: string) => groups.map((group) => numberIn(read(`${group}/${file}`)))
  const periods = numbers('cpu.cfs_period_us')
  const taskCounts = numbers('pids.current').map((count) => (count === NONE ? 0 : count))
  return {
    cpus: Math.min(
      ...groups.map((group) => quotaIn(read(`${group}/cpu.max`))),
      ...numbers('cpu.cfs_quota_us').map((quota, group) => (quota === NONE ? NONE : quota / periods[group]!)),
    ),
    // Beyond `high` the kernel does not kill the process, but throttles it.
    memoryBytes: Math.min(...['memory.max', 'memory.high', 'memory.limit_in_bytes'].flatMap(numbers)),
    tasksLeft: Math.min(...numbers('pids.max').map((limit, group) => limit - taskCounts[group]!)),
  }
}

const NONE = Number.POSITIVE_INFINITY

/** The files say `max` or -1 for no limit. */
function numberIn(text: string | null): number {
  return /^\d+\s*$/.test(text ?? '') ? Number(text) : NONE
}

/** Version 2 has both numbers in one file. */
function quotaIn(text: string | null): number {
  const [, quota, period] = /^(\d+) (\d+)/.exec(text ?? '') ?? []
  return quota === undefined ? NONE : Number(quota) / Number(period)
}

function cgroupMount(line: string): Mount[] {
  const [before, after] = line.split(' - ')
  const [, , , root, point] = before!.split(' ')
  const [type, , options = ''] = after?.split(' ') ?? []
  if (type !== 'cgroup' && type !== 'cgroup2') return []
  return [{ root: root!, point: point!, isUnified: type === 'cgroup2', options: options.split(',') }]
}

/**
 * Returns the directories of the cgroup and of all its parents. For a cgroup outside the mount, only the mount's root
 * is visible.
 */
function withParents({ root, point }: Mount, path: string): string[] {
  const names = path.split('/').filter(Boolean)
  const rootNames = root.split('/').filter(Boolean)
  const isInside = !names.includes('..') && rootNames.every((name, depth) => names[depth] === name)
  const below = isInside ? names.slice(rootNames.length) : []
  return Array.from({ length: below.length + 1 }, (_, depth) => [point, ...below.slice(0, depth)].join('/'))
}

export function readText(path: string): string | null {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return null
  }
}
