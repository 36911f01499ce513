// Runs docs/migration.md: three nodes of Apache Kafka become millrace one by one, and Kafka again, while kcat produces.
import { Page } from '../../docs/manual.ts'
import { ClusterPage } from '../../kit/cluster-page.ts'
import type { Hosts } from './hosts.ts'

const page = new Page('docs/migration.md')
/** Kafka has no default for its roles. The other two settings save time and memory. */
const KAFKA_SETTINGS =
  'process.roles=broker,controller\noffsets.topic.num.partitions=3\nlog.cleaner.dedupe.buffer.size=4194304\n'

export async function migration(hosts: Hosts): Promise<void> {
  const { nodes, client, report } = hosts
  const [exportBootstrap, status] = page.lines('Migrate a running cluster') as [string, string]
  await hosts.typeOn(hosts.all, exportBootstrap)
  for (const host of nodes) {
    host.file += KAFKA_SETTINGS
    const format = new ClusterPage().commandsOf(host.id)[0]!.replace('millrace', 'kafka-storage.sh')
    await host.type(format, 'kafka-server-start.sh server.properties')
  }
  await hosts.untilHealthy()
  await client.type('millrace topic create orders --config retention.ms=86400000')
  await client.shell('millrace produce orders', { input: hosts.sample(0) })
  await client.type('millrace consume orders --group readers --count 400')
  // Without -E, kcat exits once it has lost its connection to each broker, even at different times.
  const feed = 'n=0; until [ -e enough ]; do echo $((++n)); sleep 0.05; done | tee sent'
  const producer = client.launch(
    `bash -c '${feed} | kcat -b "$MILLRACE_BOOTSTRAP" -E -P -t orders -X enable.idempotence=true'`,
  )

  await client.type(status)
  for (const host of nodes) {
    await host.type(...page.lines('Migrate a running cluster', 1))
    report.say(`${host.name} is millrace`)
  }
  const next = await client.shell('millrace consume orders --group readers --count 600')
  report.check(
    next === hosts.sample(0).split('\n').slice(400).join('\n'),
    'a group resumes at the offset that it committed to Kafka',
  )
  const configs = await client.shell('millrace config describe --topic orders')
  report.check(configs.includes('86400000'), 'the topic has its config')

  const goBack = page.lines('Go back to Apache Kafka')
  const [killed, ...others] = nodes
  await killed!.node.kill()
  await killed!.type(...page.lines('Go back to Apache Kafka', 1), ...goBack.slice(1))
  for (const host of others) await host.type(...goBack)
  client.write('enough', '')
  report.check((await producer.exited) === 0, 'kcat has an acknowledgement for every record')
  const sent = client.read('sent')
  const claim = `all nodes are Kafka again, and have each of the ${sent.split('\n').length - 1} records produced meanwhile once, in order`
  await hosts.checkRecords(claim, hosts.sample(0) + sent)
}
