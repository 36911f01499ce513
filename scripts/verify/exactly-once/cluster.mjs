// A cluster as small as it can be and still keep transactions: `nodes` replicas of everything, and one of them may be away.
import { TestCluster } from '../lib/test-cluster.mjs'

/** `maker`: millrace or kafka. */
export function startCluster(directory, { nodes, maker, settings = {} }) {
  const ids = Array.from({ length: nodes }, (_, i) => i + 1)
  return TestCluster.start(
    directory,
    { ...settingsFor(nodes), ...settings },
    {
      ids,
      launch: () => ({ shards: 2 }),
      makerOf: () => maker,
    },
  )
}

function settingsFor(nodes) {
  return {
    'default.replication.factor': nodes,
    'min.insync.replicas': Math.min(2, nodes),
    'group.initial.rebalance.delay.ms': 0,
    'offsets.topic.num.partitions': 4,
    'offsets.topic.replication.factor': nodes,
    'transaction.state.log.num.partitions': 4,
    'transaction.state.log.replication.factor': nodes,
    'transaction.state.log.min.isr': Math.min(2, nodes),
  }
}
