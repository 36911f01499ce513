// What each client must do against a secured broker. A check resolves to the text of its cell in the table, or rejects.
import { spawn } from 'node:child_process'
import { setTimeout as sleep } from 'node:timers/promises'
import { until } from '../../../test/kit/until.ts'
import type { InstalledClient, Program } from '../lib/client.ts'
import { readBack } from '../lib/read-back.ts'
import { PARTITIONS, SESSION_MS, type Way } from './secured-broker.ts'

const ERROR_TIMEOUT_MS = 30_000

export interface Trip extends Way {
  readonly topic: string
  /** The file has the lines. */
  readonly file: string
  readonly lines: readonly Buffer[]
}

function produce(client: InstalledClient, { lines: _, ...trip }: Trip): Promise<void> {
  return client.produce(client.installation, { ...trip, partitions: PARTITIONS, codec: 'none' })
}

function consume(client: InstalledClient, { lines, ...trip }: Trip): Promise<void> {
  const group = { group: trip.topic, strategy: 'eager', commit: client.commits[0]!, sessionMs: 10_000 }
  return readBack(client, client.installation, { ...trip, ...group, partitions: PARTITIONS }, lines)
}

export async function checkTrip(client: InstalledClient, trip: Trip): Promise<string> {
  await produce(client, trip)
  await consume(client, trip)
  return 'yes'
}

/**
 * A consumer waits through two SASL sessions for its records. One that authenticates again logs in more often than it
 * connects.
 */
export async function checkReauthentication(
  client: InstalledClient,
  trip: Trip,
  writer: Way,
  metricsUrl: string | null,
): Promise<string> {
  const count = async () => {
    const text = metricsUrl === null ? '' : await (await fetch(metricsUrl)).text()
    const [logins, handshakes] = ['logins', 'tls_handshakes'].map((name) =>
      Number(new RegExp(`^millrace_${name}_total (\\d+)`, 'm').exec(text)?.[1]),
    )
    return { logins: logins!, again: logins! - handshakes! }
  }
  const before = await count()
  const waited = async () => {
    await until(async () => (await count()).logins !== before.logins)
    await sleep(2.5 * SESSION_MS)
    const { again } = await count()
    await produce(client, { ...trip, ...writer })
    return again - before.again
  }
  const consumed = consume(client, trip)
  // The next check must not count this consumer's logins.
  const [, again] = await Promise.all([consumed, waited()]).finally(() => consumed)
  return Number.isNaN(again) ? 'survives' : again > 0 ? 'yes' : 'reconnects'
}

/** Gives the producer one record, and resolves to the part of its output that matches. */
export async function checkError({ command, env }: Program, expected: RegExp): Promise<string> {
  const child = spawn(command[0]!, command.slice(1), { env: { ...process.env, ...env } })
  let output = ''
  let hasEnded = false
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (bytes) => (output += bytes))
  child.on('close', () => (hasEnded = true))
  child.stdin.on('error', () => undefined).end('1 one\n')
  await until(() => hasEnded || expected.test(output), ERROR_TIMEOUT_MS).catch(() => undefined)
  child.kill('SIGKILL')
  const found = expected.exec(output)
  if (found === null) throw new Error(`expected ${expected}, but it printed: ${output.slice(-1500)}`)
  return found[0]
}
