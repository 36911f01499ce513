// Does a cluster survive leaders that change all the time? It has three nodes with three shards, small segments and
// small journals, and retention and compaction run. Elections and faults follow each other at random. No node may exit
// by itself, no acknowledged record may be lost, and no data directory may be corrupt in the end.
//
//   npm run verify -- churn [--minutes 15] [--seed N] [--small] [--keep]
import { setTimeout as sleep } from 'node:timers/promises'
import { millraceCommand } from '../kit/broker-process.ts'
import { unexpectedExits } from '../kit/node-process.ts'
import { seededFractions } from '../kit/random.ts'
import { run } from '../kit/run.ts'
import { BULK_SETTINGS, BULK_TOPICS, startBulk } from './failover/bulk.ts'
import { World } from './failover/world.ts'
import { makeLeader, partitionsBy, untilInSync } from './lib/cluster-admin.ts'
import { megabytes, SEED_OPTION, verify } from './lib/verify.ts'

const SESSION_MS = 4000
const SETTINGS = { ...BULK_SETTINGS, 'broker.session.timeout.ms': SESSION_MS, 'broker.heartbeat.interval.ms': 500 }
/** Followers are suspended for this long before their leader fails. */
const FOLLOWER_LAG_MS = 700
const ELECTIONS_PER_FAULT = 2

const options = {
  minutes: { type: 'string', default: '15' },
  seed: SEED_OPTION,
} as const

await verify('churn', options, async ({ small, minutes, seed }, report) => {
  const { check, say } = report
  const random = seededFractions(Number(seed))
  const oneOf = <Item>(items: readonly Item[]) => items[Math.floor(random() * items.length)]!
  const world = await World.begin(report, random, { settings: SETTINGS, keyBytes: 1000, intervalMs: 20 })
  const { cluster } = world
  const stopBulk = await startBulk(cluster, seededFractions(Number(seed) + 1))
  const topics = ['orders', ...BULK_TOPICS]
  const faults = Object.entries({
    kill: (id: number) => bounce(id, () => cluster.kill(id)),
    stop: (id: number) => bounce(id, () => cluster.stop(id)),
    'kill ahead of followers': (id: number) => bounce(id, () => whileAhead(id, () => cluster.kill(id))),
    'pause ahead of followers': pauseAhead,
  }).map(([name, inject]) => ({ name, inject, count: 0, slowestMs: 0 }))
  let truncations = 0

  await recover()
  const endMs = performance.now() + Number(minutes) * 60_000
  // The small size injects each fault once.
  for (let round = 0; small ? round < faults.length : performance.now() < endMs; round++) {
    for (let i = 0; i < ELECTIONS_PER_FAULT; i++) await elect(oneOf(cluster.ids))
    await sleep(random() * 1000)
    // The frame reports these exits.
    if (unexpectedExits.length > 0) return
    const fault = small ? faults[round]! : oneOf(faults)
    const startedMs = performance.now()
    await fault.inject(oneOf(cluster.ids))
    await recover()
    fault.count++
    fault.slowestMs = Math.max(fault.slowestMs, performance.now() - startedMs)
  }
  for (const { name, count, slowestMs } of faults)
    say(`${count} × ${name}: over after ${slowestMs.toFixed(0)} ms at most`)
  say(`${megabytes(await stopBulk())} were produced with acks=1`)
  await world.end()
  await untilInSync(cluster, 1, topics)
  for (const id of cluster.ids) countTruncations(id)
  check(truncations > 0, `followers have truncated ${truncations} times`)
  await cluster.close()
  for (const id of cluster.ids) {
    const { code, stdout, stderr } = await run(millraceCommand(['log', 'check', cluster.dataOf(id)]))
    check(code === 0, `the data directory of node ${id} is intact${code === 0 ? '' : `:\n${stdout}${stderr}`}`)
  }

  /** The node becomes the leader of one partition of each topic, while the former leaders accept records. */
  async function elect(id: number) {
    for (const topic of topics)
      await makeLeader(cluster, id, topic, oneOf(await partitionsBy(cluster, id, topic)).partitionIndex)
  }

  async function bounce(id: number, bringDown: () => Promise<void>) {
    countTruncations(id)
    await bringDown()
    await sleep(random() * (small ? 500 : 2000))
    await cluster.start(id)
  }

  /** The node is fenced meanwhile. It resumes as a stale leader, and truncates while its journal fills. */
  async function pauseAhead(id: number) {
    await whileAhead(id, () => cluster.processOf(id).suspend())
    await sleep(SESSION_MS + 2000 + random() * (small ? 0 : 3000))
    cluster.processOf(id).signal('SIGCONT')
    await sleep(1000)
  }

  /** The node accepts records that no follower fetches, and then fails. */
  async function whileAhead(id: number, fail: () => Promise<void>) {
    const followers = cluster.ids.filter((each) => each !== id).map(cluster.processOf)
    for (const follower of followers) follower.signal('SIGSTOP')
    await sleep(FOLLOWER_LAG_MS)
    await fail()
    for (const follower of followers) follower.signal('SIGCONT')
  }

  async function recover() {
    for (const id of cluster.ids) await untilInSync(cluster, id, topics)
    await world.electPreferredLeaders()
  }

  /** A restart replaces the node's log, so this comes before it. */
  function countTruncations(id: number) {
    truncations += world.logLines(/the leader does not have/, [id]).length
  }
})
