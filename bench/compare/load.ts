// Runs the load generator for a row, and reduces its output to what rows read.
import { runLoad as generate, type Latency } from '../load/generator.ts'
import { bootstrapOf, type Server } from './server.ts'

/** The limit for a load that ends by its bytes. */
const SECONDS_MAX = 900

/** The options of the load generator: see load/README.md. */
export type Load = { topic: string; partitions: number; [option: string]: string | number | undefined }

export interface LoadSummary {
  seconds: number
  requests: number
  records: number
  bytes: number
  /** The CPU time of the generator. */
  cpuSeconds?: number
  latencyMs: Record<'p50' | 'p99' | 'p999' | 'max', number>
  buckets?: Latency['histogram']
  checksum?: string | undefined
}

/** The counts are the consumers' if there are any, else the producers'. Latencies are end to end in that mode. */
export async function runLoad(server: Server, mode: string, options: Load): Promise<LoadSummary> {
  const result = await generate({ mode, bootstrap: bootstrapOf(server), seconds: SECONDS_MAX, ...options })
  const { requests, records, bytes, latency } = (result.fetched ?? result.produced)!
  const { p50Ns, p99Ns, p999Ns, maxNs, histogram } = result.endToEnd ?? latency
  return {
    seconds: result.seconds,
    requests,
    records,
    bytes,
    buckets: histogram,
    cpuSeconds: result.cpu.userSeconds + result.cpu.systemSeconds,
    latencyMs: { p50: p50Ns / 1e6, p99: p99Ns / 1e6, p999: p999Ns / 1e6, max: maxNs / 1e6 },
    checksum: (result.verify?.read ?? result.verify?.written)?.checksum,
  }
}
