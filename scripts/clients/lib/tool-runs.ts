// Runs Apache Kafka's command line tools, and checks their output and exit codes.

import { kafkaCommand, prepareKafka } from '../../../test/kit/kafka.ts'
import type { RunOptions } from '../../../test/kit/run.ts'
import { run } from '../../../test/kit/run.ts'

const TOOLS = {
  topics: 'org.apache.kafka.tools.TopicCommand',
  configs: 'org.apache.kafka.tools.ConfigCommand',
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
  'delegation-tokens': 'org.apache.kafka.tools.DelegationTokenCommand',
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

export type Tool = keyof typeof TOOLS
export type Expected = RegExp | ((text: string) => boolean)

export interface ToolOptions extends Pick<RunOptions, 'input' | 'timeoutSeconds'> {
  /** The expected exit code. The default is 0. */
  readonly code?: number | 'any'
  /** Replaces the flags that name the server, for a tool that takes them after a subcommand. */
  readonly server?: readonly string[]
  /** The number of attempts, for a tool that may see stale metadata. */
  readonly tries?: number
}

export class ToolRuns {
  readonly #server
  readonly #check
  /** The output of every run, so that two brokers can be compared. */
  readonly transcript: string[] = []

  /** `server` has the flags that name the bootstrap server. */
  constructor(server: readonly string[], check: (holds: boolean, run: string) => void) {
    this.#server = server
    this.#check = check
  }

  /** Runs a tool, checks its output and exit code, and resolves to the output. */
  async expect(
    tool: Tool,
    parameters: readonly string[],
    expected: Expected,
    options: ToolOptions = {},
  ): Promise<string> {
    const { code = 0, server = this.#server, tries = 1 } = options
    await prepareKafka()
    const { stdout, stderr, code: exit } = await run(kafkaCommand(TOOLS[tool], [...server, ...parameters]), options)
    const text = `${stdout}${withoutLog(stderr)}`
    const matches = typeof expected === 'function' ? expected(text) : expected.test(text)
    const holds = matches && (code === 'any' || exit === code)
    if (!holds && tries > 1) return this.expect(tool, parameters, expected, { ...options, tries: tries - 1 })
    const shown = `${tool} ${parameters.join(' ')}`
    this.transcript.push(`$ ${shown}`, `exit ${exit}`, text, '')
    this.#check(holds, `${shown}${holds ? '' : `\nexit ${exit}\n${text.slice(0, 2000)}`}`)
    return text
  }
}

/** The tools' own log lines on stderr say nothing about the broker. */
function withoutLog(text: string): string {
  return text.replaceAll(/^(\[|SLF4J|WARNING|\d{2}:|ERROR StatusLogger|The consumer rebalance protocol).*\n/gm, '')
}
