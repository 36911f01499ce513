// Measures appends to the embedded engine: their rate, the time of a call, and whether memory stays bounded. One thread
// appends records of 100 bytes, with durability `os`, and durably with 64 in flight.
//
//   npm run build:ts && node bench/engine/appends.bench.mjs [--small] [--seconds 30] [--directory PATH] [--shards 1]

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { Engine } from '../../dist/index.js'
import { CallTimes, TIMED_EVERY } from '../call-times.mjs'
import { heading, isSmall, row } from '../micro.mjs'

const { values: given } = parseArgs({
  options: {
    small: { type: 'boolean' },
    seconds: { type: 'string', default: isSmall ? '0.3' : '30' },
    directory: { type: 'string', default: tmpdir() },
    shards: { type: 'string', default: '1' },
  },
})
const RECORD_BYTES = 100
const PARTITIONS = 4
const IN_FLIGHT = 64
const TURN = 4096
/** Resident memory is read every so many turns, since that takes as long as a hundred records. */
const MEASURED_EVERY = 64

const directory = mkdtempSync(join(given.directory, 'millrace-bench-'))
const engine = await Engine.open({ dir: directory, shards: Number(given.shards) })
const value = Buffer.alloc(RECORD_BYTES, 'x')
const view = new DataView(value.buffer, value.byteOffset)

heading('A record of 100 bytes, appended by the program that links the engine')
try {
  const log = await engine.topic('rows', { partitions: PARTITIONS, durability: 'os' })
  await row('append, os, with all that follows from it', () => appendTurn(log), TURN, { mayWait: true })
  await log.flush()
  const durable = await engine.topic('durable', { partitions: PARTITIONS })
  const awaited = () =>
    Promise.all(Array.from({ length: IN_FLIGHT }, (_, i) => durable.appendDurable(i % PARTITIONS, { value })))
  await row(`appendDurable, ${IN_FLIGHT} awaited at a time`, awaited, IN_FLIGHT)
  await sustained()
} finally {
  await engine.close()
  rmSync(directory, { recursive: true })
}

function appendTurn(log) {
  for (let i = 0; i < TURN; i++) if (!log.append(i % PARTITIONS, { value })) return finishTurn(log, i)
}

async function finishTurn(log, from) {
  for (let i = from; i < TURN; i++) while (!log.append(i % PARTITIONS, { value })) await engine.ready()
}

/**
 * Appends for long, times the calls, and reads everything back. Numbers in the values show loss, duplicates and
 * disorder.
 */
async function sustained() {
  const log = await engine.topic('sustained', { partitions: PARTITIONS, durability: 'os' })
  const times = new CallTimes()
  const seconds = Number(given.seconds)
  let appended = 0
  let rejected = 0
  let turns = 0
  let rssMax = 0
  const rssBefore = process.memoryUsage.rss()
  const cpuBefore = process.cpuUsage()
  const startedAt = performance.now()
  const until = startedAt + seconds * 1000
  for (let now = startedAt; now < until; now = performance.now()) {
    for (let i = 0; i < TURN; i++) {
      view.setUint32(0, (appended / PARTITIONS) >>> 0)
      const partition = appended % PARTITIONS
      if (appended % TIMED_EVERY === 0) {
        const before = performance.now()
        const isAccepted = log.append(partition, { value })
        const after = performance.now()
        if (isAccepted) times.add(before, after)
        else i = await waitForRoom(i)
        appended += isAccepted ? 1 : 0
      } else if (log.append(partition, { value })) appended++
      else i = await waitForRoom(i)
    }
    // Timers and I/O get their turn, as in a service.
    await new Promise((resolve) => setImmediate(resolve))
    if (turns++ % MEASURED_EVERY === 0) rssMax = Math.max(rssMax, process.memoryUsage.rss())
  }
  async function waitForRoom(i) {
    rejected++
    await engine.ready()
    return i - 1
  }
  await log.flush()
  const elapsed = (performance.now() - startedAt) / 1000
  const { user, system } = process.cpuUsage(cpuBefore)
  const [p50, p99, p999] = times.nanoseconds(0.5, 0.99, 0.999).map((nanoseconds) => nanoseconds.toFixed(0))
  const mebibytes = (bytes) => (bytes / (1 << 20)).toFixed(0)
  console.log(
    `# sustained for ${elapsed.toFixed(1)} s, including the flush: ${(appended / elapsed / 1e6).toFixed(2)} M appends/s`,
  )
  console.log(`# a call: p50 ${p50} ns, p99 ${p99} ns, p99.9 ${p999} ns`)
  console.log(
    `# resident: ${mebibytes(rssBefore)} MiB before, ${mebibytes(rssMax)} MiB at most; ${rejected} calls found no room`,
  )
  console.log(`# CPU: ${(((user + system) / appended) * 1000).toFixed(0)} ns a record, all threads`)
  await readBack(log, appended)
}

async function readBack(log, appended) {
  const startedAt = performance.now()
  let read = 0
  for (let partition = 0; partition < PARTITIONS; partition++) {
    let next = 0
    for await (const batch of log.read(partition)) {
      for (const record of batch) {
        if (record.value.length !== RECORD_BYTES || record.value.readUInt32BE(0) !== next++ >>> 0) {
          throw new Error(`partition ${partition}: offset ${record.offset} is not what was appended`)
        }
      }
    }
    read += next
  }
  if (read !== appended) throw new Error(`${read} records are there of ${appended}`)
  const rate = read / ((performance.now() - startedAt) / 1000)
  console.log(`# read back: all ${read} records, in order, checksums right; ${(rate / 1e6).toFixed(2)} M records/s`)
}
