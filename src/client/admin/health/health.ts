// Determines the health of a cluster, for both `millrace status` and the console.
//
// Controllers, brokers and transactions are surveyed concurrently, and an unresponsive node is waited for once. So an
// outage costs one timeout, however many nodes are down.

import { Operation } from '../../../base/model/acl.ts'
import type { MetadataResponseTopic } from '../../../base/wire/generated/03-metadata.ts'
import type { Client } from '../../client.ts'
import { describeBrokers } from '../../routing/brokers.ts'
import type { Cluster } from '../cluster.ts'
import { ADMIN_FEATURES } from '../features.ts'
import { countHiddenTopics } from '../hidden.ts'
import { surveyBrokers } from './brokers.ts'
import { surveyControllers } from './controllers.ts'
import { judge } from './judgement.ts'
import { isTimeout, type OwnDelay, withOwnDelay } from './own-delay.ts'
import { surveyPartitions } from './partition-reasons.ts'
import type { Status } from './report.ts'
import { requireClusterRights } from './rights.ts'
import { surveyTransactions } from './transactions.ts'

type ReadTopics = () => Promise<readonly MetadataResponseTopic[]>

/**
 * `cluster` is a view around `client`. Rejects only if that broker itself does not respond, or the user may not
 * describe the cluster.
 */
export function statusOf(client: Client, cluster: Cluster, readTopics: ReadTopics): Promise<Status> {
  return withOwnDelay((delay) => survey(client, cluster, readTopics, delay))
}

async function survey(client: Client, cluster: Cluster, readTopics: ReadTopics, delay: OwnDelay): Promise<Status> {
  await delay.time(requireClusterRights(client, [Operation.Describe, Operation.DescribeConfigs]))
  const described = await delay.time(describeBrokers(client))
  const topics = await readTopics()
  const unfenced = described.brokers.filter(({ isFenced }) => !isFenced).map(({ brokerId }) => brokerId)
  const [controllers, brokers, transactions] = await Promise.all([
    surveyControllers(cluster, unfenced),
    surveyBrokers(cluster, described),
    surveyTransactions(client, cluster, topics),
  ])
  const hasTimedOut = [controllers, ...brokers.map(({ facts }) => facts)].some(isTimeout)
  // The controller is reached through that broker, whose own end is no evidence against the quorum.
  if ('unknown' in controllers && !hasTimedOut) await describeBrokers(client)
  const excuse = hasTimedOut ? delay.excuse(cluster.timeoutMs) : null
  const reassignments = 'unknown' in controllers ? [] : controllers.reassignments
  const lacking = await surveyPartitions(client, cluster, topics, reassignments, brokers)
  const hasAcls = brokers.some(({ facts }) => 'hasAuthorizer' in facts && facts.hasAuthorizer)
  const hiddenTopics = hasAcls ? await countHiddenTopics(client) : 0
  const findings = await Promise.all(ADMIN_FEATURES.map((feature) => feature.survey?.(client, cluster, brokers) ?? {}))
  return judge({
    clusterId: described.clusterId,
    controllers,
    brokers,
    topics,
    hiddenTopics,
    lacking,
    transactions,
    findings,
    excuse,
  })
}
