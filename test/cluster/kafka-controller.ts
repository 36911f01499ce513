// Apache Kafka's controller and broker in processes of their own, on loopback, and Kafka's tools. `node scripts/kafka-jars.mjs` brings them once.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, existsSync, openSync, readdirSync, readFileSync } from 'node:fs'
import { mkdir, writeFile } from 'node:fs/promises'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { freePort } from '../kit/ports.ts'
import { until } from '../kit/until.ts'

const cache = join(process.env.XDG_CACHE_HOME || join(homedir(), '.cache'), 'millrace')
const jars = existsSync(cache) ? readdirSync(cache).find((name) => /^kafka-[\d.]+$/.test(name)) : undefined

/** Without them these tests are left out. */
export const hasKafka = jars !== undefined

export const CLUSTER_ID = 'MkU3OEVBNTcwNTJENDM2Qg'
const READY_MS_MAX = 60_000
// Short-lived programs start faster without the second compiler.
const JAVA = ['-Xmx256m', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-cp', join(cache, jars ?? '', '*')]
/** Brokers of millrace cannot join a cluster that has these on. */
const FEATURES = ['group', 'share', 'streams'].flatMap((name) => ['--feature', `${name}.version=0`])
const WITH_LOG = '-Dorg.apache.logging.log4j.level=INFO'

/** Runs one of Kafka's programs to its end, and resolves to what it printed. */
export async function runKafka(mainClass: string, ...parameters: string[]): Promise<string> {
  const child = spawn('timeout', ['60', 'java', ...JAVA, mainClass, ...parameters], {
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  let output = ''
  for (const stream of [child.stdout, child.stderr]) stream.setEncoding('utf8').on('data', (text) => (output += text))
  const [code] = await once(child, 'close')
  if (code !== 0) throw new Error(`${mainClass}: exit ${code}: ${output.slice(-2000)}`)
  return output
}

type KafkaSettings = Readonly<Record<string, string | number>>

/** One of Kafka's nodes, in a process of its own. */
class KafkaNode {
  readonly port: number
  readonly #directory: string
  #child: ChildProcess | null = null

  protected constructor(directory: string, port: number) {
    this.#directory = directory
    this.port = port
  }

  /** Formats its directory, and starts it. */
  protected async begin(properties: KafkaSettings): Promise<void> {
    await mkdir(this.#directory, { recursive: true })
    const all = { 'log.dirs': join(this.#directory, 'data'), ...properties }
    await writeFile(
      this.#file,
      Object.entries(all)
        .map(([key, value]) => `${key}=${value}\n`)
        .join(''),
    )
    await runKafka('kafka.tools.StorageTool', 'format', '-t', CLUSTER_ID, '-c', this.#file, ...FEATURES)
    await this.restart()
  }

  get #file(): string {
    return join(this.#directory, 'server.properties')
  }

  /** What it has written since its last start. */
  get log(): string {
    return readFileSync(join(this.#directory, 'output'), 'utf8')
  }

  /** Resolves when it is active. */
  async restart(): Promise<void> {
    await this.stop()
    const output = openSync(join(this.#directory, 'output'), 'w')
    const child = spawn('java', [WITH_LOG, ...JAVA, 'kafka.Kafka', this.#file], {
      stdio: ['ignore', output, output],
      cwd: this.#directory,
    })
    closeSync(output)
    this.#child = child
    await until(() => child.exitCode !== null || /Kafka Server started/.test(this.log), READY_MS_MAX)
    if (child.exitCode !== null) throw new Error(`Kafka has ended:\n${this.log.slice(-4000)}`)
  }

  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    const child = this.#child
    this.#child = null
    if (child === null || child.exitCode !== null) return
    const ended = once(child, 'exit')
    child.kill(signal)
    await ended
  }
}

export class KafkaController extends KafkaNode {
  /** Node 1, the only voter. */
  static async start(directory: string, settings: KafkaSettings = {}): Promise<KafkaController> {
    const port = await freePort()
    const controller = new KafkaController(directory, port)
    await controller.begin({
      'process.roles': 'controller',
      'node.id': 1,
      'controller.quorum.voters': controller.voters,
      'controller.listener.names': 'CONTROLLER',
      listeners: `CONTROLLER://127.0.0.1:${port}`,
      ...settings,
    })
    return controller
  }

  get voters(): string {
    return `1@127.0.0.1:${this.port}`
  }
}

export class KafkaBroker extends KafkaNode {
  static async start(
    directory: string,
    id: number,
    controller: KafkaController,
    settings: KafkaSettings = {},
  ): Promise<KafkaBroker> {
    const port = await freePort()
    const broker = new KafkaBroker(directory, port)
    await broker.begin({
      'process.roles': 'broker',
      'node.id': id,
      'controller.quorum.voters': controller.voters,
      'controller.listener.names': 'CONTROLLER',
      listeners: `PLAINTEXT://127.0.0.1:${port}`,
      'broker.heartbeat.interval.ms': 500,
      'log.cleaner.dedupe.buffer.size': 4 << 20,
      ...settings,
    })
    return broker
  }
}
