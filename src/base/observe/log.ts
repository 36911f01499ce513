// The structured log, on stderr. stdout carries only the line that says that the broker is ready.
//
// Each thread creates its own log, which writes synchronously to file descriptor 2, so that the last lines of a dying
// process are not lost. Nothing may log a line for each record or each request.
import { isatty } from 'node:tty'
import type * as Pino from 'pino'
import type { DestinationStream, Logger } from 'pino'
import { requireLibrary } from '../lib/libraries.ts'
import { prettyStream } from './pretty.ts'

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

/** An import of pino would crash a bundle in the ESM format before it could say that the engine must not be bundled. */
const loadPino = () => requireLibrary<typeof Pino>('pino')

export function createLog({ level, thread, stream }: LogOptions): Log {
  const { pino, stdTimeFunctions } = loadPino()
  const options = {
    level,
    base: { thread },
    timestamp: stdTimeFunctions.isoTime,
    formatters: { level: (label: string) => ({ level: label }) },
  }
  return pino(options, stream ?? standardError())
}

/** The limit on bytes that stderr has not accepted yet. Lines beyond it are dropped. */
const UNWRITTEN_BYTES_MAX = 1024 * 1024

/** Writes JSON lines for a collector, or readable lines if stderr is a terminal. */
function standardError(): DestinationStream {
  const stderr = loadPino().destination({ fd: 2, sync: true, maxLength: UNWRITTEN_BYTES_MAX })
  // A closed terminal, or a file on a full disk, must not end a thread. The next line retries.
  stderr.on('error', () => undefined)
  return isatty(2) ? prettyStream(stderr, process.env.NO_COLOR === undefined) : stderr
}
