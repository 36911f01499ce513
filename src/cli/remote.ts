// Commands that speak to a running broker: where it is, how answers are shown, and how it ends.
//
// Exit code 0: done. 1: the broker refused, or could not be reached; why is on stderr, a line for each thing refused.
import type { Readable, Writable } from 'node:stream'
import { type Command, InvalidArgumentError } from 'commander'
import { type Client, RefusedError } from '../client/client.ts'
import { type Address, ConnectionError } from '../client/connection.ts'
import { ErrorCode, errorName } from '../model/error-codes.ts'
import { bootstrapped } from './bootstrap.ts'
import { connectToAny } from './connections.ts'
import type { ProgressLine } from './progress.ts'

export const CLIENT = { clientId: 'millrace-cli' }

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
  readonly output: Writable
  /** The output is a terminal. */
  readonly isShown: boolean
  /** Registers the handler of SIGINT and SIGTERM. */
  onInterrupt(stop: () => void): void
}

/** The user's arguments or input are invalid. */
export class InputError extends Error {
  override name = 'InputError'
}

export interface RemoteOptions {
  readonly bootstrap: readonly Address[]
  readonly json?: boolean
  /** The connect timeout. It defaults to the client's request timeout. */
  readonly patienceMs?: number
}

/** The output of a command: as JSON for programs, and as text for people. */
export interface Result {
  readonly json: unknown
  readonly text: string
  /** A line for each part of the request that failed. */
  readonly refusals?: readonly string[]
}

export function remote(command: Command): Command {
  return bootstrapped(command).option('--json', 'print JSON')
}

export interface NamedValue {
  readonly name: string
  readonly value: string
}

/** Parses and collects a repeatable `name=value` option or argument. */
export function collectConfig(text: string, earlier: readonly NamedValue[] = []): NamedValue[] {
  const at = text.indexOf('=')
  if (at < 1) throw new InvalidArgumentError('It is not name=value.')
  return [...earlier, { name: text.slice(0, at), value: text.slice(at + 1) }]
}

export function runRemote(
  { bootstrap, json = false, patienceMs }: RemoteOptions,
  terminal: Terminal,
  action: (client: Client) => Promise<Result>,
): Promise<void> {
  return tellingRefusals(terminal, async () => {
    const client = await connectToFirst(bootstrap, patienceMs)
    try {
      const result = await action(client)
      const out = json ? JSON.stringify(result.json, null, 2) : result.text
      if (out !== '') terminal.writeOut(out)
      for (const refusal of result.refusals ?? []) terminal.writeError(`millrace: ${refusal}`)
      if (result.refusals?.length) terminal.setExitCode(1)
    } finally {
      client.close()
    }
  })
}

/** Reports error responses, connection failures and invalid input as a line on stderr. Any other error is a bug, and is rethrown. */
export async function tellingRefusals(terminal: Terminal, action: () => Promise<void>): Promise<void> {
  try {
    await action()
  } catch (error) {
    const isTold = error instanceof RefusedError || error instanceof ConnectionError || error instanceof InputError
    if (!isTold) throw error
    terminal.writeError(`millrace: ${error.message}`)
    terminal.setExitCode(1)
  }
}

/** Returns the line `subject: message (ERROR_NAME)`, or no line if the code is not an error. */
export function refusalOf(subject: string, code: number, words: string | null): string[] {
  if (code === 0) return []
  const said = words ?? (code === ErrorCode.UnknownTopicOrPartition ? 'there is no such topic or partition' : null)
  return [said === null ? `${subject}: ${errorName(code)}` : `${subject}: ${said} (${errorName(code)})`]
}

/** Runs the action once for each name. An error response for one name does not stop the others. */
export async function forEachNamed<Answer>(
  names: readonly string[],
  ask: (name: string) => Promise<Answer>,
): Promise<{ answers: Answer[]; refusals: string[] }> {
  const answers: Answer[] = []
  const refusals: string[] = []
  for (const name of new Set(names)) {
    try {
      answers.push(await ask(name))
    } catch (error) {
      if (!(error instanceof RefusedError)) throw error
      refusals.push(`${name}: ${error.message}`)
    }
  }
  return { answers, refusals }
}

export function connectToFirst(addresses: readonly Address[], patienceMs?: number): Promise<Client> {
  return connectToAny(addresses, CLIENT, patienceMs)
}
