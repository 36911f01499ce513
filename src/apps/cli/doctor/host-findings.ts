// Judges interrupts, the listen queue and mount options, and says what a measured disk can carry. Pure.
import { type DirectoryFacts, type Facts, type Finding, unknown } from './findings.ts'

const BACKLOG_MIN = 4096
/**
 * One core is a bottleneck if it takes this share of the interrupts, on a machine with at least this many cores and
 * interrupts.
 */
const INTERRUPT_SHARE_MAX = 0.8
const CORES_MIN = 4
const INTERRUPTS_MIN = 1e6
/**
 * The disk gets this many bytes for a byte of records, in busy partitions and in many small ones: see
 * docs/performance.md.
 */
const BUSY_WRITES = 1.15
const SMALL_WRITES = 2.2

/** Each has its opposite, and its harm. */
const MOUNT_OPTIONS: readonly (readonly [option: string, better: string, state: Finding['state'], why: string])[] = [
  [
    'nobarrier',
    'barrier',
    'bad',
    "An fsync does not flush the disk's cache, so a power cut may lose acknowledged records.",
  ],
  ['sync', 'async', 'slow', 'Every write waits for the disk, and not only each fsync.'],
  ['discard', 'nodiscard', 'advice', 'Deleting a segment can stall fsyncs. Run fstrim.timer instead.'],
]

export function hostFindings(facts: Facts): Finding[] {
  return [
    interrupts(facts),
    backlog(facts),
    ...facts.directories.flatMap((each) => [mountOptions(each), throughput(each)]),
  ]
}

/** Sums the numbered lines of /proc/interrupts, which are those of devices. */
export function interruptsIn(text: string | null): number[] | null {
  const [cores = [], ...rows] = (text ?? '').split('\n').map((line) => line.trim().split(/\s+/))
  const devices = rows.filter(([name]) => /^\d+:$/.test(name!))
  return devices.length === 0
    ? null
    : cores.map((_, core) => devices.reduce((sum, row) => sum + (Number(row[core + 1]) || 0), 0))
}

function interrupts({ interrupts: counts }: Facts): Finding {
  const name = 'interrupts'
  const total = counts?.reduce((sum, count) => sum + count, 0) ?? 0
  if (counts === null || total === 0) return unknown(name)
  const share = Math.max(...counts) / total
  const found = `${Math.round(100 * share)} % on the busiest of ${counts.length} cores`
  if (share <= INTERRUPT_SHARE_MAX || counts.length < CORES_MIN || total < INTERRUPTS_MIN)
    return { name, found, state: 'good' }
  return {
    name,
    found,
    state: 'slow',
    why: 'That core limits the network and the disks, and delays its shard.',
    mend: 'systemctl enable --now irqbalance',
  }
}

function backlog({ backlogMax }: Facts): Finding {
  const name = 'listen queue'
  if (backlogMax === null) return unknown(name)
  const found = `up to ${backlogMax.toLocaleString('en')}`
  if (backlogMax >= BACKLOG_MIN) return { name, found, state: 'good' }
  return {
    name,
    found,
    state: 'slow',
    why: 'When many clients reconnect at once, the others wait a second or more.',
    mend: `sysctl -w net.core.somaxconn=${BACKLOG_MIN}`,
  }
}

function mountOptions({ path, mount }: DirectoryFacts): Finding {
  const name = `mount options of ${path}`
  if (mount === null) return unknown(name)
  const found = mount.options.filter((option) => !option.includes('=')).join()
  const harmful = MOUNT_OPTIONS.filter(([option]) => mount.options.includes(option))
  if (harmful.length === 0) return { name, found, state: 'good' }
  const point = `'${mount.point.replaceAll("'", "'\\''")}'`
  const mend = `mount -o remount,${harmful.map(([, better]) => better)} ${point}    # and in /etc/fstab`
  return { name, found, state: harmful[0]![2], why: harmful.map((each) => each[3]).join(' '), mend }
}

function throughput({ path, bytesPerSecond }: DirectoryFacts): Finding {
  const name = `writes in ${path}`
  if (bytesPerSecond === null) return { name, found: 'not measured', state: 'unknown' }
  const rate = (writes: number) => Math.round(bytesPerSecond / writes / 1e6)
  const why =
    `That carries about ${rate(BUSY_WRITES)} MB/s of records in a few busy partitions, or ${rate(SMALL_WRITES)} MB/s in many small ones, ` +
    "followers' records included. A disk's cache or burst credit may make so short a test too good."
  return { name, found: `${rate(1)} MB/s with fsync`, state: 'good', why }
}
