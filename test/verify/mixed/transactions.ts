// Java producers commit and abort transactions whose coordinators and partitions are on brokers of both kinds. So each
// kind verifies transactions with the other, and writes markers for it.
import { join } from 'node:path'
import type { Cluster } from '../../kit/cluster.ts'
import { runKafka } from '../../kit/kafka.ts'
import { createTopic, rotations, untilInSync } from '../lib/cluster-admin.ts'
import { type Report, ROOT } from '../lib/verify.ts'

const PROGRAM = join(ROOT, 'test/verify/mixed/Transactions.java')
const TOPIC = 'payments'

export async function transactions(cluster: Cluster, { check }: Report, isSmall: boolean): Promise<void> {
  const { brokers } = cluster
  const assignments = [...rotations(brokers), ...rotations(brokers)]
  await createTopic(cluster, brokers[0]!, TOPIC, assignments)
  await untilInSync(cluster, brokers[0]!, [TOPIC])
  const target = [brokers.map(cluster.addressOf).join(), TOPIC, `${assignments.length}`]
  const load = { producers: 12, records: 12, recordBytes: 100, warmUpSeconds: 0, seconds: isSmall ? 5 : 30 }
  const { commits, aborts, ...written } = JSON.parse(
    await runKafka(PROGRAM, 'write', ...target, ...Object.values(load).map(String)),
  )
  check(commits > 0 && aborts > 0, `${commits} transactions were committed, and ${aborts} aborted`)
  const { records, sum } = JSON.parse(await runKafka(PROGRAM, 'read', ...target))
  check(
    records === written.records && sum === written.sum,
    `read_committed returns ${records} of ${written.records} records`,
  )
}
