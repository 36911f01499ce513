// Builds the load generator and the null broker if they are out of date, and runs them as child processes. README.md
// lists the options.

import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { text } from 'node:stream/consumers'
import { buildLoad } from '../../scripts/build-load.mjs'

/** A run may take this long beyond its seconds, to connect and to drain on a busy machine. */
const SPARE_MS = 60_000

export interface Latency {
  readonly count: number
  readonly minNs: number
  readonly meanNs: number
  readonly p50Ns: number
  readonly p90Ns: number
  readonly p99Ns: number
  readonly p999Ns: number
  readonly p9999Ns: number
  readonly maxNs: number
  /** Pairs of a bucket's greatest value and its count. */
  readonly histogram: readonly (readonly [number, number])[]
}

/** The totals of the producers, or of the consumers. */
export interface Traffic {
  readonly requests: number
  readonly batches: number
  readonly records: number
  readonly bytes: number
  readonly requestsPerSecond: number
  readonly recordsPerSecond: number
  readonly bytesPerSecond: number
  readonly throttled: number
  readonly unsent: number
  readonly latency: Latency
  readonly series: readonly { readonly records: number; readonly bytes: number }[]
}

export interface Checksum {
  readonly batches: number
  readonly records: number
  /** Sixteen hexadecimal digits. */
  readonly checksum: string
}

export interface LoadResult {
  readonly mode: string
  readonly options: Readonly<Record<string, string | number>>
  readonly versions: { readonly produce: number; readonly fetch: number }
  readonly brokers: number
  readonly partitions: number
  readonly connections: number
  readonly seconds: number
  readonly produced?: Traffic
  readonly fetched?: Traffic
  readonly endToEnd?: Latency
  readonly lateness?: Latency
  readonly errors: Readonly<Record<string, number>>
  readonly verify?: { readonly written?: Checksum; readonly read?: Checksum }
  readonly cpu: { readonly userSeconds: number; readonly systemSeconds: number }
}

export interface NullBroker {
  readonly pid: number
  readonly port: number
  stop(): Promise<void>
}

export interface LoadOptions {
  readonly mode: string
  readonly onMeasuring?: () => void
  readonly [option: string]: string | number | boolean | undefined | (() => void)
}

/**
 * Runs one load, and resolves to its report. Rejects if it fails or times out. `onMeasuring` is called after the
 * warm-up.
 */
export async function runLoad({ mode, onMeasuring, ...options }: LoadOptions): Promise<LoadResult> {
  const { load } = buildLoad()
  const given = Object.entries(options).filter(([, value]) => value !== undefined)
  const words = given.map(([name, value]) => `${name}=${value === true ? 1 : value === false ? 0 : value}`)
  if (onMeasuring !== undefined) words.push('announce=1')
  const child = spawn(load, [mode, ...words], { stdio: ['ignore', 'pipe', 'pipe'] })
  const { seconds = 10, warmup = 0, drain = 5, timeout = 10 } = options
  const deadline = setTimeout(
    () => child.kill('SIGKILL'),
    SPARE_MS + (Number(seconds) + Number(warmup) + Number(drain) + Number(timeout)) * 1000,
  )
  let errors = ''
  child.stderr.setEncoding('utf8').on('data', (more: string) => {
    if (onMeasuring !== undefined && more.startsWith('measuring\n')) onMeasuring()
    errors += more
  })
  try {
    const ended = once(child, 'close')
    const output = await text(child.stdout)
    const [code, killedBy] = await ended
    if (code !== 0) throw new Error(errors.replace('measuring\n', '').trim() || `load ended by ${killedBy}`)
    return JSON.parse(output)
  } finally {
    clearTimeout(deadline)
  }
}

/** Returns the CPU time of the processes so far, to the nanosecond, with their threads that have exited. */
export function exactCpuSeconds(pids: readonly number[]): number {
  return Number(execFileSync(buildLoad().load, ['cpu', ...pids.map(String)], { encoding: 'utf8', stdio: 'pipe' })) / 1e9
}

/** The head of null_broker.cc lists the options. The broker exits when its stdin closes, and so with this process. */
export async function startNullBroker(options: Record<string, string | number | boolean> = {}): Promise<NullBroker> {
  const { nullBroker } = buildLoad()
  const words = Object.entries(options).map(([name, value]) => `${name}=${value === true ? 1 : value}`)
  const child = spawn(nullBroker, words, { stdio: ['pipe', 'pipe', 'pipe'] })
  let errors = ''
  child.stderr.setEncoding('utf8').on('data', (more: string) => {
    errors += more
  })
  const exited = once(child, 'exit')
  const port = Number(
    await Promise.race([
      once(child.stdout, 'data'),
      exited.then(([code]) => Promise.reject(new Error(`null-broker exited with ${code}: ${errors}`))),
    ]),
  )
  return {
    pid: child.pid!,
    port,
    async stop() {
      child.stdin.end()
      const [code] = await exited
      if (code !== 0) throw new Error(`null-broker exited with ${code}: ${errors}`)
    },
  }
}
