// Runs docs/cluster.md, the cluster procedure of docs/backup.md, and a tiered topic on that cluster.
import assert from 'node:assert/strict'
import { mkdirSync } from 'node:fs'
import { Page } from '../../docs/manual.ts'
import { ClusterPage } from '../../kit/cluster-page.ts'
import { retry } from '../../kit/until.ts'
import { installRelease, RELEASES } from '../lib/releases.ts'
import { megabytes } from '../lib/verify.ts'
import type { Host } from './host.ts'
import { type Hosts, TIMEOUT_MS } from './hosts.ts'

const START = 'millrace start server.properties'
const page = new ClusterPage()
const [exportBootstrap, status] = page.lines('Start three nodes', 2) as [string, string]
const upgrade = page.lines('Rolling upgrade and rolling restart')
const rejoin = page.lines('A node has lost its disk')
const spread = page.lines('Expand a single node to a cluster')

/** This release ran a node alone if all bootstrap servers had the port of its own controller. */
export function earlierRelease(): string {
  return installRelease(RELEASES.find(({ format }) => format === 2)!.commit)
}

export async function tryOut({ client, report }: Hosts): Promise<void> {
  const lines = page.lines('Set up and run a cluster')
  await client.type(...lines.slice(0, -1))
  await retry(() => client.shell(lines.at(-1)!), TIMEOUT_MS)
  report.check((await client.node.stop()) === 0, 'cluster try serves, and exits on a signal')
}

export async function ranApart(hosts: Hosts): Promise<void> {
  const { all, nodes, client } = hosts
  await hosts.typeOn(all, exportBootstrap)
  for (const host of nodes) {
    host.useRelease(earlierRelease())
    await host.type(...page.commandsOf(host.id))
    await host.shell(`millrace topic create orders --replication-factor 1 --bootstrap ${host.name}:9092`)
    await host.shell(`kcat -b ${host.name} -P -t orders`, { input: hosts.sample(host.id) })
    await host.type(...upgrade.slice(0, 2))
  }
  await all[0].type(upgrade[2]!)
  for (const host of nodes.slice(1)) {
    const checksums = () => host.shell('cd /var/lib/millrace; find . -type f ! -name .lock | sort | xargs cksum')
    const before = await checksums()
    const isRejected =
      (await host.launch(START).exited) === 1 && /has run alone.*Nodes that ran apart.*\n$/.test(host.node.log)
    hosts.report.check(
      isRejected && (await checksums()) === before,
      `${host.name} ran apart: it exits with the reason, and no file changes`,
    )
    await host.type(...page.lines('Nodes that ran apart'))
  }
  await client.type(...spread, 'millrace feature set eligible.leader.replicas.version=1')
  await hosts.checkRecords(
    'the records of all three are in one cluster',
    nodes.map(({ id }) => hosts.sample(id)).join(''),
  )
}

export async function growth(hosts: Hosts): Promise<void> {
  const [one, two, three, , client] = hosts.all
  const consume = 'millrace consume orders --group readers --until-end'
  one.file = 'node.id=1\nlisteners=PLAINTEXT://node-1:9092\nlog.dirs=/var/lib/millrace\n'
  await one.type(START)
  await client.shell('kcat -b node-1 -P -t orders', { input: hosts.sample(0) })
  await client.type(exportBootstrap, consume)
  await one.node.stop()
  one.file = page.fileOf(1)
  await one.type(START)
  const { clusterId } = JSON.parse((await client.attempt('millrace status --json')).stdout)
  for (const host of [two, three]) {
    await host.type(...page.commandsOf(host.id).map((line) => line.replace(/(?<=--cluster-id )\S+/, clusterId)))
  }
  await client.shell('kcat -b node-1 -P -t orders', { input: hosts.sample(1) })
  await client.type(...spread)
  await hosts.checkRecords('one node has become three', hosts.sample(0) + hosts.sample(1))
  await one.node.kill()
  hosts.report.check((await client.shell(consume)) === hosts.sample(1), 'its group continues without the first node')
}

/**
 * Runs a section of docs/backup.md. All nodes stop before any directory is touched, and none starts before all are
 * done.
 */
async function onAllNodes(hosts: Hosts, section: string): Promise<void> {
  const lines = new Page('docs/backup.md').lines(section)
  for (const host of hosts.nodes) await host.type(lines[0]!)
  await hosts.typeOn(hosts.nodes, ...lines.slice(1, -1))
  await hosts.typeOn(hosts.nodes, lines.at(-1)!)
}

export async function backup(hosts: Hosts): Promise<void> {
  const { client } = hosts
  await startCluster(hosts)
  await client.shell('millrace produce orders', { input: hosts.sample(0) })
  await client.shell('millrace consume orders --group readers --count 400')
  await onAllNodes(hosts, 'Back up a node')
  await hosts.untilHealthy()
  await client.type('millrace consume orders --group readers --until-end', 'millrace topic delete orders')
  await onAllNodes(hosts, 'Restore a node')
  await hosts.checkRecords('a restore of all nodes brings a deleted topic back', hosts.sample(0))
  await client.shell('millrace produce orders', { input: hosts.sample(1) })
  const rest = await client.shell('millrace consume orders --group readers --until-end | wc -l')
  hosts.report.check(rest === '1600\n', 'the cluster accepts records, and a group resumes at the offset of the backup')
}

export async function tiering(hosts: Hosts): Promise<void> {
  const { nodes, client, report } = hosts
  mkdirSync(`${report.directory}/history`)
  for (const host of nodes)
    host.file += `\nmillrace.tier.url=file://${report.directory}/history\nremote.log.manager.task.interval.ms=500\n`
  let lines = ''
  const produceAndEvict = async (nth: number) => {
    lines += hosts.sample(nth)
    await client.shell('kcat -b "$MILLRACE_BOOTSTRAP" -P -t orders -X enable.idempotence=true', {
      input: hosts.sample(nth),
    })
    await retry(() => client.shell("millrace status | grep ', 0 not yet'"), TIMEOUT_MS)
    const isEvicted =
      'cd /var/lib/millrace/orders-0 && test -f millrace.tier && test -z "$(find . -name "*.log" -size +0)"'
    for (const host of nodes) await retry(() => host.shell(isEvicted), TIMEOUT_MS)
  }
  await startCluster(hosts)
  await client.type('millrace config set --topic orders remote.storage.enable=true local.retention.ms=1')
  await produceAndEvict(0)
  await onAllNodes(hosts, 'Back up a node')
  for (const host of nodes) {
    await host.node.kill()
    await host.type(START)
    await hosts.checkRecords(`evicted records are served after a kill of ${host.name}`, lines)
    await produceAndEvict(host.id)
  }
  await onAllNodes(hosts, 'Restore a node')
  await retry(
    async () => assert.match((await client.attempt('millrace status')).stdout, /A log and its tier differ/),
    TIMEOUT_MS,
  )
  await client.type(
    'millrace config set --topic orders remote.log.copy.disable=true local.retention.ms=-2 local.retention.bytes=-2',
    'millrace topic delete orders',
  )
  await retry(() => nodes[0]!.shell('millrace tier restore server.properties --topic orders'), TIMEOUT_MS)
  await client.type('millrace config set --topic orders remote.log.copy.disable=false local.retention.ms=1')
  await produceAndEvict(4)
  await hosts.checkRecords('a cluster from an old backup reports its tier, and restores the whole topic', lines)
}

/** This part changes the addresses of the hosts, so it runs last. */
export async function failures(hosts: Hosts): Promise<void> {
  const { nodes } = hosts
  const [one, two, three, four, client] = hosts.all
  const lines = hosts.corpus.toString()
  await startCluster(hosts)
  await produceThroughPartition(hosts)
  await hosts.checkRecords(`${megabytes(hosts.corpus.length)} of lines come out identical`, lines)

  await one.loseDisk()
  await one.type(...rejoin)
  await hosts.checkRecords('the first node has lost its disk, and is back', lines)

  for (const host of nodes) {
    host.file += `${page.lines('Rack awareness and follower fetching').join('\n')}\nbroker.rack=rack-${host.id}\n`
    await host.type(...upgrade)
  }
  await hosts.checkRecords('the nodes are restarted one by one', lines)
  await fetchFromFollower(hosts)

  await Promise.all(nodes.map(({ node }) => node.kill()))
  await hosts.typeOn(nodes, START)
  await hosts.checkRecords('all nodes were killed at once', lines)

  await three.node.kill()
  await four.type(...rejoin)
  await client.type(...page.lines('Decommission a node'))
  await hosts.checkRecords('node-4 has replaced node-3', lines)
  await reassign(hosts, [4, 2, 1])

  await Promise.all([two, four].map((host) => host.loseDisk()))
  await one.node.stop()
  await one.type(...page.lines('The quorum is lost'))
  for (const host of [two, four]) await host.type(...rejoin)
  await hosts.checkRecords('one node was rescued, and the lost ones have rejoined', lines)

  await changeAddresses(hosts, [one, two, four])
  await hosts.checkRecords('all names and addresses have changed at once', lines)
  await electUnclean(hosts)
}

async function startCluster(hosts: Hosts): Promise<void> {
  await hosts.typeOn(hosts.all, exportBootstrap)
  await Promise.all(hosts.nodes.map((host) => host.type(...page.commandsOf(host.id))))
  await hosts.untilHealthy()
  await hosts.client.type(status, 'millrace topic create orders')
}

/** The leader's host loses all packets and its name while kcat produces. */
async function produceThroughPartition(hosts: Hosts): Promise<void> {
  const { client, network } = hosts
  const { check, say } = hosts.report
  client.write('corpus', hosts.corpus)
  await client.shell('split -n l/100 corpus part.')
  const feed = 'for part in part.*; do cat $part; sleep 0.1; done'
  let isDone = false
  const producing = client.shell(`{ ${feed}; } | kcat -b "$MILLRACE_BOOTSTRAP" -P -t orders -X enable.idempotence=true`)
  producing.catch(() => undefined).then(() => (isDone = true))
  await retry(() => client.shell('kcat -b node-1 -C -t orders -c 1 -q'), TIMEOUT_MS)
  const { leader } = await partition(client)
  const others = hosts.all.map(({ id }) => id).filter((id) => id !== leader)
  network.cut(leader, others, 'both')
  hosts.setName(`node-${leader}`, null)
  const isolatedMs = performance.now()
  const elapsed = () => `${((performance.now() - isolatedMs) / 1000).toFixed(1)} s`
  check(!isDone, `node-${leader} is the leader, and is isolated while kcat produces`)
  const { code, stdout, stderr } = await client.attempt(status)
  const isNamed = code === 1 && stdout.includes(`node ${leader} `)
  check(isNamed, `status names it, and has exited after ${elapsed()}${isNamed ? '' : `: ${stdout}${stderr}`}`)
  await retry(async () => assert.notEqual((await partition(client, `node-${others[0]}`)).leader, leader), TIMEOUT_MS)
  say(`another node is the leader after ${elapsed()}`)
  await producing
  say(`kcat has every acknowledgement after ${elapsed()}`)
  network.heal(leader)
  hosts.setName(`node-${leader}`, network.hostOf(leader))
}

async function fetchFromFollower({ client, report }: Hosts): Promise<void> {
  const follower = ((await partition(client)).leader % 3) + 1
  const { stderr } = await client.attempt(
    `kcat -b node-1 -C -t orders -o -10 -e -q -X client.rack=rack-${follower} -d fetch`,
  )
  report.check(
    stderr.includes(`node-${follower}:9092/${follower}: Fetch topic orders`),
    'a consumer fetches from the replica in its rack',
  )
}

async function reassign({ client, report }: Hosts, replicas: readonly number[]): Promise<void> {
  client.write('plan.json', JSON.stringify({ version: 1, partitions: [{ topic: 'orders', partition: 0, replicas }] }))
  const [execute, ...rest] = page.lines('Partition reassignment')
  await client.type(execute!, 'millrace cluster moves --wait', ...rest)
  report.check(`${(await partition(client)).replicas}` === `${replicas}`, "Apache Kafka's tool reassigns a partition")
}

async function changeAddresses(hosts: Hosts, moved: readonly Host[]): Promise<void> {
  const rename = (text: string) => text.replaceAll('node-3', 'node-4').replaceAll('node-', 'new-')
  await Promise.all(moved.map(({ node }) => node.stop()))
  for (const host of moved) {
    const before = hosts.network.hostOf(host.id)
    const after = hosts.network.hostOf(host.id + 10)
    await host.shell(`ip address del ${before}/24 dev eth0; ip address add ${after}/24 dev eth0`)
    hosts.setName(`new-${host.id}`, after)
    host.file = rename(host.file)
  }
  await hosts.client.type(rename(exportBootstrap))
  await hosts.typeOn(moved, START)
}

/** The only replica of the topic is lost with its disk. */
async function electUnclean(hosts: Hosts): Promise<void> {
  const { client } = hosts
  const untilLed = () => partition(client, 'new-1')
  await client.type('millrace topic delete orders', 'millrace topic create orders --replication-factor 1')
  const host = hosts.all[(await untilLed()).leader - 1]!
  await client.shell('millrace produce orders', { input: hosts.sample(0) })
  await host.loseDisk()
  await host.type(...rejoin)
  hosts.report.check(
    /offline/.test((await client.attempt(status)).stdout),
    'a partition whose only replica is lost is offline',
  )
  const [allow, ...rest] = page.lines('A partition is offline')
  await client.type(allow!)
  await untilLed()
  await client.type(...rest)
  await client.shell('millrace produce orders', { input: hosts.sample(1) })
  await hosts.checkRecords('it accepts records again after an unclean election', hosts.sample(1))
}

/** Resolves when the topic's only partition has a leader. */
function partition(client: Host, server = 'node-1'): Promise<{ leader: number; replicas: number[] }> {
  return retry(async () => {
    const { topics } = JSON.parse(await client.shell(`kcat -b ${server} -L -J -t orders`))
    const { leader, replicas } = topics[0].partitions[0] as { leader: number; replicas: { id: number }[] }
    if (leader < 0) throw new Error('orders has no leader')
    return { leader, replicas: replicas.map(({ id }) => id) }
  }, TIMEOUT_MS)
}
