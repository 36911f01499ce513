// Measures a consumer of evicted history, beside Apache Kafka's own tiering into a directory.
//
//    node --import ./scripts/typescript.mjs bench/tiering.ts [--pairs 3] [--small] [--keep]
//
// kafka-consumer-perf-test reads the topic with its defaults. millrace's cache is a fraction of the topic, so every pass loads all.
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { batchOf } from '../test/kit/batches.ts'
import { startBroker } from '../test/kit/broker-process.ts'
import { alterTopic, Client, createTopic, offsetAt, produceAll } from '../test/kit/client.ts'
import { removeDirectory, temporaryDirectory } from '../test/kit/directories.ts'
import { kafkaTiering, startKafka } from '../test/kit/kafka-process.ts'
import { runToEnd } from '../test/kit/run.ts'
import { until } from '../test/kit/until.ts'
import { javaCommand } from './compare/java.ts'
import { charge, describeMachine } from './compare/machine.ts'
import { keepPage, machineLines, say } from './compare/page.ts'
import { preciseCpuSeconds } from './compare/processes.ts'
import { spreadOf, spreadText } from './compare/statistics.ts'
import { jvmOf, settings as kafkaSettings } from './peers/kafka.ts'

const { values: given } = parseArgs({
  options: { pairs: { type: 'string', default: '3' }, small: { type: 'boolean' }, keep: { type: 'boolean' } },
})
const [TOPIC, PARTITIONS] = ['history', [0, 1, 2, 3]]
const [pairs, batches] = given.small ? [1, 2000] : [Number(given.pairs), 62_500]
const records = batches * 16 * PARTITIONS.length
const directory = temporaryDirectory('tiering-bench')
const sides = [await start(true), await start(false)]

say('# Reading tiered history\n')
say(
  `Kafka's Java consumer, ${records / 1e6} GB in 4 partitions, batches of 16 records of 1,000 bytes, segments of 64 MiB, ${pairs} pairs.`,
)
say(
  "Both tiers are directories on the local disk. Kafka's plugin is LocalTieredStorage, from its tests. millrace checks each chunk, and sends it from the store's file.\n",
)
say(...machineLines(describeMachine(directory)))
for (const { node } of sides) await sample(node)
for (let pair = 0; pair < pairs; pair++)
  for (const { node, samples } of pair % 2 === 0 ? sides : sides.toReversed()) samples.push(await sample(node))
say("\n| | Kafka | millrace | millrace's / Kafka's |", '|---|---|---|---|')
for (const [i, name] of ['MB/s', "the broker's CPU, seconds a GB"].entries()) {
  const [theirs, ours] = sides.map(({ samples }) => samples.map((each) => each[i]!))
  say(
    `| ${name} | ${[theirs!, ours!, ours!.map((value, pair) => value / theirs![pair]!)].map((values) => spreadText(spreadOf(values))).join(' | ')} |`,
  )
}
await Promise.all(sides.map(({ node }) => node.kill()))
await removeDirectory(directory)
if (given.keep) keepPage('tiering')

async function start(isKafka: boolean) {
  const data = join(directory, isKafka ? 'kafka' : 'millrace')
  const often = { 'remote.log.manager.task.interval.ms': 1000 }
  mkdirSync(`${data}-tier`)
  const node = await (isKafka
    ? startKafka({
        directory: data,
        jvm: jvmOf('default', 1),
        settings: { ...kafkaSettings.default.properties, ...kafkaTiering(`${data}-tier`), ...often },
      })
    : startBroker({
        directory: data,
        shards: null,
        settings: {
          ...often,
          'millrace.tier.url': `file://${data}-tier`,
          'millrace.tier.cache.bytes': 256 << 20,
          'group.initial.rebalance.delay.ms': 0,
        },
      }))
  const client = await Client.connect(node.port)
  const untilLocalStart = async (offset: number) => {
    for (const partition of PARTITIONS)
      await until(async () => (await offsetAt(client, TOPIC, partition, -4)).offset === offset, 300_000)
  }
  await createTopic(client, TOPIC, PARTITIONS.length, { 'remote.storage.enable': 'true', 'segment.bytes': 64 << 20 })
  await untilLocalStart(0)
  const batch = batchOf(Array(16).fill({ value: 'x'.repeat(1000), timestampMs: Date.now() }))
  const send = () =>
    produceAll(
      client,
      TOPIC,
      PARTITIONS.map((partition) => [partition, batch]),
    )
  for (let sent = 0; sent < batches; sent += 50) await Promise.all(Array.from({ length: 50 }, send))
  await alterTopic(client, TOPIC, { 'local.retention.ms': 1 })
  await untilLocalStart(batches * 16)
  client.close()
  await runToEnd(['sync'])
  return { node, samples: [] as number[][] }
}

async function sample({ pid, port }: { pid: number; port: number }): Promise<number[]> {
  const end = charge([pid], directory, preciseCpuSeconds)
  const flags = ['--bootstrap-server', `127.0.0.1:${port}`, '--topic', TOPIC, '--num-records', records]
  const output = await runToEnd(javaCommand('org.apache.kafka.tools.ConsumerPerformance', flags), {
    timeoutSeconds: 600,
  })
  const [, , , , count, , , fetchMs] = output.trim().split('\n').at(-1)!.split(', ').map(Number)
  if (count !== records) throw new Error(output)
  return [records / fetchMs!, end().charged / (records / 1e6)]
}
