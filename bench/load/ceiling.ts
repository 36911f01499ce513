// Measures the limit and the cost of the load generator, in each mode against the null broker. A figure for a real
// broker is the broker's only if it stays well below this one. It also measures the floor of a row: a null broker that
// validates batches and writes as many as the row does to new pages, or sends them from the page cache. Write-back is
// charged.
//
// --small runs briefly. --json prints one object in place of lines. --keep writes it to bench/results, for the pages of
// the rows.
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '../../test/kit/directories.ts'
import { charge, describeMachine, fillPageCache, syncFileSystem } from '../compare/machine.ts'
import { RESULTS } from '../compare/page.ts'
import { preciseCpuSeconds } from '../compare/processes.ts'
import { digits } from '../compare/statistics.ts'
import { type LoadOptions, type LoadResult, runLoad, startNullBroker } from './generator.ts'

export type CeilingRun = ReturnType<typeof summarize>

const isSmall = process.argv.includes('--small')
const asJson = process.argv.includes('--json')
const isKept = process.argv.includes('--keep')
const seconds = isSmall ? 0.1 : 3
const WARM_UP_SECONDS = 0.5
const big = { records: 128, recordBytes: 1000 }
const produce = { mode: 'produce', connections: 4, inflight: 4 }
const directory = temporaryDirectory('ceiling')
/** The file has room for the warm-up and the run, so no page is written twice. */
const written = { store: join(directory, 'log'), fileBytes: 2 ** 36 }
const WRITTEN_BYTES = isSmall ? 2 ** 26 : 2e9

const LOADS: [name: string, load: LoadOptions, broker?: Record<string, string | number>][] = [
  ['produce 128 x 1 KB', { ...produce, ...big }],
  ['produce 128 x 1 KB verified', { ...produce, ...big, verify: 1 }],
  ['produce 128 x 1 KB written', { ...produce, ...big }, written],
  ['produce 128 x 1 KB synced', { ...produce, ...big, acks: -1 }, { ...written, durable: 1 }],
  ['produce 1000 x 100 B', { ...produce, records: 1000, recordBytes: 100, verify: 1 }],
  ['produce 1000 x 100 B written', { ...produce, records: 1000, recordBytes: 100 }, written],
  ['produce acks=0', { mode: 'produce', connections: 4, acks: 0 }],
  ['fetch 1 MB', { mode: 'fetch', connections: 4 }],
  ['fetch 1 MB by sendfile', { mode: 'fetch', connections: 4 }, { sendfile: 1 }],
  ['end-to-end closed loop', { mode: 'end-to-end', connections: 4, rate: 0 }, { keep: 1 }],
  ['end-to-end 10k/s', { mode: 'end-to-end', connections: 4, rate: 10_000 }, { keep: 1 }],
  ['100 connections', { mode: 'connections' }],
  ['100 connections written', { mode: 'connections' }, written],
  ['1000 connections 20k/s', { mode: 'connections', connections: 1000, rate: 20_000 }],
  ['one connection', { mode: 'produce', connections: 1, acks: -1, records: 1, recordBytes: 1000, verify: 1 }],
  [
    '100 connections, 100 partitions',
    { mode: 'partitions', connections: 100, acks: -1, records: 1, recordBytes: 1000, verify: 1 },
    { partitions: 100 },
  ],
  ['1000 partitions', { mode: 'partitions', connections: 4 }, { partitions: 1000 }],
  [
    '1000 partitions, 100 a request',
    { mode: 'partitions', connections: 4, batchesPerRequest: 100 },
    { partitions: 1000 },
  ],
]

const runs: CeilingRun[] = []
const machine = describeMachine(directory)
if (!asJson) console.log(`# ${machine.cpu}; generator and null broker on the same machine`)
for (const [name, load, broker = {}] of LOADS) {
  const nullBroker = await startNullBroker({ partitions: 4, ...big, ...broker })
  const isWritten = broker.store !== undefined
  const run = (time: number) =>
    runLoad({ ...load, seconds: time, port: nullBroker.port, ...(isWritten && { bytesMax: WRITTEN_BYTES }) })
  if (!isSmall) await run(WARM_UP_SECONDS)
  if (isWritten && !isSmall) fillPageCache(directory)
  syncFileSystem(directory)
  const endCharge = charge([nullBroker.pid], directory, preciseCpuSeconds)
  const result = await run(seconds)
  const cpu = endCharge()
  await nullBroker.stop()
  if (isWritten) rmSync(written.store)
  runs.push(isWritten ? summarize(name, result, cpu.charged, cpu.seconds) : summarize(name, result, cpu.process))
  if (!asJson) console.log(line(runs.at(-1)!))
}
rmSync(directory, { recursive: true })
if (asJson) console.log(JSON.stringify({ machine, runs }))
if (isKept) writeFileSync(join(RESULTS, 'ceiling.json'), `${JSON.stringify({ machine, runs })}\n`)

/** All writes are on the disk after `syncedSeconds`. */
function summarize(name: string, result: LoadResult, brokerSeconds: number, syncedSeconds?: number) {
  const { records, bytes, requests, recordsPerSecond, requestsPerSecond, bytesPerSecond, latency } = (result.produced ??
    result.fetched)!
  const { p50Ns, p99Ns } = result.endToEnd ?? latency
  const cost = (cpu: number) =>
    `${digits((cpu * 1e9) / bytes)} CPU-s/GB, ${digits((cpu * 1e6) / records)} s per million records, ${digits((cpu * 1e6) / requests)} µs per request`
  return {
    name,
    recordsPerSecond,
    requestsPerSecond,
    bytesPerSecond,
    p50Ns,
    p99Ns,
    diskBytesPerSecond: syncedSeconds && bytes / syncedSeconds,
    generator: cost(result.cpu.userSeconds + result.cpu.systemSeconds),
    nullBroker: cost(brokerSeconds),
    lateness: result.lateness && { p50Ns: result.lateness.p50Ns, p99Ns: result.lateness.p99Ns },
  }
}

function line(run: CeilingRun): string {
  const latency = ({ p50Ns, p99Ns }: Record<'p50Ns' | 'p99Ns', number>) =>
    `p50 ${digits(p50Ns / 1e3)} µs, p99 ${digits(p99Ns / 1e3)} µs`
  const late = run.lateness ? `; generator late by ${latency(run.lateness)}` : ''
  const disk = run.diskBytesPerSecond ? `; ${digits(run.diskBytesPerSecond / 1e6)} MB/s to the disk` : ''
  const rates = `${digits(run.recordsPerSecond)} records/s, ${digits(run.requestsPerSecond)} requests/s, ${digits(run.bytesPerSecond / 1e6)} MB/s`
  return `${run.name.padEnd(31)} ${rates} | generator ${run.generator} | null broker ${run.nullBroker} | ${latency(run)}${late}${disk}`
}
