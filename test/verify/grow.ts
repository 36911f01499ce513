// Does one node of the last release become a cluster of three while it serves, and does that cluster survive the loss
// and the replacement of its nodes? Every step uses the command alone. A producer and a consumer group run throughout:
// they must get no error, and consume every acknowledged record.
//
//   npm run verify -- grow [--small] [--keep]     needs a clone with its history, a JDK, and Maven once
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { type BrokerProcess, formatMillrace, startBroker } from '../kit/broker-process.ts'
import { Client } from '../kit/client.ts'
import { freePorts } from '../kit/ports.ts'
import { Operator } from './grow/operator.ts'
import { secondsSince } from './lib/parts.ts'
import { createTopic } from './lib/records.ts'
import { installRelease, LAST_RELEASE } from './lib/releases.ts'
import { verify } from './lib/verify.ts'

/** All nodes that ever take part. */
const IDS = [1, 2, 3, 4]

await verify('grow', {}, async ({ small }, report) => {
  const ports = await freePorts(2 * IDS.length)
  const addressOf = (id: number) => `127.0.0.1:${ports[id - 1]}`
  const controllerOf = (id: number) => `127.0.0.1:${ports[IDS.length + id - 1]}`
  const dataOf = (id: number) => join(report.directory, `node-${id}`)
  const settingsOf = (id: number) => ({
    'node.id': id,
    'log.dirs': dataOf(id),
    listeners: `PLAINTEXT://${addressOf(id)},CONTROLLER://${controllerOf(id)}`,
    'controller.listener.names': 'CONTROLLER',
    'controller.quorum.bootstrap.servers': IDS.map(controllerOf).join(),
    'controller.quorum.auto.join.enable': true,
    'default.replication.factor': 3,
    'min.insync.replicas': 2,
  })
  const nodes = new Map<number, BrokerProcess>()
  const start = async (id: number) =>
    nodes.set(id, await startBroker({ directory: dataOf(id), settings: settingsOf(id) }))
  const operator = new Operator(IDS.map(addressOf).join(), report)

  const settings = { 'node.id': 1, listeners: `PLAINTEXT://${addressOf(1)}` }
  const single = await startBroker({ directory: dataOf(1), settings, release: installRelease(LAST_RELEASE.commit) })
  const client = await Client.connect(single.port)
  await createTopic(client, 'orders', 6)
  for (let i = 0; i < (small ? 1 : 50); i++) await createTopic(client, `idle-${i}`, 6)
  client.close()
  const endWorkload = await operator.startWorkload('orders')

  const stoppedMs = performance.now()
  await single.stop()
  await start(1)
  report.say(`the node is upgraded and gets the settings of a cluster: ${secondsSince(stoppedMs)} without service`)
  const { clusterId = '' } = await operator.status()
  await Promise.all([2, 3].map(startEmpty))
  await operator.healthy('two nodes have joined', [1, 2, 3])
  await operator.succeeds('every partition gets three replicas', 'cluster spread --replication-factor 3')

  await nodes.get(1)!.kill()
  await startEmpty(4)
  await operator.succeeds('node 1 is killed, and node 4 replaces it', 'cluster remove 1')
  await operator.healthy('node 1 is gone', [2, 3, 4])

  await nodes.get(2)!.kill()
  await startEmpty(2)
  await operator.healthy('the disk of node 2 was replaced', [2, 3, 4])

  await startEmpty(1)
  await operator.healthy('node 1 is back with an empty disk', [1, 2, 3, 4])
  await operator.succeeds('node 3 is decommissioned', 'cluster remove 3', (text) => {
    if (text.includes('stop node 3 now')) nodes.get(3)!.stop()
  })
  await operator.healthy('node 3 is gone', [1, 2, 4])
  await endWorkload()

  async function startEmpty(id: number) {
    rmSync(dataOf(id), { recursive: true, force: true })
    await formatMillrace(settingsOf(id), { clusterId, formatting: ['--no-initial-controllers'] })
    await start(id)
  }
})
