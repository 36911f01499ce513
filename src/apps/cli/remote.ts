// Runs a command against a running cluster: connects, prints the result as text or JSON, and sets the exit code.
//
// Exit code 0: done. 1: a broker returned an error or was unreachable. Stderr then has a line for each error.
import type { Command } from 'commander'
import { Cluster } from '../../client/admin/cluster.ts'
import type { Outcome } from '../../client/admin/errors.ts'
import { type Client, isRequestFailure, RefusedError } from '../../client/client.ts'
import { InvalidTopicError, UnsupportedError } from '../../client/log/errors.ts'
import { NO_TIMEOUT } from '../../client/routing/brokers.ts'
import type { SecuredAddress } from '../../client/routing/connect.ts'
import { Connections, connectToAny, VIEW_TIMEOUT_MS } from '../../client/routing/connections.ts'
import { Router } from '../../client/routing/router.ts'
import { UnreadableError } from '../../client/unreadable.ts'
import { bootstrapped } from './bootstrap.ts'
import { InputError, type Terminal } from './terminal.ts'

export const CLIENT = { clientId: 'millrace-cli' }

export interface RemoteOptions {
  readonly bootstrap: readonly SecuredAddress[]
  /** The file that the security of `bootstrap` comes from. */
  readonly commandConfig?: string | undefined
  readonly json?: boolean
  /** The action changes nothing, and its result is marked so. */
  readonly dryRun?: boolean
  /** The connect timeout. It defaults to the client's request timeout. */
  readonly timeoutMs?: number
}

/** The output of a command: as JSON for programs, and as text for people. */
export interface Result {
  readonly json: unknown
  readonly text: string
  /** A line for each part of the request that failed. */
  readonly errors?: readonly string[]
  /** These go to stderr too, but leave the exit code alone. */
  readonly warnings?: readonly string[]
}

export function remote(command: Command): Command {
  return bootstrapped(command).option('--json', 'print JSON')
}

/** Adds the options of a command that changes something. */
export function changing(command: Command): Command {
  return remote(command).option('--dry-run', 'check and show the change, without making it')
}

export function asDryRun({ json, text, ...lines }: Result): Result {
  const marked = (value: unknown) => value && { ...value, isDryRun: true }
  return {
    json: Array.isArray(json) ? json.map(marked) : marked(json),
    text: text.replace(/.+/g, '$& (dry run)'),
    ...lines,
  }
}

export function runRemote(
  { bootstrap, json = false, dryRun = false, timeoutMs }: RemoteOptions,
  terminal: Terminal,
  action: (client: Client) => Promise<Result>,
): Promise<void> {
  return reportingErrors(terminal, async () => {
    const client = await connectToAny(bootstrap, CLIENT, timeoutMs)
    try {
      printResult(dryRun ? asDryRun(await action(client)) : await action(client), json, terminal)
    } finally {
      client.close()
    }
  })
}

export function printResult(result: Result, asJson: boolean, terminal: Terminal): void {
  const out = asJson ? JSON.stringify(result.json, null, 2) : result.text
  if (out !== '') terminal.writeOut(out)
  for (const line of result.warnings ?? []) terminal.writeError(`millrace: warning: ${line}`)
  for (const line of result.errors ?? []) terminal.writeError(`millrace: ${line}`)
  if (result.errors?.length) terminal.setExitCode(1)
}

/**
 * Reports error responses, connection failures, unreadable topics and invalid input as a line on stderr. Any other
 * error is a bug, and is rethrown.
 */
export async function reportingErrors(terminal: Terminal, action: () => Promise<void>): Promise<void> {
  try {
    await action()
  } catch (error) {
    const isRefused = error instanceof InvalidTopicError || error instanceof UnsupportedError
    const isExpected =
      isRefused || isRequestFailure(error) || error instanceof UnreadableError || error instanceof InputError
    if (!isExpected) throw error
    terminal.writeError(`millrace: ${error.message}`)
    terminal.setExitCode(1)
  }
}

/** Runs the action once for each name. An error response for one name does not stop the others. */
export async function forEachNamed<Value>(
  names: readonly string[],
  action: (name: string) => Promise<Value>,
): Promise<{ results: Value[]; errors: string[] }> {
  const results: Value[] = []
  const errors: string[] = []
  for (const name of new Set(names)) {
    try {
      results.push(await action(name))
    } catch (error) {
      if (!(error instanceof RefusedError)) throw error
      errors.push(`${name}: ${error.message}`)
    }
  }
  return { results, errors }
}

/** The router's notices go to stderr. The caller closes it. */
export function routerOf({ bootstrap }: RemoteOptions, terminal: Terminal): Router {
  const notify = (message: string) => terminal.writeError(`millrace: ${message}`)
  return new Router(bootstrap, { ...CLIENT, notify, closedMessage: 'no response before the command ended' })
}

export function runInCluster(
  options: RemoteOptions,
  terminal: Terminal,
  action: (cluster: Cluster) => Promise<Result>,
): Promise<void> {
  return runRemote(options, terminal, (client) => usingCluster(client, NO_TIMEOUT, action))
}

export function runInView(
  options: RemoteOptions,
  terminal: Terminal,
  action: (cluster: Cluster) => Promise<Result>,
): Promise<void> {
  return runRemote(options, terminal, (client) => usingCluster(client, VIEW_TIMEOUT_MS, action))
}

export async function usingCluster<Found>(
  client: Client,
  timeoutMs: number,
  action: (cluster: Cluster) => Promise<Found>,
): Promise<Found> {
  const connections = new Connections({ ...CLIENT, security: client.security })
  try {
    return await action(await Cluster.around(client, connections, timeoutMs))
  } finally {
    connections.close()
  }
}

/** The value of an admin operation is the command's JSON. `textOf` formats it for people. */
export function resultOf<Value>({ value, errors }: Outcome<Value>, textOf: (value: Value) => string): Result {
  return { json: value, text: value === null ? '' : textOf(value), errors }
}
