// The runs of tiered storage on one node with two shards.
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { batchOf, recordsIn } from '../../../../kit/batches.ts'
import { startBroker } from '../../../../kit/broker-process.ts'
import { alterTopic, Client, fetch, offsetAt, produce } from '../../../../kit/client.ts'
import { freePort } from '../../../../kit/ports.ts'
import { Random } from '../../../../kit/random.ts'
import { runToEnd } from '../../../../kit/run.ts'
import type { NodeSettings } from '../../../../kit/settings.ts'
import { until } from '../../../../kit/until.ts'
import { forEachLine, kcat, produceParts } from '../../../../verify/lib/corpus.ts'
import { secondsSince } from '../../../../verify/lib/parts.ts'
import { percentile, steadyLatencies } from '../../../../verify/lib/steady-client.ts'
import { megabytes, type Report, requireRoot } from '../../../../verify/lib/verify.ts'
import type { Minio } from '../../buckets.ts'
import { startMinio } from '../../buckets.ts'
import {
  bytesOnDisk,
  CONSUMER,
  create,
  EACH_SECOND,
  linesOf,
  MIB,
  PRODUCER,
  readsBack,
  TOPIC,
  untilEvicted,
} from './topic.ts'

async function startNode(directory: string, isProxied: boolean, given: NodeSettings = {}) {
  const minio = await startMinio(directory)
  const data = join(directory, 'data')
  const http = `127.0.0.1:${await freePort()}`
  const settings = { ...EACH_SECOND, ...minio.settings('one', isProxied), 'millrace.http.listener': http, ...given }
  const start = () => startBroker({ directory: data, shards: 2, settings })
  const get = (path: string) => globalThis.fetch(`http://${http}/${path}`)
  const metric = async (name: string) =>
    Number(new RegExp(`^millrace_tier_${name} (.*)`, 'm').exec(await (await get('metrics')).text())![1])
  return { minio, data, start, get, metric, broker: await start() }
}

/** The requests of each task interval are left out, because their number depends on the time. */
function takeRequests({ requests }: Minio): string {
  const sent = requests.splice(0).filter((each) => !/\/\.cluster\/|list-type=/.test(each))
  return ['PUT', 'GET', 'DELETE']
    .map((method) => `${sent.filter((each) => each.startsWith(method)).length} ${method}`)
    .join(', ')
}

export async function requests({ directory, check, say }: Report, bytes: number): Promise<void> {
  const { broker, data, minio } = await startNode(directory, true)
  const parts = linesOf(bytes, 1)
  await create(broker.port, { partitions: 1, configs: { 'segment.bytes': `${1024 * MIB}` } })
  await produceParts(broker.port, TOPIC, parts, PRODUCER)
  takeRequests(minio)
  await alterTopic(await Client.connect(broker.port), TOPIC, { 'local.retention.ms': 1 })
  await untilEvicted(data, 1)
  say(`the upload of ${megabytes(parts[0]!.bytes.length)}: ${takeRequests(minio)}`)
  check(await readsBack(broker.port, parts), `they read back identical: ${takeRequests(minio)}`)
}

export async function history({ directory, check, say }: Report, bytes: number): Promise<void> {
  let { broker, start, data, minio } = await startNode(directory, true)
  const parts = linesOf(bytes, 4, 1)
  const random = new Random(1)
  await create(broker.port, { partitions: 4 })
  await produceParts(broker.port, TOPIC, parts, PRODUCER)
  const lines = new Map(Array.from({ length: 200 }, () => [1 + random.below(parts[0]!.lines - 1), '']))
  forEachLine(parts[0]!.bytes, (line, offset) => lines.has(offset) && lines.set(offset, `${line}`))
  const sayRequests = (what: string) => say(`${what}: ${takeRequests(minio)}`)
  for (const when of ['after a kill -9 during the uploads', 'after another']) {
    await broker.kill()
    broker = await start()
    await untilEvicted(data, 4)
    sayRequests('until all is evicted')
    const sizes = parts.map((_, i) => bytesOnDisk(data, i) / MIB)
    check(
      Math.max(...sizes) <= 10,
      `${when}: the partitions have ${sizes.map((size) => size.toFixed(1)).join(', ')} MiB on disk`,
    )
    check(
      await readsBack(broker.port, parts),
      `${megabytes(parts.reduce((sum, part) => sum + part.bytes.length, 0))} of lines read back identical`,
    )
    sayRequests('the read')
    const client = await Client.connect(broker.port)
    const recordAt = async (at: number) =>
      recordsIn((await fetch(client, TOPIC, 0, at, { maxWaitMs: 30_000, maxBytes: 1 })).bytes).find(
        ({ offset }) => offset === at,
      )!
    let right = 0
    for (const [offset, line] of lines) {
      const { value, timestampMs } = await recordAt(offset)
      const first = (await offsetAt(client, TOPIC, 0, timestampMs)).offset
      const isFirst =
        (await recordAt(first)).timestampMs === timestampMs &&
        (first === 0 || (await recordAt(first - 1)).timestampMs < timestampMs)
      if (`${value}\n` === line && isFirst) right++
    }
    check(right === lines.size, `${right} of ${lines.size} random records are found by offset and by time`)
    minio.requests.length = 0
  }
}

export async function cache({ directory, check }: Report, bytes: number): Promise<void> {
  const { broker, data, metric } = await startNode(directory, false, {
    'millrace.tier.cache.bytes': 32 * MIB,
    'millrace.tier.roll.ms': 20_000,
  })
  const parts = linesOf(bytes, 50)
  await create(broker.port, {
    partitions: 50,
    configs: { 'segment.bytes': `${16 * MIB}`, 'local.retention.bytes': '0' },
  })
  // Idempotent kcats poll without a pause, so fifty at once starve each other.
  await produceParts(broker.port, TOPIC, parts, PRODUCER, 2)
  await untilEvicted(data, 50, MIB / 4)
  let received = 0
  let cached = 0
  let isDone = false
  const startedMs = performance.now()
  const reading = kcat(broker.port, CONSUMER, { onOutput: ({ length }) => (received += length) }).finally(
    () => (isDone = true),
  )
  for (; !isDone; await Promise.race([sleep(200), reading])) cached = Math.max(cached, await metric('cache_bytes'))
  check(
    received === parts.reduce((sum, part) => sum + part.bytes.length, 0),
    `one consumer gets all in ${secondsSince(startedMs)}`,
  )
  const downloaded = await metric('downloaded_bytes_total')
  const tiered = await metric('bytes')
  check(
    downloaded <= 1.2 * tiered && cached <= 32 * MIB,
    `${megabytes(downloaded)} are downloaded for ${megabytes(tiered)}, with at most ${megabytes(cached)} in the cache`,
  )
}

/** Partition 0 has the measured client, and partition 1 a writer of 1 MB/s and a reader of its history. */
export async function outage({ directory, check }: Report, downMs: number): Promise<void> {
  const { broker, data, minio, metric, get } = await startNode(directory, true, {
    'millrace.tier.cache.bytes': 8 * MIB,
  })
  await create(broker.port, { partitions: 2 })
  const [steady, writer, reader] = await Promise.all([1, 2, 3].map(() => Client.connect(broker.port)))
  const batch = batchOf(['x'.repeat(16_000)])
  const random = new Random(1)
  await alterTopic(writer!, TOPIC, { 'retention.ms': -1 })
  for (let i = 0; i < 5000; i++) await produce(writer!, TOPIC, 1, batch)
  await until(() => bytesOnDisk(data, 1) < 6 * MIB)
  const phase = async (ms: number) => {
    const endMs = performance.now() + ms
    const produced = new Set<number>()
    const fetched = new Set<number>()
    const repeat = async (pauseMs: number, codes: Set<number>, send: () => Promise<{ errorCode: number }>) => {
      for (; performance.now() < endMs; await sleep(pauseMs)) codes.add((await send()).errorCode)
    }
    const load = Promise.all([
      repeat(15, produced, () => produce(writer!, TOPIC, 1, batch)),
      repeat(500, fetched, () => fetch(reader!, TOPIC, 1, random.below(4000), { maxWaitMs: 500 })),
    ])
    return {
      p99: percentile(await steadyLatencies(steady!, TOPIC, load), 0.99),
      produced: [...produced],
      fetched: [...fetched],
    }
  }
  await phase(5000)
  const healthy = await phase(downMs / 2)
  for (const isDown of [true, false]) {
    Object.assign(minio.faults, { isDown, delayMs: 200 })
    const name = isDown ? 'down' : 'slow'
    const { p99, produced, fetched } = await phase(downMs)
    check(
      `${produced}` === '0' && fetched.every((code) => code === 0 || code === 56),
      `${name}: produce has the error codes ${produced}, and fetch ${fetched}`,
    )
    check(
      p99 <= 1.5 * healthy.p99,
      `${name}: the tail's p99 is ${p99.toFixed(2)} ms, against ${healthy.p99.toFixed(2)} ms`,
    )
    if (isDown)
      check(
        (await get('healthz')).ok && (await metric('failures')) > 0,
        `/healthz is well, and ${megabytes(await metric('pending_bytes'))} have waited ${Math.round(await metric('pending_seconds'))} s`,
      )
  }
  await untilEvicted(data, 2)
  check(broker.log.includes('tiered storage fails'), 'the log names the failure, and the uploads have caught up')
}

export async function compaction({ directory, check }: Report): Promise<void> {
  let { broker, start, metric } = await startNode(directory, false, { 'log.cleaner.backoff.ms': 500 })
  await create(broker.port, {
    partitions: 1,
    configs: {
      'cleanup.policy': 'compact',
      'delete.retention.ms': '100',
      'min.cleanable.dirty.ratio': '0.1',
      'local.retention.bytes': `${MIB}`,
    },
  })
  const expected = new Map<string, string>()
  const keys = [...Array(10_000).keys()]
  let wrong = 0
  let tombstones = 0
  let records = 0
  const write = async (pairs: readonly string[][]) => {
    for (const [key, value] of pairs) expected.set(key!, value!)
    await kcat(broker.port, ['-PZ', '-K:', '-t', TOPIC, ...PRODUCER], {
      input: pairs.map((pair) => `${pair.join(':')}\n`).join(''),
    })
    const read = (await kcat(broker.port, [...CONSUMER, '-K:']))
      .trim()
      .split('\n')
      .map((line) => line.split(':') as [string, string])
    const last = new Map(read)
    wrong += [...expected].filter(([key, value]) => (last.get(key) ?? '') !== value).length
    tombstones = read.filter(([, value]) => value === '').length
    records = read.length
  }
  for (let round = 0; round < 20; round++)
    await write(keys.map((key) => [`${key}`, `${key}.${round}`.padEnd(300, '.')]))
  await write(keys.filter((key) => key % 5 === 0).map((key) => [`${key}`, '']))
  await broker.kill()
  broker = await start()
  for (let round = 0; round < 60 && tombstones > 0; round++)
    await write(keys.slice(0, 2000).map((key) => [`other${key}`, `${round}`.padEnd(1000, '.')]))
  check(wrong === 0, `in a full read after each round, ${wrong} keys had a wrong last value or came back`)
  check(
    tombstones === 0 && records < 40_000,
    `${records} records and ${tombstones} tombstones are left, with ${megabytes(await metric('bytes'))} in the tier`,
  )
}

/** The topic has no local retention, so only the shortage evicts. */
export async function disk({ directory, check }: Report): Promise<void> {
  requireRoot('it mounts a small disk')
  const path = join(directory, 'small')
  mkdirSync(path)
  await runToEnd(['mount', '-t', 'tmpfs', '-o', 'size=300m', 'tmpfs', path])
  try {
    const { broker, minio } = await startNode(directory, true, {
      'log.dirs': `${path}/data`,
      'millrace.journal.bytes': 16 * MIB,
    })
    await create(broker.port, {
      partitions: 1,
      configs: { 'segment.bytes': `${8 * MIB}`, 'local.retention.bytes': '-2' },
    })
    const parts = linesOf(5e8, 1)
    await produceParts(broker.port, TOPIC, parts, PRODUCER)
    minio.faults.isDown = true
    const client = await Client.connect(broker.port)
    const startedMs = performance.now()
    const { errorCode } = await fetch(client, TOPIC, 0, 0, { maxWaitMs: 60_000 })
    check(
      errorCode === 56,
      `with the bucket down, a fetch gets the error ${errorCode} after ${secondsSince(startedMs)}`,
    )
    minio.faults.isDown = false
    check(await readsBack(broker.port, parts), '500 MB pass through a disk of 300 MiB, and read back')
    await kcat(broker.port, ['-P', '-t', TOPIC, ...PRODUCER], { input: 'one more\n' })
    check(!broker.log.includes('the disk is full'), 'neither the records nor the cache have made it reject producers')
  } finally {
    await runToEnd(['umount', '--lazy', path])
  }
}
