// Do clients notice when shards begin and end, and how soon does a sudden load get its shards?
//
//   node bench/shard-changes.ts [--only waits,surge] [--samples 3] [--release DIRECTORY] [--small]
//
// A preload makes Node.js report more cores. For the waits it also makes the threads seem busy and idle in turns, so
// the load is light, and what clients wait for is the change. For the surge a thread's wait for a core counts as
// work.
import { rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { throwIfError } from '../src/client/client.ts'
import { batchOf } from '../test/kit/batches.ts'
import { type BrokerOptions, type BrokerProcess, startBroker } from '../test/kit/broker-process.ts'
import { alterTopic, Client, createTopic, fetch, produce, produceAll } from '../test/kit/client.ts'
import { temporaryDirectory } from '../test/kit/directories.ts'
import { commit, findCoordinators } from '../test/kit/group-client.ts'
import { onHostWith } from '../test/kit/large-host.ts'
import { until } from '../test/kit/until.ts'
import { writeEvents } from './compare/everyday.ts'
import { describeMachine } from './compare/machine.ts'
import { machineLines, say, tableHead, tableRow } from './compare/page.ts'
import { spreadOf, spreadText } from './compare/statistics.ts'
import { runLoad } from './load/generator.ts'

const { values: given } = parseArgs({
  options: {
    only: { type: 'string', default: 'waits,surge' },
    samples: { type: 'string', default: '3' },
    release: { type: 'string' },
    small: { type: 'boolean', default: false },
  },
})
const samples = given.small ? 1 : Number(given.samples)
const SCALE = given.small ? 0.01 : 1
const PARTITIONS = [0, 1]
/** A commit of this many partitions takes 75 kB of the log. */
const COMMITTED_PARTITIONS = 1000
const LITTLE = { segments: 1, producers: 0, commits: 1 }
const MUCH = { segments: 2000 * SCALE, producers: 100_000 * SCALE, commits: 940 * SCALE }
const SURGE_SHARDS = given.small ? 2 : 16
const SURGE_SECONDS = given.small ? 8 : 30
const root = temporaryDirectory('shard-changes')
process.once('exit', () => rmSync(root, { recursive: true, force: true, maxRetries: 5 }))

say('# Changes of shards\n', `Samples: ${samples}.\n`)
if (given.only.includes('waits')) {
  say('In each sample a shard begins, takes one of two partitions, gives it back and ends.\n')
  say(tableHead('state', ...['produce', 'fetch', 'commit'].map((request) => `longest ${request}, ms`)))
  say(tableRow('little', ...columnsOf(await waits('little', LITTLE))))
  say(tableRow('much', ...columnsOf(await waits('much', MUCH))), '')
  say(`With much state, each partition has ${MUCH.segments} segments and ${MUCH.producers} producers.`, '')
}
if (given.only.includes('surge')) {
  const all: number[][] = []
  for (let i = 0; i < samples; i++) all.push(await surge(`surge-${i}`))
  say('A node with one shard suddenly gets gzip batches for 128 partitions.\n')
  say(tableHead('shards', 'all have begun, s', 'all have partitions, s'))
  say(tableRow(`${SURGE_SHARDS} shards`, ...columnsOf(all)), '')
}
say(...machineLines(describeMachine(root)))
process.exit()

function columnsOf(rows: readonly number[][]): string[] {
  return rows[0]!.map((_, column) => spreadText(spreadOf(rows.map((row) => row[column]!))))
}

function start(name: string, options: Partial<BrokerOptions>): Promise<BrokerProcess> {
  const release = given.release && { release: resolve(given.release) }
  return startBroker({ directory: join(root, name), shards: null, ...release, ...options })
}

function linesOf({ log }: BrokerProcess, message: string): { time: string; shards?: number[]; to?: number }[] {
  return log.split('\n').flatMap((line) => (line.includes(`"msg":"${message}"`) ? [JSON.parse(line)] : []))
}

function batch(value: string, producerId = -1): Buffer {
  const producer = producerId >= 0 && { producerId, producerEpoch: 0, baseSequence: 0 }
  return batchOf([{ value, timestampMs: Date.now() }], { ...producer })
}

async function fill(port: number, { segments, producers, commits }: typeof MUCH): Promise<void> {
  const client = await Client.connect(port)
  const send = async (bytes: Buffer) => {
    const batches = PARTITIONS.map((partition) => [partition, bytes] as const)
    for (const { errorCode } of await produceAll(client, 'orders', batches)) throwIfError(errorCode)
  }
  // Each batch is later than the one before it, and so begins a segment.
  await createTopic(client, 'orders', PARTITIONS.length, { 'segment.ms': '1' })
  for (let i = 0; i < segments; i++)
    await send(batchOf([{ value: 'old', timestampMs: Date.now() - 2 * (segments - i) }]))
  throwIfError(await alterTopic(client, 'orders', { 'segment.ms': '604800000' }))
  for (let first = 0; first < producers; first += 100)
    await Promise.all(Array.from({ length: 100 }, (_, i) => send(batch('a job is done', first + i))))

  await createTopic(client, 'wide', COMMITTED_PARTITIONS)
  await findCoordinators(client, ['billing'])
  await until(async () => (await commit(client, 'billing', 'wide', { 0: 0 }))[0] === 0)
  const offsets = Object.fromEntries(Array.from({ length: COMMITTED_PARTITIONS }, (_, partition) => [partition, 1]))
  for (let i = 0; i < commits; i++) throwIfError((await commit(client, 'billing', 'wide', offsets))[0]!)
}

/** Resolves to the longest waits of each sample. It rejects if a client gets an error. */
async function waits(name: string, state: typeof MUCH): Promise<number[][]> {
  const host = onHostWith(3)
  const filling = await start(name, { shards: 1 })
  await fill(filling.port, state)
  await filling.stop()
  const environment = { ...host.environment, HOST_BUSY_MS: '5000' }
  const broker = await start(name, { ...host, environment, settings: { 'millrace.shards.gather.ms': 1000 } })
  const connect = () => Client.connect(broker.port)
  const committer = await connect()
  await until(async () => (await commit(committer, 'billing', 'wide', { 0: 2 }))[0] === 0, 120_000)

  const longestMs = [0, 0, 0]
  let isOver = false
  const repeat = async (column: number, request: () => Promise<number>) => {
    for (; !isOver; await sleep(5)) {
      const beganMs = performance.now()
      throwIfError(await request())
      longestMs[column] = Math.max(longestMs[column]!, performance.now() - beganMs)
    }
  }
  const use = async (partition: number) => {
    const producer = await connect()
    const consumer = await connect()
    const { baseOffset } = await produce(producer, 'orders', partition, batch('first'))
    await Promise.all([
      repeat(0, async () => (await produce(producer, 'orders', partition, batch('next'))).errorCode),
      repeat(1, async () => (await fetch(consumer, 'orders', partition, baseOffset, { maxBytes: 100 })).errorCode),
    ])
  }
  const clients = [
    ...PARTITIONS.map(use),
    repeat(2, async () => (await commit(committer, 'billing', 'wide', { 0: 3 }))[0]!),
  ]
  const untilNextEnd = () => {
    const { length } = linesOf(broker, 'shards have ended')
    return Promise.race([until(() => linesOf(broker, 'shards have ended').length > length, 120_000), ...clients])
  }

  // The first change may meet the start's own work, such as the load of the coordinator.
  await untilNextEnd()
  const all: number[][] = []
  while (all.length < samples) {
    const spreadCount = linesOf(broker, 'the load is spread').length
    longestMs.fill(0)
    await untilNextEnd()
    if (linesOf(broker, 'the load is spread').length === spreadCount) throw new Error('no partition has moved')
    all.push([...longestMs])
  }
  isOver = true
  await Promise.all(clients)
  await broker.kill()
  return all
}

async function surge(name: string): Promise<number[]> {
  const broker = await start(name, onHostWith(SURGE_SHARDS + 1))
  await createTopic(await Client.connect(broker.port), 'surge', 128)
  const traffic = { connections: 128, inflight: 5, idempotent: true, batch: writeEvents(root, 'gzip') }
  const load = { mode: 'produce', port: broker.port, topic: 'surge', acks: -1, ...traffic } as const
  // The first call builds the generator.
  await runLoad({ ...load, requestsMax: 1, seconds: 1 })
  const startedMs = Date.now()
  await runLoad({ ...load, seconds: SURGE_SECONDS })
  await broker.kill()
  rmSync(join(root, name), { recursive: true })
  const last = SURGE_SHARDS - 1
  const lines = [
    linesOf(broker, 'shards have begun').find(({ shards }) => shards!.includes(last)),
    linesOf(broker, 'the load is spread').find(({ to }) => to === last),
  ]
  return lines.map((line) => (line ? (Date.parse(line.time) - startedMs) / 1000 : Number.POSITIVE_INFINITY))
}
