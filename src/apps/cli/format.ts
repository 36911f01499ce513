// `millrace format`: prepares the log directories of a cluster's node before its first start, with the options of
// Apache Kafka's `kafka-storage format`. A single node needs no formatting.
//
// Exit code 0: the node can start. 1: nothing was written, and the reason is on stderr.
import { type Command, InvalidArgumentError, Option } from 'commander'
import type { SettingsError } from '../../base/config/settings.ts'
import { collect } from './arguments.ts'
import type { Terminal } from './terminal.ts'

interface FormatOptions {
  readonly clusterId?: string
  readonly config?: string
  readonly override: readonly string[]
  readonly standalone?: boolean
  readonly standaloneIfNew?: boolean
  /** It is false with `--no-initial-controllers`. */
  readonly initialControllers?: string | false
  readonly releaseVersion?: string
  readonly feature: readonly string[]
  readonly addScram: readonly string[]
  readonly ignoreFormatted?: boolean
}

export function addFormatCommand(parent: Command, terminal: Terminal): void {
  parent
    .command('format')
    .description('Format the log directories of a cluster node. A single node needs no formatting.')
    .argument('[server.properties]', 'the same as --config, so that a script can pass on the arguments of start')
    .option(
      '-t, --cluster-id <id>',
      'the cluster id; the same on all nodes (default: that of the controllers, or a random one if none has any)',
      parseClusterId,
    )
    .option(
      '-c, --config <server.properties>',
      'the settings file of the node; without it, the KAFKA_… variables are read',
    )
    .option('-o, --override <key=value>', 'override a setting of the file; may be repeated', collect, [])
    .option('-s, --standalone', 'start a dynamic quorum with this node as its only voter')
    .addOption(
      new Option(
        '--standalone-if-new',
        'as --standalone if every other bootstrap server runs and has never had a leader; if one has, join its quorum',
      ).conflicts(['standalone', 'initialControllers']),
    )
    .addOption(
      new Option(
        '-I, --initial-controllers <id@host:port:directory,...>',
        'start a dynamic quorum with these voters; the same on all nodes',
      ).conflicts('standalone'),
    )
    .option('-N, --no-initial-controllers', 'the node joins an existing quorum')
    .option('-r, --release-version <version>', 'the Apache Kafka release that sets the initial metadata.version')
    .option('-f, --feature <name=level>', 'an initial feature level; may be repeated', collect, [])
    .option(
      '-S, --add-scram <credential>',
      'an initial SCRAM credential, as SCRAM-SHA-256=[name=…,password=…]; may be repeated',
      collect,
      [],
    )
    .option('-g, --ignore-formatted', 'skip directories that are already formatted')
    .action((file: string | undefined, options: FormatOptions) => format(options.config ?? file, options, terminal))
}

/** The id is written to meta.properties and sent in requests between nodes, so its characters are restricted. */
function parseClusterId(text: string): string {
  if (!/^[\w-]{1,64}$/.test(text)) {
    throw new InvalidArgumentError('It must be 1 to 64 letters, digits, "_" or "-".')
  }
  return text
}

async function format(file: string | undefined, options: FormatOptions, terminal: Terminal): Promise<void> {
  const fail = (message: string) => {
    terminal.writeError(`millrace: ${message}`)
    terminal.setExitCode(1)
  }
  try {
    // It is loaded lazily, so that the other commands do not need the add-on.
    const { formatNode } = await import('../../server/broker/directories/formatting.ts')
    const { override: overrides } = options
    const sources = { ...(file !== undefined && { file }), overrides, environment: process.env }
    for (const { path, directoryId, isKept } of await formatNode(sources, options)) {
      terminal.writeOut(`${isKept ? 'kept' : 'formatted'} ${path}: directory ${directoryId}`)
    }
  } catch (error) {
    // `instanceof` would fail: the loaded module is bundled separately, with its own copy of the class.
    const { message, problems = [message] } = error as Error & Partial<Pick<SettingsError, 'problems'>>
    for (const problem of problems) fail(problem)
  }
}
