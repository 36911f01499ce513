// Does docs/cluster.md hold on real hosts? Each host is a network namespace with its own name and address, and all have the same ports.
// The files and commands are read from the page, and every block of it is run. The name server never responds, so a name that
// /etc/hosts lacks takes ten seconds to fail.
//
//   node scripts/verify/hosts.mjs [--small] [--keep] [--part NAME]     needs root, iproute2, kcat, a clone with its history, a JDK
import assert from 'node:assert/strict'
import { createSocket } from 'node:dgram'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { ClusterPage } from '../../test/kit/cluster-page.ts'
import { Host } from './hosts/host.mjs'
import { readCorpus } from './lib/corpus.mjs'
import { kafkaCommand } from './lib/kafka.mjs'
import { killNodes } from './lib/node-process.mjs'
import { installRelease, RELEASES } from './lib/releases.mjs'
import { currentNetwork, inNetwork, networksMissing } from './lib/test-network.mjs'
import { megabytes, verify } from './lib/verify.mjs'

const IDS = [1, 2, 3, 4, 5]
const NAME_SERVER = 254
const WAIT_MS_MAX = 180_000
/** This release took each host with its own port for itself. */
const earlier = installRelease(RELEASES.find(({ format }) => format === 2).commit)

const network = currentNetwork()
if (network === null) {
  if (networksMissing() !== null) throw new Error(networksMissing())
  // Inside there is no way to fetch Kafka's tools.
  kafkaCommand('', [])
  process.exit(await inNetwork(IDS.length, process.argv.slice(1)))
}

await verify('hosts', { part: { type: 'string' } }, async ({ small, part }, { directory, check, say }) => {
  const page = new ClusterPage()
  const addresses = new Map(IDS.map((id) => [`node-${id}`, network.hostOf(id)]))
  const writeNames = () => {
    const lines = [['localhost', '127.0.0.1'], ...addresses].map(([name, address]) => `${address} ${name}\n`)
    writeFileSync(join(directory, 'hosts'), lines.join(''))
  }
  writeNames()
  writeFileSync(join(directory, 'resolv.conf'), `nameserver ${network.hostOf(NAME_SERVER)}\n`)
  createSocket('udp4').bind(53, network.hostOf(NAME_SERVER))
  const hosts = IDS.map((id) => new Host(id, network, directory))
  const [one, two, three, four, client] = hosts
  const nodes = [one, two, three]
  const [exported, status] = page.lines('Start three nodes', 2)
  const corpus = readCorpus(small ? 2e6 : 30e6)
  const someLines = (nth) =>
    `${corpus
      .toString('utf8', 0, 1e6)
      .split('\n')
      .slice(nth * 1000, (nth + 1) * 1000)
      .join('\n')}\n`

  const parts = { tryOut, ranApart, growth, life }
  for (const [name, play] of Object.entries(parts)) {
    if (part !== undefined && part !== name) continue
    await killNodes()
    for (const host of hosts) {
      await host.loseDisk()
      host.file = page.fileOf(host.id)
      host.profile = name === 'tryOut' ? [] : [exported]
    }
    await play()
  }

  async function tryOut() {
    const lines = page.lines('Set up and run a cluster')
    await client.type(lines.slice(0, -1))
    await eventually('the tried cluster is well', () => client.shell(lines.at(-1)))
    check((await client.node.stop()) === 0, 'cluster try serves, and ends at a signal')
  }

  async function ranApart() {
    for (const host of nodes) {
      host.install(earlier)
      await host.type(page.commandsOf(host.id))
      await host.shell(`millrace topic create orders --replication-factor 1 --bootstrap ${host.name}:9092`)
      await host.shell(`kcat -b ${host.name} -P -t orders`, { input: someLines(host.id) })
      await host.type(page.lines('Rolling upgrade and rolling restart').slice(0, 2))
    }
    await one.type(page.lines('Rolling upgrade and rolling restart')[2])
    for (const host of [two, three]) {
      const sums = () => host.shell('cd /var/lib/millrace; find . -type f ! -name .lock | sort | xargs cksum')
      const before = await sums()
      const isRefused =
        (await host.launch().ended()) === 1 && /has run alone.*Nodes that ran apart.*\n$/.test(host.node.log)
      check(
        isRefused && (await sums()) === before,
        `${host.name} ran apart: it is refused in words, and no file changes`,
      )
      await host.type(page.lines('Nodes that ran apart'))
    }
    await client.type(page.lines('Expand a single node to a cluster'))
    await client.shell('millrace feature set eligible.leader.replicas.version=1')
    await isWhole('the records of all three are in one cluster', [1, 2, 3].map(someLines).join(''))
  }

  async function growth() {
    const file = one.file
    one.file = 'node.id=1\nlisteners=PLAINTEXT://node-1:9092\nlog.dirs=/var/lib/millrace\n'
    await one.type('millrace start server.properties')
    await client.shell('kcat -b node-1 -P -t orders', { input: someLines(0) })
    await client.shell('millrace consume orders --group readers --until-end')
    await one.node.stop()
    one.file = file
    await one.type('millrace start server.properties')
    const { clusterId } = JSON.parse((await client.attempt('millrace status --json')).stdout)
    for (const host of [two, three]) {
      await host.type(page.commandsOf(host.id).map((line) => line.replace(/(?<=--cluster-id )\S+/, clusterId)))
    }
    await client.shell('kcat -b node-1 -P -t orders', { input: someLines(1) })
    await client.type(page.lines('Expand a single node to a cluster'))
    await isWhole('one node has become three', someLines(0) + someLines(1))
    await one.node.kill()
    const rest = await client.shell('millrace consume orders --group readers --until-end')
    check(rest === someLines(1), 'its group goes on without the first node')
  }

  async function life() {
    await Promise.all(nodes.map((host) => host.type(page.commandsOf(host.id))))
    await isWell()
    await client.shell('millrace topic create orders')
    await produceThroughCut()
    const lines = corpus.toString()
    await isWhole(`${megabytes(corpus.length)} of lines come out identical`, lines)

    await one.loseDisk()
    await one.type(page.lines('A node has lost its disk'))
    await isWhole('the first node has lost its disk, and is back', lines)

    for (const host of nodes) {
      host.file += `${page.lines('Rack awareness and follower fetching').join('\n')}\nbroker.rack=rack-${host.id}\n`
      await host.type(page.lines('Rolling upgrade and rolling restart'))
    }
    await isWhole('the nodes are restarted one by one', lines)
    await readNearby()

    await Promise.all(nodes.map(({ node }) => node.kill()))
    await startAll(nodes)
    await isWhole('all nodes were killed at once', lines)

    await three.node.kill()
    await four.type(page.lines('A node has lost its disk'))
    await client.type(page.lines('Decommission a node'))
    await isWhole('node-4 has replaced node-3', lines)
    await reassign([4, 2, 1])

    await Promise.all([two, four].map((host) => host.loseDisk()))
    await one.node.stop()
    await one.type(page.lines('The quorum is lost'))
    for (const host of [two, four]) await host.type(page.lines('A node has lost its disk'))
    await isWhole('one node was rescued, and the lost ones have begun anew', lines)

    await moveAll([one, two, four])
    await isWhole('all names and addresses have changed at once', lines)
    await electUnclean()
  }

  /** The host of the leader loses all packets and its name while kcat writes. */
  async function produceThroughCut() {
    client.write('corpus', corpus)
    await client.shell('split -n l/100 corpus part.')
    const feed = 'for part in part.*; do cat $part; sleep 0.1; done'
    let isDone = false
    const producing = client.shell(
      `{ ${feed}; } | kcat -b "$MILLRACE_BOOTSTRAP" -P -t orders -X enable.idempotence=true`,
    )
    producing.catch(() => undefined).then(() => (isDone = true))
    const { leader } = await eventually('records arrive', async () => {
      await client.shell('kcat -b node-1 -C -t orders -c 1 -q')
      return partition()
    })
    const others = IDS.filter((id) => id !== leader)
    network.cut(leader, others, 'both')
    addresses.delete(`node-${leader}`)
    writeNames()
    const cutAtMs = performance.now()
    check(!isDone, `node-${leader} leads, and is cut off while kcat writes`)
    const secondsSinceCut = () => ((performance.now() - cutAtMs) / 1000).toFixed(1)
    const { code, stdout } = await client.attempt(status)
    check(
      code === 1 && stdout.includes(`node ${leader} `),
      `status names it, and has ended ${secondsSinceCut()} s after the cut`,
    )
    const living = `node-${others[0]}`
    await eventually('another node leads', async () => assert.notEqual((await partition(living)).leader, leader))
    say(`another node leads after ${secondsSinceCut()} s`)
    await producing
    say(`kcat has every acknowledgement after ${secondsSinceCut()} s`)
    network.heal(leader)
    addresses.set(`node-${leader}`, network.hostOf(leader))
    writeNames()
  }

  async function readNearby() {
    const follower = ((await partition()).leader % 3) + 1
    const line = `kcat -b node-1 -C -t orders -o -10 -e -q -X client.rack=rack-${follower} -d fetch`
    const { stderr } = await client.attempt(line)
    check(
      new RegExp(`node-${follower}:9092/${follower}: Fetch topic orders`).test(stderr),
      'a consumer reads from the replica in its rack',
    )
  }

  async function reassign(replicas) {
    client.write('plan.json', JSON.stringify({ version: 1, partitions: [{ topic: 'orders', partition: 0, replicas }] }))
    const [execute, verify] = page.lines('Partition reassignment')
    await client.type(execute, 'millrace cluster moves --wait', verify)
    check(`${(await partition()).replicas}` === `${replicas}`, "Apache Kafka's tool reassigns a partition")
  }

  async function moveAll(moved) {
    await Promise.all(moved.map(({ node }) => node.stop()))
    for (const host of moved) {
      const [before, after] = [host.id, host.id + 10].map(network.hostOf)
      await host.shell(`ip address del ${before}/24 dev eth0; ip address add ${after}/24 dev eth0`)
      addresses.set(`new-${host.id}`, after)
      host.file = host.file.replaceAll('node-3', 'node-4').replaceAll('node-', 'new-')
    }
    writeNames()
    client.profile = [exported.replace('node-3', 'node-4').replaceAll('node-', 'new-')]
    await startAll(moved)
  }

  /** The only replica of the topic goes with its disk. */
  async function electUnclean() {
    await client.type('millrace topic delete orders', 'millrace topic create orders --replication-factor 1')
    const host = hosts[(await eventually('a leader', () => partition('new-1'))).leader - 1]
    await client.shell('millrace produce orders', { input: someLines(0) })
    await host.loseDisk()
    await host.type(page.lines('A node has lost its disk'))
    check(/offline/.test((await client.attempt(status)).stdout), 'a partition whose only replica is lost is offline')
    const [allow, forbid] = page.lines('A partition is offline')
    await client.type(allow)
    await eventually('a leader', () => partition('new-1'))
    await client.type(forbid)
    await client.shell('millrace produce orders', { input: someLines(1) })
    await isWhole('it takes records again after an unclean election', someLines(1))
  }

  function startAll(some) {
    return Promise.all(some.map((host) => host.type('millrace start server.properties')))
  }

  /** Rejects while the topic's partition has no leader. */
  async function partition(server = 'node-1') {
    const { topics } = JSON.parse(await client.shell(`kcat -b ${server} -L -J -t orders`))
    const [{ leader, replicas }] = topics[0].partitions
    if (leader < 0) throw new Error('orders has no leader')
    return { leader, replicas: replicas.map(({ id }) => id) }
  }

  function isWell() {
    return eventually('status says that all is well, with three voters', async () => {
      const found = JSON.parse(await client.shell(`${status} --json`))
      if (found.quorum.voters.length !== 3) throw new Error(JSON.stringify(found.quorum))
    })
  }

  async function isWhole(claim, lines) {
    await isWell()
    check((await client.shell('kcat -b "$MILLRACE_BOOTSTRAP" -C -t orders -e -q')) === lines, claim)
  }
})

/** Resolves to the first result of `attempt` that is no rejection. */
async function eventually(what, attempt) {
  for (const deadlineMs = performance.now() + WAIT_MS_MAX; ; await sleep(300)) {
    try {
      return await attempt()
    } catch (error) {
      if (performance.now() > deadlineMs) throw new Error(`waited in vain until ${what}: ${error.message}`)
    }
  }
}
