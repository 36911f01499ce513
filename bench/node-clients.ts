// How does millrace's Node client compare with the others, on the same broker?
//
//   node --import ./scripts/typescript.mjs bench/node-clients.ts [--samples 3] [--seconds 2] [--clients A,B] [--before DIR] [--keep]
//
// With --before, the client of another built checkout takes turns with the others.
// The broker's directory is in memory, so that the clients are the limit and not the disk. All run on Node 24.
import { dirname, join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { CONFLUENT_PACKAGE, linkingLibrdkafka } from '../scripts/clients/lib/librdkafka.ts'
import { node24, npmPackages } from '../scripts/clients/lib/node-programs.ts'
import { connect } from '../src/node-api/index.ts'
import { millraceCommand, startBroker } from '../test/kit/broker-process.ts'
import { removeDirectory, temporaryDirectory } from '../test/kit/directories.ts'
import { runToEnd } from '../test/kit/run.ts'
import { describeMachine } from './compare/machine.ts'
import { keepPage, machineLines, say, tableHead, tableRow } from './compare/page.ts'
import { spreadOf, spreadText } from './compare/statistics.ts'

const PEERS = { kafkajs: '2.2.4', '@platformatic/kafka': '2.15.0', '@confluentinc/kafka-javascript': '1.11.1' }
const PARTITIONS = 6
const LOADS = [
  { rows: ['produce 100 B, records/s'], recordBytes: 100 },
  { rows: ['produce 1 KB, records/s'], recordBytes: 1000 },
  { rows: ['consume 100 B, records/s'], recordBytes: 100, count: 1_500_000 },
  { rows: ['consume 1 KB, records/s'], recordBytes: 1000, count: 600_000 },
  { rows: ['lone send, p50 ms', 'p99', 'until consumed too, p50 ms', 'p99'], recordBytes: 100, isLone: true },
]

const { values: given } = parseArgs({
  options: {
    samples: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '2' },
    clients: { type: 'string', default: ['millrace', ...Object.keys(PEERS)].join() },
    before: { type: 'string' },
    keep: { type: 'boolean', default: false },
  },
})
const before = given.before === undefined ? null : resolve(given.before)
const names = [...given.clients.split(','), ...(before === null ? [] : ['before'])]
const packages = installPeers()
const directory = temporaryDirectory('node-clients', '/dev/shm')
const settings = { 'group.initial.rebalance.delay.ms': 0, 'log.segment.delete.delay.ms': 0 }
const broker = await startBroker({ directory: join(directory, 'broker'), shards: 1, settings })
const bootstrap = `127.0.0.1:${broker.port}`
const log = await connect({ bootstrap })
let topicCount = 0

say('# Node clients\n', `Keyed records in ${PARTITIONS} partitions, acks=all, on Node 24. Samples: ${given.samples}.\n`)
say(...machineLines(describeMachine(directory)), ...Object.entries(PEERS).map((peer) => `- ${peer.join(': ')}`), '')
say(tableHead('load', ...names))
try {
  for (const { rows, ...load } of LOADS) {
    const backlog = load.count === undefined ? null : await newTopic(load.count, load.recordBytes)
    const samples = names.map((): number[][] => [])
    for (let round = 0; round < Number(given.samples); round++)
      for (const [i, name] of names.entries()) samples[i]!.push(await sample({ ...load, name }, backlog))
    for (const [i, row] of rows.entries())
      say(tableRow(row, ...samples.map((all) => spreadText(spreadOf(all.map((each) => each[i]!))))))
  }
  if (given.keep) keepPage('node-clients')
} finally {
  await log.close()
  await broker.kill()
  await removeDirectory(directory)
}

async function sample(load: object, backlog: string | null): Promise<number[]> {
  const topic = backlog ?? (await newTopic(0, 0))
  const order = JSON.stringify({ ...load, topic, bootstrap, packages, before, seconds: Number(given.seconds) })
  const output = await runToEnd([node24(), join(import.meta.dirname, 'node-clients/sample.mjs'), order], {
    timeoutSeconds: 60,
  })
  if (backlog === null) await runToEnd(millraceCommand(['topic', 'delete', topic, '-b', bootstrap]))
  return JSON.parse(output.trim().split('\n').at(-1)!)
}

/** The batches have about 16 KB, as those of a default producer do. */
async function newTopic(count: number, recordBytes: number): Promise<string> {
  const topic = await log.topic(`bench-${topicCount++}`, { partitions: PARTITIONS })
  const value = Buffer.alloc(recordBytes, 'x')
  for (let i = 1; i <= count; i++) {
    while (!topic.append(i % PARTITIONS, { key: `key-${i % 1000}`, value })) await log.ready()
    if (i % (PARTITIONS * (16_000 / recordBytes)) === 0 || i === count) await topic.flush()
  }
  return topic.name
}

function installPeers(): string {
  const env = {
    ...linkingLibrdkafka(PEERS[CONFLUENT_PACKAGE]),
    PATH: `${dirname(node24())}:${process.env.PATH}`,
    npm_config_nodedir: dirname(dirname(node24())),
    JOBS: '2',
  }
  return npmPackages(`node-clients-${Object.values(PEERS).join('-')}`, PEERS, { env, options: ['--build-from-source'] })
}
