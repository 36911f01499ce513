// The console's GET endpoints that ask the brokers.

import { Operation } from '../../base/model/acl.ts'
import { statusOf } from '../../client/admin/health/health.ts'
import { requireClusterRights } from '../../client/admin/health/rights.ts'
import { hotSpotsOf } from '../../client/admin/hot-keys.ts'
import type { ConsoleNode } from '../../server/broker/http/console-node.ts'
import type { Link } from './broker-link.ts'
import { brokerConfigsOf, brokerOf, brokerShardsOf } from './brokers.ts'
import { CONSOLE_FEATURES } from './features.ts'
import { groupOf, groupsOf } from './groups.ts'
import { clusterLoadOf, clusterTrafficOf, loadOf } from './load.ts'
import type { Query } from './query.ts'
import { jobsOf } from './queues/jobs.ts'
import { exportOf, messageOf } from './records/chosen.ts'
import { messagesOf, tailOf } from './records/messages.ts'
import type { HotSpots, Load, Status } from './responses.ts'
import { subjectOf, subjectsOf } from './schemas.ts'
import { aclPage, quotaPage, userPage } from './security.ts'
import { partitionsOf, topicConfigsOf, topicOf } from './topics.ts'
import type { Workspace } from './workspaces.ts'

const UNHEALTHY_MAX = 100
const HOT_MINUTES = 5
/** The overview's partitions are no older than this. */
const STATUS_AGE_MS_MAX = 250

type Endpoint = (link: Link, query: Query, workspace: Workspace, node: ConsoleNode) => Promise<unknown>

export const ENDPOINTS: Readonly<Record<string, Endpoint>> = {
  async status({ client, cluster }, _, { catalogue }): Promise<Status> {
    const status = await statusOf(client, cluster, () => catalogue.read(client, STATUS_AGE_MS_MAX))
    return { ...status, lacking: status.lacking.slice(0, UNHEALTHY_MAX), lackingCount: status.lacking.length }
  },
  /** The load comes from shared memory, so the broker is only asked whether the user may see it. */
  async load({ client }, _, __, node): Promise<Load> {
    await requireClusterRights(client, [Operation.Describe])
    return loadOf(node)
  },
  'cluster-load': clusterLoadOf,
  traffic: clusterTrafficOf,
  broker: brokerOf,
  'broker-configs': brokerConfigsOf,
  'broker-shards': brokerShardsOf,
  users: userPage,
  acls: aclPage,
  quotas: quotaPage,
  topic: topicOf,
  topics: (link, query, { topics }) => topics.page(link, query),
  partitions: partitionsOf,
  configs: topicConfigsOf,
  hot: ({ cluster }, query): Promise<HotSpots> => hotSpotsOf(cluster, query.required('topic'), HOT_MINUTES, Date.now()),
  messages: (link, query) => messagesOf(link, query),
  message: messageOf,
  tail: tailOf,
  export: exportOf,
  subjects: subjectsOf,
  subject: subjectOf,
  groups: groupsOf,
  group: groupOf,
  jobs: jobsOf,
  ...Object.fromEntries(CONSOLE_FEATURES.flatMap(({ endpoints = {} }) => Object.entries(endpoints))),
}
