// Checks that Flink's Kafka sink writes each record once. A local job copies a topic with
// `DeliveryGuarantee.EXACTLY_ONCE` and frequent checkpoints, and fails repeatedly. In the end a read_committed consumer
// gets each number once.
//
//   npm run verify -- flink [--records 500000] [--failures 5] [--nodes 1] [--maker kafka]
//
// Needs a JDK, kcat, and Maven once.

import { compiled, jarsOf } from '../../scripts/clients/lib/java.ts'
import { QUICK_JVM } from '../kit/kafka.ts'
import { runToEnd } from '../kit/run.ts'
import { bootstrapOf, CLUSTER_OPTIONS, createFilled, startTransactionalCluster } from './exactly-once/cluster.ts'
import { verify } from './lib/verify.ts'
import { listRecords } from './transactions/reads.ts'

const FLINK = '2.2.1'
const PACKAGES = [
  'org.apache.flink:flink-connector-kafka:5.0.0-2.2',
  `org.apache.flink:flink-clients:${FLINK}`,
  `org.apache.flink:flink-streaming-java:${FLINK}`,
  `org.apache.flink:flink-connector-base:${FLINK}`,
]
const OPENED = ['java.util', 'java.lang', 'java.time'].flatMap((each) => [
  '--add-opens',
  `java.base/${each}=ALL-UNNAMED`,
])
const PARTITIONS = 4
const INPUT = 'numbers'
const TIMEOUT_SECONDS = 900

const options = { ...CLUSTER_OPTIONS, records: { type: 'string' }, failures: { type: 'string' } } as const

await verify('flink', options, async (flags, { directory, check }) => {
  const count = Number(flags.records ?? (flags.small ? 50_000 : 500_000))
  const failures = Number(flags.failures ?? (flags.small ? 2 : 5))
  const jars = jarsOf(PACKAGES)
  const classes = compiled(new URL('./flink/Copy.java', import.meta.url), jars)
  const cluster = await startTransactionalCluster(directory, flags)
  const address = bootstrapOf(cluster)
  await createFilled(
    cluster,
    INPUT,
    PARTITIONS,
    Array.from({ length: count }, (_, i) => i),
  )
  for (const naming of ['INCREMENTING', 'POOLING']) {
    const output = `copies-${naming.toLowerCase()}`
    await createFilled(cluster, output, PARTITIONS)
    const parameters = [address, INPUT, output, naming, `${count}`, `${failures}`]
    const command = ['java', ...QUICK_JVM, '-Xmx1g', ...OPENED, '-cp', `${jars}:${classes}`, 'Copy', ...parameters]
    const report = await runToEnd(command, { timeoutSeconds: TIMEOUT_SECONDS })
    check(report.includes(`failed ${failures}`), `${naming}: ${report.trim()}`)
    const records = await listRecords(address, output, 'read_committed')
    const numbers = records.flat().map((text) => Number(text.split(' ').at(-1)))
    const distinct = new Set(numbers)
    const claim = `${naming}: ${distinct.size} of ${count} numbers are there, ${numbers.length - distinct.size} duplicates`
    check(distinct.size === count && numbers.length === count, claim)
  }
})
