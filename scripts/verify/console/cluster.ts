// Checks the views of the cluster on three secured nodes.
import { createTopics } from '../../../test/kit/admin.ts'
import type { Secured } from './secured.ts'

export async function checkCluster({ cluster, logIn, check }: Secured): Promise<void> {
  await cluster.withClient(1, (client) =>
    createTopics(client, [{ name: 'orders', partitions: 3, replicationFactor: 3 }]),
  )
  for (const id of cluster.ids) {
    const { show } = await logIn('admin', { root: cluster.consoleOf(id) })
    await show('', 'All is well')
    await show('topic?name=orders&tab=partitions', '1–3 of 3')
    check(true, `the console of node ${id} reaches all nodes as its user`)
  }
}
