// Does the broker withstand bad clients? It gets the malformed frames of hostile/frames.ts beside a healthy client,
// then thousands of idle connections, and then connections that never complete a request.
//
//   npm run verify -- hostile [--small] [--seed N]
//
// The healthy client produces a record with acks=all and fetches it, every few milliseconds. Its p99 beside malformed
// frames is compared with its p99 beside as many harmless ones. The rate is low enough to leave a small machine to the
// broker, and the two loads take turns, because the speed of a shared machine changes from minute to minute.
//
// The resident memory after the first part of the frames is compared with that after all. The arena is small, so it is
// all in use by then.
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { startBroker, WITH_COUNTERS } from '../kit/broker-process.ts'
import { Client } from '../kit/client.ts'
import { HOSTILE_TOPIC } from './hostile/frames.ts'
import type { Order, Result } from './hostile/sender.ts'
import { append, createTopic, readPartition, recordBatch } from './lib/records.ts'
import { percentile, steadyLatencies } from './lib/steady-client.ts'
import { counterSum, cpuSeconds, residentBytes } from './lib/usage.ts'
import { megabytes, type Report, SEED_OPTION, verify } from './lib/verify.ts'

const HEALTHY_TOPIC = 'healthy'
const WARM_UP_SHARE = 0.15
const TURNS = 10
const RESIDENT_GROWTH_MAX = 64 << 20
const P99_RATIO_MAX = 2
/** The broker may use this share of one core beside the idle connections. */
const IDLE_CPU_SHARE_MAX = 0.02
const SLOW_TIMEOUT_MS = 3000
/** After its deadline a connection waits for up to two sweeps, which are a second apart. */
const SLOW_SLACK_MS = 5000

await verify('hostile', { seed: SEED_OPTION }, async ({ small, seed }, report) => {
  const share = small ? 0.03 : 1
  await checkFrames(1_000_000 * share, seed, report)
  await checkIdle(15_000 * share, small ? 5 : 10, report)
  await checkSlow(5000 * share, report)
})

async function checkFrames(frames: number, seed: string, { directory, check, say }: Report): Promise<void> {
  const settings = {
    'millrace.arena.bytes': 64 << 20,
    'socket.request.max.bytes': 32 << 20,
    'millrace.journal.bytes': 16 << 20,
    'auto.create.topics.enable': false,
    ...WITH_COUNTERS,
  }
  const broker = await startBroker({ directory: join(directory, 'frames'), settings })
  const sender = await startSender(broker.port, seed)
  const client = await Client.connect(broker.port)
  await createTopic(client, HOSTILE_TOPIC, 6)
  await createTopic(client, HEALTHY_TOPIC, 1)
  const sent = { hostile: 0, harmless: 0 }
  const latenciesMs = { hostile: [] as number[], harmless: [] as number[] }
  let rounds = 0
  const runBeside = async (kind: keyof typeof sent, count: number, timesMs = latenciesMs[kind]) => {
    const sending = sender.order(kind, count)
    const measured = await steadyLatencies(client, HEALTHY_TOPIC, sending)
    rounds += measured.length
    timesMs.push(...measured)
    sent[kind] += await sending
  }

  const warmUpFrames = frames * WARM_UP_SHARE
  await runBeside('hostile', warmUpFrames, [])
  const residentBefore = residentBytes(broker.pid)
  for (let turn = 0; turn < TURNS; turn++) {
    await runBeside('harmless', warmUpFrames / TURNS)
    await runBeside('hostile', (frames - warmUpFrames) / TURNS)
  }
  const resident = residentBytes(broker.pid)
  let records = 0
  await readPartition(client, HEALTHY_TOPIC, 0, () => records++)
  sender.close()
  await broker.stop()
  const whole = counterSum(broker, 'frames') - 2 * rounds - sent.harmless
  const traffic = `${sent.hostile} bad frames of seed ${seed}, ${whole} of them whole`
  check(
    sent.hostile >= frames,
    `the broker survives ${traffic}, and ${counterSum(broker, 'connectionsEnded')} connections`,
  )
  check(records === rounds, `the healthy client has ${records} of ${rounds} records`)
  check(
    resident - residentBefore <= RESIDENT_GROWTH_MAX,
    `resident: ${megabytes(residentBefore)}, then ${megabytes(resident)}`,
  )
  const at = (share: number) =>
    [percentile(latenciesMs.harmless, share), percentile(latenciesMs.hostile, share)] as const
  const inWords = (share: number) =>
    `${at(share)[0].toFixed(2)} ms beside harmless frames, ${at(share)[1].toFixed(2)} ms beside bad ones`
  check(at(0.99)[1] <= P99_RATIO_MAX * at(0.99)[0], `healthy p99: ${inWords(0.99)}`)
  say(`healthy median: ${inWords(0.5)}; the log has ${megabytes(broker.log.length)}`)
}

async function checkIdle(count: number, seconds: number, { directory, check }: Report): Promise<void> {
  const broker = await startBroker({ directory: join(directory, 'idle'), shards: 2 })
  const sender = await startSender(broker.port)
  const residentBefore = residentBytes(broker.pid)
  const open = await sender.order('idle', count)
  const kilobytesEach = (residentBytes(broker.pid) - residentBefore) / open / 1000
  const cpuBefore = cpuSeconds(broker.pid)
  await sleep(seconds * 1000)
  const cpuShare = (cpuSeconds(broker.pid) - cpuBefore) / seconds
  await useOnce(broker.port)
  check(open === count, `${open} idle connections are held, with ${kilobytesEach.toFixed(1)} kB each`)
  check(cpuShare <= IDLE_CPU_SHARE_MAX, `the broker uses ${(cpuShare * 100).toFixed(2)} % of a core beside them`)
  sender.close()
  await broker.stop()
}

async function checkSlow(count: number, { directory, check }: Report): Promise<void> {
  const settings = {
    'millrace.first.request.timeout.ms': SLOW_TIMEOUT_MS,
    'millrace.request.progress.timeout.ms': SLOW_TIMEOUT_MS,
  }
  const broker = await startBroker({ directory: join(directory, 'slow'), shards: 2, settings })
  const sender = await startSender(broker.port)
  await sender.order('slow', count)
  const startedMs = performance.now()
  const closed = await sender.order('closed', count)
  const ms = Math.round(performance.now() - startedMs)
  const claim = `${closed} connections with unfinished requests are closed ${ms} ms after the last was opened`
  check(closed === count && ms <= SLOW_TIMEOUT_MS + SLOW_SLACK_MS, claim)
  await useOnce(broker.port)
  sender.close()
  await broker.stop()
}

async function useOnce(port: number): Promise<void> {
  const client = await Client.connect(port)
  await createTopic(client, HEALTHY_TOPIC, 1)
  await append(client, HEALTHY_TOPIC, [[0, recordBatch(['x'])]])
  client.close()
}

async function startSender(port: number, seed = '1') {
  const child = fork(new URL('./hostile/sender.ts', import.meta.url), [seed])
  const exited = once(child, 'exit').then(() => Promise.reject(new Error('the sender has exited')))
  const nextResult = async (): Promise<Result> => (await Promise.race([once(child, 'message'), exited]))[0]
  await nextResult()
  return {
    order(kind: Order['kind'], count: number): Promise<Result> {
      child.send({ kind, port, count } satisfies Order)
      return nextResult()
    },
    close: () => child.disconnect(),
  }
}
