// Apache Kafka's command line tools describe a cluster and change it, and they print the reason when a request is
// rejected.
import { readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ToolRuns } from '../../../scripts/clients/lib/tool-runs.ts'
import { startCluster } from '../../kit/cluster.ts'
import { CLUSTER_ID } from '../../kit/settings.ts'
import { coordinatorOf, leadersBy, waitFor } from '../lib/cluster-admin.ts'
import type { Scenario } from './lines.ts'

const SETTINGS = {
  'metadata.log.max.record.bytes.between.snapshots': 4000,
  'offsets.topic.num.partitions': 6,
  'group.initial.rebalance.delay.ms': 0,
}
const METADATA = '__cluster_metadata-0'

export async function tools({ directory, isSmall, check }: Scenario): Promise<void> {
  const cluster = await startCluster(directory, { settings: SETTINGS })
  const someIds = isSmall ? [2] : cluster.ids
  const all = cluster.ids.map(cluster.addressOf).join()
  const runs = new ToolRuns(['--bootstrap-server', all], check)
  const expect = runs.expect.bind(runs)
  const by = (id: number) => ({ server: ['--bootstrap-server', cluster.addressOf(id)] })
  const controllers = ['--bootstrap-controller', cluster.ids.map(cluster.controllerOf).join()]
  const byController = { server: controllers }

  await topics()
  await configs()
  await groups()
  await quorum()
  await features()
  await nodes()
  await reassignments()
  await metadataFiles()
  await cluster.close()

  async function topics() {
    const named = ['--topic', 'orders']
    await expect('topics', ['--create', ...named, '--partitions', '6'], /Created topic orders/, by(2))
    for (const id of cluster.ids)
      await waitFor('the metadata arrives', async () => (await leadersBy(cluster, id, 'orders')).length === 6)
    const leaders = (text: string) => new Set([...text.matchAll(/Leader: (\d)/g)].map(([, id]) => id)).size === 3
    await expect('topics', ['--describe', ...named], leaders, by(3))
    await expect('topics', ['--describe', '--unavailable-partitions'], /^\s*$/)
    await expect('topics', ['--alter', ...named, '--partitions', '9'], /^\s*$/, by(1))
    const many = ['--create', '--topic', 'thrice', '--replication-factor', '3']
    await expect('topics', many, /Created topic thrice/)
    await expect('topics', ['--create', '--topic', 'gone'], /Created topic gone/)
    await expect('topics', ['--delete', '--topic', 'gone'], /^\s*$/, by(3))
  }

  async function configs() {
    const topic = ['--topic', 'orders']
    await expect('configs', ['--alter', ...topic, '--add-config', 'retention.ms=3600000'], /Completed updating/, by(2))
    await waitFor('the metadata arrives', async () => (await leadersBy(cluster, 3, 'orders')).length === 9)
    await expect('configs', ['--describe', ...topic], /retention.ms=3600000/, by(3))
    for (const id of someIds) {
      const broker = ['--entity-type', 'brokers', '--entity-name', `${id}`]
      await expect('configs', ['--describe', ...broker, '--all'], new RegExp(`node.id=${id} `), by(1))
      const set = ['--alter', ...broker, '--add-config', 'num.io.threads=2']
      await expect('configs', set, /Cannot update these configs dynamically/, { code: 1, ...by(1) })
      await expect('configs', ['--alter', ...broker, '--delete-config', 'num.io.threads'], /Completed/, by(1))
    }
    await expect(
      'configs',
      ['--describe', '--entity-type', 'brokers', '--entity-default'],
      /Default configs for brokers/,
    )
    const asController = ['--describe', '--entity-type', 'brokers', '--entity-name', '1', '--all']
    await expect('configs', asController, /node.id=1 /, { server: ['--bootstrap-controller', cluster.controllerOf(1)] })
  }

  async function groups() {
    const lines = Array.from({ length: 100 }, (_, i) => `${i}\n`).join('')
    await expect('console-producer', ['--topic', 'orders'], /^[>\s]*$/, { input: lines, ...by(2) })
    const names = ['a', 'b', 'c', 'd', 'e', 'f'].slice(0, isSmall ? 2 : 6)
    for (const [i, name] of names.entries()) {
      const reading = ['--topic', 'orders', '--group', name, '--from-beginning', '--max-messages', '100']
      const hasAll = (text: string) => text.split('\n').filter((line) => /^\d+$/.test(line)).length === 100
      await expect('console-consumer', [...reading, '--timeout-ms', '30000'], hasAll, by((i % 3) + 1))
    }
    const coordinators = await Promise.all(names.map((name) => coordinatorOf(cluster, 1, name)))
    check(new Set(coordinators).size > 1, `the groups are coordinated by the nodes ${coordinators}`)
    await expect('groups', ['--list'], (text: string) => names.every((name) => text.split('\n').includes(name)), by(1))
    const reset = ['--reset-offsets', '--all-groups', '--topic', 'orders', '--to-earliest', '--execute']
    await expect(
      'groups',
      reset,
      (text: string) => text.match(/^[a-f] +orders +\d +0 *$/gm)?.length === 9 * names.length,
      by(3),
    )
    const described = (text: string) =>
      names.every((name) => text.match(new RegExp(`^${name} +orders `, 'gm'))?.length === 9)
    await expect('groups', ['--describe', '--all-groups'], described, by(2))
    await expect('groups', ['--delete', '--group', 'a', '--group', 'b'], /successful/, by(1))
    const total = (text: string) =>
      [...text.matchAll(/^orders:\d+:(\d+)$/gm)].reduce((sum, [, end]) => sum + Number(end), 0) === 100
    await expect('offsets', ['--topic', 'orders'], total, by(1))
  }

  async function quorum() {
    const active = await cluster.activeController()
    const status = new RegExp(`LeaderId: +${active}\\n[\\s\\S]*CurrentVoters: .*"id": 1.*"id": 2.*"id": 3`)
    await expect('metadata-quorum', ['describe', '--status'], status)
    await expect('metadata-quorum', ['describe', '--status'], status, byController)
    const replicas = (text: string) => text.match(/(Leader|Follower)\s*$/gm)?.length === 3
    for (const id of someIds) await expect('metadata-quorum', ['describe', '--replication'], replicas, by(id))
    const removal = ['remove-controller', '--controller-id', '3', '--controller-directory-id', 'AAAAAAAAAAAAAAAAAAAAAw']
    for (const to of [{}, byController]) await expect('metadata-quorum', removal, /kraft.version/, { code: 1, ...to })
  }

  async function features() {
    const known = /metadata.version\s[\s\S]*FinalizedVersionLevel: \d/
    await expect('features', ['describe'], known)
    await expect('features', ['describe'], known, byController)
    await expect('features', ['upgrade', '--feature', 'share.version=9'], /share.version/, { code: 1 })
    await expect(
      'features',
      ['downgrade', '--feature', 'share.version=0'],
      /share.version was downgraded to 0|disabled/,
    )
    await expect('features', ['upgrade', '--feature', 'share.version=1'], /share.version was upgraded to 1/)
    await expect('features', ['downgrade', '--metadata', '3.3-IV3'], /metadata.version/, { code: 1 })
    await expect('features', ['upgrade', '--release-version', '4.3'], /metadata.version/, { code: 'any' })
    await expect('features', ['version-mapping', '--release-version', '4.3'], /metadata.version=/)
  }

  async function nodes() {
    const server: string[] = []
    const bootstrap = ['--bootstrap-server', cluster.addressOf(1)]
    await expect('cluster', ['cluster-id', ...bootstrap], new RegExp(`Cluster ID: ${CLUSTER_ID}`), { server })
    await expect('cluster', ['cluster-id', ...controllers], new RegExp(`Cluster ID: ${CLUSTER_ID}`), { server })
    const threeOf = (port: (id: number) => number) => (text: string) =>
      cluster.ids.every((id) => new RegExp(`^${id} .* ${port(id)} `, 'm').test(text))
    await expect('cluster', ['list-endpoints', ...bootstrap], threeOf(cluster.portOf), { server })
    await expect('cluster', ['list-endpoints', ...controllers], threeOf(cluster.controllerPortOf), { server })
    await expect('cluster', ['unregister', '--id', '9', ...bootstrap], /9/, { server, code: 1 })
    const brokers = (text: string) =>
      text.match(/^127\.0\.0\.1:\d+ \(id: \d rack: null isFenced: false\) -> \(/gm)?.length === 3
    await expect('api-versions', [], brokers, by(2))
    const sizes = (text: string) =>
      cluster.ids.every((id) => new RegExp(`"broker":${id},"logDirs":\\[\\{[^\\]]*"orders-`).test(text))
    await expect('log-dirs', ['--describe', '--broker-list', '1,2,3', '--topic-list', 'orders'], sizes, by(1))
    await expect('leader-election', ['--election-type', 'preferred', '--all-topic-partitions'], /^\s*$|already/i)
    await expect('transactions', ['list'], /^TransactionalId\s.*\n*$/)

    await cluster.stop(3)
    await expect('cluster', ['unregister', '--id', '3', ...bootstrap], /Broker 3 is no longer registered/, { server })
    await expect('topics', ['--describe', '--unavailable-partitions'], /Topic: orders\s.*Leader: none/)
    await cluster.start(3)
    await waitFor('the broker serves again', async () => (await leadersBy(cluster, 1, 'orders')).every((id) => id > 0))
    await expect('topics', ['--describe', '--unavailable-partitions'], /^\s*$/)
  }

  async function reassignments() {
    const wanted = join(directory, 'topics.json')
    writeFileSync(wanted, JSON.stringify({ version: 1, topics: [{ topic: 'orders' }] }))
    await expect('reassign-partitions', ['--list'], /No partition reassignments found/)
    const generate = ['--generate', '--topics-to-move-json-file', wanted, '--broker-list', '1,2']
    await expect('reassign-partitions', generate, /Proposed partition reassignment configuration\n\{/)
    const [leader] = await leadersBy(cluster, 1, 'orders')
    const plan = join(directory, 'plan.json')
    const target = (leader! % 3) + 1
    const moved = { topic: 'orders', partition: 0, replicas: [target] }
    writeFileSync(plan, JSON.stringify({ version: 1, partitions: [moved] }))
    const planned = ['--reassignment-json-file', plan]
    await expect('reassign-partitions', ['--execute', ...planned], /Successfully started partition reassignment/)
    await waitFor('the reassignment completes', async () => (await leadersBy(cluster, 1, 'orders'))[0] === target)
    await expect('reassign-partitions', ['--verify', ...planned], /Reassignment of partition orders-0 is completed/)
    await expect('reassign-partitions', ['--list'], /No partition reassignments found/)
    await expect('topics', ['--describe', '--unavailable-partitions'], /^\s*$/)
    await expect('offsets', ['--topic-partitions', 'orders:0'], /^orders:0:\d+$/m)
    // This tool never exits, and it fetches from followers too.
    const every = ['--topics-include', 'thrice', '--time', '-2', '--report-interval-ms', '1000']
    const isVerified = /max lag is 0 for partition thrice-\d at offset \d+ among \d partitions/
    const options = { server: ['--broker-list', all], code: 'any', timeoutSeconds: isSmall ? 8 : 20 } as const
    await expect('replica-verification', every, isVerified, options)
  }

  async function metadataFiles() {
    const folder = join(cluster.dataOf(1), METADATA)
    const filesOf = (extension: string) =>
      readdirSync(folder).filter((name) => name.endsWith(extension) && !name.startsWith(`${'0'.repeat(20)}-`))
    await waitFor('there is a snapshot', () => filesOf('.checkpoint').length > 0)
    await cluster.stop(1)
    const server: string[] = []
    const decoded = ['--cluster-metadata-decoder', '--files']
    for (const extension of ['.log', '.checkpoint']) {
      const files = filesOf(extension).map((name) => join(folder, name))
      const isRead = (text: string) =>
        /"type":"(TOPIC|PARTITION)_RECORD"/.test(text) && !/exception|corrupt|isvalid: false/i.test(text)
      await expect('dump-log', [...decoded, files.join()], isRead, { server })
    }
    const snapshot = ['--snapshot', join(folder, filesOf('.checkpoint').at(-1)!)]
    // Kafka's shell may run its command before it has loaded the snapshot. The file is the same in each attempt.
    const shell = { server, tries: 3 }
    await expect('metadata-shell', [...snapshot, 'ls', '/image/topics/byName'], /orders/, shell)
    // The snapshot may have been taken during the reassignment of this partition.
    await expect(
      'metadata-shell',
      [...snapshot, 'cat', '/image/topics/byName/orders/0'],
      /replicas=\[\d(, \d)*\]/,
      shell,
    )
    await expect('metadata-shell', [...snapshot, 'find', '/image/cluster'], /\/image\/cluster\/brokers\/3/, shell)
  }
}
