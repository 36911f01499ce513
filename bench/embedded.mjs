// How many records a second go into what a Node program would otherwise append to, and what a call costs it: not durable, and
// durable with as many awaiting at a time as there would be requests. The partners of rows 18 and 19, calibrated by themselves.
//
//   node bench/embedded.mjs [--stores lmdb,pino] [--seconds 5] [--directory PATH] [--small] [--keep]
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { CallTimes, TIMED_EVERY } from './call-times.mjs'
import { describeMachine, probeSync } from './compare/machine.mjs'
import { digits } from './compare/statistics.mjs'
import { stores } from './peers/embedded.mjs'

const RECORD = Buffer.alloc(100, 'x')
/** Handed over before the event loop turns. */
const BURST = 10_000
const AWAITERS = 64

const { values: given } = parseArgs({
  options: {
    stores: { type: 'string', default: Object.keys(stores).join() },
    seconds: { type: 'string' },
    directory: { type: 'string', default: tmpdir() },
    small: { type: 'boolean', default: false },
    keep: { type: 'boolean', default: false },
  },
})
const seconds = Number(given.seconds ?? (given.small ? 0.3 : 5))
const directory = mkdtempSync(join(given.directory, 'millrace-embedded-'))
const lines = []

say('# Appending within a Node program\n')
say(
  `Records of ${RECORD.length} bytes, ${seconds} s of each, after as many that warm it up; \`node bench/embedded.mjs --keep\`.\n`,
)
for (const [key, value] of Object.entries(describeMachine(directory))) say(`- ${key}: ${value}`)
say(`- 4 KiB sync: ${digits(probeSync(directory, 64))} µs\n`)
say(
  `| store | not durable, M/s | a call, p50 ns | p99 ns | durable, ${AWAITERS} awaiting, /s | the same while it warms up |`,
)
say('|---|---|---|---|---|---|')
for (const name of given.stores.split(',')) {
  const fast = await measure(name, { isDurable: false }, BURST)
  const durable = await measure(name, { isDurable: true }, AWAITERS)
  const [p50, p99] = fast.times.nanoseconds(0.5, 0.99).map((nanoseconds) => digits(Math.round(nanoseconds)))
  const [warm, cold] = [durable.rate, durable.coldRate].map((rate) => digits(Math.round(rate)))
  say(`| ${name} | ${digits(fast.rate / 1e6)} | ${p50} | ${p99} | ${warm} | ${cold} |`)
}
rmSync(directory, { recursive: true })
if (given.keep) writeFileSync(new URL('results/embedded.md', import.meta.url), `${lines.join('\n')}\n`)

/** Bursts, each awaited before the next, so that memory stays bounded and nothing is counted that is not done. */
async function measure(name, options, burst) {
  const folder = join(directory, `${name}-${options.isDurable}`)
  mkdirSync(folder)
  const store = await stores[name](folder, options)
  // JavaScript is compiled while it runs, and a new store may fill its files.
  const cold = await appendBursts(store, burst)
  const warm = await appendBursts(store, burst)
  await store.close()
  rmSync(folder, { recursive: true })
  return { ...warm, coldRate: cold.rate }
}

async function appendBursts(store, burst) {
  const times = new CallTimes()
  const startedAt = performance.now()
  let records = 0
  while (performance.now() - startedAt < seconds * 1000) {
    for (let index = 0; index < burst; index++) {
      if (records++ % TIMED_EVERY !== 0) store.append(RECORD)
      else {
        const before = performance.now()
        store.append(RECORD)
        times.add(before, performance.now())
      }
    }
    await store.settled()
  }
  return { rate: records / ((performance.now() - startedAt) / 1000), times }
}

function say(line) {
  lines.push(line)
  console.log(line)
}
