// Collects facts about the machine that a broker is to run on.
import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import {
  closeSync,
  existsSync,
  fdatasyncSync,
  openSync,
  readFileSync,
  realpathSync,
  rmSync,
  statfsSync,
  writeSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { spaceIn } from '../../../base/lib/file-system-space.ts'
import type { Machine } from '../../../base/lib/machine.ts'
import type { DirectoryFacts, Facts, Mount } from './findings.ts'
import { interruptsIn } from './host-findings.ts'

const SYNCS = 50
const SYNCED_BYTES = 4096
/** A slow disk is recognized without waiting for all fsyncs. */
const SYNCING_MS_MAX = 2000
const CHUNK_BYTES = 4 << 20
const WRITTEN_BYTES_MAX = 512 << 20
const WRITING_MS_MAX = 2000

/** With `measures` it writes to each directory as fast as it can, for a moment. */
export function factsOf(machine: Machine, directories: readonly string[], measures: boolean): Facts {
  const controls = textOf('/proc/sys/net/ipv4/tcp_available_congestion_control')
  const swappiness = textOf('/proc/sys/vm/swappiness')
  const ring = textOf('/proc/sys/kernel/io_uring_disabled')
  return {
    descriptorsMax: machine.descriptors ?? null,
    memoryBytes: machine.memoryBytes ?? Number.POSITIVE_INFINITY,
    clockSource: textOf('/sys/devices/system/clocksource/clocksource0/current_clocksource'),
    isClockSynced: isClockSynced(),
    congestionControls: controls?.split(' ') ?? null,
    swappiness: swappiness === null ? null : Number(swappiness),
    governor: textOf('/sys/devices/system/cpu/cpu0/cpufreq/scaling_governor'),
    interrupts: interruptsIn(textOf('/proc/interrupts')),
    backlogMax: Number(textOf('/proc/sys/net/core/somaxconn')) || null,
    isRingAllowed: ring === null ? null : ring === '0',
    directories: directories.map((path) => directoryFacts(path, measures)),
  }
}

function textOf(file: string): string | null {
  try {
    return readFileSync(file, 'utf8').trim()
  } catch {
    return null
  }
}

/** Returns null without systemd. */
function isClockSynced(): boolean | null {
  try {
    const output = execFileSync('timedatectl', ['show', '--property=NTPSynchronized', '--value'], {
      encoding: 'utf8',
      timeout: 2000,
      stdio: ['ignore', 'pipe', 'ignore'],
    })
    return output.trim() === '' ? null : output.trim() === 'yes'
  } catch {
    return null
  }
}

/** A directory that does not exist yet is judged by its nearest existing parent. */
function directoryFacts(path: string, measures: boolean): DirectoryFacts {
  let there = path
  while (!existsSync(there)) there = dirname(there)
  const mount = mountOf(realpathSync(there))
  const { freeBytes, totalBytes } = spaceIn(statfsSync(there), there)
  return {
    path,
    fileSystem: mount?.type ?? null,
    mount,
    freeBytes,
    totalBytes,
    ...syncsIn(there, measures && freeBytes > 8 * WRITTEN_BYTES_MAX),
  }
}

function mountOf(path: string): Mount | null {
  let best: Mount | null = null
  for (const line of (textOf('/proc/self/mounts') ?? '').split('\n')) {
    const [, escaped = '', type = '', options = ''] = line.split(' ')
    const point = escaped.replace(/\\(\d{3})/g, (_, code: string) => String.fromCharCode(Number.parseInt(code, 8)))
    const isAbove = path === point || path.startsWith(point.endsWith('/') ? point : `${point}/`)
    if (isAbove && point.length >= (best?.point.length ?? 0)) best = { point, type, options: options.split(',') }
  }
  return best
}

function syncsIn(directory: string, measures: boolean): Pick<DirectoryFacts, 'syncsMs' | 'bytesPerSecond' | 'problem'> {
  const file = join(directory, `.millrace-doctor-${process.pid}`)
  try {
    const descriptor = openSync(file, 'wx')
    try {
      // Without a name, the file's space returns however this process ends.
      rmSync(file)
      return { syncsMs: timedSyncs(descriptor), bytesPerSecond: measures ? writeRate(descriptor) : null, problem: null }
    } finally {
      closeSync(descriptor)
    }
  } catch (error) {
    return { syncsMs: [], bytesPerSecond: null, problem: (error as Error).message }
  }
}

function timedSyncs(descriptor: number): number[] {
  const bytes = Buffer.alloc(SYNCED_BYTES)
  const startMs = performance.now()
  const syncsMs: number[] = []
  while (syncsMs.length < SYNCS && performance.now() < startMs + SYNCING_MS_MAX) {
    const beganMs = performance.now()
    writeSync(descriptor, bytes)
    fdatasyncSync(descriptor)
    syncsMs.push(performance.now() - beganMs)
  }
  return syncsMs
}

/** The bytes are random, so that no layer can compress them. */
function writeRate(descriptor: number): number {
  const chunk = randomBytes(CHUNK_BYTES)
  const startMs = performance.now()
  let bytes = 0
  while (bytes < WRITTEN_BYTES_MAX && performance.now() < startMs + WRITING_MS_MAX) {
    bytes += writeSync(descriptor, chunk)
    fdatasyncSync(descriptor)
  }
  return (bytes * 1000) / (performance.now() - startMs)
}
