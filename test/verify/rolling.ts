// Does a rolling upgrade work while the cluster serves, and a rollback too? Three nodes of the last release are
// upgraded one by one, rolled back, and upgraded again. Then eligible leader replicas (KIP-966) are enabled. Every
// partition has three replicas. A producer and a consumer group must get no error.
//
//   npm run verify -- rolling [--release COMMIT] [--small] [--keep]     needs a clone with its history, a JDK, and
//     Maven once
//
// `--release` chooses an earlier release than the last.

import { balanceOf } from '../../src/client/admin/balance.ts'
import { createTopics } from '../kit/admin.ts'
import { startCluster } from '../kit/cluster.ts'
import { STRESS_SETTINGS } from '../kit/settings.ts'
import { Operator } from './grow/operator.ts'
import { installRelease, RELEASES, releaseOf } from './lib/releases.ts'
import { verify } from './lib/verify.ts'

const SETTINGS = { ...STRESS_SETTINGS, 'offsets.topic.replication.factor': 1, 'offsets.topic.num.partitions': 6 }
const SHUT_OUT = 'config set --broker= max.connections.per.ip.overrides=127.0.0.7:0'

await verify('rolling', { release: { type: 'string' } }, async ({ small, ...flags }, report) => {
  const chosen = flags.release === undefined ? RELEASES.at(-1)! : releaseOf(flags.release)
  const release = installRelease(chosen.commit)
  const upgraded = new Set<number>()
  const launch = (id: number) => (upgraded.has(id) ? {} : { release })
  const cluster = await startCluster(report.directory, { settings: SETTINGS, launch })
  const operator = new Operator(cluster.ids.map(cluster.addressOf).join(), report)
  const atFirst = new Operator(cluster.addressOf(1), report)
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
      // A release before format 5 would stop at this limit.
      if (step === 'upgraded' && id === 1 && chosen.format < 5)
        await atFirst.isRefused('a limit stops no node', SHUT_OUT, 'a release of millrace before 0.4.0')
    }
  }
  await operator.succeeds('a feature is enabled', 'feature set eligible.leader.replicas.version=1')
  await operator.succeeds('an address is shut out', SHUT_OUT)
  const restraint = async () => (await cluster.withClient(1, balanceOf))?.restraint
  report.check((await restraint()) === null, 'the upgraded cluster has kept its mode, and balances itself')
  await operator.succeeds('a node is drained', 'cluster drain 2')
  await endWorkload()
})
