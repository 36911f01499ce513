// Reads a cluster's state as one of its clients. It rejects if any part is unknown, so a saved state is whole.

import { inheritedConfigs } from '../../base/config/tier/inherited-configs.ts'
import { realClock } from '../../base/lib/real-env.ts'
import { describeBrokers } from '../../client/routing/brokers.ts'
import { readResources, readServers } from './configs.ts'
import { readGroups } from './offsets.ts'
import { readSchemas } from './schemas.ts'
import { readSecurity } from './security.ts'
import type { Session } from './session.ts'
import type { ClusterState, SavedSchemas } from './state.ts'
import { readTopics } from './topics.ts'

/** Topics are read after the offsets and schemas that need them. */
export async function readState(session: Session, knownSchemas: SavedSchemas | null = null): Promise<ClusterState> {
  return {
    savedAtMs: Math.floor(realClock.wallMs()),
    clusterId: (await describeBrokers(session.client)).clusterId,
    ...(await readSecurity(session.client)),
    groups: await readGroups(session),
    schemas: await readSchemas(session, knownSchemas),
    ...(await readTopics(session)),
    inherited: inheritedConfigs(undefined, (await readServers(session))[0]!),
    resources: await readResources(session),
  }
}
