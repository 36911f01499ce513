// A node of Apache Kafka in a child process: broker, controller or both, as its settings say.

import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import type { FormatOptions } from './broker-process.ts'
import { cached, install } from './cache.ts'
import { KAFKA_VERSION, kafkaCommand, QUICK_JVM, runKafka } from './kafka.ts'
import { NodeProcess } from './node-process.ts'
import { freePort } from './ports.ts'
import { CLUSTER_ID, isFormatted, type NodeSettings, propertiesOf, soleController } from './settings.ts'

/** Two nodes and a tool fit into a small machine with this. */
const SMALL_BUFFERS = { 'log.cleaner.dedupe.buffer.size': 4 << 20 }
const LOG_AT_INFO = '-Dorg.apache.logging.log4j.level=INFO'
const SINGLE_NODE = {
  'node.id': 1,
  'process.roles': 'broker,controller',
  'offsets.topic.replication.factor': 1,
  'offsets.topic.num.partitions': 8,
  'transaction.state.log.replication.factor': 1,
  'transaction.state.log.min.isr': 1,
  'transaction.state.log.num.partitions': 8,
  'share.coordinator.state.topic.replication.factor': 1,
  'share.coordinator.state.topic.min.isr': 1,
  'group.initial.rebalance.delay.ms': 0,
}

export interface KafkaOptions extends FormatOptions {
  /** The default of `log.dirs`. The node's other files are `${directory}.properties` and `${directory}.stderr`. */
  readonly directory: string
  /** Settings that begin with `millrace.` are left out. */
  readonly settings: NodeSettings
  /** The options of the JVM. The default is `QUICK_JVM`. */
  readonly jvm?: readonly string[]
}

/** Writes the node's settings to a file, and returns its path. It adds no setting but `log.dirs`. */
export function writeProperties({ directory, settings }: KafkaOptions): string {
  const lines = propertiesOf({ 'log.dirs': directory, ...settings }).filter((line) => !line.startsWith('millrace.'))
  mkdirSync(dirname(directory), { recursive: true })
  writeFileSync(`${directory}.properties`, `${lines.join('\n')}\n`)
  return `${directory}.properties`
}

/** Formats those of `log.dirs` that are not formatted yet. */
export async function formatKafka(options: KafkaOptions): Promise<void> {
  const { directory, settings, clusterId = CLUSTER_ID, formatting = [] } = options
  if (isFormatted({ 'log.dirs': directory, ...settings })) return
  const flags = ['--ignore-formatted', '-t', clusterId, '-c', writeProperties(options), ...formatting]
  await runKafka('kafka.tools.StorageTool', 'format', ...flags)
}

export class KafkaProcess extends NodeProcess {
  /** The port of its first listener. */
  readonly port: number
  readonly #options: KafkaOptions

  /** Launches a formatted node without waiting, for one that is not ready before others have started. */
  constructor(options: KafkaOptions) {
    const { directory, settings, jvm = QUICK_JVM } = options
    const file = writeProperties({ directory, settings: { ...SMALL_BUFFERS, ...settings } })
    const command = kafkaCommand('kafka.Kafka', [file], { jvm: [LOG_AT_INFO, ...jvm] })
    super(command, { stderrPath: `${directory}.stderr`, cwd: dirname(directory) })
    this.#options = options
    this.port = Number(/:(\d+)(,|$)/.exec(`${settings.listeners}`)?.[1])
  }

  async ready(): Promise<this> {
    await this.waitForOutput(/Kafka Server started/)
    return this
  }

  /** Stops this process if it still runs, and starts another with the same directory and ports. */
  async restart(): Promise<KafkaProcess> {
    await this.stop()
    return new KafkaProcess(this.#options).ready()
  }
}

/** Formats the node if necessary, and resolves when it has started. */
export async function startKafkaNode(options: KafkaOptions): Promise<KafkaProcess> {
  await formatKafka(options)
  return new KafkaProcess(options).ready()
}

/** Starts a cluster of one node on free ports. It keeps the data that its directory already has. */
export async function startKafka(
  options: Omit<KafkaOptions, 'settings'> & { readonly settings?: NodeSettings },
): Promise<KafkaProcess> {
  const settings = { ...SINGLE_NODE, ...(await soleController(await freePort())), ...options.settings }
  return startKafkaNode({ ...options, settings })
}

/** Starts node 1 as the only controller of a cluster that millrace brokers can join. */
export async function startKafkaController(directory: string, settings: NodeSettings = {}): Promise<KafkaProcess> {
  const address = `127.0.0.1:${await freePort()}`
  const controller = {
    'node.id': 1,
    'process.roles': 'controller',
    'controller.quorum.voters': `1@${address}`,
    'controller.listener.names': 'CONTROLLER',
    listeners: `CONTROLLER://${address}`,
  }
  return startKafkaNode({ directory, settings: { ...controller, ...settings } })
}

/**
 * Returns the settings with which Kafka tiers into a directory and evicts promptly. The plugin is that of its own
 * tests.
 */
export function kafkaTiering(directory: string): NodeSettings {
  const jars = cached(`kafka-tiering-${KAFKA_VERSION}`, (folder) => {
    for (const name of ['kafka-storage', 'kafka-clients'])
      install(
        [
          'mvn',
          '-q',
          '-B',
          'dependency:copy',
          `-Dartifact=org.apache.kafka:${name}:${KAFKA_VERSION}:jar:test`,
          `-DoutputDirectory=${folder}`,
        ],
        { cwd: folder },
      )
  })
  return {
    'remote.log.storage.system.enable': 'true',
    'remote.log.storage.manager.class.name': 'org.apache.kafka.server.log.remote.storage.LocalTieredStorage',
    'remote.log.storage.manager.class.path': `${jars}/*`,
    'rsm.config.dir': directory,
    'remote.log.metadata.manager.listener.name': 'PLAINTEXT',
    'rlmm.config.remote.log.metadata.topic.replication.factor': 1,
    'rlmm.config.remote.log.metadata.topic.min.isr': 1,
    'rlmm.config.remote.log.metadata.topic.num.partitions': 1,
    'log.initial.task.delay.ms': 0,
    'log.retention.check.interval.ms': 1000,
    'log.segment.delete.delay.ms': 0,
  }
}
