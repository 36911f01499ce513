#!/usr/bin/env node
// The millrace command.
import { fstatSync, readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { setFlagsFromString } from 'node:v8'
import { Command } from 'commander'
import { addCommands } from './commands.ts'
import { closeLostTerminals, isHangupIgnored } from './hangup.ts'
import { ProgressLine } from './progress.ts'
import type { Terminal } from './remote.ts'
import { collect } from './repeated-option.ts'

// The same relative to src/cli and to dist/cli.
const { version } = JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8')) as {
  version: string
}

const command = new Command('millrace')
  .description('A durable, partitioned append-only log that speaks the Kafka protocol.')
  .version(version, '-v, --version')

command
  .command('start')
  .description('Run a broker in the foreground until SIGINT, SIGTERM or SIGHUP.')
  .argument('[server.properties]', "settings, with Kafka's names (default: node 1 on PLAINTEXT://127.0.0.1:9092)")
  .option('-o, --override <key=value>', 'override a setting of the file; may be repeated', collect)
  .action(runStart)

const progress = process.stderr.isTTY ? new ProgressLine(process.stderr) : undefined

/** A command that has to clean up before it ends sets this. */
let stopCommand: (() => void) | null = null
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
    // Not before it is wanted: a command that has the input open does not end by itself.
    get input() {
      return process.stdin
    },
    inputRead: () => {
      const input = fstatSync(0)
      return input.isFile() ? { done: process.stdin.bytesRead, total: input.size } : null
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
addCommands(command, terminal, fileURLToPath(import.meta.url))

// Whoever reads the output has seen enough: `millrace log dump … | head`.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code !== 'EPIPE') {
    terminal.writeError(`millrace: the output cannot be written: ${error.message}`)
    process.exitCode = 1
  }
  if (stopCommand === null) process.exit(error.code === 'EPIPE' ? 0 : 1)
  stopCommand()
})

await command.parseAsync()
// A command that was stopped does not wait for a reader that takes no more.
if (isInterrupted && process.stdout.writableLength > 0) process.exit()

async function runStart(file: string | undefined, { override = [] }: { override?: string[] }): Promise<void> {
  // To save memory, V8 runs full collections on threads that make little garbage. Records wait for each of them. The flag counts for
  // threads that start after it is set.
  setFlagsFromString('--no-memory-reducer')
  // Loaded here, so that the other commands do without.
  const [{ startWorkers }, { createLog }, { start }] = await Promise.all([
    import('../broker/threads/shard-handle.ts'),
    import('../observe/log.ts'),
    import('./start.ts'),
  ])
  // A broker of a cluster needs the add-on.
  const isSingleNode = process.env.MILLRACE_NATIVE === 'off'
  await start(
    { ...(file !== undefined && { file }), overrides: override, environment: process.env, isSingleNode },
    {
      version,
      createLog,
      startBroker: async (settings, log) => {
        // They load their program while this thread loads its own.
        const workers = startWorkers(settings)
        return (await import('./broker.ts')).startBroker(settings, log, workers)
      },
      nowMs: () => performance.now(),
      onSignal: (listener) => {
        process.on('SIGINT', listener)
        process.on('SIGTERM', listener)
        // Without a listener it would end the process.
        process.on('SIGHUP', isHangupIgnored() ? () => undefined : listener)
      },
      writeOut: terminal.writeOut,
      writeError: terminal.writeError,
      exit: (code) => {
        // After a shutdown no other thread is left.
        if (code === 0) closeLostTerminals()
        process.exit(code)
      },
    },
  )
}
