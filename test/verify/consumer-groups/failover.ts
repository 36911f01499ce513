// Each client that has the consumer protocol shares a topic among three members, which join, leave and are killed.
// During each rebalance the coordinator is killed too.

import { installClient } from '../../../scripts/clients/lib/client.ts'
import { checkGroup, SHORT_SESSIONS } from '../../../scripts/clients/lib/group-check.ts'
import { startCluster } from '../../kit/cluster.ts'
import { coordinatorOf, untilInSync } from '../lib/cluster-admin.ts'
import type { Report } from '../lib/verify.ts'

const SETTINGS = {
  ...SHORT_SESSIONS,
  'min.insync.replicas': 2,
  'default.replication.factor': 3,
  'offsets.topic.num.partitions': 3,
}

export async function failover({ directory, check }: Report, keys: readonly string[]): Promise<void> {
  const cluster = await startCluster(directory, { settings: SETTINGS, launch: () => ({ shards: 2 }) })
  const broker = { port: cluster.portOf(1), address: cluster.ids.map(cluster.addressOf).join() }
  const lines = Array.from({ length: 20_000 }, (_, number) => Buffer.from(`${number} order`))
  for (const topic of keys) {
    const client = await installClient(topic)
    let kills = 0
    const disturb = async (group: string) => {
      const id = await coordinatorOf(cluster, 1, group)
      await cluster.kill(id)
      kills++
      await cluster.start(id)
      await untilInSync(cluster, 1, [topic, '__consumer_offsets'])
    }
    const given = { broker, topic, lines, strategy: 'consumer', commit: client.commits[0]!, disturb }
    const { ok, error, duplicates } = await checkGroup(client, client.installation, given)
    const claim = `every record is consumed (${duplicates} twice), and no partition has two owners`
    check(ok, `${client.name}, ${kills} kills of the coordinator: ${error ?? claim}`)
  }
  await cluster.close()
}
