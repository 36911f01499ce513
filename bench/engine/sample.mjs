// One sample of one release's engine, in a process of its own. It prints the figures of engine-releases.ts as JSON.
import { timed } from '../timed.mjs'

const BURST = 100_000
const IN_FLIGHT = 64
const [release, dir, seconds] = process.argv.slice(2)
const { Engine } = await import(`${release}/dist/esm/index.js`)
const engine = await Engine.open({ dir })
const log = await engine.topic('os', { durability: 'os' })
const durable = await engine.topic('durable')
const value = Buffer.alloc(100, 'x')

const tail = log.tail(0, { from: 0 })
const trips = await timed(seconds, () => {
  const next = tail.next()
  log.append(0, { value })
  return next
})
await tail.return()
const awaited = await timed(seconds, () =>
  Promise.all(Array.from({ length: IN_FLIGHT }, () => durable.appendDurable(0, { value }))),
)
const cpuBefore = process.cpuUsage()
let count = 0
const bursts = await timed(seconds, async () => {
  for (let i = 0; i < BURST; i++) while (!log.append(0, { value })) await engine.ready()
  count += BURST
  await log.flush()
})
const { user, system } = process.cpuUsage(cpuBefore)
const rates = [(IN_FLIGHT / awaited.avg) * 1e9, (BURST / bursts.avg) * 1e9]
console.log(JSON.stringify([trips.p50 / 1e6, trips.p99 / 1e6, ...rates, ((user + system) * 1000) / count]))
process.exit(0)
