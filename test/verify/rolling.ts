// Does a rolling upgrade work while the cluster serves, and a rollback too? Three nodes of the last release are
// upgraded one by one, rolled back, and upgraded again. Then eligible leader replicas (KIP-966) are enabled. Every
// partition has three replicas. A producer and a consumer group must get no error.
//
//   npm run verify -- rolling [--small] [--keep]     needs a clone with its history, a JDK, and Maven once

import { balanceOf } from '../../src/client/admin/balance.ts'
import { createTopics } from '../kit/admin.ts'
import { startCluster } from '../kit/cluster.ts'
import { STRESS_SETTINGS } from '../kit/settings.ts'
import { Operator } from './grow/operator.ts'
import { installRelease, LAST_RELEASE } from './lib/releases.ts'
import { verify } from './lib/verify.ts'

const SETTINGS = { ...STRESS_SETTINGS, 'offsets.topic.replication.factor': 1, 'offsets.topic.num.partitions': 6 }

await verify('rolling', {}, async ({ small }, report) => {
  const release = installRelease(LAST_RELEASE.commit)
  const upgraded = new Set<number>()
  const launch = (id: number) => (upgraded.has(id) ? {} : { release })
  const cluster = await startCluster(report.directory, { settings: SETTINGS, launch })
  const operator = new Operator(cluster.ids.map(cluster.addressOf).join(), report)
  await cluster.withClient(1, (client) =>
    createTopics(client, [{ name: 'orders', partitions: 6, replicationFactor: 1 }]),
  )
  const endWorkload = await operator.startWorkload('orders')

  await operator.succeeds('every partition gets three replicas', 'cluster spread --replication-factor 3')
  for (const step of small ? ['upgraded'] : ['upgraded', 'rolled back', 'upgraded again']) {
    for (const id of cluster.ids) {
      await cluster.stop(id)
      if (!upgraded.delete(id)) upgraded.add(id)
      await cluster.start(id)
      await operator.healthy(`node ${id} is ${step}`, cluster.ids)
    }
  }
  await operator.succeeds('a feature is enabled', 'feature set eligible.leader.replicas.version=1')
  const restraint = async () => (await cluster.withClient(1, balanceOf))?.restraint
  report.check((await restraint()) === null, 'the upgraded cluster has kept its mode, and balances itself')
  await operator.succeeds('a node is drained', 'cluster drain 2')
  await endWorkload()
})
