// Collects facts about the machine that a broker is to run on.
import { execFileSync } from 'node:child_process'
import { closeSync, existsSync, fdatasyncSync, openSync, readFileSync, rmSync, statfsSync, writeSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Machine } from '../../lib/machine.ts'
import type { DirectoryFacts, Facts } from './findings.ts'

const SYNCS = 50
const SYNCED_BYTES = 4096
/** A slow disk is recognized without waiting for all fsyncs. */
const SYNCING_MS_MAX = 2000

export function factsOf(machine: Machine, directories: readonly string[]): Facts {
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
    isRingAllowed: ring === null ? null : ring === '0',
    directories: directories.map(directoryFacts),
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
function directoryFacts(path: string): DirectoryFacts {
  let there = path
  while (!existsSync(there)) there = dirname(there)
  const { bavail, blocks, bsize } = statfsSync(there)
  return {
    path,
    fileSystem: fileSystemOf(there),
    freeBytes: bavail * bsize,
    totalBytes: blocks * bsize,
    ...syncsIn(there),
  }
}

function fileSystemOf(path: string): string | null {
  let best: { point: string; type: string } | null = null
  for (const line of (textOf('/proc/self/mounts') ?? '').split('\n')) {
    const [, escaped = '', type = ''] = line.split(' ')
    const point = escaped.replace(/\\(\d{3})/g, (_, code: string) => String.fromCharCode(Number.parseInt(code, 8)))
    const isAbove = path === point || path.startsWith(point.endsWith('/') ? point : `${point}/`)
    if (isAbove && point.length >= (best?.point.length ?? 0)) best = { point, type }
  }
  return best?.type ?? null
}

function syncsIn(directory: string): Pick<DirectoryFacts, 'syncsMs' | 'problem'> {
  const file = join(directory, `.millrace-doctor-${process.pid}`)
  try {
    const descriptor = openSync(file, 'wx')
    try {
      return { syncsMs: timedSyncs(descriptor), problem: null }
    } finally {
      closeSync(descriptor)
      rmSync(file)
    }
  } catch (error) {
    return { syncsMs: [], problem: (error as Error).message }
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
