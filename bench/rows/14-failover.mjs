// For how long do producers get no answer when the leader of their partitions is killed?
//
// The producers behave as Apache Kafka's Java producer does: idempotent, acks=all, its retries and its refreshing of metadata. What
// they were answered must be there afterwards, once and in order, or the row fails. The node that was killed is started again, and is back
// before the next sample begins.
import { setTimeout as sleep } from 'node:timers/promises'
import { Client, readPartition } from '../../scripts/verify/lib/client.mjs'
import { ClientHistory } from '../../scripts/verify/lib/client-history.mjs'
import { seededRandom } from '../../scripts/verify/lib/verify.mjs'
import { activeController, isReady } from '../compare/admin.mjs'
import { median } from '../compare/statistics.mjs'

const NODES = 3
const PARTITIONS = 6
const PAUSE_MS = 5
const WARM_MS = 3000
/** Of each producer, before the kill. */
const ANSWERS_MIN = 20
const GAP_MS_MAX = 60_000
const RESTART_MS_MAX = 120_000
const POLL_MS = 20

export default {
  number: 14,
  name: 'failover',
  title: 'kill −9 of a leader, three replicas, acks=all',
  nodes: NODES,
  durability: 'as row 2: two replicas have what is answered, with millrace on their disks',
  floor: 'the time until somebody notices',
  target: 'gap ≥ 8× shorter, ≤ 1 s',
  targets: { gapSeconds: { ratio: 8, most: 1 } },
  measures: {
    gapSeconds: { title: 'without an answer, median producer', unit: 's', better: 'less' },
    longestSeconds: { title: 'without an answer, the longest', unit: 's', better: 'less' },
  },
  variants: ['a broker', 'the active controller'],
  keepsServer: true,
  async sample(run) {
    // The producer is TypeScript, so it needs the loader.
    await import('../../scripts/typescript.mjs')
    const { Producer } = await import('../../scripts/verify/failover/producer.ts')
    const { server } = run
    const topic = await run.topic({
      partitions: PARTITIONS,
      replicas: NODES,
      configs: { 'min.insync.replicas': 2 },
    })
    const history = new ClientHistory()
    const random = seededRandom(1)
    const cluster = clusterOf(server)
    const producers = Array.from({ length: PARTITIONS }, (_, partition) => {
      return new Producer(cluster, { topic, partition, history, random, inFlightMax: 1, intervalMs: PAUSE_MS })
    })
    for (const producer of producers) producer.run()
    await sleep(run.size(WARM_MS, 500))
    const isWarm = () => producers.every(({ acknowledgedCount }) => acknowledgedCount >= ANSWERS_MIN)
    await until(isWarm, GAP_MS_MAX, () => `producers are not answered: ${storiesOf(producers)}`)
    const controller = await activeController(server)
    const victim = run.variant === 'a broker' ? (controller % NODES) + 1 : controller
    const hit = producers.filter(({ leadership }) => leadership.leaderId === victim)
    if (hit.length === 0) throw new Error(`node ${victim} led nothing`)
    for (const producer of hit) producer.beginGap()
    await server.killOne(victim - 1)
    const isOver = () => hit.every(({ acknowledgedBy }) => acknowledgedBy !== victim)
    await until(isOver, GAP_MS_MAX, () => `producers are not answered any more: ${storiesOf(hit)}`)
    const gaps = hit.map(({ gapMs }) => gapMs / 1000)
    for (const producer of producers) {
      if (!(await producer.stop(GAP_MS_MAX))) throw new Error(`not answered any more: ${storiesOf([producer])}`)
    }
    await check(history, cluster, topic, producers)
    server.startOne(victim - 1)
    await until(
      () => isReady(server),
      RESTART_MS_MAX,
      () => `node ${victim} does not come back:\n${server.lastWords()}`,
    )
    return { values: { gapSeconds: median(gaps), longestSeconds: Math.max(...gaps) } }
  },
}

/** As scripts/verify know one. */
function clusterOf({ servers }) {
  const ids = servers.map((_, index) => index + 1)
  return { ids, hostOf: () => '127.0.0.1', portOf: (id) => Number(servers[id - 1].split(':')[1]) }
}

async function until(isTrue, msMax, complaint) {
  const deadline = performance.now() + msMax
  while (!(await isTrue())) {
    if (performance.now() > deadline) throw new Error(complaint())
    await sleep(POLL_MS)
  }
}

function storiesOf(producers) {
  return producers
    .map(({ name, acknowledgedCount, trace }) => `${name}, answered ${acknowledgedCount} times, ${trace}`)
    .join('\n')
}

/** Reads each partition at the node that leads it now. */
async function check(history, cluster, topic, producers) {
  const finals = new Map()
  for (const [partition, { name, leadership }] of producers.entries()) {
    const client = await Client.connect(cluster.portOf(leadership.leaderId))
    const found = []
    await readPartition(client, topic, partition, (bytes, offset, length, at) => {
      found.push([at, Buffer.from(bytes.subarray(offset, offset + length)).toString()])
    })
    client.close()
    finals.set(name, found)
  }
  const [anomaly] = history.anomalies(finals)
  if (anomaly !== undefined) throw new Error(anomaly)
}
