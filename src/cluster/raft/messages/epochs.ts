// BeginQuorumEpoch and EndQuorumEpoch: v1 directory ids, and the leader's addresses
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { METADATA_PARTITION, NO_BROKER } from '../../../base/model/ids.ts'
import { ZERO_UUID } from '../../../base/model/uuid.ts'
import {
  beginQuorumEpochCodec,
  readBeginQuorumEpochResponse,
} from '../../../base/wire/generated/53-begin-quorum-epoch.ts'
import { endQuorumEpochCodec, readEndQuorumEpochResponse } from '../../../base/wire/generated/54-end-quorum-epoch.ts'
import type { Reader } from '../../../base/wire/reader.ts'
import type { BeginEpochRequest, EndEpochRequest, EpochResponse } from '../machine/quorum-messages.ts'
import {
  type Cluster,
  endpointsIn,
  isOfCluster,
  metadataPartition,
  metadataTopic,
  nodeEndpointsOf,
  type QuorumApi,
  validateClusterId,
} from './quorum-api.ts'

type ReadResponse = typeof readBeginQuorumEpochResponse

export const beginEpoch: QuorumApi<BeginEpochRequest, EpochResponse> = {
  api: beginQuorumEpochCodec,

  writeRequest(writer, version, { epoch: leaderEpoch, leaderId, leaderEndpoints, voter }, { clusterId }) {
    const voterDirectoryId = voter?.directoryId ?? ZERO_UUID
    beginQuorumEpochCodec.writeRequest(writer, version, {
      clusterId,
      voterId: voter?.id ?? NO_BROKER,
      topics: metadataTopic({ partitionIndex: METADATA_PARTITION, voterDirectoryId, leaderId, leaderEpoch }),
      leaderEndpoints: [...leaderEndpoints],
    })
  },

  readRequest(reader, version, cluster) {
    const { clusterId, voterId, topics, leaderEndpoints } = beginQuorumEpochCodec.readRequest(reader, version)
    const partition = metadataPartition(topics)
    if (partition === undefined || !isOfCluster(clusterId, cluster)) return validateClusterId(clusterId, cluster)
    const { leaderEpoch: epoch, leaderId, voterDirectoryId: directoryId } = partition
    const voter = voterId < 0 ? null : { id: voterId, directoryId }
    return { type: 'begin-epoch', epoch, leaderId, leaderEndpoints, voter }
  },

  writeResponse: (writer, version, response) =>
    beginQuorumEpochCodec.writeResponse(writer, version, responseBody(response)),

  writeError: (writer, version, errorCode) =>
    beginQuorumEpochCodec.writeResponse(writer, version, { errorCode, topics: [], nodeEndpoints: [] }),

  readResponse: (reader, version, cluster) =>
    readEpochResponse('begin-epoch', readBeginQuorumEpochResponse, reader, version, cluster),
}

export const endEpoch: QuorumApi<EndEpochRequest, EpochResponse> = {
  api: endQuorumEpochCodec,

  writeRequest(writer, version, { epoch: leaderEpoch, leaderId, leaderEndpoints, preferred }, { clusterId }) {
    endQuorumEpochCodec.writeRequest(writer, version, {
      clusterId,
      topics: metadataTopic({
        partitionIndex: METADATA_PARTITION,
        leaderId,
        leaderEpoch,
        preferredSuccessors: [],
        preferredCandidates: preferred.map(({ id, directoryId }) => ({
          candidateId: id,
          candidateDirectoryId: directoryId,
        })),
      }),
      leaderEndpoints: [...leaderEndpoints],
    })
  },

  readRequest(reader, version, cluster) {
    const { clusterId, topics, leaderEndpoints } = endQuorumEpochCodec.readRequest(reader, version)
    const partition = metadataPartition(topics)
    if (partition === undefined || !isOfCluster(clusterId, cluster)) return validateClusterId(clusterId, cluster)
    const { leaderEpoch: epoch, leaderId, preferredSuccessors, preferredCandidates } = partition
    const preferred = [
      ...preferredSuccessors.map((id) => ({ id, directoryId: ZERO_UUID })),
      ...preferredCandidates.map(({ candidateId: id, candidateDirectoryId: directoryId }) => ({ id, directoryId })),
    ]
    return { type: 'end-epoch', epoch, leaderId, leaderEndpoints, preferred }
  },

  writeResponse: (writer, version, response) =>
    endQuorumEpochCodec.writeResponse(writer, version, responseBody(response)),

  writeError: (writer, version, errorCode) =>
    endQuorumEpochCodec.writeResponse(writer, version, { errorCode, topics: [], nodeEndpoints: [] }),

  readResponse: (reader, version, cluster) =>
    readEpochResponse('end-epoch', readEndQuorumEpochResponse, reader, version, cluster),
}

function responseBody(response: EpochResponse) {
  const { error: errorCode, epoch: leaderEpoch, leaderId } = response
  return {
    errorCode: ErrorCode.None,
    topics: metadataTopic({ partitionIndex: METADATA_PARTITION, errorCode, leaderId, leaderEpoch }),
    nodeEndpoints: nodeEndpointsOf(response),
  }
}

function readEpochResponse(
  type: EpochResponse['type'],
  read: ReadResponse,
  reader: Reader,
  version: number,
  cluster: Cluster,
): EpochResponse {
  const { errorCode, topics, nodeEndpoints } = read(reader, version)
  const partition = metadataPartition(topics)
  const leaderId = partition?.leaderId ?? NO_BROKER
  return {
    type,
    error: (errorCode || (partition?.errorCode ?? ErrorCode.UnknownServerError)) as ErrorCode,
    epoch: partition?.leaderEpoch ?? -1,
    leaderId,
    leaderEndpoints: endpointsIn(nodeEndpoints, leaderId, cluster),
  }
}
