// The engine and the brokers of tests have a store without any setting.
import { existsSync, readdirSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { Client, createTopic } from '../../kit/client.ts'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
import { fill, numbers, padded, read, TIERED, untilEvicted } from '../../kit/tiered-topic.ts'
import { until } from '../../kit/until.ts'
import { millracePackage } from '../../services/registry/rest.ts'

const { Broker, Cluster, Engine } = millracePackage
const settings = { 'remote.log.manager.task.interval.ms': 50 }

test.each([
  ['a broker in memory', () => Broker.start({ memory: true, settings })],
  ['a cluster', () => Cluster.start({ nodes: 1, settings })],
])('%s', async (_, start) => {
  const node = await start()
  onTestFinished(() => node.close())
  const client = await Client.connect(Number(node.bootstrap.split(':')[1]))
  await createTopic(client, 'events', 1, TIERED)
  await fill(client, 0, 250)
  await untilEvicted(client, 200)
  expect(await read(client)).toEqual(numbers(0, 250))
})

test.each([0, 2])('the engine with %i shards', async (shards) => {
  const directory = temporaryDirectory('tier')
  onTestFinished(() => removeDirectory(directory))
  const dir = `${directory}/log`
  for (const isFirst of [true, false]) {
    const engine = await Engine.open({ dir, shards, settings })
    const log = await engine.topic('events', { config: TIERED })
    for (const n of numbers(0, isFirst ? 350 : 0))
      while (!log.append(0, { value: Buffer.from(padded(n)) })) await engine.ready()
    await log.flush()
    const has = (name: string) => existsSync(`${dir}/events-0/${name}`)
    const isEvicted = () =>
      has('millrace.tier') &&
      !has(`${'0'.repeat(20)}.log`) &&
      readdirSync(`${dir}/events-0`).some((name) => name.endsWith('.log'))
    await until(isEvicted)
    const values: number[] = []
    for await (const batch of log.read(0)) for (const { value } of batch) values.push(Number(`${value}`))
    await engine.close()
    expect([values, existsSync(`${dir}-tier`)]).toEqual([numbers(0, 350), true])
  }
})
