// Runs of Apache Kafka's command line tools, each held against what it must say.
import { kafkaCommand } from '../../verify/lib/kafka.mjs'
import { run } from '../../verify/lib/process.mjs'

const TOOLS = {
  topics: 'org.apache.kafka.tools.TopicCommand',
  configs: 'kafka.admin.ConfigCommand',
  groups: 'org.apache.kafka.tools.consumer.group.ConsumerGroupCommand',
  'all-groups': 'org.apache.kafka.tools.GroupsCommand',
  offsets: 'org.apache.kafka.tools.GetOffsetShell',
  'console-producer': 'org.apache.kafka.tools.ConsoleProducer',
  'console-consumer': 'org.apache.kafka.tools.consumer.ConsoleConsumer',
  'verifiable-producer': 'org.apache.kafka.tools.VerifiableProducer',
  'verifiable-consumer': 'org.apache.kafka.tools.VerifiableConsumer',
  'delete-records': 'org.apache.kafka.tools.DeleteRecordsCommand',
  'api-versions': 'org.apache.kafka.tools.BrokerApiVersionsCommand',
  acls: 'org.apache.kafka.tools.AclCommand',
  'leader-election': 'org.apache.kafka.tools.LeaderElectionCommand',
  'log-dirs': 'org.apache.kafka.tools.LogDirsCommand',
  'metadata-quorum': 'org.apache.kafka.tools.MetadataQuorumCommand',
  transactions: 'org.apache.kafka.tools.TransactionsCommand',
  'client-metrics': 'org.apache.kafka.tools.ClientMetricsCommand',
  'reassign-partitions': 'org.apache.kafka.tools.reassign.ReassignPartitionsCommand',
  features: 'org.apache.kafka.tools.FeatureCommand',
  cluster: 'org.apache.kafka.tools.ClusterTool',
  'dump-log': 'org.apache.kafka.tools.DumpLogSegments',
  'replica-verification': 'org.apache.kafka.tools.ReplicaVerificationTool',
  'metadata-shell': 'org.apache.kafka.shell.MetadataShell',
}

export class ToolRuns {
  /** The options that name whom the tools ask. */
  #server
  #onChecked
  /** The output of every run. A test compares the transcripts of two brokers. */
  transcript = []

  /** `onChecked(holds, run)` is called after each. */
  constructor(server, onChecked) {
    this.#server = server
    this.#onChecked = onChecked
  }

  /**
   * Runs a tool and holds its words against `expected`, a pattern or a function, and its exit code against `code`. Some tools take
   * the server after a command of their own: then `parameters` has it. A tool that may answer too early gets several `tries`.
   */
  async says(tool, parameters, expected, { code = 0, input, server = this.#server, secondsMax, tries = 1 } = {}) {
    const command = kafkaCommand(TOOLS[tool], [...server, ...parameters])
    const { stdout, stderr, code: exit } = await run(command, { input, secondsMax })
    const text = `${stdout}${withoutLog(stderr)}`
    const isSaid = typeof expected === 'function' ? expected(text) : expected.test(text)
    const holds = isSaid && (code === 'any' || exit === code)
    if (!holds && tries > 1)
      return this.says(tool, parameters, expected, { code, input, server, secondsMax, tries: tries - 1 })
    const shown = `${tool} ${parameters.join(' ')}`
    this.transcript.push(`$ ${shown}`, `exit ${exit}`, text, '')
    this.#onChecked(holds, `${shown}${holds ? '' : `\nexit ${exit}\n${text.slice(0, 2000)}`}`)
    return text
  }
}

/** Kafka's programs log to stderr. Those lines say nothing of the broker. */
function withoutLog(text) {
  return text.replaceAll(/^(\[|SLF4J|WARNING|\d{2}:|ERROR StatusLogger|The consumer rebalance protocol).*\n/gm, '')
}
