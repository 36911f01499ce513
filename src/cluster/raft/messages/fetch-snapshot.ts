// FetchSnapshot: v1 directory ids, and the leader's address
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { METADATA_PARTITION, METADATA_TOPIC, NO_BROKER } from '../../../base/model/ids.ts'
import { fetchSnapshotCodec } from '../../../base/wire/generated/59-fetch-snapshot.ts'
import type { FetchSnapshotRequest, FetchSnapshotResponse } from '../machine/quorum-messages.ts'
import { endpointsIn, isOfCluster, nodeEndpointsOf, type QuorumApi, validateClusterId } from './quorum-api.ts'

const NONE = { endOffset: -1, epoch: -1 }

export const fetchSnapshot: QuorumApi<FetchSnapshotRequest, FetchSnapshotResponse> = {
  api: fetchSnapshotCodec,

  writeRequest(writer, version, { epoch, replica, id, position, bytesMax }, { clusterId }) {
    const partition = {
      partition: METADATA_PARTITION,
      currentLeaderEpoch: epoch,
      snapshotId: { ...id },
      position,
      replicaDirectoryId: replica.directoryId,
    }
    fetchSnapshotCodec.writeRequest(writer, version, {
      clusterId,
      replicaId: replica.id,
      maxBytes: bytesMax,
      topics: [{ name: METADATA_TOPIC, partitions: [partition] }],
    })
  },

  readRequest(reader, version, cluster) {
    const { clusterId, replicaId, maxBytes, topics } = fetchSnapshotCodec.readRequest(reader, version)
    const partition = topics.length === 1 && topics[0]!.name === METADATA_TOPIC ? topics[0]!.partitions[0] : undefined
    if (partition?.partition !== METADATA_PARTITION || !isOfCluster(clusterId, cluster)) {
      return validateClusterId(clusterId, cluster)
    }
    return {
      type: 'fetch-snapshot',
      epoch: partition.currentLeaderEpoch,
      replica: { id: replicaId, directoryId: partition.replicaDirectoryId },
      id: partition.snapshotId,
      position: partition.position,
      bytesMax: maxBytes,
    }
  },

  writeResponse(writer, version, response) {
    const { error, id, size, position, bytes, leaderId, epoch } = response
    const partition = {
      index: METADATA_PARTITION,
      errorCode: error,
      snapshotId: { ...id },
      currentLeader: { leaderId, leaderEpoch: epoch },
      size,
      position,
      unalignedRecords: bytes,
    }
    fetchSnapshotCodec.writeResponse(writer, version, {
      errorCode: ErrorCode.None,
      topics: [{ name: METADATA_TOPIC, partitions: [partition] }],
      nodeEndpoints: nodeEndpointsOf(response),
    })
  },

  writeError: (writer, version, errorCode) =>
    fetchSnapshotCodec.writeResponse(writer, version, { errorCode, topics: [], nodeEndpoints: [] }),

  readResponse(reader, version, cluster) {
    const { errorCode, topics, nodeEndpoints } = fetchSnapshotCodec.readResponse(reader, version)
    const partition = topics[0]?.partitions[0]
    const leaderId = partition?.currentLeader.leaderId ?? NO_BROKER
    return {
      type: 'fetch-snapshot',
      error: (errorCode || (partition?.errorCode ?? ErrorCode.UnknownServerError)) as ErrorCode,
      epoch: partition?.currentLeader.leaderEpoch ?? -1,
      leaderId,
      leaderEndpoints: endpointsIn(nodeEndpoints, leaderId, cluster),
      id: partition?.snapshotId ?? NONE,
      size: partition?.size ?? 0,
      position: partition?.position ?? 0,
      bytes: partition?.unalignedRecords ?? new Uint8Array(),
    }
  },
}
