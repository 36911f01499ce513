// Are controllers added and removed as docs/administration.md says (KIP-853)? The page's commands for Apache Kafka's
// tools run in order on a cluster that began with a static quorum.
//
//   npm run verify -- controller-changes [--keep]     needs a JDK, and Maven once
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Page } from '../docs/manual.ts'
import { describeQuorum } from '../kit/admin.ts'
import { formatMillrace, millraceCommand, startBroker } from '../kit/broker-process.ts'
import { startCluster } from '../kit/cluster.ts'
import { runKafka } from '../kit/kafka.ts'
import { writeProperties } from '../kit/kafka-process.ts'
import { NodeProcess } from '../kit/node-process.ts'
import { freePort } from '../kit/ports.ts'
import { retry } from '../kit/until.ts'
import { verify } from './lib/verify.ts'

/** The page removes this node. */
const ADDED = 3
const TOOLS: Readonly<Record<string, string>> = {
  'kafka-features.sh': 'org.apache.kafka.tools.FeatureCommand',
  'kafka-metadata-quorum.sh': 'org.apache.kafka.tools.MetadataQuorumCommand',
}
const page = new Page('docs/administration.md')
const [upgrade] = page.lines('Add and remove controllers')
const [add, remove] = page.lines('Add and remove controllers', 1)

await verify('controller-changes', {}, async (_, { directory, check, say }) => {
  const cluster = await startCluster(directory, { ids: [1] })
  const address = `127.0.0.1:${await freePort()}`
  const dynamic = { 'controller.quorum.bootstrap.servers': `${cluster.controllerOf(1)},${address}` }
  const data = join(directory, 'added')
  const settings = {
    'node.id': ADDED,
    'process.roles': 'controller',
    'log.dirs': data,
    listeners: `CONTROLLER://${address}`,
    'controller.listener.names': 'CONTROLLER',
    ...dynamic,
  }
  const file = writeProperties({ directory: data, settings })

  await type(upgrade!)
  await cluster.stop(1)
  const { 'controller.quorum.voters': _voters, ...first } = cluster.settingsOf(1)
  await startBroker({ directory: cluster.dataOf(1), settings: { ...first, ...dynamic } })
  await formatMillrace(settings, { formatting: ['--no-initial-controllers'] })
  await new NodeProcess(millraceCommand(['start', file]), { stderrPath: `${data}.stderr` }).waitForOutput(
    /listening on/,
  )
  await type(add!)
  check((await voters()) === `1,${ADDED}`, 'the new controller is a voter')
  const [, directoryId] = /^directory\.id=(.*)$/m.exec(readFileSync(join(data, 'meta.properties'), 'utf8'))!
  await type(remove!.replace(/ID$/, directoryId!))
  check((await voters()) === '1', 'it is no longer a voter')

  /** It retries, since a new controller needs some time to catch up. */
  async function type(line: string) {
    const local = line.replace('localhost:9092', cluster.addressOf(1)).replace('server.properties', file)
    const [tool, ...words] = local.split(' ')
    await retry(() => runKafka(TOOLS[tool!]!, ...words), 60_000)
    say(line)
  }

  async function voters() {
    const { currentVoters } = await cluster.withClient(1, describeQuorum)
    return `${currentVoters.map(({ replicaId }) => replicaId).sort()}`
  }
})
