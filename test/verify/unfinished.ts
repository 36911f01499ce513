// Checks that one broker completes the transactions that the other has left in PrepareCommit or PrepareAbort.
//
// Apache Kafka ends transactions whose markers one partition rejects, so they stay prepared, even after a restart. It
// is then stopped or killed, and millrace takes over: each transaction must complete as it was decided, and its id must
// serve the next producer. In the other direction millrace shuts down while many transactions end. None may stay
// prepared, because Apache Kafka 4.3.1 drops the markers for partitions without a leader, and after a start no
// partition has one.
//
//   npm run verify -- unfinished     needs a JDK, kcat, and Maven once

import { join } from 'node:path'
import { startBroker } from '../kit/broker-process.ts'
import { Client } from '../kit/client.ts'
import { startKafka } from '../kit/kafka-process.ts'
import { until } from '../kit/until.ts'
import { dumpLog, filesOf } from './lib/dump-log.ts'
import { createTopic } from './lib/records.ts'
import { verify } from './lib/verify.ts'
import { listRecords } from './transactions/reads.ts'
import { describeLoaded, Transaction } from './unfinished/transaction.ts'

const TOPIC = 'orders'
const PARTITIONS = Array.from({ length: 20 }, (_, partition) => partition)
/**
 * This partition gets a marker with a coordinator epoch from the future. Apache Kafka then fences the real
 * coordinator's markers.
 */
const REJECTING = 1
const FUTURE_EPOCH = 1000
const CONCURRENT = 100
const COMPLETION_TIMEOUT_MS = 60_000
/** The values of `transactionStatus` in the transaction log. */
const PREPARED = ['PrepareCommit', 'PrepareAbort']
const COMPLETE = ['CompleteCommit', 'CompleteAbort']

const isCommitted = (id: string) => id.startsWith('commit')

await verify('unfinished', {}, async ({ small }, { directory, check, say }) => {
  for (const end of small ? (['kill'] as const) : (['stop', 'kill'] as const)) {
    const data = join(directory, `kafka-${end}`)
    const kafka = await startKafka({ directory: data })
    const ids = await leavePrepared(await Client.connect(kafka.port))
    await kafka[end]()
    const broker = await startBroker({ directory: data, shards: 2 })
    await checkCompleted(`after a ${end} of Apache Kafka, millrace`, broker.port, ids)
    await broker.stop()
  }

  const data = join(directory, 'millrace')
  const transactions = await stopWhileEnding(data)
  const states = await lastStates(data)
  const [complete, prepared] = [COMPLETE, PREPARED].map((kind) => states.filter((state) => kind.includes(state)).length)
  check(
    complete! > 0 && prepared === 0,
    `after millrace's shutdown ${complete} transactions are complete, and ${prepared} prepared`,
  )
  const { port } = await startKafka({ directory: data })
  const client = await Client.connect(port)
  // Clients retry an EndTxn that got no response.
  for (const transaction of transactions) {
    await describeLoaded(client, transaction.id)
    await transaction.end(client, isCommitted(transaction.id))
  }
  await checkCompleted(
    'after a stop of millrace, Apache Kafka',
    port,
    transactions.map(({ id }) => id),
  )

  /**
   * Each transaction must complete as its id says, and only committed records may be visible. Then the ids must serve
   * new producers.
   */
  async function checkCompleted(who: string, port: number, ids: string[]) {
    const client = await Client.connect(port)
    const describeAll = () => Promise.all(ids.map((id) => describeLoaded(client, id)))
    const isSettled = async () => (await describeAll()).every((state) => !state.transactionState.startsWith('Prepare'))
    await until(isSettled, COMPLETION_TIMEOUT_MS, `${who} leaves no transaction prepared`)
    const wrong = (await describeAll()).filter(
      ({ transactionalId, transactionState }) =>
        transactionState !== (isCommitted(transactionalId) ? 'CompleteCommit' : 'CompleteAbort'),
    )
    check(wrong.length === 0, `${who} completes ${ids.length} transactions as they were decided`)
    for (const each of wrong.slice(0, 5)) say(`  ${each.transactionalId}: ${each.transactionState}`)
    const expected = PARTITIONS.flatMap((partition) => ids.filter(isCommitted).map((id) => `${partition} ${id}`))
    const listing = await listRecords(`127.0.0.1:${port}`, TOPIC, 'read_committed')
    const found = listing.flatMap((texts, partition) => texts.map((text) => `${partition} ${text.split(' ').at(-1)}`))
    check(found.sort().join() === expected.sort().join(), `exactly the ${found.length} committed records are visible`)
    for (const id of ids.slice(0, 4)) {
      const transaction = await Transaction.begin(client, id, 2)
      await transaction.write(client, TOPIC, PARTITIONS, 'next')
      await transaction.end(client, true)
    }
  }
})

/** Resolves to the ids of transactions that lack only the marker in the rejecting partition. */
async function leavePrepared(client: Client): Promise<string[]> {
  const ids = []
  await createTopic(client, TOPIC, PARTITIONS.length)
  for (const version of [1, 2] as const) {
    for (const id of [`commit-${version}`, `abort-${version}`]) {
      const transaction = await Transaction.begin(client, id, version)
      await transaction.writeMarker(client, TOPIC, REJECTING, FUTURE_EPOCH)
      await transaction.write(client, TOPIC, PARTITIONS, id)
      await transaction.end(client, isCommitted(id))
      const pending = async () => (await describeLoaded(client, id)).topics.flatMap(({ partitions }) => partitions)
      await until(async () => `${await pending()}` === `${REJECTING}`, COMPLETION_TIMEOUT_MS, `${id} lacks one marker`)
      ids.push(id)
    }
  }
  return ids
}

/** Ends many transactions at once, and stops millrace when a quarter of them is decided. */
async function stopWhileEnding(directory: string): Promise<Transaction[]> {
  const broker = await startBroker({ directory, shards: 2 })
  const client = await Client.connect(broker.port)
  await createTopic(client, TOPIC, PARTITIONS.length)
  const ids = Array.from({ length: CONCURRENT }, (_, i) => `${i % 2 === 0 ? 'commit' : 'abort'}-${i}`)
  const transactions = await Promise.all(ids.map((id) => Transaction.begin(client, id, 2)))
  await Promise.all(transactions.map((each) => each.write(client, TOPIC, PARTITIONS, each.id)))
  const ends = transactions.map((each) => each.end(client, isCommitted(each.id)))
  await Promise.all(ends.slice(0, CONCURRENT / 4))
  await Promise.all([broker.stop(), Promise.allSettled(ends)])
  return transactions
}

/** Resolves to the last status of each transactional id in the transaction log. */
async function lastStates(data: string): Promise<string[]> {
  const dump = await dumpLog(data, filesOf(data, '__transaction_state', /\.log$/), '--transaction-log-decoder')
  const records = dump.matchAll(/"transactionalId":"([\w-]+)".*"transactionStatus":"(\w+)"/g)
  return [...new Map(Array.from(records, ([, id, status]) => [id, status!])).values()]
}
