// Encodes the requests that change the voters: AddRaftVoter, RemoveRaftVoter, and UpdateRaftVoter for a new address
// (KIP-853).
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { NO_BROKER, NO_EPOCH } from '../../../base/model/ids.ts'
import { type Uuid, ZERO_UUID } from '../../../base/model/uuid.ts'
import { type AddRaftVoterRequest, addRaftVoterCodec } from '../../../base/wire/generated/80-add-raft-voter.ts'
import { type RemoveRaftVoterRequest, removeRaftVoterCodec } from '../../../base/wire/generated/81-remove-raft-voter.ts'
import { updateRaftVoterCodec } from '../../../base/wire/generated/82-update-raft-voter.ts'
import type { ChangeVotersRequest, ChangeVotersResponse } from '../machine/quorum-messages.ts'
import { type Endpoint, SUPPORTED_KRAFT_VERSIONS, withKraftVersions } from '../machine/replicas.ts'
import { type Cluster, isOfCluster, type QuorumApi, validateClusterId } from './quorum-api.ts'

type ChangeVotersApi = QuorumApi<ChangeVotersRequest, ChangeVotersResponse>

/** A voter that joins by itself need not wait for the commit, since it finds itself in the log. */
const VOTER_TIMEOUT_MS = 2000

export const addVoter: ChangeVotersApi = {
  api: addRaftVoterCodec,

  writeRequest: (writer, version, { voter, respondsAtOnce }, { clusterId }) =>
    addRaftVoterCodec.writeRequest(writer, version, {
      clusterId,
      timeoutMs: VOTER_TIMEOUT_MS,
      voterId: voter.id,
      voterDirectoryId: voter.directoryId,
      listeners: [...voter.endpoints],
      ackWhenCommitted: !respondsAtOnce,
    }),

  readResponse: (reader, version) => responseOf(addRaftVoterCodec.readResponse(reader, version)),

  readRequest: (reader, version, cluster) => voterToAdd(addRaftVoterCodec.readRequest(reader, version), cluster),

  writeResponse: (writer, version, { error: errorCode, message: errorMessage }) =>
    addRaftVoterCodec.writeResponse(writer, version, { errorCode, errorMessage }),

  writeError: (writer, version, errorCode) =>
    addRaftVoterCodec.writeResponse(writer, version, { errorCode, errorMessage: null }),
}

export const removeVoter: ChangeVotersApi = {
  api: removeRaftVoterCodec,

  writeRequest: (writer, version, { voter }, { clusterId }) =>
    removeRaftVoterCodec.writeRequest(writer, version, {
      clusterId,
      voterId: voter.id,
      voterDirectoryId: voter.directoryId,
    }),

  readResponse: (reader, version) => responseOf(removeRaftVoterCodec.readResponse(reader, version)),

  readRequest: (reader, version, cluster) => voterToRemove(removeRaftVoterCodec.readRequest(reader, version), cluster),

  writeResponse: (writer, version, { error: errorCode, message: errorMessage }) =>
    removeRaftVoterCodec.writeResponse(writer, version, { errorCode, errorMessage }),

  writeError: (writer, version, errorCode) =>
    removeRaftVoterCodec.writeResponse(writer, version, { errorCode, errorMessage: null }),
}

export const updateVoter: ChangeVotersApi = {
  api: updateRaftVoterCodec,

  writeRequest(writer, version, { epoch = -1, voter }, { clusterId }) {
    updateRaftVoterCodec.writeRequest(writer, version, {
      clusterId,
      currentLeaderEpoch: epoch,
      voterId: voter.id,
      voterDirectoryId: voter.directoryId,
      listeners: [...voter.endpoints],
      kRaftVersionFeature: {
        minSupportedVersion: SUPPORTED_KRAFT_VERSIONS.min,
        maxSupportedVersion: SUPPORTED_KRAFT_VERSIONS.max,
      },
    })
  },

  readRequest(reader, version, cluster) {
    const body = updateRaftVoterCodec.readRequest(reader, version)
    const { clusterId, currentLeaderEpoch: epoch, voterId, voterDirectoryId, listeners } = body
    const request = requestOf('update', clusterId, voterId, voterDirectoryId, listeners, true, cluster)
    if (typeof request === 'number') return request
    const { minSupportedVersion: min, maxSupportedVersion: max } = body.kRaftVersionFeature
    return { ...request, epoch, voter: withKraftVersions(request.voter, { min, max }) }
  },

  writeResponse(writer, version, { error: errorCode, leaderId, epoch: leaderEpoch, leaderEndpoints }) {
    const { host = '', port = 0 } = leaderEndpoints[0] ?? {}
    const currentLeader = { leaderId, leaderEpoch, host, port }
    updateRaftVoterCodec.writeResponse(writer, version, { errorCode, currentLeader })
  },

  writeError(writer, version, errorCode) {
    const currentLeader = { leaderId: -1, leaderEpoch: -1, host: '', port: 0 }
    updateRaftVoterCodec.writeResponse(writer, version, { errorCode, currentLeader })
  },

  readResponse(reader, version, { listenerName: name }) {
    const { errorCode, currentLeader } = updateRaftVoterCodec.readResponse(reader, version)
    const { leaderId, leaderEpoch: epoch, host, port } = currentLeader
    const leaderEndpoints = host === '' ? [] : [{ name, host, port }]
    return { type: 'change-voters', error: errorCode as ErrorCode, epoch, leaderId, leaderEndpoints, message: null }
  },
}

/** This response does not name the leader. */
function responseOf({
  errorCode,
  errorMessage,
}: {
  errorCode: number
  errorMessage: string | null
}): ChangeVotersResponse {
  const nobody = { epoch: NO_EPOCH, leaderId: NO_BROKER, leaderEndpoints: [] }
  return { type: 'change-voters', error: errorCode as ErrorCode, ...nobody, message: errorMessage }
}

export function voterToAdd(
  { clusterId, voterId, voterDirectoryId, listeners, ackWhenCommitted }: AddRaftVoterRequest,
  cluster: Cluster,
): ChangeVotersRequest | ErrorCode {
  return requestOf('add', clusterId, voterId, voterDirectoryId, listeners, !ackWhenCommitted, cluster)
}

export function voterToRemove(
  { clusterId, voterId, voterDirectoryId }: RemoveRaftVoterRequest,
  cluster: Cluster,
): ChangeVotersRequest | ErrorCode {
  return requestOf('remove', clusterId, voterId, voterDirectoryId, [], false, cluster)
}

function requestOf(
  change: ChangeVotersRequest['change'],
  clusterId: string | null,
  id: number,
  directoryId: Uuid,
  endpoints: readonly Endpoint[],
  respondsAtOnce: boolean,
  cluster: Cluster,
): ChangeVotersRequest | ErrorCode {
  if (!isOfCluster(clusterId, cluster)) return validateClusterId(clusterId, cluster)
  const isReachable = change === 'remove' || endpoints.some(({ name }) => name === cluster.listenerName)
  if (id < 0 || directoryId === ZERO_UUID || !isReachable) return ErrorCode.InvalidRequest
  return { type: 'change-voters', change, voter: { id, directoryId, endpoints }, respondsAtOnce }
}
