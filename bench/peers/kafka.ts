// Apache Kafka from its Maven artifacts, in KRaft mode: one node or three, each of them broker and controller.
//
//   default   the settings of the distribution's kafka-server-start.sh and config/server.properties
//   cache     the same, under the name that gives millrace this guarantee too
//   fsync     default, with millrace's guarantee: every batch is fsynced before it is acknowledged
//   tuned     for two cores and ample memory: 4 GiB of touched heap (2 GiB each for three nodes), two network threads,
//             1 MiB socket buffers, and broker sessions of 3 s
//   synced    tuned, with 32 I/O threads for row 10, since each blocks in its fsync
//   zgc       tuned, with the collector that has the shortest pauses and takes more CPU
//
// The distribution logs at INFO. Here Kafka logs only errors, which favours it.
import { spawnSync } from 'node:child_process'
import { Cluster } from '../../test/kit/cluster.ts'
import { kafkaClassPath, kafkaCommand, QUICK_JVM } from '../../test/kit/kafka.ts'
import { writeProperties } from '../../test/kit/kafka-process.ts'
import { runToEnd } from '../../test/kit/run.ts'
import { CLUSTER_ID, isFormatted } from '../../test/kit/settings.ts'
import { isReady } from '../compare/admin.ts'
import type { StartOptions } from '../compare/peer.ts'
import { ServerProcesses } from '../compare/server.ts'

const VERSION = '4.4.0'
/** Three nodes can take minutes on a busy machine. */
const READY_TIMEOUT_MS = 300_000

const G1 = ['-XX:+UseG1GC', '-XX:MaxGCPauseMillis=20', '-XX:InitiatingHeapOccupancyPercent=35']
const ALWAYS = ['-server', '-XX:+ExplicitGCInvokesConcurrent', '-Djava.awt.headless=true']

const AS_SHIPPED = {
  'num.network.threads': 3,
  'num.io.threads': 8,
  'socket.send.buffer.bytes': 102_400,
  'socket.receive.buffer.bytes': 102_400,
  'socket.request.max.bytes': 104_857_600,
  'num.recovery.threads.per.data.dir': 2,
}
const FOR_TWO_CORES = {
  ...AS_SHIPPED,
  'num.network.threads': 2,
  'socket.send.buffer.bytes': 1_048_576,
  'socket.receive.buffer.bytes': 1_048_576,
  'queued.max.requests': 1000,
  'num.replica.fetchers': 2,
  'replica.fetch.max.bytes': 4_194_304,
  'broker.heartbeat.interval.ms': 500,
  'broker.session.timeout.ms': 3000,
}

const FOR_SYNCS = { ...FOR_TWO_CORES, 'num.io.threads': 32 }

const DEFAULT = { heap: () => ['-Xms1g', '-Xmx1g'], collector: G1, properties: AS_SHIPPED }

export const settings = {
  default: DEFAULT,
  cache: DEFAULT,
  fsync: { ...DEFAULT, properties: { ...AS_SHIPPED, 'log.flush.interval.messages': 1 } },
  tuned: { heap: touched, collector: G1, properties: FOR_TWO_CORES },
  synced: { heap: touched, collector: G1, properties: FOR_SYNCS },
  zgc: { heap: touched, collector: ['-XX:+UseZGC'], properties: FOR_TWO_CORES },
}

function touched(nodes: number): string[] {
  const size = nodes > 1 ? '2g' : '4g'
  return [`-Xms${size}`, `-Xmx${size}`, '-XX:+AlwaysPreTouch']
}

export function jvmOf(chosen: string, nodes: number): string[] {
  const { heap, collector } = settings[chosen as keyof typeof settings]
  return [...heap(nodes), ...collector, ...ALWAYS]
}

export const name = 'kafka'
export const title = 'Apache Kafka'
export const warmUpSecondsMax = 90
export const syncedTopic = { 'flush.messages': 1 }

export function install(): string {
  kafkaClassPath(VERSION)
  return `Apache Kafka ${VERSION} on ${spawnSync('java', ['-version'], { encoding: 'utf8' }).stderr?.split('\n')[0]}`
}

export async function start({ directory, settings: chosen, nodes = 1, isSmall = false }: StartOptions) {
  const version = install()
  const { properties } = settings[chosen as keyof typeof settings]
  const jvm = isSmall ? QUICK_JVM : jvmOf(chosen, nodes)
  const replicas = Math.min(3, nodes)
  const common = {
    'listener.security.protocol.map': 'CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT',
    'offsets.topic.replication.factor': replicas,
    'transaction.state.log.replication.factor': replicas,
    'transaction.state.log.min.isr': Math.min(2, replicas),
    'share.coordinator.state.topic.replication.factor': replicas,
    'share.coordinator.state.topic.min.isr': Math.min(2, replicas),
    'auto.create.topics.enable': false,
    // The topics of one sample must be removed before the next.
    'log.segment.delete.delay.ms': 1000,
    ...properties,
  }
  const ids = Array.from({ length: nodes }, (_, index) => index + 1)
  // The kit only plans the cluster: its own launcher would add logging and change settings.
  const plan = new Cluster(directory, { ids, settings: common, isKafka: () => true })
  await plan.assignPorts()
  const files = ids.map((id) => writeProperties({ directory: plan.dataOf(id), settings: plan.settingsOf(id) }))
  // The kit would format with the Kafka of the tests, and so with its older features.
  for (const file of isFormatted({ 'log.dirs': plan.dataOf(1) }) ? [] : files)
    await runToEnd(
      kafkaCommand('kafka.tools.StorageTool', ['format', '-t', CLUSTER_ID, '-c', file], { version: VERSION }),
    )
  return new ServerProcesses({
    name: `${title} (${chosen})`,
    directory,
    ports: ids.map(plan.portOf),
    settings: { version, java: jvm.join(' '), nodes, ...properties },
    commands: files.map((file) => kafkaCommand('kafka.Kafka', [file], { jvm, version: VERSION })),
  }).ready(isReady, READY_TIMEOUT_MS)
}
