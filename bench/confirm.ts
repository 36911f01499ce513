// Checks the load generator's findings with other programs: librdkafka's rdkafka_performance, and Apache Kafka's
// kafka-producer-perf-test, kafka-consumer-perf-test and kafka-e2e-latency. They run against both brokers in turn, and
// CPU is charged as in compare.ts.
//
//   npm run bench:confirm -- [--pairs 3] [--settings tuned] [--tools rdkafka,java] [--only TEXT] [--directory=PATH]
//     [--small]
//
// rdkafka_performance needs a C compiler and librdkafka's build dependencies; `--tools java` does not. `--only` selects
// the runs whose program or load contains the text. `--output=FOLDER` keeps the page.
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { removeDirectory, temporaryDirectory } from '../test/kit/directories.ts'
import { killNodes } from '../test/kit/node-process.ts'
import { run } from '../test/kit/run.ts'
import { createTopic, deleteTopic } from './compare/admin.ts'
import { javaCommand } from './compare/java.ts'
import { charge, describeMachine, syncFileSystem } from './compare/machine.ts'
import { keepPage, machineLines, say, tableHead, tableRow } from './compare/page.ts'
import { compare, type Measures, takePairs, type Values } from './compare/pairs.ts'
import type { Peer } from './compare/peer.ts'
import { rdkafkaPerformance } from './compare/rdkafka-performance.ts'
import { bootstrapOf, type Server } from './compare/server.ts'
import { spreadText } from './compare/statistics.ts'
import { chargedCpu, more, p50, p99, processCpu } from './compare/values.ts'
import * as kafka from './peers/kafka.ts'
import * as millrace from './peers/millrace.ts'

interface ToolRun extends Record<'tool' | 'program' | 'title', string> {
  records: number
  partitions?: number
  measures: Measures
  /** This run fills the topic first. */
  before?: ToolRun
  command(bootstrap: string, topic: string): string[]
  read(output: string): Values
}

const SECONDS_MAX = 300
const PARTITIONS = 4

const { values: given } = parseArgs({
  options: {
    pairs: { type: 'string' },
    settings: { type: 'string', default: 'tuned' },
    tools: { type: 'string', default: 'rdkafka,java' },
    only: { type: 'string', default: '' },
    directory: { type: 'string', default: tmpdir() },
    output: { type: 'string' },
    small: { type: 'boolean', default: false },
  },
})
const isSmall = given.small
const pairs = Number(given.pairs ?? (isSmall ? 1 : 3))
const size = (full: number, small: number) => (isSmall ? small : full)

const CPU = { cpu: chargedCpu('s per million records'), processCpu: processCpu('s per million records') }
const THROUGHPUT = { rate: more('records', '/s'), ...CPU }
const LATENCY = { p50, p99 }

const RUNS = [
  rdkafkaProduce('1 KB records', 1000, size(2_000_000, 30_000)),
  rdkafkaProduce('100 B records', 100, size(10_000_000, 200_000)),
  rdkafkaConsume('1 KB records, from the beginning', 1000, size(2_000_000, 30_000)),
  javaProduce('1 KB records', 1000, size(2_000_000, 30_000), -1),
  javaProduce('100 B records', 100, size(10_000_000, 200_000), -1),
  javaProduce('1 KB records at 10,000 a second', 1000, size(200_000, 20_000), 10_000),
  javaConsume('1 KB records, from the beginning', 1000, size(2_000_000, 30_000)),
  javaEndToEnd('one record after the other', size(10_000, 500)),
].filter(
  ({ tool, program, title }) => given.tools.split(',').includes(tool) && `${program} ${title}`.includes(given.only),
)

// A failing build should show before the warm-up.
if (RUNS.some(({ tool }) => tool === 'rdkafka')) rdkafkaPerformance()
const directory = temporaryDirectory('confirm', given.directory)
try {
  say('# Other load generators\n', ...machineLines(describeMachine(directory)))
  const sides = { ours: await start(millrace), theirs: await start(kafka) }
  const warmUp = javaProduce('warm-up', 1000, size(600_000, 20_000), size(10_000, -1))
  for (const server of Object.values(sides)) await sampleOf(warmUp, server)
  say('', tableHead('program', 'load', 'measure', 'millrace', 'Apache Kafka', 'ratio', 'ahead'))
  for (const each of RUNS) {
    const peers = [{ run: 1, sample: () => sampleOf(each, sides.theirs) }]
    const [taken] = await takePairs({ pairs, ours: () => sampleOf(each, sides.ours), peers })
    for (const { label, ours, theirs, ratio } of compare(each.measures, taken!.pairs)) {
      const ahead = ratio.median === 1 ? 'neither' : ratio.median > 1 ? 'millrace' : 'Apache Kafka'
      say(tableRow(each.program, each.title, label, ...[ours, theirs, ratio].map(spreadText), ahead))
    }
  }
} finally {
  await killNodes()
  await removeDirectory(directory)
}
if (given.output !== undefined && !isSmall) keepPage('confirm', given.output)

async function start(peer: Peer): Promise<Server> {
  const settings = given.settings in peer.settings ? given.settings : 'tuned'
  const server = await peer.start({ directory: join(directory, peer.name), settings })
  say(`- ${server.name}: ${JSON.stringify(server.settings)}`)
  return server
}

async function sampleOf({ partitions = PARTITIONS, before, command, read, records }: ToolRun, server: Server) {
  const topic = `confirm-${performance.now().toFixed(0)}`
  await createTopic(server, topic, { partitions })
  if (before) await execute(server, before.command(bootstrapOf(server), topic))
  syncFileSystem(directory)
  const words = command(bootstrapOf(server), topic)
  const endCharge = charge(server.pids, directory)
  const found = read(await execute(server, words))
  const cpu = endCharge()
  await deleteTopic(server, topic)
  const millions = records / 1e6
  return { values: { ...found, cpu: cpu.charged / millions, processCpu: cpu.process / millions } }
}

function rdkafkaProduce(title: string, bytes: number, records: number): ToolRun {
  const options = ['-s', `${bytes}`, '-c', `${records}`, '-a', '1', '-q']
  const batches = ['-X', 'queue.buffering.max.messages=500000', '-X', 'linger.ms=5', '-X', 'batch.size=131072']
  return {
    tool: 'rdkafka',
    program: 'rdkafka_performance -P',
    title,
    records,
    measures: THROUGHPUT,
    command: (bootstrap, topic) => [rdkafkaPerformance(), '-P', '-t', topic, '-b', bootstrap, ...options, ...batches],
    read: (text) => ({ rate: lastOf(text, /delivered[^:]*: ([\d.]+) msgs\/s/g) }),
  }
}

/** This mode of the tool reads only one partition to its end. */
function rdkafkaConsume(title: string, bytes: number, records: number): ToolRun {
  const produce = rdkafkaProduce(title, bytes, records)
  const options = ['-p', '0', '-o', 'beginning', '-c', `${records}`, '-q']
  return {
    ...produce,
    program: 'rdkafka_performance -C',
    partitions: 1,
    before: produce,
    command: (bootstrap, topic) => [rdkafkaPerformance(), '-C', '-t', topic, '-b', bootstrap, ...options],
    read: (text) => ({ rate: lastOf(text, /consumed in [^:]*: ([\d.]+) msgs\/s/g) }),
  }
}

function javaProduce(title: string, bytes: number, records: number, throughput: number): ToolRun {
  const options = ['--num-records', `${records}`, '--record-size', `${bytes}`, '--throughput', `${throughput}`]
  // A quarter of the records do not count, because the tool's JVM starts cold each time.
  const warm = ['--warmup-records', `${Math.round(records / 4)}`]
  const properties = [
    ...warm,
    '--command-property',
    'acks=1',
    'batch.size=131072',
    `linger.ms=${throughput === -1 ? 5 : 0}`,
  ]
  return {
    tool: 'java',
    program: 'kafka-producer-perf-test',
    title,
    records,
    measures: throughput === -1 ? THROUGHPUT : { ...LATENCY, ...CPU },
    command: (bootstrap, topic) => {
      const where = ['--bootstrap-server', bootstrap, '--topic', topic]
      return javaCommand('org.apache.kafka.tools.ProducerPerformance', [...where, ...options, ...properties])
    },
    read: (text) => ({
      rate: lastOf(text, /, ([\d.]+) records\/sec/g),
      p50: lastOf(text, /([\d.]+) ms 50th/g),
      p99: lastOf(text, /([\d.]+) ms 99th/g),
    }),
  }
}

function javaConsume(title: string, bytes: number, records: number): ToolRun {
  const produce = javaProduce(title, bytes, records, -1)
  const options = ['--num-records', `${records}`, '--timeout', '30000', '--hide-header']
  return {
    ...produce,
    program: 'kafka-consumer-perf-test',
    measures: THROUGHPUT,
    before: produce,
    command: (bootstrap, topic) => {
      const where = ['--bootstrap-server', bootstrap, '--topic', topic]
      return javaCommand('org.apache.kafka.tools.ConsumerPerformance', [...where, ...options])
    },
    // The last column is the records per second of fetching, without the rebalance.
    read: (text) => ({ rate: Number(text.trim().split('\n').at(-1)!.split(', ').at(-1)) }),
  }
}

function javaEndToEnd(title: string, records: number): ToolRun {
  return {
    tool: 'java',
    program: 'kafka-e2e-latency',
    title,
    records,
    partitions: 1,
    measures: LATENCY,
    command: (bootstrap, topic) =>
      javaCommand('org.apache.kafka.tools.EndToEndLatency', [bootstrap, topic, `${records}`, '1', '100']),
    read: (text) => {
      const [, p50, p99] = /50th = ([\d.]+), 99th = ([\d.]+)/.exec(text)!
      return { p50: Number(p50), p99: Number(p99) }
    },
  }
}

async function execute({ name }: Server, command: string[]): Promise<string> {
  const { code, stdout, stderr } = await run(command, { timeoutSeconds: SECONDS_MAX })
  const text = `${stderr}${stdout}`
  if (code === 0 || hasDeliveredMore(text)) return text
  throw new Error(`${name}: ${command.slice(0, 6).join(' ')} … exited with ${code}:\n${text.slice(-2000)}`)
}

/** rdkafka_performance exits with 1 if a record is delivered while it counts the undelivered ones. */
function hasDeliveredMore(text: string): boolean {
  const [, produced, delivered] = /(\d+) messages produced .* (\d+) delivered \(offset \d+, 0 failed\)/.exec(text) ?? []
  return Number(delivered) > Number(produced)
}

function lastOf(text: string, pattern: RegExp): number {
  const found = [...text.matchAll(pattern)].at(-1)
  if (found === undefined) throw new Error(`no ${pattern} in:\n${text.slice(-2000)}`)
  return Number(found[1])
}
