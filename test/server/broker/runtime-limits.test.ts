// The connection limits and the cleaner's settings change while a broker runs.
import { once } from 'node:events'
import { connect } from 'node:net'
import { afterEach, expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { SOFTWARE } from '../../../src/base/model/protocol-values.ts'
import { apiVersionsApi } from '../../../src/base/wire/generated/18-api-versions.ts'
import { millrace } from '../../apps/cli/millrace.ts'
import { batchOf } from '../../kit/batches.ts'
import { alterDefaults, Client, createTopic, metadata, produce } from '../../kit/client.ts'
import { type NodeSettings, soleController } from '../../kit/settings.ts'
import { TestBroker } from '../../kit/test-broker.ts'

let broker: TestBroker
let admin: Client
const opened: Client[] = []

async function start(settings: NodeSettings = {}): Promise<void> {
  broker = await TestBroker.start({ 'millrace.shards': 2, 'millrace.http.listener': '127.0.0.1:0', ...settings })
  admin = await broker.connect()
}

afterEach(async () => {
  for (const client of opened.splice(0)) client.socket.destroy()
  await broker.destroy()
})

async function set(settings: Record<string, string | number | null>): Promise<void> {
  expect(await alterDefaults(admin, settings)).toBe(ErrorCode.None)
}

async function dial(localAddress: string, port = broker.port): Promise<Client> {
  const socket = connect({ host: '127.0.0.1', port, localAddress })
  await once(socket, 'connect')
  opened.push(new Client(socket))
  return opened.at(-1)!
}

/** A connection that is served stays open. */
async function isServed(localAddress: string, port = broker.port): Promise<boolean> {
  return (await dial(localAddress, port)).call(apiVersionsApi, SOFTWARE).then(
    () => true,
    () => false,
  )
}

async function servedOf(count: number, localAddress: string): Promise<number> {
  let served = 0
  for (let i = 0; i < count; i++) if (await isServed(localAddress)) served++
  return served
}

test('the limits for addresses apply to new connections, outlast a restart, and end with their deletion', async () => {
  await start()
  const early = await dial('127.0.0.9')
  await metadata(early, [])
  await set({ 'max.connections.per.ip': 3, 'max.connections.per.ip.overrides': '127.0.0.9:0,127.0.0.8:5' })
  expect([await servedOf(6, '127.0.0.7'), await servedOf(6, '127.0.0.8'), await servedOf(1, '127.0.0.9')]).toEqual([
    3, 5, 0,
  ])
  await metadata(early, [])

  await broker.restart()
  expect(await isServed('127.0.0.9')).toBe(false)
  admin = await broker.connect()
  await set({ 'max.connections.per.ip': null, 'max.connections.per.ip.overrides': null })
  expect(await servedOf(6, '127.0.0.9')).toBe(6)
})

test("max.connections rises above the file's, and a broker's own value takes precedence", async () => {
  await start({ 'max.connections': 3 })
  expect(await servedOf(4, '127.0.0.7')).toBe(2)
  await set({ 'max.connections': 6 })
  expect(await servedOf(4, '127.0.0.7')).toBe(3)

  await set({ 'max.connections': 20 })
  expect(await millrace('config set --broker 1 max.connections=100', `127.0.0.1:${broker.port}`)).toContain('exit 0')
  expect(await servedOf(30, '127.0.0.7')).toBe(30)
})

test('a new rate of connections slows them down', async () => {
  await start()
  await set({ 'max.connection.creation.rate': 10 })
  const beganMs = performance.now()
  // The first ten are the second's worth that may come at once.
  expect(await servedOf(30, '127.0.0.7')).toBe(30)
  expect(performance.now() - beganMs).toBeGreaterThan(1800)
})

test("an address that is shut out cannot reach the controller's listener either", async () => {
  const settings = await soleController()
  await start(settings)
  await set({ 'max.connections.per.ip.overrides': '127.0.0.9:0' })
  const port = Number(`${settings['controller.quorum.voters']}`.split(':')[1])
  expect([await isServed('127.0.0.8', port), await isServed('127.0.0.9', port)]).toEqual([true, false])
})

test('a value that would shut the caller out, or that no broker can work with, is refused', async () => {
  await start()
  const run = async (line: string) => (await millrace(`config ${line}`, `127.0.0.1:${broker.port}`)).join()
  for (const [setting, reason] of [
    ['max.connections=0', 'shut out every client'],
    ['max.connections.per.ip=0', 'give 127.0.0.1 a count'],
    ['max.connections.per.ip.overrides=127.0.0.1:0', 'give 127.0.0.1 a count'],
    ['max.connections.per.ip.overrides=localhost:0', 'give 127.0.0.1 a count'],
    ['max.connections.per.ip.overrides=nonsense', 'not a list of host:count'],
    ['listener.name.plaintext.max.connections=5', 'Cannot update these configs dynamically'],
    ['log.cleaner.io.max.bytes.per.second=0', 'is not above 0'],
    ['log.cleaner.io.buffer.load.factor=1.5', 'not between 0 and 1'],
    ['log.cleaner.dedupe.buffer.size=100', 'the least it may be'],
  ])
    expect(await run(`set --broker 1 ${setting}`)).toMatch(new RegExp(`^exit 1.*${reason}`))

  await set({ 'max.connections.per.ip': 0, 'max.connections.per.ip.overrides': '127.0.0.1:50' })
  expect(await isServed('127.0.0.7')).toBe(false)
  expect(await alterDefaults(admin, { 'max.connections.per.ip.overrides': null })).toBe(ErrorCode.InvalidRequest)
})

/** Creates a compacted topic whose sealed segment has this many different keys. */
async function createDirtyTopic(name: string, keyCount: number): Promise<void> {
  await createTopic(admin, name, 1, { 'cleanup.policy': 'compact', 'segment.ms': 1000, 'min.cleanable.dirty.ratio': 0 })
  const write = async (count: number, from: number, timestampMs: number) => {
    const records = Array.from({ length: count }, (_, i) => ({ key: `${from + i}`, value: 'x', timestampMs }))
    expect((await produce(admin, name, 0, batchOf(records))).errorCode).toBe(ErrorCode.None)
  }
  const nowMs = Date.now()
  for (let from = 0; from < keyCount; from += 10_000) await write(Math.min(10_000, keyCount - from), from, nowMs - 5000)
  await write(1, 0, nowMs)
}

const passes = () => broker.metric('millrace_cleaner_passes_total')

/** Resolves when the only shard has not looked for dirty logs for two seconds, although its backoff is far shorter. */
const untilNotScanning = () => expect.poll(() => broker.metric('millrace_cleaner_idle_seconds')).toBeGreaterThan(2)

test('a shorter backoff, or a first thread, starts the cleaner at once', async () => {
  await start({ 'millrace.shards': 1, 'log.cleaner.backoff.ms': 3_600_000 })
  await createDirtyTopic('first', 10)
  await set({ 'log.cleaner.backoff.ms': 20 })
  await expect.poll(passes).toBe(1)

  await set({ 'log.cleaner.threads': 0 })
  await broker.restart({ 'millrace.shards': 1, 'millrace.http.listener': '127.0.0.1:0', 'log.cleaner.backoff.ms': 20 })
  admin = await broker.connect()
  await createDirtyTopic('second', 10)
  await untilNotScanning()
  expect(await passes()).toBe(0)
  await set({ 'log.cleaner.threads': 2 })
  await expect.poll(passes).toBe(1)
})

test('a new rate reaches a pass that is running, and a smaller map splits the next', async () => {
  await start({ 'millrace.shards': 1, 'log.cleaner.backoff.ms': 20 })
  await set({ 'log.cleaner.io.max.bytes.per.second': 1 })
  await createDirtyTopic('slow', 1000)
  await untilNotScanning()
  expect(await passes()).toBe(0)
  await set({ 'log.cleaner.io.max.bytes.per.second': null })
  await expect.poll(passes).toBe(1)

  // A key takes 24 bytes, so this map holds 21,845 of the 30,000.
  await set({ 'log.cleaner.dedupe.buffer.size': 1 << 20, 'log.cleaner.io.buffer.load.factor': 0.5 })
  await createDirtyTopic('wide', 30_000)
  await expect.poll(passes).toBe(3)
})
