// The measures that several rows share, and their values for a load and its CPU time.
import type { LoadSummary } from './load.ts'
import type { Cpu } from './machine.ts'

export const GB = 1e9

export const more = (title: string, unit = '') => ({ title, unit, better: 'more' }) as const
export const less = (title: string, unit = '') => ({ title, unit, better: 'less' }) as const
export const chargedCpu = (unit: string) => less('CPU with write-back', unit)
export const processCpu = (unit: string) => less('CPU of the brokers alone', unit)

export const p50 = less('p50', 'ms')
export const p99 = less('p99', 'ms')
export const p999 = less('p99.9', 'ms')
export const DEVICE_MEASURES = {
  written: less('device writes', 'B per B'),
  read: less('device reads', 'B per B'),
}
export const BYTE_MEASURES = {
  throughput: more('throughput', 'MB/s'),
  sustained: more('sustained, until everything is written back', 'MB/s'),
  cpuPerGb: chargedCpu('s/GB'),
  processCpuPerGb: processCpu('s/GB'),
}
export const REQUEST_MEASURES = {
  requests: more('requests', '/s'),
  sustained: more('sustained, until everything is written back', '/s'),
  cpuPerRequest: chargedCpu('µs per request'),
  processCpuPerRequest: processCpu('µs per request'),
  p50,
  p99,
}

interface Charged {
  load: LoadSummary
  cpu: Cpu
}

export function byteValues({ load, cpu }: Charged) {
  const gigabytes = load.bytes / GB
  const costs = { cpuPerGb: cpu.charged / gigabytes, processCpuPerGb: cpu.process / gigabytes }
  const rates = { throughput: load.bytes / 1e6 / load.seconds, sustained: load.bytes / 1e6 / cpu.seconds }
  return { load, cpu, values: { ...rates, ...costs, p99: load.latencyMs.p99 } }
}

export function requestValues({ load, cpu }: Charged) {
  const { requests, seconds, latencyMs } = load
  const costs = { cpuPerRequest: (cpu.charged * 1e6) / requests, processCpuPerRequest: (cpu.process * 1e6) / requests }
  const rates = { requests: requests / seconds, sustained: requests / cpu.seconds }
  return { load, cpu, values: { ...rates, ...costs, p50: latencyMs.p50, p99: latencyMs.p99 } }
}

export function latencyValues({ load, cpu }: Charged) {
  const { p50, p99, p999 } = load.latencyMs
  return { load, cpu, values: { p50, p99, p999, cores: cpu.charged / cpu.seconds, rate: load.records / load.seconds } }
}
