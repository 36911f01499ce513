// Does the broker allocate for each record or each frame? Under steady loads V8 reports, at every garbage collection of
// a thread, how many bytes were allocated since the last one.
//
//   npm run verify -- heap [--small] [--sites]
//
// The new space is limited to 1 MB, so at most that much goes unreported at the end, and the bounds include it. The
// smallest heap object takes 16 bytes, so less than 16 bytes for each record or frame means that not even one object is
// created for each.
//
// Ticks and drains allocate too. A waiting fetch has one or two ticks to itself on each shard, and a drain creates a
// few promises for each megabyte. Small produce requests, many in a tick, therefore prove the claim for frames, and
// large ones for records. Waiting fetches are held to a bound above what was measured.
//
// `--sites` does not count, but lists the functions that allocate most, by V8's sampling profiler.
import { mkdirSync, readdirSync, readFileSync } from 'node:fs'
import type { HeapProfiler } from 'node:inspector'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { type BrokerOptions, startBroker } from '../kit/broker-process.ts'
import { Client } from '../kit/client.ts'
import { PARTITIONS, produceLoad, TOPIC, tailLoad } from './heap/load.ts'
import { createTopic, recordBatch } from './lib/records.ts'
import { megabytes, verify } from './lib/verify.ts'

const NEW_SPACE_BYTES = 2 ** 20
const COUNTING = ['--trace-gc-nvp', '--min-semi-space-size=1', '--max-semi-space-size=1']
const SAMPLING = ['--require', fileURLToPath(new URL('./heap/sampler.cjs', import.meta.url))]
const OBJECT_BYTES = 16
const SAMPLER_START_MS = 500
const SITES_SHOWN = 12

/** `bytesMax` bounds the allocation for each frame. */
const LARGE = { frames: 10_000, records: 1000, recordBytes: 100, bytesMax: 1000 * OBJECT_BYTES }
const LOADS = [
  { name: 'produce, small', frames: 1_000_000, records: 1, recordBytes: 100, bytesMax: OBJECT_BYTES, run: produceLoad },
  { name: 'produce, large', ...LARGE, run: produceLoad },
  { name: 'tail fetch, small', frames: 400_000, records: 1, recordBytes: 1000, bytesMax: 256, run: tailLoad },
  { name: 'tail fetch, large', ...LARGE, run: tailLoad },
]

await verify('heap', { sites: { type: 'boolean' } }, async ({ small, sites }, { directory, check, say }) => {
  for (const shards of small ? [1] : [1, 3]) {
    for (const [i, full] of LOADS.entries()) {
      // The tightest bound needs the full size: after a shorter warm-up the allocation for each frame is still falling.
      const share = sites ? 0.2 : small && full.bytesMax > OBJECT_BYTES ? 0.25 : 1
      const load = { ...full, frames: full.frames * share }
      const name = `${shards} shards, ${load.name}`
      const options = { directory: join(directory, `${shards}-${i}`), shards }
      if (sites) {
        say(`${name}: bytes for each frame, by function`)
        for (const [site, bytes] of await sample(options, load)) say(`  ${(bytes / load.frames).toFixed(2)}  ${site}`)
        continue
      }
      const bytes = await count(options, load)
      const perFrame = (bytes + shards * NEW_SPACE_BYTES) / load.frames
      const bounds = `at most ${perFrame.toFixed(1)} bytes a frame, ${(perFrame / load.records).toFixed(3)} a record`
      check(perFrame < load.bytesMax, `${name}: ${load.frames} frames allocate ${megabytes(bytes)}: ${bounds}`)
    }
  }
})

type Load = (typeof LOADS)[number]

/** Starts a broker and runs half of the load. `measure` runs the whole load. */
async function warmUp(options: BrokerOptions, { frames, records, recordBytes, run }: Load) {
  const broker = await startBroker(options)
  await createTopic(await Client.connect(broker.port), TOPIC, PARTITIONS)
  const batch = recordBatch(new Array(records).fill('x'.repeat(recordBytes)))
  const traffic = { port: broker.port, batch, records, ends: new Array(PARTITIONS).fill(0) }
  await run(traffic, frames / 2)
  return { broker, measure: () => run(traffic, frames) }
}

async function count(options: BrokerOptions, load: Load): Promise<number> {
  const { broker, measure } = await warmUp({ ...options, nodeArguments: COUNTING }, load)
  const before = broker.output.length
  await measure()
  const reports = [...broker.output.slice(before).matchAll(/^\[\d+:0x[0-9a-f]+\].* allocated=(\d+)/gm)]
  await broker.stop()
  // V8 prints an unsigned number, which has wrapped around if sweeping freed more than was allocated.
  return reports.reduce((sum, [, allocated]) => sum + Number(BigInt.asIntN(64, BigInt(allocated!))), 0)
}

/** Resolves to the functions that allocate most, with their bytes in all threads. */
async function sample(options: BrokerOptions, load: Load): Promise<[string, number][]> {
  const profiles = `${options.directory}.profiles`
  mkdirSync(profiles)
  const environment = { MILLRACE_HEAP_PROFILES: profiles }
  const { broker, measure } = await warmUp({ ...options, nodeArguments: SAMPLING, environment }, load)
  broker.signal('SIGUSR2')
  await sleep(SAMPLER_START_MS)
  await measure()
  await broker.stop()
  const sites = new Map<string, number>()
  const visit = ({ callFrame, selfSize, children }: HeapProfiler.SamplingHeapProfileNode, caller: string) => {
    const { functionName, url, lineNumber } = callFrame
    // A built-in function means nothing without its caller.
    const place = url === '' ? `< ${caller}` : `${url.replace(/^.*\/dist\//, '')}:${lineNumber + 1}`
    const site = `${functionName || '(anonymous)'} ${place}`
    sites.set(site, (sites.get(site) ?? 0) + selfSize)
    for (const child of children) visit(child, site)
  }
  for (const name of readdirSync(profiles)) visit(JSON.parse(readFileSync(join(profiles, name), 'utf8')).head, '')
  return [...sites].sort(([, a], [, b]) => b - a).slice(0, SITES_SHOWN)
}
