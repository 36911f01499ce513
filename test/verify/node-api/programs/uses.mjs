// Uses one part of the package as a program would, on any runtime: `uses.mjs USE DIRECTORY`.
//
// It prints what it has seen, or the message of a rejection. It never calls `process.exit`, so it ends only if `close`
// has released everything.
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { setTimeout } from 'node:timers/promises'
import { Broker, Cluster, Engine } from 'millrace'
import { connect } from 'millrace/client'

const [use, dir] = process.argv.slice(2)
const CODECS = ['gzip', 'snappy', 'lz4', 'zstd']
const POLL_MS = 50
const settings = { 'log.cleaner.backoff.ms': POLL_MS, 'group.initial.rebalance.delay.ms': 0 }

/** It is long enough for the client to prefer a library's checksum. */
const padded = (text) => text.padEnd(2000)

async function valuesIn(topic) {
  const values = []
  for await (const batch of topic.read(0)) for (const { value } of batch) values.push(`${value}`.trim())
  return values
}

async function handled(log, call, options, count) {
  const values = []
  let member
  await new Promise((resolve) => {
    member = log[call]({ topics: ['orders'], from: 'beginning', ...options }, ({ value }) => {
      if (values.push(`${value}`.trim()) === count) resolve()
    })
  })
  await member.close()
  return values.sort()
}

async function useGroups(log, count) {
  const topic = await log.topic('orders', { partitions: 1 })
  await log.transaction('orders-1', (transaction) => transaction.send('orders', { value: 'committed' }))
  const stored = await valuesIn(topic)
  for (const protocol of ['consumer', 'classic'])
    console.log(`${protocol}: ${await handled(log, 'consume', { group: protocol, protocol }, count + 1)}`)
  console.log(`queue: ${await handled(log, 'work', { group: 'queue' }, count + 1)}`)
  console.log(`stored: ${stored}`)
}

/** The cleaner must unpack and pack each codec's batch, because it keeps one of its two records. */
async function compact(log, bootstrap) {
  const config = { 'cleanup.policy': 'compact', 'segment.ms': 1, 'min.cleanable.dirty.ratio': 0.01 }
  const topic = await log.topic('latest', { partitions: 1, config })
  for (const compression of CODECS) {
    const producer = await connect({ bootstrap, compression })
    const latest = await producer.topic('latest')
    await Promise.all(['stale', compression].map((value) => latest.send({ key: compression, value: padded(value) })))
    await producer.close()
  }
  while ((await valuesIn(topic)).includes('stale')) {
    // A segment is cleaned only when a later one has begun.
    await topic.send({ key: 'later', value: 'later' })
    await setTimeout(POLL_MS)
  }
  console.log(`compacted: ${(await valuesIn(topic)).filter((value) => value !== 'later')}`)
}

async function useBrokers(bootstrap) {
  for (const compression of CODECS) {
    const producer = await connect({ bootstrap, compression })
    await (await producer.topic('orders', { partitions: 1 })).send({ value: padded(compression) })
    await producer.close()
  }
  const log = await connect({ bootstrap })
  await useGroups(log, CODECS.length)
  await compact(log, bootstrap)
  await log.close()
}

async function useBroker(options) {
  const broker = await Broker.start(options)
  await useBrokers(broker.bootstrap)
  const second = Broker.start({ memory: true, port: broker.port })
  console.log(await second.catch(({ message }) => message.replace(broker.port, 'PORT')))
  await broker.close()
}

async function useEngine(options) {
  const engine = await Engine.open(options)
  await useGroups(engine, 0)
  await engine.close()
}

/** Each run adds a record, and finds those of the runs before. */
async function reopen(end) {
  const engine = await Engine.open({ dir })
  const topic = await engine.topic('events')
  await topic.send({ value: use })
  console.log(`${await valuesIn(topic)}`, await Engine.open({ dir }).catch(({ name }) => name))
  await end(engine)
}

const USES = {
  'broker-in-memory': () => useBroker({ memory: true, settings }),
  'broker-on-disk': () => useBroker({ settings: { ...settings, 'log.dirs': dir } }),
  'engine-in-memory': () => useEngine({ memory: true }),
  'engine-on-disk': () => useEngine({ dir }),
  closed: () => reopen((engine) => engine.close()),
  killed: () => reopen(() => process.kill(process.pid, 'SIGKILL')),

  async cluster() {
    const cluster = await Cluster.start({ memory: true, settings: { ...settings, 'millrace.log.level': 'fatal' } })
    await useBrokers(cluster.bootstrap)
    const leader = await cluster.leaderOf('orders')
    await cluster.kill(leader)
    await cluster.restart(leader)
    const log = await connect({ bootstrap: cluster.bootstrap })
    console.log(`after a kill: ${await valuesIn(await log.topic('orders'))}`)
    await log.close()
    await cluster.close()
  },

  async tier() {
    // Deno has no store by default, so it would keep the records.
    const store = 'Deno' in globalThis ? { 'millrace.tier.url': 'file:///no-such-folder' } : {}
    const engine = await Engine.open({ dir, settings: { 'remote.log.manager.task.interval.ms': POLL_MS, ...store } })
    const config = { 'remote.storage.enable': true, 'segment.bytes': 1 << 20, 'local.retention.bytes': 1 }
    const topic = await engine.topic('events', { config })
    for (const value of ['a', 'b', 'c']) await topic.send({ value: value.padEnd(700_000) })
    const has = (name) => existsSync(`${dir}/events-0/${name}`)
    while (!has('millrace.tier') || has(`${'0'.repeat(20)}.log`)) await setTimeout(POLL_MS)
    console.log(`after an eviction: ${await valuesIn(topic)}`)
    await engine.close()
  },

  async pino() {
    const { pino } = await import('pino')
    const transport = pino.transport({ target: 'millrace/pino', options: { dir, topic: 'lines' } })
    await once(transport, 'ready')
    // Pino lets the process end while its transport runs.
    transport.ref()
    pino({ base: null, timestamp: false }, transport).info('a line')
    transport.end()
    await once(transport, 'close')
    const engine = await Engine.open({ dir })
    console.log(`${await valuesIn(await engine.topic('lines'))}`)
    await engine.close()
  },
}

// A top-level await would keep Deno alive by itself.
USES[use]().catch((error) => console.log(`rejected: ${error.message}`))
