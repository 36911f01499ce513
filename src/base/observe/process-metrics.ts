// The process metrics of Prometheus' client libraries, under the same names, so that generic dashboards and alerts
// work. Also the build info.
//
// They are read from /proc at each scrape. A value that is not available is omitted.

import { readdir, readFile } from 'node:fs/promises'
import { installedPackage } from '../lib/package-folder.ts'
import { counter, type Family, gauge } from './prometheus.ts'

/** USER_HZ, the unit of the times in /proc. It is a constant of the kernel's interface. */
const TICKS_PER_SECOND = 100

export async function processMetrics(): Promise<Family[]> {
  const [stat, limits, descriptors, bootSeconds] = await Promise.all([
    textOf('/proc/self/stat'),
    textOf('/proc/self/limits'),
    readdir('/proc/self/fd').catch(() => null),
    bootTime(),
  ])
  // The fields follow the program's name, which may itself contain spaces and parentheses.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  const startTicks = Number(fields[19])
  const openMax = /^Max open files +(\S+)/m.exec(limits)?.[1]
  const { user, system } = process.cpuUsage()
  return [
    standard(counter, 'process_cpu_seconds_total', 'User and system CPU time, in seconds.', (user + system) / 1e6),
    standard(gauge, 'process_resident_memory_bytes', 'Resident memory, in bytes.', process.memoryUsage.rss()),
    standard(gauge, 'process_virtual_memory_bytes', 'Virtual memory, in bytes.', Number(fields[20])),
    standard(
      gauge,
      'process_start_time_seconds',
      'Start of the process, in seconds since 1970.',
      bootSeconds + startTicks / TICKS_PER_SECOND,
    ),
    // The file descriptor that read the directory is not counted.
    standard(gauge, 'process_open_fds', 'Open file descriptors.', descriptors === null ? NaN : descriptors.length - 1),
    standard(
      gauge,
      'process_max_fds',
      'Maximum number of open file descriptors.',
      openMax === 'unlimited' ? Infinity : Number(openMax),
    ),
  ]
}

export function buildInfo(clusterId: string): Family {
  const labels = { version: installedPackage().version, node: process.version, cluster_id: clusterId }
  const help = 'Always 1. The labels give the versions of millrace and Node.js, and the id of the cluster.'
  return gauge('build_info', help, [{ labels, value: 1 }])
}

/** An unknown value is NaN, and yields no sample. */
function standard(type: typeof gauge, name: string, help: string, value: number): Family {
  return { ...type(name, help, Number.isNaN(value) ? [] : [{ value }]), prefix: '' }
}

async function bootTime(): Promise<number> {
  return Number(/^btime (\d+)/m.exec(await textOf('/proc/stat'))?.[1])
}

function textOf(path: string): Promise<string> {
  return readFile(path, 'utf8').catch(() => '')
}
