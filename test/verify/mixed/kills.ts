// Each broker in turn leads a partition, accepts a record that no follower has, and is killed.
import { setTimeout as sleep } from 'node:timers/promises'
import { installClient } from '../../../scripts/clients/lib/client.ts'
import { Client } from '../../kit/client.ts'
import { ClientHistory } from '../../kit/client-history.ts'
import type { Cluster } from '../../kit/cluster.ts'
import { Producer } from '../failover/producer.ts'
import {
  createTopic,
  leadersBy,
  makeLeader,
  nameOf,
  recordsOf,
  rotations,
  untilInSync,
  waitFor,
} from '../lib/cluster-admin.ts'
import { listed, secondsSince } from '../lib/parts.ts'
import { RecordedReader } from '../lib/recorded-reader.ts'
import { append, recordBatch } from '../lib/records.ts'
import type { Report } from '../lib/verify.ts'

const TOPIC = 'orders'
/** This is longer than `replica.fetch.wait.max.ms`, so no waiting fetch can take a later record. */
const FETCHES_EXPIRED_MS = 1000
const RECORDS_AFTER_KILL = 100

export async function kills(cluster: Cluster, { check, say }: Report, isSmall: boolean): Promise<void> {
  const { brokers } = cluster
  await createTopic(cluster, brokers[0]!, TOPIC, rotations(brokers))
  await untilInSync(cluster, brokers[0]!, [TOPIC])
  const history = new ClientHistory()
  const load = { topic: TOPIC, history, random: Math.random, inFlightMax: 1, intervalMs: isSmall ? 10 : 0 }
  const producers = brokers.map((_, partition) => new Producer({ ...cluster, ids: brokers }, { ...load, partition }))
  for (const producer of producers) producer.run()
  const reader = new RecordedReader(cluster, history, await installClient('kcat'), {
    bootstrap: brokers.map(cluster.addressOf).join(),
    topic: TOPIC,
    partitions: brokers.length,
    group: 'readers',
    strategy: 'cooperative',
    commit: 'auto',
    sessionMs: 30_000,
  })
  await reader.assigned()

  for (let round = 0; round < (isSmall ? 1 : 3); round++)
    for (const [partition, id] of brokers.entries()) await killLeader(id, partition, `only-${id}-${round}`)

  say(`producers waited ${Math.max(...producers.map(({ gapMs }) => gapMs)).toFixed(0)} ms at most`)
  const stopped = await Promise.all(producers.map((producer) => producer.stop(60_000)))
  const errors = producers.flatMap(({ unexpectedErrors }) => unexpectedErrors)
  const claim = `all ${history.acknowledgedCount} records were acknowledged, without unexpected errors`
  check(stopped.every(Boolean) && errors.length === 0, `${claim}${listed(errors)}`)
  await reader.end(await recordsOf(cluster, brokers[0]!, TOPIC))
  const { lostCommits, assignments } = reader
  check(lostCommits.length === 0, `a group has committed them all, in ${assignments} assignments${listed(lostCommits)}`)
  for (const id of brokers) {
    for (const partition of brokers.keys()) await makeLeader(cluster, id, TOPIC, partition)
    const anomalies = history.anomalies(await recordsOf(cluster, id, TOPIC))
    check(
      anomalies.length === 0,
      `${nameOf(cluster, id)} leads, and has every record once, in order${listed(anomalies)}`,
    )
  }

  async function killLeader(id: number, partition: number, unreplicated: string) {
    const others = brokers.filter((each) => each !== id)
    const name = `${TOPIC}-${partition}`
    await untilInSync(cluster, id, [TOPIC, '__consumer_offsets'])
    await makeLeader(cluster, id, TOPIC, partition)
    await Promise.all(others.map((each) => cluster.processOf(each).suspend()))
    await sleep(FETCHES_EXPIRED_MS)
    history.sending(null, name, unreplicated)
    await append(await Client.connect(cluster.portOf(id)), TOPIC, [[partition, recordBatch([unreplicated])]], {
      acks: 1,
    })
    await cluster.kill(id)
    for (const each of others) cluster.processOf(each).signal('SIGCONT')
    const killedMs = performance.now()
    const leader = async () => (await leadersBy(cluster, others[0]!, TOPIC))[partition]!
    await waitFor('another leader', async () => others.includes(await leader()))
    say(
      `${nameOf(cluster, id)} is killed, and ${nameOf(cluster, await leader())} leads after ${secondsSince(killedMs)}`,
    )
    const count = history.acknowledgedCount
    await waitFor('more acknowledgements', () => history.acknowledgedCount >= count + RECORDS_AFTER_KILL)
    await cluster.start(id)
    await untilInSync(cluster, id, [TOPIC])
    await makeLeader(cluster, id, TOPIC, partition)
    const values = (await recordsOf(cluster, id, TOPIC)).get(name)!.map(([, value]) => value)
    check(!values.includes(unreplicated), `${nameOf(cluster, id)} has truncated the record that only it had`)
  }
}
