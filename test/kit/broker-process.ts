// A millrace node in a child process, started by the built command.
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { countChanges, restless, restlessOptions } from './large-host.ts'
import { type Exit, NodeProcess } from './node-process.ts'
import { type Environment, runToEnd } from './run.ts'
import { CLUSTER_ID, isFormatted, type NodeSettings, propertiesOf } from './settings.ts'

const ROOT = fileURLToPath(new URL('../..', import.meta.url))
/** It is below the timeout of a test, so that a start that hangs fails with the node's log. */
const START_TIMEOUT_MS = 150_000

export interface CommandOptions {
  /** The folder of the built millrace that runs. The default is this clone. */
  readonly release?: string
  /** A command that runs the node. The node must remain a child of this process, as with `strace -D`. */
  readonly tracer?: readonly string[]
  /** Arguments for Node.js itself. */
  readonly nodeArguments?: readonly string[]
}

export interface BrokerOptions extends CommandOptions {
  /** The default of `log.dirs`. The log goes to `${directory}.stderr`. */
  readonly directory: string
  /** The default is 1. With null the broker chooses. */
  readonly shards?: number | null
  readonly settings?: NodeSettings
  readonly environment?: Environment
}

export interface FormatOptions {
  readonly clusterId?: string
  /** Flags that `millrace format` and `kafka-storage format` share, such as `--feature`. */
  readonly formatting?: readonly string[]
}

type Counters = Record<string, number>

/** With these settings a broker logs its counters when it shuts down. */
export const WITH_COUNTERS = { 'millrace.log.level': 'debug' }

/** Returns the command line `millrace WORDS -o key=value …`. It adds no settings. */
export function millraceCommand(
  words: readonly string[],
  settings: NodeSettings = {},
  { release = ROOT, tracer = [], nodeArguments = [] }: CommandOptions = {},
): string[] {
  const overrides = propertiesOf(settings).flatMap((property) => ['-o', property])
  return [...tracer, process.execPath, ...nodeArguments, join(release, 'dist/cli/millrace.js'), ...words, ...overrides]
}

/** Formats those of `log.dirs` that are not formatted yet. */
export async function formatMillrace(
  settings: NodeSettings,
  { clusterId = CLUSTER_ID, formatting = [], release = ROOT }: FormatOptions & Pick<CommandOptions, 'release'> = {},
): Promise<void> {
  if (isFormatted(settings)) return
  const words = ['format', '--ignore-formatted', '-t', clusterId, '-c', '/dev/null', ...formatting]
  await runToEnd(millraceCommand(words, settings, { release }))
}

export class BrokerProcess extends NodeProcess {
  /** The port of its first listener, once it is ready. */
  port = 0

  /** Launches the node without waiting, for a caller that kills it during its start. */
  constructor(given: BrokerOptions) {
    const isRestless = restless.isOn && (given.release ?? ROOT) === ROOT
    const options = isRestless ? restlessOptions(given) : given
    const { directory, shards = 1, settings, environment, release = ROOT } = options
    const all = {
      'log.dirs': directory,
      listeners: 'PLAINTEXT://127.0.0.1:0',
      ...(shards !== null && { 'millrace.shards': shards }),
      // Several shards are meant to make requests cross between them. The first release, whose fixtures are written
      // through this class too, does not know this setting.
      ...(shards !== null && shards > 1 && release === ROOT && { 'millrace.shards.gather.ms': -1 }),
      'num.partitions': 6,
      ...settings,
    }
    super(millraceCommand(['start'], all, options), { stderrPath: `${directory}.stderr`, environment })
    if (isRestless) void this.exited.then(() => countChanges(this.log))
  }

  async ready(): Promise<this> {
    const [, port] = await this.waitForOutput(/listening on \w+:\/\/[\d.]+:(\d+)/, START_TIMEOUT_MS)
    this.port = Number(port)
    return this
  }

  /** Rejects unless the shutdown is clean. */
  override async stop(): Promise<Exit> {
    const exit = await super.stop()
    if (exit !== 0) throw new Error(`the broker did not stop cleanly (${exit}):\n${this.log}`)
    return exit
  }

  /** The counters that its threads have logged during a clean shutdown. It must have run with `WITH_COUNTERS`. */
  get counters(): { shards: Counters[]; control: Counters } {
    const { counters } = JSON.parse(this.log.split('\n').find((line) => line.includes('"msg":"counters"'))!)
    return { shards: counters.slice(0, -1), control: counters.at(-1) }
  }
}

/** Resolves when clients can connect. A node without a cluster formats its directory itself. */
export function startBroker(options: BrokerOptions): Promise<BrokerProcess> {
  return new BrokerProcess(options).ready()
}

/** Formats and starts a member of a cluster, such as `nodeSettings` describes. Its log goes to `${base}/logs`. */
export async function startNode(
  base: string,
  settings: NodeSettings,
  options: Omit<BrokerOptions, 'directory' | 'settings'> & FormatOptions = {},
): Promise<BrokerProcess> {
  await formatMillrace(settings, options)
  mkdirSync(join(base, 'logs'), { recursive: true })
  return startBroker({ ...options, directory: join(base, 'logs', `node-${settings['node.id']}`), settings })
}
