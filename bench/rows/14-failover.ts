// Measures how long producers get no acknowledgement when the leader of their partitions is killed.
//
// The producers retry and refresh metadata as Apache Kafka's Java producer does, with idempotence and acks=all. The row
// fails unless every acknowledged record is there, once and in order. The killed node is back before the next sample.

import { setTimeout as sleep } from 'node:timers/promises'
import { describeQuorum } from '../../test/kit/admin.ts'
import { Client, readAll } from '../../test/kit/client.ts'
import { ClientHistory } from '../../test/kit/client-history.ts'
import { seededFractions } from '../../test/kit/random.ts'
import { until } from '../../test/kit/until.ts'
import { Producer } from '../../test/verify/failover/producer.ts'
import { isReady, withFirstNode } from '../compare/admin.ts'
import type { Row } from '../compare/run.ts'
import { ServerProcesses } from '../compare/server.ts'
import { median } from '../compare/statistics.ts'
import { less } from '../compare/values.ts'

const NODES = 3
const PARTITIONS = 6
const INTERVAL_MS = 5
const WARM_MS = 3000
/** Each producer has this many acknowledgements before the kill. */
const ACKNOWLEDGED_MIN = 20
const GAP_TIMEOUT_MS = 60_000
const RESTART_TIMEOUT_MS = 120_000

export default {
  number: 14,
  name: 'failover',
  title: 'kill −9 of a leader, three replicas, acks=all',
  nodes: NODES,
  durability: 'as in row 2: at least two replicas have an acknowledged batch, and with millrace they have fsynced it',
  floor: 'the time to detect the failure',
  targets: { gapSeconds: { ratio: 8, most: 1 } },
  measures: {
    gapSeconds: less('gap of the median producer', 's'),
    longestSeconds: less('longest gap', 's'),
  },
  variants: ['a broker', 'the active controller'],
  keepsServer: true,
  async sample(run) {
    const { server } = run
    if (!(server instanceof ServerProcesses)) throw new Error(`${server.name} has no nodes to kill`)
    const topic = await run.topic({
      partitions: PARTITIONS,
      replicationFactor: NODES,
      configs: { 'min.insync.replicas': 2 },
    })
    const history = new ClientHistory()
    const random = seededFractions(1)
    const cluster = { ids: [1, 2, 3], hostOf: () => '127.0.0.1', portOf: (id: number) => server.ports[id - 1]! }
    const producers = Array.from({ length: PARTITIONS }, (_, partition) => {
      return new Producer(cluster, { topic, partition, history, random, inFlightMax: 1, intervalMs: INTERVAL_MS })
    })
    for (const producer of producers) producer.run()
    await sleep(run.size(WARM_MS, 500))
    const isWarm = () => producers.every(({ acknowledgedCount }) => acknowledgedCount >= ACKNOWLEDGED_MIN)
    await until(isWarm, GAP_TIMEOUT_MS).catch(() => fail(producers))
    const { leaderId: controller } = await withFirstNode(server, describeQuorum)
    const victim = run.variant === 'a broker' ? (controller % NODES) + 1 : controller
    const hit = producers.filter(({ leadership }) => leadership.leaderId === victim)
    if (hit.length === 0) throw new Error(`node ${victim} led nothing`)
    for (const producer of hit) producer.beginGap()
    await server.killOne(victim - 1)
    const isOver = () => hit.every(({ acknowledgedBy }) => acknowledgedBy !== victim)
    await until(isOver, GAP_TIMEOUT_MS).catch(() => fail(hit))
    const gaps = hit.map(({ gapMs }) => gapMs / 1000)
    for (const producer of producers) {
      if (!(await producer.stop(GAP_TIMEOUT_MS))) fail([producer])
    }
    await check(history, cluster.portOf, topic, producers)
    server.startOne(victim - 1)
    await until(() => isReady(server), RESTART_TIMEOUT_MS).catch(() => {
      throw new Error(`node ${victim} does not come back:\n${server.logTails}`)
    })
    return { values: { gapSeconds: median(gaps), longestSeconds: Math.max(...gaps) } }
  },
} satisfies Row

function fail(producers: Producer[]): never {
  const traces = producers.map(
    ({ name, acknowledgedCount, trace }) => `${name}, after ${acknowledgedCount} batches: ${trace}`,
  )
  throw new Error(`producers get no acknowledgement:\n${traces.join('\n')}`)
}

/** Reads each partition from its present leader. */
async function check(history: ClientHistory, portOf: (id: number) => number, topic: string, producers: Producer[]) {
  const finals = new Map<string, [number, string][]>()
  for (const [partition, { name, leadership }] of producers.entries()) {
    const client = await Client.connect(portOf(leadership.leaderId))
    finals.set(name, [...(await readAll(client, topic, partition)).entries()])
    client.close()
  }
  const [anomaly] = history.anomalies(finals)
  if (anomaly !== undefined) throw new Error(anomaly)
}
