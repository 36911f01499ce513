// The APIs that the client speaks: each with the writer of its request and the reader of its answer.
import { ProduceResponse, produceApi, readProduceResponse, writeProduceRequest } from '../wire/generated/00-produce.ts'
import { FetchResponse, fetchApi, readFetchResponse, writeFetchRequest } from '../wire/generated/01-fetch.ts'
import { listOffsetsApi } from '../wire/generated/02-list-offsets.ts'
import { metadataApi } from '../wire/generated/03-metadata.ts'
import { offsetCommitApi } from '../wire/generated/08-offset-commit.ts'
import { offsetFetchApi } from '../wire/generated/09-offset-fetch.ts'
import { findCoordinatorApi } from '../wire/generated/10-find-coordinator.ts'
import { joinGroupApi } from '../wire/generated/11-join-group.ts'
import { heartbeatApi } from '../wire/generated/12-heartbeat.ts'
import { leaveGroupApi } from '../wire/generated/13-leave-group.ts'
import { syncGroupApi } from '../wire/generated/14-sync-group.ts'
import { describeGroupsApi } from '../wire/generated/15-describe-groups.ts'
import { listGroupsApi } from '../wire/generated/16-list-groups.ts'
import { createTopicsApi } from '../wire/generated/19-create-topics.ts'
import { deleteTopicsApi } from '../wire/generated/20-delete-topics.ts'
import { deleteRecordsApi } from '../wire/generated/21-delete-records.ts'
import { initProducerIdApi } from '../wire/generated/22-init-producer-id.ts'
import { describeConfigsApi } from '../wire/generated/32-describe-configs.ts'
import { createPartitionsApi } from '../wire/generated/37-create-partitions.ts'
import { deleteGroupsApi } from '../wire/generated/42-delete-groups.ts'
import { incrementalAlterConfigsApi } from '../wire/generated/44-incremental-alter-configs.ts'
import { offsetDeleteApi } from '../wire/generated/47-offset-delete.ts'
import { describeQuorumApi } from '../wire/generated/55-describe-quorum.ts'
import { describeClusterApi } from '../wire/generated/60-describe-cluster.ts'
import type { Api } from '../wire/generated/apis.ts'
import type { Reader } from '../wire/reader.ts'
import type { Writer } from '../wire/writer.ts'

/**
 * An API as a client sees it: `Client.request` speaks the highest version that broker and client share. Requests and answers
 * have the names and fields of Kafka's protocol.
 */
export interface ClientApi<Request, Response> extends Api {
  /** @internal */
  write(writer: Writer, version: number, request: Request): void
  /** @internal */
  read(reader: Reader, version: number): Response
}

/** What `fetch` is answered with. */
export interface FetchAnswer {
  /** The whole answer. */
  readonly bytes: Uint8Array
  /** Where in `bytes` each partition's records lie. */
  readonly response: FetchResponse
}

type Versions = Partial<Pick<Api, 'minVersion' | 'maxVersion'>>

function clientApi<Request, Response>(
  api: ClientApi<Request, Response>,
  versions: Versions = {},
): ClientApi<Request, Response> {
  return { ...api, ...versions }
}

/** The last versions with topics by name. */
const BY_NAME: Versions = { maxVersion: 12 }

/** Appends record batches to partitions: `produceRecords` makes such a request. */
export const produce = clientApi(
  {
    ...produceApi,
    write: writeProduceRequest,
    read: (reader, version) => readProduceResponse(reader, version, new ProduceResponse()),
  },
  BY_NAME,
)
/** Record batches from an offset on: `fetchRecords` makes such a request. The answer says where in `bytes` its records lie. */
export const fetch = clientApi(
  {
    ...fetchApi,
    write: writeFetchRequest,
    read: (reader, version): FetchAnswer => ({
      bytes: reader.bytes,
      response: readFetchResponse(reader, version, new FetchResponse()),
    }),
  },
  BY_NAME,
)
/** Where partitions begin and end, or the offset for a time. */
export const listOffsets = clientApi(listOffsetsApi)
/** Topics, their partitions, and who leads them. */
export const metadata = clientApi(metadataApi)
/** Makes topics. */
export const createTopics = clientApi(createTopicsApi)
/** Deletes topics and their records. */
export const deleteTopics = clientApi(deleteTopicsApi)
/** An id for a producer whose batches are written once, however often they are sent. */
export const initProducerId = clientApi(initProducerIdApi)
/** Deletes the records of partitions before an offset. */
export const deleteRecords = clientApi(deleteRecordsApi)
/** Configs of topics and brokers, and where their values come from. */
export const describeConfigs = clientApi(describeConfigsApi)
/** Sets and deletes single configs. */
export const incrementalAlterConfigs = clientApi(incrementalAlterConfigsApi)
/** Adds partitions to topics. */
export const createPartitions = clientApi(createPartitionsApi)
/** Commits a group's offsets, by topic names. */
export const offsetCommit = clientApi(offsetCommitApi, {
  maxVersion: 9,
})
/** The offsets that groups have committed, by groups, and within them by topic names. */
export const offsetFetch = clientApi(offsetFetchApi, {
  minVersion: 8,
  maxVersion: 9,
})
/** Which broker coordinates groups; of several keys. */
export const findCoordinator = clientApi(findCoordinatorApi, {
  minVersion: 4,
})
/** Makes its sender a member of a group; answered when the members of the next generation are known. */
export const joinGroup = clientApi(joinGroupApi)
/** What a member is to do in the generation. The leader of the group says so for all. */
export const syncGroup = clientApi(syncGroupApi)
/** Keeps a member in its group, and tells it of a new generation. */
export const heartbeat = clientApi(heartbeatApi)
/** Ends memberships. */
export const leaveGroup = clientApi(leaveGroupApi)
/** Groups, their members and what each is assigned. */
export const describeGroups = clientApi(describeGroupsApi)
/** The groups that a broker coordinates, by state and type. */
export const listGroups = clientApi(listGroupsApi, { minVersion: 5 })
/** Deletes groups that have no members, and their offsets. */
export const deleteGroups = clientApi(deleteGroupsApi)
/** Deletes a group's committed offsets. */
export const offsetDelete = clientApi(offsetDeleteApi)
/** The controllers: who leads them, and how far each is with the metadata. */
export const describeQuorum = clientApi(describeQuorumApi)
/** The cluster's id and its brokers. */
export const describeCluster = clientApi(describeClusterApi)
