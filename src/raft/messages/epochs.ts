// BeginQuorumEpoch and EndQuorumEpoch: v1 directory ids, and the leader's addresses
import { ErrorCode } from '../../model/error-codes.ts'
import { METADATA_PARTITION, NO_BROKER } from '../../model/ids.ts'
import { ZERO_UUID } from '../../model/uuid.ts'
import {
  beginQuorumEpochApi,
  readBeginQuorumEpochRequest,
  readBeginQuorumEpochResponse,
  writeBeginQuorumEpochRequest,
  writeBeginQuorumEpochResponse,
} from '../../wire/generated/53-begin-quorum-epoch.ts'
import {
  endQuorumEpochApi,
  readEndQuorumEpochRequest,
  readEndQuorumEpochResponse,
  writeEndQuorumEpochRequest,
  writeEndQuorumEpochResponse,
} from '../../wire/generated/54-end-quorum-epoch.ts'
import type { Reader } from '../../wire/reader.ts'
import type { BeginEpochRequest, EndEpochRequest, EpochAnswer } from '../machine/quorum-messages.ts'
import {
  type Cluster,
  endpointsIn,
  isOfCluster,
  metadataPartition,
  metadataTopic,
  nodeEndpointsOf,
  type QuorumApi,
  refusalOf,
} from './quorum-api.ts'

type ReadAnswer = typeof readBeginQuorumEpochResponse

export const beginEpoch: QuorumApi<BeginEpochRequest, EpochAnswer> = {
  api: beginQuorumEpochApi,

  writeRequest(writer, version, { epoch: leaderEpoch, leaderId, leaderEndpoints, voter }, { clusterId }) {
    const voterDirectoryId = voter?.directoryId ?? ZERO_UUID
    writeBeginQuorumEpochRequest(writer, version, {
      clusterId,
      voterId: voter?.id ?? NO_BROKER,
      topics: metadataTopic({ partitionIndex: METADATA_PARTITION, voterDirectoryId, leaderId, leaderEpoch }),
      leaderEndpoints: [...leaderEndpoints],
    })
  },

  readRequest(reader, version, cluster) {
    const { clusterId, voterId, topics, leaderEndpoints } = readBeginQuorumEpochRequest(reader, version)
    const partition = metadataPartition(topics)
    if (partition === undefined || !isOfCluster(clusterId, cluster)) return refusalOf(clusterId, cluster)
    const { leaderEpoch: epoch, leaderId, voterDirectoryId: directoryId } = partition
    const voter = voterId < 0 ? null : { id: voterId, directoryId }
    return { type: 'begin-epoch', epoch, leaderId, leaderEndpoints, voter }
  },

  writeAnswer: (writer, version, answer) => writeBeginQuorumEpochResponse(writer, version, answerBody(answer)),

  writeRefusal: (writer, version, errorCode) =>
    writeBeginQuorumEpochResponse(writer, version, { errorCode, topics: [], nodeEndpoints: [] }),

  readAnswer: (reader, version, cluster) =>
    readEpochAnswer('begin-epoch', readBeginQuorumEpochResponse, reader, version, cluster),
}

export const endEpoch: QuorumApi<EndEpochRequest, EpochAnswer> = {
  api: endQuorumEpochApi,

  writeRequest(writer, version, { epoch: leaderEpoch, leaderId, leaderEndpoints, preferred }, { clusterId }) {
    writeEndQuorumEpochRequest(writer, version, {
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
    const { clusterId, topics, leaderEndpoints } = readEndQuorumEpochRequest(reader, version)
    const partition = metadataPartition(topics)
    if (partition === undefined || !isOfCluster(clusterId, cluster)) return refusalOf(clusterId, cluster)
    const { leaderEpoch: epoch, leaderId, preferredSuccessors, preferredCandidates } = partition
    const preferred = [
      ...preferredSuccessors.map((id) => ({ id, directoryId: ZERO_UUID })),
      ...preferredCandidates.map(({ candidateId: id, candidateDirectoryId: directoryId }) => ({ id, directoryId })),
    ]
    return { type: 'end-epoch', epoch, leaderId, leaderEndpoints, preferred }
  },

  writeAnswer: (writer, version, answer) => writeEndQuorumEpochResponse(writer, version, answerBody(answer)),

  writeRefusal: (writer, version, errorCode) =>
    writeEndQuorumEpochResponse(writer, version, { errorCode, topics: [], nodeEndpoints: [] }),

  readAnswer: (reader, version, cluster) =>
    readEpochAnswer('end-epoch', readEndQuorumEpochResponse, reader, version, cluster),
}

function answerBody(answer: EpochAnswer) {
  const { error: errorCode, epoch: leaderEpoch, leaderId } = answer
  return {
    errorCode: ErrorCode.None,
    topics: metadataTopic({ partitionIndex: METADATA_PARTITION, errorCode, leaderId, leaderEpoch }),
    nodeEndpoints: nodeEndpointsOf(answer),
  }
}

function readEpochAnswer(
  type: EpochAnswer['type'],
  read: ReadAnswer,
  reader: Reader,
  version: number,
  cluster: Cluster,
): EpochAnswer {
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
