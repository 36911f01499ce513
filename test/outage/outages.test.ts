// Checks each kind of outage on real nodes, in `status`, the console, metrics and alerts. None may report health, and
// each must name the cause.
//
// Nodes 1 and 2 are brokers and controllers, 3 is a controller, and 4 a broker. Node 5 is a controller that is never
// added to the voters. Node 9 runs alone, on two disks that can fail.

import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest'
import type { Client } from '../../src/client/client.ts'
import { produceRecords } from '../../src/client/records.ts'
import { millrace } from '../apps/cli/millrace.ts'
import * as admin from '../kit/admin.ts'
import type { BrokerProcess } from '../kit/broker-process.ts'
import { startNode } from '../kit/broker-process.ts'
import { Client as TestClient } from '../kit/client.ts'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { DiskFaults } from '../kit/disk-faults.ts'
import { bearer } from '../kit/http.ts'
import { killNodes } from '../kit/node-process.ts'
import { freePort } from '../kit/ports.ts'
import type { NodeSettings } from '../kit/settings.ts'
import { initProducer, write } from '../kit/transaction-client.ts'
import { firingAlerts, hasPromtool, type Scrapes } from './promtool.ts'

const TOKEN = 'a-token-of-some-length'
const ROLES = { 1: 'broker,controller', 2: 'broker,controller', 3: 'controller', 4: 'broker', 5: 'controller' }
const VOTERS = [1, 2, 3]
const LONE = 9
const SOON = { timeout: 60_000, interval: 100 }

let base: string
let faults: DiskFaults
const ports = new Map<number, { client: number; controller: number; http: number }>()
const nodes = new Map<number, BrokerProcess>()
const suspended = new Set<number>()
/** The last scrape of each node while it was healthy. */
const lastHealthy: Record<string, string | null> = {}

beforeAll(async () => {
  base = temporaryDirectory('outages')
  for (const id of [1, 2, 3, 4, 5, LONE]) {
    const client = await freePort([1, 2])
    ports.set(id, { client, controller: client + 1, http: client + 2 })
  }
  faults = new DiskFaults(base, base)
  await start(1, 2, 4, LONE)
})

afterEach(resume)

afterAll(async () => {
  await killNodes()
  await removeDirectory(base)
})

const controllerOf = (id: number) => `127.0.0.1:${ports.get(id)!.controller}`

function settingsOf(id: number): NodeSettings {
  const { client, http } = ports.get(id)!
  const roles = ROLES[id as keyof typeof ROLES]
  const forClients = `PLAINTEXT://127.0.0.1:${client}`
  const forControllers = `CONTROLLER://${controllerOf(id)}`
  const common = {
    'node.id': id,
    'millrace.http.listener': `127.0.0.1:${http}`,
    'millrace.http.token': TOKEN,
    'millrace.journal.bytes': 16 << 20,
    'transaction.state.log.num.partitions': 1,
    'group.initial.rebalance.delay.ms': 0,
  }
  if (id === LONE) return { ...common, listeners: forClients, 'log.dirs': `${base}/first,${base}/second` }
  return {
    ...common,
    'process.roles': roles,
    'log.dirs': join(base, `node-${id}`),
    listeners: roles.replace('broker', forClients).replace('controller', forControllers),
    'controller.listener.names': 'CONTROLLER',
    'controller.quorum.bootstrap.servers': VOTERS.map(controllerOf).join(),
  }
}

async function start(...ids: number[]): Promise<void> {
  const initialControllers = VOTERS.map((id) => `${id}@${controllerOf(id)}:${`${id}`.repeat(21)}A`).join()
  const started = ids.map(async (id) => {
    const formatting = VOTERS.includes(id)
      ? ['--initial-controllers', initialControllers]
      : ['--no-initial-controllers']
    const options = id === LONE ? { shards: 2, environment: faults.environment } : { formatting }
    nodes.set(id, await startNode(base, settingsOf(id), options))
  })
  await Promise.all(started)
}

const kill = (...ids: number[]) => Promise.all(ids.map((id) => nodes.get(id)!.kill()))

function suspend(...ids: number[]): void {
  for (const id of ids) {
    process.kill(nodes.get(id)!.pid, 'SIGSTOP')
    suspended.add(id)
  }
}

function resume(): void {
  for (const id of suspended) process.kill(nodes.get(id)!.pid, 'SIGCONT')
  suspended.clear()
}

const command = async (line: string, id = 1, input: string[] = []) =>
  (await millrace(line, `127.0.0.1:${ports.get(id)!.client}`, { input })).join('\n')

/** Resolves to null if the node is dead or suspended. Prometheus would wait for a suspended one until its timeout. */
async function get(id: number, path: string): Promise<string | null> {
  if (suspended.has(id)) return null
  const url = `http://127.0.0.1:${ports.get(id)!.http}${path}`
  return fetch(url, { headers: bearer(TOKEN) })
    .then((response) => response.text())
    .catch(() => null)
}

const consoleOf = async (path: string, id = 1) => JSON.parse((await get(id, `/console/api/${path}`)) ?? 'null')

/** Scrapes the cluster of node `at`. */
async function scrape(at: number): Promise<Scrapes> {
  const ids = [...nodes.keys()].filter((id) => (id === LONE) === (at === LONE))
  return Object.fromEntries(await Promise.all(ids.map(async (id) => [`node-${id}`, await get(id, '/metrics')])))
}

const withClient = <Result>(id: number, action: (client: Client) => Promise<Result>) =>
  admin.withClient({ port: ports.get(id)!.client }, action)

async function createTopic(name: string, assignments: number[][], minIsr = 1, id = 1): Promise<void> {
  const topic = { name, assignments, configs: { 'min.insync.replicas': minIsr } }
  await withClient(id, (client) => admin.createTopics(client, [topic], 30_000))
}

/** Waits as the rolling upgrade in the manual does. */
async function untilHealthy(at: number): Promise<void> {
  await vi.waitFor(async () => expect(await command('status', at)).toMatch(/^exit 0\n.*: all is well\n/), SOON)
  Object.assign(lastHealthy, await scrape(at))
}

interface Outage {
  readonly kind: string
  /** The node that gets the requests. */
  readonly at?: number
  begin(): unknown
  /** `status` and the console name the cause in the same words. */
  readonly cause: RegExp
  readonly metric: RegExp
  readonly alert: RegExp
  /** Checks further views during the outage. */
  also?(): Promise<void>
  /** It is missing for the last outage of a cluster. */
  end?(): unknown
}

const appendTo = (topic: string, partition: number) =>
  withClient(LONE, (client) => produceRecords(client, topic, partition, [{ value: 'a' }])).catch(() => undefined)

const OUTAGES: readonly Outage[] = [
  {
    kind: 'a voter has never joined',
    begin: () => undefined,
    cause: /node 3 \(controller\) has never fetched metadata .* has not joined/,
    metric: /^millrace_node_up\{node="3"\} 0$/m,
    alert: /^MillraceNodeSilent: Node 3 does not fetch/m,
    end: () => start(3),
  },
  {
    kind: 'a controller is dead',
    begin: () => kill(3),
    cause: /node 3 \(controller\) has not fetched metadata for/,
    metric: /^millrace_node_up\{node="3"\} 0$/m,
    alert: /^MillraceNodeSilent: Node 3 does not fetch/m,
    end: () => start(3),
  },
  {
    kind: 'a broker hangs',
    begin: () => suspend(4),
    cause: /node 4 \(broker\) .*does not respond \(no response from 127.0.0.1:\d+ in 2000 ms\)/,
    metric: /^millrace_node_up\{node="4"\} 0$/m,
    alert: /^MillraceNodeSilent: Node 4 does not fetch/m,
    end: resume,
  },
  {
    kind: 'a dead broker leaves too few replicas',
    begin: () => createTopic('strict', [[1, 4]], 2).then(() => kill(4)),
    cause: /node 4 \(broker\) is fenced; it does not respond \(.* connection refused\)\n.*partitions: 1 under min ISR/,
    metric: /^millrace_under_min_isr_partitions 1$/m,
    alert: /^MillracePartitionsRefuseProducers: 1 partitions/m,
    end: () => Promise.all([command('topic delete strict'), start(4)]),
  },
  {
    kind: 'a partition is offline',
    async begin() {
      await createTopic('__consumer_offsets', [[1]])
      await createTopic('logs', [[4], [2]])
      for (const partition of [0, 1])
        await command(`produce logs --partition ${partition}`, 1, ['a line\n'.repeat(100)])
      await command('group reset-offsets shipper --topic logs --to-offset 10')
      // Neither partition is led by the group's coordinator.
      await vi.waitFor(
        async () => expect((await get(1, '/metrics'))!.match(/^millrace_group_lag\{.* 90$/gm)).toHaveLength(2),
        SOON,
      )
      await kill(4)
    },
    cause: /partitions: 1 offline/,
    metric: /^millrace_group_lag_unknown\{group="shipper",topic="logs",partition="0",cause="offline"\} 1$/m,
    alert: /^MillracePartitionsOffline: 1 partitions/m,
    async also() {
      const problem = 'the offsets of logs-0 are unknown: offline, without a leader'
      const problems = [problem]
      expect(await consoleOf('messages?topic=logs')).toMatchObject({ problems })
      expect(await consoleOf('partitions?topic=logs')).toMatchObject({
        problems,
        rows: [{ endOffset: null }, { endOffset: 100 }],
      })
      expect(await consoleOf('topics')).toMatchObject({ rows: [{ topic: 'logs', bytes: null, lacking: 1 }] })
      expect(await consoleOf('groups')).toMatchObject({ problems, rows: [{ lag: null, isLagUnknown: true }] })
      const loss = 'shipper: unread records of logs-1 will be past their retention in 168 h at this pace'
      expect(await consoleOf('group?group=shipper')).toMatchObject({ problems, lag: null, dataLoss: [loss] })
      expect(await command('status')).toMatch(/^logs +1 offline +0 .* waiting for 4$/m)
      for (const [line, last] of [
        ['topic describe logs', problem],
        ['group describe shipper', `${problem}\n${loss}`],
      ] as const) {
        expect(await command(line)).toMatch(new RegExp(`^exit 0\n.*\n.*logs +0 .* unknown +unknown.*\n.*\n${last}$`))
      }
      const bootstrap = `127.0.0.1:${ports.get(1)!.client}`
      const watched = await millrace('group watch shipper', bootstrap, afterFirstOutput())
      expect(watched).toEqual(expect.arrayContaining([problem, 'the total lag is unknown, and at least 90 records']))
    },
    end: () => start(4),
  },
  {
    kind: 'no quorum: two controllers hang',
    begin: () => suspend(2, 3),
    cause: /no active controller responds .*\n.*node 2 \(broker.*does not respond/,
    metric: /^millrace_offline_partitions NaN$[\s\S]*^millrace_quorum_leader -1$/m,
    alert: /^MillraceNoController/m,
    end: resume,
  },
  {
    kind: 'a controller has no vote',
    begin: () => start(5).then(() => vi.waitFor(async () => expect(await command('status')).toMatch(/^exit 1/), SOON)),
    cause: /node 5 \(controller\) has not joined the voters/,
    metric: /^millrace_quorum_voter 0$/m,
    alert: /^MillraceControllerWithoutVote: node-5 /m,
    end: () => kill(5),
  },
  {
    kind: 'no quorum: two controllers are dead',
    begin: () => kill(2, 3),
    cause: /no active controller responds .* the quorum has lost its majority/,
    metric: /^millrace_quorum_leader -1$[\s\S]*^millrace_brokers_fenced (NaN|1)$/m,
    alert: /^MillraceNoController: .* the quorum has lost its majority/m,
  },
  {
    kind: 'a transaction hangs',
    at: LONE,
    async begin() {
      await createTopic('orders', [[LONE], [LONE]], 1, LONE)
      const client = await TestClient.connect(ports.get(LONE)!.client)
      await write(client, await initProducer(client, 'till'), 'orders', [[0, 'lost']])
      client.close()
      // An open transaction is no fault while its coordinator knows it.
      await untilHealthy(LONE)
      await command('topic delete __transaction_state', LONE)
    },
    cause: /a transaction hangs in orders-0.* millrace transaction abort --topic orders:0 --start-offset 0/,
    metric: /^millrace_open_transaction_seconds\{topic="orders",partition="0",start_offset="0",.*state="Hanging"\}/m,
    alert: /^MillraceTransactionHangs: A transaction hangs in orders-0 from offset 0 on/m,
    end: () => command('transaction abort --topic orders:0 --start-offset 0', LONE),
  },
  {
    kind: 'a disk is full',
    at: LONE,
    async begin() {
      faults.arm({ action: 'ENOSPC', calls: ['write'], path: 'second/*', lasting: true })
      await Promise.all([0, 1].map((partition) => appendTo('orders', partition)))
    },
    cause: /node 9 .* rejects records: the disk of \S+\/second is full/,
    metric: /^millrace_disk_full\{shard="1"\} 1$/m,
    alert: /^MillraceDiskFull: node-9 /m,
    end: () => faults.disarm(),
  },
  {
    kind: 'a disk has failed',
    at: LONE,
    async begin() {
      faults.arm({ action: 'EIO', calls: ['sync'], path: 'second/*', lasting: true })
      await Promise.all([0, 1].map((partition) => appendTo('orders', partition)))
    },
    cause: /node 9 .* has an offline log directory: \S+\/second/,
    metric: /^millrace_log_directory_offline\{directory="\S+\/second"\} 1$/m,
    alert: /^MillraceLogDirectoryFailed: \S+\/second of node-9 /m,
    async end() {
      await kill(LONE)
      faults.disarm()
      await start(LONE)
    },
  },
]

function afterFirstOutput() {
  let onOutput!: () => void
  const interrupt = new Promise<void>((resolve) => (onOutput = resolve))
  return { interrupt, onOutput }
}

test.each(OUTAGES)('$kind', async ({ at = 1, begin, cause, metric, alert, also, end }) => {
  await begin()
  // The cause may take a moment to show, but no view may report health from the first request on.
  const verdicts = new Set<unknown>()
  await Promise.all([
    vi.waitFor(async () => {
      const status = await command('status', at)
      verdicts.add(status.slice(0, 'exit 1'.length))
      expect(status).toMatch(cause)
    }, SOON),
    vi.waitFor(async () => {
      const { isWell = false, problems = [] } = await consoleOf('status', at)
      verdicts.add(isWell)
      expect(problems.join('\n')).toMatch(cause)
    }, SOON),
    vi.waitFor(async () => {
      const scraped = await scrape(at)
      expect(Object.values(scraped).join('\n')).toMatch(metric)
      if (!hasPromtool) return
      const before = Object.keys(scraped).map((instance) => [instance, lastHealthy[instance] ?? null])
      expect((await firingAlerts(Object.fromEntries(before), scraped)).join('\n')).toMatch(alert)
    }, SOON),
  ])
  expect(verdicts).toEqual(new Set(['exit 1', false]))
  await also?.()
  if (end === undefined) return
  await end()
  await untilHealthy(at)
})

test.runIf(hasPromtool)('the death of a single node shows', async () => {
  const healthy = await scrape(LONE)
  expect(await consoleOf('status', LONE)).toMatchObject({ isWell: true, problems: [] })
  expect(await firingAlerts(healthy, healthy)).toEqual([])
  await kill(LONE)
  expect(await command('status', LONE)).toMatch(/^exit 1\n! millrace: cannot connect to .* connection refused$/)
  expect(await firingAlerts(healthy, await scrape(LONE))).toEqual(['MillraceNodeDown: node-9 cannot be scraped.'])
})

test('a bootstrap broker that hangs does not hold up the next', async () => {
  suspend(4)
  const bootstrap = [4, 1].map((id) => `127.0.0.1:${ports.get(id)!.client}`).join()
  expect(await millrace('topic list', bootstrap)).toContain('exit 0')
})
