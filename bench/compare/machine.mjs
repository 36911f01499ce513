// The machine that a benchmark runs on: what it is, what its CPUs did, what its disk does today, and what its page cache
// holds when a run begins.
import { execFileSync, spawnSync } from 'node:child_process'
import { closeSync, fdatasyncSync, ftruncateSync, openSync, readFileSync, readSync, rmSync, writeSync } from 'node:fs'
import { cpus, release, totalmem } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { buildLoad } from '../../scripts/build-load.mjs'
import { isKernelThread, kernelThreadsCpu, processes } from '../load/broker.mjs'
import { median } from './statistics.mjs'

const CHUNK_BYTES = 4 << 20
const FILL_STEP_BYTES = 256 << 20
/** What results are of; they themselves are written beside it. */
const MEASURED = ['.', ':!bench/results', ':!bench/RESULTS.md']
const root = fileURLToPath(new URL('../..', import.meta.url))
/** Where `fillPageCache` goes on in its file: what lies before may still be in memory. */
let filledTo = 0

export function describeMachine(directory) {
  const git = (...words) => spawnSync('git', words, { cwd: root, encoding: 'utf8' }).stdout.trim()
  const disk = spawnSync('findmnt', ['-n', '-o', 'FSTYPE,OPTIONS', '-T', directory], { encoding: 'utf8' }).stdout
  return {
    cpu: `${cpus()[0].model}, ${cpus().length} cores`,
    memoryGb: Math.round(totalmem() / 1e9),
    kernel: `Linux ${release()}`,
    node: process.version,
    fileSystem: disk?.trim().replace(/\s+/, ' ') ?? 'unknown',
    congestionControl: readFileSync('/proc/sys/net/ipv4/tcp_congestion_control', 'latin1').trim(),
    commit:
      git('rev-parse', '--short', 'HEAD') +
      (git('status', '--porcelain', '--', ...MEASURED) === '' ? '' : ' and changes'),
    date: new Date().toISOString().slice(0, 16),
  }
}

/** Whether the broker's sources are as they were in `commit`. */
export function isOfSameSources(commit) {
  return spawnSync('git', ['diff', '--quiet', commit, '--', 'src', 'native'], { cwd: root }).status === 0
}

/**
 * Charges CPU from now on. `end` is called when the load has ended; it returns when all that was written is on the disk, so
 * that the write-back is in every bill, and gives CPU seconds:
 *   charged  `process` and `kernel`: the figure to go by
 *   process  of the server's processes
 *   kernel   of the kernel's threads: write-back and the file system's journal, whoever caused them
 *   others   of all processes but these and the clients, the broker that is not asked among them: it should be next to
 *            nothing, or it spoils the figure
 *
 * All from what the scheduler counts of each process. The machine's totals (/proc/stat) are sampled by ticks: of threads
 * that run for microseconds and sleep again they were seen to tell less than the clients alone had used. What is not in the
 * bill: interrupts that come while nobody runs.
 */
export function charge(server, directory) {
  const readings = () => ({ process: server.cpuSeconds(), ...kernelAndOthersCpu(server.pids) })
  const before = readings()
  const startedAt = performance.now()
  return {
    end() {
      syncFileSystem(directory)
      const after = readings()
      const used = (key) => after[key] - before[key]
      const seconds = (performance.now() - startedAt) / 1000
      const [ofProcess, kernel, others] = [used('process'), used('kernel'), used('others')]
      return { charged: ofProcess + kernel, process: ofProcess, kernel, others, seconds }
    },
  }
}

/** Median microseconds of a 4 KiB write and fdatasync in a prewritten file. It drifts: it is asked before every run. */
export function probeSync(directory, count) {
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

/** What the disk takes from a bare loop that writes every byte twice: see load/write_twice.cc. */
export function writtenTwiceMbASecond(directory, ms) {
  const { bytes, seconds } = JSON.parse(
    execFileSync(buildLoad().writeTwice, [directory, `${ms}`], { encoding: 'utf8' }),
  )
  syncFileSystem(directory)
  return bytes / 1e6 / seconds
}

/**
 * Of the CPU time that is wanted here from now on, the share that the machine's host gives to others: `end` tells it, 0 to 1.
 * About: what was used is sampled by ticks. Of a machine of its own it is 0.
 */
export function watchHost() {
  const before = cpuTicks()
  return {
    end() {
      const after = cpuTicks()
      const wanted = after.wanted - before.wanted
      return wanted === 0 ? 0 : (after.stolen - before.stolen) / wanted
    },
  }
}

/** Since the start, of all CPUs: see proc_stat(5). */
function cpuTicks() {
  const line = readFileSync('/proc/stat', 'latin1').split('\n', 1)[0]
  const [user, nice, system, , , interrupts, softInterrupts, stolen] = line.split(/ +/).slice(1).map(Number)
  return { stolen, wanted: user + nice + system + interrupts + softInterrupts + stolen }
}

/**
 * Fills the memory that nothing uses with page cache, as on a machine that has served for a while: what is written then takes
 * the place of old pages. A virtual machine may give free memory back to its host, which costs both for a while; and a page that
 * the host has to find anew costs ten times one that was in use. So nothing big may be free when a sample starts.
 */
export function fillPageCache(directory) {
  const path = join(directory, 'memory')
  const bytes = 2 * totalmem()
  const file = openSync(path, 'a+')
  ftruncateSync(file, bytes)
  const chunk = Buffer.allocUnsafe(CHUNK_BYTES)
  for (let before = 0, cached = pageCacheBytes(); cached > before + FILL_STEP_BYTES / 2; ) {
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
  return Number(/^Cached: +(\d+)/m.exec(readFileSync('/proc/meminfo', 'utf8'))[1]) * 1024
}

export function syncFileSystem(directory) {
  execFileSync('sync', ['-f', directory])
}

/** Seconds so far: of the kernel's threads; and of all other processes but these and this one, with what it has started and ended. */
function kernelAndOthersCpu(pids) {
  const all = [...processes()]
  let others = 0
  for (const { pid, parent, cpuSeconds, endedChildrenCpuSeconds } of all) {
    const isOther = !isKernelThread(pid, parent) && pid !== process.pid && !pids.includes(pid)
    if (isOther) others += cpuSeconds + endedChildrenCpuSeconds
  }
  return { kernel: kernelThreadsCpu(all), others }
}
