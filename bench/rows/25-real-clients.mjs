// What do Kafka's own clients see with their defaults, and what do they cost the broker? The producer is idempotent and has one connection
// for all partitions. A consumer group follows it.
import { fileURLToPath } from 'node:url'
import { runJava } from '../compare/java.mjs'
import everyday from './23-everyday.mjs'

const program = fileURLToPath(new URL('../compare/Clients.java', import.meta.url))
const PARTITIONS = 12
const RECORD_BYTES = 1000
/** On two cores the clients keep this rate and leave room for a broker. */
const RECORDS_A_SECOND = 20_000

export default {
  number: 25,
  name: 'real-clients',
  title: "Kafka's Java producer and a group of two consumers, 20,000 records of 1 KB a second",
  durability: everyday.durability,
  floor: "the producer's linger.ms of 5",
  target: 'none',
  targets: {},
  measures: {
    cores: { title: 'CPU, write-back included', unit: 'cores', better: 'less' },
    p50: { title: 'p50, producer to consumer', unit: 'ms', better: 'less' },
    p99: { title: 'p99, producer to consumer', unit: 'ms', better: 'less' },
  },
  variants: ['open loop'],
  keepsServer: true,
  async sample(run) {
    const topic = await run.topic({ partitions: PARTITIONS })
    const [warmUpSeconds, seconds] = [run.size(8, 1), run.size(10, 1)]
    const numbers = [RECORDS_A_SECOND, RECORD_BYTES, warmUpSeconds, seconds]
    const begun = run.charge()
    const { p50Ns, p99Ns } = await runJava(program, warmUpSeconds + seconds, [run.server.servers[0], topic, ...numbers])
    const cpu = begun.end()
    return { values: { cores: cpu.charged / (warmUpSeconds + seconds), p50: p50Ns / 1e6, p99: p99Ns / 1e6 }, cpu }
  },
}
