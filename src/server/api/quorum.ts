// The APIs of the KRaft quorum (KIP-595, KIP-853), on the controller listener: Fetch (key 1), Vote (52),
// BeginQuorumEpoch (53), EndQuorumEpoch (54), FetchSnapshot (59), AddRaftVoter (80), RemoveRaftVoter (81) and
// UpdateRaftVoter (82).
//
// They have no handler: raft/messages translates them for the quorum's driver. As in Kafka, they are never throttled.

import { Operation } from '../../base/model/acl.ts'
import { addRaftVoterApi } from '../../base/wire/generated/80-add-raft-voter.ts'
import { removeRaftVoterApi } from '../../base/wire/generated/81-remove-raft-voter.ts'
import { servedQuorumApis } from '../../cluster/raft/messages/quorum-apis.ts'
import type { QuorumApi } from './define-api.ts'

/** Operators add and remove voters, which takes Alter. All other requests come from nodes and take ClusterAction. */
export function quorumApis(): QuorumApi[] {
  return Array.from(servedQuorumApis.values(), (messages) => {
    const { key, name, minVersion, maxVersion, flexibleFrom } = messages.api
    const isAdmin = key === addRaftVoterApi.key || key === removeRaftVoterApi.key
    const clusterOperation = isAdmin ? Operation.Alter : Operation.ClusterAction
    return { key, name, minVersion, maxVersion, flexibleFrom, clusterOperation, messages }
  })
}
