// Measures latency and broker CPU with Kafka's Java clients and their defaults. The producer is idempotent and has one
// connection for all partitions. A consumer group follows it.

import { fileURLToPath } from 'node:url'
import { ACKS_ALL } from '../compare/durability.ts'
import { runJava } from '../compare/java.ts'
import type { Row } from '../compare/run.ts'
import { bootstrapOf } from '../compare/server.ts'
import { chargedCpu, less } from '../compare/values.ts'

const program = fileURLToPath(new URL('../compare/Clients.java', import.meta.url))
const PARTITIONS = 12
const RECORD_BYTES = 1000
/** On two cores the clients keep this rate and leave room for a broker. */
const RECORDS_PER_SECOND = 20_000

export default {
  number: 25,
  name: 'real-clients',
  title: "Kafka's Java producer and a group of two consumers, 20,000 records of 1 KB a second",
  durability: ACKS_ALL,
  floor: "the producer's linger.ms of 5",
  measures: {
    cores: chargedCpu('cores'),
    p50: less('p50, producer to consumer', 'ms'),
    p99: less('p99, producer to consumer', 'ms'),
  },
  variants: ['open loop'],
  keepsServer: true,
  async sample(run) {
    const topic = await run.topic({ partitions: PARTITIONS })
    const warmUpSeconds = run.size(8, 1)
    const seconds = run.size(10, 1)
    const numbers = [RECORDS_PER_SECOND, RECORD_BYTES, warmUpSeconds, seconds]
    const endCharge = run.charge()
    const { p50Ns, p99Ns } = await runJava<Record<'p50Ns' | 'p99Ns', number>>(program, warmUpSeconds + seconds, [
      bootstrapOf(run.server),
      topic,
      ...numbers,
    ])
    const cpu = endCharge()
    return { values: { cores: cpu.charged / (warmUpSeconds + seconds), p50: p50Ns / 1e6, p99: p99Ns / 1e6 }, cpu }
  },
} satisfies Row
