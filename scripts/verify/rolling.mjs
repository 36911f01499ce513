// Can a cluster be upgraded node by node while it serves, and back? Three nodes of the last release are replaced by this one, by that one
// again, and by this one for good; then eligible leader replicas are switched on.
// Every partition has three replicas. A producer and a consumer group see no error.
//
//   node scripts/verify/rolling.mjs [--small] [--keep]     needs a clone with its history, a JDK, and Maven once
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { live } from './grow/life.mjs'
import { Client, createTopic } from './lib/client.mjs'
import { run } from './lib/process.mjs'
import { installRelease, RELEASES } from './lib/releases.mjs'
import { STRESS_SETTINGS, TestCluster } from './lib/test-cluster.mjs'
import { verify } from './lib/verify.mjs'

const MILLRACE = fileURLToPath(new URL('../../dist/cli/millrace.js', import.meta.url))
const SETTLED_MS_MAX = 60_000

await verify('rolling', {}, async ({ small }, { directory, check, say }) => {
  const last = installRelease(RELEASES.at(-1).commit)
  /** By node: what runs. */
  const releases = new Map([1, 2, 3].map((id) => [id, last]))
  const settings = { ...STRESS_SETTINGS, 'offsets.topic.replication.factor': 1, 'offsets.topic.num.partitions': 6 }
  const launch = (id) => (releases.get(id) === null ? {} : { release: releases.get(id) })
  const cluster = await TestCluster.start(directory, settings, { launch })
  const servers = cluster.ids.map(cluster.addressOf).join()
  const client = await Client.connect(cluster.portOf(1))
  await createTopic(client, 'life', 6)
  client.close()
  const life = await live(servers, 'life')

  await succeeds('cluster spread --replication-factor 3', 'every partition gets three replicas')
  await replaceAll('upgraded', null)
  if (!small) {
    await replaceAll('brought back to the last release', last)
    await replaceAll('upgraded again', null)
  }
  await succeeds('feature set eligible.leader.replicas.version=1', 'eligible leader replicas are switched on')

  const { problems, sent, acknowledged, read, longestMs } = await life.end()
  check(problems.length === 0, 'the producer and the consumer group had no error')
  for (const problem of problems) say(`  ${problem}`)
  check(acknowledged === sent && read === sent, `${sent} records sent, ${acknowledged} acknowledged, ${read} read`)
  say(`the slowest record was acknowledged after ${(longestMs / 1000).toFixed(1)} s`)

  async function succeeds(line, claim) {
    const { code, stderr } = await millrace([...line.split(' '), '--bootstrap', servers])
    check(code === 0, `${claim}${stderr && `: ${stderr}`}`)
  }

  /** `release`: null for this one. */
  async function replaceAll(what, release) {
    for (const id of cluster.ids) {
      await cluster.stop(id)
      releases.set(id, release)
      await cluster.start(id)
      const found = await wellAfter(performance.now() + SETTLED_MS_MAX)
      check(found.isWell, `node ${id} is ${what}`)
      if (!found.isWell) say(JSON.stringify({ ...found, lacking: found.lacking?.slice(0, 3) }))
    }
  }

  async function wellAfter(deadlineMs) {
    for (;;) {
      const { stdout } = await millrace(['status', '--json', '--bootstrap', servers])
      const found = stdout === '' ? {} : JSON.parse(stdout)
      if (found.isWell || performance.now() > deadlineMs) return found
      await sleep(200)
    }
  }
})

function millrace(parameters) {
  return run([process.execPath, MILLRACE, ...parameters])
}
