// Does a node on a large host take the cores when a load needs them, and only then? The brokers see more cores than
// this machine has: see kit/large-host.mjs.
//
//   npm run verify -- cores [--only surge,threads,earlier]
//
//   surge     a sudden load gets 16 shards within 30 s, and no record is refused. Afterwards the memory returns
//   threads   under a limit on threads the same load gets fewer shards and a log line, and no exit. It needs root
//   earlier   two directories that the last release has written with 31 shards open whole, after a stop and after a
//             kill, and it opens them again after shards have come and gone

import { existsSync, mkdirSync, readFileSync, rmdirSync } from 'node:fs'
import { join } from 'node:path'
import { writeEvents } from '../../bench/compare/everyday.ts'
import { runLoad } from '../../bench/load/generator.ts'
import { connect } from '../apps/node-api/package.ts'
import { type BrokerOptions, type BrokerProcess, startBroker } from '../kit/broker-process.ts'
import { Client } from '../kit/client.ts'
import { onHostWith, restlessOptions } from '../kit/large-host.ts'
import { until } from '../kit/until.ts'
import { connectMany } from './crashes/crash-loop.ts'
import { Producers } from './crashes/producers.ts'
import { runParts } from './lib/parts.ts'
import { createTopic } from './lib/records.ts'
import { installRelease, LAST_RELEASE } from './lib/releases.ts'
import { residentBytes } from './lib/usage.ts'
import { megabytes, type Report, requireRoot, verify } from './lib/verify.ts'

const SHARDS = 16
const SURGE_SECONDS = 30
const PARTITIONS = 128
/** The memory of ended shards returns, but the first shard's heap and arena have grown. */
const KEPT_BYTES_MAX = 300e6
/** Node 26's V8 keeps the pages of an ended thread in a pool. They were seen to return after up to 20 s. */
const POOLED_MS_MAX = 60_000
const THREADS_MAX = 110

await verify('cores', { only: { type: 'string' } }, ({ only }, report) =>
  runParts({ surge, threads, earlier }, only, report),
)

function linesOf({ log }: BrokerProcess, message: string): { time: string; shards: number[] }[] {
  return log.split('\n').flatMap((line) => (line.includes(`"msg":"${message}"`) ? [JSON.parse(line)] : []))
}

function shardCountOf(broker: BrokerProcess): number {
  const count = (message: string) => linesOf(broker, message).flatMap(({ shards }) => shards).length
  return 1 + count('shards have begun') - count('shards have ended')
}

async function startLarge(directory: string, options: Partial<BrokerOptions>): Promise<BrokerProcess> {
  const broker = await startBroker({
    directory: join(directory, 'data'),
    shards: null,
    ...onHostWith(SHARDS + 1),
    ...options,
  })
  await createTopic(await Client.connect(broker.port), 'surge', PARTITIONS)
  return broker
}

/**
 * It rejects if a record is refused. A gzip batch costs the broker far more than the generator, which has one thread.
 */
async function surgeOn({ port }: BrokerProcess, directory: string, seconds: number) {
  const traffic = { connections: PARTITIONS, inflight: 5, batch: writeEvents(directory, 'gzip') }
  return (await runLoad({ mode: 'produce', port, topic: 'surge', acks: -1, idempotent: true, ...traffic, seconds }))
    .produced!
}

async function surge({ directory, say, check }: Report): Promise<void> {
  const broker = await startLarge(directory, { settings: { 'millrace.shards.gather.ms': 3000 } })
  // An idle consumer leaves its fetch session behind when its connection moves.
  const log = await connect({ bootstrap: `127.0.0.1:${broker.port}` })
  await log.topic('quiet', { partitions: PARTITIONS })
  for (const group of ['a', 'b', 'c', 'd']) log.consume({ group, topics: ['quiet'] }, () => undefined)
  const idleBytes = residentBytes(broker.pid)
  const startedMs = Date.now()
  const { records, latency } = await surgeOn(broker, directory, SURGE_SECONDS)
  const busyBytes = residentBytes(broker.pid)
  const beginnings = linesOf(broker, 'shards have begun')
  const last = beginnings.find(({ shards }) => shards.includes(SHARDS - 1))
  const seconds = last === undefined ? Number.POSITIVE_INFINITY : (new Date(last.time).getTime() - startedMs) / 1000
  check(
    seconds <= SURGE_SECONDS,
    `${shardCountOf(broker)} shards run, and the last has begun after ${seconds.toFixed(1)} s`,
  )
  const waits = [latency.p99Ns, latency.maxNs].map((nanos) => Math.round(nanos / 1e6))
  say(`none of ${records} records was refused; p99 is ${waits[0]} ms, and the longest wait ${waits[1]} ms`)
  await until(() => shardCountOf(broker) === 1, 120_000, 'one shard')
  const hasReturned = () => residentBytes(broker.pid) - idleBytes <= KEPT_BYTES_MAX
  await until(hasReturned, POOLED_MS_MAX).catch(() => undefined)
  const sizes = [idleBytes, busyBytes, residentBytes(broker.pid)].map(megabytes).join(', ')
  check(hasReturned(), `the memory before, under and after the load: ${sizes}`)
  await log.close()
  await broker.stop()
}

async function threads({ directory, check }: Report): Promise<void> {
  requireRoot('it makes a cgroup')
  const parent = existsSync('/sys/fs/cgroup/pids') ? '/sys/fs/cgroup/pids' : '/sys/fs/cgroup'
  const group = join(parent, `millrace-cores-${process.pid}`)
  mkdirSync(group)
  const enter = `echo ${THREADS_MAX} > "$0/pids.max" && echo $$ > "$0/cgroup.procs" && exec "$@"`
  let broker: BrokerProcess | undefined
  try {
    broker = await startLarge(directory, { tracer: ['sh', '-c', enter, group] })
    const { records } = await surgeOn(broker, directory, SURGE_SECONDS / 2)
    const shards = shardCountOf(broker)
    check(shards > 1 && shards < SHARDS, `${shards} shards have taken ${records} records`)
    check(/threads/.test(broker.log), 'the log names the limit')
    check(/max 0/.test(readFileSync(join(group, 'pids.events'), 'latin1')), 'no thread was refused')
    await broker.stop()
  } finally {
    await broker?.kill()
    rmdirSync(group)
  }
}

async function earlier({ directory, check }: Report): Promise<void> {
  const release = installRelease(LAST_RELEASE.commit)
  const settings = {
    'log.dirs': ['a', 'b'].map((name) => join(directory, name)).join(),
    'millrace.journal.bytes': 16 << 20,
  }
  const base = { directory: join(directory, 'node'), settings }
  const old = { ...base, release, shards: 31 }
  const present = { ...base, shards: null, ...onHostWith(32) }
  const runs = [
    ['the last release', old, 'stop'],
    ['this release', present, 'kill'],
    ['the last release', old, 'kill'],
    ['this release, restless', restlessOptions(base), 'stop'],
    ['the last release', { ...old, shards: 3 }, 'stop'],
  ] as const
  const producers = new Producers([{ name: 'kept', partitions: 70, isIdempotent: true, valueBytes: () => 100 }])
  for (const [round, [name, options, end]] of runs.entries()) {
    const broker = await startBroker(options)
    const clients = await connectMany(broker)
    if (round === 0) await producers.prepare(clients)
    else {
      const damage = await producers.findDamage(clients)
      const [before, , lastEnd] = runs[round - 1]!
      check(damage === null, `${name} after a ${lastEnd} of ${before}: ${damage ?? producers.claim}`)
    }
    const { acknowledged } = producers
    const load = producers.load(clients)
    await until(() => producers.acknowledged > acknowledged + 2000, 120_000)
    if (name.endsWith('restless')) await until(() => linesOf(broker, 'shards have ended').length > 0, 120_000)
    await broker[end]()
    await load
  }
}
