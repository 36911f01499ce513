// Checks that each product starts on directories that the other has formatted. Nodes are formatted with voters,
// features and a SCRAM user, and Kafka's tools must find all of these.
//
//   npm run verify -- format [--only one,three] [--small]     needs a JDK, and Maven once
//
//   one      a single node; afterwards the product that has formatted it starts too
//   three    a cluster, with each way to name the initial voters; `--small` leaves it out

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { millraceCommand, startBroker } from '../kit/broker-process.ts'
import { runKafka } from '../kit/kafka.ts'
import { startKafkaNode, writeProperties } from '../kit/kafka-process.ts'
import { killNodes } from '../kit/node-process.ts'
import { freePorts } from '../kit/ports.ts'
import { runToEnd } from '../kit/run.ts'
import type { NodeSettings } from '../kit/settings.ts'
import { CLUSTER_ID } from '../kit/settings.ts'
import { retry } from '../kit/until.ts'
import { verify } from './lib/verify.ts'

const FORMATTING = [
  ...['metadata.version=28', 'group.version=1', 'share.version=0'].flatMap((feature) => ['--feature', feature]),
  ...['--add-scram', 'SCRAM-SHA-512=[name=alice,password=alice-secret,iterations=5000]'],
]
const DIRECTORY_IDS = ['JEXY6aqzQY-32P5TStzaFg', 'MvDxzVmcRsaTz33bUuRU6A', '07R5amHmR32VDA6jHkGbTA']
const WAYS = ['controller.quorum.voters', '--initial-controllers', '--standalone'] as const
const JOIN_TIMEOUT_MS = 120_000

type Product = 'kafka' | 'millrace'
type Way = (typeof WAYS)[number]

interface Node {
  readonly directory: string
  readonly settings: NodeSettings
  readonly broker: string
  readonly controller: string
}

await verify('format', { only: { type: 'string', default: 'one,three' } }, async ({ only, small }, report) => {
  const { directory, check, say } = report
  for (const [tool, other] of [
    ['kafka', 'millrace'],
    ['millrace', 'kafka'],
  ] as const) {
    if (only.includes('one')) await oneNode(tool, other)
    if (only.includes('three') && !small) for (const way of WAYS) await threeNodes(tool, other, way)
  }

  async function oneNode(tool: Product, other: Product) {
    const node = (await formatted(join(directory, `${tool}-one`), tool, 1, '--standalone'))[0]!
    const identity = () =>
      readFileSync(join(node.directory, 'meta.properties'), 'utf8')
        .split('\n')
        .filter((line) => line.includes('='))
        .sort()
        .join()
    const before = identity()
    for (const product of [other, tool]) {
      // A single millrace node needs none of the settings that it was formatted with.
      const running = await (product === 'kafka' ? startKafkaNode(node) : startBroker({ directory: node.directory }))
      say(`formatted by ${tool}, and ${product} serves`)
      if (product === 'kafka') await checkMetadata(node, tool, 1, 1)
      await running.stop()
    }
    check(identity() === before, 'meta.properties has not changed')
  }

  async function threeNodes(tool: Product, other: Product, way: Way) {
    const nodes = await formatted(join(directory, `${tool}-three-${WAYS.indexOf(way)}`), tool, 3, way)
    await Promise.all(nodes.map((node) => (other === 'kafka' ? startKafkaNode(node) : startBroker(node))))
    say(`three nodes formatted by ${tool}, ${way}: ${other} serves`)
    for (const node of way === '--standalone' ? nodes.slice(1) : []) {
      // The tool reads the new voter from its properties. It fails until that node has caught up.
      const flags = ['--command-config', writeProperties(node), '--bootstrap-controller', nodes[0]!.controller]
      await retry(
        () => runKafka('org.apache.kafka.tools.MetadataQuorumCommand', ...flags, 'add-controller'),
        JOIN_TIMEOUT_MS,
      )
      say(`node ${node.settings['node.id']} has joined the quorum`)
    }
    await checkMetadata(nodes[0]!, tool, nodes.length, way === 'controller.quorum.voters' ? 0 : 1)
    await killNodes()
  }

  async function checkMetadata({ broker, controller }: Node, tool: Product, nodeCount: number, kraftVersion: number) {
    const [features, users, quorum] = await Promise.all([
      // A millrace broker lists only the features that clients act on, so this request goes to the controller.
      runKafka('org.apache.kafka.tools.FeatureCommand', '--bootstrap-controller', controller, 'describe'),
      runKafka(
        'org.apache.kafka.tools.ConfigCommand',
        '--bootstrap-server',
        broker,
        '--describe',
        '--entity-type',
        'users',
      ),
      runKafka('org.apache.kafka.tools.MetadataQuorumCommand', '--bootstrap-server', broker, 'describe', '--status'),
    ])
    const levelOf = (name: string) =>
      new RegExp(`Feature: ${name}\\s.*FinalizedVersionLevel: (\\S+)`).exec(features)?.[1]
    const levels = ['metadata.version', 'group.version', 'share.version', 'kraft.version'].map(levelOf).join()
    check(levels === `4.2-IV0,1,0,${kraftVersion}`, `the cluster has the features that ${tool} was given: ${levels}`)
    check(/alice.*SCRAM-SHA-512=iterations=5000/.test(users), `it knows the user that ${tool} was given`)
    const [, voters = ''] = /CurrentVoters: +(.*)/.exec(quorum) ?? []
    const directories = voters.match(/"directoryId": "(?!A{22})[\w-]{22}"/g)?.length ?? 0
    // Static voters have no directory ids.
    const isRight = voters.match(/"id": \d/g)?.length === nodeCount && (kraftVersion === 0 || directories === nodeCount)
    check(isRight, `it has the expected voters: ${voters}`)
  }
})

/** Formats each node from a properties file. With `--standalone`, all but the first get `--no-initial-controllers`. */
async function formatted(home: string, tool: Product, count: number, way: Way): Promise<Node[]> {
  const addresses = (await freePorts(2 * count)).map((port) => `127.0.0.1:${port}`)
  const controllers = addresses.slice(count)
  const voters = controllers.map((address, i) => `${i + 1}@${address}`)
  return Promise.all(
    controllers.map(async (controller, i) => {
      const broker = addresses[i]!
      const settings = {
        'process.roles': 'broker,controller',
        'node.id': i + 1,
        listeners: `PLAINTEXT://${broker},CONTROLLER://${controller}`,
        'controller.listener.names': 'CONTROLLER',
        'offsets.topic.replication.factor': 1,
        ...(way === 'controller.quorum.voters'
          ? { [way]: voters.join() }
          : { 'controller.quorum.bootstrap.servers': controllers.join() }),
      }
      const node = { directory: join(home, `node-${i + 1}`), settings, broker, controller }
      const quorum = {
        'controller.quorum.voters': [],
        '--initial-controllers': [way, voters.map((voter, j) => `${voter}:${DIRECTORY_IDS[j]}`).join()],
        '--standalone': [i === 0 ? way : '--no-initial-controllers'],
      }[way]
      const words = ['format', '-t', CLUSTER_ID, '-c', writeProperties(node), ...quorum, ...FORMATTING]
      await (tool === 'kafka' ? runKafka('kafka.tools.StorageTool', ...words) : runToEnd(millraceCommand(words)))
      return node
    }),
  )
}
