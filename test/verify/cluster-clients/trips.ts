// Through each node, each client auto-creates a topic, produces numbered records with keys, and consumes them all in
// order.
import assert from 'node:assert/strict'
import { startCluster } from '../../kit/cluster.ts'
import { leadersBy } from '../lib/cluster-admin.ts'
import { attempt, numbered, readAll, type Scenario, write } from './lines.ts'

const PARTITIONS = 6

export async function trips(scenario: Scenario): Promise<void> {
  const { directory, clients, isSmall } = scenario
  const cluster = await startCluster(directory)
  const lines = numbered(isSmall ? 500 : 5000)
  for (const [i, client] of clients.entries()) {
    for (const id of isSmall ? [1 + (i % 3)] : cluster.ids) {
      await attempt(scenario, `${client.name}, ${lines.length} records through node ${id}`, async () => {
        const topic = `${client.key}-${id}`
        await write(client, cluster.addressOf(id), topic, lines)
        await readAll(client, cluster.addressOf(id), topic, PARTITIONS, lines)
        assert.equal(new Set(await leadersBy(cluster, id, topic)).size, 3, 'not every node leads a partition')
      })
    }
  }
  await cluster.close()
}
