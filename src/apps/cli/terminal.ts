// The input and output of a command. Tests and `millrace bundle` supply their own.
import type { Readable, Writable } from 'node:stream'
import type { ProgressLine } from './progress.ts'

/** The parts of the process that a command uses. */
export interface Terminal {
  writeOut(line: string): void
  writeError(line: string): void
  setExitCode(code: number): void
  /** The streams for commands that read or write records. */
  readonly streams?: RecordStreams
  /** It is undefined unless stderr is a terminal. */
  readonly progress?: ProgressLine
}

export interface RecordStreams {
  readonly input: Readable
  /** Returns how many bytes of the input have been read, or null if its length is unknown. */
  inputRead?(): { readonly done: number; readonly total: number } | null
  /** Asks for a line on the terminal without showing it. It is undefined unless the input is a terminal. */
  readonly askSecret?: ((prompt: string) => Promise<string>) | undefined
  /** Asks for a line on the terminal. It is undefined unless the input is a terminal. */
  readonly ask?: ((prompt: string) => Promise<string>) | undefined
  /** It must not keep the bytes of a write beyond its callback, because their memory is used again. */
  readonly output: Writable
  /** The output is a terminal. */
  readonly isShown: boolean
  /** Registers the handler of SIGINT and SIGTERM. */
  onInterrupt(stop: (isOutputClosed?: boolean) => void): void
}

/** The user's arguments or input are invalid. */
export class InputError extends Error {
  override name = 'InputError'
}
