// Does a cluster outlast leaders that change all the time? Three nodes with three shards, small segments and small journals; retention
// and compaction are at work. Elections and faults follow each other, by chance. No node may end by itself, no acknowledged record may be
// lost, and every data directory must be whole in the end.
//
//   node scripts/verify/churn.mjs [--minutes 15] [--seed N] [--small] [--keep]
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { BULK_TOPICS, startBulk } from './churn/bulk.mjs'
import { World } from './failover/world.mjs'
import { haveLead, partitionsBy, untilInSync } from './lib/cluster-admin.mjs'
import { unexpectedEnds } from './lib/node-process.mjs'
import { run } from './lib/process.mjs'
import { megabytes, seededRandom, verify } from './lib/verify.mjs'

const MILLRACE = fileURLToPath(new URL('../../dist/cli/millrace.js', import.meta.url))
const SESSION_MS = 4000
const SETTINGS = {
  'broker.session.timeout.ms': SESSION_MS,
  'broker.heartbeat.interval.ms': 500,
  'log.retention.check.interval.ms': 1000,
  'log.initial.task.delay.ms': 1000,
  'log.cleaner.backoff.ms': 1000,
}
const KEY_BYTES = 1000
const PAUSE_MS = 20
/** Followers stand still so long before their leader fails. */
const BEHIND_MS = 700
/** Rounds of elections between two faults. */
const ELECTIONS = 2
const TRUNCATED = /the leader does not have/

const options = {
  minutes: { type: 'string', default: '15' },
  seed: { type: 'string', default: `${Date.now() % 1_000_000}` },
}

await verify('churn', options, async (values, report) => {
  const { directory, check, say } = report
  const random = seededRandom(Number(values.seed))
  const oneOf = (items) => items[Math.floor(random() * items.length)]
  const minutes = values.small ? 0.5 : Number(values.minutes)
  say(`seed ${values.seed}`)
  const load = { settings: SETTINGS, keyBytes: KEY_BYTES, pauseMs: PAUSE_MS }
  const world = await World.begin(directory, report, random, load)
  const { cluster } = world
  const endBulk = await startBulk(cluster, seededRandom(Number(values.seed) + 1))
  const topics = ['orders', ...BULK_TOPICS]
  const faults = { kill, stop, 'kill ahead of followers': killAhead, 'pause ahead of followers': pauseAhead }
  const counts = new Map(Object.keys(faults).map((name) => [name, 0]))
  let truncations = 0
  let slowest = { ms: 0, name: '' }

  await heal()
  for (const endMs = performance.now() + minutes * 60_000; performance.now() < endMs; ) {
    for (let i = 0; i < ELECTIONS; i++) await elect(oneOf(cluster.ids))
    await sleep(random() * 1000)
    if (unexpectedEnds.length > 0) break
    const name = oneOf([...counts.keys()])
    const startedAt = performance.now()
    await faults[name](oneOf(cluster.ids))
    await heal()
    counts.set(name, counts.get(name) + 1)
    const ms = performance.now() - startedAt
    if (ms > slowest.ms) slowest = { ms, name }
  }
  check(unexpectedEnds.length === 0, `no node has ended by itself in ${minutes} minutes`)
  if (unexpectedEnds.length > 0) return
  say(Array.from(counts, ([name, count]) => `${count} × ${name}`).join(', '))
  say(`the slowest fault was healed after ${(slowest.ms / 1000).toFixed(1)} s: ${slowest.name}`)
  say(`${megabytes(await endBulk())} with acks=1`)
  await world.end()
  await untilInSync(cluster, 1, topics)
  for (const id of cluster.ids) countTruncations(id)
  check(values.small || truncations > 0, `followers have truncated ${truncations} times`)
  await Promise.all(cluster.ids.map((id) => cluster.kill(id)))
  for (const id of cluster.ids) {
    const { code, stdout, stderr } = await run([process.execPath, MILLRACE, 'log', 'check', cluster.dataOf(id)])
    check(code === 0, `the data directory of node ${id} is whole${code === 0 ? '' : `:\n${stdout}${stderr}`}`)
  }

  /** The node comes to lead one partition of each topic, while the former leaders take records. */
  async function elect(id) {
    for (const topic of topics) {
      const { length } = await partitionsBy(cluster, id, topic)
      await haveLead(cluster, id, id, topic, Math.floor(random() * length))
    }
  }

  async function kill(id) {
    countTruncations(id)
    await cluster.kill(id)
    await comeBack(id)
  }

  async function stop(id) {
    countTruncations(id)
    await cluster.stop(id)
    await comeBack(id)
  }

  async function killAhead(id) {
    countTruncations(id)
    await whileAhead(id, () => cluster.kill(id))
    await comeBack(id)
  }

  /** The node is fenced meanwhile. It wakes as a leader of the past, and truncates while its journal fills. */
  async function pauseAhead(id) {
    await whileAhead(id, () => cluster.processOf(id).signal('SIGSTOP'))
    await sleep(SESSION_MS + 2000 + random() * 3000)
    cluster.processOf(id).signal('SIGCONT')
    await sleep(1000)
  }

  /** Node `id` takes records that no other node gets, until `fail` is done. */
  async function whileAhead(id, fail) {
    const others = cluster.ids.filter((each) => each !== id).map(cluster.processOf)
    for (const each of others) each.signal('SIGSTOP')
    await sleep(BEHIND_MS)
    await fail()
    for (const each of others) each.signal('SIGCONT')
  }

  async function comeBack(id) {
    await sleep(random() * 2000)
    await cluster.start(id)
  }

  /** Resolves when all nodes know that every replica is in sync. */
  async function heal() {
    for (const id of cluster.ids) await untilInSync(cluster, id, topics)
    await world.balance()
  }

  /** Each process has a log of its own, so this comes before its end. */
  function countTruncations(id) {
    const { log } = cluster.processOf(id)
    truncations += log.split('\n').filter((line) => TRUNCATED.test(line)).length
  }
})
