// `millrace bundle`: writes a support bundle, one file with the output of other commands. It has no secrets, because
// those commands never print secret settings, and the console's token is taken out of the log.
import { closeSync, fstatSync, openSync, readSync, writeFileSync } from 'node:fs'
import { release } from 'node:os'
import { gzipSync } from 'node:zlib'
import { Command } from 'commander'
import { formatAddress } from '../../base/config/listeners.ts'
import { loadSettings } from '../../base/config/settings.ts'
import type { SecuredAddress } from '../../client/routing/connect.ts'
import { collect } from './arguments.ts'
import { bootstrapped } from './bootstrap.ts'
import { addReplicaCommands } from './cluster/commands.ts'
import { addConfigCommands } from './config.ts'
import { addDoctorCommand } from './doctor/doctor.ts'
import { addGroupCommands } from './group/commands.ts'
import { openPrivately } from './private-file.ts'
import { type RemoteOptions, reportingErrors } from './remote.ts'
import { addStatusCommand } from './status.ts'
import type { Terminal } from './terminal.ts'
import { addTopicCommands } from './topic/commands.ts'

/** Only the end of a longer log file is included. */
const LOG_BYTES_MAX = 4 << 20

interface BundleOptions extends RemoteOptions {
  readonly override?: readonly string[]
  readonly log?: string
  readonly out?: string
}

interface CommandOutput {
  readonly exitCode: number
  readonly answer: unknown
  readonly errors: readonly string[]
}

export function addBundleCommand(parent: Command, terminal: Terminal): void {
  bootstrapped(
    parent
      .command('bundle')
      .description('Write a support bundle: cluster state, settings and machine checks, without secrets.'),
  )
    .argument('[server.properties]', 'the settings file of the broker')
    .option('-o, --override <key=value>', 'override a setting of the file; may be repeated', collect)
    .option('-l, --log <file>', 'include the last 4 MiB of this broker log file')
    .option('--out <file>', 'the file to write (default: millrace-bundle-<time>.json.gz)')
    .action((file: string | undefined, options: BundleOptions) =>
      reportingErrors(terminal, async () => terminal.writeOut(await writeBundle(file, options))),
    )
}

/** Resolves to the file's name. */
async function writeBundle(file: string | undefined, options: BundleOptions): Promise<string> {
  const madeAt = new Date().toISOString()
  const remote = ['--json', ...targetArguments(options)]
  const settingsArguments = [
    ...(file === undefined ? [] : [file]),
    ...(options.override ?? []).flatMap((each) => ['-o', each]),
  ]
  const bundle = {
    madeAt,
    node: process.version,
    kernel: release(),
    settings: settingsOf(file, options.override ?? []),
    status: await capture('status', ...remote),
    topics: await capture('topic', 'describe', ...remote),
    groups: await capture('group', 'list', ...remote),
    moves: await capture('cluster', 'moves', ...remote),
    machine: await capture('doctor', '--json', '--no-measure', ...settingsArguments),
    log: options.log === undefined ? null : endOf(options.log).replace(/#token=\w+/g, ''),
  }
  const out = options.out ?? `millrace-bundle-${madeAt.slice(0, 19).replaceAll(':', '-')}.json.gz`
  const output = openPrivately(out, 'w')
  try {
    writeFileSync(output, gzipSync(`${JSON.stringify(bundle, null, 2)}\n`))
  } finally {
    closeSync(output)
  }
  return out
}

/** Returns the arguments that lead another command to the same brokers, with the same security. */
function targetArguments({ bootstrap, commandConfig }: RemoteOptions): string[] {
  const at = bootstrap.map((address) => `${schemeOf(address)}${formatAddress(address)}`).join()
  return ['--bootstrap', at, ...(commandConfig === undefined ? [] : ['--command-config', commandConfig])]
}

function schemeOf({ security }: SecuredAddress): string {
  return `${security?.login ? 'SASL_' : ''}${security?.tls ? 'SSL' : 'PLAINTEXT'}://`
}

function settingsOf(file: string | undefined, overrides: readonly string[]): unknown {
  try {
    const { settings, warnings } = loadSettings({
      ...(file !== undefined && { file }),
      overrides,
      environment: process.env,
    })
    return { given: settings.given, warnings }
  } catch (error) {
    return { problem: (error as Error).message }
  }
}

/** Runs a command and captures its output. A failure is recorded in the bundle, not thrown. */
async function capture(...argv: string[]): Promise<CommandOutput> {
  const lines: string[] = []
  const errors: string[] = []
  let exitCode = 0
  const terminal: Terminal = {
    writeOut: (line) => lines.push(line),
    writeError: (line) => errors.push(line),
    setExitCode: (code) => {
      exitCode = code
    },
  }
  const command = new Command('millrace')
  addStatusCommand(command, terminal)
  addTopicCommands(command, terminal)
  addConfigCommands(command, terminal)
  addGroupCommands(command, terminal)
  addReplicaCommands(command.command('cluster'), terminal)
  addDoctorCommand(command, terminal)
  try {
    await command.parseAsync(argv, { from: 'user' })
  } catch (error) {
    errors.push((error as Error).message)
  }
  const text = lines.join('\n')
  return { exitCode, answer: text === '' ? null : JSON.parse(text), errors }
}

function endOf(file: string): string {
  const descriptor = openSync(file, 'r')
  try {
    const { size } = fstatSync(descriptor)
    const bytes = Buffer.alloc(Math.min(size, LOG_BYTES_MAX))
    readSync(descriptor, bytes, 0, bytes.length, size - bytes.length)
    return bytes.toString()
  } finally {
    closeSync(descriptor)
  }
}
