// Vote: v1 directory ids, and the leader's address   v2 pre-vote
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { METADATA_PARTITION, NO_BROKER } from '../../../base/model/ids.ts'
import { ZERO_UUID } from '../../../base/model/uuid.ts'
import { voteCodec } from '../../../base/wire/generated/52-vote.ts'
import type { VoteRequest, VoteResponse } from '../machine/quorum-messages.ts'
import {
  endpointsIn,
  isOfCluster,
  metadataPartition,
  metadataTopic,
  nodeEndpointsOf,
  type QuorumApi,
  validateClusterId,
} from './quorum-api.ts'

export const vote: QuorumApi<VoteRequest, VoteResponse> = {
  api: voteCodec,

  writeRequest(writer, version, { epoch, candidate, voter, lastEpoch, endOffset, isPreVote }, { clusterId }) {
    voteCodec.writeRequest(writer, version, {
      clusterId,
      voterId: voter?.id ?? NO_BROKER,
      topics: metadataTopic({
        partitionIndex: METADATA_PARTITION,
        replicaEpoch: epoch,
        replicaId: candidate.id,
        replicaDirectoryId: candidate.directoryId,
        voterDirectoryId: voter?.directoryId ?? ZERO_UUID,
        lastOffsetEpoch: lastEpoch,
        lastOffset: endOffset,
        preVote: isPreVote,
      }),
    })
  },

  readRequest(reader, version, cluster) {
    const { clusterId, voterId, topics } = voteCodec.readRequest(reader, version)
    const partition = metadataPartition(topics)
    if (partition === undefined || !isOfCluster(clusterId, cluster)) return validateClusterId(clusterId, cluster)
    return {
      type: 'vote',
      epoch: partition.replicaEpoch,
      candidate: { id: partition.replicaId, directoryId: partition.replicaDirectoryId },
      voter: voterId < 0 ? null : { id: voterId, directoryId: partition.voterDirectoryId },
      lastEpoch: partition.lastOffsetEpoch,
      endOffset: partition.lastOffset,
      isPreVote: partition.preVote,
    }
  },

  writeResponse(writer, version, response) {
    const { error, epoch, leaderId, isGranted } = response
    voteCodec.writeResponse(writer, version, {
      errorCode: ErrorCode.None,
      topics: metadataTopic({
        partitionIndex: METADATA_PARTITION,
        errorCode: error,
        leaderId,
        leaderEpoch: epoch,
        voteGranted: isGranted,
      }),
      nodeEndpoints: nodeEndpointsOf(response),
    })
  },

  writeError: (writer, version, errorCode) =>
    voteCodec.writeResponse(writer, version, { errorCode, topics: [], nodeEndpoints: [] }),

  readResponse(reader, version, cluster) {
    const { errorCode, topics, nodeEndpoints } = voteCodec.readResponse(reader, version)
    const partition = metadataPartition(topics)
    const leaderId = partition?.leaderId ?? NO_BROKER
    return {
      type: 'vote',
      error: (errorCode || (partition?.errorCode ?? ErrorCode.UnknownServerError)) as ErrorCode,
      epoch: partition?.leaderEpoch ?? -1,
      leaderId,
      leaderEndpoints: endpointsIn(nodeEndpoints, leaderId, cluster),
      isGranted: partition?.voteGranted ?? false,
    }
  },
}
