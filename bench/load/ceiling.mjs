// What can the load generator do at most, and what does it cost? Each mode against the null broker, which does next to
// nothing: a figure measured against a real broker is the broker's only where it stays well below this one. And what is the
// least that the work itself costs here: a null broker that checks what comes and writes it to the page cache, or sends
// from there. What a row writes is written here too: as much, to new pages, and on the bill until it is on the disk.
//
// Prints a line a mode: records and requests a second, the CPU of the generator and of the null broker, and the median
// latency. --small: briefly, to see that it still runs.   --json: one JSON object instead.   --keep: also to
// bench/results, where the comparison finds what stood beside its rows.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { cpus, tmpdir } from 'node:os'
import { join } from 'node:path'
import { charge, fillPageCache, syncFileSystem } from '../compare/machine.mjs'
import { cpuOf } from './broker.mjs'
import { runLoad, startNullBroker } from './generator.mjs'

const isSmall = process.argv.includes('--small')
const asJson = process.argv.includes('--json')
const isKept = process.argv.includes('--keep')
const seconds = isSmall ? 0.1 : 3
const WARM_UP_SECONDS = 0.5
const big = { records: 128, recordBytes: 1000 }
const produce = { mode: 'produce', connections: 4, inflight: 4 }
const directory = mkdtempSync(join(tmpdir(), 'millrace-ceiling-'))
/** What is written in a warm-up and a run has room in the file: pages are never written twice. */
const written = { store: join(directory, 'log'), fileBytes: 2 ** 36 }
const WRITTEN_BYTES = isSmall ? 2 ** 26 : 2e9

const runs = [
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

const rows = []
if (!asJson) print(`# ${cpus()[0].model}, ${cpus().length} cores; generator and null broker on the same machine`)
for (const [name, load, broker = {}] of runs) {
  const nullBroker = await startNullBroker({ partitions: 4, ...big, ...broker })
  const isWritten = broker.store !== undefined
  const run = (time) =>
    runLoad({ ...load, seconds: time, port: nullBroker.port, ...(isWritten && { bytesMax: WRITTEN_BYTES }) })
  if (!isSmall) await run(WARM_UP_SECONDS)
  if (isWritten && !isSmall) fillPageCache(directory)
  syncFileSystem(directory)
  const begun = charge({ pids: [nullBroker.pid], cpuSeconds: () => cpuOf(nullBroker.pid).all }, directory)
  const result = await run(seconds)
  const { charged, process: ofProcess, seconds: untilSynced } = begun.end()
  const brokerSeconds = isWritten ? charged : ofProcess
  await nullBroker.stop()
  if (isWritten) rmSync(written.store)
  rows.push(row(name, result, brokerSeconds, isWritten ? untilSynced : undefined))
  if (!asJson) print(line(rows.at(-1)))
}
rmSync(directory, { recursive: true })
const kept = JSON.stringify({ machine: `${cpus()[0].model}, ${cpus().length} cores`, rows })
if (asJson) print(kept)
if (isKept) writeFileSync(new URL('../results/ceiling.json', import.meta.url), `${kept}\n`)

/** What is written is on the disk after `untilSynced` seconds. */
function row(name, { produced, fetched, endToEnd, lateness, cpu }, brokerSeconds, untilSynced) {
  const half = produced ?? fetched
  const cost = (cpuSeconds) => ({
    cpuSecondsPerMillionRecords: cpuSeconds / (half.records / 1e6),
    cpuSecondsPerGB: cpuSeconds / (half.bytes / 1e9),
    cpuMicrosecondsPerRequest: (cpuSeconds * 1e6) / half.requests,
  })
  return {
    name,
    recordsPerSecond: half.recordsPerSecond,
    requestsPerSecond: half.requestsPerSecond,
    bytesPerSecond: half.bytesPerSecond,
    diskBytesPerSecond: untilSynced && half.bytes / untilSynced,
    ...cost(cpu.userSeconds + cpu.systemSeconds),
    nullBroker: cost(brokerSeconds),
    latency: summary(endToEnd ?? half.latency),
    lateness: lateness && summary(lateness),
  }
}

function summary({ count, p50Ns, p99Ns, p999Ns, maxNs }) {
  return { count, p50Ns, p99Ns, p999Ns, maxNs }
}

function line(each) {
  const { latency, lateness, nullBroker, diskBytesPerSecond } = each
  const late = lateness === undefined ? '' : `, generator late p50 ${us(lateness.p50Ns)} p99 ${us(lateness.p99Ns)}`
  const synced = diskBytesPerSecond === undefined ? '' : `, to the disk ${(diskBytesPerSecond / 1e6).toFixed(0)} MB/s`
  return (
    `${each.name.padEnd(31)} ${each.recordsPerSecond.toFixed(0).padStart(9)} records/s ` +
    `${each.requestsPerSecond.toFixed(0).padStart(7)} req/s ${(each.bytesPerSecond / 1e6).toFixed(0).padStart(5)} MB/s | ` +
    `own CPU ${costText(each)} | null broker's ${costText(nullBroker)} | ` +
    `p50 ${us(latency.p50Ns)} p99 ${us(latency.p99Ns)}${late}${synced}`
  )
}

function costText({ cpuSecondsPerMillionRecords, cpuSecondsPerGB, cpuMicrosecondsPerRequest }) {
  return (
    `${cpuSecondsPerMillionRecords.toFixed(3)} s/M records, ${cpuSecondsPerGB.toFixed(3)} s/GB, ` +
    `${cpuMicrosecondsPerRequest.toFixed(1)} us/req`
  )
}

function us(ns) {
  return `${(ns / 1e3).toFixed(0)} us`
}

function print(text) {
  process.stdout.write(`${text}\n`)
}
