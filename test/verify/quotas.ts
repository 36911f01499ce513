// Does a quota hold over all shards of a node, without slowing others? A user with 5 MB/s produces, and then consumes,
// as fast as it can on one connection for each of three shards. It ignores the pauses that the responses ask for.
// Another user keeps a steady pace meanwhile.
//
//   npm run verify -- quotas [--small]
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { batchOf } from '../kit/batches.ts'
import { startBroker, WITH_COUNTERS } from '../kit/broker-process.ts'
import { PASSWORDS, saslSettings } from '../kit/certificates.ts'
import { Client, createTopic, fetchAll, produce } from '../kit/client.ts'
import { logIn, setQuotas } from '../kit/security.ts'
import { percentile, steadyLatencies } from './lib/steady-client.ts'
import { megabytes, verify } from './lib/verify.ts'

const QUOTA = 5e6
const SHARDS = 3
const TOLERANCE = 0.1
const P99_RATIO_MAX = 2
/** Java's producer fills a batch of this size by default. */
const BATCH = batchOf(Array.from({ length: 16 }, () => 'x'.repeat(1000)))

await verify('quotas', {}, async ({ small }, { directory, check }) => {
  const seconds = small ? 6 : 60
  const settings = {
    listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
    ...saslSettings('SASL_PLAINTEXT'),
    ...WITH_COUNTERS,
    ...(small && { 'quota.window.num': 2 }),
  }
  const broker = await startBroker({ directory: join(directory, 'data'), shards: SHARDS, settings })
  const as = async (username: keyof typeof PASSWORDS) => {
    const client = await Client.connect(broker.port)
    await logIn(client, { mechanism: 'PLAIN', username, password: PASSWORDS[username] })
    return client
  }
  const admin = await as('admin')
  const bob = await as('bob')
  await createTopic(admin, 'orders', SHARDS)
  await createTopic(admin, 'steady', 1)
  await setQuotas(admin, { user: 'alice' }, { producer_byte_rate: QUOTA, consumer_byte_rate: QUOTA })

  const loads = {
    produce: async (client: Client, partition: number) =>
      (await produce(client, 'orders', partition, BATCH)).errorCode === 0 ? BATCH.length : 0,
    consume: async (client: Client, partition: number) =>
      (await fetchAll(client, 'orders', [[partition, 0]], { partitionMaxBytes: 1 << 20 })).partitions[0]?.bytes
        .length ?? 0,
  }
  for (const [name, step] of Object.entries(loads)) {
    // The same load by a user without a quota, paced by itself, is what the other user may expect.
    const paced = await beside('admin', step, seconds / 3, QUOTA)
    const { bytes, p99Ms } = await beside('alice', step, seconds, Number.POSITIVE_INFINITY)
    const rate = bytes / seconds
    check(
      Math.abs(rate / QUOTA - 1) <= TOLERANCE,
      `${name}: ${megabytes(rate)}/s over ${seconds} s, from the first byte`,
    )
    const claim = `${name}: the other user's p99 is ${p99Ms.toFixed(1)} ms, and ${paced.p99Ms.toFixed(1)} ms beside a client that paces itself`
    check(small || p99Ms <= P99_RATIO_MAX * paced.p99Ms, claim)
  }
  await broker.stop()
  const throttled = broker.counters.shards.map(({ throttledRequests }) => throttledRequests!)
  check(
    throttled.every((count) => count > 0),
    `every shard has throttled requests: ${throttled.join(', ')}`,
  )

  async function beside(
    user: keyof typeof PASSWORDS,
    step: typeof loads.produce,
    seconds: number,
    bytesPerSecond: number,
  ) {
    const clients = await Promise.all(Array.from({ length: SHARDS }, () => as(user)))
    const startedMs = performance.now()
    const elapsedMs = () => performance.now() - startedMs
    let bytes = 0
    const running = clients.map(async (client, partition) => {
      while (elapsedMs() < seconds * 1000) {
        const moved = await step(client, partition)
        if (elapsedMs() < seconds * 1000) bytes += moved
        const aheadMs = (bytes / bytesPerSecond) * 1000 - elapsedMs()
        if (aheadMs > 0) await sleep(aheadMs)
      }
      client.close()
    })
    const latenciesMs = await steadyLatencies(bob, 'steady', Promise.all(running))
    return { bytes, p99Ms: percentile(latenciesMs, 0.99) }
  }
})
