// The load of this node, from shared memory, and that of all brokers, which each is asked for with the user's rights.

import { Operation } from '../../base/model/acl.ts'
import { softwareWithout } from '../../base/model/capabilities/table.ts'
import { bucketEndMicros } from '../../base/observe/histograms.ts'
import { type NodeLoad, nodeLoadOf } from '../../base/observe/load.ts'
import { describeLogDirsApi } from '../../base/wire/generated/35-describe-log-dirs.ts'
import { requireClusterRights } from '../../client/admin/health/rights.ts'
import { type Client, throwIfError } from '../../client/client.ts'
import { describeBrokers, unknownOf } from '../../client/routing/brokers.ts'
import type { ConsoleNode } from '../../server/broker/http/console-node.ts'
import type { Link } from './broker-link.ts'
import type { ClusterLoad, Load } from './responses.ts'

export function loadOf(node: ConsoleNode): Load {
  return withBuckets(nodeLoadOf(node))
}

/** Fenced brokers are listed too, so that a dead one stays unknown and does not vanish from the sums. */
export async function clusterLoadOf({ client, cluster }: Link): Promise<ClusterLoad> {
  await requireClusterRights(client, [Operation.Describe])
  const { brokers } = await describeBrokers(client)
  const atMs = performance.now()
  const nodes = brokers
    .toSorted((a, b) => a.brokerId - b.brokerId)
    .map(async (address) => {
      const node = address.brokerId
      const load = await cluster.call(node, requestLoad, { address }).catch(unknownOf)
      return 'unknown' in load ? { node, load: null, problem: load.unknown } : { node, load, problem: null }
    })
  return { atMs, nodes: await Promise.all(nodes) }
}

async function requestLoad(broker: Client) {
  if (!broker.supports('brokerLoad')) return { unknown: `it runs ${softwareWithout('brokerLoad')}, and reports none` }
  const { errorCode, loads } = await broker.request(describeLogDirsApi, { topics: [], onlyLoad: true })
  throwIfError(errorCode)
  const load = loads?.[0]
  return load === undefined ? { unknown: 'it reports none' } : withBuckets(load)
}

function withBuckets(load: NodeLoad): Load {
  const bucketEndsMs = load.produces.map((_, bucket) => {
    const micros = bucketEndMicros(bucket)
    return Number.isFinite(micros) ? micros / 1000 : null
  })
  return { ...load, bucketEndsMs }
}
