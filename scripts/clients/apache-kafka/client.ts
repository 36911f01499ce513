// Apache Kafka's Java client, through its console producer and its verifiable consumer, which reports assignments and
// commits.

import { readFileSync } from 'node:fs'
import { KAFKA_VERSION, kafkaClassPath, kafkaCommand } from '../../../test/kit/kafka.ts'
import { runToEnd } from '../../../test/kit/run.ts'
import { CODECS } from '../../../test/verify/lib/records.ts'
import { ALL_STRATEGIES, type ClientDriver, type ClientEvent } from '../lib/client.ts'
import { compiled } from '../lib/java.ts'
import { allowingUrl, javaProperties, type Security } from '../lib/security.ts'

const STRATEGIES: Record<string, string> = {
  eager: 'org.apache.kafka.clients.consumer.RangeAssignor',
  cooperative: 'org.apache.kafka.clients.consumer.CooperativeStickyAssignor',
}

export default {
  name: 'Apache Kafka (Java)',
  codecs: CODECS,
  isIdempotent: true,
  strategies: ALL_STRATEGIES,
  commits: ['manual', 'auto'],
  groupOnly: true,
  transformers: 2,
  installed() {
    return { version: KAFKA_VERSION, runtime: 'Java', command: [] }
  },

  async produce(_, { bootstrap, topic, codec, file, security }) {
    const parameters = ['--bootstrap-server', bootstrap, '--topic', topic, '--compression-codec', codec]
    const settings = ['acks=all', 'linger.ms=20', 'batch.size=100000']
    const options = settings.flatMap((setting) => ['--command-property', setting])
    const { command, env } = tool('ConsoleProducer', [...parameters, ...options], security)
    await runToEnd(command, { env, input: readFileSync(file) })
  },

  /** The console producer retries three times by default, whereas KafkaProducer retries for two minutes. */
  feed(_, { bootstrap, topic, security }) {
    const keys = ['--reader-property', 'parse.key=true', '--reader-property', 'key.separator= ']
    const retries = ['--message-send-max-retries', `${2 ** 31 - 1}`]
    const parameters = ['--bootstrap-server', bootstrap, '--topic', topic, ...keys, ...retries]
    const all = [...parameters, '--command-property', 'acks=all']
    return tool('ConsoleProducer', all, security)
  },

  consume(_, { bootstrap, topic, group, strategy, commit, sessionMs, security }) {
    const parameters = ['--bootstrap-server', bootstrap, '--topic', topic, '--group-id', group!, '--verbose']
    const options = ['--reset-policy', 'earliest']
    const classic = ['--session-timeout', `${sessionMs}`, '--assignment-strategy', STRATEGIES[strategy]!]
    const assignor = strategy === 'consumer' ? ['--group-protocol', 'consumer'] : classic
    const auto = commit === 'auto' ? ['--enable-autocommit'] : []
    const all = [...parameters, ...options, ...assignor, ...auto]
    return { ...tool('VerifiableConsumer', all, security), translate: fromVerifiable }
  },

  transform(_, parameters) {
    const given = Object.entries(parameters).map(([key, value]) => `${key}=${value}`)
    const classes = compiled(new URL('./Transform.java', import.meta.url), kafkaClassPath())
    return { command: kafkaCommand('Transform', given, { classes }) }
  },
} satisfies ClientDriver

function tool(name: string, parameters: readonly string[], security: Security | undefined) {
  const config = security === undefined ? [] : ['--command-config', javaProperties(security)]
  const env = security?.sasl?.mechanism === 'OAUTHBEARER' ? allowingUrl(security.sasl.tokenUrl) : {}
  return { command: kafkaCommand(`org.apache.kafka.tools.${name}`, [...parameters, ...config]), env }
}

function fromVerifiable(line: Buffer, stream: string): Buffer | ClientEvent | null {
  if (stream === 'stderr' || line[0] !== 0x7b) return null
  const report = JSON.parse(line.toString())
  const partitions = report.partitions?.map?.(({ partition }: { partition: number }) => partition)
  switch (report.name) {
    case 'partitions_assigned':
      return { event: 'assigned', partitions }
    case 'partitions_revoked':
      return { event: 'revoked', partitions }
    case 'partitions_lost':
      return { event: 'lost', partitions }
    case 'record_data': {
      const { partition, offset, key, value } = report
      return Buffer.from(`${partition} ${offset} ${key ? `${key} ` : ''}${value}`)
    }
    case 'shutdown_complete':
      return { event: 'left' }
    default:
      return null
  }
}
