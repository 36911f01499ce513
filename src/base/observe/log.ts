// The structured log, on stderr. stdout carries only what says that the broker is ready.
//
// Each thread creates its own log, which never waits: see standard-error.ts. Nothing may log a line for each record or
// each request.
import { isatty } from 'node:tty'
import type * as Pino from 'pino'
import type { DestinationStream, Logger } from 'pino'
import { requireLibrary } from '../lib/libraries.ts'
import { prettyStream } from './pretty.ts'
import { standardError } from './standard-error.ts'

export const LOG_LEVELS = ['trace', 'debug', 'info', 'warn', 'error', 'fatal'] as const

export type LogLevel = (typeof LOG_LEVELS)[number]

/** `log.warn({ partition }, 'what happened')`; an error goes into `err`. */
export type Log = Pick<Logger, LogLevel | 'isLevelEnabled'> & {
  level?: string
  /** The log of a part of this thread: `log.child({ component: 'journal' })`. */
  child(bindings: Readonly<Record<string, unknown>>): Log
}

export interface LogOptions {
  readonly level: LogLevel
  /** The name of the thread that writes: `main`, `shard-0` … */
  readonly thread: string
  /** Receives the JSON lines instead of stderr. */
  readonly stream?: DestinationStream
}

/** The build turns this into a `require` of the pino in the bundle. */
const loadPino = () => requireLibrary<typeof Pino>('pino')

export function createLog({ level, thread, stream }: LogOptions): Log {
  const { pino, stdTimeFunctions } = loadPino()
  const options = {
    level,
    base: { thread },
    timestamp: stdTimeFunctions.isoTime,
    formatters: { level: (label: string) => ({ level: label }) },
  }
  return pino(options, stream ?? streamOfThread(thread))
}

/** All logs of a thread share it. */
let stderr: DestinationStream | null = null

/** Writes JSON lines for a collector, or readable lines if stderr is a terminal. */
function streamOfThread(thread: string): DestinationStream {
  if (stderr === null) {
    // A gap is reported at every level, since it may be one in the audit log.
    const lines = standardError((droppedCount) => {
      const message = `${droppedCount} lines of the log were dropped, because stderr took none`
      createLog({ level: 'error', thread }).error({ droppedCount }, message)
    })
    stderr = isatty(2) ? prettyStream(lines, process.env.NO_COLOR === undefined) : lines
  }
  return stderr
}
