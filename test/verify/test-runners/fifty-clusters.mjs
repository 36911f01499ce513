// Starts fifty clusters one after another, each with a write and a kill. Prints the times of their starts, and what the
// process holds after the fifth and after the last. Run it with --expose-gc.
import { readdirSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { Cluster } from 'millrace'
import { Client, produceRecords } from 'millrace/client'

/** Resident memory rose by 60 MB up to the fifth cluster, and then stayed level for forty-five more. */
const WARM_UP_COUNT = 5

const count = Number(process.argv[2])
const startsMs = []
const held = []
for (let i = 1; i <= count; i++) {
  const startedAt = performance.now()
  const cluster = await Cluster.start({ nodes: 3, memory: true, topics: ['orders'] })
  startsMs.push(Math.round(performance.now() - startedAt))
  const leader = await cluster.leaderOf('orders')
  const [host, port] = cluster.brokers[leader - 1].split(':')
  const client = await Client.connect({ host, port: Number(port) })
  await produceRecords(client, 'orders', 0, [{ value: 'a kettle' }])
  client.close()
  await cluster.kill(leader)
  await cluster.close()
  if (i !== count && i !== WARM_UP_COUNT) continue
  // Sockets close a moment after their `close`.
  await sleep(200)
  globalThis.gc()
  const { rss, heapUsed } = process.memoryUsage()
  held.push({
    rss,
    heapUsed,
    threads: readdirSync('/proc/self/task').length,
    descriptors: readdirSync('/proc/self/fd').length,
  })
}
console.log(JSON.stringify({ startsMs, held }))
