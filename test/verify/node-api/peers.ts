// Java's client and librdkafka read what the Node API writes, and the reverse, and share a group with it.

import { connect, upTo } from '../../apps/node-api/package.ts'
import { startBroker } from '../../kit/broker-process.ts'
import { kafkaCommand, prepareKafka } from '../../kit/kafka.ts'
import { NodeProcess } from '../../kit/node-process.ts'
import { runToEnd } from '../../kit/run.ts'
import { until } from '../../kit/until.ts'
import { CODECS } from '../lib/records.ts'
import type { Report } from '../lib/verify.ts'

const KEYS = upTo(200).map((i) => `${'größe-'.repeat(i % 3)}${'k'.repeat(i % 5 === 0 ? 300 : i % 5)}${i}`)

export async function peers({ directory, check }: Report): Promise<void> {
  await prepareKafka()
  const broker = await startBroker({ directory: `${directory}/broker`, shards: 2 })
  const bootstrap = `127.0.0.1:${broker.port}`
  const kcat = (...words: string[]) => ['kcat', '-b', bootstrap, '-qu', ...words]
  const java = (tool: string, ...words: string[]) =>
    kafkaCommand(`org.apache.kafka.tools.${tool}`, ['--bootstrap-server', bootstrap, '--topic', 't', ...words])
  const log = await connect({ bootstrap })
  const topic = await log.topic('t', { partitions: 9 })
  const linesBy = (writer: string) => ({ input: KEYS.map((key) => `${key}\t${writer} ${key}\n`).join('') })
  for (const compression of CODECS) {
    const writer = await connect({ bootstrap, compression })
    const compressed = await writer.topic('t')
    await Promise.all(KEYS.map((key) => compressed.send({ key, value: `node-${compression} ${key}` })))
    await writer.close()
    await runToEnd(
      kcat('-P', '-t', 't', '-K\t', '-z', compression, '-X', 'partitioner=murmur2'),
      linesBy(`kcat-${compression}`),
    )
    await runToEnd(
      java('ConsoleProducer', '--compression-codec', compression, '--reader-property', 'parse.key=true'),
      linesBy(`java-${compression}`),
    )
  }
  const count = KEYS.length * CODECS.length * 3
  const values = [] as string[]
  const places = new Set<string>()
  const reader = log.consume(
    { group: 'all', topics: ['t'] },
    ({ key, value, partition }) => values.push(`${value}`) && places.add(`${key} ${partition}`),
  )
  await until(() => values.length === count)
  await reader.close()
  check(
    places.size === KEYS.length,
    `${count} records of three clients and five codecs are read, and each key has one partition`,
  )
  const readers = {
    librdkafka: kcat('-C', '-e', '-t', 't'),
    Java: java('consumer.ConsoleConsumer', '--from-beginning', '--max-messages', `${count}`),
  }
  for (const [name, command] of Object.entries(readers))
    check(
      (await runToEnd(command))
        .split('\n')
        .filter((line) => /^\w+-\w+ /.test(line))
        .sort()
        .join() === values.sort().join(),
      `${name} reads the same`,
    )

  for (const protocol of ['classic', 'consumer'] as const) {
    const commands = [
      kcat('-G', protocol, 't'),
      java('consumer.ConsoleConsumer', '--group', protocol, '--command-property', `group.protocol=${protocol}`),
    ]
    const own = { output: '' }
    const consumer = log.consume(
      { group: protocol, topics: ['t'], protocol, from: 'end' },
      ({ value }) => (own.output += `${value}\n`),
    )
    // A conversion of the group fails the joins that wait, and kcat exits at such an error.
    await consumer.ready()
    const members = commands.map((command) => new NodeProcess(command, { stderrPath: `${directory}/members.stderr` }))
    let round = 0
    const sharesOf = (value: string) => [own, ...members].map(({ output }) => output.split(value).length - 1).join()
    await until(async () => {
      round++
      await Promise.all(upTo(9).map((partition) => topic.send({ value: `<${round}>` }, { partition })))
      return sharesOf(`<${round - 30}>`) === '3,3,3'
    }, 60_000)
    check(
      sharesOf(`<${round - 30}>`) === '3,3,3',
      `in a ${protocol} group with librdkafka and Java each member has three of nine partitions`,
    )
    await Promise.all([consumer.close(), ...members.map((each) => each.kill())])
  }
  await log.close()
}
