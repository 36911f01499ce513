// Responds to a request with an error and carries nothing out. The error stands where a client of that version looks
// for it: in each partition if the response has partitions.

import { OPERATIONS_OMITTED } from '../../base/model/acl.ts'
import type { ErrorCode } from '../../base/model/error-codes.ts'
import { ZERO_UUID } from '../../base/model/uuid.ts'
import type { Codec, Unthrottled } from '../../base/wire/codec.ts'
import {
  ProduceRequest,
  ProduceResponse,
  readProduceRequest,
  writeProduceResponse,
} from '../../base/wire/generated/00-produce.ts'
import {
  FetchRequest,
  FetchResponse,
  readFetchRequest,
  writeFetchResponse,
} from '../../base/wire/generated/01-fetch.ts'
import { listOffsetsCodec } from '../../base/wire/generated/02-list-offsets.ts'
import { metadataCodec } from '../../base/wire/generated/03-metadata.ts'
import { offsetCommitCodec } from '../../base/wire/generated/08-offset-commit.ts'
import { offsetFetchCodec } from '../../base/wire/generated/09-offset-fetch.ts'
import { findCoordinatorCodec } from '../../base/wire/generated/10-find-coordinator.ts'
import { joinGroupCodec } from '../../base/wire/generated/11-join-group.ts'
import { heartbeatCodec } from '../../base/wire/generated/12-heartbeat.ts'
import { leaveGroupCodec } from '../../base/wire/generated/13-leave-group.ts'
import { syncGroupCodec } from '../../base/wire/generated/14-sync-group.ts'
import { createTopicsCodec } from '../../base/wire/generated/19-create-topics.ts'
import { deleteTopicsCodec } from '../../base/wire/generated/20-delete-topics.ts'
import { initProducerIdCodec } from '../../base/wire/generated/22-init-producer-id.ts'
import { addPartitionsToTxnCodec } from '../../base/wire/generated/24-add-partitions-to-txn.ts'
import { addOffsetsToTxnCodec } from '../../base/wire/generated/25-add-offsets-to-txn.ts'
import { endTxnCodec } from '../../base/wire/generated/26-end-txn.ts'
import { txnOffsetCommitCodec } from '../../base/wire/generated/28-txn-offset-commit.ts'
import { consumerGroupHeartbeatCodec } from '../../base/wire/generated/68-consumer-group-heartbeat.ts'
import { shareGroupHeartbeatCodec } from '../../base/wire/generated/76-share-group-heartbeat.ts'
import {
  readShareFetchRequest,
  ShareFetchRequest,
  ShareFetchResponse,
  writeShareFetchResponse,
} from '../../base/wire/generated/78-share-fetch.ts'
import {
  readShareAcknowledgeRequest,
  ShareAcknowledgeRequest,
  ShareAcknowledgeResponse,
  writeShareAcknowledgeResponse,
} from '../../base/wire/generated/79-share-acknowledge.ts'
import type { Reader } from '../../base/wire/reader.ts'
import { withoutPartitions } from '../../server/api/03-metadata.ts'
import type { WriteBody } from '../../server/net/requests.ts'
import type { FailingApi } from './fault.ts'

/** Returns null for a request that expects no response. */
type ErrorResponse = (reader: Reader, version: number, errorCode: ErrorCode) => WriteBody | null

function of<Request, Response>(
  codec: Codec<Request, Response>,
  respond: (errorCode: ErrorCode, request: Request) => NoInfer<Unthrottled<Response>>,
): ErrorResponse {
  return (reader, version, errorCode) => {
    const response = { ...respond(errorCode, codec.readRequest(reader, version)), throttleTimeMs: 0 } as Response
    return (writer) => codec.writeResponse(writer, version, response)
  }
}

/** Gives each partition of a request the same fields. */
function partitionsWith<Topic extends { partitions: { partitionIndex: number }[] }, Fields>(
  topics: Topic[],
  fields: Fields,
) {
  return topics.map((topic) => ({
    ...topic,
    partitions: topic.partitions.map(({ partitionIndex }) => ({ partitionIndex, ...fields })),
  }))
}

const produce: ErrorResponse = (reader, version, errorCode) => {
  const { acks, topicData } = readProduceRequest(reader, version, new ProduceRequest())
  const response = new ProduceResponse()
  for (let i = 0; i < topicData.count; i++) {
    const { name, topicId, partitionData } = topicData.at(i)
    const { partitionResponses } = Object.assign(response.responses.add(), { name, topicId })
    for (let j = 0; j < partitionData.count; j++)
      Object.assign(partitionResponses.add(), { index: partitionData.at(j).index, errorCode, baseOffset: -1 })
  }
  return acks === 0 ? null : (writer) => writeProduceResponse(writer, version, response)
}

/** An incremental fetch does not name all its partitions, so its error is that of the whole response. */
const fetch: ErrorResponse = (reader, version, errorCode) => {
  const { topics, sessionEpoch } = readFetchRequest(reader, version, new FetchRequest())
  const response = new FetchResponse()
  if (sessionEpoch > 0) response.errorCode = errorCode
  for (let i = 0; i < topics.count && sessionEpoch <= 0; i++) {
    const { topic, topicId, partitions } = topics.at(i)
    const row = Object.assign(response.responses.add(), { topic, topicId })
    for (let j = 0; j < partitions.count; j++)
      Object.assign(row.partitions.add(), {
        partitionIndex: partitions.at(j).partition,
        errorCode,
        highWatermark: -1,
        records: EMPTY,
      })
  }
  return (writer) => writeFetchResponse(writer, version, response)
}

/** The request does not reach its session, whose epoch stays. So the error is that of the whole response. */
const shareFetch: ErrorResponse = (reader, version, errorCode) => {
  readShareFetchRequest(reader, version, new ShareFetchRequest())
  return (writer) => writeShareFetchResponse(writer, version, Object.assign(new ShareFetchResponse(), { errorCode }))
}

const shareAcknowledge: ErrorResponse = (reader, version, errorCode) => {
  readShareAcknowledgeRequest(reader, version, new ShareAcknowledgeRequest())
  const response = Object.assign(new ShareAcknowledgeResponse(), { errorCode })
  return (writer) => writeShareAcknowledgeResponse(writer, version, response)
}

const EMPTY = new Uint8Array(0)
const NO_BROKER = { errorMessage: null, nodeId: -1, host: '', port: -1 }
const NO_MEMBER = { errorMessage: null, memberId: null, memberEpoch: 0, heartbeatIntervalMs: 0, assignment: null }
const NO_PRODUCER = { producerId: -1, producerEpoch: -1 }

export const ERROR_RESPONSES: Readonly<Record<FailingApi, ErrorResponse>> = {
  Produce: produce,
  Fetch: fetch,
  ListOffsets: of(listOffsetsCodec, (errorCode, { topics }) => ({
    topics: partitionsWith(topics, { errorCode, timestamp: -1, offset: -1, leaderEpoch: -1 }),
  })),
  Metadata: of(metadataCodec, (errorCode, { topics }) => ({
    errorCode: topics?.length ? 0 : errorCode,
    brokers: [],
    clusterId: null,
    controllerId: -1,
    clusterAuthorizedOperations: OPERATIONS_OMITTED,
    topics: (topics ?? []).map(({ name, topicId }) => withoutPartitions(errorCode, name ?? '', topicId)),
  })),
  OffsetCommit: of(offsetCommitCodec, (errorCode, { topics }) => ({ topics: partitionsWith(topics, { errorCode }) })),
  OffsetFetch: of(offsetFetchCodec, (errorCode, { groups }) => ({
    errorCode,
    topics: [],
    groups: groups.map(({ groupId }) => ({ groupId, topics: [], errorCode })),
  })),
  FindCoordinator: of(findCoordinatorCodec, (errorCode, { coordinatorKeys }) => ({
    errorCode,
    ...NO_BROKER,
    coordinators: coordinatorKeys.map((key) => ({ key, errorCode, ...NO_BROKER })),
  })),
  JoinGroup: of(joinGroupCodec, (errorCode, { memberId }) => ({
    errorCode,
    generationId: -1,
    protocolType: null,
    protocolName: '',
    leader: '',
    skipAssignment: false,
    memberId,
    members: [],
  })),
  Heartbeat: of(heartbeatCodec, (errorCode) => ({ errorCode })),
  LeaveGroup: of(leaveGroupCodec, (errorCode) => ({ errorCode, members: [] })),
  SyncGroup: of(syncGroupCodec, (errorCode) => ({
    errorCode,
    protocolType: null,
    protocolName: null,
    assignment: EMPTY,
  })),
  CreateTopics: of(createTopicsCodec, (errorCode, { topics }) => ({
    topics: topics.map(({ name }) => ({
      name,
      topicId: ZERO_UUID,
      errorCode,
      errorMessage: null,
      topicConfigErrorCode: 0,
      numPartitions: -1,
      replicationFactor: -1,
      configs: [],
    })),
  })),
  DeleteTopics: of(deleteTopicsCodec, (errorCode, { topics, topicNames }) => ({
    responses: [...topics, ...topicNames.map((name) => ({ name, topicId: ZERO_UUID }))].map((topic) => ({
      ...topic,
      errorCode,
      errorMessage: null,
    })),
  })),
  InitProducerId: of(initProducerIdCodec, (errorCode) => ({
    errorCode,
    ...NO_PRODUCER,
    ongoingTxnProducerId: -1,
    ongoingTxnProducerEpoch: -1,
  })),
  AddPartitionsToTxn: of(addPartitionsToTxnCodec, (errorCode, { v3AndBelowTopics }) => ({
    errorCode,
    resultsByTransaction: [],
    resultsByTopicV3AndBelow: v3AndBelowTopics.map(({ name, partitions }) => ({
      name,
      resultsByPartition: partitions.map((partitionIndex) => ({ partitionIndex, partitionErrorCode: errorCode })),
    })),
  })),
  AddOffsetsToTxn: of(addOffsetsToTxnCodec, (errorCode) => ({ errorCode })),
  EndTxn: of(endTxnCodec, (errorCode) => ({ errorCode, ...NO_PRODUCER })),
  TxnOffsetCommit: of(txnOffsetCommitCodec, (errorCode, { topics }) => ({
    topics: partitionsWith(topics, { errorCode }),
  })),
  ConsumerGroupHeartbeat: of(consumerGroupHeartbeatCodec, (errorCode) => ({ errorCode, ...NO_MEMBER })),
  ShareGroupHeartbeat: of(shareGroupHeartbeatCodec, (errorCode) => ({ errorCode, ...NO_MEMBER })),
  ShareFetch: shareFetch,
  ShareAcknowledge: shareAcknowledge,
}
