// A real node's wall clock is set while it runs. test/verify/links.ts does that to the nodes of a cluster.
import { existsSync, readFileSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { batchOf } from '../kit/batches.ts'
import { millraceCommand, startBroker } from '../kit/broker-process.ts'
import { Client, createTopic, offsetAt, produce } from '../kit/client.ts'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { run } from '../kit/run.ts'
import { SettableClock } from '../kit/settable-clock.ts'
import { until } from '../kit/until.ts'

const EARLIEST = -2
const MONTH_MS = 30 * 86_400_000

async function loneNode() {
  const directory = temporaryDirectory('wrong-clock')
  const clock = new SettableClock(`${directory}/clock`)
  const settings = { 'log.retention.check.interval.ms': 50, 'log.initial.task.delay.ms': 0 }
  const start = () => startBroker({ directory: `${directory}/data`, settings, ...clock.launch })
  const node = { directory, clock, start, broker: await start() }
  onTestFinished(() => node.broker.kill().then(() => removeDirectory(directory)))
  return node
}

/** Resolves to the start of `dated` after a whole check of retention, which shows in a topic that keeps nothing. */
async function startAfterCheck(client: Client): Promise<number> {
  const append = (topic: string) => produce(client, topic, 0, batchOf([{ value: 'x', timestampMs: -1 }]))
  for (let check = 0; check < 2; check++) {
    const { baseOffset } = await append('sized')
    await until(async () => (await startOf(client, 'sized')) > baseOffset)
  }
  return startOf(client, 'dated')
}

async function startOf(client: Client, topic: string): Promise<number> {
  return (await offsetAt(client, topic, 0, EARLIEST)).offset
}

async function withTopics(port: number): Promise<Client> {
  const client = await Client.connect(port)
  await createTopic(client, 'dated', 1, { 'message.timestamp.type': 'LogAppendTime' })
  await createTopic(client, 'sized', 1, { 'retention.bytes': 0, 'retention.ms': -1 })
  return client
}

test('a node that has doubted its clock still does after a kill and after a clean stop', async () => {
  const node = await loneNode()
  await produce(await withTopics(node.broker.port), 'dated', 0, batchOf(['fresh']))
  node.clock.set(MONTH_MS)
  const path = `${node.directory}/data/millrace-trusted-time`
  await until(
    () => existsSync(path) && /^\d+\n\d+\n$/.test(readFileSync(path, 'latin1')),
    undefined,
    'the doubt is stored',
  )
  for (const end of ['kill', 'stop'] as const) {
    await node.broker[end]()
    node.broker = await node.start()
    expect(await startAfterCheck(await Client.connect(node.broker.port))).toBe(0)
  }
  const { code, stdout } = await run(millraceCommand(['status', '-b', `127.0.0.1:${node.broker.port}`]))
  expect([code, stdout]).toEqual([1, expect.stringContaining('has jumped 30 days ahead')])
})

test('a clock that is a month ahead at a start deletes nothing, until it has stayed so for a day', async () => {
  const node = await loneNode()
  await produce(await withTopics(node.broker.port), 'dated', 0, batchOf(['fresh']))
  const startAfterRestart = async (aheadMs: number) => {
    await node.broker.stop()
    node.clock.set(aheadMs)
    node.broker = await node.start()
    return startAfterCheck(await Client.connect(node.broker.port))
  }
  expect([await startAfterRestart(MONTH_MS), await startAfterRestart(MONTH_MS)]).toEqual([0, 0])
  expect(await startAfterRestart(MONTH_MS + 25 * 3_600_000)).toBe(1)
})

test('what a node stamps while its clock is behind outlasts the correction', async () => {
  const { clock, broker } = await loneNode()
  const client = await withTopics(broker.port)
  clock.set(-MONTH_MS)
  await until(() => broker.log.includes('the clock has jumped'))
  expect((await produce(client, 'dated', 0, batchOf([{ value: 'fresh', timestampMs: Date.now() }]))).errorCode).toBe(0)
  clock.set(0)
  await until(() => broker.log.includes('the clock is trusted again'))
  expect(await startAfterCheck(client)).toBe(0)
})
