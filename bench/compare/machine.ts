// The machine that a benchmark runs on: its description, its CPU time, its disk and its page cache.
import { execFileSync, spawnSync } from 'node:child_process'
import { closeSync, fdatasyncSync, ftruncateSync, openSync, readFileSync, readSync, rmSync, writeSync } from 'node:fs'
import { cpus, release, totalmem } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { cpuSeconds, kernelThreadsCpu, processes, sum } from './processes.ts'
import { median } from './statistics.ts'

const CHUNK_BYTES = 4 << 20
const FILL_STEP_BYTES = 256 << 20
/** Changes to these paths are noted with the commit. */
const MEASURED = ['.', ':!bench/results']
const root = fileURLToPath(new URL('../..', import.meta.url))
/** See "Page cache" in bench/README.md. */
export const IS_UNFILLED = process.env.MILLRACE_UNFILLED === '1'
/** `fillPageCache` continues at this position of its file, since earlier pages may still be cached. */
let filledTo = 0

export type Machine = ReturnType<typeof describeMachine>

export function describeMachine(directory: string) {
  const git = (...words: string[]) => spawnSync('git', words, { cwd: root, encoding: 'utf8' }).stdout.trim()
  const disk = spawnSync('findmnt', ['-nf', '-o', 'FSTYPE,OPTIONS', '-T', directory], { encoding: 'utf8' }).stdout
  return {
    cpu: `${cpus()[0]!.model}, ${cpus().length} cores`,
    memoryGb: Math.round(totalmem() / 1e9),
    kernel: `Linux ${release()}`,
    node: process.version,
    fileSystem: disk?.trim().replace(/\s+/, ' ') ?? 'unknown',
    congestionControl: readFileSync('/proc/sys/net/ipv4/tcp_congestion_control', 'latin1').trim(),
    ...(IS_UNFILLED && { pageCache: 'not filled' }),
    commit:
      git('rev-parse', '--short', 'HEAD') +
      (git('status', '--porcelain', '--', ...MEASURED) === '' ? '' : ' and changes'),
    date: new Date().toISOString().slice(0, 16),
  }
}

/** Whether the broker's sources are as they were in `commit`. */
export function hasSourcesOf(commit: string): boolean {
  return spawnSync('git', ['diff', '--quiet', commit, '--', 'src', 'native'], { cwd: root }).status === 0
}

/** CPU seconds, and the wall-clock `seconds` in which they were used. */
export interface Cpu {
  /** The sum of `process` and `kernel`, which is the figure to compare. */
  charged: number
  process: number
  /** Kernel threads do write-back and the file system's journal, whoever caused them. */
  kernel: number
  /** All processes but the server, the driver and its finished clients. This includes the other side's idle broker. */
  others: number
  seconds: number
}

/**
 * Starts to charge CPU time. The returned function ends that once all writes are on the disk, so write-back is
 * included.
 *
 * It sums the scheduler's figures for each process. /proc/stat is sampled by ticks, and so misses threads that run for
 * microseconds. Interrupts on an idle core are not charged.
 */
export function charge(pids: readonly number[], directory: string, secondsOf = cpuSeconds): () => Cpu {
  const read = () => {
    const server = secondsOf(pids)
    const all = processes()
    const others = all.filter(
      ({ pid, isKernelThread }) => !isKernelThread && pid !== process.pid && !pids.includes(pid),
    )
    return {
      server,
      kernel: kernelThreadsCpu(all),
      others: sum(others, (each) => each.cpuSeconds + each.exitedChildrenCpuSeconds),
    }
  }
  const before = read()
  const startedAt = performance.now()
  return () => {
    syncFileSystem(directory)
    const after = read()
    const seconds = (performance.now() - startedAt) / 1000
    const server = after.server - before.server
    const kernel = after.kernel - before.kernel
    return { charged: server + kernel, process: server, kernel, others: after.others - before.others, seconds }
  }
}

/**
 * Returns the median microseconds of a 4 KiB write and fdatasync in a prewritten file. It drifts, so each sample has a
 * probe.
 */
export function probeSync(directory: string, count: number): number {
  const path = join(directory, 'probe')
  const file = openSync(path, 'w')
  const block = Buffer.alloc(4096, 1)
  for (let index = 0; index < count; index++) writeSync(file, block)
  fdatasyncSync(file)
  const times = []
  for (let index = 0; index < count; index++) {
    const start = performance.now()
    writeSync(file, block, 0, block.length, index * block.length)
    fdatasyncSync(file)
    times.push((performance.now() - start) * 1000)
  }
  closeSync(file)
  rmSync(path)
  return median(times)
}

/**
 * Returns a function that gives the share of steal time from now on, 0 to 1. It is sampled by ticks, and 0 on bare
 * metal.
 */
export function watchHost(): () => number {
  const before = cpuTicks()
  return () => {
    const after = cpuTicks()
    return after.wanted === before.wanted ? 0 : (after.stolen - before.stolen) / (after.wanted - before.wanted)
  }
}

/** Returns the ticks of all CPUs since boot: see proc_stat(5). */
function cpuTicks() {
  const line = readFileSync('/proc/stat', 'latin1').split('\n', 1)[0]!
  const [, user, nice, system, , , interrupts, softInterrupts, stolen] = line.split(/ +/)
  return { stolen: Number(stolen), wanted: sum([user, nice, system, interrupts, softInterrupts, stolen], Number) }
}

/**
 * Fills free memory with page cache, as on a machine that has served for a while. A virtual machine may return free
 * memory to its host, and touching such a page costs many times more than reusing a cached one.
 */
export function fillPageCache(directory: string): void {
  if (IS_UNFILLED) return
  const path = join(directory, 'memory')
  const bytes = 2 * totalmem()
  const file = openSync(path, 'a+')
  ftruncateSync(file, bytes)
  const chunk = Buffer.allocUnsafe(CHUNK_BYTES)
  for (let before = 0, cached = pageCacheBytes(); cached > before + FILL_STEP_BYTES / 2;) {
    for (let read = 0; read < FILL_STEP_BYTES; read += chunk.length) {
      readSync(file, chunk, 0, chunk.length, filledTo)
      filledTo = (filledTo + chunk.length) % bytes
    }
    before = cached
    cached = pageCacheBytes()
  }
  closeSync(file)
}

function pageCacheBytes() {
  return Number(/^Cached: +(\d+)/m.exec(readFileSync('/proc/meminfo', 'utf8'))![1]) * 1024
}

export function syncFileSystem(directory: string): void {
  execFileSync('sync', ['-f', directory])
}
