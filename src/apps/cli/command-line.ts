// Parses the command line, and runs the command with the streams and signals of this process.
import { fstatSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { setFlagsFromString } from 'node:v8'
import { Command, Option } from 'commander'
import { keepCompiledCode } from '../../base/lib/code-cache.ts'
import { commandScript, installedPackage } from '../../base/lib/package-folder.ts'
import { hasAddon } from '../../base/lib/platform.ts'
import { collect, withoutTypedSecrets } from './arguments.ts'
import { addCommands } from './commands.ts'
import { closeLostTerminals, isHangupIgnored } from './hangup.ts'
import { reportOutputError } from './output-error.ts'
import { ProgressLine } from './progress.ts'
import { askSecret } from './security/password.ts'
import type { Terminal } from './terminal.ts'

const { version } = installedPackage()

const command = new Command('millrace')
  .description('A durable, partitioned append-only log that speaks the Kafka protocol.')
  .version(version, '-v, --version')
  .configureOutput({ outputError: (text, write) => write(withoutTypedSecrets(text)) })

command
  .command('start')
  .description('Run a broker in the foreground until SIGINT, SIGTERM or SIGHUP.')
  .argument('[server.properties]', "settings, with Kafka's names (default: node 1 on PLAINTEXT://127.0.0.1:9092)")
  .option('-o, --override <key=value>', 'override a setting of the file; may be repeated', collect)
  .addOption(new Option('--until-stdin-ends').hideHelp())
  .action(runStart)

const progress = process.stderr.isTTY ? new ProgressLine(process.stderr) : undefined

/** A command that must clean up before it exits sets this. */
let stopCommand: ((isOutputClosed: boolean) => void) | null = null
let isInterrupted = false

const terminal: Terminal = {
  ...(progress && { progress }),
  writeOut: (line) => {
    if (process.stdout.isTTY) progress?.clear()
    process.stdout.write(`${line}\n`)
  },
  writeError: (line) => {
    progress?.clear()
    process.stderr.write(`${line}\n`)
  },
  setExitCode: (code) => {
    process.exitCode = code
  },
  streams: {
    // Stdin is opened lazily: a process that has it open does not exit by itself.
    get input() {
      return process.stdin
    },
    inputRead: () => {
      const input = fstatSync(0)
      return input.isFile() ? { done: process.stdin.bytesRead, total: input.size } : null
    },
    get askSecret() {
      return process.stdin.isTTY ? askSecret : undefined
    },
    get ask() {
      return process.stdin.isTTY ? ask : undefined
    },
    output: process.stdout,
    isShown: process.stdout.isTTY,
    onInterrupt: (stop) => {
      stopCommand = stop
      for (const signal of ['SIGINT', 'SIGTERM']) {
        process.once(signal, () => {
          isInterrupted = true
          stop()
        })
      }
    },
  },
}
addCommands(command, terminal, commandScript(), process.argv[2])

let use = 'help'
command.hook('preAction', (_, action) => {
  use = `${action.parent!.name()} ${action.name()}`
})
// A command that has failed has run other functions.
process.on('exit', (code) => keepCompiledCode(`${use} ${code}`))

process.stdout.on('error', onOutputError)

// A stranded command must not pass for a success. Node has this code for an `await` that never settles.
const onStranded = () => {
  terminal.writeError('millrace: the command has ended before its work')
  process.exitCode ??= 13
}
process.once('beforeExit', onStranded)

void command.parseAsync().then(() => {
  process.off('beforeExit', onStranded)
  // An interrupted command does not wait for a reader that has stopped reading.
  if (isInterrupted && process.stdout.writableLength > 0) process.exit()
})

function onOutputError(error: NodeJS.ErrnoException): void {
  progress?.clear()
  reportOutputError(error)
  if (stopCommand === null) process.exit(error.code === 'EPIPE' ? 0 : 1)
  stopCommand(true)
}

/** The end of the input is an empty answer. */
async function ask(prompt: string): Promise<string> {
  process.stderr.write(prompt)
  const lines = createInterface({ input: process.stdin })
  return new Promise<string>((resolve) => lines.once('line', resolve).once('close', () => resolve(''))).finally(() =>
    lines.close(),
  )
}

interface StartOptions {
  readonly override?: string[]
  /** `cluster try` stops its nodes in this way. */
  readonly untilStdinEnds?: boolean
}

async function runStart(file: string | undefined, { override = [], untilStdinEnds }: StartOptions): Promise<void> {
  // To save memory, V8 runs full collections on threads that make little garbage. Records wait for each of them. The
  // flag counts for threads that start after it is set.
  setFlagsFromString('--no-memory-reducer')
  // These are loaded lazily, because the other commands do not need them.
  const [{ startWorkers }, { createLog }, { printWithoutWaiting }, { start }] = await Promise.all([
    import('../../server/broker/threads/shard-handle.ts'),
    import('../../base/observe/log.ts'),
    import('../../base/observe/standard-error.ts'),
    import('./start.ts'),
  ])
  // A broker serves on, although its output has lost its reader or is on a full disk.
  process.stdout.off('error', onOutputError)
  for (const output of [process.stdout, process.stderr]) output.on('error', () => undefined)
  // A broker of a cluster needs the add-on.
  const isSingleNode = process.env.MILLRACE_NATIVE === 'off' || !hasAddon
  await start(
    { ...(file !== undefined && { file }), overrides: override, environment: process.env, isSingleNode },
    {
      version,
      createLog,
      startBroker: async (settings, log) => {
        if (!hasAddon) (await import('../../base/native/load.ts')).notePlatform()
        // The workers load their program while this thread loads the broker.
        const workers = startWorkers(settings)
        const broker = await (await import('./broker.ts')).startBroker(settings, log, workers)
        keepCompiledCode('start')
        return broker
      },
      nowMs: () => performance.now(),
      onSignal: (listener) => {
        process.on('SIGINT', listener)
        process.on('SIGTERM', listener)
        if (untilStdinEnds) process.stdin.resume().once('end', () => listener('SIGTERM'))
        // Without a listener SIGHUP would kill the process.
        process.on('SIGHUP', isHangupIgnored() ? () => undefined : listener)
      },
      writeOut: printWithoutWaiting,
      writeError: terminal.writeError,
      exit: (code) => {
        // After a shutdown no other thread is left.
        if (code === 0) closeLostTerminals()
        process.exit(code)
      },
    },
  )
}
