// Sends numbered records through a client. A line has a number, which is the key, and a value.
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { once } from 'node:events'
import type { InstalledClient, TopicParameters } from '../../../scripts/clients/lib/client.ts'
import { readBack } from '../../../scripts/clients/lib/read-back.ts'
import { secondsSince } from '../lib/parts.ts'
import type { Report } from '../lib/verify.ts'

const EXIT_TIMEOUT_MS = 120_000

export interface Scenario extends Report {
  readonly clients: readonly InstalledClient[]
  readonly isKafka: boolean
  readonly isSmall: boolean
}

/** The claim holds unless the action rejects. The action may resolve to a remark. */
export async function attempt({ check }: Report, claim: string, action: () => Promise<unknown>): Promise<void> {
  const startedMs = performance.now()
  await action().then(
    (remark) => check(true, `${claim}: ${remark ? `${remark}, ` : ''}${secondsSince(startedMs)}`),
    (error) => check(false, `${claim}: ${error.message}`),
  )
}

export function numbered(count: number, from = 0): Buffer[] {
  return Array.from({ length: count }, (_, i) => Buffer.from(`${from + i} ${from + i}`))
}

/** A client that produces the lines that it is given. */
export class Feed {
  /** The end of its output. */
  output = ''
  readonly #child: ChildProcessWithoutNullStreams
  readonly #closed: Promise<unknown[]>

  constructor(client: InstalledClient, parameters: TopicParameters & { readonly idempotent?: boolean }) {
    const { command, env } = client.feed(client.installation, parameters)
    this.#child = spawn(command[0]!, command.slice(1), { env: { ...process.env, ...env } })
    this.#child.stdin.on('error', () => undefined)
    for (const stream of [this.#child.stdout, this.#child.stderr])
      stream.on('data', (text) => (this.output = `${this.output}${text}`.slice(-2000)))
    process.once('exit', this.kill)
    this.#closed = once(this.#child, 'close').finally(() => process.off('exit', this.kill))
  }

  get hasExited(): boolean {
    return this.#child.exitCode !== null
  }

  write(lines: readonly Buffer[]): this {
    this.#child.stdin.write(lines.map((line) => `${line}\n`).join(''))
    return this
  }

  /** Rejects unless the client has delivered all lines. */
  async end(): Promise<void> {
    this.#child.stdin.end()
    const deadline = setTimeout(this.kill, EXIT_TIMEOUT_MS)
    const [code, signal] = await this.#closed.finally(() => clearTimeout(deadline))
    if (code !== 0) throw new Error(`the producer exited with ${code ?? signal}: ${this.output}`)
  }

  readonly kill = () => this.#child.kill('SIGKILL')
}

/** A topic that does not exist is created automatically. */
export function write(client: InstalledClient, bootstrap: string, topic: string, lines: readonly Buffer[]) {
  return new Feed(client, { bootstrap, topic }).write(lines).end()
}

/** Returns the parameters of a consumer in the group `TOPIC-readers`. */
export function reading({ commits }: InstalledClient, bootstrap: string, topic: string, partitions: number) {
  const group = `${topic}-readers`
  return {
    bootstrap,
    topic,
    partitions,
    group,
    strategy: 'eager',
    commit: commits[0]!,
    sessionMs: 10_000,
    hasKeys: true,
  }
}

/** Consumes without a group if the client can. Rejects unless it gets exactly these lines. */
export function readAll(
  client: InstalledClient,
  bootstrap: string,
  topic: string,
  partitions: number,
  lines: Buffer[],
) {
  const parameters = { ...reading(client, bootstrap, topic, partitions), ...(!client.groupOnly && { group: null }) }
  return readBack(client, client.installation, parameters, lines)
}
