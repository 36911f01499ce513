// Reads what the kernel counts for processes, from /proc. A function that takes several pids returns their sum.
import { existsSync, readdirSync, readFileSync, readlinkSync } from 'node:fs'

const TICKS_PER_SECOND = 100
const KTHREADD = 2

type Pids = readonly number[]

const read = (pid: number, file: string) => readFileSync(`/proc/${pid}/${file}`, 'latin1')
const status = (pid: number, name: string) =>
  Number(new RegExp(`^${name}:\\s+(\\d+)`, 'm').exec(read(pid, 'status'))?.[1])

export function sum<Item>(items: readonly Item[], valueFor: (item: Item) => number): number {
  return items.reduce((total, item) => total + valueFor(item), 0)
}

/** User and system time in clock ticks of 10 ms, including threads that have exited. */
export const cpuSeconds = (pids: Pids) => sum(pids, (pid) => statOf(pid).cpuSeconds)
/** The same in nanosecond resolution, for a light load. Threads that have exited are missing. */
export const preciseCpuSeconds = (pids: Pids) => sum([...threadTimes(pids).values()], ({ seconds }) => seconds)
export const residentMb = (pids: Pids) => sum(pids, (pid) => status(pid, 'VmRSS') * 1024) / 1e6
export const descriptors = (pids: Pids) => sum(pids, (pid) => readdirSync(`/proc/${pid}/fd`).length)
export const threads = (pids: Pids) => sum(pids, (pid) => status(pid, 'Threads'))
/** By default, `vm.max_map_count` allows a process 65,530 of these. */
export const memoryMaps = (pids: Pids) => sum(pids, (pid) => read(pid, 'maps').split('\n').length - 1)

/** Returns the name and the CPU time of each thread, by its id. */
export function threadTimes(pids: Pids): Map<string, { name: string; seconds: number }> {
  const timeOf = (pid: number, id: string) => {
    try {
      const seconds = Number.parseInt(read(pid, `task/${id}/schedstat`), 10) / 1e9
      return [[id, { name: read(pid, `task/${id}/comm`).trim(), seconds }] as const]
    } catch {
      // The thread has just exited.
      return []
    }
  }
  return new Map(pids.flatMap((pid) => readdirSync(`/proc/${pid}/task`).flatMap((id) => timeOf(pid, id))))
}

/** The last reading of each kernel thread, and the sum for those that have exited since. */
let threadSeconds = new Map<number, number>()
let exitedSeconds = 0

/**
 * Returns the CPU seconds of all kernel threads, which do write-back. The sum never falls, although workers come and
 * go.
 */
export function kernelThreadsCpu(all: ReturnType<typeof processes>): number {
  const now = new Map(all.filter((each) => each.isKernelThread).map((each) => [each.pid, each.cpuSeconds]))
  for (const [pid, seconds] of threadSeconds) if ((now.get(pid) ?? -1) < seconds) exitedSeconds += seconds
  threadSeconds = now
  return exitedSeconds + sum([...now.values()], Number)
}

export function processes() {
  return readdirSync('/proc').flatMap((entry) => {
    try {
      return /^\d+$/.test(entry) ? [statOf(Number(entry))] : []
    } catch {
      // The process has just exited.
      return []
    }
  })
}

function statOf(pid: number) {
  const stat = read(pid, 'stat')
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  const seconds = (index: number) => (Number(fields[index]) + Number(fields[index + 1])) / TICKS_PER_SECOND
  const isKernelThread = pid === KTHREADD || Number(fields[1]) === KTHREADD
  // A kernel thread may run for less than a tick in a short load. It is alone in its process, so schedstat has it all.
  const cpuSeconds = isKernelThread ? Number.parseInt(read(pid, 'schedstat'), 10) / 1e9 : seconds(11)
  return { pid, isKernelThread, cpuSeconds, exitedChildrenCpuSeconds: seconds(13) }
}

/** Whether a process still has a removed segment open, as millrace does while it frees the space in steps. */
export function holdsRemovedSegment(pid: number): boolean {
  if (!existsSync(`/proc/${pid}/fd`)) return false
  return readdirSync(`/proc/${pid}/fd`).some((name) => {
    try {
      return readlinkSync(`/proc/${pid}/fd/${name}`).endsWith('.log (deleted)')
    } catch {
      // The file was closed meanwhile.
      return false
    }
  })
}
