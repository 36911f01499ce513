// Measures small transactions in a closed loop: each writes a record of 200 bytes to two partitions, and commits.
//
// The producers send the requests of Kafka's 4.x clients (KIP-890), from this process. The row fails unless a consumer
// with read_committed then gets the records of every transaction once.
import { Client } from '../../test/kit/client.ts'
import { endTransaction, initProducer, type Producer, readCommitted, write } from '../../test/kit/transaction-client.ts'
import { retry, until } from '../../test/kit/until.ts'
import type { Row, Run } from '../compare/run.ts'
import { quantile } from '../compare/statistics.ts'
import { chargedCpu, more, p50, p99 } from '../compare/values.ts'

const PRODUCERS: Record<string, number> = { '1 producer': 1, '16 producers': 16 }
const PARTITIONS = [0, 1]
const RECORD_BYTES = 200
/** From this version on, each commit gives the producer a new epoch, whose sequences begin at 0. */
const END_TXN_VERSION = 5

class Committer {
  readonly client: Client
  /** The values of its committed transactions. */
  readonly values: string[] = []
  #producer: Producer

  private constructor(client: Client, producer: Producer) {
    this.client = client
    this.#producer = producer
  }

  static async connect(port: number, transactionalId: string): Promise<Committer> {
    const client = await Client.connect(port)
    // Kafka denies being the coordinator until it has opened the partitions of its new state topic.
    const producer = await retry(() => initProducer(client, transactionalId))
    if (producer.errorCode !== 0) throw new Error(`InitProducerId failed with error ${producer.errorCode}`)
    return new Committer(client, producer)
  }

  /** Resolves to the milliseconds that each transaction took. */
  async commitFor(topic: string, seconds: number): Promise<number[]> {
    const times: number[] = []
    for (const endMs = performance.now() + seconds * 1000; performance.now() < endMs;) {
      const startMs = performance.now()
      await this.#commit(topic)
      times.push(performance.now() - startMs)
    }
    return times
  }

  async #commit(topic: string): Promise<void> {
    const value = `${this.#producer.transactionalId} ${this.values.length} `.padEnd(RECORD_BYTES, 'x')
    const records = PARTITIONS.map((partition) => [partition, value] as const)
    const errors = await write(this.client, this.#producer, topic, records)
    if (errors.some((error) => error !== 0)) throw new Error(`Produce failed with errors ${errors}`)
    const ended = await endTransaction(this.client, this.#producer, true, END_TXN_VERSION)
    if (ended.errorCode !== 0) throw new Error(`EndTxn failed with error ${ended.errorCode}`)
    this.#producer = ended
    this.values.push(value)
  }
}

async function sample(run: Run) {
  // The kit's records have an old timestamp.
  const topic = await run.topic({ partitions: PARTITIONS.length, configs: { 'retention.ms': -1 } })
  const committers: Committer[] = []
  const commitFor = async (seconds: number) =>
    (await Promise.all(committers.map((each) => each.commitFor(topic, seconds)))).flat()
  try {
    while (committers.length < PRODUCERS[run.variant]!)
      committers.push(await Committer.connect(run.server.ports[0]!, `${topic}-${committers.length}`))
    // The servers' own warm-up has no transactions.
    await commitFor(run.size(15, 0.2))
    run.settle()

    const endCharge = run.charge()
    const startMs = performance.now()
    const times = await commitFor(run.size(6, 0.5))
    const rate = times.length / ((performance.now() - startMs) / 1000)
    const cpu = endCharge()

    await checkCommitted(committers, topic)
    const cpuPerTransaction = (cpu.charged * 1e6) / times.length
    return { cpu, values: { rate, cpuPerTransaction, p50: quantile(times, 0.5), p99: quantile(times, 0.99) } }
  } finally {
    for (const { client } of committers) client.close()
  }
}

async function checkCommitted(committers: readonly Committer[], topic: string): Promise<void> {
  const committed = committers.flatMap(({ values }) => values).sort()
  for (const partition of PARTITIONS) {
    let read: string[] = []
    // The last markers may follow the responses to their commits.
    await until(async () => {
      read = await readCommitted(committers[0]!.client, topic, partition)
      return read.length >= committed.length
    })
    if (read.sort().join() !== committed.join())
      throw new Error(`${topic}-${partition} has other records than were committed`)
  }
}

export default {
  number: 26,
  name: 'transactions',
  title: 'Transactions with a record of 200 B for each of two partitions',
  durability: {
    durable: "millrace fsyncs the records and the transaction's state, and Kafka leaves both in the page cache",
    os: 'both leave the records in the page cache (millrace.durability=os)',
  },
  measures: { rate: more('transactions', '/s'), cpuPerTransaction: chargedCpu('µs per transaction'), p50, p99 },
  variants: Object.keys(PRODUCERS),
  keepsServer: true,
  writesLittle: true,
  sample,
} satisfies Row
