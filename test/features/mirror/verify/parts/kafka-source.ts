// Three brokers of Apache Kafka are mirrored by three of millrace, under Java's transactions, while brokers on both
// sides are killed.

import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { compiled, jarsOf } from '../../../../../scripts/clients/lib/java.ts'
import { fingerprintOf } from '../../../../../src/base/wire/batch-fingerprint.ts'
import { batchLastOffset, setBatchLeaderEpoch } from '../../../../../src/base/wire/record-batch.ts'
import { throwIfError } from '../../../../../src/client/client.ts'
import { fetchRequest } from '../../../../../src/client/record-requests.ts'
import { batchesIn } from '../../../../../src/client/records.ts'
import { pause } from '../../../../../src/client/routing/retries.ts'
import { fetchWithinQuota } from '../../../../../src/client/within-quota.ts'
import { queryMirrors } from '../../../../../src/features/mirror/admin/mirrors.ts'
import { createTopics, metadataOf, partitionsOf, withClient } from '../../../../kit/admin.ts'
import { millraceCommand } from '../../../../kit/broker-process.ts'
import { type Cluster, startCluster } from '../../../../kit/cluster.ts'
import { kafkaClassPath, QUICK_JVM } from '../../../../kit/kafka.ts'
import { NodeProcess } from '../../../../kit/node-process.ts'
import { Random } from '../../../../kit/random.ts'
import { runToEnd } from '../../../../kit/run.ts'
import { retry, until } from '../../../../kit/until.ts'
import type { Report } from '../../../../verify/lib/verify.ts'
import { startOldKafka } from './old-kafka.ts'

const IDS = [1, 2, 3]
const PARTITIONS = [0, 1, 2, 3]
const TOPICS = ['plain', 'compacted']
const TIMEOUT_MS = 240_000
/** The fetcher of Kafka 0.11.0.0 can die of a NullPointerException when it truncates. Only another start helps then. */
const OLD_STARTS_MAX = 2
const BOTH = {
  'min.insync.replicas': 2,
  'default.replication.factor': 3,
  'log.cleaner.backoff.ms': 2000,
  'offsets.topic.num.partitions': 3,
  'transaction.state.log.num.partitions': 3,
  'group.initial.rebalance.delay.ms': 0,
}

type Side = Pick<Cluster, 'addressOf' | 'portOf' | 'start' | 'kill'>

export async function mirrorKafka(
  { directory, say, check }: Report,
  isOld: boolean,
  kills: number,
  seed: number,
): Promise<void> {
  const bootstrapOf = (side: Side) => IDS.map(side.addressOf).join()
  const source: Side = isOld
    ? await startOldKafka(join(directory, 'kafka'), BOTH)
    : await startCluster(join(directory, 'kafka'), {
        isKafka: () => true,
        clusterId: '5L6g3nShT-eMCtK--X86sw',
        settings: BOTH,
      })
  const settings = { ...BOTH, 'millrace.mirror.source.kafka.bootstrap.servers': bootstrapOf(source) }
  const mirror = await startCluster(mkdirSync(join(directory, 'mirror'), { recursive: true })!, {
    settings,
    launch: () => ({ shards: 2 }),
  })
  const command = (...words: string[]) =>
    runToEnd(millraceCommand(['mirror', ...words, '--bootstrap', bootstrapOf(mirror)]), { timeoutSeconds: 400 })
  // The clients of release 4 need brokers of 2.1 or later.
  const oldClients = jarsOf(['org.apache.kafka:kafka-clients:2.8.2'])
  const classPath = `${isOld ? oldClients : kafkaClassPath()}:${compiled(new URL('Clients.java', import.meta.url), oldClients)}`
  const java = (role: string, side: Side, ...words: string[]) => [
    'java',
    ...QUICK_JVM,
    '-cp',
    classPath,
    'Clients',
    role,
    bootstrapOf(side),
    ...words,
  ]
  const launch = (role: string, ...words: string[]) =>
    new NodeProcess(java(role, source, join(directory, role), ...words), {
      stderrPath: join(directory, `${role}.stderr`),
    })
  const stop = async (role: string, client: NodeProcess) => {
    writeFileSync(join(directory, role), '')
    await until(() => !client.isRunning, TIMEOUT_MS)
    check((await client.exited) === 0, `Java has ceased to ${role}`)
  }

  await retry(async () => {
    const { controllerId } = await withClient({ port: source.portOf(1) }, (client) => metadataOf(client, []))
    // A follower of 0.11.0.0 stops for good if it fetches batches that its leader has compacted.
    const configs = {
      'cleanup.policy': 'compact',
      'min.compaction.lag.ms': isOld ? 60_000 : 0,
      'segment.ms': 3000,
      'min.cleanable.dirty.ratio': 0.01,
    }
    const topics = TOPICS.map((name) => ({
      name,
      partitions: PARTITIONS.length,
      replicationFactor: 3,
      configs: name === 'plain' ? {} : configs,
    }))
    await withClient({ port: source.portOf(controllerId) }, (client) => createTopics(client, topics))
  })
  const producer = launch('produce')
  const consumer = launch('consume', 'readers', 'plain')
  const transactions = () => producer.output.split('\n').length - 1
  const moreTransactions = async (count: number) => {
    const end = transactions() + count
    // Each transaction has the whole time, so a slow machine is no failure.
    for (let seen = transactions(); seen < end; seen = transactions())
      await until(() => transactions() > seen, TIMEOUT_MS)
  }
  // The source has compacted by then, so the mirror begins with gaps.
  await moreTransactions(isOld ? 1200 : 100)
  // On a slow machine the replicas take longer for the first thousands of batches than the command waits for them.
  const hasStarted = async () => {
    try {
      say((await command('start', 'kafka', '--topics', '.*')).trim())
      return true
    } catch (error) {
      if (!/it waits for its replicas in this cluster/.test((error as Error).message)) throw error
      say('the replicas are behind, so the command is repeated')
      return false
    }
  }
  await until(hasStarted, TIMEOUT_MS)
  const random = new Random(seed)
  for (let round = 1; round <= kills; round++) {
    const victims = [source, mirror].map((side) => [side, random.oneOf(IDS)] as const)
    await Promise.all(victims.map(([side, id]) => side.kill(id)))
    await moreTransactions(5)
    await Promise.all(victims.map(([side, id]) => rejoin(side, id, isOld && side === source ? OLD_STARTS_MAX : 1)))
    await moreTransactions(20)
    say(
      `round ${round}: killed Kafka's ${victims[0]![1]} and millrace's ${victims[1]![1]}; ${transactions()} transactions`,
    )
  }
  await stop('consume', consumer)
  await moreTransactions(20)
  await stop('produce', producer)

  const promotion = retry(() => command('promote', 'kafka', '--no-fence'), 60_000)
  await until(
    async () =>
      (await mirror.withClient(1, (client) => queryMirrors(client, 'stored'))).topics.every(
        ({ state }) => state.phase !== 'mirroring',
      ),
    70_000,
  ).catch(() => promotion)
  const controller = await mirror.activeController()
  await mirror.kill(controller)
  check(/plain is writable/.test(await promotion), `the promotion outlasts the active controller, node ${controller}`)
  await mirror.start(controller)
  await untilInSync(mirror, controller)

  for (const topic of TOPICS) {
    const theirs = await retry(() => batchesOf(source, topic))
    const ours = await retry(() => batchesOf(mirror, topic))
    const compared = [...theirs].filter(([place]) => topic === 'plain' || ours.has(place))
    const isEqual =
      compared.every(([place, bytes]) => ours.get(place) === bytes) && (topic !== 'plain' || ours.size === theirs.size)
    check(
      isEqual && compared.length > PARTITIONS.length,
      `${topic}: the ends and ${compared.length - PARTITIONS.length} batches that no cleaner has changed are equal at their offsets`,
    )
  }
  const read = async (side: Side, group: string, topic: string) =>
    linesOf(await runToEnd(java('consume', side, '-', group, topic)))
  const before = linesOf(consumer.output)
  const after = await read(mirror, 'readers', 'plain')
  const all = await read(source, 'all', 'plain')
  check(
    before.length > 0 && after.length > 0 && isDeepStrictEqual([...before, ...after].sort(), all.sort()),
    `the group read ${before.length} records in Kafka and ${after.length} here, of ${all.length}, without a gap or a duplicate`,
  )
  const tableOf = (lines: string[]) =>
    new Map(
      [...new Map(lines.map((line) => line.split(' ').slice(2) as [string, string]))].filter(
        ([, value]) => value !== 'null',
      ),
    )
  const theirs = tableOf(await read(source, 'table', 'compacted'))
  const ours = tableOf(await read(mirror, 'table', 'compacted'))
  check(
    ours.size > 0 && isDeepStrictEqual(theirs, ours),
    `compacted: all ${theirs.size} keys have the same committed value`,
  )
}

function linesOf(output: string): string[] {
  return output.split('\n').filter((line) => /^\d+ \d+ k/.test(line))
}

async function rejoin(side: Side, id: number, startsMax: number): Promise<void> {
  await side.start(id)
  try {
    await untilInSync(side, id)
  } catch (error) {
    if (startsMax === 1) throw error
    await side.kill(id)
    await rejoin(side, id, startsMax - 1)
  }
}

function untilInSync(side: Side, id: number): Promise<void> {
  const isInSync = async () => {
    const { topics } = await withClient({ port: side.portOf(id) }, (client) =>
      metadataOf(client, [...TOPICS, '__consumer_offsets', '__transaction_state']),
    )
    await pause(300)
    return (
      topics.some(({ partitions }) => partitions.length > 0) &&
      topics.every(({ partitions }) => partitions.every(({ isrNodes }) => isrNodes.length === IDS.length))
    )
  }
  return until(() => isInSync().catch(() => false), TIMEOUT_MS)
}

/**
 * Resolves to each partition's end, and to the bytes of each batch that compaction has left alone, without the leader
 * epoch.
 */
async function batchesOf(side: Side, topic: string): Promise<Map<string, string>> {
  const found = new Map<string, string>()
  for (const { partitionIndex: partition, leaderId } of await withClient({ port: side.portOf(1) }, (client) =>
    partitionsOf(client, topic),
  )) {
    await withClient({ port: side.portOf(leaderId) }, async (client) => {
      for (let offset = 0, end = 1; offset < end;) {
        const { bytes, data } = await fetchWithinQuota(client, fetchRequest(topic, [[partition, offset]]))
        throwIfError(data.errorCode)
        end = data.highWatermark
        found.set(`${partition}`, `${end}`)
        for (const { batch, view } of batchesIn(
          bytes.subarray(data.recordsOffset, data.recordsOffset + data.recordsLength),
        )) {
          offset = batchLastOffset(view, 0) + 1
          setBatchLeaderEpoch(view, 0, 0)
          if (fingerprintOf(view, offset - 1) !== null)
            found.set(`${partition} ${offset}`, Buffer.from(batch).toString('latin1'))
        }
      }
    })
  }
  return found
}
