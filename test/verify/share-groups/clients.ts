// Java's share consumer and Kafka's share tools, against one node.

import { openBroker } from '../../../scripts/clients/lib/brokers.ts'
import { javaCommand } from '../../../scripts/clients/lib/java.ts'
import { produceRecords } from '../../../src/client/records.ts'
import { createTopics, withClient } from '../../kit/admin.ts'
import { kafkaCommand, runKafka } from '../../kit/kafka.ts'
import { NodeProcess } from '../../kit/node-process.ts'
import { runToEnd } from '../../kit/run.ts'
import { retry } from '../../kit/until.ts'
import type { Report } from '../lib/verify.ts'
import { shareSettings } from './queue.ts'

const TOOLS = 'org.apache.kafka.tools'
const COUNT = 1000

export async function clients({ directory, check }: Report, which: string): Promise<void> {
  const settings = {
    ...shareSettings(1),
    'group.share.record.lock.duration.ms': 30_000,
    'group.share.session.timeout.ms': 45_000,
  }
  const broker = await openBroker(which, directory, settings)
  const server = ['--bootstrap-server', broker.address]
  const tool = (name: string, words: string) => runKafka(`${TOOLS}.${name}`, ...server, ...words.split(' '))
  const groups = (words: string) => tool('consumer.group.ShareGroupCommand', words)
  const expect = (claim: string, output: string, pattern: RegExp) =>
    check(pattern.test(output), pattern.test(output) ? claim : `${claim}\n${output.slice(-2000)}`)
  await withClient(broker, async (client) => {
    await createTopics(client, [{ name: 'jobs', partitions: 1 }])
    await retry(() =>
      produceRecords(
        client,
        'jobs',
        0,
        Array.from({ length: COUNT }, (_, number) => ({ value: `job ${number}` })),
      ),
    )
  })

  const configs = (words: string) =>
    runKafka('org.apache.kafka.tools.ConfigCommand', ...server, ...`--group workers ${words}`.split(' '))
  await configs('--alter --add-config share.auto.offset.reset=earliest')
  expect('kafka-configs sets a config of the group', await configs('--describe'), /share.auto.offset.reset=earliest/)

  const steps = 'RENEW,ACCEPT,RELEASE,REJECT,ACCEPT'
  const explicit = await runToEnd(
    javaCommand(new URL('./Explicit.java', import.meta.url), broker.address, 'jobs', 'workers', steps),
  )
  expect(
    'the consumer renews, accepts, releases and rejects',
    explicit,
    /^RENEW 0 1\nACCEPT 0 1\nRELEASE 1 1\nREJECT 1 2\nACCEPT 2 1$/m,
  )
  expect('kafka-share-groups shows the lag', await groups('--describe --group workers'), /workers +jobs +0 +\d+ +997\s/)

  const verifiable = new NodeProcess(
    kafkaCommand(`${TOOLS}.VerifiableShareConsumer`, [
      ...server,
      ...'--topic jobs --group-id workers --acknowledgement-mode sync'.split(' '),
    ]),
    { stderrPath: `${directory}/verifiable.stderr` },
  )
  await verifiable.waitForOutput(/"offsets_acknowledged".*\b999\b.*\n/)
  const events = verifiable.output
    .split('\n')
    .filter((line) => line.includes('"offsets_acknowledged"'))
    .map((line) => JSON.parse(line))
  const acknowledged = events.reduce((sum, { count, success }) => sum + (success ? count : 0), 0)
  check(acknowledged === COUNT - 3, `kafka-verifiable-share-consumer acknowledges the other ${acknowledged} records`)
  expect('kafka-share-groups lists the group', await groups('--list --state'), /workers +Stable/)
  expect(
    'it shows its member',
    await groups('--describe --group workers --members'),
    /workers +\S+ +\S+ +\S+ +1 +jobs:0/,
  )
  expect('it shows its state', await groups('--describe --group workers --state'), /workers +\S+ +\(\d+\) +Stable +1/)
  expect('kafka-groups lists it', await tool('GroupsCommand', '--list'), /workers +Share +share/)
  await verifiable.stop()

  const reset = () => groups('--reset-offsets --group workers --topic jobs --to-earliest --execute')
  expect('kafka-share-groups resets its offsets', await reset(), /workers +jobs +0 +0\s/)
  const consumed = await tool(
    'consumer.ConsoleShareConsumer',
    '--topic jobs --group workers --max-messages 2 --formatter-property print.delivery=true',
  )
  expect('kafka-console-share-consumer reads from there', consumed, /^Delivery:1\tjob 0\nDelivery:1\tjob 1$/m)
  await reset()
  const measured = await tool(
    'ShareConsumerPerformance',
    `--topic jobs --group workers --num-records ${COUNT} --timeout 60000`,
  )
  expect('kafka-share-consumer-perf-test gets every record', measured, new RegExp(`, ${COUNT}, `))
  expect(
    'kafka-share-groups deletes the offsets',
    await groups('--delete-offsets --group workers --topic jobs'),
    /jobs +Successful/,
  )
  expect('it deletes the group', await groups('--delete --group workers'), /was successful/)
  await broker.stop()
}
