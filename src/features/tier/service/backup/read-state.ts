// Reads the state of a cluster (see state.ts), as one of its admin clients. The tier thread of one broker calls it
// periodically, to save the state in the store (features/tier/service/cluster/saved-states.ts). `millrace state export`
// calls it to write the state to a file.
//
// Invariant: if any part cannot be read, the whole read rejects. A new state replaces the saved one, so a state with a
// missing part would destroy the only copy of that part. The dynamic configs of a fenced broker are the exception: they
// are left out, so that offsets are still saved while a broker is down.

import { realClock } from '../../../../base/lib/real-env.ts'
import { requireAllTopics } from '../../../../client/admin/hidden.ts'
import { describeBrokers } from '../../../../client/routing/brokers.ts'
import { readBrokerSettings, readResources } from '../../../../services/transfer/configs.ts'
import { readGroups } from '../../../../services/transfer/offsets.ts'
import type { SavedSchemas } from '../../../../services/transfer/saved.ts'
import { readSchemas } from '../../../../services/transfer/schemas.ts'
import type { ClusterSession } from '../../../../services/transfer/session.ts'
import { inheritedConfigs } from '../../config/inherited-configs.ts'
import { readAcls } from './acls.ts'
import { readQuotas } from './quotas.ts'
import type { ClusterState } from './state.ts'
import { readTopics } from './topics.ts'
import { readUsers } from './users.ts'

/** If `knownSchemas` has the schemas of an earlier call, only the newer records of `_schemas` are fetched. */
export async function readState(
  session: ClusterSession,
  knownSchemas: SavedSchemas | null = null,
): Promise<ClusterState> {
  const { client } = session
  const savedAtMs = Math.floor(realClock.wallMs())
  const { clusterId } = await describeBrokers(client)

  // Metadata and the groups' offsets would leave a hidden topic out without an error.
  await requireAllTopics(client, 'a complete state')

  const { users, sealedKeys } = await readUsers(client)
  const acls = await readAcls(client)
  const quotas = await readQuotas(client)

  // The reads are no atomic snapshot. Offsets and schemas are read before the topics, so that a topic that is created
  // meanwhile cannot have saved offsets or schemas and be missing itself.
  const groups = await readGroups(session)
  const schemas = await readSchemas(session, knownSchemas)
  const { topics, topicIds } = await readTopics(session)

  // The state keeps one set of topic defaults. If the brokers differ, it has those of the first in Metadata.
  const brokerSettings = await readBrokerSettings(session)
  const noTopicOverrides = undefined
  const inherited = inheritedConfigs(noTopicOverrides, brokerSettings[0]!)
  const resources = await readResources(session)

  return {
    savedAtMs,
    clusterId,
    users,
    sealedKeys,
    acls,
    quotas,
    groups,
    schemas,
    topics,
    topicIds,
    inherited,
    resources,
  }
}
