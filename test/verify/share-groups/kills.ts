// Workers and brokers of three nodes are killed in turn while records flow.
import { setTimeout as sleep } from 'node:timers/promises'
import { AcknowledgeType } from '../../../src/base/model/acknowledge-type.ts'
import { fetchRecords } from '../../../src/client/records.ts'
import { type Cluster, startCluster } from '../../kit/cluster.ts'
import { RESTLESS_PERIOD_MS, restless } from '../../kit/large-host.ts'
import { seededIntegers } from '../../kit/random.ts'
import { QUICK_SETTINGS } from '../../kit/settings.ts'
import { leadersBy, recordsOf, rotations, untilInSync } from '../lib/cluster-admin.ts'
import { listed } from '../lib/parts.ts'
import type { Report } from '../lib/verify.ts'
import { Queue, type QueueOptions, STATE_TOPIC, shareSettings } from './queue.ts'
import { GROUP, TOPIC } from './worker.ts'

const { Accept, Reject, Release } = AcknowledgeType
const ROUND_MS = 2000
const ENDS_SECONDS_MAX = 120
const KEY_COUNT = 1000
const DEAD_LETTERS = 'dlq.jobs'
const SETTINGS = {
  ...QUICK_SETTINGS,
  ...shareSettings(3),
  'default.replication.factor': 3,
  'errors.deadletterqueue.auto.create.topics.enable': true,
}

export async function kills(report: Report, records: number, rounds: number): Promise<void> {
  await withKills(report, records, rounds, { workers: 8 })
}

export async function order(report: Report, records: number, rounds: number): Promise<void> {
  const below = seededIntegers(1)
  const { queue } = await withKills(report, records, rounds, {
    workers: 16,
    configs: { 'millrace.share.ordering': 'key' },
    // The first keys have many records, some in one batch. A key stays in one of the four partitions.
    recordOf: (number) => ({
      key: `key ${4 * below(below(4) === 0 ? 10 : KEY_COUNT / 4) + (number % 4)}`,
      value: `${number}`,
    }),
    decide: () => (below(10) === 0 ? Release : Accept),
  })
  const { outOfOrder } = queue.ledger.problems
  report.check(outOfOrder.length === 0, `none of ${KEY_COUNT} keys is out of order${listed(outOfOrder)}`)
}

export async function deadLetters(report: Report, records: number, rounds: number): Promise<void> {
  const typeOf = (value: string) => (value.endsWith('7') ? Reject : value.endsWith('99') ? Release : Accept)
  const { cluster } = await withKills(report, records, rounds, {
    workers: 4,
    configs: {
      'errors.deadletterqueue.topic.name': DEAD_LETTERS,
      'errors.deadletterqueue.copy.record.enable': true,
      'share.delivery.count.limit': 3,
      'millrace.share.retry.backoff.ms': 20,
    },
    decide: ({ value }) => typeOf(value),
  })
  const letters = await lettersOf(cluster)
  const problems: string[] = []
  for (const [partition, all] of await recordsOf(cluster, 1, TOPIC)) {
    for (const [offset, value] of all) {
      const letter = letters.get(`${GROUP} ${partition} ${offset}`)
      // Kills can take any record to the limit.
      const isRight =
        letter === undefined
          ? typeOf(value) === Accept
          : letter.value === value && (letter.isAtLimit || typeOf(value) === Reject)
      if (!isRight)
        problems.push(`${value} at offset ${offset} of ${partition} has the letter ${JSON.stringify(letter)}`)
    }
  }
  report.check(
    problems.length === 0,
    `the ${letters.size} dead letters are the records rejected or at the limit${listed(problems)}`,
  )
}

/** Each round kills a worker and a broker. */
async function withKills(report: Report, records: number, rounds: number, options: Omit<QueueOptions, 'replicas'>) {
  const cluster = await startCluster(report.directory, { settings: SETTINGS, launch: () => ({ shards: 2 }) })
  const queue = await Queue.open(cluster, {
    replicas: [...rotations(cluster.ids), cluster.ids],
    workMs: 20,
    ...options,
  })
  if (restless.isOn) await produceUntilShardsEnd(cluster, queue, records / 2)
  for (let round = 0; round < rounds; round++) {
    const roundMs = restless.isOn && round === 0 ? RESTLESS_PERIOD_MS : ROUND_MS
    const producing = queue.produce(Math.ceil((records - queue.producedCount) / (rounds - round)), roundMs)
    await sleep(roundMs / 4)
    queue.killWorker()
    await sleep(roundMs / 4)
    const [id] = await leadersBy(cluster, 1, round % 2 === 0 ? STATE_TOPIC : TOPIC)
    await cluster.kill(id!)
    await Promise.all([cluster.start(id!), producing])
    await untilInSync(cluster, id!, [TOPIC, STATE_TOPIC, '__consumer_offsets'])
  }
  report.say(`${options.workers} workers, ${rounds} kills of workers and ${rounds} of brokers`)
  await queue.finish(report)
  return { cluster, queue }
}

/** Shards must come and go under the load, and a slow machine takes several periods to begin them. */
async function produceUntilShardsEnd(cluster: Cluster, queue: Queue, recordsMax: number): Promise<void> {
  const haveEnded = () => cluster.ids.some((id) => cluster.processOf(id).log.includes('"shards have ended"'))
  for (let second = 0; second < ENDS_SECONDS_MAX && !haveEnded(); second++)
    await queue.produce(Math.floor(recordsMax / ENDS_SECONDS_MAX), 1000)
}

async function lettersOf(cluster: Cluster): Promise<Map<string, { value: string; isAtLimit: boolean }>> {
  const letters = new Map<string, { value: string; isAtLimit: boolean }>()
  for (const [index, leader] of (await leadersBy(cluster, 1, DEAD_LETTERS)).entries()) {
    for (let from = 0, isDone = false; !isDone;) {
      const records = await cluster.withClient(leader, (client) => fetchRecords(client, DEAD_LETTERS, index, from))
      for (const { value, headers } of records) {
        const [topic, partition, offset, group, , message] = headers.map((header) => `${Buffer.from(header.value!)}`)
        letters.set(`${group} ${topic}-${partition} ${offset}`, {
          value: `${Buffer.from(value ?? [])}`,
          isAtLimit: message!.includes('exceeded'),
        })
      }
      from += records.length
      isDone = records.length === 0
    }
  }
  return letters
}
