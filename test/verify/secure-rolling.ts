// Can a plaintext cluster be secured while it serves, by the steps of docs/securing.md, and its certificates then be
// renewed? Java's producer and consumer group run throughout, first in plaintext and then as alice. They must get no
// error and lose no record.
//
//   npm run verify -- secure-rolling [--small] [--keep]     needs root, iproute2, nft, a JDK, and Maven once
import { Page } from '../docs/manual.ts'
import { ClusterPage } from '../kit/cluster-page.ts'
import { Operator } from './grow/operator.ts'
import type { Hosts } from './hosts/hosts.ts'
import { enterNetwork, openHosts, renew, startAlice } from './hosts/secured.ts'
import { secondsSince } from './lib/parts.ts'
import { verify } from './lib/verify.ts'

const page = new Page('docs/securing.md')
const clusterPage = new ClusterPage()

const network = await enterNetwork()

await verify('secure-rolling', {}, async ({ small }, report) => {
  const hosts = openHosts(network, report)
  const { client, nodes } = hosts
  for (const host of small ? nodes : [])
    Object.assign(host.environment, { KAFKA_MILLRACE_SHARDS: '1', KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS: '3' })
  await Promise.all(nodes.map((host) => host.type(...clusterPage.commandsOf(host.id))))
  await client.type(clusterPage.lines('Start three nodes', 2)[0]!)
  await hosts.untilHealthy()
  await client.type('millrace topic create early --partitions 6', 'millrace topic create orders --partitions 6')
  const endPlaintext = await new Operator(client.environment.MILLRACE_BOOTSTRAP!, report).startWorkload('early')

  await client.type(...page.lines('Make the certificates'))
  await roll(hosts, 1, page.lines('Round 1: open the secured listeners'))
  await roll(hosts, 2, page.lines('Round 2: move the nodes'))
  await client.type(...page.lines('Move the clients'))
  // The plaintext clients must outlive the first ACL of their own topic.
  await client.type('millrace acl add --principal User:alice --operation Read --topic early')
  const endSecured = await startAlice(hosts, 9094)
  await endPlaintext()
  await roll(hosts, 3, page.lines('Round 3: close the plaintext listeners'))
  const { stderr } = await client.attempt(
    'millrace topic list -b node-1:9092,node-2:9092,node-3:9092,node-1:9093,node-2:9093,node-3:9093',
  )
  report.check(stderr.match(/connection refused/g)?.length === 6, 'the plaintext ports are closed')

  await renew(hosts, new Page('docs/security.md').lines('Renew certificates'), [9094, 9095, 9096])
  // A restart makes the nodes and the clients connect anew, with the new certificates.
  if (!small) await roll(hosts, 4, [])
  await endSecured()
})

async function roll({ nodes, client, report }: Hosts, round: number, settings: readonly string[]): Promise<void> {
  const restart = page.lines('Restart a node')
  const keyOf = (line: string) => line.split('=')[0]
  const startedMs = performance.now()
  for (const host of nodes) {
    const kept = host.file.split('\n').filter((line) => !settings.map(keyOf).includes(keyOf(line)))
    host.file = [...kept, ...settings.map((line) => line.replaceAll('://node-1', `://${host.name}`))].join('\n')
    await host.type(...restart.slice(0, -1))
    await client.type(restart.at(-1)!)
  }
  report.check(
    nodes.every(({ node }) => node.isRunning),
    `round ${round} took ${secondsSince(startedMs)}`,
  )
}
