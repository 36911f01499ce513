// Does a GlobalKTable of Kafka Streams end with the same rows as a table? The topic gets puts, deletes, conditions,
// ids, keys that expire, and transactions that commit or abort. Both are also compared with the rows that the writes'
// results imply.
//
//   npm run verify -- global-table [--steps 50000] [--nodes 3] [--seed N] [--small] [--keep]
//
// First both follow the writes from the start. Then the cleaner removes all but the rows, more writes come, and both
// load the topic anew. Needs a JDK, and Maven once.
import { join } from 'node:path'
import { compiled, jarsOf } from '../../../../scripts/clients/lib/java.ts'
import { hashOfKey } from '../../../../src/base/model/key-hashes.ts'
import { setConfigs } from '../../../../src/client/admin/configs.ts'
import type { Table, Topic } from '../../../../src/index.ts'
import { connect, upTo } from '../../../apps/node-api/package.ts'
import { KAFKA_VERSION, QUICK_JVM } from '../../../kit/kafka.ts'
import { NodeProcess } from '../../../kit/node-process.ts'
import { bootstrapOf, startTransactionalCluster } from '../../../verify/exactly-once/cluster.ts'
import { waitFor } from '../../../verify/lib/cluster-admin.ts'
import { listed } from '../../../verify/lib/parts.ts'
import { SEED_OPTION, verify } from '../../../verify/lib/verify.ts'
import { hexOf, type Rows, Writes } from './global-table/writes.ts'

const TOPIC = 'rows'
const PARTITIONS = 4
const ID_WINDOW_MS = 2000
/** A comparison proves too little of expiry if fewer keys have ended by it. */
const LEAST_EXPIRED_COUNT = 10
const DAY_MS = 86_400_000
/** With a day for both, the cleaner rests, and no reader that lags can miss a tombstone. */
const CLEANER_DELAYS = ['min.compaction.lag.ms', 'delete.retention.ms']
const CONFIG = { 'segment.ms': 2000, 'min.cleanable.dirty.ratio': 0, 'min.compaction.lag.ms': DAY_MS }
const TABLE_OPTIONS = { partitions: PARTITIONS, idWindowMs: ID_WINDOW_MS, config: CONFIG }

const options = { steps: { type: 'string' }, nodes: { type: 'string', default: '3' }, seed: SEED_OPTION } as const

await verify('global-table', options, async ({ small, steps = small ? 4000 : 50_000, nodes, seed }, report) => {
  const { directory, check, say } = report
  const jars = jarsOf([`org.apache.kafka:kafka-streams:${KAFKA_VERSION}`])
  const classes = compiled(new URL('./global-table/GlobalRows.java', import.meta.url), jars)
  const settings = { 'log.cleaner.backoff.ms': 200 }
  const cluster = await startTransactionalCluster(directory, { nodes, maker: 'millrace' }, settings)
  const bootstrap = bootstrapOf(cluster)
  const log = await connect({ bootstrap, onNotice: say })
  const table = await log.table(TOPIC, TABLE_OPTIONS)
  const writes = new Writes(log, table, Number(seed))

  const following = startStreams('following')
  await following.waitForOutput(/^running$/m)
  await writes.run(Number(steps))
  await untilExpired('following')
  await putEnds('following')
  await compare('following', following, table)

  await compactFully(await log.topic(TOPIC))
  // A few writes leave most rows as the cleaner has left them.
  await writes.run(200)
  await untilExpired('loading')
  await putEnds('loading')
  await compare('loading', startStreams('loading'), await log.table(TOPIC, TABLE_OPTIONS))
  await table.refresh()
  requireSame('the first table still has the rows that were written', rowsOf(table), writes.rows)

  const counts = Object.entries(writes.counts)
  check(
    counts.every(([, count]) => count >= Number(steps) / 50),
    `each kind of write was common: ${counts.map(([kind, count]) => `${count} ${kind}`).join(', ')}`,
  )
  await log.close()

  function startStreams(name: string): NodeProcess {
    const parameters = [bootstrap, name, TOPIC, join(directory, `state-${name}`), ...keyOfEachPartition(name)]
    const command = ['java', ...QUICK_JVM, '-cp', `${jars}:${classes}`, 'GlobalRows', ...parameters]
    return new NodeProcess(command, { stderrPath: join(directory, `${name}.stderr`) })
  }

  /** Streams knows no ttl, so its rows can be the table's only when the table has written its tombstones. */
  async function untilExpired(name: string): Promise<void> {
    const topic = await log.topic(TOPIC)
    const { briefKeys } = writes
    await waitFor('each expired key has a tombstone', async () => {
      const keys = await keysWithValues(topic)
      return [...briefKeys].every((key) => !keys.has(key))
    })
    check(briefKeys.size >= LEAST_EXPIRED_COUNT, `${name}: ${briefKeys.size} keys have ended by their expiry`)
  }

  /** Streams prints its rows when it has these keys, so it is not asked again until its rows happen to fit. */
  async function putEnds(name: string): Promise<void> {
    await Promise.all(keyOfEachPartition(name).map((key) => writes.put(key, 'end')))
  }

  async function compare(name: string, streams: NodeProcess, own: Table): Promise<void> {
    await streams.waitForOutput(/^done$/m)
    await own.refresh()
    const printed = streams.output.matchAll(/^row (\w+) (\w*)$/gm)
    const global: Rows = new Map(Array.from(printed, ([, key, value]) => [key!, value!]))
    requireSame(`${name}: the GlobalKTable and the table have the same rows`, global, rowsOf(own))
    requireSame(`${name}: they are the rows that were written`, global, writes.rows)
  }

  function requireSame(claim: string, one: Rows, other: Rows): void {
    const keys = [...new Set([...one.keys(), ...other.keys()])].filter((key) => one.get(key) !== other.get(key))
    const differences = keys.map((key) => `${key}: ${one.get(key)} and ${other.get(key)}`)
    check(one.size > 0 && keys.length === 0, `${claim}: ${one.size} and ${other.size}${listed(differences)}`)
  }

  /** Resolves when no older value, no tombstone and no aborted record is left. */
  async function compactFully(topic: Topic): Promise<void> {
    const delayCleanerBy = (ms: number) => {
      const configs = CLEANER_DELAYS.map((name) => ({ name, value: `${ms}` }))
      return cluster.withClient(1, (client) => setConfigs(client, { topic: TOPIC }, configs))
    }
    const rollers = keyOfEachPartition('roll')
    await delayCleanerBy(ID_WINDOW_MS)
    await waitFor('the topic has one record for each row', async () => {
      // A segment is cleaned only after a later record has rolled it.
      await Promise.all(rollers.map((key) => writes.put(key, 'roll')))
      const keys = (await storedKeys(topic)).filter((key) => !rollers.includes(key))
      return keys.length === writes.rows.size - rollers.length
    })
    await delayCleanerBy(DAY_MS)
    const ends = await Promise.all(upTo(PARTITIONS).map((partition) => topic.offsets(partition)))
    say(`the cleaner has left ${writes.rows.size} rows of ${ends.reduce((sum, { end }) => sum + end, 0)} offsets`)
  }
})

function rowsOf(table: Table): Rows {
  return new Map(Array.from(table.entries(), ([key, { value }]) => [hexOf(key), hexOf(value)]))
}

async function storedKeys(topic: Topic): Promise<string[]> {
  const keys: string[] = []
  for (const partition of upTo(PARTITIONS))
    for await (const batch of topic.read(partition, { isolation: 'read_uncommitted' }))
      for (const { key } of batch) keys.push(`${key}`)
  return keys
}

/** Resolves to the keys, in hex, whose last committed record is no tombstone. */
async function keysWithValues(topic: Topic): Promise<Set<string>> {
  const keys = new Set<string>()
  for (const partition of upTo(PARTITIONS))
    for await (const batch of topic.read(partition, { isolation: 'read_committed' }))
      for (const { key, value } of batch) {
        if (value === null) keys.delete(hexOf(key!))
        else keys.add(hexOf(key!))
      }
  return keys
}

function keyOfEachPartition(prefix: string): string[] {
  const keys = upTo(100).map((i) => `${prefix}-${i}`)
  const partitionOf = (key: string) => hashOfKey('murmur2', Buffer.from(key), 0, key.length) % PARTITIONS
  return upTo(PARTITIONS).map((partition) => keys.find((key) => partitionOf(key) === partition)!)
}
