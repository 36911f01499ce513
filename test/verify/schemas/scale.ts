// Measures a registry with many schemas, and the start of a test's broker with one.

import { fork } from 'node:child_process'
import { once } from 'node:events'
import { Agent } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { descriptors, residentMb, threads } from '../../../bench/compare/processes.ts'
import { createTopics, withClient } from '../../kit/admin.ts'
import { startBroker } from '../../kit/broker-process.ts'
import { Client } from '../../kit/client.ts'
import { freePort } from '../../kit/ports.ts'
import { millracePackage, Rest, record } from '../../services/registry/rest.ts'
import { secondsSince } from '../lib/parts.ts'
import { percentile, steadyLatencies } from '../lib/steady-client.ts'
import type { Report } from '../lib/verify.ts'

const TURNS = 5
const TURN_MS = 4000
const LOOKUP_MS_MAX = 2
const RATIO_MAX = 1.5
const READY_MS_MAX = 300

const schemaOf = (n: number) =>
  record(Array.from({ length: 12 }, (_, i) => ({ name: `field_${n}_${i}`, type: ['null', 'string'], default: null })))
const summaryOf = (ms: number[]) =>
  `p50 ${percentile(ms, 0.5).toFixed(2)} ms, p99 ${percentile(ms, 0.99).toFixed(2)} ms`

export async function scale({ directory, check, say }: Report, count: number): Promise<void> {
  const listener = `127.0.0.1:${await freePort()}`
  const rest = new Rest(`http://${listener}`, { agent: new Agent({ keepAlive: true }) })
  const start = async (what: string, hasRegistry: boolean) => {
    const startedMs = performance.now()
    const broker = await startBroker({
      directory,
      shards: null,
      settings: hasRegistry ? { 'millrace.schema.registry.listener': listener } : {},
    })
    const ofBroker = secondsSince(startedMs)
    if (hasRegistry) await rest.call('GET /config')
    say(
      `${what}: the broker serves after ${ofBroker}, and all after ${secondsSince(startedMs)}, in ${residentMb([broker.pid]).toFixed(0)} MB`,
    )
    return broker
  }
  await (await start('without a registry', false)).stop()
  const filled = await start('without schemas', true)
  const startedMs = performance.now()
  for (let id = 1; id <= count; id++) {
    const response = await rest.register(`topic-${Math.floor(id / 5)}-value`, schemaOf(id))
    if (response.id !== id) throw new Error(`schema ${id}: ${JSON.stringify(response)}`)
  }
  say(`${count} schemas of ${schemaOf(count).length} bytes are registered one by one in ${secondsSince(startedMs)}`)
  await filled.stop()
  const broker = await start(`with ${count} schemas`, true)
  await withClient(broker, (admin) => createTopics(admin, [{ name: 'steady' }]))
  const client = await Client.connect(broker.port)

  const looker = fork(new URL('./lookups.ts', import.meta.url), [`${rest.port}`, `${count}`])
  const lookups: number[] = []
  const during: number[] = []
  const without: number[] = []
  const lookUp = async () => {
    looker.send(TURN_MS)
    lookups.push(...(await once(looker, 'message', { signal: AbortSignal.timeout(10 * TURN_MS) }))[0])
  }
  // All three processes compile their code in the first turn, which does not count.
  await steadyLatencies(client, 'steady', lookUp())
  lookups.length = 0
  for (let turn = 0; turn < TURNS; turn++) {
    during.push(...(await steadyLatencies(client, 'steady', lookUp())))
    without.push(...(await steadyLatencies(client, 'steady', sleep(TURN_MS))))
  }
  client.close()
  looker.kill()
  check(
    percentile(lookups, 0.99) < LOOKUP_MS_MAX,
    `${lookups.length} lookups by id in ${(TURNS * TURN_MS) / 1000} s: ${summaryOf(lookups)}`,
  )
  check(
    percentile(during, 0.99) <= RATIO_MAX * percentile(without, 0.99),
    `a producer has ${summaryOf(during)} meanwhile, and ${summaryOf(without)} without them`,
  )
}

export async function ready({ check }: Report): Promise<void> {
  const times = [] as number[]
  const held = [] as string[]
  for (let i = 0; i < 20; i++) {
    const startedMs = performance.now()
    const broker = await millracePackage.Broker.start({ memory: true, schemaRegistry: true })
    const { id } = await new Rest(broker.schemaRegistryUrl).register('s', schemaOf(i))
    times.push(id === 1 ? Math.round(performance.now() - startedMs) : Number.POSITIVE_INFINITY)
    await broker.close()
    // Sockets close a moment after their `close`.
    await sleep(200)
    held.push(`${threads([process.pid])} threads and ${descriptors([process.pid])} descriptors`)
  }
  const first = times[0]
  const median = percentile(times, 0.5)
  check(
    median < READY_MS_MAX,
    `a start and a first registration take ${median} ms (median of 20), and ${first} ms the first time`,
  )
  check(held[1] === held.at(-1), `${held[1]} after the second broker, and ${held.at(-1)} after the last`)
}
