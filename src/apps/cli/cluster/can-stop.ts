// `millrace cluster can-stop`: says whether a node can be stopped now. What is unknown counts against it.
//
// Exit code 0: it can. 1: it cannot, and stderr has a line for each reason.

import { Operation } from '../../../base/model/acl.ts'
import type { Cluster } from '../../../client/admin/cluster.ts'
import { surveyControllers } from '../../../client/admin/health/controllers.ts'
import { countHiddenTopics, requireClusterRights } from '../../../client/admin/health/rights.ts'
import { type Objection, objectionsToStopping } from '../../../client/admin/health/stop-verdict.ts'
import { inSyncMinimums } from '../../../client/admin/health/unhealthy-partitions.ts'
import { topicsOf } from '../../../client/admin/topics.ts'
import type { Client } from '../../../client/client.ts'
import { describeBrokers } from '../../../client/routing/brokers.ts'
import { VIEW_TIMEOUT_MS } from '../../../client/routing/connections.ts'
import { pause } from '../../../client/routing/retries.ts'
import { type Result, usingCluster } from '../remote.ts'
import { InputError } from '../terminal.ts'

const POLL_MS = 1000

/** It waits only for as long as an objection may pass, so a topic with a single replica delays no restart. */
export async function canStop(client: Client, node: number, waitMs: number): Promise<Result> {
  await requireClusterRights(client, [Operation.Describe, Operation.DescribeConfigs])
  const deadlineMs = performance.now() + waitMs

  let objections = await findObjections(client, node)
  while (objections.some(({ mayPass }) => mayPass) && performance.now() < deadlineMs) {
    await pause(POLL_MS)
    objections = await findObjections(client, node)
  }

  const reasons = objections.map(({ text }) => text)
  return {
    json: { node, canStop: reasons.length === 0, reasons },
    text: reasons.length === 0 ? `node ${node} can be stopped now` : '',
    errors: reasons.map((reason) => `node ${node} cannot be stopped now: ${reason}`),
  }
}

async function findObjections(client: Client, node: number): Promise<Objection[]> {
  const { brokers } = await describeBrokers(client)
  const unfenced = brokers.filter(({ isFenced }) => !isFenced).map(({ brokerId }) => brokerId)
  const controllers = await usingCluster(client, VIEW_TIMEOUT_MS, (cluster) => surveyControllers(cluster, unfenced))
  if ('unknown' in controllers)
    return [{ text: `no active controller responds (${controllers.unknown})`, mayPass: true }]

  const { voters, observers } = controllers.quorum
  const nodes = [...brokers.map(({ brokerId }) => brokerId), ...[...voters, ...observers].map((each) => each.node)]
  if (!nodes.includes(node)) throw new InputError(`the cluster has no node ${node}`)

  const others = unfenced.filter((id) => id !== node)
  const silent = await usingCluster(client, VIEW_TIMEOUT_MS, (cluster) => silentBrokers(cluster, others))
  const shunned = controllers.balance?.brokers.filter(({ state }) => state === 'unreachable') ?? []
  const unreachable = [...silent, ...shunned.map((each) => each.node)]

  // The survey has taken a while, so the ISRs are read after it.
  const topics = await topicsOf(client, null)
  const itsTopics = topics.filter(({ partitions }) => partitions.some(({ isrNodes }) => isrNodes.includes(node)))
  const minimums = await inSyncMinimums(
    client,
    itsTopics.map(({ name }) => name ?? ''),
  )
  const objections = objectionsToStopping(node, {
    ...controllers,
    unreachable,
    topics: itsTopics,
    inSyncMinimums: minimums,
  })

  const unreadCount = itsTopics.length - minimums.size + (await countHiddenTopics(client, topics))
  if (unreadCount > 0)
    objections.push({
      text: `this user may not describe ${unreadCount} of the topics, or their configs`,
      mayPass: false,
    })
  return objections
}

/** The balancer needs many seconds to find a broker unreachable, and a rolling restart asks sooner. */
async function silentBrokers(cluster: Cluster, brokerIds: readonly number[]): Promise<number[]> {
  const attempts = await Promise.allSettled(brokerIds.map((id) => cluster.call(id, async () => undefined)))
  return brokerIds.filter((_, i) => attempts[i]!.status === 'rejected')
}
