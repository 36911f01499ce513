// The runs of tiered storage on several nodes.
import { createHash } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { virtualPython } from '../../../../../scripts/clients/lib/python-programs.ts'
import { batchLastOffset } from '../../../../../src/base/wire/record-batch.ts'
import { deleteTopic, partitionsOf, reassign } from '../../../../kit/admin.ts'
import { forEachBatch } from '../../../../kit/batches.ts'
import { type BrokerProcess, millraceCommand, WITH_COUNTERS } from '../../../../kit/broker-process.ts'
import { Client, fetch, offsetAt } from '../../../../kit/client.ts'
import { Cluster, startCluster } from '../../../../kit/cluster.ts'
import { removeDirectory } from '../../../../kit/directories.ts'
import { kafkaTiering } from '../../../../kit/kafka-process.ts'
import { runToEnd } from '../../../../kit/run.ts'
import { until } from '../../../../kit/until.ts'
import { kcat, produceParts } from '../../../../verify/lib/corpus.ts'
import { secondsSince } from '../../../../verify/lib/parts.ts'
import { counterSum } from '../../../../verify/lib/usage.ts'
import { megabytes, type Report } from '../../../../verify/lib/verify.ts'
import { keysIn, startMinio, storeOf } from '../../buckets.ts'
import { CONSUMER, create, EACH_SECOND, linesOf, PRODUCER, readsBack, TOPIC, untilEvicted } from './topic.ts'

const PATIENCE_MS = 120_000
const RECORDS = 50
const HOSTS = { hostOf: (id: number) => `127.0.0.${id}`, launch: () => ({ shards: 2 }) }

const stateOf = (cluster: Cluster) => cluster.withClient(cluster.running[0]!, (client) => partitionsOf(client, TOPIC))

function untilInSync(cluster: Cluster, ids: readonly number[]): Promise<void> {
  return until(
    async () => (await stateOf(cluster)).every(({ isrNodes }) => `${isrNodes.toSorted()}` === `${ids}`),
    PATIENCE_MS,
  )
}

async function move(cluster: Cluster, ids: readonly number[]): Promise<void> {
  await cluster.withClient(1, (client) => reassign(client, TOPIC, ids))
  await untilInSync(cluster, ids)
}

/** Resolves to a digest of the batches that the partition has uploaded, and to their end. */
async function uploadedOf(cluster: Cluster, partition: number) {
  const { leaderId } = (await stateOf(cluster))[partition]!
  const client = await Client.connect(cluster.portOf(leaderId), cluster.hostOf(leaderId))
  const hash = createHash('sha1')
  const tierEnd = async () => (await offsetAt(client, TOPIC, partition, -6, { version: 11 })).offset
  await until(async () => (await tierEnd()) > 0)
  const end = await tierEnd()
  for (let offset = 0; offset < end;) {
    const { bytes, errorCode } = await fetch(client, TOPIC, partition, offset, { maxWaitMs: 500 })
    if (errorCode !== 0) throw new Error(`fetch: error ${errorCode}`)
    forEachBatch(bytes, (view, at, length) => {
      offset = batchLastOffset(view, at) + 1
      if (offset <= end) hash.update(bytes.subarray(at, at + length))
    })
  }
  return `${end} ${hash.digest('hex').slice(0, 12)}`
}

export async function kills({ directory, check }: Report, count: number): Promise<void> {
  const python = virtualPython('tiering-python-2.17.0', { 'confluent-kafka': '2.17.0' })
  const store = (await startMinio(directory)).settings('three')
  const settings = {
    ...store,
    'remote.log.manager.task.interval.ms': 100,
    'millrace.tier.delete.delay.ms': 0,
    'min.insync.replicas': 2,
  }
  const cluster = await startCluster(directory, { ...HOSTS, settings })
  await create(cluster.portOf(1), { partitions: 3, replicationFactor: 3 })
  const stop = join(directory, 'stop')
  const partitions = [0, 1, 2]
  let printed = ''
  const writing = runToEnd(
    [
      python,
      join(import.meta.dirname, 'transactions.py'),
      cluster.ids.map(cluster.addressOf).join(),
      stop,
      `${RECORDS}`,
    ],
    { timeoutSeconds: 900, onOutput: (bytes) => (printed += bytes) },
  )
  const committed = () => printed.split('\n').slice(0, -1)
  const progress = (before = committed().length) =>
    Promise.race([writing, until(() => committed().length > before + 5, PATIENCE_MS)])
  for (let i = 0; i < count; i++) {
    await progress()
    const { leaderId } = (await stateOf(cluster))[i % 3]!
    await cluster.kill(leaderId)
    await progress()
    await cluster.start(leaderId)
    await untilInSync(cluster, cluster.ids)
  }
  writeFileSync(stop, '')
  await writing
  const expected = committed()
    .flatMap((number) => Array.from({ length: RECORDS }, (_, i) => `${number}.${i}\n`))
    .join('')
  const keys = () =>
    Promise.all(
      partitions.map((partition) => kcat(cluster.portOf(1), [...CONSUMER, '-p', `${partition}`, '-f', '%k\n'])),
    )
  for (const id of cluster.ids) await untilEvicted(cluster.dataOf(id), 3)
  check(
    (await keys()).every((read) => read === expected),
    `after ${count} kills each partition has exactly its ${committed().length} committed transactions, in order`,
  )

  const uploaded = async () =>
    (await Promise.all(partitions.map((partition) => uploadedOf(cluster, partition)))).join(', ')
  const before = await uploaded()
  await cluster.close()
  await Promise.all(cluster.ids.map((id) => removeDirectory(cluster.dataOf(id))))
  await cluster.startAll()
  await runToEnd(millraceCommand(['tier', 'restore', '--all', '--bootstrap', cluster.addressOf(1)], store))
  check(
    (await keys()).every((read) => read !== '' && expected.startsWith(read)),
    'after a restore on wiped disks the aborted records stay hidden',
  )
  check((await uploaded()) === before, `offsets and bytes are those that were uploaded: ${before}`)
  await kcat(cluster.portOf(1), ['-P', '-t', TOPIC, '-p', '0', ...PRODUCER], { input: 'goes on\n' })

  const objects = () => keysIn(storeOf(store))
  const { length } = await objects()
  await cluster.withClient(1, (client) => deleteTopic(client, TOPIC))
  await until(async () => (await objects()).length <= 3, 30_000).catch(() => undefined)
  const left = (await objects()).map((key) => key.split('/').at(-1))
  check(`${left}` === 'manifest,manifest,manifest', `of ${length} objects the deletion leaves ${left}`)
  await cluster.close()
}

export async function replica({ directory, check }: Report, bytes: number): Promise<void> {
  const cluster = await startCluster(directory, {
    ...HOSTS,
    settings: { ...EACH_SECOND, ...WITH_COUNTERS, ...(await startMinio(directory)).settings('new') },
  })
  const parts = linesOf(bytes, 1)
  await create(cluster.portOf(1), { assignments: [[1]] })
  await produceParts(cluster.portOf(1), TOPIC, parts, PRODUCER)
  await untilEvicted(cluster.dataOf(1), 1)
  const startedMs = performance.now()
  const node = cluster.processOf(2) as BrokerProcess
  await move(cluster, [1, 2])
  check(performance.now() - startedMs < 10_000, `the new replica is in sync after ${secondsSince(startedMs)}`)
  await move(cluster, [2])
  check(await readsBack(cluster.portOf(1), parts), 'alone, it serves every line')
  await cluster.stop(2)
  const copied = counterSum(node, 'drainedBytes') + counterSum(node, 'directBytes')
  check(copied > 0 && copied < 0.05 * bytes, `it has copied ${megabytes(copied)} of ${megabytes(bytes)}`)
  await cluster.close()
}

export async function kafka({ directory, check }: Report): Promise<void> {
  const ours = (await startMinio(directory)).settings('mixed')
  const theirs = kafkaTiering(join(directory, 'kafka-tier'))
  class Mixed extends Cluster {
    override settingsOf(id: number) {
      return { ...super.settingsOf(id), ...EACH_SECOND, ...(id === 1 ? theirs : ours) }
    }
  }
  const cluster = await new Mixed(directory, {
    ...HOSTS,
    ids: [1, 2],
    isKafka: (id) => id === 1,
    rolesOf: (id) => (id === 1 ? 'broker,controller' : 'broker'),
  }).startAll()
  const parts = linesOf(2e7, 1)
  await create(cluster.portOf(1), { assignments: [[1]] })
  await produceParts(cluster.portOf(1), TOPIC, parts, PRODUCER)
  const client = await Client.connect(cluster.portOf(1))
  await until(async () => (await offsetAt(client, TOPIC, 0, -4)).offset > parts[0]!.lines / 2, PATIENCE_MS)
  await move(cluster, [2])
  await untilEvicted(cluster.dataOf(2), 1)
  check(await readsBack(cluster.portOf(1), parts), "what Kafka had evicted is served from millrace's tier")
  await move(cluster, [1])
  check(await readsBack(cluster.portOf(1), parts), 'a Kafka follower has copied it back')
  await cluster.close()
}
