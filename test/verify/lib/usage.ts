// The resources that a process has used, mostly read from /proc.
import { readdirSync, readFileSync } from 'node:fs'
import type { CounterName } from '../../../src/base/observe/counters.ts'
import type { BrokerProcess } from '../../kit/broker-process.ts'

const CLOCK_TICKS_PER_SECOND = 100

/** Returns the user and system time of all threads, or of one. */
export function cpuSeconds(pid: number, thread?: number): number {
  const stat = readFileSync(`/proc/${pid}${thread === undefined ? '' : `/task/${thread}`}/stat`, 'latin1')
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  return (Number(fields[11]) + Number(fields[12])) / CLOCK_TICKS_PER_SECOND
}

/** `VmHWM` is the peak. */
export function residentBytes(pid: number, field: 'VmRSS' | 'VmHWM' = 'VmRSS'): number {
  return Number(new RegExp(`${field}:\\s+(\\d+)`).exec(readFileSync(`/proc/${pid}/status`, 'latin1'))![1]) * 1024
}

export function fileDescriptors(pid: number): number {
  return readdirSync(`/proc/${pid}/fd`).length
}

/** Adds up one of the counters that the shards of a broker log at a clean stop. */
export function counterSum({ counters }: BrokerProcess, name: CounterName): number {
  return counters.shards.reduce((sum, shard) => sum + shard[name]!, 0)
}
