// Fetch of the metadata log: v15 replica state   v17 replica directory   v18 the follower's high watermark
//
// Records travel as they lie in the log. The reader of a response gets their bytes, and record-batches.ts splits them.
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { METADATA_PARTITION, METADATA_TOPIC, NO_BROKER } from '../../../base/model/ids.ts'
import { FETCH_TOPIC_IDS_FROM } from '../../../base/model/protocol-values.ts'
import { METADATA_TOPIC_ID } from '../../../base/model/uuid.ts'
import {
  FetchRequest as FetchBody,
  FetchResponse as FetchResponseBody,
  fetchApi,
  readFetchRequest,
  readFetchResponse,
  writeFetchRequest,
  writeFetchResponse,
} from '../../../base/wire/generated/01-fetch.ts'
import type { FetchRequest, FetchResponse } from '../machine/quorum-messages.ts'
import { endpointsIn, isOfCluster, nodeEndpointsOf, type QuorumApi, validateClusterId } from './quorum-api.ts'

/** A fetch response as it arrives, before its records are validated. */
export interface FetchedRecords extends FetchResponse {
  readonly records: Uint8Array
}

/**
 * A response has at most this many bytes of records, since both control threads copy them in one turn. The first batch
 * is always whole.
 */
export const FETCH_BYTES_MAX = 1 << 20
/** This is the field's default, for a follower that does not send its high watermark. */
const HIGH_WATERMARK_MISSING = Number.MAX_SAFE_INTEGER

export const fetch: QuorumApi<FetchRequest, FetchedRecords> = {
  api: fetchApi,

  writeRequest(writer, version, { epoch, replica, offset, lastEpoch, highWatermark, waitMs }, { clusterId }) {
    const body = new FetchBody()
    body.clusterId = clusterId
    body.replicaId = replica.id
    body.replicaState.replicaId = replica.id
    body.maxWaitMs = waitMs
    body.maxBytes = FETCH_BYTES_MAX
    const topic = body.topics.add()
    topic.topic = METADATA_TOPIC
    topic.topicId = METADATA_TOPIC_ID
    const partition = topic.partitions.add()
    partition.partition = METADATA_PARTITION
    partition.currentLeaderEpoch = epoch
    partition.fetchOffset = offset
    partition.lastFetchedEpoch = lastEpoch
    partition.replicaDirectoryId = replica.directoryId
    partition.highWatermark = highWatermark
    writeFetchRequest(writer, version, body)
  },

  readRequest(reader, version, cluster) {
    const body = readFetchRequest(reader, version, new FetchBody())
    const topic = body.topics.count === 1 ? body.topics.at(0) : undefined
    const isMetadata =
      version < FETCH_TOPIC_IDS_FROM ? topic?.topic === METADATA_TOPIC : topic?.topicId === METADATA_TOPIC_ID
    if (!isMetadata || topic!.partitions.count !== 1 || !isOfCluster(body.clusterId, cluster)) {
      return validateClusterId(body.clusterId, cluster)
    }
    const partition = topic!.partitions.at(0)
    return {
      type: 'fetch',
      epoch: partition.currentLeaderEpoch,
      replica: { id: Math.max(body.replicaId, body.replicaState.replicaId), directoryId: partition.replicaDirectoryId },
      offset: partition.fetchOffset,
      lastEpoch: partition.lastFetchedEpoch,
      highWatermark:
        partition.highWatermark >= HIGH_WATERMARK_MISSING ? Number.POSITIVE_INFINITY : partition.highWatermark,
      waitMs: body.maxWaitMs,
    }
  },

  writeResponse(writer, version, response) {
    const body = new FetchResponseBody()
    const topic = body.responses.add()
    topic.topic = METADATA_TOPIC
    topic.topicId = METADATA_TOPIC_ID
    const partition = topic.partitions.add()
    partition.partitionIndex = METADATA_PARTITION
    partition.errorCode = response.error
    partition.highWatermark = response.highWatermark
    partition.currentLeader.leaderId = response.leaderId
    partition.currentLeader.leaderEpoch = response.epoch
    if (response.diverging !== null) Object.assign(partition.divergingEpoch, response.diverging)
    if (response.snapshot !== null) Object.assign(partition.snapshotId, response.snapshot)
    partition.records = response.records
    for (const node of nodeEndpointsOf(response)) Object.assign(body.nodeEndpoints.add(), node)
    writeFetchResponse(writer, version, body)
  },

  writeError(writer, version, error) {
    const body = new FetchResponseBody()
    body.errorCode = error
    writeFetchResponse(writer, version, body)
  },

  readResponse(reader, version, cluster) {
    const body = readFetchResponse(reader, version, new FetchResponseBody())
    const topic = body.responses.count === 1 ? body.responses.at(0) : undefined
    const partition = topic?.partitions.count === 1 ? topic.partitions.at(0) : undefined
    const leaderId = partition?.currentLeader.leaderId ?? NO_BROKER
    const nodes = Array.from({ length: body.nodeEndpoints.count }, (_, i) => body.nodeEndpoints.at(i))
    const { recordsOffset = 0, recordsLength = 0 } = partition ?? {}
    return {
      type: 'fetch',
      error: (body.errorCode || (partition?.errorCode ?? ErrorCode.UnknownServerError)) as ErrorCode,
      epoch: partition?.currentLeader.leaderEpoch ?? -1,
      leaderId,
      leaderEndpoints: endpointsIn(nodes, leaderId, cluster),
      highWatermark: partition?.highWatermark ?? -1,
      diverging: partition === undefined || partition.divergingEpoch.epoch < 0 ? null : { ...partition.divergingEpoch },
      snapshot: partition === undefined || partition.snapshotId.epoch < 0 ? null : { ...partition.snapshotId },
      batches: [],
      recordsFrom: -1,
      records: reader.bytes.subarray(recordsOffset, recordsOffset + Math.max(0, recordsLength)),
    }
  },
}
