// Judges a machine's facts for running a broker. Pure.

/** A fact is null if it cannot be determined here. */
export interface Facts {
  /** The limit on file descriptors that Node raises itself to. */
  readonly descriptorsMax: number | null
  readonly memoryBytes: number
  readonly clockSource: string | null
  readonly isClockSynced: boolean | null
  readonly congestionControls: readonly string[] | null
  readonly swappiness: number | null
  readonly governor: string | null
  readonly isRingAllowed: boolean | null
  /** By core, the interrupts of devices since the boot. */
  readonly interrupts: readonly number[] | null
  readonly backlogMax: number | null
  readonly directories: readonly DirectoryFacts[]
}

export interface Mount {
  readonly point: string
  readonly type: string
  readonly options: readonly string[]
}

export interface DirectoryFacts {
  readonly path: string
  readonly fileSystem: string | null
  readonly mount: Mount | null
  /** The rate of large fsynced writes. */
  readonly bytesPerSecond: number | null
  readonly freeBytes: number
  readonly totalBytes: number
  /** The durations of 4 KiB writes with fsync, in order. It is empty if the directory is not writable. */
  readonly syncsMs: readonly number[]
  /** The reason why the directory is not writable. */
  readonly problem: string | null
}

export interface Finding {
  readonly name: string
  readonly found: string
  readonly state: 'good' | 'slow' | 'bad' | 'unknown' | 'advice'
  /** The consequence, if the state is not good. */
  readonly why?: string
  /** The command that fixes it. */
  readonly mend?: string
}

const DESCRIPTORS_MIN = 65_536
/** With fewer file descriptors, the broker soon has to drop connections. */
const DESCRIPTORS_NEEDED = 4096
const MEMORY_BYTES_MIN = 1 << 30
const SYNC_MS_MAX = 5
const FREE_RATIO_MIN = 0.1
const SWAPPINESS_MAX = 10
/** Reading any other clock source takes a system call, or an exit to the hypervisor. */
const FAST_CLOCKS = new Set(['tsc', 'kvm-clock', 'arch_sys_counter', 'hyperv_clocksource_tsc_page'])
const MEMORY_FILE_SYSTEMS = new Set(['tmpfs', 'ramfs'])
const REMOTE_FILE_SYSTEMS = new Set(['nfs', 'nfs4', 'cifs', 'smb3', 'fuse.sshfs', '9p', 'overlay'])

export function findingsOf(facts: Facts): Finding[] {
  return [
    descriptors(facts),
    memory(facts),
    clock(facts),
    clockSource(facts),
    congestion(facts),
    swapping(facts),
    governor(facts),
    ring(facts),
    ...facts.directories.flatMap((directory) => [storage(directory), space(directory), syncing(directory)]),
  ]
}

function descriptors({ descriptorsMax }: Facts): Finding {
  const name = 'descriptors'
  if (descriptorsMax === null) return unknown(name)
  const found = `up to ${descriptorsMax.toLocaleString('en')}`
  if (descriptorsMax >= DESCRIPTORS_MIN) return { name, found, state: 'good' }
  return {
    name,
    found,
    state: descriptorsMax < DESCRIPTORS_NEEDED ? 'bad' : 'slow',
    why: 'Each connection and each open segment takes one, so the limit caps the number of clients.',
    mend: 'ulimit -Hn 1048576    # as root; in a systemd unit: LimitNOFILE=1048576',
  }
}

function memory({ memoryBytes }: Facts): Finding {
  const found = sizeText(memoryBytes)
  if (memoryBytes >= MEMORY_BYTES_MIN) return { name: 'memory', found, state: 'good' }
  return {
    name: 'memory',
    found,
    state: 'slow',
    why: 'The page cache is small, so lagging consumers read from the disk.',
  }
}

function clock({ isClockSynced }: Facts): Finding {
  const name = 'time of day'
  if (isClockSynced === null) return unknown(name)
  if (isClockSynced) return { name, found: 'synchronized', state: 'good' }
  return {
    name,
    found: 'not synchronized',
    state: 'bad',
    why: 'Records get wrong timestamps, and retention deletes them too early or too late.',
    mend: 'timedatectl set-ntp true',
  }
}

function clockSource({ clockSource: source }: Facts): Finding {
  const name = 'clock source'
  if (source === null) return unknown(name)
  if (FAST_CLOCKS.has(source)) return { name, found: source, state: 'good' }
  return {
    name,
    found: source,
    state: 'slow',
    why: 'Each read of the clock takes about a microsecond.',
    mend: 'echo tsc > /sys/devices/system/clocksource/clocksource0/current_clocksource',
  }
}

function congestion({ congestionControls }: Facts): Finding {
  const name = 'congestion control'
  if (congestionControls === null) return unknown(name)
  const found = congestionControls.join(', ')
  // The broker selects one of these for loopback connections.
  if (congestionControls.includes('cubic') || congestionControls.includes('reno')) return { name, found, state: 'good' }
  return { name, found, state: 'slow', why: 'Clients on this machine cost twice the CPU.', mend: 'modprobe tcp_cubic' }
}

function swapping({ swappiness }: Facts): Finding {
  const name = 'swapping'
  if (swappiness === null) return unknown(name)
  const found = `swappiness ${swappiness}`
  if (swappiness <= SWAPPINESS_MAX) return { name, found, state: 'good' }
  return {
    name,
    found,
    state: 'slow',
    why: 'The kernel swaps the broker out to keep old files in the page cache.',
    mend: 'sysctl -w vm.swappiness=1',
  }
}

function governor({ governor: governor_ }: Facts): Finding {
  const name = 'CPU governor'
  if (governor_ === null) return { name, found: 'none', state: 'good' }
  if (governor_ === 'performance' || governor_ === 'schedutil') return { name, found: governor_, state: 'good' }
  return {
    name,
    found: governor_,
    state: 'slow',
    why: 'Idle cores are slow to wake up, which adds latency.',
    mend: 'cpupower frequency-set -g performance',
  }
}

function ring({ isRingAllowed }: Facts): Finding {
  const name = 'io_uring'
  if (isRingAllowed === null) return unknown(name)
  if (isRingAllowed) return { name, found: 'allowed', state: 'good' }
  return {
    name,
    found: 'disabled',
    state: 'slow',
    why: 'Small appends are fsynced on a helper thread instead.',
    mend: 'sysctl -w kernel.io_uring_disabled=0',
  }
}

function storage({ path, fileSystem }: DirectoryFacts): Finding {
  const name = `file system of ${path}`
  if (fileSystem === null) return unknown(name)
  if (MEMORY_FILE_SYSTEMS.has(fileSystem)) {
    return {
      name,
      found: fileSystem,
      state: 'bad',
      why: 'It is in memory: a reboot loses all records.',
    }
  }
  if (!REMOTE_FILE_SYSTEMS.has(fileSystem)) return { name, found: fileSystem, state: 'good' }
  return {
    name,
    found: fileSystem,
    state: 'bad',
    why: 'Its fsync may not make data durable. Use ext4 or XFS on a disk.',
  }
}

function space({ path, freeBytes, totalBytes }: DirectoryFacts): Finding {
  const found = `${sizeText(freeBytes)} of ${sizeText(totalBytes)} free`
  const isEnough = freeBytes >= totalBytes * FREE_RATIO_MIN
  if (isEnough) return { name: `space in ${path}`, found, state: 'good' }
  return { name: `space in ${path}`, found, state: 'bad', why: 'When the disk is full, produce requests are rejected.' }
}

function syncing({ path, syncsMs, problem }: DirectoryFacts): Finding {
  const name = `syncs in ${path}`
  if (problem !== null) return { name, found: problem, state: 'bad', why: 'The broker must be able to write there.' }
  const sorted = [...syncsMs].sort((a, b) => a - b)
  const at = (part: number) => sorted[Math.floor((sorted.length - 1) * part)]!
  const found = `${at(0.5).toFixed(2)} ms, at worst ${at(1).toFixed(2)} ms`
  if (at(0.5) <= SYNC_MS_MAX) return { name, found, state: 'good' }
  return {
    name,
    found,
    state: 'slow',
    why: 'Each acks=all response waits for an fsync. A disk with power-loss protection takes about 0.1 ms.',
  }
}

export function unknown(name: string): Finding {
  return { name, found: 'cannot be determined here', state: 'unknown' }
}

function sizeText(bytes: number): string {
  return bytes >= 1e9 ? `${(bytes / 1e9).toFixed(1)} GB` : `${Math.round(bytes / 1e6)} MB`
}
