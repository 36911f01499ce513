// Times a run of `millrace perf`, counts its records and their latencies, and prints the result.
import { createHistogram } from 'node:perf_hooks'
import type { Lanes } from '../../../client/routing/leader-lanes.ts'
import { showingProgress } from '../progress.ts'
import type { Result } from '../remote.ts'
import type { Terminal } from '../terminal.ts'
import { type PerfOptions, SECONDS } from './options.ts'

const PERCENTILES = [50, 95, 99, 99.9]

export class Measurement {
  /** The values are microseconds. */
  readonly #latencies = createHistogram()
  readonly #countsFromMs: number
  #endedMs = 0
  records = 0
  bytes = 0
  /** The number of requests that had to be repeated. */
  retries = 0

  /** Nothing counts during the warm-up. */
  constructor(warmUpMs: number) {
    this.#countsFromMs = performance.now() + warmUpMs
  }

  get isWarm(): boolean {
    return performance.now() >= this.#countsFromMs
  }

  add(records: number, bytes: number, latencyMs: number): void {
    this.#endedMs = performance.now()
    this.records += records
    this.bytes += bytes
    this.#latencies.record(Math.max(1, Math.round(latencyMs * 1000)))
  }

  /** `latencyOf` says what a latency spans. */
  result(latencyOf: string): Result {
    const { records, bytes, retries } = this
    const seconds = Math.max(0, this.#endedMs - this.#countsFromMs) / 1000
    const perSecond = (amount: number) => (seconds === 0 ? 0 : amount / seconds)
    const pairs = [
      ...PERCENTILES.map((each) => [`p${each}`, this.#latencies.percentile(each) / 1000] as const),
      ['max', this.#latencies.max / 1000] as const,
    ]
    const latencyMs = records === 0 ? null : Object.fromEntries(pairs)
    const json = {
      records,
      bytes,
      seconds,
      recordsPerSecond: perSecond(records),
      bytesPerSecond: perSecond(bytes),
      retries,
      latencyOf,
      latencyMs,
    }
    const lines = [
      `${records} records in ${seconds.toFixed(1)} s: ${Math.round(json.recordsPerSecond)} records/s, ${(json.bytesPerSecond / 1e6).toFixed(1)} MB/s`,
      `${latencyOf} latency in ms: ${latencyMs === null ? 'unknown' : pairs.map(([name, ms]) => `${name} ${ms.toFixed(2)}`).join(', ')}`,
      ...(retries === 0 ? [] : [`${retries} requests were retried`]),
    ]
    return { json, text: lines.join('\n') }
  }
}

export interface Run extends Lanes {
  readonly measurement: Measurement
}

/** `ending` is aborted when the time is over, or the user interrupts. */
export async function measure(
  options: PerfOptions,
  terminal: Terminal,
  latencyOf: string,
  ending: AbortController,
  load: (measurement: Measurement, ending: AbortController) => Promise<unknown>,
): Promise<void> {
  const { records, seconds = records === undefined ? SECONDS : undefined, warmUp, json } = options
  terminal.streams?.onInterrupt(() => ending.abort())
  const timer = seconds === undefined ? undefined : setTimeout(() => ending.abort(), (warmUp + seconds) * 1000)
  const measurement = new Measurement(warmUp * 1000)
  const amount = () => ({ done: measurement.records, total: records ?? null, unit: 'records' }) as const
  await showingProgress(terminal, amount, () => load(measurement, ending)).finally(() => clearTimeout(timer))
  const result = measurement.result(latencyOf)
  terminal.writeOut(json ? JSON.stringify(result.json, null, 2) : result.text)
}
