// Runs Apache Kafka's tools for replicas on a millrace cluster, and compares their output with what `--maker kafka` has
// recorded.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { type Tool, ToolRuns } from '../../../scripts/clients/lib/tool-runs.ts'
import { Client } from '../../kit/client.ts'
import { startCluster } from '../../kit/cluster.ts'
import { leadersBy, partitionsBy, untilInSync, waitFor } from '../lib/cluster-admin.ts'
import { append, recordBatch } from '../lib/records.ts'
import type { Scenario } from './lines.ts'

const CONTROLLER = 1
const FIRST = 2
const SECOND = 3
const THIRD = 4
const SETTINGS = {
  'auto.leader.rebalance.enable': false,
  'broker.heartbeat.interval.ms': 500,
  'broker.session.timeout.ms': 5000,
  'offsets.topic.num.partitions': 1,
}
/** Both clusters have these levels, because the output of the tools depends on them. */
const LEVELS = { 'metadata.version': 25, 'eligible.leader.replicas.version': 1, 'group.version': 0, 'share.version': 0 }
const FEATURES = Object.entries(LEVELS).flatMap(([name, level]) => ['--feature', `${name}=${level}`])
const BATCHES = 5
const RECORDING = fileURLToPath(new URL('./replicas.json', import.meta.url))

interface Run {
  readonly command: string
  readonly output: readonly string[]
}

export async function replicas({ directory, isKafka, check, say }: Scenario): Promise<void> {
  if (isKafka) {
    const runs: Run[] = []
    await play(directory, true, (run) => runs.push(run))
    writeFileSync(RECORDING, `${JSON.stringify(runs, null, 2)}\n`)
    return say(`${runs.length} runs were written to ${RECORDING}`)
  }
  const expected: Run[] = JSON.parse(readFileSync(RECORDING, 'utf8'))
  await play(directory, false, ({ command, output }) => {
    const kafka = expected.shift()!
    const isSame = kafka.command === command && kafka.output.join() === output.join()
    const texts = [`--- Apache Kafka: ${kafka.command}`, ...kafka.output, '--- millrace', ...output]
    check(isSame, isSame ? command : [command, ...texts].join('\n'))
  })
}

async function play(directory: string, isKafka: boolean, onRun: (run: Run) => void): Promise<void> {
  const cluster = await startCluster(directory, {
    ids: [CONTROLLER, FIRST, SECOND, THIRD],
    settings: SETTINGS,
    isKafka: () => isKafka,
    rolesOf: (id) => (id === CONTROLLER ? 'controller' : 'broker'),
    formatting: FEATURES,
  })
  const bootstrap = cluster.brokers.map(cluster.addressOf).join()
  const tools = new ToolRuns(['--bootstrap-server', bootstrap], () => undefined)
  let situation = ''
  let planCount = 0

  await healthy()
  await brokerDown()
  await elections()
  await reassignments()
  await settings()
  await cluster.close()

  async function healthy() {
    situation = 'healthy'
    const three = ['--replica-assignment', '2:3:4,3:4:2,4:2:3', '--config', 'min.insync.replicas=2']
    await run('topics', ['--create', '--topic', 'orders', ...three])
    const two = ['--replica-assignment', '2:3,3:4', '--config', 'min.insync.replicas=2']
    await run('topics', ['--create', '--topic', 'pairs', ...two])
    await run('topics', ['--create', '--topic', 'many', '--replication-factor', '4', '--partitions', '1'])
    await untilInSync(cluster, FIRST, ['orders', 'pairs'])
    for (const partition of [0, 1, 2]) await write('orders', partition)
    await describe('at-min-isr')
    await run('offsets', ['--topic', 'orders'])
    await run('offsets', ['--topic', 'orders', '--time', 'earliest'])
    await run('log-dirs', ['--describe', '--topic-list', 'orders,pairs'], sizes)
    await run('api-versions', [], only(/^\S+ \(id: .*$/gm))
  }

  async function brokerDown() {
    situation = 'a broker is down'
    await cluster.kill(THIRD)
    await waitFor('the broker leaves the ISRs', async () =>
      (await partitionsBy(cluster, FIRST, 'orders')).every(({ isrNodes }) => !isrNodes.includes(THIRD)),
    )
    await describe('under-replicated', 'under-min-isr', 'at-min-isr', 'unavailable')
    await run('leader-election', ['--election-type', 'preferred', '--topic', 'orders', '--partition', '2'])
    const two = { topic: 'pairs', partition: 1 }
    await run('leader-election', ['--election-type', 'preferred', '--path-to-json-file', file({ partitions: [two] })])
    await run(
      'verifiable-producer',
      ['--topic', 'orders', '--max-messages', '100', '--acks', '-1'],
      only(/"sent":.*"acked":\d+/g),
    )
    await cluster.start(THIRD)
    await untilInSync(cluster, FIRST, ['orders', 'pairs'])
  }

  async function elections() {
    situation = 'leader elections'
    const third = ['--topic', 'orders', '--partition', '2']
    await run('leader-election', ['--election-type', 'unclean', ...third])
    await run('leader-election', ['--election-type', 'preferred', ...third])
    await run('leader-election', ['--election-type', 'preferred', ...third])
    await run('leader-election', ['--election-type', 'preferred', '--topic', 'nowhere', '--partition', '0'])
    await run('leader-election', ['--election-type', 'preferred', '--all-topic-partitions'])
    await describe()

    situation = 'the last ISR member is down'
    const alone = ['--replica-assignment', '3:4', '--config', 'min.insync.replicas=1']
    await run('topics', ['--create', '--topic', 'risky', ...alone])
    await untilInSync(cluster, FIRST, ['risky'])
    await cluster.kill(SECOND)
    await waitFor('the follower leads', async () => (await leadersBy(cluster, FIRST, 'risky'))[0] === THIRD)
    await write('risky', 0)
    await cluster.kill(THIRD)
    await waitFor('the partition is offline', async () => (await leadersBy(cluster, FIRST, 'risky'))[0] === -1)
    await cluster.start(SECOND)
    // The other topics differ: a killed millrace broker has lost no record, so it is eligible where Apache Kafka's is
    // not.
    const show = (text: string) => text.match(/^.*risky.*$/gm)?.join('\n') ?? ''
    for (const filter of ['unavailable', 'under-min-isr']) {
      await run('topics', ['--describe', `--${filter}-partitions`, '--exclude-internal'], show)
    }
    const risky = ['--topic', 'risky', '--partition', '0']
    await run('leader-election', ['--election-type', 'preferred', ...risky])
    await run('leader-election', ['--election-type', 'unclean', ...risky])
    await run('topics', ['--describe', '--topic', 'risky'])
    await run('offsets', ['--topic', 'risky'])
    await cluster.start(THIRD)
    await untilInSync(cluster, FIRST, ['orders', 'pairs', 'risky'])
    await run('offsets', ['--topic', 'risky'])
  }

  async function reassignments() {
    situation = 'reassignments'
    const partitions = [{ topic: 'pairs', partition: 0, replicas: [THIRD, SECOND] }]
    const planned = ['--reassignment-json-file', file({ version: 1, partitions })]
    const topics = file({ version: 1, topics: [{ topic: 'pairs' }] })
    const generate = ['--generate', '--topics-to-move-json-file', topics, '--broker-list', '2,3,4']
    await run('reassign-partitions', generate, (text) => text.split('\n').slice(0, 2).join('\n'))
    await run('reassign-partitions', ['--list'])
    await run('reassign-partitions', ['--execute', ...planned, '--throttle', '10000000'])
    await waitFor('the reassignment completes', async () => {
      const { replicaNodes, isrNodes } = (await partitionsBy(cluster, FIRST, 'pairs'))[0]!
      return replicaNodes.join() === `${THIRD},${SECOND}` && isrNodes.length === 2
    })
    await run('reassign-partitions', ['--verify', ...planned])
    await run('reassign-partitions', ['--cancel', ...planned])
    // The leader of the other partition depends on which broker is eligible after a kill.
    const show = (text: string) => text.replace(/^.*Partition: 1.*$/m, '')
    await run('topics', ['--describe', '--topic', 'pairs'], show)
    const unknown = [{ topic: 'pairs', partition: 0, replicas: [THIRD, 9] }]
    const plan = file({ version: 1, partitions: unknown })
    await run('reassign-partitions', ['--execute', '--reassignment-json-file', plan])
  }

  async function settings() {
    situation = 'dynamic broker configs'
    const one = ['--entity-type', 'brokers', '--entity-name', `${FIRST}`]
    const all = ['--entity-type', 'brokers', '--entity-default']
    const rates = 'leader.replication.throttled.rate=1000000,follower.replication.throttled.rate=1000000'
    await run('configs', ['--alter', ...one, '--add-config', rates])
    await run('configs', ['--describe', ...one])
    await run('configs', ['--alter', ...one, '--delete-config', rates.replaceAll('=1000000', '')])
    await run('configs', ['--alter', ...all, '--add-config', 'min.insync.replicas=2'])
    await run('configs', ['--describe', ...all])
    await run('configs', ['--alter', ...one, '--add-config', 'min.insync.replicas=2'])
    const show = (text: string) => /\w+Exception: Cannot update these configs dynamically/.exec(text)?.[0]
    await run('configs', ['--alter', ...one, '--add-config', 'replica.lag.time.max.ms=1000'], show)
  }

  async function describe(...filters: string[]) {
    await run('topics', ['--describe', '--topic', 'orders'])
    for (const filter of filters) await run('topics', ['--describe', `--${filter}-partitions`, '--exclude-internal'])
  }

  /** `show` selects the part of the output that is compared. If it finds none, all is compared. */
  async function run(tool: Tool, parameters: string[], show?: (text: string) => string | undefined) {
    const text = await tools.expect(tool, parameters, /^/, { code: 'any' })
    const [command, exit] = tools.transcript.slice(-4)
    const shown = neutral(text)
    onRun({ command: `${situation}: ${neutral(command!)}`, output: [exit!, ...linesOf(show?.(shown) ?? shown)] })
  }

  /** Removes the ids, ports and paths, which differ between any two clusters. */
  function neutral(text: string) {
    let result = text.replaceAll(/TopicId: \S+/g, 'TopicId: …')
    for (const id of [FIRST, SECOND, THIRD]) {
      result = result.replaceAll(cluster.addressOf(id), `node-${id}`).replaceAll(cluster.dataOf(id), `data-${id}`)
    }
    return result.replaceAll(directory, '')
  }

  function file(content: object) {
    const path = join(directory, `plan-${++planCount}.json`)
    writeFileSync(path, JSON.stringify(content))
    return path
  }

  async function write(topic: string, partition: number) {
    const client = await Client.connect(cluster.portOf((await leadersBy(cluster, FIRST, topic))[partition]!))
    for (let i = 0; i < BATCHES; i++) await append(client, topic, [[partition, recordBatch([`${i}`])]])
    client.close()
  }
}

/** Drops stack traces, and Kafka's remark on cordoned log directories. Partitions and ISRs may come in any order. */
function linesOf(text: string): string[] {
  const lines = text
    .replaceAll(' or some brokers have all their log directories cordoned', '')
    .split('\n')
    .filter((line) => !/^\s*at |^\S+Z main ERROR |^\s*$/.test(line))
  const sorted = lines.map((line) =>
    line.trimEnd().replace(/(?<=Isr: )[\d,]+/, (ids) => ids.split(',').toSorted().join()),
  )
  const isRow = (line: string) => line.startsWith('\tTopic:')
  return [...sorted.filter((line) => !isRow(line)), ...sorted.filter(isRow).toSorted()]
}

interface LogDirs {
  brokers: { broker: number; logDirs: { error: unknown; partitions: Record<string, unknown>[] }[] }[]
}

/** Returns the sizes that kafka-log-dirs prints, sorted. */
function sizes(text: string): string | undefined {
  const json = /^\{.*/m.exec(text)?.[0]
  if (json === undefined) return undefined
  const rows = (JSON.parse(json) as LogDirs).brokers.flatMap(({ broker, logDirs }) =>
    logDirs.flatMap(({ partitions, error }) =>
      partitions.map((each) => `${broker} ${error} ${each.partition} ${each.size} ${each.offsetLag} ${each.isFuture}`),
    ),
  )
  return rows.sort().join('\n')
}

function only(pattern: RegExp) {
  return (text: string) => text.match(pattern)?.sort().join('\n')
}
