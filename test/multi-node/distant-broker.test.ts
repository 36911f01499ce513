// Broker 3 is further from the others than `millrace.balance.slow.ms` allows a neighbour to be.
import { afterAll, expect, test } from 'vitest'
import { produceRecords } from '../../src/client/records.ts'
import { Cluster } from '../kit/cluster.ts'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { Gate } from '../kit/gate.ts'
import type { NodeSettings } from '../kit/settings.ts'
import { createTopic, partitionsBy, untilInSync } from '../verify/lib/cluster-admin.ts'

const ROUND_TRIP_MS = 150
const gates = new Map<number, Gate>()

class TwoSites extends Cluster {
  override settingsOf(id: number): NodeSettings {
    const settings = super.settingsOf(id)
    const advertised = `${settings['advertised.listeners']}`.replace(
      this.addressOf(id),
      `127.0.0.1:${gates.get(id)!.port}`,
    )
    return { ...settings, 'advertised.listeners': advertised }
  }
}

const cluster = new TwoSites(temporaryDirectory('distant'), {
  rolesOf: (id) => (id === 1 ? 'broker,controller' : 'broker'),
  settings: { 'millrace.log.level': 'info', 'broker.session.timeout.ms': 120_000, 'replica.lag.time.max.ms': 120_000 },
})
await cluster.assignPorts()
for (const id of cluster.ids) {
  const gate = await Gate.to(cluster.portOf(id))
  gate.delayMsOf = (clientId) => (id === 3 || clientId.startsWith('broker-3-') ? ROUND_TRIP_MS / 2 : 0)
  gates.set(id, gate)
}
await Promise.all(cluster.ids.map((id) => cluster.format(id).then(() => cluster.start(id))))
afterAll(async () => {
  await cluster.close()
  for (const gate of gates.values()) gate.close()
  await removeDirectory(cluster.directory)
})

const write = () => cluster.withClient(1, (client) => produceRecords(client, 'orders', 0, [{ value: 'x' }]))

test('distance marks no broker, and a distant broker that freezes is still found', async () => {
  await createTopic(cluster, 1, 'orders', [[1, 2, 3]])
  await untilInSync(cluster, 1, ['orders'])
  const writeMany = async () => {
    for (let i = 0; i < 30; i++) await write()
  }
  await Promise.all([writeMany(), writeMany(), writeMany()])
  expect(cluster.processOf(1).log).not.toContain('"brokerId":3,"reportedBy"')

  await cluster.processOf(3).suspend()
  await write()
  expect(cluster.processOf(1).log).toContain('"brokerId":3,"reportedBy"')
  expect((await partitionsBy(cluster, 1, 'orders'))[0]!.isrNodes).toEqual([1, 2])
})
