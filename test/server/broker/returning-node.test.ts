// A node that returns to its cluster finds replicas that it no longer has.
import { existsSync } from 'node:fs'
import { test } from 'vitest'
import { reassign } from '../../kit/admin.ts'
import { SmallCluster } from '../../kit/small-cluster.ts'
import { LONG } from '../../kit/tier.ts'
import { until } from '../../kit/until.ts'

test('a replica that was moved away while its node was down gets its day', LONG, async ({ onTestFinished }) => {
  const cluster = await SmallCluster.start()
  onTestFinished(() => cluster.close())
  await cluster.create('moved', [1, 2, 3])
  await cluster.write('moved', 'a')
  await cluster.stop(3)
  await cluster.start(3)
  await until(() => existsSync(`${cluster.dataOf(3)}/moved-0`))
  await cluster.kill(3)
  await cluster.withClient(1, (client) => reassign(client, 'moved', [1, 2]))
  await cluster.untilReplicas('moved', [1, 2])
  await cluster.start(3)
  await until(() => cluster.processOf(3).log.includes('moved away or deleted while this broker was down'))
})
